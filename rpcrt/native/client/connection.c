/*
 * The native protocol's table: what a connection asks of it (client/protocol.h).
 */
#include "native/client/connection.h"

#include "core/alloc.h"
#include "core/random.h"
#include "core/wait.h"
#include "native/client/protocol.h"

static const struct rpcrt__native_connection *
view_of(const struct rpcrt__connection *base)
{
    return (const struct rpcrt__native_connection *)(const void *)base;
}

/* -- life cycle ------------------------------------------------------------ */

static enum rpcrt_code
new_link(struct rpcrt__connection *base, void *identity,
         struct rpcrt__error *ret_error)
{
    static const struct rpcrt__client_link_events events = {
        .on_reply = rpcrt__native_on_reply,
        .on_down = rpcrt__connection_on_down};
    const struct rpcrt__client_link_options options = {
        .address = base->endpoint->address,
        .tls = identity,
        .server_name = rpcrt__connection_server_name(base),
        .dial = base->end.dial_options,
        .slots = base->channel->options.contexts,
        .message_size_max = RPCRT_TRANSPORT_MESSAGE_LARGE};
    struct rpcrt__client_link *link;
    enum rpcrt_code code =
        rpcrt__client_link_new(&options, &events, base, ret_error, &link);

    if (code == RPCRT_OK) {
        base->link = link;
    }
    return code;
}

static enum rpcrt_code
init(struct rpcrt__connection *base, void *identity,
     struct rpcrt__error *ret_error)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);
    unsigned contexts = base->channel->options.contexts;

    base->metadata_size_max = RPCRT_METADATA_BYTES_MAX;
    base->pings_free = true;
    rpcrt__list_init(&connection->backlog.calls);
    connection->backlog.calls_max = SIZE_MAX;
    connection->allowance.limit = UINT64_MAX;
    rpcrt__client_credits_init(&connection->credits, contexts);
    rpcrt__reorder_init(&connection->replies, contexts);
    connection->session = rpcrt__random() | 1u; /* session 0 is reserved */
    connection->methods = rpcrt__calloc(RPCRT_METHODS_PER_SESSION_MAX,
                                        sizeof connection->methods[0]);
    if (connection->methods == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "connect %s: no memory",
                                base->endpoint->address);
    }
    return new_link(base, identity, ret_error);
}

static void
fini(struct rpcrt__connection *base)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);
    struct rpcrt__arrival arrival;

    while (rpcrt__reorder_drop(&connection->replies, &arrival)) {
        rpcrt__msg_free(arrival.msg);
    }
    rpcrt__free(connection->methods);
}

static void
wait_for_hello(struct rpcrt__connection *base)
{
    struct rpcrt_channel *channel = base->channel;
    const struct rpcrt__endpoint *endpoint = base->endpoint;
    bool in_time = true;

    while (in_time && base->state == RPCRT__CONNECTION_GREETING &&
           !channel->closing && !endpoint->removed) {
        in_time = rpcrt__cond_wait(&base->settled, &channel->lock,
                                   rpcrt__connection_dial_deadline_ns(base));
    }
}

static void
greet(struct rpcrt__connection *base)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);

    connection->credits.rtt.probe_ns = base->received_ns;
    if (rpcrt__native_send_hello(connection)) {
        wait_for_hello(base);
    }
}

/* -- calls ----------------------------------------------------------------- */

static void
send_frames(struct rpcrt__connection *base)
{
    rpcrt__native_send_frames(rpcrt__native_connection_of(base));
}

static bool
is_bidi(const struct rpcrt_call *call)
{
    return rpcrt__sends_stream(call) && rpcrt__receives_stream(call);
}

/* Return true for the usual call, which the backlog would pass on at once. */
static bool
skips_backlog(const struct rpcrt__native_connection *connection,
              const struct rpcrt_call *call)
{
    const unsigned special = RPCRT_METHOD_CLIENT_STREAMING |
                             RPCRT_METHOD_SERVER_STREAMING | RPCRT_METHOD_ONCE;

    return (call->method->flags & special) == 0 && connection->backlog.n == 0 &&
           connection->base.n_calls < connection->backlog.calls_max;
}

static void
add_call(struct rpcrt__connection *base, struct rpcrt_call *call)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);

    connection->n_reply_streams += rpcrt__receives_stream(call);
    connection->n_bidi_streams += is_bidi(call);
    if (!skips_backlog(connection, call)) {
        rpcrt__backlog_add(connection, call);
    }
}

static void
remove_call(struct rpcrt__connection *base, struct rpcrt_call *call)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);

    if (call->attempt.is_held || rpcrt__is_stream(call)) {
        connection->n_reply_streams -= rpcrt__receives_stream(call);
        connection->n_bidi_streams -= is_bidi(call);
        rpcrt__backlog_forget(&connection->backlog, call);
    }
}

static void
recall(struct rpcrt__connection *base)
{
    rpcrt__list_move(&rpcrt__native_connection_of(base)->backlog.calls,
                     &base->sending);
}

static const char *
hold_reason(const struct rpcrt__connection *base)
{
    return rpcrt__backlog_reason(&view_of(base)->backlog);
}

/* The server may stream, and would then wait for a WINDOW forever. */
static void
on_whole_reply(struct rpcrt__connection *base, struct rpcrt_call *call)
{
    call->attempt.window_due = rpcrt__window_missing(call) > 0;
    if (call->attempt.window_due && call->state == RPCRT__CALL_SENT) {
        call->state = RPCRT__CALL_SENDING;
        rpcrt__list_append(&base->sending, &call->queue);
    }
}

/* Update `n_large`, so that the server gets enough credits in advance for another
 * reply of this size. */
static void
on_completed(struct rpcrt__connection *base, size_t size)
{
    struct rpcrt__native_connection *connection =
        rpcrt__native_connection_of(base);
    size_t n = size / RPCRT_TRANSPORT_MESSAGE_LARGE;

    if (n < connection->n_large) {
        n = connection->n_large - 1;
    }
    connection->n_large =
        n < connection->credits.keep ? (unsigned)n : connection->credits.keep;
}

/* -- the link -------------------------------------------------------------- */

/* Poll once without blocking. After a send that promised a poll, no other thread
 * reads the connection until this one has polled, even if the call has ended. */
static void
skip_poll(const struct rpcrt__connection *base)
{
    rpcrt__client_link_wake(base->link);
    (void)rpcrt__client_link_poll(base->link);
}

static uint64_t
round_trip_ns(const struct rpcrt__connection *base)
{
    return view_of(base)->credits.rtt.round_trip_ns;
}

static struct rpcrt__transit
transit(const struct rpcrt__connection *base)
{
    const struct rpcrt__native_connection *connection = view_of(base);

    return (struct rpcrt__transit){.n_bytes = connection->bytes_in_flight,
                                   .gap_ns = connection->gap_ns};
}

const struct rpcrt__client_protocol rpcrt__native_client_protocol = {
    .connection_size = sizeof(struct rpcrt__native_connection),
    .names_instance = true,
    .find_transport = rpcrt__native_find_transport,
    .init = init,
    .fini = fini,
    .greet = greet,
    .send = send_frames,
    .add = add_call,
    .remove = remove_call,
    .recall = recall,
    .hold_reason = hold_reason,
    .on_whole_reply = on_whole_reply,
    .on_completed = on_completed,
    .skip_poll = skip_poll,
    .round_trip_ns = round_trip_ns,
    .transit = transit};
