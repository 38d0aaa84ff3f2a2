/*
 * Shared by the tls_*.c files: the certificates of an identity, the ends,
 * and the functions of each file. Only these files include mbedTLS.
 */
#ifndef RPCRT_TRANSPORT_NNG_TLS_INSIDE_H
#define RPCRT_TRANSPORT_NNG_TLS_INSIDE_H

#include "transport/engine.h"
#include "transport/nng/tls.h"
#include "transport/nng/tls_compat.h"
#include "transport/nng/tls_lock.h"
#include "transport/pem.h"

#include <mbedtls/ssl.h>
#include <pthread.h>
#include <stdatomic.h>

/* -- tls_identity.c -------------------------------------------------------- */

/* The contents of an identity's files. Connections on many threads share it, and only mbedTLS
 * writes to it (tls_lock.h). The last reference frees it. */
struct rpcrt__tls_certs {
    atomic_uint refs;
    bool server;
    bool has_ca;
    bool has_cert;
    char *ca_file; /* NULL without CA */
    mbedtls_x509_crt ca;
    mbedtls_x509_crl crl; /* empty without crl_file */
    mbedtls_x509_crt cert;
    mbedtls_pk_context key;
    mbedtls_ssl_config config;
};

struct rpcrt__tls_identity {
    bool server;       /* whose end it is for */
    char *server_name; /* client: as given, or NULL */
    /* An external engine and its certificates; both NULL with mbedTLS. */
    const struct rpcrt__tls_engine *engine;
    void *context;
    /* Only with mbedTLS. */
    pthread_mutex_t lock;
    struct rpcrt__tls_certs *certs; /* for connections to come */
};

/* Hold what a new connection goes by; and let go of it, NULL does nothing. */
struct rpcrt__tls_certs *
rpcrt__tls_certs_of(struct rpcrt__tls_identity *identity);
void rpcrt__tls_certs_unref(struct rpcrt__tls_certs *certs);

/* -- tls_config.c ---------------------------------------------------------- */

/* Set the protocol versions, the algorithms and the check of client certificates for every
 * connection with these certificates. Returns an mbedTLS error code. [locked] */
int rpcrt__tls_config_init(struct rpcrt__tls_certs *certs,
                           bool client_cert_optional);

/* -- tls_crl.c ------------------------------------------------------------- */

/* Read revocation lists, each of which one of certs->ca must have signed.
 * FAILED_PRECONDITION or RESOURCE_EXHAUSTED, with a text that names the file. */
enum rpcrt_code rpcrt__tls_crl_read(struct rpcrt__tls_certs *certs,
                                    const char *path,
                                    struct rpcrt__error *ret_error);

/* Whether one of the lists has a certificate, whatever their dates. */
bool rpcrt__tls_crl_has(const mbedtls_x509_crl *crl,
                        const mbedtls_x509_crt *crt);

/* -- tls_serials.c --------------------------------------------------------- */

/* Append a certificate of the chain. Returns false without memory. */
bool rpcrt__tls_serials_add(struct rpcrt__serials *serials,
                            const mbedtls_x509_crt *crt);

/* Check whether the lists of `certs` revoke a certificate of a chain. */
bool rpcrt__tls_certs_revoke(const struct rpcrt__tls_certs *certs,
                             const struct rpcrt__serials *serials);

/* -- tls_verify.c ---------------------------------------------------------- */

/* The checks of a peer's certificate, and their result. */
struct rpcrt__tls_verify {
    bool server;      /* the peer is the server */
    bool by_ip;       /* its certificate must carry `ip` */
    uint8_t ip[16];   /* in network order */
    size_t ip_size;   /* 4 or 16 */
    const char *name; /* the expected name; NULL: any */
    const char *ca_file;
    const mbedtls_x509_crl *crl;   /* or NULL */
    char why[RPCRT_TEXT_SIZE];     /* why it was refused, or "" */
    struct rpcrt__serials serials; /* of the chain; the connection frees them */
};

/* Begin a check: is the name an address, and which? */
void rpcrt__tls_verify_init(struct rpcrt__tls_verify *verify, bool server,
                            const char *name, const char *ca_file);

/* mbedTLS asks this for each certificate of the chain, the peer's last. */
int rpcrt__tls_verify_cb(void *arg, mbedtls_x509_crt *crt, int depth,
                         uint32_t *flags);

/* Complete `why` by the checks that follow the chain's. */
void rpcrt__tls_verify_usage(struct rpcrt__tls_verify *verify, uint32_t flags);

/* "has expired on DATE" or "is not yet valid, but from DATE", by the local
 * clock; false if neither. */
bool rpcrt__tls_dates_text(const mbedtls_x509_crt *crt,
                           char text[RPCRT_TEXT_SIZE]);

/* The first common name of a certificate's subject. False if there is none, or
 * none that can be shown to people and compared. */
bool rpcrt__tls_common_name(const mbedtls_x509_crt *crt,
                            char ret_name[RPCRT__TLS_NAME_SIZE]);

/* -- tls_text.c ------------------------------------------------------------ */

/* The facts of a failed handshake, for its text. */
struct rpcrt__tls_failure {
    int error;       /* of mbedTLS */
    bool server;     /* this is the server's end */
    unsigned alert;  /* if error is that the peer sent a fatal one */
    bool cert_asked; /* client: the server asked for a certificate */
    const mbedtls_x509_crt *own; /* certificate, or NULL */
    const char *why;             /* from tls_verify.c, or "" */
    const uint8_t *first;        /* the first bytes that the peer sent */
    size_t n_first;
};

/* The only place where errors and alerts of TLS become text. */
void rpcrt__tls_failure_text(const struct rpcrt__tls_failure *failure,
                             char text[RPCRT_TEXT_SIZE]);

/* Append formatted text; cut at a UTF-8 character. */
void rpcrt__tls_append(char text[RPCRT_TEXT_SIZE], const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Whether the bytes, at most eight, open a connection of nng without TLS. */
bool rpcrt__tls_is_plain(const uint8_t *first, size_t n_first);

/* -- tls_end.c ------------------------------------------------------------- */

struct rpcrt__tls_end {
    struct rpcrt__tls_identity *identity;
    const struct rpcrt__tls_calls *calls;
    bool server;
    char *server_name;
    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t gone;
    unsigned n_holders;
    rpcrt__tls_report_fn *report;
    void *arg;
};

/* Report a failed handshake to the end's owner. */
void rpcrt__tls_end_report(struct rpcrt__tls_end *end, const char *peer,
                           const char *reason);

void rpcrt__tls_end_hold(struct rpcrt__tls_end *end);
void rpcrt__tls_end_release(struct rpcrt__tls_end *end);

#endif
