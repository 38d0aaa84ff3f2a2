/*
 * HTTP's table: what a connection asks of it (client/protocol.h). The transport in
 * librpcrt-http has the framing and the flow control, so this passes it whole calls
 * and messages.
 */
#include "http/runtime/connection.h"

#include "client/calls/poll.h"
#include "client/calls/stream.h"
#include "core/random.h"

#include <string.h>

struct http_connection {
    struct rpcrt__connection base;
    const struct rpcrt__direct_transport *direct; /* all of `base.transport` */
};

static struct http_connection *
http_connection_of(struct rpcrt__connection *base)
{
    return RPCRT__ELEMENT(base, struct http_connection, base);
}

/* -- life cycle ------------------------------------------------------------ */

static enum rpcrt_code
init(struct rpcrt__connection *base, void *identity,
     struct rpcrt__error *ret_error)
{
    struct http_connection *connection = http_connection_of(base);
    const struct rpcrt_channel *channel = base->channel;
    const struct rpcrt__direct_options options = {
        .address = base->endpoint->address,
        .server_name = rpcrt__connection_server_name(base),
        .authority = channel->authority,
        .pass_cookies = channel->options.pass_cookies,
        .replace_zeros = channel->options.replace_zeros,
        .metadata_size_max = (uint32_t)channel->options.metadata_size_max,
        .reply_size_max = (uint32_t)channel->options.message_size_max,
        .stream_window = channel->options.stream_window,
        .json_hooks = channel->json_hooks,
        .arena_size_max = channel->options.arena_size_max};

    connection->direct =
        (const struct rpcrt__direct_transport *)base->transport;
    base->metadata_size_max = channel->options.metadata_size_max;
    base->lacks_watch =
        strncmp(options.address, "connect", strlen("connect")) == 0;
    return connection->direct->open(&options, identity,
                                    &rpcrt__http_client_events, base, ret_error,
                                    &base->link);
}

/* HTTP has no HELLO, so the limits are fixed. Its server doesn't identify its
 * instance either, so a random id keeps calls that must run only once from being
 * retried on a later connection, whose server may be too old to know
 * RPCRT_REPLAY_ONLY. */
static void
greet(struct rpcrt__connection *base)
{
    base->message_size_max = UINT32_MAX / 2;
    base->stream_window = RPCRT__CALL_WINDOW;
    base->instance = rpcrt__random();
    if (base->error.code == RPCRT_OK) {
        /* no GOAWAY has arrived yet */
        base->state = RPCRT__CONNECTION_UP;
    }
}

/* -- sending --------------------------------------------------------------- */

static bool
start_call(struct http_connection *connection, struct rpcrt_call *call,
           uint64_t *now_ns)
{
    uint32_t message_size = call->use.out_size - call->use.out_metadata_size;
    uint32_t extra_size = call->attempts.n == 1 ? call->attempts.extra_size
                                                : rpcrt__extra_renew(call);
    const struct rpcrt__client_call request = {
        .method = call->method,
        .share = call->use.out_share,
        .extra = call->attempts.extra,
        .extra_size = extra_size,
        .polls = rpcrt__poll_claim(&connection->base),
        .open = {.call = ++connection->base.next_call,
                 .timeout_ms =
                     rpcrt__milliseconds_left(call->use.deadline_ns, now_ns),
                 .message_size = message_size,
                 .metadata_size = call->use.out_metadata_size,
                 .n_metadata = (uint16_t)(call->attempts.n_extra +
                                          call->use.n_out_metadata),
                 .metadata = call->use.out,
                 .data = call->use.out + call->use.out_metadata_size,
                 .data_size = message_size}};

    rpcrt__idmap_add(&connection->base.calls, &call->by_id, request.open.call);
    call->attempt.out_sent = call->use.out_size;
    call->attempt.written = true;
    if (call->streaming) {
        call->stream->out.window = connection->base.stream_window;
    }
    return connection->direct->call(connection->base.link, &request);
}

/* Pass a stream's pending window update, the messages that fit the server's
 * window, and any half-close to the transport. Returns false if out of
 * memory. */
static bool
send_stream(struct http_connection *connection, struct rpcrt_call *call)
{
    const struct rpcrt__direct_transport *transport = connection->direct;
    struct rpcrt__outflow *out = &call->stream->out;
    bool ok = !rpcrt__inflow_owes(&call->stream->in) ||
              transport->window(connection->base.link, call->by_id.id,
                                rpcrt__inflow_grant(&call->stream->in));

    while (ok && rpcrt__call_stream_has_output(call)) {
        struct rpcrt__piece *piece = rpcrt__outflow_next(out);
        size_t writable = rpcrt__outflow_writable(out);

        ok = transport->message(connection->base.link, call->by_id.id, piece);
        if (piece == NULL) {
            out->end_sent = true;
        } else {
            struct rpcrt__piece *kept = out->retain_sent ? piece : NULL;

            out->window -= (int64_t)piece->size + RPCRT__MESSAGE_COST;
            rpcrt__outflow_taken(out, piece, piece->size);
            rpcrt__call_stream_drained(call, kept, writable);
        }
    }
    return ok;
}

static void
send_calls(struct http_connection *connection)
{
    const struct rpcrt__direct_transport *transport = connection->direct;
    struct rpcrt_call *call;
    uint64_t now_ns = 0;
    bool ok =
        !connection->base.ping_due || transport->ping(connection->base.link);

    connection->base.ping_due = false;
    while (ok && connection->base.n_cancels > 0) {
        ok = transport->cancel(
            connection->base.link,
            connection->base.cancels[--connection->base.n_cancels].call);
    }
    while (ok && (call = RPCRT__TAKE(struct rpcrt_call, queue,
                                     &connection->base.sending)) != NULL) {
        if (rpcrt__connection_set_aside_if_late(&connection->base, call,
                                                &now_ns)) {
            continue;
        }
        call->state = RPCRT__CALL_SENT;
        ok = (call->attempt.written || start_call(connection, call, &now_ns)) &&
             (!call->streaming || send_stream(connection, call));
    }
    if (!ok) {
        transport->base.disconnect(connection->base.link);
    }
}

static void
send_if_up(struct rpcrt__connection *base)
{
    if (rpcrt__connection_may_send(base)) {
        send_calls(http_connection_of(base));
    }
}

static const char *
hold_reason(const struct rpcrt__connection *)
{
    return "it waited for the server's limit of concurrent streams: raise that "
           "limit or use another channel";
}

/* -- what the transport does by itself ------------------------------------- */

static void
ignore(struct rpcrt__connection *)
{
}

static void
ignore_call(struct rpcrt__connection *, struct rpcrt_call *)
{
}

static void
on_completed(struct rpcrt__connection *, size_t)
{
}

static void
skip_poll(const struct rpcrt__connection *)
{
}

static uint64_t
round_trip_ns(const struct rpcrt__connection *)
{
    return 0;
}

static struct rpcrt__transit
transit(const struct rpcrt__connection *)
{
    return (struct rpcrt__transit){};
}

const struct rpcrt__client_protocol rpcrt__http_client_protocol = {
    .connection_size = sizeof(struct http_connection),
    .needs_shared_threads = true,
    .find_transport = rpcrt__http_find_transport,
    .init = init,
    .fini = ignore,
    .greet = greet,
    .send = send_if_up,
    .add = ignore_call,
    .remove = ignore_call,
    .recall = ignore,
    .hold_reason = hold_reason,
    .on_whole_reply = ignore_call,
    .on_completed = on_completed,
    .skip_poll = skip_poll,
    .round_trip_ns = round_trip_ns,
    .transit = transit};
