/*
 * Sends and receives a connection's messages, by the credit rules of
 * native/wire/credits.h, and passes calls to direct transports. Each event ends
 * by sending, so that while the connection is up the server normally holds a
 * request to reply to.
 */
#include "client/connections/connection.h"

#include "client/balancing/balance.h"
#include "client/balancing/eject.h"
#include "client/calls/poll.h"
#include "client/calls/stream.h"
#include "core/alloc.h"
#include "core/lock.h"

/* -- sending on a direct transport ----------------------------------------- */

/* A direct transport (HTTP) has its own protocol, so it gets calls as structs
 * instead of frames. */

static bool
start_direct_call(struct rpcrt__connection *connection, struct rpcrt_call *call,
                  uint64_t *now_ns)
{
    uint32_t message_size = call->out_size - call->out_metadata_size;
    uint32_t extra_size = call->attempts.n == 1 ? call->attempts.extra_size
                                                : rpcrt__extra_renew(call);
    const struct rpcrt__client_call request = {
        .method = call->method,
        .share = call->out_share,
        .extra = call->attempts.extra,
        .extra_size = extra_size,
        .polls = rpcrt__poll_claim(connection),
        .open = {.call = ++connection->next_call,
                 .timeout_ms =
                     rpcrt__milliseconds_left(call->deadline_ns, now_ns),
                 .message_size = message_size,
                 .metadata_size = call->out_metadata_size,
                 .n_metadata =
                     (uint16_t)(call->attempts.n_extra + call->n_out_metadata),
                 .metadata = call->out,
                 .data = call->out + call->out_metadata_size,
                 .data_size = message_size}};

    rpcrt__idmap_add(&connection->calls, &call->by_id, request.open.call);
    call->attempt.out_sent = call->out_size;
    call->attempt.written = true;
    if (call->streaming) {
        call->stream->out.window = connection->stream_window;
    }
    return connection->transport->call(connection->link, &request);
}

/* Pass a stream's pending window update, the messages that fit the server's
 * window, and any half-close to a direct transport. Returns false if out of
 * memory. */
static bool
send_direct_stream(struct rpcrt__connection *connection,
                   struct rpcrt_call *call)
{
    const struct rpcrt__client_transport *transport = connection->transport;
    struct rpcrt__outflow *out = &call->stream->out;
    bool ok = !rpcrt__inflow_owes(&call->stream->in) ||
              transport->window(connection->link, call->by_id.id,
                                rpcrt__inflow_grant(&call->stream->in));

    while (ok && rpcrt__call_stream_has_frames(call)) {
        struct rpcrt__piece *piece = rpcrt__outflow_next(out);
        size_t writable = rpcrt__outflow_writable(out);

        ok = transport->message(connection->link, call->by_id.id, piece);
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
send_direct(struct rpcrt__connection *connection)
{
    const struct rpcrt__client_transport *transport = connection->transport;
    struct rpcrt_call *call;
    uint64_t now_ns = 0;
    bool ok = !connection->ping_due || transport->ping(connection->link);

    connection->ping_due = false;
    while (ok && connection->n_cancels > 0) {
        ok = transport->cancel(
            connection->link,
            connection->cancels[--connection->n_cancels].call);
    }
    while (ok && (call = RPCRT__TAKE(struct rpcrt_call, queue,
                                     &connection->sending)) != NULL) {
        if (rpcrt__connection_set_aside_if_late(connection, call, &now_ns)) {
            continue;
        }
        call->state = RPCRT__CALL_SENT;
        ok = (call->attempt.written ||
              start_direct_call(connection, call, &now_ns)) &&
             (!call->streaming || send_direct_stream(connection, call));
    }
    if (!ok) {
        transport->disconnect(connection->link);
    }
}

/* -- sending native messages ----------------------------------------------- */

/* Allocate a message. If out of memory, set the connection's error and return
 * NULL; the connection must then be closed. Sets `*ret_gaps` if the message may
 * have gaps. */
static struct rpcrt__msg *
new_message(struct rpcrt__connection *connection, size_t size,
            struct rpcrt__gaps **ret_gaps)
{
    struct rpcrt__msg *msg = size >= RPCRT__SHARE_MIN
                                 ? rpcrt__msg_new_gapped(size, ret_gaps)
                                 : rpcrt__msg_new(size);

    if (msg == NULL && connection->error.code == RPCRT_OK) {
        (void)rpcrt__error_set(&connection->error, RPCRT_RESOURCE_EXHAUSTED,
                               "no memory for a message of %zu bytes", size);
    }
    return msg;
}

/* Write the header of `msg`, and send its first `size` bytes, which include
 * that header. */
static void
send_message(struct rpcrt__connection *connection, struct rpcrt__msg *msg,
             size_t size, const struct rpcrt__gaps *gaps)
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
    connection->transport->send(connection->link, slot, msg,
                                rpcrt__poll_claim(connection));
    if (gaps != NULL) {
        rpcrt__msg_fill_gaps(msg);
    }
}

/* Return true if all that waits is less than a full frame of an upload that
 * goes on. No caller waits for those bytes: the stream's reply comes at its end. */
static bool
has_only_small_upload(const struct rpcrt__connection *connection)
{
    const struct rpcrt__list *sending = &connection->sending;
    const struct rpcrt_call *call;

    if (connection->ping_due || connection->pong_due ||
        connection->n_cancels > 0 || sending->next != sending->prev) {
        return false;
    }
    call = RPCRT__ELEMENT(sending->next, struct rpcrt_call, queue);
    return call->streaming && call->attempt.written &&
           !rpcrt__receives_stream(call) && !call->stream->out.closed &&
           call->stream->out.queued < RPCRT_DATA_FRAME_MAX;
}

/* Return true if pending frames should wait to be batched with later ones, and
 * set the timer to send them. All frames may wait if the round-trip time is
 * high. Otherwise only an upload's do, for a reply that is due. That reply can
 * be stuck behind others, so they wait no longer than a short round trip. */
static bool
should_delay(struct rpcrt__connection *connection)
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
    rpcrt__channel_wake(connection->channel, due_ns);
    return true;
}

