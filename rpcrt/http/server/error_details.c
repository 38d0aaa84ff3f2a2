#include "http/server/error_details.h"

#include "google/protobuf/any.pb-c.h"
#include "http/text.h"
#include <inttypes.h>
#include <rpcrt/json.h>
#include <stdio.h>
#include <string.h>

static bool
add_string(struct http_buffer *json, struct rpcrt__fields text)
{
    return http_add_json_string(json, text.at, (size_t)(text.end - text.at));
}

/* Append a message's non-empty string fields as JSON members. `names[i]` is the
 * name of field i + 1. */
static bool
add_texts(struct http_buffer *json, struct rpcrt__fields message,
          const char *const *names, unsigned n_names)
{
    const char *comma = "";
    bool added = true;

    for (unsigned i = 0; added && i < n_names; i++) {
        struct rpcrt__fields text = rpcrt__fields_last(message, i + 1);

        if (text.at < text.end) {
            added = http_add_text(json, comma) && http_add_text(json, "\"") &&
                    http_add_text(json, names[i]) &&
                    http_add_text(json, "\":") && add_string(json, text);
            comma = ",";
        }
    }
    return added;
}

static bool
add_violation(struct http_buffer *json, struct rpcrt__fields violation)
{
    static const char *const names[] = {"field", "description", "reason"};

    return http_add_text(json, "{") && add_texts(json, violation, names, 3) &&
           http_add_text(json, "}");
}

static bool
add_entry(struct http_buffer *json, struct rpcrt__fields entry)
{
    return add_string(json, rpcrt__fields_last(entry, 1)) &&
           http_add_text(json, ":") &&
           add_string(json, rpcrt__fields_last(entry, 2));
}

/* Append every occurrence of field `number` with `add`, separated by commas and
 * enclosed in `begin` and `end`. Appends nothing if the field is absent. */
static bool
add_all(struct http_buffer *json, struct rpcrt__fields message, unsigned number,
        const char *begin, const char *end,
        bool (*add)(struct http_buffer *json, struct rpcrt__fields bytes))
{
    const char *before = begin;
    struct rpcrt__wire_field field;

    while (message.at < message.end && rpcrt__fields_next(&message, &field)) {
        if (!rpcrt__field_is(&field, number)) {
            continue;
        }
        if (!http_add_text(json, before) || !add(json, field.bytes)) {
            return false;
        }
        before = ",";
    }
    return before == begin || http_add_text(json, end);
}

static bool
add_bad_request(struct http_buffer *json, struct rpcrt__fields value)
{
    return add_all(json, value, 1, "\"fieldViolations\":[", "]", add_violation);
}

static bool
add_error_info(struct http_buffer *json, struct rpcrt__fields value)
{
    static const char *const names[] = {"reason", "domain"};
    size_t size = http_buffer_size(json);

    return add_texts(json, value, names, 2) &&
           add_all(json, value, 3,
                   http_buffer_size(json) > size ? ",\"metadata\":{"
                                                 : "\"metadata\":{",
                   "}", add_entry);
}

/* Append a RetryInfo's delay as a JSON Duration, with 0, 3, 6 or 9 fractional
 * digits as needed. */
static bool
add_retry_info(struct http_buffer *json, struct rpcrt__fields value)
{
    struct rpcrt__fields delay = rpcrt__fields_last(value, 1);
    uint64_t nanos = rpcrt__fields_number(delay, 2);
    char text[64];
    int size;

    if (nanos >= 1000000000) {
        return true; /* negative or invalid */
    }
    size =
        snprintf(text, sizeof text, "\"retryDelay\":\"%" PRId64 ".%09" PRIu64,
                 (int64_t)rpcrt__fields_number(delay, 1), nanos);
    while (nanos % 1000 == 0 && text[size - 1] != '.') {
        nanos /= 1000;
        size -= 3;
    }
    size -= text[size - 1] == '.' ? 1 : 0;
    return http_buffer_add(json, text, (size_t)size) &&
           http_add_text(json, "s\"");
}

/* Append `prefix` and a detail of one of the server's own types, as a JSON Any;
 * or nothing if it can't be printed. Sensitive fields are redacted, since
 * errors end up in logs. */
static bool
add_own(struct http_buffer *json, const struct rpcrt_server *server,
        struct rpcrt__fields type, struct rpcrt__fields value,
        const char *prefix)
{
    const struct rpcrt_json_options options = {
        .redact = true,
        .allocator = &http_heap,
        .hooks = rpcrt_server_json_hooks(server)};
    Google__Protobuf__Any any;
    char url[RPCRT_TEXT_SIZE];
    char *text;
    bool added;

    if (type.at == type.end) {
        return true;
    }
    (void)snprintf(url, sizeof url, "type.googleapis.com/%.*s",
                   (int)(type.end - type.at), (const char *)type.at);
    google__protobuf__any__init(&any);
    any.type_url = url;
    any.value = (ProtobufCBinaryData){(size_t)(value.end - value.at),
                                      (uint8_t *)(uintptr_t)value.at};
    if (rpcrt_json_print(&any.base, NULL, &options, &text, NULL, NULL) !=
        RPCRT_OK) {
        return true;
    }
    added = http_add_text(json, prefix) && http_add_text(json, text);
    http_heap.free(http_heap.allocator_data, text);
    return added;
}

