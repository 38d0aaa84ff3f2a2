/*
 * A growable byte queue: bytes are appended at the end and consumed from the
 * front.
 */
#ifndef RPCRT_HTTP_BUFFER_H
#define RPCRT_HTTP_BUFFER_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/api.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* librpcrt's allocator, wrapped for protobuf-c and other code that takes a
 * ProtobufCAllocator. */
extern ProtobufCAllocator http_heap;

/* A byte queue. A zeroed struct is an empty buffer. */
struct http_buffer {
    uint8_t *bytes;
    size_t from; /* offset of the first unconsumed byte */
    size_t to;
    size_t capacity;
};

static inline size_t
http_buffer_size(const struct http_buffer *buffer)
{
    return buffer->to - buffer->from;
}

static inline const uint8_t *
http_buffer_at(const struct http_buffer *buffer)
{
    /* `bytes` is NULL until the first allocation, and pointer arithmetic on
     * NULL is undefined. */
    return buffer->from == 0 ? buffer->bytes : buffer->bytes + buffer->from;
}

/* Reserve `size` bytes at the end, and return a pointer to them, or NULL if out
 * of memory. Bytes written there become content only after
 * http_buffer_extend(). */
uint8_t *http_buffer_reserve(struct http_buffer *buffer, size_t size);

static inline void
http_buffer_extend(struct http_buffer *buffer, size_t size)
{
    buffer->to += size;
}

/* Append bytes. Returns false, and appends nothing, if out of memory. */
RPCRT_MUST_CHECK bool http_buffer_add(struct http_buffer *buffer,
                                      const void *bytes, size_t size);

/* Discard `size` bytes from the front. */
void http_buffer_drop(struct http_buffer *buffer, size_t size);

/* Empty a buffer. Its memory is kept for reuse, unless the capacity is above 64
 * KiB. */
void http_buffer_clear(struct http_buffer *buffer);
void http_buffer_free(struct http_buffer *buffer);

/* Take over the memory of `spare` if `buffer` has none. This lets buffers that
 * are usually empty share one allocation. */
static inline void
http_buffer_borrow(struct http_buffer *buffer, struct http_buffer *spare)
{
    if (buffer->bytes == NULL) {
        *buffer = *spare;
        *spare = (struct http_buffer){.bytes = NULL};
    }
}

/* Release the memory of `buffer` if it is empty. The larger of the two
 * allocations is kept in `spare`, for http_buffer_borrow(). */
void http_buffer_return(struct http_buffer *buffer, struct http_buffer *spare);

#endif
