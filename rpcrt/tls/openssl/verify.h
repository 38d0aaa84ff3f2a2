/*
 * Verification of the peer's certificate, in full and in resumed handshakes.
 * Call these functions between http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_VERIFY_H
#define RPCRT_TLS_OPENSSL_VERIFY_H

#include "core/error.h"
#include "tls/openssl/crl.h"
#include <rpcrt/tls.h>

/* Read ca_file and crl_file, and have a context verify its peers with them.
 * Fails with FAILED_PRECONDITION or RESOURCE_EXHAUSTED, and a message that
 * names any file at fault. */
enum rpcrt_code http_verify_init(SSL_CTX *context, const struct rpcrt_tls *tls,
                                 struct rpcrt__error *ret_error);

/* Return a context's revocation lists, which are zeroed if it has no crl_file. */
const struct http_crls *http_verify_crls(const SSL_CTX *context);

/* Return true if two contexts accept the same peers, and word their
 * errors alike. */
bool http_verify_is_same(const SSL_CTX *a, const SSL_CTX *b);

/* If this end rejected the peer's certificate, write the reason and return
 * true. */
bool http_verify_why(const SSL *ssl, char ret_why[RPCRT_TEXT_SIZE]);

#endif
