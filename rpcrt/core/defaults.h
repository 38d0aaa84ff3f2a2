/*
 * The defaults that follow the option message_size_max.
 */
#ifndef RPCRT_CORE_DEFAULTS_H
#define RPCRT_CORE_DEFAULTS_H

#include <rpcrt/limits.h>
#include <stddef.h>
#include <stdint.h>

/* Bytes that a connection needs beside its large messages, for a stream's
 * window and queue, and for small calls. */
#define RPCRT__CONNECTION_SPARE (16u << 20)

static inline size_t
rpcrt__clamp_size(uint64_t size, size_t min, size_t max)
{
    return size < min ? min : size > max ? max : (size_t)size;
}

/* Return the default of arena_size_max. It keeps its ratio to the message,
 * because an arena holds the request and the reply both serialized and
 * unpacked, and small fields or JSON take several times their size. */
static inline size_t
rpcrt__default_arena_size(uint64_t message_size_max)
{
    unsigned ratio =
        RPCRT_DEFAULT_ARENA_SIZE_MAX / RPCRT_DEFAULT_MESSAGE_SIZE_MAX;

    return rpcrt__clamp_size(ratio * message_size_max,
                             RPCRT_DEFAULT_ARENA_SIZE_MAX, SIZE_MAX / 2);
}

/* Return the default of session_bytes_max and held_bytes_max. A stream holds one
 * message in each direction. */
static inline uint32_t
rpcrt__default_connection_bytes(uint64_t message_size_max)
{
    return (uint32_t)rpcrt__clamp_size(
        2 * message_size_max + RPCRT__CONNECTION_SPARE,
        RPCRT_DEFAULT_SESSION_BYTES_MAX, UINT32_MAX);
}

#endif
