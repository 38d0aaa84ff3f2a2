/*
 * The checks of name constraints that OpenSSL lacks: for the host that a client expects, and for
 * the CAs further up in ca_file. Call these functions between http_openssl_enter() and
 * http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_NAME_CONSTRAINTS_H
#define RPCRT_TLS_OPENSSL_NAME_CONSTRAINTS_H

#include "tls/openssl/crl.h"

struct http_constraints {
    STACK_OF(X509) *
        cas; /* all certificates in ca_file; NULL if none has constraints */
    const struct http_crls *crls;
};

/* Prepare the checks for the CAs in `store`. `crls` is borrowed. Returns false if out of memory. */
RPCRT_MUST_CHECK bool
http_constraints_init(struct http_constraints *constraints, X509_STORE *store,
                      const struct http_crls *crls);
void http_constraints_fini(struct http_constraints *constraints);

/* Check the verified chain in `check`, whose trusted certificate is at `anchor_depth`. Returns
 * X509_V_OK, or an error with the certificate at fault, which is NULL for the peer's own. */
int http_constraints_check(const struct http_constraints *constraints,
                           X509_STORE_CTX *check, int anchor_depth,
                           X509 **ret_cert);

#endif
