/*
 * Writes the errors of REST routes: as JSON following Google's AIP-193, in the
 * program's own format, or as a binary google.rpc.Status.
 */
#include "http/rest/rest.h"

#include "http/format.h"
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

/* Append the details as a JSON array. */
static bool
add_details(struct http_buffer *json, const struct rpcrt_server *server,
            const struct rpcrt__status *status)
{
    struct rpcrt__fields details = details_of(status), any;
    bool added = http_add_text(json, "[");

    for (bool first = true;
         added && rpcrt__fields_find(&details, STATUS_DETAILS, &any);
         first = false) {
        added = (first || http_add_text(json, ",")) &&
                add_detail(json, server, any);
    }
    return added && http_add_text(json, "]");
}

static bool
add_googles(struct http_buffer *out, const struct rpcrt_http_error *error)
{
    char scratch[HTTP_DIGITS_SIZE];

    return http_add_text(out, "{\"error\":{\"code\":") &&
           http_add_text(out, http_digits(error->http_status, 0, scratch)) &&
           http_add_text(out, ",\"status\":\"") &&
           http_add_text(out, rpcrt_code_name(error->code)) &&
           http_add_text(out, "\",\"message\":") &&
           http_add_text(out, error->message_json) &&
           (strcmp(error->details_json, "[]") == 0 ||
            (http_add_text(out, ",\"details\":") &&
             http_add_text(out, error->details_json))) &&
           http_add_text(out, "}}");
}

/* -- the program's format -------------------------------------------------- */

struct rpcrt_http_error_body {
    struct http_buffer *out;
    bool failed;
};

void
rpcrt_http_error_format(struct rpcrt_http_error_body *body, const char *format,
                        ...)
{
    struct http_buffer *out = body->out;
    size_t start = http_buffer_size(out);
    va_list args;

    va_start(args, format);
    body->failed = body->failed || !http_add_formatted(out, format, args);
    va_end(args);
    /* JSON can have a line break only where a space means the same. */
    for (size_t i = out->from + start; i < out->to; i++) {
        if (out->bytes[i] == '\r' || out->bytes[i] == '\n') {
            out->bytes[i] = ' ';
        }
    }
}

enum rpcrt_code
rpcrt_http_set_error_writer(struct rpcrt_server *server,
                            rpcrt_http_error_fn *fn, void *arg)
{
    struct http_settings *settings = http_settings_find(server);

    if (settings == NULL || settings->opened) {
        return http_settings_fail(RPCRT_FAILED_PRECONDITION,
                                  "set the error format after "
                                  "rpcrt_http_enable(), and before you listen");
    }
    settings->error_fn = fn;
    settings->error_arg = arg;
    return RPCRT_OK;
}

/* -- choosing the format --------------------------------------------------- */

static bool
add_json(struct http_buffer *out, const struct http_settings *settings,
         const struct rpcrt_http_error *error)
{
    struct rpcrt_http_error_body body = {.out = out};
    size_t size = http_buffer_size(out);

    if (settings->error_fn != NULL) {
        settings->error_fn(settings->error_arg, error, &body);
    }
    return !body.failed &&
           (http_buffer_size(out) > size || add_googles(out, error));
}

bool
http_rest_add_error(struct http_buffer *out,
                    const struct http_exchange *exchange,
                    const struct rpcrt__status *status, unsigned http_status)
{
    const struct http_settings *settings = exchange->conn->port->settings;
    struct http_buffer message = {}, details = {};
    bool added;

    if ((exchange->parsed.route & RPCRT__JSON_BINARY) != 0) {
        return add_binary(out, status);
    }
    added = http_add_json_string(&message, status->text, status->text_size) &&
            http_buffer_add(&message, "", 1) &&
            add_details(&details, settings->server, status) &&
            http_buffer_add(&details, "", 1) &&
            add_json(out, settings,
                     &(struct rpcrt_http_error){
                         .code = (enum rpcrt_code)status->code,
                         .http_status = http_status,
                         .message_json = (const char *)message.bytes,
                         .details_json = (const char *)details.bytes});
    http_buffer_free(&message);
    http_buffer_free(&details);
    return added;
}
