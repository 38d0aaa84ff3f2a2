/*
 * Checks REST routes against descriptors, and sorts them by precedence.
 */
#include "wire/schema/http_routes.h"

#include "wire/schema/schema_parts.h"

#include <stdlib.h>

/* -- checks ---------------------------------------------------------------- */

/* Remove and return the first name of a dotted path. */
static struct rpcrt__json_slice
take_name(struct rpcrt__json_slice *path, bool *ret_last)
{
    const char *dot =
        path->size > 0 ? memchr(path->data, '.', path->size) : NULL;
    struct rpcrt__json_slice name = *path;

    *ret_last = dot == NULL;
    if (dot != NULL) {
        name.size = (size_t)(dot - path->data);
        *path = (struct rpcrt__json_slice){dot + 1, path->size - name.size - 1};
    }
    return name;
}

static struct rpcrt__fields
find_field(const struct rpcrt__schema_item *message,
           struct rpcrt__json_slice name)
{
    struct rpcrt__fields rest = {NULL, NULL}, field;

    if (message != NULL && message->kind == RPCRT__SCHEMA_MESSAGE) {
        rest = message->proto;
    }
    while (rpcrt__fields_find(&rest, MESSAGE_FIELD, &field)) {
        if (rpcrt__slice_equal(name, rpcrt__schema_slice(field, ITEM_NAME))) {
            return field;
        }
    }
    return (struct rpcrt__fields){NULL, NULL};
}

struct rpcrt__fields
rpcrt__route_field(const struct rpcrt__schema *schema,
                   struct rpcrt__json_slice type, struct rpcrt__json_slice path)
{
    for (;;) {
        bool last;
        struct rpcrt__fields field = find_field(
            rpcrt__schema_find(schema, type), take_name(&path, &last));

        if (last || field.at == NULL) {
            return field;
        }
        type = rpcrt__schema_slice(field, FIELD_TYPE_NAME);
    }
}

bool
rpcrt__route_is_sensitive(struct rpcrt__fields field)
{
    struct rpcrt__fields options = rpcrt__fields_last(field, FIELD_OPTIONS);

    return rpcrt__fields_number(options, OPTION_SENSITIVE) != 0 ||
           rpcrt__fields_number(options, OPTION_DEBUG_REDACT) != 0;
}

static const char *
check_variable(const struct rpcrt__schema *schema,
               const struct rpcrt__schema_item *message,
               struct rpcrt__json_slice path)
{
    bool last = false;

    /* A type without a descriptor is left for the request's parser to check. */
    while (message != NULL && !last) {
        struct rpcrt__fields field =
            find_field(message, take_name(&path, &last));

        if (field.at == NULL) {
            return "a variable names no field of the request";
        }
        if (!rpcrt__schema_has_url_fields(message)) {
            return "a variable can't name a part of an Any, Struct or Value";
        }
        if (rpcrt__fields_number(field, FIELD_LABEL) == LABEL_REPEATED) {
            return "a variable can't name a repeated field or a map";
        }
        if (rpcrt__route_is_sensitive(field)) {
            return "a sensitive field must not be in a URL";
        }
        if (rpcrt__fields_number(field, FIELD_TYPE) != TYPE_MESSAGE) {
            return last ? NULL : "a variable names no field of the request";
        }
        message = rpcrt__schema_find(
            schema, rpcrt__schema_slice(field, FIELD_TYPE_NAME));
    }
    return message != NULL && !rpcrt__schema_is_well_known(message)
               ? "a variable can't name a message: name one of its fields"
               : NULL;
}

static bool
lacks_field(const struct rpcrt__schema_item *message,
            struct rpcrt__json_slice name)
{
    return message != NULL && name.size > 0 &&
           find_field(message, name).at == NULL;
}

/* Return true if a route's request body is a single google.api.HttpBody. */
static bool
has_raw_body(const struct rpcrt__schema *schema,
             const struct rpcrt__route *route)
{
    struct rpcrt__json_slice type =
        rpcrt__schema_slice(route->method, METHOD_REQUEST);

    if (!rpcrt__slice_is(route->rule.body, "*")) {
        struct rpcrt__fields field =
            find_field(rpcrt__schema_find(schema, type), route->rule.body);

        if (rpcrt__fields_number(field, FIELD_LABEL) == LABEL_REPEATED) {
            return false;
        }
        type = rpcrt__schema_slice(field, FIELD_TYPE_NAME);
    }
    return rpcrt__slice_is(type, "." RPCRT__HTTP_BODY);
}

const char *
rpcrt__route_why_unserved(const struct rpcrt__schema *schema,
                          const struct rpcrt__route *route, bool uploads)
{
    if (rpcrt__fields_number(route->method, METHOD_CLIENT_STREAMS) == 0) {
        return NULL;
    }
    if (rpcrt__fields_number(route->method, METHOD_SERVER_STREAMS) != 0) {
        return "a bidirectional stream can't have a route";
    }
    if (!has_raw_body(schema, route)) {
        return "a client stream's body must be a " RPCRT__HTTP_BODY;
    }
    return uploads ? NULL : "an upload needs the option routes_uploads";
}

uint64_t
rpcrt__route_status(struct rpcrt__fields method)
{
    return rpcrt__fields_number_or(rpcrt__fields_last(method, METHOD_OPTIONS),
                                   OPTION_HTTP_STATUS, 200);
}

const char *
rpcrt__route_check_status(uint64_t status, bool server_streams)
{
    if (status < 200 || status > 299) {
        return "(rpcrt.v1.http_status) must be from 200 to 299";
    }
    return server_streams && !rpcrt__route_status_has_body(status)
               ? "a stream needs a body, so (rpcrt.v1.http_status) can't be "
                 "204 or 205"
               : NULL;
}

