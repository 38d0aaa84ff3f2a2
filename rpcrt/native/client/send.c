/*
 * Sends a connection's messages, by the credit rules of native/wire/credits.h. Each
 * event ends by sending, so that while the connection is up the server normally
 * holds a request to reply to.
 */
#include "native/client/connection.h"

#include "client/balancing/balance.h"
#include "client/calls/poll.h"

/* Allocate a message. If out of memory, set the connection's error and return
 * NULL; the connection must then be closed. Sets `*ret_gaps` if the message may
 * have gaps. */
static struct rpcrt__msg *
new_message(struct rpcrt__native_connection *connection, size_t size,
            struct rpcrt__gaps **ret_gaps)
{
    struct rpcrt__msg *msg = size >= RPCRT__SHARE_MIN
                                 ? rpcrt__msg_new_gapped(size, ret_gaps)
                                 : rpcrt__msg_new(size);

    if (msg == NULL && connection->base.error.code == RPCRT_OK) {
        (void)rpcrt__error_set(&connection->base.error,
                               RPCRT_RESOURCE_EXHAUSTED,
                               "no memory for a message of %zu bytes", size);
    }
    return msg;
}

/* Write the header of `msg`, and send its first `size` bytes, which include
 * that header. */
static void
send_message(struct rpcrt__native_connection *connection,
             struct rpcrt__msg *msg, size_t size,
             const struct rpcrt__gaps *gaps)
{
    struct rpcrt__header header = {.keep = connection->credits.keep,
                                   .session = connection->session};
    struct rpcrt__rtt *rtt = &connection->credits.rtt;
    unsigned slot =
        rpcrt__client_credits_send(&connection->credits, &header.seq);

    (void)rpcrt__put_header(rpcrt__msg_body(msg), &header);
    rpcrt__msg_trim(msg, size);
    connection->sent[slot] = (uint32_t)size;
    connection->batch_ns = 0;
    if (rpcrt__rtt_is_high(rtt)) {
        connection->sent_ns = rpcrt__now_ns();
        if (rtt->probe_ns == 0) {
            rtt->probe_ns = connection->sent_ns;
            connection->probe_slot = slot;
        }
    }
    if (rpcrt__rate_counts(size)) {
        rpcrt__rate_add(&connection->credits.rate, size,
                        connection->credits.contexts, rpcrt__now_ns());
    }
    connection->bytes_in_flight += size;
    rpcrt__client_link_send(connection->base.link, slot, msg,
                            rpcrt__poll_claim(&connection->base));
    if (gaps != NULL) {
        rpcrt__msg_fill_gaps(msg);
    }
}

/* Return true if all that waits is less than a full frame of an upload that
 * goes on. No caller waits for those bytes: the stream's reply comes at its end.
 * The rest of a message that has begun doesn't wait, because both sides hold buffers for it. */
static bool
has_only_small_upload(const struct rpcrt__native_connection *connection)
{
    const struct rpcrt__list *sending = &connection->base.sending;
    const struct rpcrt_call *call;

    if (connection->base.ping_due || connection->pong_due ||
        connection->base.n_cancels > 0 || sending->next != sending->prev) {
        return false;
    }
    call = RPCRT__ELEMENT(sending->next, struct rpcrt_call, queue);
    return call->streaming && call->attempt.written &&
           !rpcrt__receives_stream(call) && !call->stream->out.closed &&
           call->stream->out.queued < RPCRT_DATA_FRAME_MAX &&
           rpcrt__outflow_next_cost(&call->stream->out) > 0;
}

/* Return true if pending frames should wait to be batched with later ones, and
 * set the timer to send them. All frames may wait if the round-trip time is
 * high. Otherwise only an upload's do, for a reply that is due. That reply can
 * be stuck behind others, so they wait no longer than a short round trip. */
