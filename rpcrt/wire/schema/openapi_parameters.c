/*
 * The path and query parameters of a REST route, in the OpenAPI document.
 */
#include "wire/schema/openapi_parts.h"

#include <stdio.h>

/* Limits on the query parameters that the document lists: the nesting depth,
 * and the number of nested fields. A query may name fields at any depth, but a
 * full list could grow exponentially. */
#define QUERY_DEPTH_MAX 4u
#define QUERY_NESTED_MAX 200u

/* A field of a message. */
struct member {
    const struct member *outer; /* the field that holds `message`, or NULL */
    const struct rpcrt__schema_item *message;
    struct rpcrt__fields proto;
    size_t index;
};

static void
open_parameter(struct rpcrt__schema_text *text, const char *location)
{
    rpcrt__json_put_next(&text->writer);
    rpcrt__json_put_open(&text->writer, "{");
    put_pending(text, "name");
    rpcrt__schema_put_text(text, "in", location);
}

/* Finish a parameter with a field's comments and type. */
static void
close_parameter(struct rpcrt__schema_text *text, const struct member *member)
{
    rpcrt__schema_put_field_description(text, member->message, member->proto,
                                        member->index);
    rpcrt__schema_put_object(text, "schema");
    rpcrt__schema_put_values(text, member->proto);
    close_all(text, 2);
}

/* -- the path -------------------------------------------------------------- */

/* Return the variable that covers segment i, or NULL. */
static const struct rpcrt__variable *
variable_at(const struct rpcrt__rule *rule, unsigned i)
{
    for (unsigned j = 0; j < rule->n_variables; j++) {
        if (rule->variables[j].from <= i && i < rule->variables[j].to) {
            return &rule->variables[j];
        }
    }
    return NULL;
}

struct name {
    struct rpcrt__json_slice stem;
    bool is_id; /* "Id" follows the stem */
};

/* Choose the parameter name for the wildcard at segment `i`. OpenAPI's
 * parameters can't span segments, so a variable that matches
 * "shelves/X/books/Y" needs two names. They are "shelvesId" and "booksId", as
 * in Google's discovery documents: guessing the singular would often go
 * wrong. */
static struct name
name_at(const struct rpcrt__rule *rule, unsigned i)
{
    const struct rpcrt__variable *variable = variable_at(rule, i);
    bool is_whole = variable != NULL && variable->to - variable->from == 1;

    if (!is_whole && i > 0 &&
        rule->segments[i - 1].kind == RPCRT__SEGMENT_LITERAL) {
        return (struct name){rule->segments[i - 1].text, true};
    }
    return (struct name){
        variable != NULL ? variable->field : rpcrt__slice_of("segment"), false};
}

/* Append a wildcard's name to the pending text, with a number if the name has
 * occurred before. */
static void
add_name(struct rpcrt__schema_text *text, const struct rpcrt__rule *rule,
         unsigned i)
{
    const struct name name = name_at(rule, i);
    unsigned count = 1;
    char digits[16];

    for (unsigned j = 0; j < i; j++) {
        const struct name other = name_at(rule, j);

        count += rule->segments[j].kind != RPCRT__SEGMENT_LITERAL &&
                 other.is_id == name.is_id &&
                 rpcrt__slice_equal(other.stem, name.stem);
    }
    (void)snprintf(digits, sizeof digits, "%u", count);
    add(text, name.stem);
    add_text(text, name.is_id ? "Id" : "");
    add_text(text, count > 1 ? digits : "");
}

void
rpcrt__openapi_add_path(struct rpcrt__schema_text *text,
                        const struct rpcrt__rule *rule)
{
    for (unsigned i = 0; i < rule->n_segments; i++) {
        if (rule->segments[i].kind == RPCRT__SEGMENT_LITERAL) {
            add_text(text, "/");
            add(text, rule->segments[i].text);
        } else {
            add_text(text, "/{");
            add_name(text, rule, i);
            add_text(text, "}");
        }
    }
    add_text(text, rule->n_segments == 0 ? "/" : "");
    add(text, rule->verb);
}

