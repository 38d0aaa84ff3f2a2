/*
 * Error details as JSON, for people and web pages. A Connect error has them in
 * the member `debug`, which mirrors the binary `value`.
 */
#ifndef RPCRT_HTTP_SERVER_ERROR_DETAILS_H
#define RPCRT_HTTP_SERVER_ERROR_DETAILS_H

#include "http/buffer.h"
#include "wire/protobuf/fields.h"
#include <rpcrt/server.h>

/* Append `,"debug":{...}` for a detail of type google.rpc.BadRequest, ErrorInfo
 * or RetryInfo, or of another type that the server can print. Otherwise appends
 * nothing. Returns false if `json` can't grow. */
RPCRT_MUST_CHECK bool http_debug_add(struct http_buffer *json,
                                     const struct rpcrt_server *server,
                                     struct rpcrt__fields type,
                                     struct rpcrt__fields value);

/* Append a detail in the JSON form of an Any, or nothing if its type is unknown
 * or it can't be printed. Returns false if out of memory. */
RPCRT_MUST_CHECK bool http_debug_add_any(struct http_buffer *json,
                                         const struct rpcrt_server *server,
                                         struct rpcrt__fields url,
                                         struct rpcrt__fields value);

/* Return the `reason` of the ErrorInfo in a status's details, or an empty range
 * if there is none. */
struct rpcrt__fields http_debug_reason(const uint8_t *details, size_t size);

#endif
