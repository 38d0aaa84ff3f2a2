/*
 * The end that is judged: a TLS proxy made of plain OpenSSL. It sends exactly
 * the chain of a row, verifies nothing, and resumes sessions if it can. On its
 * other side is an rpcrt end without TLS, so whole calls pass through it.
 */
#ifndef TESTS_CERTIFICATES_PEER_H
#define TESTS_CERTIFICATES_PEER_H

#include "rpcrt/tls/certificates/pki.h"
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>

enum peer_role { PEER_SERVER, PEER_CLIENT };

struct peer {
    unsigned port;        /* on 127.0.0.1 */
    atomic_uint n_closed; /* connections, since the last peer_disconnect() */
    atomic_bool resumed;  /* the last handshake resumed a session */

    enum peer_role role;
    unsigned target_port;
    bool is_http;
    SSL_CTX *context;
    SSL_SESSION *session;
    int listener;
    int stop[2];
    pthread_t thread;
};

/* Listen, and forward each connection to the rpcrt server at `target`. As a
 * server the peer accepts with TLS; as a client it dials with TLS. */
void peer_open(struct peer *peer, const struct pki *pki, enum peer_role role,
               const char *target);
void peer_close(struct peer *peer);
#define PEER(...) OPEN(peer, __VA_ARGS__)

/* Close the open connection, and keep its session. */
void peer_disconnect(struct peer *peer);

#endif
