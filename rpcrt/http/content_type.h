/*
 * The Content-Type header of a request or a response.
 */
#ifndef RPCRT_HTTP_CONTENT_TYPE_H
#define RPCRT_HTTP_CONTENT_TYPE_H

#include <stdbool.h>

/* Return true if the header's `value` has the media type `type`, such as
 * "application/json". Case and parameters are ignored. */
bool http_content_type_is(const char *value, const char *type);

/* Return true unless the header's `value` names a charset other than UTF-8. */
bool http_content_type_is_utf8(const char *value);

/* The reason for refusing JSON that names one. */
#define HTTP_NOT_UTF8 "JSON must have the charset UTF-8"

#endif
