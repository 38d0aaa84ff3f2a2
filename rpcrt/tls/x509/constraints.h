/*
 * X.509 name constraints (RFC 5280, 4.2.1.10), which limit the names that a CA
 * may sign for. mbedTLS doesn't check them. The rules are OpenSSL's, so that
 * both TLS libraries accept the same certificates.
 */
#ifndef RPCRT_TLS_X509_CONSTRAINTS_H
#define RPCRT_TLS_X509_CONSTRAINTS_H

#include "tls/x509/der.h"

enum rpcrt__verdict {
    RPCRT__NAME_ALLOWED,
    RPCRT__NAME_NOT_PERMITTED,
    RPCRT__NAME_EXCLUDED,
    RPCRT__NAME_UNCHECKABLE /* malformed, of an unknown kind, or over the
                               comparison limit */
};

struct rpcrt__constraints_check {
    /* Inputs, which the caller sets. */
    const struct rpcrt__x509 *certificate;
    bool is_leaf;     /* a leaf's common name may count as a DNS name */
    const char *host; /* the DNS name that the certificate was accepted for, or
                         NULL */

    /* Output: the first name that isn't allowed, as a GeneralName. It may point
     * into `common_name`. */
    struct rpcrt__der name;
    uint8_t common_name[256];
    unsigned n_comparisons; /* counts towards a work limit; initialise to 0 */
};

/* Return true if a DNS name is within the domain `base`. "a.example" covers
 * that name and its subdomains; ".a.example" covers only the subdomains. */
bool rpcrt__is_in_domain(struct rpcrt__der name, struct rpcrt__der base);

/* Check a certificate's names against the constraints, if any, of one CA in its
 * chain. Returns the verdict for the first name that fails, or
 * RPCRT__NAME_ALLOWED. */
enum rpcrt__verdict
rpcrt__constraints_check(const struct rpcrt__x509 *ca,
                         struct rpcrt__constraints_check *check);

#endif