static bool
should_delay(struct rpcrt__native_connection *connection)
{
    const struct rpcrt__client_credits *credits = &connection->credits;
    uint64_t due_ns;

    if (rpcrt__rtt_is_high(&credits->rtt)) {
        due_ns = rpcrt__rtt_next_send_ns(&credits->rtt, connection->sent_ns,
                                         credits->n_free);
    } else if (rpcrt__client_credits_reply_is_due(credits) &&
               has_only_small_upload(connection)) {
        if (connection->batch_ns == 0) {
            connection->batch_ns = rpcrt__now_ns();
        }
        due_ns = connection->batch_ns + RPCRT__HIGH_RTT_NS;
    } else {
        return false;
    }
    if (rpcrt__now_ns() >= due_ns) {
        return false;
    }
    rpcrt__channel_wake(connection->base.channel, due_ns);
    return true;
}

/* Return an estimate of how many messages the server may soon need credits
 * for. */
static size_t
replies_expected(const struct rpcrt__native_connection *connection)
{
    size_t n = rpcrt__connection_n_written(&connection->base);
    size_t keep = connection->credits.keep;

    /* Aim for `keep` - 1 requests in flight, because the stream's next message
     * adds one more. The server would return any excess credit in an empty
     * message. */
    if (connection->n_bidi_streams > 0) {
        return keep > 2 ? keep - 2 : 1;
    }
    if (connection->n_reply_streams > 0) {
        return RPCRT_CONTEXTS_MAX;
    }
    return n > 0 ? n + connection->n_large : 0;
}

void
rpcrt__native_send_frames(struct rpcrt__native_connection *connection)
{
    bool up = rpcrt__connection_may_send(&connection->base);

    if (connection->backlog.n > 0) {
        rpcrt__backlog_release(connection);
    }
    while (up && rpcrt__client_credits_can_send(&connection->credits)) {
        struct rpcrt__msg *msg;
        struct rpcrt__gaps *gaps = NULL;
        size_t size;

        if (rpcrt__native_has_frames(connection)
                ? should_delay(connection)
                : !rpcrt__client_credits_must_send(
                      &connection->credits, replies_expected(connection))) {
            return;
        }
        size = rpcrt__native_estimate(connection);
        msg = new_message(connection, size, &gaps);
        if (msg == NULL) {
            rpcrt__client_link_disconnect(connection->base.link);
            return;
        }
        send_message(
            connection, msg,
            rpcrt__native_write(connection, rpcrt__msg_body(msg), size, gaps),
            gaps);
    }
    if (up && rpcrt__native_has_frames(connection)) {
        rpcrt__client_credits_starved(&connection->credits);
    }
}

bool
rpcrt__native_send_hello(struct rpcrt__native_connection *connection)
{
    struct rpcrt__hello hello = {
        .contexts = connection->base.channel->options.contexts,
        .message_size_max =
            (uint32_t)connection->base.channel->options.message_size_max,
        .stream_window = connection->base.channel->options.stream_window,
        .transport_size_max = RPCRT_TRANSPORT_MESSAGE_LARGE,
        .features = RPCRT__HAS_STAMPS | RPCRT__HAS_ASKS};
    const uint32_t size = RPCRT__FRAME_SIZE + RPCRT__HELLO_SIZE;
    struct rpcrt__gaps *gaps = NULL;
    struct rpcrt__msg *msg;
    uint8_t *body;

    connection->base.message_size_max = RPCRT_DEFAULT_MESSAGE_SIZE_MAX;
    connection->transport_size_max = RPCRT_TRANSPORT_MESSAGE_MAX - size;
    connection->backlog.calls_max = RPCRT_DEFAULT_SESSION_CALLS_MAX;
    rpcrt__channel_assign_early(&connection->base);
    msg = new_message(connection, size + rpcrt__native_estimate(connection),
                      &gaps);
    if (msg == NULL) {
        return false;
    }
    body = rpcrt__msg_body(msg);
    (void)rpcrt__put_hello(rpcrt__put_frame(body + RPCRT__HEADER_SIZE,
                                            RPCRT__FRAME_HELLO, 0, 0, 0,
                                            RPCRT__HELLO_SIZE),
                           &hello);
    send_message(connection, msg,
                 size + rpcrt__native_write(connection, body + size,
                                            rpcrt__msg_size(msg) - size, gaps),
                 gaps);
    return true;
}
