/*
 * Parsing the response of a Connect call, and delivering it to the channel.
 */
#include "core/alloc.h"
#include "core/ascii.h"
#include "http/connect.pb-c.h"
#include "http/connect.rpc.h"
#include "http/client/json.h"
#include "http/client/http_link.h"
#include "http/content_type.h"
#include "http/text.h"
#include "text/phrases.h"
#include "wire/flow.h"
#include <stdio.h>
#include <string.h>

/* A bare response body, or a stream's message, may be this many times
 * `reply_size_max`, because JSON is longer than binary protobuf. */
#define BODY_FACTOR 4u

/* -- ending a call --------------------------------------------------------- */

static void
deliver_status(const struct http_connect *connect, struct rpcrt__status *status)
{
    status->call = connect->call;
    status->retry_after_ms =
        http_response_retry_after_ms(connect->status, &connect->fields);
    http_link_status(connect->link, status);
}

void
http_connect_abort(struct http_connect *connect, enum rpcrt_code code,
                   bool refused, const char *text)
{
    struct rpcrt__status status = http_own_status(code, text);

    status.refused = refused;
    connect->aborted = true;
    deliver_status(connect, &status);
}

/* rpcrt servers add trailers that mark runtime errors and calls that weren't
 * executed. */
void
http_connect_end(struct http_connect *connect, struct rpcrt__status *status,
                 const struct http_fields *trailers)
{
    struct http_buffer metadata = {.bytes = NULL};

    http_link_metadata(connect->link, trailers, &metadata, &status->n_metadata);
    status->metadata = http_buffer_at(&metadata);
    status->metadata_size = (uint32_t)http_buffer_size(&metadata);
    if (http_fields_get(trailers, HTTP_BY_RUNTIME) != NULL) {
        status->origin = RPCRT_ORIGIN_RUNTIME;
    }
    status->refused = http_fields_get(trailers, HTTP_NOT_EXECUTED) != NULL;
    deliver_status(connect, status);
    http_buffer_free(&metadata);
}

/* -- gzip ------------------------------------------------------------------ */

/* Decompress a message or a whole body into `out`. Fails with INTERNAL if
 * `encoding` isn't gzip or the data is damaged, or with RESOURCE_EXHAUSTED. */
static enum rpcrt_code
decompress(const struct http_connect *connect, const char *encoding,
           const uint8_t *bytes, size_t size, struct http_buffer *out,
           struct rpcrt__error *ret_error)
{
    size_t max = BODY_FACTOR * (size_t)connect->link->reply_size_max;
    struct http_gzip *gzip;
    enum rpcrt_code code;
    bool compressed;

    if (encoding == NULL ||
        !http_coding_read(encoding, strlen(encoding), &compressed) ||
        !compressed) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "a message in a form that was not asked for%s"
                                "%.40s",
                                encoding != NULL ? ": " : "",
                                encoding != NULL ? encoding : "");
    }
    gzip = http_gzip_new(false);
    if (gzip == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "no memory to unpack a message");
    }
    code = http_gzip_decompress(gzip, bytes, size, max, out, ret_error);
    if (code == RPCRT_INVALID_ARGUMENT ||
        (code == RPCRT_OK && !http_gzip_ended(gzip))) {
        code = rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "a packed message that is damaged");
    }
    http_gzip_free(gzip);
    return code;
}

/* Decompress the body if it has a content-encoding. On failure, ends the call
 * and returns false, unless this is an error response, for which the HTTP
 * status is enough. */
static bool
decompress_body(struct http_connect *connect)
{
    const char *encoding =
        http_fields_get(&connect->fields, "content-encoding");
    struct http_buffer plain = {.bytes = NULL};
    struct rpcrt__error why;
    bool ok;

    if (encoding == NULL || rpcrt__ascii_same(encoding, "identity")) {
        return true;
    }
    ok = decompress(connect, encoding, http_buffer_at(&connect->body),
                    http_buffer_size(&connect->body), &plain, &why) == RPCRT_OK;
    http_buffer_free(&connect->body);
    connect->body = plain;
    if (!ok && connect->status == 200) {
        http_connect_abort(connect, why.code, false, why.text);
        return false;
    }
    return true;
}

/* -- unary calls ----------------------------------------------------------- */

