/*
 * A growing byte buffer. A failed allocation sets `failed`. The content is
 * incomplete from then on, so callers check once, at the end.
 */
#ifndef RPCRT_WIRE_JSON_BUFFER_H
#define RPCRT_WIRE_JSON_BUFFER_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__json_buffer {
    uint8_t *data;
    size_t size;
    size_t capacity;
    ProtobufCAllocator *allocator;
    bool failed;
};

/* Return `allocator`, or one that uses malloc() if it is NULL. */
ProtobufCAllocator *rpcrt__json_allocator(ProtobufCAllocator *allocator);

void rpcrt__json_buffer_init(struct rpcrt__json_buffer *buffer,
                             ProtobufCAllocator *allocator);
void rpcrt__json_buffer_fini(struct rpcrt__json_buffer *buffer);

/* Return true if `n` more bytes fit without growing. Writers that need more
 * space than they fill check this first, because growing for that space could
 * exceed a call's memory limit. */
static inline bool
rpcrt__json_buffer_fits(const struct rpcrt__json_buffer *buffer, size_t n)
{
    return n <= buffer->capacity - buffer->size;
}

/* Grow the buffer so that `n` more bytes fit. Returns false if out of
 * memory. */
bool rpcrt__json_buffer_grow(struct rpcrt__json_buffer *buffer, size_t n);

/* Return space for `n` > 0 bytes at the end of the buffer, or NULL if out of
 * memory. The caller adds the number of bytes that it writes to `size`. */
static inline uint8_t *
rpcrt__json_buffer_reserve(struct rpcrt__json_buffer *buffer, size_t n)
{
    return rpcrt__json_buffer_fits(buffer, n) ||
                   rpcrt__json_buffer_grow(buffer, n)
               ? buffer->data + buffer->size
               : NULL;
}

/* Append `n` uninitialised bytes, and return their address, or NULL if out of
 * memory. */
uint8_t *rpcrt__json_buffer_extend(struct rpcrt__json_buffer *buffer, size_t n);

void rpcrt__json_buffer_add(struct rpcrt__json_buffer *buffer, const void *data,
                            size_t size);

/* Append text, as rpcrt__utf8_repair() copies it. */
void rpcrt__json_buffer_add_repaired(struct rpcrt__json_buffer *buffer,
                                     const void *data, size_t size,
                                     bool keep_zeros);

#endif
