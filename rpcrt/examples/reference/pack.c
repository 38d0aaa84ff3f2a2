/* Write a message to a file. rpcrt_unpack_message() parses the bytes again. */
#include <rpcrt/pack.h>
#include <stdio.h>
#include <stdlib.h>

bool
write_message(const ProtobufCMessage *message, FILE *file)
{
    size_t size = rpcrt_packed_size(message);
    uint8_t *bytes = malloc(size + 1); /* an empty message has size 0 */
    bool written;

    if (bytes == nullptr) {
        return false;
    }
    rpcrt_pack(message, bytes);
    written = fwrite(bytes, 1, size, file) == size;
    free(bytes);
    return written;
}
