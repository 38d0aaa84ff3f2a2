/*
 * The Certificate message of TLS 1.2 and 1.3, in which a peer sends its chain (RFC 5246, 7.4.2;
 * RFC 8446, 4.4.2). A message may hold any bytes, but must be at least as long as its header.
 */
#ifndef RPCRT_TLS_MBEDTLS_CHAIN_MESSAGE_H
#define RPCRT_TLS_MBEDTLS_CHAIN_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RPCRT__HANDSHAKE_HEADER_SIZE 4u

/* An iterator over the certificates in a message. */
struct rpcrt__chain_reader {
    const uint8_t *message;
    size_t size;
    size_t next;
    bool has_extensions; /* true for a TLS 1.3 message */
    const uint8_t *der;
    size_t der_size;
};

struct rpcrt__chain_reader rpcrt__chain_reader_new(const uint8_t *message,
                                                   size_t size);

/* Move `der` and `der_size` to the next certificate. Returns false after the
 * last one, or at a malformed length. */
bool rpcrt__chain_reader_next(struct rpcrt__chain_reader *reader);

/* Clear the "critical" flag of each extension of each certificate. */
void rpcrt__chain_clear_critical(uint8_t *message, size_t size);

#endif
