/*
 * REST routes in the OpenAPI document: which routes it can express, their paths, and
 * their bodies.
 */
#include "wire/schema/openapi_parts.h"

#include <stdio.h>
#include <stdlib.h>

/* The HTTP methods that OpenAPI 3.1 supports, in the order in which they are
 * written. */
static const struct {
    char name[8];
    char member[8];
} http_methods[] = {
    {"GET", "get"},         {"POST", "post"},     {"PUT", "put"},
    {"PATCH", "patch"},     {"DELETE", "delete"}, {"HEAD", "head"},
    {"OPTIONS", "options"}, {"TRACE", "trace"},
};
#define N_HTTP_METHODS (sizeof http_methods / sizeof http_methods[0])

struct operation {
    const struct rpcrt__route *route;
    const struct rpcrt__schema_item *service;
    size_t http_method; /* an index into http_methods */
    size_t number;      /* position among the RPC method's operations, from 1 */
};

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* -- route selection ------------------------------------------------------- */

/* Return an index into http_methods, or N_HTTP_METHODS. A route for any HTTP method is
 * described once, as a GET or a POST. */
static size_t
find_http_method(const struct rpcrt__rule *rule)
{
    struct rpcrt__json_slice name = rule->method;
    size_t i = 0;

    if (rpcrt__slice_is(name, "*")) {
        name = rpcrt__slice_of(rule->body.size > 0 ? "POST" : "GET");
    }
    while (i < N_HTTP_METHODS && !rpcrt__slice_is(name, http_methods[i].name)) {
        i++;
    }
    return i;
}

/* Return true for a route such as "/shop.Shop/GetPet", whose requests are
 * handled as Connect calls. */
static bool
is_method_path(const struct rpcrt__schema *schema,
               const struct rpcrt__rule *rule)
{
    const struct rpcrt__schema_item *service;
    struct rpcrt__fields rest, method;

    if (rule->n_segments != 2 || rule->verb.size > 0) {
        return false;
    }
    service = rpcrt__schema_find(schema, rule->segments[0].text);
    if (service == NULL || service->kind != RPCRT__SCHEMA_SERVICE) {
        return false;
    }
    rest = service->proto;
    while (rpcrt__fields_find(&rest, SERVICE_METHOD, &method)) {
        if (rpcrt__slice_equal(rule->segments[1].text,
                               rpcrt__schema_slice(method, ITEM_NAME))) {
            return true;
        }
    }
    return false;
}

static int
compare_texts(struct rpcrt__json_slice a, struct rpcrt__json_slice b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size > 0 ? memcmp(a.data, b.data, size) : 0;

    return order != 0 ? order : ORDER(a.size, b.size);
}

/* Compare two operations' paths, treating all wildcards as equal, as OpenAPI
 * does. */
static int
compare_paths(const struct operation *left, const struct operation *right)
{
    const struct rpcrt__rule *a = &left->route->rule, *b = &right->route->rule;
    int order = 0;

    for (unsigned i = 0; order == 0 && i < a->n_segments && i < b->n_segments;
         i++) {
        order = compare_texts(a->segments[i].text, b->segments[i].text);
    }
    order = order != 0 ? order : ORDER(a->n_segments, b->n_segments);
    return order != 0 ? order : compare_texts(a->verb, b->verb);
}

/* Compare operations by path, HTTP method and precedence. */
static int
compare_by_path(const void *left, const void *right)
{
    const struct operation *a = left, *b = right;
    int order = compare_paths(a, b);

    order = order != 0 ? order : ORDER(a->http_method, b->http_method);
    return order != 0 ? order : ORDER(a->route, b->route);
}

static int
compare_to_method(const void *method, const void *item)
{
    const struct operation *operation = item;

    return ORDER((uintptr_t)method, (uintptr_t)operation->route->method.at);
}

/* Compare operations by RPC method, and then by the order in which the routes
 * are declared. */
