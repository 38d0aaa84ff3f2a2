/*
 * Writes the errors of REST routes: as JSON following Google's AIP-193, or as a
 * binary google.rpc.Status.
 */
#include "http/rest/rest.h"

#include "http/server/error_details.h"
#include "http/text.h"
#include "wire/call.h"

/* Field numbers of google.rpc.Status and google.protobuf.Any. */
enum { STATUS_CODE = 1, STATUS_MESSAGE = 2, STATUS_DETAILS = 3 };
enum { ANY_URL = 1, ANY_VALUE = 2 };

static struct rpcrt__fields
details_of(const struct rpcrt__status *status)
{
    struct rpcrt__fields details = {status->details, status->details};

    if (status->details_size > 0) {
        details.end += status->details_size;
    }
    return details;
}

/* Append an error detail as a JSON Any. A detail of an unknown type has its
 * bytes in "value", as base64. */
static bool
add_detail(struct http_buffer *json, const struct rpcrt_server *server,
           struct rpcrt__fields any)
{
    struct rpcrt__fields url = rpcrt__fields_last(any, ANY_URL);
    struct rpcrt__fields value = rpcrt__fields_last(any, ANY_VALUE);
    size_t size = http_buffer_size(json);

    if (!http_debug_add_any(json, server, url, value)) {
        return false;
    }
    return http_buffer_size(json) > size ||
           (http_add_text(json, "{\"@type\":") &&
            http_add_json_string(json, url.at, (size_t)(url.end - url.at)) &&
            http_add_text(json, ",\"value\":\"") &&
            http_add_base64(json, value.at, (size_t)(value.end - value.at),
                            true) &&
            http_add_text(json, "\"}"));
}

static bool
add_bytes_field(struct http_buffer *out, unsigned number, const uint8_t *bytes,
                size_t size)
{
    uint8_t head[16];

    return http_buffer_add(
               out, head,
               (size_t)(rpcrt__put_bytes_header(head, number, size) - head)) &&
           http_buffer_add(out, bytes, size);
}

static bool
add_binary(struct http_buffer *out, const struct rpcrt__status *status)
{
    struct rpcrt__fields details = details_of(status), any;
    uint8_t code[16];
    bool added =
        http_buffer_add(
            out, code,
            (size_t)(rpcrt__put_varint_field(code, STATUS_CODE, status->code) -
                     code)) &&
        add_bytes_field(out, STATUS_MESSAGE, status->text, status->text_size);

    while (added && rpcrt__fields_find(&details, STATUS_DETAILS, &any)) {
        added = add_bytes_field(out, STATUS_DETAILS, any.at,
                                (size_t)(any.end - any.at));
    }
    return added;
}

bool
http_rest_add_error(struct http_buffer *out,
                    const struct http_exchange *exchange,
                    const struct rpcrt__status *status, unsigned http_status)
{
    struct rpcrt__fields details = details_of(status), any;
    char scratch[HTTP_DIGITS_SIZE];
    bool first = true;
    bool added;

    if ((exchange->parsed.route & RPCRT__JSON_BINARY) != 0) {
        return add_binary(out, status);
    }
    added =
        http_add_text(out, "{\"error\":{\"code\":") &&
        http_add_text(out, http_digits(http_status, 0, scratch)) &&
        http_add_text(out, ",\"status\":\"") &&
        http_add_text(out, rpcrt_code_name((enum rpcrt_code)status->code)) &&
        http_add_text(out, "\",\"message\":") &&
        http_add_json_string(out, status->text, status->text_size);
    for (; added && rpcrt__fields_find(&details, STATUS_DETAILS, &any);
         first = false) {
        added = http_add_text(out, first ? ",\"details\":[" : ",") &&
                add_detail(out, exchange->conn->port->settings->server, any);
    }
    return added && http_add_text(out, first ? "}}" : "]}}");
}
