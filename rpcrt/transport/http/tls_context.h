/*
 * The certificates, key and settings that all OpenSSL connections of a listener or a channel share.
 */
#ifndef RPCRT_TRANSPORT_HTTP_TLS_CONTEXT_H
#define RPCRT_TRANSPORT_HTTP_TLS_CONTEXT_H

#include "core/error.h"
#include <rpcrt/tls.h>
#include <stdbool.h>
#include <stdint.h>

struct http_tls;
struct rpcrt__serials;
struct ssl_ctx_st; /* OpenSSL's SSL_CTX */
struct ssl_st;     /* OpenSSL's SSL */

/* Read a server's files. Fails with FAILED_PRECONDITION, INVALID_ARGUMENT or RESOURCE_EXHAUSTED,
 * and a message that names the file. */
RPCRT_MUST_CHECK enum rpcrt_code http_tls_new(const struct rpcrt_tls *tls,
                                              struct rpcrt__error *ret_error,
                                              void **ret_identity);

/* Read a client's files. Fails like http_tls_new(). */
RPCRT_MUST_CHECK enum rpcrt_code http_tls_client(const struct rpcrt_tls *tls,
                                                 struct rpcrt__error *ret_error,
                                                 void **ret_identity);
void http_tls_free(void *identity);

/* Give future connections the certificates of `other`, and free `other`. Thread-safe. */
void http_tls_renew(void *identity, void *other);

/* Return when the first CRL expires, in seconds since 1970, or INT64_MAX. */
int64_t http_tls_crl_ends_s(void *identity);

/* Return whether the current CRLs revoke a chain whose serials http_secure_serials() has given.
 * Thread-safe. */
bool http_tls_revokes(void *identity, const struct rpcrt__serials *serials);

/* Return the context of an identity that no other thread uses yet, to change its settings. */
struct ssl_ctx_st *http_tls_context(struct http_tls *tls);

/* Create a connection with the current certificates, which may outlive `tls`. Returns NULL without
 * memory. Call it between http_openssl_enter() and http_openssl_leave(). */
struct ssl_st *http_tls_open(struct http_tls *tls);

#endif
