/*
 * REST routes, as an extension of the HTTP server.
 */
#ifndef RPCRT_HTTP_REST_REST_H
#define RPCRT_HTTP_REST_REST_H

#include "http/rest/table.h"
#include "http/server/exchange.h"

extern const struct http_extension http_rest_extension;

/* -- match.c --------------------------------------------------------------- */

/* Find a request's route, and put the URL's items (codec.h) into
 * `exchange->held`. Returns false with `why->status` set to reject the request,
 * or with `why->status` still 0 if no route matches, a page takes precedence,
 * or the request is a gRPC call. */
bool http_rest_find(const struct http_routes *routes,
                    struct http_exchange *exchange, struct http_rejection *why);

/* Return true, and prepare a 404 in the routes' error format, if an unknown
 * path has the same first segment as a REST route, unless the request is a gRPC
 * call. */
bool http_rest_is_unknown_route(const struct http_routes *routes,
                                struct http_exchange *exchange,
                                struct http_rejection *why);

/* -- request_headers.c ----------------------------------------------------- */

/* Parse the headers of a request for a REST route. Returns false, and fills in
 * `*ret_why`, to reject the request. */
RPCRT_MUST_CHECK bool http_parse_route(const struct http_fields *request,
                                       const struct http_target *target,
                                       const struct rpcrt_http_options *options,
                                       struct http_parsed_request *ret_parsed,
                                       struct http_rejection *ret_why);

/* Return the enum http_item for the body of a route that has none. */
char http_parse_stray_body(const struct http_fields *request);

/* Initialise `*ret_parsed` so that a rejection uses the error format of REST
 * routes. */
void http_parse_no_route(struct http_parsed_request *ret_parsed);

/* -- call.c ---------------------------------------------------------------- */

extern const struct http_call_hooks http_rest_hooks;

/* Prepare the call of a request that has found its route, or reject it. Returns
 * false if the connection must close. */
bool http_rest_begin_call(struct http_exchange *exchange);

/* -- error.c --------------------------------------------------------------- */

/* Append the body of a REST route's error response. Returns false if out of
 * memory. */
RPCRT_MUST_CHECK bool http_rest_add_error(struct http_buffer *out,
                                          const struct http_exchange *exchange,
                                          const struct rpcrt__status *status,
                                          unsigned http_status);

/* -- etag.c ---------------------------------------------------------------- */

/* Mark the handler's etag in `exchange->head` if the reply is protobuf. Returns
 * false if out of memory. */
RPCRT_MUST_CHECK bool http_etag_add_suffix(struct http_exchange *exchange);

/* Turn the tags in a request's conditions back into the handler's own. */
void http_etag_strip_conditions(struct http_exchange *exchange);

/* -- upload.c -------------------------------------------------------------- */

/* Open the call of a client stream's route, and send it the URL's items as its
 * first message. Returns false if the connection must close. */
bool http_upload_begin(struct http_exchange *exchange);

/* Send bytes of the body to the call, as one message. Returns false if the
 * connection must close. */
bool http_upload_send(struct http_exchange *exchange, const uint8_t *bytes,
                      size_t size);

#endif
