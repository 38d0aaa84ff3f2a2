/*
 * Building the request of a Connect call.
 */
#include "http/client/connect.h"

#include "http/client/json.h"
#include "http/client/http_link.h"
#include "http/text.h"

void
http_connect_init(struct http_connect *connect, struct http_link *link,
                  const struct http_command *command)
{
    *connect = (struct http_connect){
        .link = link,
        .call = command->call,
        .json = link->json,
        .client_streams = (command->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0,
        .server_streams = (command->flags & RPCRT_METHOD_SERVER_STREAMING) != 0,
        .compresses = http_request_compresses(&command->open),
        .window = link->stream_window};
}

void
http_connect_fini(struct http_connect *connect)
{
    http_fields_free(&connect->fields);
    http_buffer_free(&connect->body);
}

const char *
http_connect_type(const struct http_connect *connect)
{
    static const char *const types[2][2] = {
        {"application/proto", "application/json"},
        {"application/connect+proto", "application/connect+json"}};

    return types[http_connect_is_stream(connect)][connect->json];
}

bool
http_connect_headers(const struct http_connect *connect,
                     const struct rpcrt__call_open *open,
                     struct http_fields *fields)
{
    bool streams = http_connect_is_stream(connect);
    char scratch[HTTP_DIGITS_SIZE];

    return http_fields_set(fields, "connect-protocol-version", "1") &&
           (open->timeout_ms == 0 ||
            http_fields_set(fields, HTTP_CONNECT_TIMEOUT,
                            http_digits(open->timeout_ms, 0, scratch))) &&
           (!connect->compresses ||
            (http_fields_set(fields,
                             streams ? "connect-content-encoding"
                                     : "content-encoding",
                             "gzip") &&
             http_fields_set(fields,
                             streams ? "connect-accept-encoding"
                                     : "accept-encoding",
                             "gzip")));
}

static enum rpcrt_code
add_as(const struct http_connect *connect, struct http_buffer *message,
       struct http_buffer *out, struct rpcrt__error *ret_error)
{
    bool added = http_connect_is_stream(connect)
                     ? http_link_envelope(connect->link, message,
                                          connect->compresses, out)
                 : connect->compresses
                     ? http_link_compress(connect->link, message, out)
                     : http_buffer_add(out, http_buffer_at(message),
                                       http_buffer_size(message));

    return added ? RPCRT_OK
                 : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                    "no memory for the request");
}

/* Append a request as JSON. Fails with CANCELLED if the call has ended. */
static enum rpcrt_code
add_json(const struct http_connect *connect, const struct http_buffer *message,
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
    code = http_json_add(method->request, method->file, link->json_hooks,
                         link->arena_size_max, message, out, ret_error);
    link->events.unpin_method(link->arg);
    return code;
}

enum rpcrt_code
http_connect_add(struct http_connect *connect, struct http_buffer *message,
                 struct http_buffer *out, struct rpcrt__error *ret_error)
{
    /* Without an envelope or compression, the JSON text is the body itself. */
    bool is_bare = !http_connect_is_stream(connect) && !connect->compresses;
    struct http_buffer json = {.bytes = NULL};
    enum rpcrt_code code;

    if (!connect->json) {
        return add_as(connect, message, out, ret_error);
    }
    code = add_json(connect, message, is_bare ? out : &json, ret_error);
    if (code == RPCRT_OK && !is_bare) {
        code = add_as(connect, &json, out, ret_error);
    }
    http_buffer_free(&json);
    return code;
}
