/*
 * Finds the messages that need a second schema in the OpenAPI document, because a
 * PATCH may leave out their required fields.
 */
#include "wire/schema/openapi_parts.h"

/* Return the message with this name, or NULL. */
static struct rpcrt__schema_item *
find_message(struct rpcrt__schema *schema, struct rpcrt__json_slice name)
{
    const struct rpcrt__schema_item *item = rpcrt__schema_find(schema, name);
    struct rpcrt__schema_item *items = (void *)schema->items.data;

    return item != NULL && item->kind == RPCRT__SCHEMA_MESSAGE
               ? &items[item - items]
               : NULL;
}

/* Pass `is_patched` down to a message's fields, and `has_partial` up from them.
 * Returns true if a flag has changed. */
static bool
spread(struct rpcrt__schema *schema, struct rpcrt__schema_item *message)
{
    struct rpcrt__fields rest = message->proto, field;
    bool changed = false;

    while (rpcrt__fields_find(&rest, MESSAGE_FIELD, &field)) {
        struct rpcrt__schema_item *type =
            find_message(schema, rpcrt__schema_slice(field, FIELD_TYPE_NAME));

        if (type != NULL && !type->is_patched) {
            type->is_patched = changed = true;
        }
        if (!message->has_partial && (rpcrt__schema_is_required(field) ||
                                      (type != NULL && type->has_partial))) {
            message->has_partial = changed = true;
        }
    }
    return changed;
}

/* Return the message type of a route's body, or NULL. */
static struct rpcrt__schema_item *
find_body(struct rpcrt__schema *schema, const struct rpcrt__route *route)
{
    struct rpcrt__json_slice type =
        rpcrt__schema_slice(route->method, METHOD_REQUEST);

    if (!rpcrt__slice_is(route->rule.body, "*")) {
        type = rpcrt__schema_slice(
            rpcrt__route_field(schema, type, route->rule.body),
            FIELD_TYPE_NAME);
    }
    return find_message(schema, type);
}

void
rpcrt__openapi_mark_partial(struct rpcrt__schema *schema,
                            const struct rpcrt__route *routes, size_t n_routes)
{
    struct rpcrt__schema_item *items = (void *)schema->items.data;
    size_t n = schema->items.size / sizeof *items;
    bool changed = false;

    for (size_t i = 0; i < n; i++) {
        items[i].is_patched = items[i].has_partial = false;
    }
    for (size_t i = 0; i < n_routes; i++) {
        const struct rpcrt__rule *rule = &routes[i].rule;
        struct rpcrt__schema_item *body =
            rpcrt__slice_is(rule->method, "PATCH") && rule->body.size > 0
                ? find_body(schema, &routes[i])
                : NULL;

        if (body != NULL) {
            body->is_patched = changed = true;
        }
    }
    /* Repeat until nothing changes, because messages can contain each other. */
    while (changed) {
        changed = false;
        for (size_t i = 0; i < n; i++) {
            changed |= items[i].is_patched && spread(schema, &items[i]);
        }
    }
}