typedef bool members_fn(struct http_buffer *json, struct rpcrt__fields value);

/* Define a function that appends the members of a message that has only string
 * fields. The arguments name fields 1, 2 and so on. */
#define TEXTS_FN(function, ...)                                                \
    static bool function(struct http_buffer *json, struct rpcrt__fields value) \
    {                                                                          \
        static const char *const names[] = {__VA_ARGS__};                      \
        return add_texts(json, value, names, sizeof names / sizeof names[0]);  \
    }

TEXTS_FN(add_localized, "locale", "message")
TEXTS_FN(add_request_info, "requestId", "servingData")
TEXTS_FN(add_resource_info, "resourceType", "resourceName", "owner",
         "description")
TEXTS_FN(add_link_members, "description", "url")
TEXTS_FN(add_quota_members, "subject", "description")
TEXTS_FN(add_precondition_members, "type", "subject", "description")

/* Append field 1, a list of messages, as a JSON array, unless it is empty.
 * `name` is the opening text, up to the first element's brace. */
static bool
add_list(struct http_buffer *json, struct rpcrt__fields value, const char *name,
         members_fn *add)
{
    struct rpcrt__fields element;
    const char *before = name;

    for (; rpcrt__fields_find(&value, 1, &element); before = ",{") {
        if (!http_add_text(json, before) || !add(json, element) ||
            !http_add_text(json, "}")) {
            return false;
        }
    }
    return before == name || http_add_text(json, "]");
}

/* The number of entries at the start of `known` that Connect's errors show.
 * REST errors show all entries. */
#define N_CONNECT_TYPES 3u
static const struct known_type {
    const char *type;
    members_fn *add;
    const char
        *list; /* if not NULL, the opening text of an array whose elements `add`
                  writes */
} known[] = {
    {"google.rpc.BadRequest", add_bad_request, NULL},
    {"google.rpc.ErrorInfo", add_error_info, NULL},
    {"google.rpc.RetryInfo", add_retry_info, NULL},
    {"google.rpc.LocalizedMessage", add_localized, NULL},
    {"google.rpc.RequestInfo", add_request_info, NULL},
    {"google.rpc.ResourceInfo", add_resource_info, NULL},
    {"google.rpc.Help", add_link_members, "\"links\":[{"},
    {"google.rpc.QuotaFailure", add_quota_members, "\"violations\":[{"},
    {"google.rpc.PreconditionFailure", add_precondition_members,
     "\"violations\":[{"}};

static const struct known_type *
find_known(struct rpcrt__fields type, size_t n)
{
    size_t size = (size_t)(type.end - type.at);

    for (size_t i = 0; i < n; i++) {
        if (strlen(known[i].type) == size &&
            memcmp(known[i].type, type.at, size) == 0) {
            return &known[i];
        }
    }
    return NULL;
}

bool
http_debug_add(struct http_buffer *json, const struct rpcrt_server *server,
               struct rpcrt__fields type, struct rpcrt__fields value)
{
    const struct known_type *found = find_known(type, N_CONNECT_TYPES);

    return found == NULL
               ? add_own(json, server, type, value, ",\"debug\":")
               : http_add_text(json, ",\"debug\":{") &&
                     found->add(json, value) && http_add_text(json, "}");
}

bool
http_debug_add_any(struct http_buffer *json, const struct rpcrt_server *server,
                   struct rpcrt__fields url, struct rpcrt__fields value)
{
    struct rpcrt__fields type = {url.end, url.end};
    const struct known_type *found;
    size_t size = http_buffer_size(json);

    while (type.at > url.at && type.at[-1] != '/') {
        type.at--;
    }
    found = find_known(type, sizeof known / sizeof known[0]);
    if (found == NULL) {
        return add_own(json, server, type, value, "");
    }
    return http_add_text(json, "{") &&
           (found->list != NULL ? add_list(json, value, found->list, found->add)
                                : found->add(json, value)) &&
           http_add_text(json, http_buffer_size(json) > size + 1
                                   ? ",\"@type\":"
                                   : "\"@type\":") &&
           add_string(json, url) && http_add_text(json, "}");
}

struct rpcrt__fields
http_debug_reason(const uint8_t *details, size_t size)
{
    static const char type[] = "google.rpc.ErrorInfo";
    struct rpcrt__fields rest = {details, details};
    struct rpcrt__fields reason = {details, details};
    struct rpcrt__wire_field field;

    if (size > 0) {
        rest.end += size;
    }
    while (rest.at < rest.end && rpcrt__fields_next(&rest, &field)) {
        struct rpcrt__fields url;

        if (!rpcrt__field_is(&field, 3)) { /* google.rpc.Status.details */
            continue;
        }
        url = rpcrt__fields_last(field.bytes, 1);
        if ((size_t)(url.end - url.at) >= sizeof type - 1 &&
            memcmp(url.end - (sizeof type - 1), type, sizeof type - 1) == 0) {
            reason = rpcrt__fields_last(rpcrt__fields_last(field.bytes, 2), 1);
        }
    }
    return reason;
}
