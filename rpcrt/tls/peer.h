/*
 * What a transport and its TLS engine know of a connection's other end, and
 * their words for one that fails to finish the handshake.
 */
#ifndef RPCRT_TLS_PEER_H
#define RPCRT_TLS_PEER_H

#include "tls/x509/serials.h"
#include <rpcrt/ctx.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__listener;

struct rpcrt__peer_info {
    const char *address; /* such as "tcp://127.0.0.1:40312"; never NULL */
    const char *name; /* the name in a verified client certificate, or NULL */
    const uint8_t *certificate; /* the verified certificate in DER, or NULL */
    size_t certificate_size;
    struct rpcrt__serials serials; /* the serial numbers of the certificate's
                                      chain */
    void *identity; /* the listener's identity, which verified the chain */
    const struct rpcrt_peer_process *process; /* NULL if unknown */
    bool is_adopted_unix; /* a Unix socket from rpcrt_server_adopt() */
    bool predates_drain;  /* accepted before its listener stopped */
    /* The listener's `admin_listener`, unless it is a Unix socket; or NULL. */
    const struct rpcrt__listener *admin_listener;
};

/* The end of the error message for RPCRT__CAUSE_PEER_LEFT. */
#define RPCRT__PEER_LEFT " during the handshake"

/* The error message for a TLS dial that is aborted after TCP has connected. */
#define RPCRT__NO_HANDSHAKE "the server did not answer the TLS handshake"

#endif
