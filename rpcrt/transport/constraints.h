/*
 * Name constraints (RFC 5280, 4.2.1.10): the names that a CA may sign for. mbedTLS doesn't check
 * them. The rules are those of OpenSSL, so that both libraries accept a certificate or neither.
 */
#ifndef RPCRT_TRANSPORT_CONSTRAINTS_H
#define RPCRT_TRANSPORT_CONSTRAINTS_H

#include "transport/der.h"

enum rpcrt__verdict {
    RPCRT__NAME_ALLOWED,
    RPCRT__NAME_NOT_PERMITTED,
    RPCRT__NAME_EXCLUDED,
    RPCRT__NAME_UNCHECKABLE /* malformed, of an unknown kind, or one of too many */
};

struct rpcrt__constraints_check {
    /* Set by the caller: */
    const struct rpcrt__x509 *certificate;
    bool is_leaf;     /* its common name may count as a DNS name */
    const char *host; /* the DNS name that it was accepted for, or NULL */

    /* The first name that isn't allowed, as a GeneralName. It may point into `common_name`. */
    struct rpcrt__der name;
    uint8_t common_name[256];
    unsigned n_comparisons; /* start at 0 */
};

/* Match a DNS name. "a.example" covers that name and all below it; ".a.example" covers only those
 * below. */
bool rpcrt__is_in_domain(struct rpcrt__der name, struct rpcrt__der base);

/* Check a certificate's names against the constraints of one CA above it, if the CA has any. */
enum rpcrt__verdict
rpcrt__constraints_check(const struct rpcrt__x509 *ca,
                         struct rpcrt__constraints_check *check);

#endif
