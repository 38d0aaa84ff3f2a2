/*
 * Writes the OpenAPI document for a set of services. Apart from its version
 * number and the type "null" of a NullValue, the document is also valid OpenAPI
 * 3.0, which is all that many generators read.
 */
#include "wire/schema/openapi_parts.h"

/* -- info, security and tags ----------------------------------------------- */

/* Append the file comment of each service's .proto to the pending text, once
 * per file. */
static void
add_file_comments(struct rpcrt__schema_text *text)
{
    const struct rpcrt__schema_item *service;

    for (size_t i = 0;
         (service = rpcrt__schema_service(text->schema, i)) != NULL; i++) {
        size_t j = 0;

        while (j < i &&
               rpcrt__schema_service(text->schema, j)->file != service->file) {
            j++;
        }
        if (j == i) {
            rpcrt__schema_append_file_comment(text->schema, service,
                                              &text->pending);
        }
    }
}

/* Write the "info" object. Its title is the first service's name, and its
 * version comes from that service's package: "v1" for petstore.v1.Petstore, or
 * else "0". */
static void
put_info(struct rpcrt__schema_text *text)
{
    const struct rpcrt__schema_item *first =
        rpcrt__schema_service(text->schema, 0);
    struct rpcrt__json_slice name = {"Messages", 8};
    struct rpcrt__json_slice version = {"", 0};

    if (first != NULL) {
        name = first->name;
        version = name;
        version.size -= rpcrt__schema_last_part(name).size;
        version.size -= version.size > 0;
        version = rpcrt__schema_last_part(version);
    }
    rpcrt__schema_put_object(text, "info");
    add(text, name);
    put_pending(text, "title");
    if (version.size > 1 && version.data[0] == 'v' && version.data[1] >= '0' &&
        version.data[1] <= '9') {
        add(text, version);
    } else {
        add_text(text, "0");
    }
    put_pending(text, "version");
    add_file_comments(text);
    rpcrt__schema_put_description(text);
    rpcrt__schema_put_close(text, "}");
}

/* Write the "security" list, in which a token is optional, because a .proto
 * doesn't specify which methods need one. */
static void
put_security(struct rpcrt__schema_text *text)
{
    rpcrt__schema_put_array(text, "security");
    rpcrt__json_put_next(&text->writer);
    rpcrt__json_put_text(&text->writer, "{}");
    rpcrt__json_put_next(&text->writer);
    rpcrt__json_put_open(&text->writer, "{");
    rpcrt__schema_put_member(text, "token");
    rpcrt__json_put_text(&text->writer, "[]");
    rpcrt__schema_put_close(text, "}");
    rpcrt__schema_put_close(text, "]");
}

/* Append a note to the pending text that lists the methods which the document
 * omits: streams without a route. */
static void
add_stream_note(struct rpcrt__schema_text *text, struct rpcrt__fields service,
                const struct rpcrt__json_buffer *operations)
{
    const char *before = text->pending.size > 0 ? "\n\n" : "";
    struct rpcrt__fields method;

    while (rpcrt__fields_find(&service, SERVICE_METHOD, &method)) {
        if (rpcrt__schema_streams(method) &&
            !rpcrt__openapi_has_route(operations, method)) {
            add_text(text, before);
            if (before[0] != ',') {
                add_text(text,
                         "With streams, for clients of gRPC or Connect: ");
            }
            add_text(text, "`");
            add(text, rpcrt__schema_slice(method, ITEM_NAME));
            add_text(text, "`");
            before = ", ";
        }
    }
    add_text(text, before[0] == ',' ? "." : "");
}

static void
put_tags(struct rpcrt__schema_text *text,
         const struct rpcrt__json_buffer *operations)
{
    const struct rpcrt__schema_item *service;

    rpcrt__schema_put_array(text, "tags");
    for (size_t i = 0;
         (service = rpcrt__schema_service(text->schema, i)) != NULL; i++) {
        rpcrt__json_put_next(&text->writer);
        rpcrt__json_put_open(&text->writer, "{");
        add(text, service->name);
        put_pending(text, "name");
        rpcrt__schema_append_comment(text->schema, service, 0, 0,
                                     &text->pending);
        add_stream_note(text, service->proto, operations);
        rpcrt__schema_put_description(text);
        rpcrt__schema_put_close(text, "}");
    }
    rpcrt__schema_put_close(text, "]");
}

/* -- methods --------------------------------------------------------------- */

/* Write a JSON body. `number` is METHOD_REQUEST or METHOD_REPLY. */
static void
put_content(struct rpcrt__schema_text *text, struct rpcrt__fields method,
            unsigned number)
{
    open_content(text, "application/json");
    rpcrt__schema_put_reference(text, rpcrt__schema_slice(method, number));
    close_all(text, 3);
}

