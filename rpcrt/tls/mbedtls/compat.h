/*
 * One interface to what differs between mbedTLS 2.28, 3.6 and 4. Of the other
 * files, only lock.h tests the version. Results of type int are mbedTLS
 * error codes, and "[locked]" means the lock in lock.h.
 */
#ifndef RPCRT_TLS_MBEDTLS_COMPAT_H
#define RPCRT_TLS_MBEDTLS_COMPAT_H

#include <mbedtls/ssl.h>
#include <mbedtls/version.h>
#include <stdbool.h>
#include <stdint.h>

/* 1 if mbedTLS does TLS's cryptography through the PSA API, which has global
 * state. */
#if MBEDTLS_VERSION_MAJOR >= 4 || defined(MBEDTLS_USE_PSA_CRYPTO) ||           \
    defined(MBEDTLS_BLOCK_CIPHER_SOME_PSA)
#define RPCRT__TLS_PSA 1
#else
#define RPCRT__TLS_PSA 0
#endif

/* 1 if we enable TLS 1.3. In TLS 1.3, mbedTLS 3.6.0 ignores a connection's
 * verify callback and fails on a ticket. PSA's fixed key store would limit a
 * process to 32 handshakes at once. */
#if MBEDTLS_VERSION_NUMBER >= 0x03060100 &&                                    \
    defined(MBEDTLS_SSL_PROTO_TLS1_3) &&                                       \
    defined(MBEDTLS_SSL_TLS1_3_KEY_EXCHANGE_MODE_EPHEMERAL_ENABLED) &&         \
    defined(MBEDTLS_PSA_KEY_STORE_DYNAMIC)
#define RPCRT__TLS_1_3 1
#define RPCRT__TLS_VERSIONS "TLS 1.2 or 1.3"
#else
#define RPCRT__TLS_1_3 0
#define RPCRT__TLS_VERSIONS "TLS 1.2"
#endif

/* Return the version of the library that runs. A distribution replaces it without rebuilding
 * its users. */
unsigned rpcrt__mbedtls_version(void);

/* Return true if handshakes use PSA's random generator, and it doesn't notice a fork(). */
bool rpcrt__mbedtls_repeats_after_fork(void);

/* Initialise mbedTLS, unless that has been done. [locked] */
int rpcrt__mbedtls_init(void);

/* Fill a buffer with unpredictable bytes. Returns false if the system can't
 * supply them. */
bool rpcrt__mbedtls_random(unsigned char *bytes, size_t size);

/* Set the protocol versions, curves, signature algorithms and random generator. */
void rpcrt__mbedtls_configure(mbedtls_ssl_config *config);

enum rpcrt__mbedtls_cipher { RPCRT__AES_128_GCM, RPCRT__CHACHA20_POLY1305 };

/* Encrypt one small record as TLS does. Returns the nanoseconds that it took, or UINT64_MAX if
 * mbedTLS lacks the cipher or memory. [locked] */
uint64_t rpcrt__mbedtls_time_cipher(enum rpcrt__mbedtls_cipher cipher);

/* Parse a private key that has no passphrase. [locked] */
int rpcrt__mbedtls_parse_key(mbedtls_pk_context *key, const unsigned char *text,
                             size_t size);

/* Return true if threads that sign with this key wait for each other. */
bool rpcrt__mbedtls_has_mutex(const mbedtls_pk_context *key);

/* Return true if the private key belongs to the certificate. [locked] */
bool rpcrt__mbedtls_is_key_of(mbedtls_pk_context *key, mbedtls_x509_crt *crt);

/* Return true if `ca` has signed the revocation list. [locked] */
bool rpcrt__mbedtls_has_signed(mbedtls_x509_crt *ca,
                               const mbedtls_x509_crl *crl);

/* Return true if `ca` has signed the certificate `crt`. [locked] */
bool rpcrt__mbedtls_has_issued(mbedtls_x509_crt *ca,
                               const mbedtls_x509_crt *crt);

