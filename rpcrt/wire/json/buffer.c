/*
 * The capacity doubles. protobuf-c's allocators have no realloc(), so growing copies
 * the content.
 */
#include "wire/json/buffer.h"

#include "core/bulk.h"
#include "core/utf8.h"

#include <stdlib.h>
#include <string.h>

#define CAPACITY_MIN 256u

static void *
heap_alloc(void *arg, size_t size)
{
    (void)arg;
    return malloc(size);
}

static void
heap_free(void *arg, void *block)
{
    (void)arg;
    free(block);
}

ProtobufCAllocator *
rpcrt__json_allocator(ProtobufCAllocator *allocator)
{
    /* protobuf-c also treats NULL as malloc() and free(). */
    static ProtobufCAllocator heap = {heap_alloc, heap_free, NULL};

    return allocator != NULL ? allocator : &heap;
}

void
rpcrt__json_buffer_init(struct rpcrt__json_buffer *buffer,
                        ProtobufCAllocator *allocator)
{
    memset(buffer, 0, sizeof *buffer);
    buffer->allocator = allocator;
}

void
rpcrt__json_buffer_fini(struct rpcrt__json_buffer *buffer)
{
    if (buffer->data != NULL) {
        buffer->allocator->free(buffer->allocator->allocator_data,
                                buffer->data);
        buffer->data = NULL;
    }
}

bool
rpcrt__json_buffer_grow(struct rpcrt__json_buffer *buffer, size_t n)
{
    size_t capacity =
        buffer->capacity > 0 ? 2 * buffer->capacity : CAPACITY_MIN;
    uint8_t *data;

    if (buffer->failed || n > SIZE_MAX / 4 - buffer->size) {
        buffer->failed = true;
        return false;
    }
    while (capacity < buffer->size + n) {
        capacity *= 2;
    }
    data =
        buffer->allocator->alloc(buffer->allocator->allocator_data, capacity);
    if (data == NULL) {
        buffer->failed = true;
        return false;
    }
    if (buffer->data != NULL) {
        rpcrt__bulk_copy(data, buffer->data, buffer->size);
        rpcrt__json_buffer_fini(buffer);
    }
    buffer->data = data;
    buffer->capacity = capacity;
    return true;
}

uint8_t *
rpcrt__json_buffer_extend(struct rpcrt__json_buffer *buffer, size_t n)
{
    uint8_t *at = buffer->failed ? NULL : rpcrt__json_buffer_reserve(buffer, n);

    if (at != NULL) {
        buffer->size += n;
    }
    return at;
}

void
rpcrt__json_buffer_add(struct rpcrt__json_buffer *buffer, const void *data,
                       size_t size)
{
    uint8_t *at = size > 0 ? rpcrt__json_buffer_extend(buffer, size) : NULL;

    if (at != NULL) {
        rpcrt__bulk_copy(at, data, size);
    }
}

void
rpcrt__json_buffer_add_repaired(struct rpcrt__json_buffer *buffer,
                                const void *data, size_t size, bool keep_zeros)
{
    size_t n = rpcrt__utf8_repair(data, size, keep_zeros, NULL);
    uint8_t *at = n > 0 ? rpcrt__json_buffer_extend(buffer, n) : NULL;

    if (at != NULL) {
        (void)rpcrt__utf8_repair(data, size, keep_zeros, at);
    }
}