bool
rpcrt__route_sends_events(struct rpcrt__fields method)
{
    return rpcrt__fields_number(rpcrt__fields_last(method, METHOD_OPTIONS),
                                OPTION_SERVER_SENT_EVENTS) != 0;
}

const char *
rpcrt__route_check_events(bool client_streams, bool server_streams,
                          struct rpcrt__json_slice reply)
{
    if (client_streams || !server_streams) {
        return "(rpcrt.v1.server_sent_events) is for methods with one request "
               "and a stream of replies";
    }
    return rpcrt__slice_is(reply, "." RPCRT__HTTP_BODY)
               ? "a stream of " RPCRT__HTTP_BODY
                 " is sent raw, so it can't have "
                 "(rpcrt.v1.server_sent_events)"
               : NULL;
}

static const char *
check_options(struct rpcrt__fields method)
{
    bool streams = rpcrt__fields_number(method, METHOD_SERVER_STREAMS) != 0;
    const char *problem =
        rpcrt__route_check_status(rpcrt__route_status(method), streams);

    if (problem != NULL || !rpcrt__route_sends_events(method)) {
        return problem;
    }
    return rpcrt__route_check_events(
        rpcrt__fields_number(method, METHOD_CLIENT_STREAMS) != 0, streams,
        rpcrt__schema_slice(method, METHOD_REPLY));
}

static const char *
check_method(const struct rpcrt__route *route)
{
    const struct rpcrt__rule *rule = &route->rule;
    struct rpcrt__fields options =
        rpcrt__fields_last(route->method, METHOD_OPTIONS);
    bool reads = rpcrt__slice_is(rule->method, "GET") ||
                 rpcrt__slice_is(rule->method, "HEAD");

    if (rpcrt__slice_is(rule->method, "HEAD") &&
        rpcrt__fields_number(route->method, METHOD_SERVER_STREAMS) != 0) {
        return "a stream can't have a HEAD route";
    }
    if (reads && rule->body.size > 0) {
        return "a GET can't have a body";
    }
    if ((reads || rpcrt__slice_is(rule->method, "*")) &&
        rpcrt__fields_number(options, OPTION_ONCE) != 0) {
        return "a GET must not change anything, so it can't be (rpcrt.v1.once)";
    }
    return check_options(route->method);
}

const char *
rpcrt__route_check(const struct rpcrt__schema *schema,
                   struct rpcrt__route *route)
{
    const struct rpcrt__rule *rule = &route->rule;
    const struct rpcrt__schema_item *request = rpcrt__schema_find(
        schema, rpcrt__schema_slice(route->method, METHOD_REQUEST));
    const struct rpcrt__schema_item *reply = rpcrt__schema_find(
        schema, rpcrt__schema_slice(route->method, METHOD_REPLY));
    const char *problem = rpcrt__rule_parse(&route->rule);

    if (problem != NULL) {
        return problem;
    }
    if (!rpcrt__slice_is(rule->body, "*") && lacks_field(request, rule->body)) {
        return "body names no field of the request";
    }
    if (lacks_field(reply, rule->response_body)) {
        return "response_body names no field of the reply";
    }
    problem = rpcrt__route_why_unserved(schema, route, true);
    problem = problem != NULL ? problem : check_method(route);
    for (unsigned i = 0; problem == NULL && i < rule->n_variables; i++) {
        struct rpcrt__json_slice field = rule->variables[i].field;

        problem = rpcrt__slice_equal(field, rule->body)
                      ? "a field can't be both a variable and the body"
                      : check_variable(schema, request, field);
    }
    return problem;
}

/* -- precedence ------------------------------------------------------------ */

/* Compare two strings for sorting, longer ones first. */
static int
compare_texts(struct rpcrt__json_slice a, struct rpcrt__json_slice b)
{
    if (a.size != b.size) {
        return a.size > b.size ? -1 : 1;
    }
    return a.size > 0 ? memcmp(a.data, b.data, a.size) : 0;
}

/* Return a rule's HTTP method, or an empty text for "*", which then sorts after
 * every other method. */
static struct rpcrt__json_slice
method_to_sort(const struct rpcrt__rule *rule)
{
    struct rpcrt__json_slice method = rule->method;

    if (method.size == 1 && method.data[0] == '*') {
        method.size = 0;
    }
    return method;
}

/* Compare rules by ":verb" suffix, segments and HTTP method, with "*" as the
 * last method. Returns 0 if the rules match the same requests. */
static int
compare_rules(const struct rpcrt__rule *a, const struct rpcrt__rule *b)
{
    int order = compare_texts(a->verb, b->verb);

    for (unsigned i = 0; order == 0 && i <= a->n_segments; i++) {
        order = a->segments[i].kind != b->segments[i].kind
                    ? (int)a->segments[i].kind - (int)b->segments[i].kind
                    : compare_texts(a->segments[i].text, b->segments[i].text);
    }
    return order != 0 ? order
                      : compare_texts(method_to_sort(a), method_to_sort(b));
}

static int
compare_routes(const void *left, const void *right)
{
    const struct rpcrt__route *a = left, *b = right;
    int order = compare_rules(&a->rule, &b->rule);

    return order != 0 ? order
                      : (a->binding > b->binding) - (a->binding < b->binding);
}

size_t
rpcrt__routes_sort(struct rpcrt__route *routes, size_t n)
{
    if (n > 1) {
        qsort(routes, n, sizeof *routes, compare_routes);
    }
    for (size_t i = 1; i < n; i++) {
        if (routes[i - 1].method.at != routes[i].method.at &&
            compare_rules(&routes[i - 1].rule, &routes[i].rule) == 0) {
            return i;
        }
    }
    return 0;
}
