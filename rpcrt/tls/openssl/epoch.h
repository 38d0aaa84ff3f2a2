/*
 * A server's sessions resume only within their epoch, which a reload ends. OpenSSL ties its
 * ticket keys and its cache to the context, and can't safely change them during handshakes.
 * With epochs, a reload of unchanged files can keep the context.
 *
 * Call these functions between http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_EPOCH_H
#define RPCRT_TLS_OPENSSL_EPOCH_H

#include <openssl/types.h>
#include <rpcrt/api.h>
#include <stdbool.h>

/* Random bytes, of which the keys are secret. */
struct http_epoch {
    unsigned char name[16]; /* marks its tickets and its cached sessions */
    unsigned char cipher_key[32];
    unsigned char mac_key[32];
};

/* Draw the first epoch of a server's context, and have its tickets use their connection's
 * epoch. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_epoch_init(struct http_epoch *epoch,
                                      SSL_CTX *context);

/* Give a new connection of such a context a copy of `epoch`. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_epoch_join(const struct http_epoch *epoch, SSL *ssl);

#endif
