/*
 * The JSON in which Connect sends a call's error and a stream's trailers. Both
 * functions return false if `json` can't grow.
 */
#ifndef RPCRT_HTTP_SERVER_CONNECT_JSON_H
#define RPCRT_HTTP_SERVER_CONNECT_JSON_H

#include "http/server/exchange.h"

/* Append an error as the object {"code":...,"message":...,"details":[...]}. */
RPCRT_MUST_CHECK bool
http_connect_add_error(struct http_buffer *json,
                       const struct http_exchange *exchange,
                       const struct rpcrt__status *status);

/* Append a Connect stream's trailers, if there are any, as the JSON member
 * "metadata":{"key":["value"]}. The fields of one key are adjacent. */
RPCRT_MUST_CHECK bool
http_connect_add_metadata(struct http_buffer *json,
                          const struct http_fields *fields);

#endif
