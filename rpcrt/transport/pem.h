/*
 * Reading PEM files: into memory that is wiped before it is freed, since it may
 * hold a key, and with an error that names the file and its fault. The TLS
 * library parses the text.
 */
#ifndef RPCRT_TRANSPORT_PEM_H
#define RPCRT_TRANSPORT_PEM_H

#include "core/error.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

enum rpcrt__pem_kind {
    RPCRT__PEM_CA,
    RPCRT__PEM_CERT,
    RPCRT__PEM_KEY,
    RPCRT__PEM_CRL
};

/* The text of a PEM file and the zero byte behind it, which `size` counts. */
struct rpcrt__pem {
    unsigned char *text;
    size_t size;
};

/* "CA file", for people. Static text. */
const char *rpcrt__pem_kind_text(enum rpcrt__pem_kind kind);

/* Read a file and check its kind. FAILED_PRECONDITION or RESOURCE_EXHAUSTED,
 * with a text that names the file. */
enum rpcrt_code rpcrt__pem_read(enum rpcrt__pem_kind kind, const char *path,
                                struct rpcrt__error *ret_error,
                                struct rpcrt__pem *ret_pem);

/* How each revocation list in a file begins. */
#define RPCRT__PEM_CRL_BEGIN "-----BEGIN X509 CRL-----"

/* Why a file of them is refused, in the same words for all transports. */
#define RPCRT__CRL_UNSIGNED "has a list that no trusted CA has signed"

/* Return the file of the system's CAs. If there is none, return Debian's name for
 * it, so that the error names a file. */
const char *rpcrt__system_ca_file(void);

/* Wipe and free. */
void rpcrt__pem_wipe(struct rpcrt__pem *pem);

/* Whether a name in a certificate can be logged and compared: UTF-8 without
 * control characters. */
bool rpcrt__name_is_text(const uint8_t *name, size_t size);

/* Write an IP address in a certificate as text; false if it has a wrong size. */
#define RPCRT__IP_TEXT_SIZE 46u
bool rpcrt__ip_text(const uint8_t *ip, size_t size,
                    char ret_text[RPCRT__IP_TEXT_SIZE]);

/* Append to a message about TLS. What doesn't fit is cut at a UTF-8 character. */
void rpcrt__tls_append(char text[RPCRT_TEXT_SIZE], const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* A date in a certificate or a list as seconds since 1970. Unlike timegm(), it
 * goes beyond 2038 where time_t has 32 bits. */
int64_t rpcrt__utc_s(const struct tm *utc);

#endif