static int
compare_by_method(const void *left, const void *right)
{
    const struct operation *a = left, *b = right;
    int order = compare_to_method(a->route->method.at, b);

    return order != 0 ? order : ORDER(a->route->binding, b->route->binding);
}

void
rpcrt__openapi_choose(const struct rpcrt__schema *schema,
                      const struct rpcrt__route *routes, size_t n_routes,
                      struct rpcrt__json_buffer *operations)
{
    struct operation *list;
    size_t n, kept = 1;

    for (size_t i = 0; i < n_routes; i++) {
        const struct operation operation = {
            &routes[i],
            rpcrt__schema_find(schema, rpcrt__slice_of(routes[i].service)),
            find_http_method(&routes[i].rule), 1};

        if (operation.service != NULL &&
            operation.http_method < N_HTTP_METHODS &&
            !is_method_path(schema, &routes[i].rule)) {
            rpcrt__json_buffer_add(operations, &operation, sizeof operation);
        }
    }
    list = (void *)operations->data;
    n = operations->size / sizeof *list;
    if (n == 0) {
        return;
    }
    /* "*" and "**" give the same OpenAPI path, so only the route that takes
     * precedence is kept. */
    qsort(list, n, sizeof *list, compare_by_path);
    for (size_t i = 1; i < n; i++) {
        if (compare_paths(&list[kept - 1], &list[i]) != 0 ||
            list[kept - 1].http_method != list[i].http_method) {
            list[kept++] = list[i];
        }
    }
    operations->size = kept * sizeof *list;
    qsort(list, kept, sizeof *list, compare_by_method);
    for (size_t i = 1; i < kept; i++) {
        if (list[i].route->method.at == list[i - 1].route->method.at) {
            list[i].number = list[i - 1].number + 1;
        }
    }
}

bool
rpcrt__openapi_has_route(const struct rpcrt__json_buffer *operations,
                         struct rpcrt__fields method)
{
    return operations->size > 0 &&
           bsearch(method.at, operations->data,
                   operations->size / sizeof(struct operation),
                   sizeof(struct operation), compare_to_method) != NULL;
}

/* -- bodies ---------------------------------------------------------------- */

/* The content of an HTTP body: a method's whole message, or one of its fields. */
struct body {
    struct rpcrt__fields field; /* the field's descriptor; `at` is NULL for the
                                   whole message */
    const struct rpcrt__schema_item
        *message; /* the body's type; NULL unless the body is a single
                     message */
};

static struct body
find_body(const struct rpcrt__schema *schema, struct rpcrt__json_slice type,
          struct rpcrt__json_slice field_name)
{
    struct body body = {{NULL, NULL}, NULL};

    if (field_name.size > 0 && !rpcrt__slice_is(field_name, "*")) {
        body.field = rpcrt__route_field(schema, type, field_name);
        type = rpcrt__schema_slice(body.field, FIELD_TYPE_NAME);
    }
    if (rpcrt__fields_number(body.field, FIELD_LABEL) != LABEL_REPEATED) {
        body.message = rpcrt__schema_find(schema, type);
    }
    if (body.message != NULL && body.message->kind != RPCRT__SCHEMA_MESSAGE) {
        body.message = NULL;
    }
    return body;
}

static bool
is_raw(const struct body *body)
{
    return body->message != NULL &&
           rpcrt__slice_is(body->message->name, RPCRT__HTTP_BODY);
}

static void
put_raw_content(struct rpcrt__schema_text *text, const char *media_type)
{
    open_content(text, media_type);
    rpcrt__schema_put_text(text, "type", "string");
    rpcrt__schema_put_text(text, "format", "binary");
    close_all(text, 3);
}

static void
put_body_schema(struct rpcrt__schema_text *text, const struct body *body)
{
    if (body->message != NULL) {
        rpcrt__schema_put_reference(text, body->message->name);
    } else if (body->field.at != NULL) {
        rpcrt__schema_put_values(text, body->field);
    }
}

