/*
 * Reading TLS's Certificate message; see chain_message.h.
 */
#include "tls/mbedtls/chain_message.h"

#include "tls/x509/der.h"

/* Read a big-endian length of `width` bytes. Returns false if the message ends
 * within the length, or within the bytes that it counts. */
static bool
take_length(struct rpcrt__chain_reader *reader, size_t width,
            size_t *ret_length)
{
    *ret_length = 0;
    if (reader->size - reader->next < width) {
        return false;
    }
    while (width-- > 0) {
        *ret_length = *ret_length << 8 | reader->message[reader->next++];
    }
    return *ret_length <= reader->size - reader->next;
}

/* The format is detected from the list's length: in TLS 1.3, an empty context
 * comes before it. */
struct rpcrt__chain_reader
rpcrt__chain_reader_new(const uint8_t *message, size_t size)
{
    struct rpcrt__chain_reader reader = {
        message, size, RPCRT__HANDSHAKE_HEADER_SIZE, false, NULL, 0};
    size_t length;

    if (!take_length(&reader, 3, &length) || length != size - reader.next) {
        reader.has_extensions = true;
        reader.next = size < RPCRT__HANDSHAKE_HEADER_SIZE + 4
                          ? size
                          : RPCRT__HANDSHAKE_HEADER_SIZE + 4;
    }
    return reader;
}

bool
rpcrt__chain_reader_next(struct rpcrt__chain_reader *reader)
{
    size_t length = 0;

    if (!take_length(reader, 3, &reader->der_size)) {
        return false;
    }
    reader->der = reader->message + reader->next;
    reader->next += reader->der_size;
    if (reader->has_extensions && !take_length(reader, 2, &length)) {
        return false;
    }
    reader->next += length;
    return true;
}

void
rpcrt__chain_clear_critical(uint8_t *message, size_t size)
{
    struct rpcrt__chain_reader reader = rpcrt__chain_reader_new(message, size);

    while (rpcrt__chain_reader_next(&reader)) {
        struct rpcrt__extension extension;
        struct rpcrt__x509 x509;

        rpcrt__x509_read(reader.der, reader.der_size, &x509);
        while (rpcrt__x509_take_extension(&x509.extensions, &extension)) {
            if (extension.critical != NULL) {
                message[extension.critical - message] = 0;
            }
        }
    }
}
