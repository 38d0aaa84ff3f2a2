/*
 * Chooses a response's media type from the header "accept" (RFC 9110, 12.5.1).
 */
#ifndef RPCRT_HTTP_REST_ACCEPT_HEADER_H
#define RPCRT_HTTP_REST_ACCEPT_HEADER_H

#include "http/fields.h"

/* Return true if a request prefers `type` to `rival`. At equal weights, a type
 * that the header names wins, and `type` if it names both. If that doesn't
 * decide, returns `is_default`. */
bool http_accept_prefers(const struct http_fields *request, const char *type,
                         const char *rival, bool is_default);

#endif