/* Return an estimate of how many messages the server may soon need credits
 * for. */
static size_t
replies_expected(const struct rpcrt__connection *connection)
{
    size_t n = rpcrt__connection_n_written(connection);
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
rpcrt__connection_send(struct rpcrt__connection *connection)
{
    bool up = connection->state == RPCRT__CONNECTION_UP ||
              connection->state == RPCRT__CONNECTION_DRAINING;

    if (connection->transport->call != NULL) {
        if (up) {
            send_direct(connection);
        }
        return;
    }
    if (connection->backlog.n > 0) {
        rpcrt__backlog_release(connection);
    }
    while (up && rpcrt__client_credits_can_send(&connection->credits)) {
        struct rpcrt__msg *msg;
        struct rpcrt__gaps *gaps = NULL;
        size_t size;

        if (rpcrt__connection_has_frames(connection)
                ? should_delay(connection)
                : !rpcrt__client_credits_must_send(
                      &connection->credits, replies_expected(connection))) {
            return;
        }
        size = rpcrt__connection_estimate(connection);
        msg = new_message(connection, size, &gaps);
        if (msg == NULL) {
            connection->transport->disconnect(connection->link);
            return;
        }
        send_message(connection, msg,
                     rpcrt__connection_write(connection, rpcrt__msg_body(msg),
                                             size, gaps),
                     gaps);
    }
    if (up && rpcrt__connection_has_frames(connection)) {
        rpcrt__client_credits_starved(&connection->credits);
    }
}

static bool
is_bidi(const struct rpcrt_call *call)
{
    return rpcrt__sends_stream(call) && rpcrt__receives_stream(call);
}

bool
rpcrt__connection_enqueue(struct rpcrt__connection *connection,
                          struct rpcrt_call *call)
{
    /* Add one for this call, and one for the health check. */
    size_t needed = connection->n_calls + connection->n_cancels + 2;

    if (needed > connection->cancels_capacity) {
        size_t capacity = needed * 2 + 14;
        struct rpcrt__cancel *cancels =
            rpcrt__grow(connection->cancels, connection->n_cancels, capacity,
                        sizeof cancels[0]);

        if (cancels == NULL) {
            return false;
        }
        connection->cancels = cancels;
        connection->cancels_capacity = capacity;
    }
    call->connection = connection;
    call->state = RPCRT__CALL_SENDING;
    rpcrt__list_append(&connection->sending, &call->queue);
    return true;
}

/* Return true for the usual call, which the backlog would pass on at once. */
static bool
skips_backlog(const struct rpcrt__connection *connection,
              const struct rpcrt_call *call)
{
    const unsigned special = RPCRT_METHOD_CLIENT_STREAMING |
                             RPCRT_METHOD_SERVER_STREAMING | RPCRT_METHOD_ONCE;

    return (call->method->flags & special) == 0 && connection->backlog.n == 0 &&
           connection->n_calls < connection->backlog.calls_max;
}

bool
rpcrt__connection_add(struct rpcrt__connection *connection,
                      struct rpcrt_call *call)
{
    if (!rpcrt__connection_enqueue(connection, call)) {
        return false;
    }
    connection->n_calls++;
    connection->n_reply_streams += rpcrt__receives_stream(call);
    connection->n_bidi_streams += is_bidi(call);
    if (!skips_backlog(connection, call)) {
        rpcrt__backlog_add(connection, call);
    }
    return true;
}

static void
forget(struct rpcrt__connection *connection, struct rpcrt_call *call)
{
    struct rpcrt__endpoint *endpoint = connection->endpoint;

    connection->n_calls--;
    connection->n_reply_streams -= rpcrt__receives_stream(call);
    connection->n_bidi_streams -= is_bidi(call);
    if (call->in_backlog || rpcrt__is_stream(call)) {
        rpcrt__backlog_forget(&connection->backlog, call);
    }
    endpoint->n_calls--;
    if (endpoint->probe == call) {
        endpoint->probe = NULL;
    }
    call->connection = NULL;
    call->queued = false;
}

void
rpcrt__connection_detach(struct rpcrt__connection *connection,
                         struct rpcrt_call *call)
{
    forget(connection, call);
    if (call->attempt.written) {
        (void)rpcrt__idmap_remove(&connection->calls, call->by_id.id);
        rpcrt__attempt_clear(&call->attempt);
        call->attempts.may_have_run = true;
    }
    call->state = RPCRT__CALL_WAITING;
    rpcrt__list_remove(&call->queue);
}

void
rpcrt__connection_dequeue(struct rpcrt__connection *connection,
                          struct rpcrt_call *call, bool cancel)
{
    if (call->attempt.written) {
        (void)rpcrt__idmap_remove(&connection->calls, call->by_id.id);
        if (cancel && connection->state != RPCRT__CONNECTION_DEAD) {
            connection->cancels[connection->n_cancels++] =
                (struct rpcrt__cancel){call->by_id.id,
                                       call->result.code ==
                                           RPCRT_DEADLINE_EXCEEDED};
        }
    }
    if (call->state == RPCRT__CALL_SENDING) {
        rpcrt__list_remove(&call->queue);
    }
}

void
rpcrt__connection_remove(struct rpcrt__connection *connection,
                         struct rpcrt_call *call, bool cancel)
{
    rpcrt__eject_on_result(connection->endpoint, call);
    forget(connection, call);
    rpcrt__connection_dequeue(connection, call, cancel);
    if (connection->state == RPCRT__CONNECTION_DRAINING &&
        connection->n_calls == 0) {
        rpcrt__channel_lost(connection->channel, connection);
    }
}

/* -- link callbacks -------------------------------------------------------- */

/* Validate a reply's header, and add the message to the reorder buffer. The
 * buffer owns `msg` if this returns OK. */
static enum rpcrt_code
put_in_order(struct rpcrt__connection *connection, unsigned slot,
             struct rpcrt__msg *msg, struct rpcrt__error *ret_error)
{
    struct rpcrt__header header;
    struct rpcrt__arrival arrival = {.msg = msg, .slot = slot};
    enum rpcrt_code code =
        rpcrt__read_message(rpcrt__msg_body(msg), rpcrt__msg_size(msg),
                            RPCRT__SERVER, &header, ret_error);

    if (code != RPCRT_OK) {
        return code;
    }
    /* Session 0 means that the server couldn't read the request's session
     * id. */
    if (header.session != connection->session && header.session != 0) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: reply for another session");
    }
    if (!rpcrt__reorder_put(&connection->replies, header.seq, arrival)) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: impossible sequence number");
    }
    return RPCRT_OK;
}

