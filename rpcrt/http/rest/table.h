/*
 * A server's REST routes: those that the program declares, and the table that is built
 * when the port opens.
 */
#ifndef RPCRT_HTTP_REST_TABLE_H
#define RPCRT_HTTP_REST_TABLE_H

#include "core/error.h"
#include "http/rest/patch.h"
#include "wire/schema/http_routes.h"

#include <rpcrt/gen.h>
#include <stdatomic.h>

/* The record of one rpcrt_http_add_route() or rpcrt_http_omit_routes() call. */
struct http_declared_route {
    struct http_declared_route *next; /* in order of declaration */
    const char *path; /* the method's path: "/shop.Shop/GetPet" */
    bool omits;
    struct rpcrt__rule rule; /* unused if `omits` is set */
    char text[];             /* storage for `path` and the rule's strings */
};

/* Allocate a declaration, with copies of the strings. `route` is NULL to omit a
 * method's routes. Returns NULL if out of memory. */
struct http_declared_route *http_declared_route_new(const char *path,
                                                    const char *route,
                                                    const char *body,
                                                    const char *response_body);

/* A route's method, with the types of its request and response bodies. */
struct http_target {
    const struct rpcrt__rule *rule;
    const struct rpcrt_method *method;
    const ProtobufCFieldDescriptor *reply_field; /* response_body, or NULL */
    struct http_patch patch;
    atomic_bool warned; /* a possible loss of data has been logged */
    bool has_body;
    bool sends_events; /* (rpcrt.v1.server_sent_events) */
    uint16_t success_status;
    /* The message types of the request body and the response body. Each is NULL
     * if that body isn't a single message. */
    const ProtobufCMessageDescriptor *body_type;
    const ProtobufCMessageDescriptor *response_type;
    bool raw_body; /* there is a request body, of type google.api.HttpBody */
    bool raw_response;
};

/* The table of REST routes. A zeroed struct is an empty table. */
struct http_routes {
    struct rpcrt__route *list;   /* sorted by precedence */
    struct http_target *targets; /* parallel to `list` */
    size_t n;
    /* a warning for each rule that isn't served; each ends with a zero byte */
    struct rpcrt__json_buffer warnings;
};

struct http_port;
struct http_settings;

/* Build the table from the program's declarations and, if the option `routes`
 * is set, from the descriptors. Fails with INVALID_ARGUMENT for a route that
 * can't be served, or with RESOURCE_EXHAUSTED. Free the table even after a
 * failure. */
enum rpcrt_code http_routes_build(struct http_routes *routes,
                                  const struct http_declared_route *declared,
                                  const struct http_settings *settings,
                                  struct rpcrt__schema *schema,
                                  struct rpcrt__error *ret_error);
void http_routes_free(struct http_routes *routes);

/* Log a warning for each route that a page makes unreachable. */
void http_routes_warn_hidden(const struct http_routes *routes,
                             const struct http_port *port);

/* Log a warning for each rule of a .proto that the table leaves out. */
void http_routes_warn_unserved(const struct http_routes *routes,
                               const struct http_port *port);

#endif
