/*
 * What a TLS session remembers of the peer's chain. A resumed handshake carries no certificates,
 * and OpenSSL keeps only the peer's own, so the session stores the period in which the whole chain
 * is valid, and the issuer and serial number of each certificate. Tickets carry both along.
 *
 * Call these functions between http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TRANSPORT_HTTP_RESUME_H
#define RPCRT_TRANSPORT_HTTP_RESUME_H

#include "transport/http/crl.h"
#include "transport/serials.h"
#include <openssl/ssl.h>

/* Store a verified chain in its session. Returns false without memory. */
bool http_resume_remember(SSL_SESSION *session, STACK_OF(X509) * chain,
                          const struct http_crls *crls);

/* Return whether a full handshake would still accept the session's chain. */
bool http_resume_is_allowed(SSL_SESSION *session, const struct http_crls *crls);

/* Return the serials of the peer's chain, or none if the peer has no certificate. They are valid
 * until the next call that reads from or writes to the connection. */
struct rpcrt__serials http_resume_serials(const SSL *ssl);

/* Return whether a certificate among the serials, or a CA above one, is revoked. Also true if the
 * serials are damaged, or without memory. */
bool http_resume_is_revoked(const struct rpcrt__serials *serials,
                            const struct http_crls *crls);

#endif
