/*
 * A call's serialized result, which the idempotency cache gives to its retries. It
 * is copied into the memory of each call that gets it, so the cache can drop it at
 * any time.
 */
#ifndef RPCRT_SERVER_CALLS_CACHED_REPLY_H
#define RPCRT_SERVER_CALLS_CACHED_REPLY_H

#include "server/calls/ctx.h"

/* The reply, the status with trailers and details, and the headers. The bytes
 * belong to the call, or to the one block from rpcrt__cached_copy(). */
struct rpcrt__cached_reply {
    enum rpcrt_code code;
    enum rpcrt_origin origin;
    const uint8_t *reply;
    uint32_t reply_size;
    const uint8_t *status; /* NULL if there is no status payload */
    uint32_t status_size;
    const uint8_t *headers; /* NULL if there are no headers */
    uint32_t headers_size;
    uint16_t n_headers;
    uint16_t trailers_size; /* a part of `status_size` */
    uint16_t http_status;
};

/* Return the bytes that a result refers to. */
size_t rpcrt__cached_size(const struct rpcrt__cached_reply *cached);

/* Return a view of a call's serialized result, which is valid as long as the
 * call. If out of memory, the headers are left out. */
struct rpcrt__cached_reply rpcrt__cached_from_call(struct rpcrt_ctx *ctx);

/* Copy a result into one block, and point `ret_copy` at it. Returns the block,
 * which the caller frees, or NULL if the result exceeds `size_max` or memory
 * runs out. */
uint8_t *rpcrt__cached_copy(const struct rpcrt__cached_reply *cached,
                            size_t size_max,
                            struct rpcrt__cached_reply *ret_copy);

/* Copy a cached result into a call that has no reply yet. Returns
 * RESOURCE_EXHAUSTED if the reply is too large for the client, or if out of
 * memory. */
enum rpcrt_code rpcrt__cached_to_call(const struct rpcrt__cached_reply *cached,
                                      struct rpcrt_ctx *ctx,
                                      struct rpcrt__error *ret_error);

#endif