/* Find the field at a path such as "book.name" in the message `type`. Returns
 * false if there is none. */
static bool
find_member(const struct rpcrt__schema *schema, struct rpcrt__json_slice type,
            struct rpcrt__json_slice path, struct member *ret_member)
{
    struct rpcrt__json_slice name = rpcrt__schema_last_part(path);
    struct rpcrt__fields rest;

    if (name.size < path.size) {
        path.size -= name.size + 1;
        type = rpcrt__schema_slice(rpcrt__route_field(schema, type, path),
                                   FIELD_TYPE_NAME);
    }
    *ret_member = (struct member){.message = rpcrt__schema_find(schema, type)};
    if (ret_member->message == NULL) {
        return false;
    }
    rest = ret_member->message->proto;
    while (rpcrt__fields_find(&rest, MESSAGE_FIELD, &ret_member->proto)) {
        if (rpcrt__slice_equal(
                name, rpcrt__schema_slice(ret_member->proto, ITEM_NAME))) {
            return true;
        }
        ret_member->index++;
    }
    return false;
}

/* Write the parameter for the wildcard at segment `i`. Its name must be the
 * pending text. */
static void
put_wildcard(struct rpcrt__schema_text *text, const struct rpcrt__route *route,
             unsigned i)
{
    const struct rpcrt__variable *variable = variable_at(&route->rule, i);
    bool is_many = route->rule.segments[i].kind == RPCRT__SEGMENT_MANY;
    struct member member;

    open_parameter(text, "path");
    put_true(text, "required");
    if (is_many) {
        add_text(text, "Any number of segments: don't percent-encode the "
                       "slashes between them.");
    }
    if (variable != NULL && variable->to - variable->from == 1 &&
        find_member(text->schema,
                    rpcrt__schema_slice(route->method, METHOD_REQUEST),
                    variable->field, &member)) {
        close_parameter(text, &member);
        return;
    }
    add_text(text, is_many ? " " : "");
    if (variable != NULL) {
        add_text(text, "Part of the request's field `");
        add(text, variable->field);
        add_text(text, "`.");
    } else {
        add_text(text, "The server ignores the value.");
    }
    rpcrt__schema_put_description(text);
    rpcrt__schema_put_object(text, "schema");
    rpcrt__schema_put_text(text, "type", "string");
    close_all(text, 2);
}

/* -- the query ------------------------------------------------------------- */

struct query {
    struct rpcrt__schema_text *text;
    const struct rpcrt__rule *rule;
    unsigned n_nested; /* the nested fields visited so far */
};

/* Return true if a path such as "book.name" refers to `member`. */
static bool
is_at(const struct member *member, struct rpcrt__json_slice path)
{
    for (; member != NULL; member = member->outer) {
        struct rpcrt__json_slice name = rpcrt__schema_last_part(path);

        if (!rpcrt__slice_equal(
                name, rpcrt__schema_slice(member->proto, ITEM_NAME))) {
            return false;
        }
        if (name.size == path.size) {
            return member->outer == NULL;
        }
        path.size -= name.size + 1;
    }
    return false;
}

static bool
is_in_path_or_body(const struct rpcrt__rule *rule, const struct member *member)
{
    for (unsigned i = 0; i < rule->n_variables; i++) {
        if (is_at(member, rule->variables[i].field)) {
            return true;
        }
    }
    return is_at(member, rule->body);
}

/* Return a field's message type, or NULL if it has another type or an unknown one. */
static const struct rpcrt__schema_item *
message_of(const struct rpcrt__schema *schema, struct rpcrt__fields field)
{
    const struct rpcrt__schema_item *type =
        rpcrt__schema_find(schema, rpcrt__schema_slice(field, FIELD_TYPE_NAME));

    return type != NULL && type->kind == RPCRT__SCHEMA_MESSAGE ? type : NULL;
}

/* Return true if each value of a field is a JSON string, number or boolean. */
static bool
has_scalars(const struct rpcrt__schema *schema, struct rpcrt__fields field)
{
    const struct rpcrt__schema_item *type = message_of(schema, field);

    return type != NULL
               ? rpcrt__schema_is_scalar(type)
               : rpcrt__fields_number(field, FIELD_TYPE) != TYPE_MESSAGE;
}