/* List the top-level fields of a request's body that path variables fill, and
 * return their number. If the body is a field such as "pet", only its required
 * fields count: otherwise the shared schema of Pet fits. */
static size_t
find_filled(const struct rpcrt__schema *schema, const struct rpcrt__rule *rule,
            const struct body *body,
            struct rpcrt__fields ret_fields[RPCRT__RULE_VARIABLES_MAX])
{
    size_t prefix = body->field.at != NULL ? rule->body.size + 1 : 0;
    size_t n = 0;

    for (unsigned i = 0; body->message != NULL && i < rule->n_variables; i++) {
        struct rpcrt__json_slice name = rule->variables[i].field;

        if (name.size <= prefix ||
            (prefix > 0 &&
             (memcmp(name.data, rule->body.data, prefix - 1) != 0 ||
              name.data[prefix - 1] != '.'))) {
            continue;
        }
        name =
            (struct rpcrt__json_slice){name.data + prefix, name.size - prefix};
        if (memchr(name.data, '.', name.size) == NULL) {
            ret_fields[n] =
                rpcrt__route_field(schema, body->message->name, name);
            n += prefix == 0 || rpcrt__schema_is_required(ret_fields[n]);
        }
    }
    return n;
}

/* Write a member of a request's "content", without the fields in `filled`. */
static void
put_json_request(struct rpcrt__schema_text *text, const struct body *body,
                 const struct rpcrt__fields *filled, size_t n_filled)
{
    rpcrt__schema_put_object(text, "application/json");
    rpcrt__schema_put_object(text, "schema");
    if (n_filled > 0 && !rpcrt__schema_is_well_known(body->message)) {
        rpcrt__schema_put_message(text, body->message, filled, n_filled);
    } else {
        put_body_schema(text, body);
    }
    close_all(text, 2);
}

/* Allow any object, because the messages' schemas forbid the null that a merge
 * patch may have at any depth. */
static void
put_merge_patch_request(struct rpcrt__schema_text *text)
{
    rpcrt__schema_put_object(text, RPCRT__MERGE_PATCH_TYPE);
    rpcrt__schema_put_object(text, "schema");
    rpcrt__schema_put_text(text, "type", "object");
    put_true(text, "additionalProperties");
    rpcrt__schema_put_text(text, "description",
                           "Like the body for `application/json`, but `null` "
                           "removes a field or a map's key.");
    close_all(text, 2);
}

static void
put_request_body(struct rpcrt__schema_text *text,
                 const struct rpcrt__route *route)
{
    const struct body body = find_body(
        text->schema, rpcrt__schema_slice(route->method, METHOD_REQUEST),
        route->rule.body);
    struct rpcrt__fields filled[RPCRT__RULE_VARIABLES_MAX];
    size_t n_filled = find_filled(text->schema, &route->rule, &body, filled);

    if (body.message != NULL && !rpcrt__schema_is_well_known(body.message) &&
        rpcrt__fields_count(body.message->proto, MESSAGE_FIELD) == n_filled) {
        return; /* the path fills every field */
    }
    rpcrt__schema_put_object(text, "requestBody");
    put_true(text, "required");
    if (is_raw(&body)) {
        /* Name no wildcard, because generated clients send it as their type. */
        put_raw_content(text, "application/octet-stream");
    } else {
        rpcrt__schema_put_object(text, "content");
        put_json_request(text, &body, filled, n_filled);
        if (route->takes_merge_patch) {
            put_merge_patch_request(text);
        }
        close_all(text, 1);
    }
    close_all(text, 1);
}

#define ABOUT_EVENTS                                                           \
    "each message is the data of a server-sent event. The last event is "      \
    "`end`, with the data `[DONE]`, or `error`, with the body of an error. "
#define ABOUT_LINES                                                            \
    "With `accept: application/x-ndjson`, each message is one line instead."

