/*
 * The parts of an OpenAPI operation that Connect calls and REST routes have in common:
 * its name, the idempotency key, and errors.
 */
#include "wire/schema/openapi_parts.h"

#include <stdio.h>

/* Append an operation id such as "Petstore_ListPets" to the pending text. It
 * includes the package if another service has the same name. */
static void
add_operation_id(struct rpcrt__schema_text *text,
                 const struct rpcrt__schema_item *service,
                 struct rpcrt__json_slice method)
{
    struct rpcrt__json_slice name = rpcrt__schema_last_part(service->name);
    const struct rpcrt__schema_item *other;

    for (size_t i = 0; (other = rpcrt__schema_service(text->schema, i)) != NULL;
         i++) {
        if (other != service &&
            rpcrt__slice_equal(name, rpcrt__schema_last_part(other->name))) {
            name = service->name;
            break;
        }
    }
    for (size_t i = 0; i < name.size; i++) {
        rpcrt__json_buffer_add(&text->pending,
                               name.data[i] == '.' ? "_" : &name.data[i], 1);
    }
    add_text(text, "_");
    add(text, method);
}

void
rpcrt__openapi_put_heading(struct rpcrt__schema_text *text,
                           const struct rpcrt__schema_item *service,
                           struct rpcrt__fields method, size_t index,
                           size_t number)
{
    struct rpcrt__json_slice name = rpcrt__schema_slice(method, ITEM_NAME);
    char suffix[24];

    add_operation_id(text, service, name);
    if (number > 1) {
        (void)snprintf(suffix, sizeof suffix, "_%zu", number);
        add_text(text, suffix);
    }
    put_pending(text, "operationId");
    add(text, name);
    put_pending(text, "summary");
    rpcrt__schema_append_comment(text->schema, service, SERVICE_METHOD, index,
                                 &text->pending);
    rpcrt__schema_put_description(text);
    rpcrt__schema_put_array(text, "tags");
    rpcrt__json_put_next(&text->writer);
    rpcrt__schema_put_string(text, service->name);
    rpcrt__schema_put_close(text, "]");
}

void
rpcrt__openapi_put_key(struct rpcrt__schema_text *text)
{
    rpcrt__json_put_next(&text->writer);
    rpcrt__json_put_open(&text->writer, "{");
    rpcrt__schema_put_text(text, "name", "idempotency-key");
    rpcrt__schema_put_text(text, "in", "header");
    rpcrt__schema_put_text(text, "description",
                           "Two calls with the same key are executed once.");
    rpcrt__schema_put_object(text, "schema");
    rpcrt__schema_put_text(text, "type", "string");
    close_all(text, 2);
}

/* -- errors ---------------------------------------------------------------- */

void
rpcrt__openapi_put_failures(struct rpcrt__schema_text *text, bool for_route)
{
    static const char *const failures[] = {"400", "default"};

    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        rpcrt__schema_put_object(text, failures[i]);
        rpcrt__schema_put_text(text, "$ref",
                               for_route ? "#/components/responses/restError"
                                         : "#/components/responses/error");
        close_all(text, 1);
    }
}

static void
put_response(struct rpcrt__schema_text *text, const char *name,
             const char *reference)
{
    rpcrt__schema_put_object(text, name);
    rpcrt__schema_put_text(text, "description", "Why the call has failed");
    open_content(text, "application/json");
    rpcrt__schema_put_text(text, "$ref", reference);
    close_all(text, 4);
}

void
rpcrt__openapi_put_error_responses(struct rpcrt__schema_text *text,
                                   bool has_routes)
{
    put_response(text, "error", "#/components/schemas/connect.Error");
    if (has_routes) {
        put_response(text, "restError", "#/components/schemas/rest.Error");
    }
}

/* Open the schema of an object, and its "properties". */
static void
open_object(struct rpcrt__schema_text *text, const char *name)
{
    rpcrt__schema_put_object(text, name);
    rpcrt__schema_put_text(text, "type", "object");
    rpcrt__schema_put_object(text, "properties");
}

