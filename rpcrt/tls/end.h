/*
 * What the connections of both engines share: an identity, and the settings of a dialer or a
 * listener.
 */
#ifndef RPCRT_TLS_END_H
#define RPCRT_TLS_END_H

#include "tls/engine.h"
#include "tls/tls.h"

#include <pthread.h>
#include <stdatomic.h>

struct rpcrt__tls_certs;

struct rpcrt__tls_identity {
    bool server;       /* false: a client's identity */
    char *server_name; /* client: the configured server name, or NULL */
    /* An external engine and its certificates; both NULL with mbedTLS. */
    const struct rpcrt__tls_engine *engine;
    void *context;
    /* Guards `certs`, which only mbedTLS identities have. */
    pthread_mutex_t lock;
    struct rpcrt__tls_certs *certs; /* used for new connections */
};

struct rpcrt__tls_end {
    struct rpcrt__tls_identity *identity;
    const struct rpcrt__tls_calls *calls;
    bool server;
    char *server_name;
    atomic_bool only_1_2; /* client: offer only TLS 1.2; see
                             rpcrt__mbedtls_has_rejected_pss() */
    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t released;
    unsigned n_holders;
    rpcrt__tls_report_fn *report;
    void *arg;
};

/* Report a failed handshake to the link that created the end (a dialer's or
 * listener's TLS settings). */
void rpcrt__tls_end_report(struct rpcrt__tls_end *end, const char *peer,
                           enum rpcrt__error_cause cause, const char *reason);

void rpcrt__tls_end_hold(struct rpcrt__tls_end *end);
void rpcrt__tls_end_release(struct rpcrt__tls_end *end);

/* Write the message for a handshake that an external engine has failed, from the peer's first
 * bytes and `why`. `why` may be empty if the peer has left. Returns the cause. mbedtls/text.c
 * implements it, so that both engines use the same words. */
enum rpcrt__error_cause
rpcrt__tls_external_failure_text(bool server, bool has_left, const char *why,
                                 const uint8_t *first, size_t n_first,
                                 char text[RPCRT_TEXT_SIZE]);

#endif