/* Split a unary response's fields into headers and trailers, which have the
 * prefix "trailer-". Returns false if out of memory. */
static bool
split(const struct http_fields *all, struct http_fields *ret_headers,
      struct http_fields *ret_trailers)
{
    static const char prefix[] = "trailer-";
    bool added = true;

    for (size_t i = 0; added && i < all->n; i++) {
        const char *name = http_field_name(all, i);
        bool late = strncmp(name, prefix, sizeof prefix - 1) == 0;
        /* rpcrt's status markers, such as HTTP_BY_RUNTIME, also count as
         * trailers. */
        bool mark = strncmp(name, "rpcrt-", 6) == 0;
        size_t skip = late ? sizeof prefix - 1 : 0;

        added =
            http_fields_add(late || mark ? ret_trailers : ret_headers,
                            name + skip, all->list[i].name_size - skip,
                            http_field_value(all, i), all->list[i].value_size);
    }
    return added;
}

/* Check that a reply, or with `ends` a successful end, is allowed now: a server
 * that doesn't stream must send exactly one reply. Otherwise end the call and
 * return false. */
static bool
check_count(struct http_connect *connect, bool ends)
{
    struct rpcrt__status status;

    if (connect->server_streams || connect->n_replies == (ends ? 1 : 0)) {
        return true;
    }
    status = http_wrong_count_status(connect->n_replies);
    connect->aborted = true;
    deliver_status(connect, &status);
    return false;
}

static void
forward_reply(struct http_connect *connect, const uint8_t *bytes, uint32_t size)
{
    const struct http_piece piece = {
        .starts = true, .ends = true, .size = size, .bytes = bytes, .n = size};

    connect->n_replies++;
    connect->window -= (int64_t)size + RPCRT__MESSAGE_COST;
    http_link_data(connect->link, connect->call, &piece);
}

/* Convert a reply from JSON. Fails with CANCELLED if the call has ended. */
static enum rpcrt_code
pack_json(const struct http_connect *connect, const uint8_t *text, size_t size,
          struct http_buffer *out, struct rpcrt__error *ret_error)
{
    const struct http_link *link = connect->link;
    const struct rpcrt_method *method =
        link->events.pin_method(link->arg, connect->call);
    enum rpcrt_code code;

    if (method == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_CANCELLED,
                                "the call has ended");
    }
    code = http_json_pack(method->reply, method->file, link->json_hooks,
                          link->arena_size_max, link->replace_zeros, text, size,
                          link->reply_size_max, out, ret_error);
    link->events.unpin_method(link->arg);
    return code;
}

/* Deliver a reply to the channel, converting it from JSON if necessary. If the
 * reply is invalid, too large or unexpected, ends the call and returns
 * false. */
static bool
deliver_reply(struct http_connect *connect, const uint8_t *body, size_t size)
{
    size_t max = connect->link->reply_size_max;
    struct rpcrt__error why;
    struct http_buffer packed = {.bytes = NULL};

    if (!check_count(connect, false)) {
        return false;
    }
    if (!connect->json && size <= max) {
        forward_reply(connect, body, (uint32_t)size);
        return true;
    }
    if (!connect->json) {
        (void)rpcrt__error_set(&why, RPCRT_RESOURCE_EXHAUSTED,
                               "a reply of %zu bytes" RPCRT__SAYS_CLIENT_TAKES
                               "%zu "
                               "(message_size_max)",
                               size, max);
    } else if (pack_json(connect, body, size, &packed, &why) == RPCRT_OK) {
        forward_reply(connect, http_buffer_at(&packed),
                      (uint32_t)http_buffer_size(&packed));
        http_buffer_free(&packed);
        return true;
    }
    http_connect_abort(connect, why.code, false, why.text);
    return false;
}

/* Deliver a complete response that has no envelopes, which ends the call. This
 * is a unary call's response, or an HTTP error for a stream. */