/* Close the schema that open_object() opened, listing its `required`
 * properties. That array ends with NULL. */
static void
close_object(struct rpcrt__schema_text *text, const char *const *required)
{
    close_all(text, 1);
    rpcrt__schema_put_array(text, "required");
    for (; *required != NULL; required++) {
        rpcrt__json_put_next(&text->writer);
        rpcrt__schema_put_string(text, rpcrt__slice_of(*required));
    }
    rpcrt__schema_put_close(text, "]");
    close_all(text, 1);
}

static void
open_property(struct rpcrt__schema_text *text, const char *name,
              const char *type, const char *description)
{
    rpcrt__schema_put_object(text, name);
    rpcrt__schema_put_text(text, "type", type);
    rpcrt__schema_put_text(text, "description", description);
}

static void
put_property(struct rpcrt__schema_text *text, const char *name,
             const char *type, const char *description)
{
    open_property(text, name, type, description);
    close_all(text, 1);
}

/* Write the schema of a Connect error. It is called "connect.Error" because a
 * plain "Error" would clash with Java's class. */
static void
put_connect_error(struct rpcrt__schema_text *text)
{
    static const char codes[] =
        "canceled, unknown, invalid_argument, deadline_exceeded, not_found, "
        "already_exists, permission_denied, resource_exhausted, "
        "failed_precondition, aborted, out_of_range, unimplemented, internal, "
        "unavailable, data_loss or unauthenticated";

    open_object(text, "connect.Error");
    put_property(text, "code", "string", codes);
    put_property(text, "message", "string", "For people.");
    open_property(text, "details", "array", "For programs.");
    open_object(text, "items");
    put_property(text, "type", "string", "Such as google.rpc.ErrorInfo.");
    open_property(text, "value", "string",
                  "The message, in protobuf's format.");
    rpcrt__schema_put_text(text, "format", "byte");
    close_all(text, 1);
    open_property(
        text, "debug", "object",
        "The same as JSON. Of an ErrorInfo: its `reason` and `domain`.");
    put_true(text, "additionalProperties");
    close_all(text, 4);
    close_object(text, (const char *const[]){"code", NULL});
}

/* Write the schema of a REST route's error, which has the form of Google's APIs
 * (AIP-193). */
static void
put_rest_error(struct rpcrt__schema_text *text)
{
    static const char codes[] =
        "CANCELLED, UNKNOWN, INVALID_ARGUMENT, DEADLINE_EXCEEDED, NOT_FOUND, "
        "ALREADY_EXISTS, PERMISSION_DENIED, RESOURCE_EXHAUSTED, "
        "FAILED_PRECONDITION, ABORTED, OUT_OF_RANGE, UNIMPLEMENTED, INTERNAL, "
        "UNAVAILABLE, DATA_LOSS or UNAUTHENTICATED";

    open_object(text, "rest.Error");
    open_object(text, "error");
    put_property(text, "code", "integer", "The HTTP status.");
    put_property(text, "status", "string", codes);
    put_property(text, "message", "string", "For people.");
    open_property(text, "details", "array", "For programs.");
    open_object(text, "items");
    put_property(text, "@type", "string",
                 "Such as type.googleapis.com/google.rpc.ErrorInfo.");
    put_property(text, "reason", "string", "In an ErrorInfo: the cause.");
    put_property(text, "domain", "string",
                 "In an ErrorInfo: the service that defines the reason.");
    close_all(text, 1);
    put_true(text, "additionalProperties");
    close_all(text, 2);
    close_object(text, (const char *const[]){"code", "status", NULL});
    close_object(text, (const char *const[]){"error", NULL});
}

void
rpcrt__openapi_put_error_schemas(struct rpcrt__schema_text *text,
                                 bool has_routes)
{
    put_connect_error(text);
    if (has_routes && text->schema->own_errors) {
        /* A schema without a type allows any JSON. */
        rpcrt__schema_put_object(text, "rest.Error");
        rpcrt__schema_put_text(text, "description",
                               "An error in the server's own format.");
        close_all(text, 1);
    } else if (has_routes) {
        put_rest_error(text);
    }
}
