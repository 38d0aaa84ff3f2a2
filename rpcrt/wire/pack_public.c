/*
 * Implements <rpcrt/pack.h>. It is apart from pack.c because it allocates, and the
 * add-on libraries link a copy of pack.c.
 */
#include "core/alloc.h"
#include "core/error.h"
#include "wire/pack.h"
#include <rpcrt/pack.h>

size_t
rpcrt_packed_size(const ProtobufCMessage *message)
{
    return rpcrt__packed_size(message);
}

size_t
rpcrt_pack(const ProtobufCMessage *message, uint8_t *bytes)
{
    size_t size = rpcrt__packed_size(message);

    if (size > 0) {
        rpcrt__pack_checked(message, size, bytes);
    }
    return size;
}

size_t
rpcrt_pack_to_buffer(const ProtobufCMessage *message, ProtobufCBuffer *buffer)
{
    size_t size = rpcrt__packed_size(message);
    uint8_t *bytes;

    if (size == 0) {
        return 0;
    }
    bytes = rpcrt__alloc(size);
    if (bytes == NULL) {
        (void)rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                          "no memory to pack a message of %zu bytes", size);
        return 0;
    }
    rpcrt__pack_checked(message, size, bytes);
    buffer->append(buffer, size, bytes);
    rpcrt__free(bytes);
    return size;
}
