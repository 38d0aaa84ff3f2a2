/*
 * OpenSSL as long as it may be called. At exit() it frees what threads that still
 * serve, or make calls, would use.
 */
#ifndef RPCRT_TRANSPORT_HTTP_OPENSSL_H
#define RPCRT_TRANSPORT_HTTP_OPENSSL_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Before functions of OpenSSL that use more than their arguments. True: OpenSSL
 * frees nothing before http_openssl_leave(). False: the process is exiting, and
 * objects of OpenSSL are left as they are. */
bool http_openssl_enter(void);
void http_openssl_leave(void);

/* Return whether a certificate looks self-signed, without checking its signature. */
bool http_openssl_is_root(X509 *certificate);

/* Convert a date to seconds since 1970. Returns 0 for a malformed one. */
int64_t http_openssl_seconds(const ASN1_TIME *date);

/* Room for a name in a message. */
#define HTTP_OPENSSL_NAME_SIZE 80u

/* The first common name of a certificate's subject, in UTF-8. False, and "", if there
 * is none, or none that can be shown to people and compared. */
bool http_openssl_name(const X509 *certificate, char *ret_name, size_t size);

#endif
