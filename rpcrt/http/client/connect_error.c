/*
 * The status of a failed Connect call, from Connect's error JSON or from the
 * response of a gateway or proxy.
 */
#include "http/connect.pb-c.h"
#include "http/connect.rpc.h"
#include "text/truncate.h"
#include "http/client/json.h"
#include "http/client/http_link.h"
#include "http/text.h"
#include "wire/protobuf/fields.h"
#include <stdio.h>
#include <string.h>

/* -- details --------------------------------------------------------------- */

/* Append a length-delimited protobuf field: its tag, its size and its bytes.
 * Returns false if out of memory. */
static bool
add_field(struct http_buffer *out, uint8_t number, const void *bytes,
          size_t size)
{
    uint8_t head[11];
    size_t n = (size_t)(rpcrt__put_bytes_header(head, number, size) - head);

    return http_buffer_add(out, head, n) && http_buffer_add(out, bytes, size);
}

static const Google__Protobuf__Struct *
object_of(const Google__Protobuf__Value *value)
{
    return value != NULL && value->kind_case ==
                                GOOGLE__PROTOBUF__VALUE__KIND_STRUCT_VALUE
               ? value->struct_value
               : NULL;
}

/* Append the string member `name` of a JSON object as protobuf field `number`,
 * if the object has it. Returns false if out of memory. */
static bool
add_text(struct http_buffer *out, uint8_t number,
         const Google__Protobuf__Struct *object, const char *name)
{
    for (size_t i = 0; i < object->n_fields; i++) {
        const Google__Protobuf__Value *value = object->fields[i]->value;

        if (strcmp(object->fields[i]->key, name) == 0 && value != NULL &&
            value->kind_case == GOOGLE__PROTOBUF__VALUE__KIND_STRING_VALUE) {
            return add_field(out, number, value->string_value,
                             strlen(value->string_value));
        }
    }
    return true;
}

/* Append the encoded value of an error detail. Hand-written servers may send an
 * ErrorInfo only in `debug`, so build the value from there if it is missing.
 * Returns false if out of memory. */
static bool
add_value(struct http_buffer *out, const Http__ConnectDetail *detail)
{
    const Google__Protobuf__Struct *object = object_of(detail->debug);

    if (detail->value.len > 0 || object == NULL ||
        strcmp(detail->type, "google.rpc.ErrorInfo") != 0) {
        return http_buffer_add(out, detail->value.data, detail->value.len);
    }
    return add_text(out, 1, object, "reason") &&
           add_text(out, 2, object, "domain");
}

/* Append a Connect error and its details, encoded as a google.rpc.Status.
 * Returns false if out of memory. */
static bool
add_details(struct http_buffer *out, uint8_t code,
            const Http__ConnectError *error)
{
    const uint8_t head[] = {1 << 3, code};
    bool added = http_buffer_add(out, head, sizeof head) &&
                 add_field(out, 2, error->message, strlen(error->message));

    for (size_t i = 0; added && i < error->n_details; i++) {
        const Http__ConnectDetail *detail = error->details[i];
        struct http_buffer url = {.bytes = NULL};
        struct http_buffer any = {.bytes = NULL};
        struct http_buffer value = {.bytes = NULL};

        added =
            http_add_text(&url, "type.googleapis.com/") &&
            http_add_text(&url, detail->type) &&
            add_field(&any, 1, http_buffer_at(&url), http_buffer_size(&url)) &&
            add_value(&value, detail) &&
            add_field(&any, 2, http_buffer_at(&value),
                      http_buffer_size(&value)) &&
            add_field(out, 3, http_buffer_at(&any), http_buffer_size(&any));
        http_buffer_free(&url);
        http_buffer_free(&any);
        http_buffer_free(&value);
    }
    return added;
}

/* -- Connect's errors ------------------------------------------------------ */

static bool
has_code(const Http__ConnectError *error)
{
    return http_name_code(error->code) != RPCRT_UNKNOWN ||
           strcmp(error->code, "unknown") == 0;
}

void
http_connect_error(struct http_connect *connect,
                   const Http__ConnectError *error,
                   const struct http_fields *trailers)
{
    bool known = has_code(error); /* false for a gateway's error */
    struct rpcrt__status status = {
        .code = (uint8_t)(known ? http_name_code(error->code)
                                : http_status_code(connect->status)),
        .origin = known ? RPCRT_ORIGIN_HANDLER : RPCRT_ORIGIN_RUNTIME,
        .text = (const uint8_t *)error->message,
        .text_size = (uint32_t)strlen(error->message)};
    struct http_buffer details = {.bytes = NULL};

    if (error->n_details > 0 && add_details(&details, status.code, error)) {
        status.details = http_buffer_at(&details);
        status.details_size = (uint32_t)http_buffer_size(&details);
    }
    http_connect_end(connect, &status, trailers);
    http_buffer_free(&details);
}

/* -- gateways' errors ------------------------------------------------------ */

/* Find the human-readable message in a JSON error that isn't Connect's, or
 * return NULL. Gateways use "message", at the top level or inside "error".
 * OAuth and RFC 9457 have their own names. */