/* Append a member's dotted path of JSON names to the pending text. */
static void
add_member_name(struct rpcrt__schema_text *text, const struct member *member)
{
    if (member->outer != NULL) {
        add_member_name(text, member->outer);
        add_text(text, ".");
    }
    add(text, rpcrt__schema_field_name(text, member->proto));
}

static void
put_query_parameter(struct rpcrt__schema_text *text,
                    const struct member *member, bool is_map)
{
    bool is_required = !text->for_patch;

    for (const struct member *m = member; m != NULL; m = m->outer) {
        is_required &= rpcrt__schema_is_required(m->proto);
    }
    add_member_name(text, member);
    open_parameter(text, "query");
    if (is_required) {
        put_true(text, "required");
    }
    if (is_map) { /* a map is written as labels[key]=value */
        rpcrt__schema_put_text(text, "style", "deepObject");
        put_true(text, "explode");
    }
    close_parameter(text, member);
}

/* Return true if the fields of `type`, the type of `member`, should be listed
 * as query parameters. That excludes lists, well-known types, recursion and
 * deep nesting. */
static bool
may_enter(const struct member *member, const struct rpcrt__schema_item *type)
{
    unsigned depth = 0;

    if (type == NULL || rpcrt__schema_is_well_known(type) ||
        rpcrt__fields_number(member->proto, FIELD_LABEL) == LABEL_REPEATED) {
        return false;
    }
    for (; member != NULL && member->message != type; member = member->outer) {
        depth++;
    }
    return member == NULL && depth < QUERY_DEPTH_MAX;
}

static void
put_query(struct query *query, const struct member *outer,
          const struct rpcrt__schema_item *message)
{
    const struct rpcrt__schema *schema = query->text->schema;
    struct member member = {.outer = outer, .message = message};
    struct rpcrt__fields rest = message->proto;

    for (; rpcrt__fields_find(&rest, MESSAGE_FIELD, &member.proto);
         member.index++) {
        const struct rpcrt__schema_item *type =
            message_of(schema, member.proto);
        bool is_map = type != NULL && rpcrt__is_map_entry(type->proto);
        struct rpcrt__fields values =
            is_map ? rpcrt__fields_last(type->proto, MESSAGE_FIELD)
                   : member.proto;

        if (outer != NULL && query->n_nested++ >= QUERY_NESTED_MAX) {
            return;
        }
        if (is_in_path_or_body(query->rule, &member) ||
            rpcrt__route_is_sensitive(member.proto)) {
            continue;
        }
        if (has_scalars(schema, values)) {
            put_query_parameter(query->text, &member, is_map);
        } else if (may_enter(&member, type)) {
            put_query(query, &member, type);
        }
    }
}

/* -- all parameters -------------------------------------------------------- */

void
rpcrt__openapi_put_parameters(struct rpcrt__schema_text *text,
                              const struct rpcrt__route *route,
                              const struct rpcrt__rule *path_rule)
{
    const struct rpcrt__rule *rule = &route->rule;
    const struct rpcrt__schema_item *request = rpcrt__schema_find(
        text->schema, rpcrt__schema_slice(route->method, METHOD_REQUEST));

    rpcrt__schema_put_array(text, "parameters");
    for (unsigned i = 0; i < rule->n_segments; i++) {
        if (rule->segments[i].kind != RPCRT__SEGMENT_LITERAL) {
            add_name(text, path_rule, i);
            put_wildcard(text, route, i);
        }
    }
    if (request != NULL && request->kind == RPCRT__SCHEMA_MESSAGE &&
        rpcrt__schema_has_url_fields(request) &&
        !rpcrt__slice_is(rule->body, "*")) {
        put_query(&(struct query){text, rule, 0}, NULL, request);
    }
    if (rpcrt__openapi_is_once(route->method)) {
        rpcrt__openapi_put_key(text);
    }
    rpcrt__schema_put_close(text, "]");
}
