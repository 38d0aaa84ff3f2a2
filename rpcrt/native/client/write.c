/*
 * Writes calls as the frames of a native message. Control frames come first,
 * and then the calls take turns, one frame each.
 */
#include "native/client/connection.h"
#include "native/wire/flow_frames.h"

#include "core/hash.h"

#include <string.h>

bool
rpcrt__native_has_frames(const struct rpcrt__native_connection *connection)
{
    return connection->base.ping_due || connection->pong_due ||
           connection->base.n_cancels > 0 ||
           !rpcrt__list_empty(&connection->base.sending);
}

static uint8_t *
put_control(struct rpcrt__native_connection *connection, uint8_t *at,
            const uint8_t *end)
{
    size_t n = 0;

    if (connection->pong_due) {
        at = rpcrt__put_frame(at, RPCRT__FRAME_PONG, 0, 0, 0, 0);
        connection->pong_due = false;
    }
    if (connection->base.ping_due) {
        at = rpcrt__put_frame(at, RPCRT__FRAME_PING, 0, 0, 0, 0);
        connection->base.ping_due = false;
    }
    while (n < connection->base.n_cancels &&
           (size_t)(end - at) >= RPCRT__FRAME_SIZE) {
        const struct rpcrt__cancel *cancel = &connection->base.cancels[n++];

        at = rpcrt__put_frame(at, RPCRT__FRAME_CANCEL, 0,
                              cancel->is_timeout ? RPCRT_DEADLINE_EXCEEDED : 0,
                              cancel->call, 0);
    }
    if (n > 0) {
        connection->base.n_cancels -= n;
        memmove(connection->base.cancels, connection->base.cancels + n,
                connection->base.n_cancels *
                    sizeof connection->base.cancels[0]);
    }
    return at;
}

static uint64_t
path_hash(const struct rpcrt_method *method)
{
    static const struct rpcrt__hash_key key; /* a zero key will do: no attacker
                                                gains from a collision */

    return rpcrt__hash(&key, method->path, strlen(method->path));
}

/* Set `call->method_id` for this connection. Returns the size of the frame that
 * must announce the method, or 0 if the server already has it. When all ids are
 * taken, each new method takes over the last id. Not inlined, because most
 * calls repeat their previous method. */
__attribute__((noinline)) static size_t
find_method(const struct rpcrt__native_connection *connection,
            struct rpcrt_call *call)
{
    size_t i = 0;

    while (i < connection->n_methods &&
           (connection->methods[i].method != call->method ||
            connection->methods[i].path != path_hash(call->method))) {
        i++;
    }
    call->method_session = 0; /* `method_id` isn't valid until the call is
                                 written */
    call->method_id = (uint16_t)(i < RPCRT_METHODS_PER_SESSION_MAX ? i : i - 1);
    if (i < connection->n_methods) {
        return 0;
    }
    return RPCRT__FRAME_SIZE + strlen(call->method->path);
}

/* Write a METHOD frame that binds `call->method_id` to the method's path.
 * Returns the frame's end. */
static uint8_t *
put_method(struct rpcrt__native_connection *connection,
           const struct rpcrt_call *call, uint8_t *at)
{
    const struct rpcrt_method *method = call->method;
    size_t path_size = strlen(method->path);

    at = rpcrt__put_frame(at, RPCRT__FRAME_METHOD, 0, call->method_id, 0,
                          (uint32_t)path_size);
    memcpy(at, method->path, path_size);
    connection->methods[call->method_id] = (struct rpcrt__known_method){
        .method = method, .path = path_hash(method)};
    if (call->method_id == connection->n_methods) {
        connection->n_methods++;
    }
    return at + path_size;
}

/* Write the CALL frame that opens a call, after a METHOD frame if needed.
 * Returns their end, or NULL if they don't fit. */
