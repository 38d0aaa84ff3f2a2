/*
 * Routes: REST rules that are checked against their methods. The plugin and the HTTP
 * port share this code, so that they accept and describe identical routes.
 */
#ifndef RPCRT_WIRE_SCHEMA_HTTP_ROUTES_H
#define RPCRT_WIRE_SCHEMA_HTTP_ROUTES_H

#include "wire/schema/http_rule.h"
#include "wire/schema/schema.h"

#define RPCRT__HTTP_BODY "google.api.HttpBody"
#define RPCRT__MERGE_PATCH_TYPE "application/merge-patch+json"
#define RPCRT__EVENT_STREAM_TYPE "text/event-stream"

/* The numbers of rpcrt's options for routes in MethodOptions. */
enum { OPTION_HTTP_STATUS = 58104, OPTION_SERVER_SENT_EVENTS = 58105 };

struct rpcrt__route {
    const char *service; /* the service's full name, such as "shop.Shop" */
    size_t index;        /* the method's index in its service */
    struct rpcrt__fields method; /* the MethodDescriptorProto */
    size_t binding;              /* 0 for the method's first route, and so on */
    struct rpcrt__rule rule;
    bool takes_merge_patch; /* set only by a server */
};

/* Find the FieldDescriptorProto at a path such as "book.name" in the message
 * `type`. The result's `at` is NULL if there is none. Call
 * rpcrt__schema_index() first. */
struct rpcrt__fields rpcrt__route_field(const struct rpcrt__schema *schema,
                                        struct rpcrt__json_slice type,
                                        struct rpcrt__json_slice path);

/* Return true if a FieldDescriptorProto is sensitive or has debug_redact, and
 * so must stay out of URLs. */
bool rpcrt__route_is_sensitive(struct rpcrt__fields field);

/* Return the HTTP status of success for the routes of a MethodDescriptorProto.
 * rpcrt__route_check() checks it. */
uint64_t rpcrt__route_status(struct rpcrt__fields method);

static inline bool
rpcrt__route_status_has_body(uint64_t status)
{
    return status != 204 && status != 205;
}

/* Return NULL if a method may declare this status, or a static error message. */
const char *rpcrt__route_check_status(uint64_t status, bool server_streams);

/* Return true if a MethodDescriptorProto has (rpcrt.v1.server_sent_events). */
bool rpcrt__route_sends_events(struct rpcrt__fields method);

/* Return NULL if a method may have that option, or a static error message. `reply`
 * is the reply's full name, with a leading dot. */
const char *rpcrt__route_check_events(bool client_streams, bool server_streams,
                                      struct rpcrt__json_slice reply);

/* Return why a client stream's rule isn't served, as a static message. Returns
 * NULL for other methods, and for an upload if `uploads` is set. Call
 * rpcrt__schema_index() first. */
const char *rpcrt__route_why_unserved(const struct rpcrt__schema *schema,
                                      const struct rpcrt__route *route,
                                      bool uploads);

/* Parse a route's rule, and check it against the method and its messages. Call
 * rpcrt__schema_index() first. Returns NULL, or a static error message. */
const char *rpcrt__route_check(const struct rpcrt__schema *schema,
                               struct rpcrt__route *route);

/* Sort checked routes by precedence. Returns 0, or an index i at which routes i - 1 and
 * i match identical requests, but belong to different methods. */
size_t rpcrt__routes_sort(struct rpcrt__route *routes, size_t n);

#endif
