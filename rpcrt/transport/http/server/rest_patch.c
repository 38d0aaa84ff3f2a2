#include "transport/http/server/rest_patch.h"

#include "transport/http/server/exchange.h"
#include "transport/http/server/rest_reader.h"
#include "wire/schema/schema_parts.h"

/* -- the route ------------------------------------------------------------- */

/* Return the full name of a singular message field's type, or else "". */
static const char *
type_name(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *type = message_of(field);

    return type != NULL && type->name != NULL && field->name != NULL &&
                   field->label != PROTOBUF_C_LABEL_REPEATED
               ? type->name
               : "";
}

/* Return the FieldMask update_mask, or else the only one besides read_mask. */
static const ProtobufCFieldDescriptor *
find_mask(const ProtobufCMessageDescriptor *request)
{
    const ProtobufCFieldDescriptor *found = NULL;
    unsigned n = 0;

    for (unsigned i = 0; i < request->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &request->fields[i];

        if (strcmp(type_name(field), "google.protobuf.FieldMask") != 0 ||
            strcmp(field->name, "read_mask") == 0) {
            continue;
        }
        if (strcmp(field->name, "update_mask") == 0) {
            return field;
        }
        found = field;
        n++;
    }
    return n == 1 ? found : NULL;
}

/* Return the body's field, or for the body "*" the only field of the reply's
 * type. Returns NULL unless that is a message whose JSON has its fields. */
static const ProtobufCFieldDescriptor *
find_resource(const struct rpcrt_method *method, struct rpcrt__json_slice body,
              const struct rpcrt__schema *schema)
{
    const ProtobufCFieldDescriptor *found = NULL;
    unsigned n = 0;

    for (unsigned i = 0; i < method->request->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &method->request->fields[i];
        const struct rpcrt__schema_item *type =
            rpcrt__schema_find(schema, rpcrt__slice_of(type_name(field)));

        if (type != NULL && !rpcrt__schema_is_well_known(type) &&
            (rpcrt__slice_is(body, "*") ? field->descriptor == method->reply
                                        : rpcrt__slice_is(body, field->name))) {
            found = field;
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

void
http_patch_init(struct http_patch *patch, const struct rpcrt__route *route,
                const struct rpcrt_method *method,
                const struct rpcrt__schema *schema)
{
    patch->mask = route->rule.body.size > 0 ? find_mask(method->request) : NULL;
    if (patch->mask != NULL) {
        struct rpcrt__fields mask = rpcrt__route_field(
            schema, rpcrt__schema_slice(route->method, METHOD_REQUEST),
            rpcrt__slice_of(patch->mask->name));

        patch->json_name = rpcrt__schema_slice(mask, FIELD_JSON_NAME);
        patch->resource = find_resource(method, route->rule.body, schema);
        patch->rule = &route->rule;
    }
}

/* -- requests -------------------------------------------------------------- */

static bool
can_derive(const struct http_exchange *exchange, const struct http_patch *patch)
{
    return patch->resource != NULL &&
           exchange->parsed.body_item == HTTP_ITEM_JSON;
}

bool
http_patch_begin(struct http_exchange *exchange, struct http_patch *patch)
{
    static const char kind = HTTP_ITEM_MASK;
    struct http_buffer *held = &exchange->held;

    if (patch->mask == NULL) {
        return true;
    }
    if (!exchange->conn->port->settings->options.routes_derive_masks ||
        !can_derive(exchange, patch)) {
        exchange->parsed.patch = atomic_load(&patch->warned) ? NULL : patch;
        return true;
    }
    return http_buffer_add(held, &kind, 1) &&
           http_buffer_add(held, patch->mask->name,
                           strlen(patch->mask->name) + 1) &&
           http_buffer_add(held, patch->resource->name,
                           strlen(patch->resource->name) + 1);
}

/* Return true if `name` is the mask's .proto name or its JSON name. */
static bool
is_mask(const struct http_patch *patch, struct rpcrt__json_slice name)
{
    struct rpcrt__json_slice own = rpcrt__slice_of(patch->mask->name);
    size_t i = 0;

    if (rpcrt__slice_equal(name, own)) {
        return true;
    }
    if (patch->json_name.size > 0) {
        return rpcrt__slice_equal(name, patch->json_name);
    }
    while (i < name.size && rpcrt__json_camel_next(&own) == name.data[i]) {
        i++;
    }
    return i == name.size && own.size == 0;
}

static bool
url_lacks_mask(const struct http_patch *patch, const char *at)
{
    while (*at != '\0') {
        const struct item item = take_item(&at);

        if (item.value.size > 0 &&
            is_mask(patch, (struct rpcrt__json_slice){
                               item.name, strcspn(item.name, ".")})) {
            return false;
        }
    }
    return true;
}

/* Return true if a body that is the whole request has no mask. */
static bool
body_lacks_mask(const struct http_patch *patch, char kind,
                struct rpcrt__fields body)
{
    struct rpcrt__json_scan scan = scan_of(body);
    struct rpcrt__json_slice name, raw;
    bool first = true;

    if (kind == HTTP_ITEM_PROTOBUF) {
        return rpcrt__fields_count(body, patch->mask->id) == 0;
    }
    if (rpcrt__json_peek(&scan) != '{') {
        return false;
    }
    rpcrt__json_open(&scan);
    while (rpcrt__json_next(&scan, '}', &first)) {
        if (!rpcrt__json_name(&scan, NULL, &name, &raw) ||
            is_mask(patch, raw) || !rpcrt__json_skip(&scan)) {
            return false;
        }
    }
    return scan.problem == NULL;
}

void
http_patch_warn(const struct http_exchange *exchange,
                const struct http_piece *piece)
{
    struct http_patch *patch = exchange->parsed.patch;
    const struct rpcrt__rule *rule = patch->rule;

    if (!url_lacks_mask(patch, (const char *)http_buffer_at(&exchange->held))) {
        return;
    }
    /* The port doesn't keep a body, so it checks only one that comes whole. */
    if (rpcrt__slice_is(rule->body, "*") &&
        (!piece->ends || piece->n == 0 ||
         !body_lacks_mask(
             patch, exchange->parsed.body_item,
             (struct rpcrt__fields){piece->bytes, piece->bytes + piece->n}))) {
        return;
    }
    if (!atomic_exchange(&patch->warned, true)) {
        http_port_warn(
            exchange->conn->port, false,
            "http: a request without %s may lose data; %s: PATCH %.*s of %s",
            patch->mask->name,
            can_derive(exchange, patch)
                ? "set routes_derive_masks"
                : "routes_derive_masks can't derive it from this body",
            (int)rule->path.size, rule->path.data, exchange->method->path);
    }
}