static uint8_t *
put_open(struct rpcrt__native_connection *connection, struct rpcrt_call *call,
         uint8_t *at, const uint8_t *end, struct rpcrt__gaps *gaps,
         uint64_t *now_ns)
{
    size_t method_size = call->method_session != connection->session
                             ? find_method(connection, call)
                             : 0;
    uint32_t message_size = call->use.out_size - call->use.out_metadata_size;
    uint32_t data_size;
    uint32_t extra_size = call->attempts.n == 1 ? call->attempts.extra_size
                                                : rpcrt__extra_renew(call);
    bool streams = rpcrt__sends_stream(call);
    uint32_t metadata_size = extra_size + call->use.out_metadata_size;
    uint8_t stamp_flags =
        connection->has_stamps && rpcrt__method_needs_key(call->method)
            ? rpcrt__attempts_stamp(call, connection->stamp)
            : 0;
    uint32_t head_size =
        RPCRT__CALL_SIZE + rpcrt__stamp_size(stamp_flags) + metadata_size;
    size_t fixed = method_size + RPCRT__FRAME_SIZE + head_size;
    struct rpcrt__call_open open = {
        .stamp_flags = stamp_flags,
        .stamp = stamp_flags != 0 ? call->attempts.stamp : 0,
        .message_size = message_size,
        .metadata_size = metadata_size,
        .n_metadata =
            (uint16_t)(call->attempts.n_extra + call->use.n_out_metadata)};

    if (!rpcrt__fit((size_t)(end - at), fixed, message_size, &data_size)) {
        return NULL;
    }
    if (method_size > 0) {
        at = put_method(connection, call, at);
    }
    if (call->method_id < RPCRT_METHODS_PER_SESSION_MAX - 1) {
        call->method_session = connection->session;
    }
    open.timeout_ms = rpcrt__milliseconds_left(call->use.deadline_ns, now_ns);
    rpcrt__idmap_add(&connection->base.calls, &call->by_id,
                     ++connection->base.next_call);
    at = rpcrt__put_frame(
        at, RPCRT__FRAME_CALL, streams ? stamp_flags : stamp_flags | RPCRT__END,
        call->method_id, call->by_id.id, head_size + data_size);
    at = rpcrt__put_call_open(at, &open);
    if (extra_size > 0) {
        memcpy(at, call->attempts.extra, extra_size);
        at += extra_size;
    }
    call->attempt.out_sent = call->use.out_metadata_size + data_size;
    rpcrt__put_payload(at, call->use.out, call->attempt.out_sent,
                       call->use.out_share, gaps);
    call->attempt.written = true;
    if (streams) {
        call->stream->allowance =
            (struct rpcrt__own_allowance){.left = RPCRT__UNASKED_MAX};
        call->stream->out.window = connection->base.stream_window;
        call->stream->out.high_rtt =
            rpcrt__rtt_is_high(&connection->credits.rtt);
    }
    return at + call->attempt.out_sent;
}

/* Write the next DATA frame of a partly sent request. Returns its end, or NULL
 * if too little space is left. */
static uint8_t *
put_data(struct rpcrt_call *call, uint8_t *at, const uint8_t *end,
         struct rpcrt__gaps *gaps)
{
    uint32_t size;

    if (!rpcrt__fit((size_t)(end - at), RPCRT__FRAME_SIZE,
                    call->use.out_size - call->attempt.out_sent, &size)) {
        return NULL;
    }
    at = rpcrt__put_frame(at, RPCRT__FRAME_DATA, 0, 0, call->by_id.id, size);
    rpcrt__put_payload(at, call->use.out + call->attempt.out_sent, size,
                       call->use.out_share, gaps);
    call->attempt.out_sent += size;
    return at + size;
}

/* Write a stream's next frame. Returns its end, or NULL if too little space is left. */
static uint8_t *
put_stream(struct rpcrt__native_connection *connection, struct rpcrt_call *call,
           uint8_t *at, const uint8_t *end, struct rpcrt__gaps *gaps)
{
    struct rpcrt__call_stream *stream = call->stream;
    struct rpcrt__allowance *allowance = &connection->allowance;
    size_t cost = rpcrt__outflow_next_cost(&stream->out);
    size_t writable = rpcrt__outflow_writable(&stream->out);
    struct rpcrt__piece *piece =
        stream->out.retain_sent && !rpcrt__list_empty(&stream->out.pieces)
            ? RPCRT__ELEMENT(stream->out.pieces.next, struct rpcrt__piece, node)
            : NULL;

    if (rpcrt__inflow_owes(&stream->in)) {
        return rpcrt__inflow_put_grant(&stream->in, call->by_id.id, at, end);
    }
    if (cost > 0 &&
        !rpcrt__allowance_covers(allowance, &stream->allowance, cost)) {
        return rpcrt__allowance_ask(&stream->allowance, call->by_id.id, cost,
                                    at, end);
    }
    at = rpcrt__outflow_put(&stream->out, call->by_id.id, true, at, end, gaps);
    if (at != NULL) {
        rpcrt__allowance_take(allowance, &stream->allowance, cost);
    }
    rpcrt__call_stream_drained(call, piece, writable);
    return at;
}

static uint8_t *
put_next(struct rpcrt__native_connection *connection, struct rpcrt_call *call,
         uint8_t *at, const uint8_t *end, struct rpcrt__gaps *gaps,
         uint64_t *now_ns)
{
    if (!call->attempt.written) {
        return put_open(connection, call, at, end, gaps, now_ns);
    }
    if (call->attempt.window_due) {
        if ((size_t)(end - at) < RPCRT__FRAME_SIZE + 4) {
            return NULL;
        }
        call->attempt.window_due = false;
        at = rpcrt__put_frame(at, RPCRT__FRAME_WINDOW, 0, 0, call->by_id.id, 4);
        return rpcrt__put_u32(at, rpcrt__window_missing(call));
    }
    return call->attempt.out_sent < call->use.out_size
               ? put_data(call, at, end, gaps)
               : put_stream(connection, call, at, end, gaps);
}

