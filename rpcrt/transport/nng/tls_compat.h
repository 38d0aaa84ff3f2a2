/*
 * One interface to what differs between mbedTLS 2.28, 3.6 and 4. The other files have no code for
 * a particular version. Results of type int are mbedTLS error codes.
 */
#ifndef RPCRT_TRANSPORT_NNG_TLS_COMPAT_H
#define RPCRT_TRANSPORT_NNG_TLS_COMPAT_H

#include <mbedtls/ssl.h>
#include <mbedtls/version.h>
#include <stdbool.h>

/* Whether TLS does its cryptography through the PSA API, which has global state. */
#if MBEDTLS_VERSION_MAJOR >= 4 || defined(MBEDTLS_USE_PSA_CRYPTO) ||           \
    defined(MBEDTLS_BLOCK_CIPHER_SOME_PSA)
#define RPCRT__TLS_PSA 1
#else
#define RPCRT__TLS_PSA 0
#endif

/* Initialise mbedTLS, unless that has been done. [locked] */
int rpcrt__mbedtls_init(void);

/* Set the protocol version, curves, signature algorithms and random generator. */
void rpcrt__mbedtls_configure(mbedtls_ssl_config *config);

/* Parse a private key that has no passphrase. [locked] */
int rpcrt__mbedtls_parse_key(mbedtls_pk_context *key, const unsigned char *text,
                             size_t size);

/* Check that a private key belongs to a certificate. [locked] */
bool rpcrt__mbedtls_is_key_of(mbedtls_pk_context *key, mbedtls_x509_crt *crt);

/* Check that a CA has signed a revocation list. [locked] */
bool rpcrt__mbedtls_has_signed(mbedtls_x509_crt *ca,
                               const mbedtls_x509_crl *crl);

/* Check that a CA has signed a certificate. [locked] */
bool rpcrt__mbedtls_has_issued(mbedtls_x509_crt *ca,
                               const mbedtls_x509_crt *crt);

/* Check whether a certificate has the extension subjectAltName. */
bool rpcrt__mbedtls_has_alt_names(const mbedtls_x509_crt *crt);

/* Describe an error code. The text for 0 is empty. */
void rpcrt__mbedtls_error_text(int error, char *text, size_t size);

/* Check whether parsing failed only for an unsupported key or signature type, such as Ed25519. */
bool rpcrt__mbedtls_is_unknown_algorithm(int error);

/* Check whether a handshake failed for want of a common cipher suite, or protocol version. */
bool rpcrt__mbedtls_is_suite_mismatch(int error);
bool rpcrt__mbedtls_is_version_mismatch(int error);

#endif
