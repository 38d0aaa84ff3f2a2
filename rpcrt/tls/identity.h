/*
 * A TLS identity: the certificates and keys that a channel or a listener uses.
 */
#ifndef RPCRT_TLS_IDENTITY_H
#define RPCRT_TLS_IDENTITY_H

#include "core/error.h"
#include "tls/x509/serials.h"
#include <rpcrt/tls.h>
#include <stdint.h>

/* A set of parsed certificates and keys, which several links can share. */
struct rpcrt__tls_identity;

/* Load an identity from the files in `tls`, whose strings are copied. Returns
 * FAILED_PRECONDITION, naming the file and its fault, for a bad file;
 * INVALID_ARGUMENT if a file that the role needs isn't given; or
 * RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__tls_identity_new(const struct rpcrt_tls *tls,
                                        bool server,
                                        struct rpcrt__error *ret_error,
                                        struct rpcrt__tls_identity **ret_tls);
void rpcrt__tls_identity_free(void *identity);

/* Read an identity's files again, for rpcrt__tls_identity_renew(). The fresh
 * identity has the role and the engine of the old one. */
enum rpcrt_code rpcrt__tls_identity_reread(void *identity,
                                           const struct rpcrt_tls *tls,
                                           struct rpcrt__error *ret_error,
                                           void **ret_fresh);

/* Choose the TLS engine for identities created from now on; NULL means mbedTLS.
 * In a library built without TLS, this fails and sets rpcrt_last_error(). */
struct rpcrt__tls_engine;
enum rpcrt_code rpcrt__tls_use(const struct rpcrt__tls_engine *engine);

/* Return the earliest expiry time of the identity's revocation lists, in
 * seconds since 1970, or INT64_MAX for never. */
int64_t rpcrt__tls_identity_crl_ends_s(void *identity);

/* Make new connections of `identity` use the certificates of `other`, which
 * must have the same role and is freed. Safe to call while the identity is in
 * use. */
void rpcrt__tls_identity_renew(void *identity, void *other);

/* Return true if the identity's current revocation lists revoke any certificate
 * in `serials`. Any thread may call this. */
bool rpcrt__tls_identity_revokes(void *identity,
                                 const struct rpcrt__serials *serials);

#endif
