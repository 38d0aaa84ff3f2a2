/*
 * A guard against OpenSSL's cleanup at exit(), which frees memory that running
 * threads may still use; and helpers for certificates.
 */
#ifndef RPCRT_TLS_OPENSSL_OPENSSL_H
#define RPCRT_TLS_OPENSSL_OPENSSL_H

#include <openssl/crypto.h>
#include <rpcrt/api.h>
#include <stdatomic.h>
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Call this before OpenSSL functions that use global state. If it returns true,
 * OpenSSL won't clean up until http_openssl_leave(). If it returns false, the
 * process is exiting: don't touch or free OpenSSL objects. */
bool http_openssl_enter(void);
void http_openssl_leave(void);

/* Return true if a certificate looks self-signed. Its signature isn't
 * checked. */
bool http_openssl_is_root(X509 *certificate);

/* OpenSSL 4 passes const certificates to a callback. OpenSSL 3 doesn't, nor does it take them. */
#if OPENSSL_VERSION_MAJOR >= 4
#define HTTP_X509 const X509
#else
#define HTTP_X509 X509
#endif

/* Return true if the key of `ca` has signed `cert`. Names aren't compared. */
bool http_openssl_has_signed(HTTP_X509 *ca, HTTP_X509 *cert);

/* The signatures that may still be checked to choose one peer's issuers, so that it can't
 * keep us busy. The CAs that it has sent get fewer, because it chooses their keys. */
struct http_issuer_checks {
    unsigned n_trusted;
    unsigned n_sent;
};
#define HTTP_ISSUER_CHECKS {.n_trusted = 16, .n_sent = 4}

/* A store's test whether `ca` may have issued `cert`. OpenSSL takes the first CA that passes,
 * and tries no other after a bad signature. So without key identifiers, this checks the
 * signature. For a peer's chain, the app data of `check` is a struct http_issuer_checks.
 * Once those are used up, a fitting name is enough. */
int http_openssl_is_issuer(X509_STORE_CTX *check, HTTP_X509 *cert,
                           HTTP_X509 *ca);

bool http_openssl_is_within_dates(const X509 *cert);

/* Return true if a trusted certificate may sign others. In version 1 only a root
 * may. OpenSSL recognises a root by its names, so this checks the signature too. */
bool http_openssl_is_ca(X509 *cert);

/* Convert a date to seconds since 1970. Returns 0 for a malformed one. */
int64_t http_openssl_seconds(const ASN1_TIME *date);

/* Buffer size for a certificate's name in an error message. */
#define HTTP_OPENSSL_NAME_SIZE 80u

/* Copy the first common name of a certificate's subject, in UTF-8. Returns
 * false, and writes "", if the name is missing, too long, or unsafe to display
 * and compare. */
bool http_openssl_name(const X509 *certificate, char *ret_name, size_t size);

/* Reserve an ex_data index, unless `*index` has one. Returns false if out of
 * memory. If two threads race, the loser's index stays unused. */
RPCRT_MUST_CHECK bool http_openssl_reserve_index(atomic_int *index, int type,
                                                 CRYPTO_EX_free *free_data);

#endif
