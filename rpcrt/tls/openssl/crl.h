/*
 * Certificate revocation lists (CRLs), with the rules of tls+tcp://: signatures
 * are verified when the file is read, a list applies whatever its dates, and a
 * CA needs no list. OpenSSL's own check would instead reject a CA's peers if
 * its list is badly signed, out of date or missing.
 *
 * The lists never change once they are read, so any thread may search them.
 * Call these functions between http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_CRL_H
#define RPCRT_TLS_OPENSSL_CRL_H

#include "core/error.h"
#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

struct http_crls {
    STACK_OF(X509_CRL) * lists;
    STACK_OF(X509) * cas; /* all certificates in ca_file */
    bool revokes_a_ca;    /* one of `cas` is revoked */
    int64_t ends_s; /* the earliest expiry time of the lists, or INT64_MAX */
};

/* Read a file of CRLs, which the CAs in `store` must have signed, into a zeroed
 * `crls`. Call http_crls_fini() even after a failure. Fails with
 * FAILED_PRECONDITION or RESOURCE_EXHAUSTED, and a message that names the
 * file. */
enum rpcrt_code http_crls_read(struct http_crls *crls, const char *path,
                               const char *given, X509_STORE *store,
                               struct rpcrt__error *ret_error);
void http_crls_fini(struct http_crls *crls);

bool http_crls_are_same(const struct http_crls *a, const struct http_crls *b);

/* Return true if a CRL contains the certificate's issuer and serial number. */
bool http_crls_contain(const struct http_crls *crls, X509 *cert);

/* Return the revoked CA that separates `anchor`, a certificate in ca_file, from
 * its root. Returns NULL if there is none or another path upwards is valid. If
 * out of memory, returns `anchor` or a revoked CA. OpenSSL ends a chain at the
 * first certificate in ca_file, so it never checks the CAs above. */
X509 *http_crls_find_above(const struct http_crls *crls, X509 *anchor);

/* Return a certificate's issuer if ca_file contains exactly one candidate, and
 * otherwise NULL. */
X509 *http_crls_sole_issuer(const struct http_crls *crls, X509 *cert);

#endif