static const char *
find_text(const Google__Protobuf__Struct *object, unsigned depth)
{
    static const char *const names[] = {"message", "error_description",
                                        "detail", "error", "title"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        for (size_t j = 0; j < object->n_fields; j++) {
            const Google__Protobuf__Value *value = object->fields[j]->value;
            const char *text = NULL;

            if (value == NULL ||
                strcmp(object->fields[j]->key, names[i]) != 0) {
                continue;
            }
            if (value->kind_case ==
                GOOGLE__PROTOBUF__VALUE__KIND_STRING_VALUE) {
                text = value->string_value;
            } else if (value->kind_case ==
                           GOOGLE__PROTOBUF__VALUE__KIND_STRUCT_VALUE &&
                       depth > 0) {
                text = find_text(value->struct_value, depth - 1);
            }
            if (text != NULL && text[0] != '\0') {
                return text;
            }
        }
    }
    return NULL;
}

/* Describe a response in one line: its HTTP status, any redirect target, and
 * the start of its body. The target's query is left out, because it may hold a
 * secret. */
static void
quote(const struct http_connect *connect, char ret_text[RPCRT_TEXT_SIZE])
{
    const char *location = http_fields_get(&connect->fields, "location");
    size_t size = http_buffer_size(&connect->body);
    char redirect[128] = "";
    char body[200 + sizeof RPCRT__ELLIPSIS] = "";

    if (location != NULL) {
        int n = snprintf(redirect, sizeof redirect, " to %.*s",
                         (int)strcspn(location, "?#"), location);

        (void)rpcrt__text_fit(redirect, sizeof redirect, n);
    }
    if (size >= sizeof body) {
        memcpy(body, http_buffer_at(&connect->body), sizeof body);
        (void)rpcrt__text_truncate(body, sizeof body);
    } else if (size > 0) {
        memcpy(body, http_buffer_at(&connect->body), size);
    }
    (void)snprintf(ret_text, RPCRT_TEXT_SIZE, "HTTP status %u%s%s%s",
                   connect->status, redirect, size > 0 ? ": " : "", body);
    for (char *c = ret_text; *c != '\0'; c++) {
        *c = (char)(*c == '\n' || *c == '\r' || *c == '\t' ? ' ' : *c);
    }
}

static void
fail_from_gateway(struct http_connect *connect)
{
    char text[RPCRT_TEXT_SIZE];
    struct http_budget budget;
    struct rpcrt__error why;
    ProtobufCMessage *message = http_json_read(
        &budget, &google__protobuf__struct__descriptor, &http_connect_proto,
        http_buffer_at(&connect->body), http_buffer_size(&connect->body), &why);
    const char *found =
        message == NULL ? NULL : find_text((const void *)message, 1);

    if (found == NULL) {
        quote(connect, text);
        http_link_hint_authority(connect->link, connect->status, text);
    }
    http_connect_abort(connect, http_status_code(connect->status), false,
                       found != NULL ? found : text);
    http_budget_free(&budget);
}

/* Return true if the server rejects the call's content type, and accepts that of the
 * other kind of call. Connect has one type for unary calls, and one for streams. */
static bool
wants_other_kind(const struct http_connect *connect)
{
    const char *types = http_fields_get(&connect->fields, "accept-post");
    bool streams;
    bool unary;

    if (connect->status != 415 || types == NULL) {
        return false;
    }
    streams = strstr(types, "application/connect+") != NULL;
    unary = strstr(types, "application/proto") != NULL;
    return streams != unary && streams != http_connect_is_stream(connect);
}

/* Fail a call with the code that gRPC and the native protocol give. */
static void
fail_as_other_kind(struct http_connect *connect,
                   const struct http_fields *trailers)
{
    const struct http_link *link = connect->link;
    const struct rpcrt_method *method =
        link->events.pin_method(link->arg, connect->call);
    struct rpcrt__status status;
    struct rpcrt__error why;

    if (method == NULL) {
        return; /* the call has ended */
    }
    (void)rpcrt__error_set(
        &why, RPCRT_UNIMPLEMENTED, "%s streams only in the %s's .proto",
        method->path, http_connect_is_stream(connect) ? "client" : "server");
    link->events.unpin_method(link->arg);
    status = http_own_status(why.code, why.text);
    http_connect_end(connect, &status, trailers);
}

void
http_connect_fail(struct http_connect *connect,
                  const struct http_fields *trailers)
{
    struct http_budget budget;
    struct rpcrt__error why;
    ProtobufCMessage *message = http_json_read(
        &budget, &http__connect_error__descriptor, &http_connect_proto,
        http_buffer_at(&connect->body), http_buffer_size(&connect->body), &why);
    const Http__ConnectError *error = (const void *)message;

    if (wants_other_kind(connect)) {
        fail_as_other_kind(connect, trailers);
    } else if (error != NULL &&
               (has_code(error) || error->message[0] != '\0')) {
        http_connect_error(connect, error, trailers);
    } else {
        fail_from_gateway(connect);
    }
    http_budget_free(&budget);
}