static enum rpcrt_code
take_in_order(struct rpcrt__connection *connection,
              struct rpcrt__delivery *delivery, struct rpcrt__error *ret_error)
{
    struct rpcrt__arrival arrival;
    enum rpcrt_code code = RPCRT_OK;
    bool moved = false;

    while (code == RPCRT_OK &&
           rpcrt__reorder_take(&connection->replies, &arrival)) {
        const uint8_t *bytes = rpcrt__msg_body(arrival.msg);
        bool more = (bytes[1] & RPCRT__MORE) != 0;

        connection->bytes_in_flight -= connection->sent[arrival.slot];
        if (arrival.slot == connection->probe_slot) {
            rpcrt__rtt_end_probe(&connection->credits.rtt,
                                 connection->received_ns);
        }
        rpcrt__client_credits_reply(&connection->credits, arrival.slot, more);
        code = rpcrt__connection_read(connection, bytes,
                                      rpcrt__msg_size(arrival.msg), delivery,
                                      ret_error);
        rpcrt__msg_free(arrival.msg);
        moved = true;
    }
    if (connection->replies.n_waiting == 0) {
        connection->gap_ns = 0;
    } else if (moved || connection->gap_ns == 0) {
        connection->gap_ns = connection->received_ns;
        rpcrt__channel_wake(connection->channel,
                            connection->gap_ns +
                                RPCRT_STALL_TIMEOUT_MS * RPCRT__MS);
    }
    return code;
}