/* Return true if the certificate has a subjectAltName extension. */
bool rpcrt__mbedtls_has_alt_names(const mbedtls_x509_crt *crt);

/* Write the message for an mbedTLS error code. The message for 0 is empty. */
void rpcrt__mbedtls_error_text(int error, char *text, size_t size);

/* Return true if parsing failed only because of an unsupported key or signature
 * type, such as Ed25519. */
bool rpcrt__mbedtls_is_unknown_algorithm(int error);

/* Return true if parsing a certificate may have failed because of an unknown
 * critical extension. */
bool rpcrt__mbedtls_is_extension_error(int error);

/* Return true if writing a Certificate message failed because it doesn't fit
 * into one record. */
bool rpcrt__mbedtls_is_too_large(int error);

/* Return true if a handshake may have failed because the peers have no cipher
 * suite in common. The second function does this for protocol versions. */
bool rpcrt__mbedtls_is_suite_mismatch(int error);
bool rpcrt__mbedtls_is_version_mismatch(int error);

/* -- session_fields.c ------------------------------------------------------ */

/* Storage for a session, with room for a wider time_t than ours. Never use a member of a
 * mbedtls_ssl_session: its offset may differ in the library. */
union rpcrt__mbedtls_session {
    mbedtls_ssl_session session;
    int64_t room[sizeof(mbedtls_ssl_session) / sizeof(int64_t) + 4];
};

/* Return the peer's certificate, or NULL if the session has no verified one. */
const mbedtls_x509_crt *
rpcrt__mbedtls_verified_peer(const mbedtls_ssl_session *session);

/* Return true if rpcrt__mbedtls_verified_peer() works with the running library. */
bool rpcrt__mbedtls_can_read_peer(void);

/* Return the name of a session's cipher suite. */
const char *rpcrt__mbedtls_suite_name(const mbedtls_ssl_session *session);

/* -- compat_steps.c -------------------------------------------------------- */

/* The progress of one handshake. Zero it before the first step. */
struct rpcrt__mbedtls_steps {
    int state;    /* mbedTLS's handshake state before the latest step */
    bool is_full; /* a full handshake: the server sends its certificate, and no
                     session is resumed */
    bool cert_asked;  /* client: the server asked for a certificate */
    bool got_ticket;  /* client: a TLS 1.2 server sent a ticket */
    bool has_retried; /* server: it asked for a second ClientHello */
};

/* Call these before and after each step of a handshake.
 * rpcrt__mbedtls_after_step() takes the step's result in `rc`, and returns the
 * corrected result. [locked] */
void rpcrt__mbedtls_before_step(const mbedtls_ssl_context *ssl,
                                struct rpcrt__mbedtls_steps *steps);
int rpcrt__mbedtls_after_step(mbedtls_ssl_context *ssl,
                              struct rpcrt__mbedtls_steps *steps, int rc);

bool rpcrt__mbedtls_is_1_3(const mbedtls_ssl_context *ssl);

/* Return true if a client may have failed only because of a TLS 1.2 server's
 * RSA-PSS signature. mbedTLS 3.6.6 and 4.1.0 offer PSS along with TLS 1.3, and
 * then reject it in TLS 1.2. */
bool rpcrt__mbedtls_has_rejected_pss(const mbedtls_ssl_context *ssl, int rc);

/* Make a client offer neither TLS 1.3 nor PSS. Call this before its first
 * handshake step. */
void rpcrt__mbedtls_offer_only_1_2(mbedtls_ssl_context *ssl);

/* Return true if mbedtls_ssl_read() has stopped at a TLS 1.3 ticket. */
bool rpcrt__mbedtls_has_ticket(const mbedtls_ssl_context *ssl);

/* Read the pending TLS 1.3 ticket into the connection's session and set
 * `ret_usable`, or drop the ticket. [locked] */
int rpcrt__mbedtls_read_ticket(mbedtls_ssl_context *ssl, bool *ret_usable);

#endif