/* Describe a stream of messages. OpenAPI 3.1 has no schema for a sequence, so
 * events get that of one message. */
static void
put_stream(struct rpcrt__schema_text *text, const struct body *body,
           bool has_array)
{
    rpcrt__schema_put_text(
        text, "description",
        has_array
            ? "A stream: each element is sent when it is ready. If the call "
              "fails midway, the last element is a `rest.Error`, and the "
              "response breaks off without `]`. With "
              "`accept: " RPCRT__EVENT_STREAM_TYPE
              "`, " ABOUT_EVENTS ABOUT_LINES
            : "A stream: " ABOUT_EVENTS ABOUT_LINES);
    rpcrt__schema_put_object(text, "content");
    if (has_array) {
        rpcrt__schema_put_object(text, "application/json");
        rpcrt__schema_put_object(text, "schema");
        rpcrt__schema_put_text(text, "type", "array");
        rpcrt__schema_put_object(text, "items");
        put_body_schema(text, body);
        close_all(text, 3);
    }
    rpcrt__schema_put_object(text, RPCRT__EVENT_STREAM_TYPE);
    rpcrt__schema_put_object(text, "schema");
    put_body_schema(text, body);
    close_all(text, 3);
}

static void
put_reply(struct rpcrt__schema_text *text, const struct rpcrt__route *route)
{
    const struct body body = find_body(
        text->schema, rpcrt__schema_slice(route->method, METHOD_REPLY),
        route->rule.response_body);
    uint64_t status = rpcrt__route_status(route->method);
    char digits[12];

    (void)snprintf(digits, sizeof digits, "%u", (unsigned)status);
    rpcrt__schema_put_object(text, digits);
    if (!rpcrt__route_status_has_body(status)) {
        rpcrt__schema_put_text(text, "description", "Success");
    } else if (is_raw(&body)) {
        rpcrt__schema_put_text(text, "description", "The reply");
        put_raw_content(text, "*/*");
    } else if (rpcrt__fields_number(route->method, METHOD_SERVER_STREAMS) !=
               0) {
        put_stream(text, &body, !rpcrt__route_sends_events(route->method));
    } else {
        rpcrt__schema_put_text(text, "description", "The reply");
        open_content(text, "application/json");
        put_body_schema(text, &body);
        close_all(text, 3);
    }
    close_all(text, 1);
}

/* -- paths ----------------------------------------------------------------- */

static void
put_operation(struct rpcrt__schema_text *text,
              const struct operation *operation,
              const struct rpcrt__rule *path_rule)
{
    const struct rpcrt__route *route = operation->route;

    rpcrt__schema_put_object(text, http_methods[operation->http_method].member);
    rpcrt__openapi_put_heading(text, operation->service, route->method,
                               route->index, operation->number);
    text->for_patch = rpcrt__slice_is(route->rule.method, "PATCH");
    rpcrt__openapi_put_parameters(text, route, path_rule);
    if (route->rule.body.size > 0) {
        put_request_body(text, route);
    }
    text->for_patch = false;
    rpcrt__schema_put_object(text, "responses");
    put_reply(text, route);
    rpcrt__openapi_put_failures(text, true);
    close_all(text, 2);
}

void
rpcrt__openapi_put_routes(struct rpcrt__schema_text *text,
                          struct rpcrt__json_buffer *operations)
{
    struct operation *list = (void *)operations->data;
    size_t n = operations->size / sizeof *list;

    if (n > 1) {
        qsort(list, n, sizeof *list, compare_by_path);
    }
    for (size_t i = 0; i < n;) {
        const struct operation *first = &list[i];

        rpcrt__openapi_add_path(text, &first->route->rule);
        open_pending(text);
        do {
            put_operation(text, &list[i++], &first->route->rule);
        } while (i < n && compare_paths(first, &list[i]) == 0);
        close_all(text, 1);
    }
}
