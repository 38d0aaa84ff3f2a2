/*
 * The body of a download, which is a route's stream of HttpBody: checks it
 * against the length that its handler has stated, and leaves it out for HEAD.
 *
 * A client takes a response for complete as soon as it has the stated length. So
 * the last byte waits until the call has succeeded.
 */
#include "http/server/exchange.h"

/* Cancel the call if it still runs, and end the response with `code`. */
static bool
end_early(struct http_exchange *exchange, enum rpcrt_code code,
          const char *text)
{
    const struct rpcrt__status status = http_own_status(code, text);

    http_exchange_cancel_call(exchange, code, text);
    return http_respond_status(exchange, &status);
}

static bool
fail_length(struct http_exchange *exchange)
{
    static const char text[] =
        "the size of a download differs from its content-length";

    http_headers_warn_once(exchange, text);
    return end_early(exchange, RPCRT_INTERNAL, text);
}

bool
http_download_put(struct http_exchange *exchange, const uint8_t *bytes,
                  size_t size)
{
    struct http_download *download = &exchange->download;

    if (exchange->parsed.head) {
        return end_early(exchange, RPCRT_OK, "");
    }
    if (download->length > 0 && size > 0) {
        if (size > download->length - download->size) {
            return fail_length(exchange);
        }
        download->size += size;
        if (download->size == download->length) {
            download->last_byte = bytes[--size];
        }
    }
    return (size == 0 || http_buffer_add(&exchange->out, bytes, size)) &&
           exchange->conn->version->on_output(exchange);
}

bool
http_download_complete(struct http_exchange *exchange,
                       const struct rpcrt__status *status)
{
    const struct http_download *download = &exchange->download;

    if (download->size < download->length) {
        return fail_length(exchange);
    }
    return http_buffer_add(&exchange->out, &download->last_byte, 1) &&
           http_respond_status(exchange, status);
}
