/*
 * Writes the secrets of a context's connections to a file, in the format of
 * SSLKEYLOGFILE.
 */
#ifndef RPCRT_TLS_OPENSSL_KEY_LOG_H
#define RPCRT_TLS_OPENSSL_KEY_LOG_H

#include "core/error.h"
#include <openssl/types.h>

/* Open the file for as long as the context lives. Fails with RESOURCE_EXHAUSTED, or
 * with FAILED_PRECONDITION, also if others have access to the file. Call this between
 * http_openssl_enter() and http_openssl_leave(). */
enum rpcrt_code http_key_log_open(SSL_CTX *context, const char *path,
                                  struct rpcrt__error *ret_error);

#endif
