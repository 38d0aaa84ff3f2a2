/*
 * The first certificate of a cert_file, which says who this end is.
 */
#ifndef RPCRT_TLS_X509_LEAF_H
#define RPCRT_TLS_X509_LEAF_H

#include <stddef.h>
#include <stdint.h>

/* A certificate in DER. It is empty if there is none, or if its PEM block is damaged. */
struct rpcrt__leaf {
    uint8_t *der;
    size_t size;
};

/* Decode the first certificate of a PEM text. Returns false if out of memory. */
[[nodiscard]] bool rpcrt__leaf_decode(const char *text,
                                      struct rpcrt__leaf *ret_leaf);

void rpcrt__leaf_fini(struct rpcrt__leaf *leaf);

/* Return true if two certificates have no value in common in the first kind of name that
 * both have: URIs, common names, DNS names and e-mail addresses, or else all of these.
 * A renewal may thus gain or lose names. */
bool rpcrt__leaf_names_another(const struct rpcrt__leaf *a,
                               const struct rpcrt__leaf *b);

#endif
