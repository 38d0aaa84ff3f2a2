/*
 * The certificates, key and settings that all OpenSSL connections of a listener or a channel share.
 */
#ifndef RPCRT_TLS_OPENSSL_CONTEXT_H
#define RPCRT_TLS_OPENSSL_CONTEXT_H

#include "core/error.h"
#include <rpcrt/tls.h>
#include <stdbool.h>
#include <stdint.h>

struct http_tls;
struct rpcrt__serials;
struct ssl_ctx_st; /* OpenSSL's SSL_CTX */
struct ssl_st;     /* OpenSSL's SSL */

/* The error message of a build without OpenSSL, and otherwise NULL. */
extern const char *const http_tls_missing;

/* Create a server's TLS identity from its files. Fails with INVALID_ARGUMENT if
 * a required file isn't specified, or with FAILED_PRECONDITION or
 * RESOURCE_EXHAUSTED. The message names the file at fault. */
enum rpcrt_code http_tls_new(const struct rpcrt_tls *tls,
                             struct rpcrt__error *ret_error,
                             void **ret_identity);

/* Create a client's TLS identity from its files. Fails like http_tls_new(). */
enum rpcrt_code http_tls_client(const struct rpcrt_tls *tls,
                                struct rpcrt__error *ret_error,
                                void **ret_identity);
void http_tls_free(void *identity);

/* Make future connections of `identity` use the certificates of `other`, and
 * free `other`. Earlier sessions no longer resume. Thread-safe. */
void http_tls_renew(void *identity, void *other);

/* Return the earliest expiry time of the CRLs, in seconds since 1970, or
 * INT64_MAX for never. */
int64_t http_tls_crl_ends_s(void *identity);

/* Return true if the current CRLs revoke a chain, or if memory runs out during
 * the check. `serials` comes from http_secure_serials(). Thread-safe. */
bool http_tls_revokes(void *identity, const struct rpcrt__serials *serials);

/* Return an identity's OpenSSL context, to change its settings. No other thread
 * may be using the identity yet. */
struct ssl_ctx_st *http_tls_context(struct http_tls *tls);

/* Create an OpenSSL connection with the current certificates. It may outlive
 * `tls`. Returns NULL if out of memory. Call this between http_openssl_enter()
 * and http_openssl_leave(). */
struct ssl_st *http_tls_open(struct http_tls *tls);

#endif