/* Return the cost of a call's single request if that needs an allowance, or else
 * 0. */
static uint64_t
cost_to_open(const struct rpcrt_call *call)
{
    uint64_t cost = (uint64_t)call->use.out_size - call->use.out_metadata_size +
                    RPCRT__MESSAGE_COST;

    return cost > RPCRT__UNASKED_MAX && !call->attempt.written ? cost : 0;
}

static bool
has_more(const struct rpcrt_call *call)
{
    return call->attempt.out_sent < call->use.out_size ||
           (call->streaming && rpcrt__call_stream_has_output(call));
}

/* Return an upper bound on the bytes needed to open a call, excluding the CALL
 * frame's header. */
static size_t
open_size(const struct rpcrt__native_connection *connection,
          const struct rpcrt_call *call)
{
    size_t size = RPCRT__CALL_SIZE + RPCRT__STAMP_SIZE + call->use.out_size;

    size +=
        call->attempts.n == 1 ? call->attempts.extra_size : RPCRT__EXTRA_SIZE;
    return call->method_session == connection->session
               ? size
               : size + RPCRT__FRAME_SIZE + RPCRT_METHOD_PATH_MAX;
}

/* Return an estimate of the total size of a call's pending frames. */
static size_t
frames_size(const struct rpcrt__native_connection *connection,
            const struct rpcrt_call *call)
{
    size_t rest = call->attempt.written
                      ? call->use.out_size - call->attempt.out_sent
                      : open_size(connection, call);

    rest += call->attempt.window_due ? RPCRT__FRAME_SIZE + 4 : 0;
    rest += (rest / RPCRT_DATA_FRAME_MAX + 1) * RPCRT__FRAME_SIZE;
    if (call->streaming) {
        /* `queued` includes RPCRT__MESSAGE_COST per message, which covers the frame
         * headers unless a message needs many frames. */
        rest += 2 * (size_t)RPCRT__FRAME_SIZE + 4 + call->stream->out.queued;
    }
    return rest;
}

size_t
rpcrt__native_estimate(const struct rpcrt__native_connection *connection)
{
    size_t size = RPCRT__HEADER_SIZE +
                  (2 + connection->base.n_cancels) * RPCRT__FRAME_SIZE;
    const struct rpcrt__list *node = connection->base.sending.next;
    size_t size_max =
        rpcrt__rate_size_max(&connection->credits.rate,
                             rpcrt__connection_n_written(&connection->base),
                             connection->transport_size_max);

    for (; node != &connection->base.sending && size < size_max;
         node = node->next) {
        const void *call =
            (const char *)node - offsetof(struct rpcrt_call, queue);

        size += frames_size(connection, call);
    }
    return size < size_max ? size : size_max;
}

size_t
rpcrt__native_write(struct rpcrt__native_connection *connection, uint8_t *body,
                    size_t size, struct rpcrt__gaps *gaps)
{
    struct rpcrt__allowance *allowance = &connection->allowance;
    uint8_t *at = body + RPCRT__HEADER_SIZE;
    const uint8_t *end = body + size;
    uint64_t now_ns = 0;

    at = put_control(connection, at, end);
    while (!rpcrt__list_empty(&connection->base.sending)) {
        struct rpcrt_call *call = RPCRT__ELEMENT(connection->base.sending.next,
                                                 struct rpcrt_call, queue);
        uint64_t cost = cost_to_open(call);
        bool waits = cost > 0 && !rpcrt__allowance_covers(
                                     allowance, &allowance->singles, cost);
        uint8_t *next;

        if (rpcrt__connection_set_aside_if_late(&connection->base, call,
                                                &now_ns)) {
            continue;
        }
        next = waits
                   ? rpcrt__allowance_ask(&allowance->singles, 0, cost, at, end)
                   : put_next(connection, call, at, end, gaps, &now_ns);
        if (next == NULL) {
            break;
        }
        at = next;
        rpcrt__list_remove(&call->queue);
        if (waits) {
            rpcrt__list_append(&connection->base.set_aside, &call->queue);
            continue;
        }
        if (cost > 0) {
            rpcrt__allowance_take(allowance, &allowance->singles, cost);
        }
        if (has_more(call)) {
            rpcrt__list_append(&connection->base.sending, &call->queue);
        } else {
            call->state = RPCRT__CALL_SENT;
        }
    }
    return (size_t)(at - body);
}
