/*
 * A client's verified certificate, and its fields for handlers.
 */
#ifndef RPCRT_SERVER_LISTENING_CERTIFICATE_H
#define RPCRT_SERVER_LISTENING_CERTIFICATE_H

#include "tls/peer.h"

struct rpcrt__certificate {
    const char *name; /* common name, stored in this block; or NULL */
    struct rpcrt__serials serials; /* the chain's issuers and serial numbers,
                                      stored in this block */
    void *identity; /* the listener's TLS identity, which verified the chain */
    size_t size;
    uint8_t der[];
};

/* Copy the peer's certificate from `info` into one block, which the caller
 * frees with rpcrt__free(). Returns NULL if out of memory. */
struct rpcrt__certificate *
rpcrt__certificate_new(const struct rpcrt__peer_info *info);

/* Copy the `i`th value of a field of a DER certificate into `ret_text`, like
 * rpcrt_ctx_peer_field(). `der` may be malformed. Returns false if there is no
 * such value that fits into `size` bytes. */
bool rpcrt__certificate_field(const uint8_t *der, size_t der_size,
                              enum rpcrt_cert_field field, size_t i,
                              char *ret_text, size_t size);

#endif
