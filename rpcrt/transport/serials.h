/*
 * What a connection remembers of its peer's verified chain: the issuer and serial number of each
 * certificate. That is all a revocation list names, so the chain can be checked again after a
 * reload, on any thread and without the connection.
 */
#ifndef RPCRT_TRANSPORT_SERIALS_H
#define RPCRT_TRANSPORT_SERIALS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* DER: a Name and an INTEGER for each certificate, in any order. All zero is empty. */
struct rpcrt__serials {
    uint8_t *bytes;
    size_t size;
};

/* One certificate. */
struct rpcrt__serial {
    const uint8_t *issuer; /* the whole Name, with its tag and length */
    size_t issuer_size;
    const uint8_t *number; /* the INTEGER's contents */
    size_t number_size;
};

/* Append a certificate. Returns false without memory. */
bool rpcrt__serials_add(struct rpcrt__serials *serials,
                        const struct rpcrt__serial *serial);

/* Take the first certificate off `rest`, a shallow copy. Returns false at the end, and at
 * malformed bytes, which stay in `rest`. */
bool rpcrt__serials_take(struct rpcrt__serials *rest,
                         struct rpcrt__serial *ret_serial);

/* Returns false without memory. */
bool rpcrt__serials_copy(const struct rpcrt__serials *serials,
                         struct rpcrt__serials *ret_copy);

/* Free the bytes, and leave `serials` empty. */
void rpcrt__serials_free(struct rpcrt__serials *serials);

/* The reason that calls get when a connection is closed. */
#define RPCRT__REVOKED(role)                                                   \
    "the " role "'s certificate, or an authority above it, is revoked"

#endif