static void
deliver_single(struct http_connect *connect)
{
    static const struct http_fields none = {.n = 0};
    struct rpcrt__status ok = {.code = RPCRT_OK};
    struct http_fields headers = none;
    struct http_fields trailers = none;

    if (!split(&connect->fields, &headers, &trailers)) {
        http_connect_abort(connect, RPCRT_RESOURCE_EXHAUSTED, false,
                           "no memory for the headers of the answer");
        http_fields_free(&headers);
        http_fields_free(&trailers);
        return;
    }
    http_link_headers(connect->link, connect->call, &headers);
    if (!decompress_body(connect)) {
        /* decompress_body() has ended the call. */
    } else if (connect->status != 200) {
        http_connect_fail(connect, &trailers);
    } else if (deliver_reply(connect, http_buffer_at(&connect->body),
                             http_buffer_size(&connect->body))) {
        http_connect_end(connect, &ok, &trailers);
    }
    http_fields_free(&headers);
    http_fields_free(&trailers);
}

/* -- streams --------------------------------------------------------------- */

static bool
add_trailers(const Http__ConnectEnd *end, struct http_fields *fields)
{
    bool added = true;

    for (size_t i = 0; i < end->n_metadata; i++) {
        const Google__Protobuf__ListValue *list = end->metadata[i]->value;

        for (size_t j = 0; added && list != NULL && j < list->n_values; j++) {
            const char *value =
                list->values[j]->kind_case ==
                        GOOGLE__PROTOBUF__VALUE__KIND_STRING_VALUE
                    ? list->values[j]->string_value
                    : "";
            struct http_buffer name = {.bytes = NULL};
            struct http_buffer text = {.bytes = NULL};

            added = http_add_text(&name, end->metadata[i]->key) &&
                    http_add_text(&text, value) &&
                    http_fields_add_buffers(fields, &name, &text);
            http_buffer_free(&name);
            http_buffer_free(&text);
        }
    }
    return added;
}

/* End the call with the status and trailers in a stream's end-of-stream
 * message. */
static void
deliver_end(struct http_connect *connect, const uint8_t *text, size_t size)
{
    struct rpcrt__status ok = {.code = RPCRT_OK};
    struct http_fields trailers = {.n = 0};
    struct http_budget budget;
    struct rpcrt__error why;
    ProtobufCMessage *message =
        http_json_read(&budget, &http__connect_end__descriptor,
                       &http_connect_proto, text, size, &why);
    const Http__ConnectEnd *end = (const void *)message;

    if (end == NULL) {
        http_connect_abort(connect, why.code, false, why.text);
        return;
    }
    if (!add_trailers(end, &trailers)) {
        http_connect_abort(connect, RPCRT_RESOURCE_EXHAUSTED, false,
                           HTTP_TOO_MANY_FIELDS);
    } else if (end->error != NULL) {
        http_connect_error(connect, end->error, &trailers);
    } else if (check_count(connect, true)) {
        http_connect_end(connect, &ok, &trailers);
    }
    http_fields_free(&trailers);
    http_budget_free(&budget);
}

/* Decompress and deliver one complete message of a stream. Returns false if the
 * call has ended. */
static bool
deliver_message(struct http_connect *connect, unsigned flags,
                const uint8_t *bytes, size_t size)
{
    unsigned form = flags & ~HTTP_ENVELOPE_END;
    const char *encoding =
        form == HTTP_ENVELOPE_COMPRESSED
            ? http_fields_get(&connect->fields, "connect-content-encoding")
            : NULL;
    struct http_buffer plain = {.bytes = NULL};
    struct rpcrt__error why;
    bool active = false;

    if (form != 0) {
        if (decompress(connect, encoding, bytes, size, &plain, &why) !=
            RPCRT_OK) {
            http_buffer_free(&plain);
            http_connect_abort(connect, why.code, false, why.text);
            return false;
        }
        bytes = http_buffer_at(&plain);
        size = http_buffer_size(&plain);
    }
    if ((flags & HTTP_ENVELOPE_END) != 0) {
        deliver_end(connect, bytes, size);
    } else {
        active = deliver_reply(connect, bytes, size);
    }
    http_buffer_free(&plain);
    return active;
}

/* End the call because its response is too large. Always returns false. */
static bool
too_large(struct http_connect *connect)
{
    char text[RPCRT_TEXT_SIZE];

    (void)snprintf(text, sizeof text,
                   "the response is too large for a reply of at most %zu bytes "
                   "(the channel's message_size_max)",
                   (size_t)connect->link->reply_size_max);
    http_connect_abort(connect, RPCRT_RESOURCE_EXHAUSTED, false, text);
    return false;
}