/* Write the path of a Connect call. */
static void
put_method(struct rpcrt__schema_text *text,
           const struct rpcrt__schema_item *service,
           struct rpcrt__fields method, size_t index)
{
    add_text(text, "/");
    add(text, service->name);
    add_text(text, "/");
    add(text, rpcrt__schema_slice(method, ITEM_NAME));
    open_pending(text);
    rpcrt__schema_put_object(text, "post");
    rpcrt__openapi_put_heading(text, service, method, index, 1);
    if (rpcrt__openapi_is_once(method)) {
        rpcrt__schema_put_array(text, "parameters");
        rpcrt__openapi_put_key(text);
        rpcrt__schema_put_close(text, "]");
    }
    rpcrt__schema_put_object(text, "requestBody");
    put_true(text, "required");
    put_content(text, method, METHOD_REQUEST);
    close_all(text, 1);
    rpcrt__schema_put_object(text, "responses");
    rpcrt__schema_put_object(text, "200");
    rpcrt__schema_put_text(text, "description", "The reply");
    put_content(text, method, METHOD_REPLY);
    close_all(text, 1);
    rpcrt__openapi_put_failures(text, false);
    close_all(text, 3);
}

static void
put_paths(struct rpcrt__schema_text *text,
          struct rpcrt__json_buffer *operations)
{
    const struct rpcrt__schema_item *service;

    rpcrt__schema_put_object(text, "paths");
    for (size_t i = 0;
         (service = rpcrt__schema_service(text->schema, i)) != NULL; i++) {
        struct rpcrt__fields rest = service->proto, method;

        for (size_t j = 0; rpcrt__fields_find(&rest, SERVICE_METHOD, &method);
             j++) {
            if (!rpcrt__schema_streams(method) && !text->schema->proto_names &&
                !rpcrt__openapi_has_route(operations, method)) {
                put_method(text, service, method, j);
            }
        }
    }
    rpcrt__openapi_put_routes(text, operations);
    rpcrt__schema_put_close(text, "}");
}

/* -- components ------------------------------------------------------------ */

static void
put_schema(struct rpcrt__schema_text *text,
           const struct rpcrt__schema_item *item, bool for_patch)
{
    add(text, item->name);
    add_text(text, for_patch ? RPCRT__SCHEMA_PARTIAL : "");
    open_pending(text);
    text->for_patch = for_patch;
    rpcrt__schema_put_type(text, item);
    text->for_patch = false;
    rpcrt__schema_put_close(text, "}");
}

static void
put_components(struct rpcrt__schema_text *text, bool has_routes)
{
    const struct rpcrt__schema_item *item;

    rpcrt__schema_put_object(text, "components");
    rpcrt__schema_put_object(text, "securitySchemes");
    rpcrt__schema_put_object(text, "token");
    rpcrt__schema_put_text(text, "type", "http");
    rpcrt__schema_put_text(text, "scheme", "bearer");
    close_all(text, 2);
    rpcrt__schema_put_object(text, "responses");
    rpcrt__openapi_put_error_responses(text, has_routes);
    close_all(text, 1);
    rpcrt__schema_put_object(text, "schemas");
    rpcrt__openapi_put_error_schemas(text, has_routes);
    for (size_t i = 0; (item = rpcrt__schema_item(text->schema, i)) != NULL;
         i++) {
        if (item->is_used && !rpcrt__schema_is_well_known(item) &&
            !rpcrt__is_map_entry(item->proto)) {
            put_schema(text, item, false);
            if (item->has_partial) {
                put_schema(text, item, true);
            }
        }
    }
    close_all(text, 2);
}

bool
rpcrt__schema_openapi(struct rpcrt__schema *schema, const size_t *file,
                      const struct rpcrt__route *routes, size_t n_routes,
                      struct rpcrt__json_buffer *ret_text)
{
    struct rpcrt__json_buffer operations;
    struct rpcrt__schema_text text;

    if (!rpcrt__schema_index(schema) ||
        !rpcrt__schema_mark_used(schema, file)) {
        return false;
    }
    rpcrt__json_buffer_init(&operations, schema->allocator);
    rpcrt__openapi_choose(schema, routes, n_routes, &operations);
    rpcrt__openapi_mark_partial(schema, routes, n_routes);
    rpcrt__schema_text_init(&text, schema, false);
    rpcrt__json_put_open(&text.writer, "{");
    rpcrt__schema_put_text(&text, "openapi", "3.1.0");
    put_info(&text);
    rpcrt__schema_put_array(&text, "servers");
    rpcrt__json_put_next(&text.writer);
    rpcrt__json_put_open(&text.writer, "{");
    rpcrt__schema_put_text(&text, "url", "/");
    rpcrt__schema_put_close(&text, "}");
    rpcrt__schema_put_close(&text, "]");
    put_security(&text);
    put_tags(&text, &operations);
    put_paths(&text, &operations);
    put_components(&text, operations.size > 0);
    rpcrt__schema_put_close(&text, "}");
    rpcrt__json_put(&text.writer, "\n", 1);
    text.writer.out.failed |= operations.failed;
    rpcrt__json_buffer_fini(&operations);
    return rpcrt__schema_text_end(&text, ret_text);
}
