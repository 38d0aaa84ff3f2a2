#include "http/server/connect_json.h"

#include "http/server/error_details.h"
#include "http/text.h"
#include <string.h>

/* Append one google.protobuf.Any to the "details" array of a Connect error. */
static bool
add_detail(struct http_buffer *json, const struct rpcrt_server *server,
           struct rpcrt__fields any, bool first)
{
    static const char prefix[] = "type.googleapis.com/";
    struct rpcrt__fields type = {NULL, NULL};
    struct rpcrt__fields value = {NULL, NULL};
    struct rpcrt__wire_field field;

    while (any.at < any.end && rpcrt__fields_next(&any, &field)) {
        type = rpcrt__field_is(&field, 1) ? field.bytes : type;
        value = rpcrt__field_is(&field, 2) ? field.bytes : value;
    }
    if ((size_t)(type.end - type.at) >= sizeof prefix - 1 &&
        memcmp(type.at, prefix, sizeof prefix - 1) == 0) {
        type.at += sizeof prefix - 1;
    }
    return http_add_text(json,
                         first ? ",\"details\":[{\"type\":" : ",{\"type\":") &&
           http_add_json_string(json, type.at, (size_t)(type.end - type.at)) &&
           http_add_text(json, ",\"value\":\"") &&
           http_add_base64(json, value.at, (size_t)(value.end - value.at),
                           false) &&
           http_add_text(json, "\"") &&
           http_debug_add(json, server, type, value) &&
           http_add_text(json, "}");
}

bool
http_connect_add_error(struct http_buffer *json,
                       const struct http_exchange *exchange,
                       const struct rpcrt__status *status)
{
    const struct rpcrt_server *server = exchange->conn->port->settings->server;
    struct rpcrt__fields details = {status->details, status->details};
    struct rpcrt__wire_field field;
    bool first = true;

    if (!http_add_text(json, "{\"code\":\"") ||
        !http_add_text(json, http_code_name((enum rpcrt_code)status->code)) ||
        !http_add_text(json, "\"")) {
        return false;
    }
    if (status->text_size > 0 &&
        (!http_add_text(json, ",\"message\":") ||
         !http_add_json_string(json, status->text, status->text_size))) {
        return false;
    }
    if (status->details_size > 0) {
        details.end += status->details_size;
    }
    while (details.at < details.end && rpcrt__fields_next(&details, &field)) {
        if (rpcrt__field_is(&field, 3)) {
            if (!add_detail(json, server, field.bytes, first)) {
                return false;
            }
            first = false;
        }
    }
    return http_add_text(json, first ? "}" : "]}");
}

bool
http_connect_add_metadata(struct http_buffer *json,
                          const struct http_fields *fields)
{
    bool added = true;

    for (size_t i = 0; added && i < fields->n; i++) {
        const char *name = http_field_name(fields, i);

        if (i > 0 && strcmp(name, http_field_name(fields, i - 1)) == 0) {
            added = http_add_text(json, ",");
        } else {
            added = http_add_text(json, i == 0 ? "\"metadata\":{" : "],") &&
                    http_add_json_string(json, (const uint8_t *)name,
                                         fields->list[i].name_size) &&
                    http_add_text(json, ":[");
        }
        added = added && http_add_json_string(
                             json, (const uint8_t *)http_field_value(fields, i),
                             fields->list[i].value_size);
    }
    return added && (fields->n == 0 || http_add_text(json, "]}"));
}