/* Deliver a stream's complete messages, as far as the channel's window allows.
 * Returns false if the call has ended. */
static bool
deliver_messages(struct http_connect *connect)
{
    size_t max = BODY_FACTOR * (size_t)connect->link->reply_size_max;

    while (http_buffer_size(&connect->body) >= HTTP_ENVELOPE_SIZE) {
        const uint8_t *at = http_buffer_at(&connect->body);
        size_t size = (size_t)at[1] << 24 | (size_t)at[2] << 16 |
                      (size_t)at[3] << 8 | at[4];
        bool ends = (at[0] & HTTP_ENVELOPE_END) != 0;

        if (size > max) {
            return too_large(connect);
        }
        if (http_buffer_size(&connect->body) < HTTP_ENVELOPE_SIZE + size) {
            break;
        }
        if (!ends && connect->server_streams && connect->window <= 0) {
            return true;
        }
        if (!deliver_message(connect, at[0], at + HTTP_ENVELOPE_SIZE, size)) {
            return false;
        }
        http_buffer_drop(&connect->body, HTTP_ENVELOPE_SIZE + size);
    }
    if (connect->response_complete) {
        http_connect_abort(connect, RPCRT_INTERNAL, false,
                           "the stream ended without saying how");
    }
    return !connect->response_complete;
}

/* -- the body -------------------------------------------------------------- */

/* Check that a response with status 200 has the expected content type, if any,
 * and so isn't a proxy's web page. Otherwise end the call and return false. */
static bool
check_type(struct http_connect *connect)
{
    const char *type = http_fields_get(&connect->fields, "content-type");
    const char *expected = http_connect_type(connect);
    size_t family =
        strcspn(expected, http_connect_is_stream(connect) ? "+" : "/");
    char text[RPCRT_TEXT_SIZE];

    if (type == NULL) {
        return true;
    }
    if (http_content_type_is(type, expected)) {
        if (!connect->json || http_content_type_is_utf8(type)) {
            return true;
        }
        (void)snprintf(text, sizeof text,
                       "the reply's " HTTP_NOT_UTF8 ": %.100s", type);
        http_connect_abort(connect, RPCRT_INTERNAL, false, text);
        return false;
    }
    (void)snprintf(text, sizeof text,
                   "the server does not speak Connect here: HTTP status 200, "
                   "content type %.100s in place of %s",
                   type, expected);
    /* A similar content type suggests a Connect server that replied in the
     * wrong format, which is INTERNAL. */
    http_connect_abort(connect,
                       rpcrt__ascii_same_n(type, expected, family + 1)
                           ? RPCRT_INTERNAL
                           : RPCRT_UNKNOWN,
                       false, text);
    return false;
}

/* Return true if the response body consists of enveloped messages. An HTTP
 * error has a bare body, even for a streaming call. */
static bool
is_stream(const struct http_connect *connect)
{
    return http_connect_is_stream(connect) && connect->status == 200;
}

bool
http_connect_receive(struct http_connect *connect, const void *bytes,
                     size_t size)
{
    if (!is_stream(connect) &&
        http_buffer_size(&connect->body) + size >
            BODY_FACTOR * (size_t)connect->link->reply_size_max) {
        connect->overflow = true;
    }
    return connect->overflow || http_buffer_add(&connect->body, bytes, size);
}

bool
http_connect_deliver(struct http_connect *connect)
{
    if (connect->overflow && connect->fields.n == HTTP_FIELDS_MAX) {
        http_connect_abort(connect, RPCRT_RESOURCE_EXHAUSTED, false,
                           HTTP_TOO_MANY_FIELDS);
        return false;
    }
    if (connect->overflow) {
        return too_large(connect);
    }
    if (connect->status == 200 && !connect->has_headers &&
        !check_type(connect)) {
        return false;
    }
    if (!is_stream(connect)) {
        if (connect->response_complete) {
            deliver_single(connect);
        }
        return !connect->response_complete;
    }
    if (!connect->has_headers) {
        connect->has_headers = true;
        http_link_headers(connect->link, connect->call, &connect->fields);
    }
    return deliver_messages(connect);
}
