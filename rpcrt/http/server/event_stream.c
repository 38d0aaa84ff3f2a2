/*
 * A route's stream as server-sent events (WHATWG HTML, 9.2).
 *
 * An EventSource reconnects after every response, and would run the call again.
 * So the last event has the id "end", and a request that returns this id gets 204.
 */
#include "http/server/exchange.h"

#include "core/clock.h"
#include "http/text.h"
#include <string.h>

#define END_ID "end"
/* A comment may be late by this fraction of `keepalive_ms`. Many streams then share
 * one pass of the loop over its connections. */
#define LATE_SHARE 16u

bool
http_events_have_ended(const struct http_exchange *exchange)
{
    const char *id = http_fields_get(&exchange->request, "last-event-id");

    return id != NULL && strcmp(id, END_ID) == 0;
}

bool
http_events_stop_client(struct http_exchange *exchange)
{
    exchange->ignored = true;
    return http_fields_set(&exchange->head, "cache-control", "no-store") &&
           http_respond_plain(exchange, 204, NULL, NULL, 0);
}

void
http_events_restart_timer(struct http_exchange *exchange)
{
    const struct http_inbound *conn = exchange->conn;
    uint64_t silence_ns = conn->port->keepalive_ms * RPCRT__MS;
    uint64_t step_ns = silence_ns / LATE_SHARE;

    exchange->comment_ns =
        ((rpcrt__now_ns() + silence_ns) / step_ns + 1) * step_ns;
    http_loop_tick_by(conn->base.loop, exchange->comment_ns);
}

static bool
set_default(struct http_fields *head, const char *name, const char *value)
{
    return http_fields_get(head, name) != NULL ||
           http_fields_set(head, name, value);
}

/* nginx needs x-accel-buffering. For Caddy, the content type is enough. */
bool
http_events_add_headers(struct http_exchange *exchange)
{
    return set_default(&exchange->head, "x-accel-buffering", "no") &&
           set_default(&exchange->head, "cache-control", "no-store");
}

/* A reply is JSON on one line. */
bool
http_events_put(struct http_exchange *exchange, const struct rpcrt__data *data)
{
    struct http_buffer *out = &exchange->out;

    if (data->starts) {
        exchange->message_left = data->message_size;
    }
    exchange->message_left -= data->size;
    http_events_restart_timer(exchange);
    return (!data->starts || http_add_text(out, "data: ")) &&
           http_buffer_add(out, data->bytes, data->size) &&
           (exchange->message_left > 0 || http_add_text(out, "\n\n"));
}

/* Return true if the call has ended because the server is leaving. The client
 * should then reconnect. */
static bool
is_drained(const struct http_exchange *exchange,
           const struct rpcrt__status *status)
{
    return status->code == RPCRT_UNAVAILABLE &&
           atomic_load(&exchange->conn->port->settings->shutting_down);
}

bool
http_events_put_last(struct http_exchange *exchange,
                     const struct rpcrt__status *status, unsigned http_status)
{
    struct http_buffer *out = &exchange->out;

    if (!is_drained(exchange, status) &&
        !http_add_text(out, "id: " END_ID "\n")) {
        return false;
    }
    if (status->code == RPCRT_OK) {
        /* OpenAI's SDK would take any other data for a reply. */
        return http_add_text(out, "event: end\ndata: [DONE]\n\n");
    }
    /* An error is one line too, even in the program's format. */
    return http_add_text(out, "event: error\ndata: ") &&
           exchange->parsed.hooks->add_error(out, exchange, status,
                                             http_status) &&
           http_add_text(out, "\n\n");
}
