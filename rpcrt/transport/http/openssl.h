/*
 * OpenSSL as long as it may be called. At exit() it frees what threads that still
 * serve, or make calls, would use.
 */
#ifndef RPCRT_TRANSPORT_HTTP_OPENSSL_H
#define RPCRT_TRANSPORT_HTTP_OPENSSL_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

/* Before functions of OpenSSL that use more than their arguments. True: OpenSSL
 * frees nothing before http_openssl_leave(). False: the process is exiting, and
 * objects of OpenSSL are left as they are. */
bool http_openssl_enter(void);
void http_openssl_leave(void);

typedef bool http_openssl_match_fn(const X509_OBJECT *object, void *arg);

/* Find out whether any certificate or revocation list in a store matches. `match` must not use the
 * store. Returns false if the store can't be searched, for want of memory. */
bool http_openssl_search(X509_STORE *store, http_openssl_match_fn *match,
                         void *arg, bool *ret_found);

/* The first common name of a certificate's subject, in UTF-8. False, and "", if there
 * is none, or none that can be shown to people and compared. */
bool http_openssl_name(const X509 *certificate, char *ret_name, size_t size);

#endif
