/*
 * Error messages for certificates that fail verification, worded like those in
 * mbedtls/verify_text.c.
 */
#ifndef RPCRT_TLS_OPENSSL_VERIFY_TEXT_H
#define RPCRT_TLS_OPENSSL_VERIFY_TEXT_H

#include <openssl/types.h>
#include <rpcrt/limits.h>

/* Describe the verification error in `check`. `cert` is the certificate at
 * fault, or NULL for the peer's leaf certificate. */
void http_verify_text(const SSL *ssl, X509_STORE_CTX *check, X509 *cert,
                      const char *ca_file, char ret_why[RPCRT_TEXT_SIZE]);

/* If this end's own certificate has the wrong dates or key usage, append a
 * description to `why`, the message for a failed handshake. The peer's alert is
 * often vague. */
void http_verify_append_own(const SSL *ssl, char why[RPCRT_TEXT_SIZE]);

#endif
