/*
 * A certificate's names as text, for the error messages of both TLS engines. The certificate comes
 * from a peer, so a name that is malformed, too long or unsafe to log is left out.
 */
#ifndef RPCRT_TLS_X509_NAME_TEXT_H
#define RPCRT_TLS_X509_NAME_TEXT_H

#include "core/error.h"
#include "tls/x509/der.h"

/* Return true if a name from a certificate is valid UTF-8 without ASCII control
 * characters. */
bool rpcrt__name_is_text(const uint8_t *name, size_t size);

/* Format a certificate's binary IP address as text. Returns false unless `size`
 * is 4 or 16. */
#define RPCRT__IP_TEXT_SIZE 46u
bool rpcrt__ip_text(const uint8_t *ip, size_t size,
                    char ret_text[RPCRT__IP_TEXT_SIZE]);

/* Append to a TLS error message, truncating at a UTF-8 character boundary if
 * necessary. */
void rpcrt__tls_append(char text[RPCRT_TEXT_SIZE], const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Format a GeneralName, as in "DNS:localhost". Returns false if it can't be shown. */
#define RPCRT__NAME_TEXT_SIZE 80u
bool rpcrt__alt_name_text(const struct rpcrt__der *name,
                          char ret_text[RPCRT__NAME_TEXT_SIZE]);

/* Append " (NAME)": the common name, another part of the subject, or an alternative name. */
void rpcrt__x509_append_label(char text[RPCRT_TEXT_SIZE], const uint8_t *der,
                              size_t size);

/* Append up to five of the names that a certificate is for, as in ", only DNS:a, DNS:b". */
void rpcrt__x509_append_names(char text[RPCRT_TEXT_SIZE], const uint8_t *der,
                              size_t size);

#endif
