/*
 * The issuer and serial number of each certificate in a peer's verified chain.
 * That is all a revocation list refers to, so the chain can be checked again
 * after a reload, on any thread and without the connection.
 */
#ifndef RPCRT_TLS_X509_SERIALS_H
#define RPCRT_TLS_X509_SERIALS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A chain's serial numbers in DER: a Name and an INTEGER for each certificate,
 * in any order. A zeroed struct is empty. */
struct rpcrt__serials {
    uint8_t *bytes;
    size_t size;
};

/* The issuer and serial number of one certificate. */
struct rpcrt__serial {
    const uint8_t *issuer; /* the whole Name, with its tag and length */
    size_t issuer_size;
    const uint8_t *number; /* the INTEGER's contents */
    size_t number_size;
};

/* Append a certificate's issuer and serial number. Returns false if out of
 * memory. */
bool rpcrt__serials_add(struct rpcrt__serials *serials,
                        const struct rpcrt__serial *serial);

/* Remove the first entry from `rest`, which should be a shallow copy. Returns
 * false at the end, or at malformed bytes, which stay in `rest`. */
bool rpcrt__serials_take(struct rpcrt__serials *rest,
                         struct rpcrt__serial *ret_serial);

/* Make a deep copy of `serials`. Returns false if out of memory. */
bool rpcrt__serials_copy(const struct rpcrt__serials *serials,
                         struct rpcrt__serials *ret_copy);

/* Free the bytes, and leave `serials` empty. */
void rpcrt__serials_free(struct rpcrt__serials *serials);

/* The error message that calls get when their connection is closed because of a
 * revocation. */
#define RPCRT__REVOKED(role)                                                   \
    "the " role "'s certificate, or an authority above it, is revoked"

#endif
