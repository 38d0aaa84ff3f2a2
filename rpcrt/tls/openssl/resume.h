/*
 * The facts about the peer's chain that are stored in a TLS session. A resumed
 * handshake carries no certificates, and OpenSSL keeps only the leaf. So the
 * session stores the period in which the whole chain is valid, and the issuer
 * and serial number of each certificate. Session tickets carry both.
 *
 * Call these functions between http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_RESUME_H
#define RPCRT_TLS_OPENSSL_RESUME_H

#include "tls/openssl/crl.h"
#include "tls/x509/serials.h"
#include <openssl/ssl.h>

/* Store a verified chain's validity period and serial numbers in its session.
 * Returns false if out of memory. */
bool http_resume_remember(SSL_SESSION *session, STACK_OF(X509) * chain,
                          const struct http_crls *crls);

/* Return true if a session may resume: its chain, if it has one, is still
 * within its dates and isn't revoked. */
bool http_resume_is_allowed(SSL_SESSION *session, const struct http_crls *crls);

/* Return the serials of the peer's chain, or none if the peer has no certificate. They are valid
 * until the next call that reads from or writes to the connection. */
struct rpcrt__serials http_resume_serials(const SSL *ssl);

/* Return true if a certificate in `serials`, or a CA above one, is revoked. If
 * there are CRLs, also returns true if `serials` is malformed or memory runs
 * out. */
bool http_resume_is_revoked(const struct rpcrt__serials *serials,
                            const struct http_crls *crls);

#endif