/* Finish handling input from the server: kill the connection if `code` is an
 * error, and deliver the ended calls. [locked; unlocks] */
static void
finish_receiving(struct rpcrt__connection *connection, enum rpcrt_code code,
                 const struct rpcrt__error *error,
                 struct rpcrt__delivery *delivery)
{
    RPCRT__HOLDS(&connection->channel->lock);
    if (code != RPCRT_OK) {
        rpcrt__connection_kill(connection, error, delivery);
    } else if (connection->state == RPCRT__CONNECTION_DRAINING) {
        rpcrt__channel_lost(connection->channel, connection);
    }
    rpcrt__channel_flush_and_unlock(connection->channel, delivery);
}

static void
on_reply(void *arg, unsigned slot, struct rpcrt__msg *msg)
{
    struct rpcrt__connection *connection = arg;
    struct rpcrt_channel *channel = connection->channel;
    struct rpcrt__delivery delivery;
    struct rpcrt__error error = {.code = RPCRT_OK};
    enum rpcrt_code code;

    rpcrt__delivery_init(&delivery);
    delivery.runs_callbacks = true;
    pthread_mutex_lock(&channel->lock);
    if (connection->state == RPCRT__CONNECTION_DEAD) {
        rpcrt__msg_free(msg);
        pthread_mutex_unlock(&channel->lock);
        return;
    }
    connection->received_ns = rpcrt__now_ns();
    connection->backlog.awaits_stamp = false;
    code = put_in_order(connection, slot, msg, &error);
    if (code != RPCRT_OK) {
        rpcrt__msg_free(msg);
    } else {
        code = take_in_order(connection, &delivery, &error);
    }
    finish_receiving(connection, code, &error, &delivery);
}

static void
on_down(void *arg, const struct rpcrt__error *why)
{
    struct rpcrt__connection *connection = arg;
    struct rpcrt_channel *channel = connection->channel;
    struct rpcrt__delivery delivery;

    rpcrt__delivery_init(&delivery);
    delivery.runs_callbacks = true;
    pthread_mutex_lock(&channel->lock);
    connection->is_down = true;
    rpcrt__connection_kill(connection, why, &delivery);
    rpcrt__channel_flush_and_unlock(channel, &delivery);
}

/* -- HELLO ----------------------------------------------------------------- */

bool
rpcrt__connection_send_hello(struct rpcrt__connection *connection)
{
    struct rpcrt__hello hello = {
        .contexts = connection->channel->options.contexts,
        .message_size_max =
            (uint32_t)connection->channel->options.message_size_max,
        .stream_window = connection->channel->options.stream_window,
        .transport_size_max = RPCRT_TRANSPORT_MESSAGE_LARGE,
        .features = RPCRT__HAS_STAMPS | RPCRT__HAS_ASKS};
    const uint32_t size = RPCRT__FRAME_SIZE + RPCRT__HELLO_SIZE;
    struct rpcrt__gaps *gaps = NULL;
    struct rpcrt__msg *msg;
    uint8_t *body;

    connection->message_size_max = RPCRT_DEFAULT_MESSAGE_SIZE_MAX;
    connection->transport_size_max = RPCRT_TRANSPORT_MESSAGE_MAX - size;
    connection->backlog.calls_max = RPCRT_DEFAULT_SESSION_CALLS_MAX;
    rpcrt__channel_assign_early(connection);
    msg = new_message(connection, size + rpcrt__connection_estimate(connection),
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
                 size + rpcrt__connection_write(connection, body + size,
                                                rpcrt__msg_size(msg) - size,
                                                gaps),
                 gaps);
    return true;
}

