/*
 * A client's verified certificate, and its fields for handlers.
 */
#ifndef RPCRT_SERVER_CERTIFICATE_H
#define RPCRT_SERVER_CERTIFICATE_H

#include "transport/link.h"

struct rpcrt__certificate {
    const char *name; /* the common name, in the same block; or NULL */
    struct rpcrt__serials serials; /* of its chain, in the same block */
    void *identity; /* the listener's, which verified the chain */
    size_t size;
    uint8_t der[];
};

/* Copy a peer's, as one block for rpcrt__free(). NULL without memory. */
struct rpcrt__certificate *
rpcrt__certificate_new(const struct rpcrt__peer_info *info);

/* As rpcrt_ctx_peer_field(), for any bytes. */
bool rpcrt__certificate_field(const uint8_t *der, size_t der_size,
                              enum rpcrt_cert_field field, size_t i,
                              char *ret_text, size_t size);

#endif
