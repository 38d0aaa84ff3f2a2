/*
 * Shared by the files that write the OpenAPI document. Names and descriptions
 * are assembled in `text->pending`, and then written as one JSON string.
 */
#ifndef RPCRT_WIRE_SCHEMA_OPENAPI_PARTS_H
#define RPCRT_WIRE_SCHEMA_OPENAPI_PARTS_H

#include "wire/schema/http_routes.h"
#include "wire/schema/schema_parts.h"

static inline void
add(struct rpcrt__schema_text *text, struct rpcrt__json_slice slice)
{
    rpcrt__json_buffer_add(&text->pending, slice.data, slice.size);
}

static inline void
add_text(struct rpcrt__schema_text *text, const char *string)
{
    add(text, rpcrt__slice_of(string));
}

/* Write the pending text as a JSON string, and clear it. */
static inline void
flush_pending(struct rpcrt__schema_text *text)
{
    const struct rpcrt__json_slice pending = {(const char *)text->pending.data,
                                              text->pending.size};

    rpcrt__schema_put_string(text, pending);
    text->pending.size = 0;
}

/* Write a member whose value is the pending text. */
static inline void
put_pending(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__schema_put_member(text, name);
    flush_pending(text);
}

/* Open an object whose name is the pending text. */
static inline void
open_pending(struct rpcrt__schema_text *text)
{
    rpcrt__json_put_next(&text->writer);
    flush_pending(text);
    rpcrt__json_put_colon(&text->writer);
    rpcrt__json_put_open(&text->writer, "{");
}

static inline void
put_true(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__schema_put_member(text, name);
    rpcrt__json_put_text(&text->writer, "true");
}

/* Close `n` objects. */
static inline void
close_all(struct rpcrt__schema_text *text, unsigned n)
{
    while (n-- > 0) {
        rpcrt__schema_put_close(text, "}");
    }
}

/* Open the three nested objects "content", `media_type` and "schema", which
 * describe a body. */
static inline void
open_content(struct rpcrt__schema_text *text, const char *media_type)
{
    rpcrt__schema_put_object(text, "content");
    rpcrt__schema_put_object(text, media_type);
    rpcrt__schema_put_object(text, "schema");
}

/* -- openapi_operation.c: shared by Connect calls and routes --------------- */

/* Write the members that name and describe a method's operation. `number` counts the
 * method's operations from 1. */
void rpcrt__openapi_put_heading(struct rpcrt__schema_text *text,
                                const struct rpcrt__schema_item *service,
                                struct rpcrt__fields method, size_t index,
                                size_t number);

/* Write the header idempotency-key as an element of "parameters". */
void rpcrt__openapi_put_key(struct rpcrt__schema_text *text);

/* Write the error responses "400" and "default" into an operation's
 * "responses". */
void rpcrt__openapi_put_failures(struct rpcrt__schema_text *text,
                                 bool for_route);

/* Write the members of components.responses and components.schemas for errors. */
void rpcrt__openapi_put_error_responses(struct rpcrt__schema_text *text,
                                        bool has_routes);
void rpcrt__openapi_put_error_schemas(struct rpcrt__schema_text *text,
                                      bool has_routes);

static inline bool
rpcrt__openapi_is_once(struct rpcrt__fields method)
{
    return rpcrt__fields_number(rpcrt__fields_last(method, METHOD_OPTIONS),
                                OPTION_ONCE) != 0;
}

/* -- openapi_routes.c ------------------------------------------------------- */

/* Select the routes that OpenAPI can express, and store them in the empty
 * buffer `operations`. `routes` must be sorted by precedence. */
void rpcrt__openapi_choose(const struct rpcrt__schema *schema,
                           const struct rpcrt__route *routes, size_t n_routes,
                           struct rpcrt__json_buffer *operations);

/* Return true if `operations` contains a route of `method`. */
bool rpcrt__openapi_has_route(const struct rpcrt__json_buffer *operations,
                              struct rpcrt__fields method);

/* Write the selected routes as members of "paths". This reorders `operations`,
 * so don't call rpcrt__openapi_has_route() afterwards. */
void rpcrt__openapi_put_routes(struct rpcrt__schema_text *text,
                               struct rpcrt__json_buffer *operations);

/* -- openapi_patch.c ------------------------------------------------------- */

/* Set `has_partial` on each message that needs a second schema for the PATCH
 * routes among `routes`. */
void rpcrt__openapi_mark_partial(struct rpcrt__schema *schema,
                                 const struct rpcrt__route *routes,
                                 size_t n_routes);

/* -- openapi_parameters.c --------------------------------------------------- */

/* Append a rule's path to the pending text in OpenAPI's form, with one
 * parameter for each wildcard. */
void rpcrt__openapi_add_path(struct rpcrt__schema_text *text,
                             const struct rpcrt__rule *rule);

/* Write a route's "parameters". The path's parameters are named after `path_rule`,
 * because all routes of one path must use identical names. */
void rpcrt__openapi_put_parameters(struct rpcrt__schema_text *text,
                                   const struct rpcrt__route *route,
                                   const struct rpcrt__rule *path_rule);

#endif