/* -- receiving from a direct transport ------------------------------------- */

/* The batch of responses that this thread is processing, or NULL. */
static _Thread_local struct response_batch {
    const struct rpcrt__connection *connection;
    struct rpcrt__delivery delivery;
    enum rpcrt_code code; /* the first error, which will kill the connection */
    struct rpcrt__error error;
} *response_batch;

/* Return true if this thread holds the channel's lock for a batch. */
static bool
is_in_batch(const struct rpcrt__connection *connection)
{
    return response_batch != NULL && response_batch->connection == connection;
}

static void
responses_begin(struct rpcrt__connection *connection,
                struct response_batch *now)
{
    now->connection = connection;
    now->code = RPCRT_OK;
    rpcrt__delivery_init(&now->delivery);
    now->delivery.runs_callbacks = true;
    pthread_mutex_lock(&connection->channel->lock);
}

static void
responses_end(struct rpcrt__connection *connection, struct response_batch *now)
{
    if (connection->state == RPCRT__CONNECTION_DEAD) {
        rpcrt__channel_flush_and_unlock(connection->channel, &now->delivery);
    } else {
        finish_receiving(connection, now->code, &now->error, &now->delivery);
    }
}

/* Call `run` under the channel's lock to process a batch of responses, and then
 * deliver the ended calls. `from_server` counts the batch as a sign of life. */
static void
take_responses(struct rpcrt__connection *connection, bool from_server,
               void (*run)(void *run_arg), void *run_arg)
{
    struct response_batch *outer = response_batch;
    struct response_batch now;

    responses_begin(connection, &now);
    if (from_server) {
        connection->received_ns = rpcrt__now_ns();
    }
    response_batch = &now;
    run(run_arg);
    response_batch = outer;
    responses_end(connection, &now);
}

static void
connection_on_responses(void *arg, void (*run)(void *run_arg), void *run_arg)
{
    take_responses(arg, true, run, run_arg);
}

struct arrival {
    struct rpcrt__connection *connection;
    const struct rpcrt__response *response;
};

static void
arrival_take(void *arg)
{
    const struct arrival *arrival = arg;

    if (arrival->connection->state != RPCRT__CONNECTION_DEAD &&
        response_batch->code == RPCRT_OK) {
        response_batch->code = rpcrt__connection_on_response(
            arrival->connection, arrival->response, &response_batch->delivery,
            &response_batch->error);
    }
}

static void
connection_on_response(void *arg, const struct rpcrt__response *response)
{
    struct arrival arrival = {.connection = arg, .response = response};

    if (is_in_batch(arg)) {
        arrival_take(&arrival);
    } else {
        /* A progress report comes from the link itself, so it doesn't show that
         * the server is alive. */
        take_responses(arg, response->progress == RPCRT__PROGRESS_NONE,
                       arrival_take, &arrival);
    }
}

static const struct rpcrt_method *
pin_method(void *arg, uint64_t id)
{
    struct rpcrt__connection *connection = arg;
    struct rpcrt_channel *channel = connection->channel;
    const struct rpcrt_method *method = NULL;
    bool locked = is_in_batch(connection);
    struct rpcrt__idnode *node;

    if (!locked) {
        pthread_mutex_lock(&channel->lock);
    }
    node = rpcrt__idmap_find(&connection->calls, id);
    if (node != NULL) {
        const struct rpcrt_call *call =
            RPCRT__ELEMENT(node, struct rpcrt_call, by_id);

        method = call->method;
        channel->pinned =
            call->attempts.primary != NULL ? call->attempts.primary : call;
        channel->pin_thread = pthread_self();
    }
    if (!locked) {
        pthread_mutex_unlock(&channel->lock);
    }
    return method;
}

static void
unpin_method(void *arg)
{
    struct rpcrt__connection *connection = arg;
    struct rpcrt_channel *channel = connection->channel;

    if (is_in_batch(connection)) {
        channel->pinned = NULL; /* no other thread has seen the pin */
        return;
    }
    pthread_mutex_lock(&channel->lock);
    channel->pinned = NULL;
    pthread_cond_broadcast(&channel->delivered);
    pthread_mutex_unlock(&channel->lock);
}

const struct rpcrt__client_link_events rpcrt__connection_events = {
    .on_reply = on_reply,
    .on_down = on_down,
    .on_response = connection_on_response,
    .on_responses = connection_on_responses,
    .pin_method = pin_method,
    .unpin_method = unpin_method};
