/*
 * The content codings of replies, and the choice among them.
 */
#ifndef RPCRT_HTTP_CODING_H
#define RPCRT_HTTP_CODING_H

#include "http/fields.h"

enum http_coding : uint8_t { HTTP_IDENTITY, HTTP_GZIP, HTTP_ZSTD };

const char *http_coding_name(enum http_coding coding);

/* Return the coding with the highest weight in the request's `header`, which has the
 * syntax of accept-encoding (RFC 9110, 12.5.3). At equal weights, the later coding in
 * the enum wins. "*" is ignored, because scripts send it without having a decoder. */
enum http_coding http_coding_choose(const struct http_fields *request,
                                    const char *header);

#endif
