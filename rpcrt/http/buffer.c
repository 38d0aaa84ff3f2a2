#include "http/buffer.h"

#include "core/alloc.h"
#include "core/bulk.h"
#include <string.h>

#define FIRST_SIZE 512u
/* The largest capacity that an emptied buffer keeps. */
#define KEPT_SIZE (64u << 10)

static void *
heap_alloc(void *arg, size_t size)
{
    (void)arg;
    return rpcrt__alloc(size > 0 ? size : 1);
}

static void
heap_free(void *arg, void *block)
{
    (void)arg;
    rpcrt__free(block);
}

ProtobufCAllocator http_heap = {heap_alloc, heap_free, NULL};

uint8_t *
http_buffer_reserve(struct http_buffer *buffer, size_t size)
{
    size_t used = http_buffer_size(buffer);
    size_t capacity = buffer->capacity > 0 ? buffer->capacity : FIRST_SIZE;
    uint8_t *larger;

    if (buffer->capacity - buffer->to >= size && buffer->bytes != NULL) {
        return buffer->bytes + buffer->to;
    }
    if (size > SIZE_MAX / 2 - used) {
        return NULL;
    }
    /* Compact in place only if the move costs no more than the bytes already
     * consumed, which keeps the total cost linear. */
    if (buffer->from >= used && buffer->capacity - used >= size &&
        buffer->bytes != NULL) {
        memmove(buffer->bytes, buffer->bytes + buffer->from, used);
    } else {
        while (capacity < used + size) {
            capacity *= 2;
        }
        larger = rpcrt__alloc_large(capacity);
        if (larger == NULL) {
            return NULL;
        }
        if (used > 0) {
            rpcrt__bulk_copy(larger, buffer->bytes + buffer->from, used);
        }
        rpcrt__free_large(buffer->bytes, buffer->capacity);
        buffer->bytes = larger;
        buffer->capacity = capacity;
    }
    buffer->from = 0;
    buffer->to = used;
    return buffer->bytes + used;
}

bool
http_buffer_add(struct http_buffer *buffer, const void *bytes, size_t size)
{
    uint8_t *at = http_buffer_reserve(buffer, size);

    if (at == NULL) {
        return false;
    }
    if (size > 0) {
        rpcrt__bulk_copy(at, bytes, size);
    }
    buffer->to += size;
    return true;
}

void
http_buffer_drop(struct http_buffer *buffer, size_t size)
{
    buffer->from += size;
    if (buffer->from == buffer->to) {
        http_buffer_clear(buffer);
    }
}

void
http_buffer_clear(struct http_buffer *buffer)
{
    buffer->from = 0;
    buffer->to = 0;
    if (buffer->capacity > KEPT_SIZE) {
        http_buffer_free(buffer);
    }
}

void
http_buffer_free(struct http_buffer *buffer)
{
    rpcrt__free_large(buffer->bytes, buffer->capacity);
    *buffer = (struct http_buffer){.bytes = NULL};
}

void
http_buffer_return(struct http_buffer *buffer, struct http_buffer *spare)
{
    if (http_buffer_size(buffer) > 0) {
        return;
    }
    if (buffer->capacity > spare->capacity) {
        struct http_buffer smaller = *spare;

        *spare = (struct http_buffer){.bytes = buffer->bytes,
                                      .capacity = buffer->capacity};
        *buffer = smaller;
    }
    http_buffer_free(buffer);
}
