/*
 * Reading PEM files of certificates with OpenSSL. Call these functions between
 * http_openssl_enter() and http_openssl_leave().
 */
#ifndef RPCRT_TLS_OPENSSL_CERT_FILE_H
#define RPCRT_TLS_OPENSSL_CERT_FILE_H

#include "core/error.h"
#include <openssl/types.h>
#include <rpcrt/tls.h>

/* The SHA-256 of a file's text. */
struct http_digest {
    unsigned char bytes[32];
};

/* Load a context's own certificate, which is the first in the file, and the CAs
 * that follow it. Fails with FAILED_PRECONDITION or RESOURCE_EXHAUSTED, and a
 * message that names the file and any certificate at fault. */
enum rpcrt_code http_use_cert_file(SSL_CTX *context,
                                   const struct rpcrt_tls *tls,
                                   struct rpcrt__error *ret_error);

/* Load a context's store of trusted CAs. Don't modify the store: all contexts
 * that trust the system's bundle share it. Fails like http_use_cert_file(),
 * except that unreadable certificates in the system's bundle are skipped, and that
 * the bundle gets no digest. */
enum rpcrt_code http_use_ca_file(SSL_CTX *context, const struct rpcrt_tls *tls,
                                 struct rpcrt__error *ret_error,
                                 struct http_digest *ret_digest);

/* Return true if two contexts have equal chains, and so equal keys. */
bool http_has_same_chain(SSL_CTX *a, SSL_CTX *b);

#endif
