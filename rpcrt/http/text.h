/*
 * Text formats that gRPC and Connect use in headers and bodies: status codes,
 * timeouts, percent-encoding, base64 and JSON strings. No I/O.
 */
#ifndef RPCRT_HTTP_TEXT_H
#define RPCRT_HTTP_TEXT_H

#include "http/buffer.h"
#include <rpcrt/status.h>

#define HTTP_DIGITS_SIZE 24u

/* Return Connect's name for a code, such as "not_found". */
const char *http_code_name(enum rpcrt_code code);

/* Return the HTTP status for a unary Connect call that ends with `code`. */
unsigned http_code_status(enum rpcrt_code code);

/* Return the code that an HTTP status implies when the response carries no RPC
 * code. */
enum rpcrt_code http_status_code(unsigned status);
/* Return the error code with this Connect name, or UNKNOWN if there is none. */
enum rpcrt_code http_name_code(const char *name);

/* Return the HTTP/1.1 reason phrase for a status, such as "Not Found", or
 * "Status" if the table lacks it. */
const char *http_status_reason(unsigned status);

/* Parse a grpc-timeout such as "250m": up to 8 digits and a unit. The result is
 * capped at UINT32_MAX milliseconds. It isn't rounded, because some clients send
 * "1n" for a deadline that has passed. Returns false if the text is malformed. */
bool http_timeout_grpc(const char *text, uint64_t *ret_ns);

/* Parse a connect-timeout-ms such as "250": up to 10 digits, capped at
 * UINT32_MAX. Returns false if the text is malformed. */
bool http_timeout_connect(const char *text, uint32_t *ret_ms);

/* Parse the name of a content coding, ignoring case. Sets `*ret_compressed` to
 * true for gzip or x-gzip, and to false for identity or an empty name. Returns
 * false for any other coding. */
bool http_coding_read(const char *name, size_t size, bool *ret_compressed);

/* Append a text, percent-encoded for grpc-message. These bytes become %XX: "%",
 * a space at either end, and any byte that isn't printable ASCII. Returns false
 * if out of memory. */
RPCRT_MUST_CHECK bool http_add_percent(struct http_buffer *out,
                                       const uint8_t *text, size_t size);

/* Append the decoded form of a grpc-message. A "%" that starts no %XX is kept,
 * because some servers don't encode it. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_add_unpercent(struct http_buffer *out,
                                         const char *text, size_t size);

/* Append a header value in a form that metadata can hold: bytes other than
 * printable ASCII become %XX, and "%" is unchanged. Returns false if out of
 * memory. */
RPCRT_MUST_CHECK bool http_add_plain(struct http_buffer *out, const char *text,
                                     size_t size);

/* Append bytes as base64, with or without padding. Returns false if out of
 * memory. */
RPCRT_MUST_CHECK bool http_add_base64(struct http_buffer *out,
                                      const uint8_t *bytes, size_t size,
                                      bool padded);

/* Decode base64 and append the bytes. Accepts the standard and the URL-safe
 * alphabet, with or without padding. Returns false if the text is invalid or
 * memory runs out. */
RPCRT_MUST_CHECK bool http_add_unbase64(struct http_buffer *out,
                                        const char *text, size_t size);

/* Decode %XX and "+" in a part of a URL's query, and append the result. Returns
 * false if an escape is malformed or memory runs out. */
RPCRT_MUST_CHECK bool http_add_unquoted(struct http_buffer *out,
                                        const char *text, size_t size);

/* Append a text as a JSON string, including the quotes. Invalid UTF-8 bytes
 * become U+FFFD. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_add_json_string(struct http_buffer *out,
                                           const uint8_t *text, size_t size);

/* Format a number in decimal, followed by `unit` unless that is 0. Returns a
 * pointer into `scratch`, not necessarily to its start. */
const char *http_digits(uint64_t number, char unit,
                        char scratch[HTTP_DIGITS_SIZE]);

/* Append a C string, without its zero byte. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_add_text(struct http_buffer *out, const char *text);

#endif
