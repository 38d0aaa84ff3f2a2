/*
 * The client side of a stream: the functions through which the protocol moves
 * messages, and the program's send, receive, close and finish. call.c opens the
 * stream.
 */
#include "client/calls/stream.h"

#include "client/calls/misuse.h"
#include "client/calls/queue.h"
#include "core/alloc.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/thread.h"
#include "core/wait.h"
#include "text/phrases.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/packable.h"
#include "wire/protobuf/unpack.h"

/* -- creation and freeing -------------------------------------------------- */

static struct rpcrt__call_stream *
stream_new(const struct rpcrt_channel *channel)
{
    struct rpcrt__call_stream *stream = rpcrt__calloc(1, sizeof *stream);

    if (stream == NULL || !rpcrt__cond_init(&stream->readable) ||
        !rpcrt__cond_init(&stream->writable)) {
        rpcrt__free(stream);
        return NULL;
    }
    rpcrt__arena_init(&stream->arena, channel->options.arena_size_max);
    stream->arena.frugal = true;
    return stream;
}

bool
rpcrt__call_stream_begin(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    if (stream == NULL) {
        stream = stream_new(call->channel);
        if (stream == NULL) {
            return false;
        }
        call->stream = stream;
    }
    /* The send window stays 0 until the call is written to a connection. */
    rpcrt__outflow_init(&stream->out, 0, RPCRT_STREAM_QUEUE);
    rpcrt__replay_begin(call);
    rpcrt__inflow_init(&stream->in, call->channel->options.stream_window);
    stream->in.type = call->method->reply;
    stream->in.copies_strings = call->channel->options.replace_zeros;
    stream->dropping = false;
    stream->allowance.has_asked = false;
    call->streaming = true;
    return true;
}

void
rpcrt__call_stream_set_aside(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    if (stream->lends_message) {
        stream->lends_message = false;
        rpcrt__arena_swap(&stream->arena, &call->previous);
        stream->arena.exhausted = false;
    }
}

void
rpcrt__call_stream_inherit(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    if (stream->has_inherited) {
        rpcrt__arena_reset(&stream->arena); /* that is two uses old */
    }
    rpcrt__arena_join(&stream->arena, &call->arena);
    rpcrt__arena_reset(&call->arena);
    stream->has_inherited = true;
}

const struct rpcrt_method *
rpcrt__call_stream_leave(struct rpcrt_call *call)
{
    const struct rpcrt_method *cancelled_stream = NULL;

    rpcrt__queue_remove_stream(call);
    if (!call->streaming) {
        return NULL;
    }
    if (!atomic_load(&call->ended)) {
        cancelled_stream = call->method;
    }
    rpcrt__call_abandon(call);
    rpcrt__inflow_fini(&call->stream->in);
    call->streaming = false;
    return cancelled_stream;
}

void
rpcrt__call_stream_free(struct rpcrt_call *call, struct rpcrt__arena *lent)
{
    struct rpcrt__call_stream *stream = call->stream;

    if (stream == NULL) {
        return;
    }
    (void)rpcrt__call_stream_leave(call);
    pthread_mutex_lock(&call->channel->lock);
    rpcrt__list_remove(&call->event_node);
    pthread_mutex_unlock(&call->channel->lock);
    rpcrt__arena_salvage(lent, &stream->arena);
    (void)pthread_cond_destroy(&stream->writable);
    (void)pthread_cond_destroy(&stream->readable);
    rpcrt__free(stream);
    call->stream = NULL;
}

/* -- for the protocol ------------------------------------------------------ */

static bool
sends(const struct rpcrt_call *call)
{
    return call->streaming && rpcrt__sends_stream(call);
}

bool
rpcrt__call_stream_has_output(const struct rpcrt_call *call)
{
    const struct rpcrt__call_stream *stream = call->stream;

    RPCRT__HOLDS(&call->channel->lock);
    return rpcrt__inflow_owes(&stream->in) ||
           (sends(call) && !stream->allowance.has_asked &&
            rpcrt__outflow_ready(&stream->out, true));
}

void
rpcrt__call_stream_drained(struct rpcrt_call *call, struct rpcrt__piece *piece,
                           size_t writable)
{
    struct rpcrt__outflow *out = &call->stream->out;

    if (piece != NULL && out->pieces.next != &piece->node) {
        rpcrt__replay_keep(call, piece);
    }
    rpcrt__replay_shrink_queue(out, writable);
    if (writable == 0 && rpcrt__outflow_writable(out) > 0) {
        call->stream->writable_due = true;
        rpcrt__channel_add_event(call->channel, call);
    }
}

void
rpcrt__call_stream_schedule(struct rpcrt_call *call)
{
    if (call->state == RPCRT__CALL_SENT &&
        rpcrt__call_stream_has_output(call)) {
        call->state = RPCRT__CALL_SENDING;
        rpcrt__list_append(&call->connection->sending, &call->queue);
    }
}

void
rpcrt__call_stream_wake(struct rpcrt_call *call)
{
    call->stream->readable_due = true;
    rpcrt__channel_add_event(call->channel, call);
}

void
rpcrt__call_stream_signal(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    if (stream->readable_due || stream->writable_due) {
        rpcrt__queue_report_stream(call);
    }
    if (stream->readable_due) {
        stream->readable_due = false;
        (void)pthread_cond_broadcast(&stream->readable);
    }
    if (stream->writable_due) {
        stream->writable_due = false;
        (void)pthread_cond_broadcast(&stream->writable);
    }
}

enum rpcrt_code
rpcrt__call_stream_data(struct rpcrt_call *call, const struct rpcrt__data *data,
                        struct rpcrt__error *ret_error)
{
    struct rpcrt__call_stream *stream = call->stream;
    bool none = rpcrt__list_empty(&stream->in.pieces);
    enum rpcrt_code code =
        rpcrt__inflow_data(&stream->in, data, call->reply_size_max, ret_error);
    struct rpcrt__piece *piece;

    if (code == RPCRT_OK && stream->dropping) {
        while ((piece = rpcrt__inflow_take(&stream->in)) != NULL) {
            rpcrt__piece_free(piece);
        }
        rpcrt__call_stream_schedule(call);
    } else if (code == RPCRT_OK && none &&
               !rpcrt__list_empty(&stream->in.pieces)) {
        rpcrt__call_stream_wake(call);
    }
    return code;
}

void
rpcrt__call_stream_end(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    rpcrt__replay_release(call);
    rpcrt__outflow_fini(&stream->out);
    if (call->use.origin == RPCRT_ORIGIN_LOCAL) {
        rpcrt__inflow_fini(&stream->in);
    }
    stream->writable_due = true;
    rpcrt__call_stream_wake(call);
}

static bool
receives(const struct rpcrt_call *call)
{
    return call->streaming && rpcrt__receives_stream(call);
}

/* Return true if the call is a stream for which `fits` is true. Otherwise
 * record a misuse of `function`, unless the stream failed to open: the call's
 * result then has the error. */
static bool
check_kind(struct rpcrt_call *call, bool (*fits)(const struct rpcrt_call *call),
           const char *function)
{
    if (rpcrt__misuse_forked(call)) {
        return false;
    }
    if (fits(call)) {
        rpcrt__misuse_forget(call);
        return true;
    }
    if (atomic_load(&call->started_twice)) {
        (void)rpcrt__misuse(
            call, "the call is still in use for %s: finish that first",
            call->method->path);
    } else if (call->use.cancelled_stream != NULL) {
        (void)rpcrt__misuse_cancelled_stream(call);
    } else if (call->method == NULL || !rpcrt__is_opened(call)) {
        (void)rpcrt__misuse(call, "no stream is open: call x_open() before %s",
                            function);
    } else if (call->streaming) {
        (void)rpcrt__misuse(
            call,
            "%s: this method doesn't stream in that direction, so it has no %s",
            call->method->path, function);
    }
    return false;
}

/* Fail the call with a local error, unless it has already ended. */
static void
fail(struct rpcrt_call *call, const struct rpcrt__error *error)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__delivery delivery;

    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    if (call->state != RPCRT__CALL_IDLE) {
        rpcrt__call_fail(call, error->code, RPCRT_ORIGIN_LOCAL, &delivery,
                         "%s: %s", call->method->path, error->text);
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
}

/* -- sending --------------------------------------------------------------- */

/* Save the first warning about a field that the server won't receive. */
static void
take_note(void *arg, const ProtobufCFieldDescriptor *field, const char *text)
{
    struct rpcrt__error *note = arg;

    (void)field;
    if (note->text[0] == '\0') {
        (void)rpcrt__error_set(note, RPCRT_OK, "%s", text);
    }
}

static struct rpcrt__piece *
pack(const struct rpcrt_call *call, const ProtobufCMessage *message,
     struct rpcrt__error *ret_note, struct rpcrt__error *ret_error)
{
    struct rpcrt__piece *piece =
        rpcrt__asan_rejects(message)
            ? NULL
            : rpcrt__piece_pack(call->method->request, message, UINT32_MAX / 2);
    size_t size;

    if (piece != NULL) {
        return piece;
    }
    if (rpcrt__plain_check(call->method->request, message, "message",
                           &rpcrt__no_dead_stack, take_note, ret_note,
                           ret_error) != RPCRT_OK) {
        return NULL;
    }
    size = rpcrt__packed_size(message);
    if (size <= UINT32_MAX / 2) {
        piece = rpcrt__piece_new((uint32_t)size);
    }
    if (piece == NULL) {
        (void)rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                               "no memory for a message of %zu bytes", size);
    } else {
        rpcrt__pack_checked(message, size, piece->bytes);
    }
    return piece;
}

/* Wait for one of the stream's conditions. Returns false at `end_ns`. [locked;
 * unlocks meanwhile] */
static bool
await(struct rpcrt_call *call, pthread_cond_t *condition, uint64_t end_ns)
{
    bool in_time;

    atomic_store_explicit(&call->waiter, (uintptr_t)pthread_self(),
                          memory_order_relaxed);
    in_time = rpcrt__send_or_wait(condition, &call->channel->lock, end_ns);
    atomic_store_explicit(&call->waiter, 0, memory_order_relaxed);
    return in_time;
}

/* Wait until the send queue has space. Returns false if the call has ended,
 * sending is closed, or waiting could deadlock. [locked; unlocks meanwhile] */
static bool
wait_writable(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    RPCRT__HOLDS(&call->channel->lock);
    while (call->state != RPCRT__CALL_IDLE && !stream->out.closed &&
           rpcrt__outflow_writable(&stream->out) == 0) {
        if (rpcrt__misuse_wait(call)) {
            return false;
        }
        (void)await(call, &stream->writable, RPCRT__NEVER);
    }
    if (call->state != RPCRT__CALL_IDLE && stream->out.closed) {
        (void)rpcrt__misuse(call,
                            "%s: nothing can be sent any more after "
                            "x_close_send()",
                            call->method->path);
    }
    return call->state != RPCRT__CALL_IDLE && !stream->out.closed;
}

/* Return true if the service config, and the server if the call has a
 * connection, allow a message of `size` bytes. Otherwise set `ret_error`.
 * [locked] */
static bool
check_size(const struct rpcrt_call *call, uint32_t size,
           struct rpcrt__error *ret_error)
{
    RPCRT__HOLDS(&call->channel->lock);
    if (size > call->request_size_max) {
        (void)rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                               "message of %u bytes, the service config allows "
                               "%u",
                               (unsigned)size,
                               (unsigned)call->request_size_max);
        return false;
    }
    if (call->connection != NULL && size > call->connection->message_size_max) {
        (void)rpcrt__error_set(
            ret_error, RPCRT_RESOURCE_EXHAUSTED,
            "message of %u bytes" RPCRT__SAYS_SERVER_TAKES "%u "
            "(message_size_max)",
            (unsigned)size, (unsigned)call->connection->message_size_max);
        return false;
    }
    return true;
}

bool
rpcrt_call_send(struct rpcrt_call *call, const ProtobufCMessage *message)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__error error = {.code = RPCRT_OK};
    struct rpcrt__error note = {.text = ""};
    struct rpcrt__piece *piece;
    bool taken;

    if (!check_kind(call, sends, "x_send()")) {
        return false;
    }
    piece = pack(call, message, &note, &error);
    if (piece == NULL) {
        fail(call, &error);
        return false;
    }
    if (channel->chain.has_message_hooks) {
        rpcrt__call_show_message(call, message, false);
    }
    pthread_mutex_lock(&channel->lock);
    taken = wait_writable(call) && check_size(call, piece->size, &error);
    if (taken && note.text[0] != '\0') {
        rpcrt__call_note(call, note.text);
    }
    if (taken) {
        rpcrt__outflow_add(&call->stream->out, piece);
        rpcrt__call_stream_schedule(call);
    }
    rpcrt__channel_send_and_unlock(channel);
    if (!taken) {
        rpcrt__piece_free(piece);
    }
    if (error.code != RPCRT_OK) {
        fail(call, &error);
    }
    return taken;
}

void
rpcrt_call_close_send(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;

    if (!check_kind(call, sends, "x_close_send()")) {
        return;
    }
    pthread_mutex_lock(&channel->lock);
    if (call->state != RPCRT__CALL_IDLE && !call->stream->out.closed) {
        call->stream->out.closed = true;
        rpcrt__call_stream_schedule(call);
    }
    rpcrt__channel_send_and_unlock(channel);
}

size_t
rpcrt_call_writable(struct rpcrt_call *call)
{
    size_t writable = 0;

    if (rpcrt__forked) {
        return 0;
    }
    pthread_mutex_lock(&call->channel->lock);
    if (sends(call) && call->state != RPCRT__CALL_IDLE) {
        writable = rpcrt__outflow_writable(&call->stream->out);
    }
    pthread_mutex_unlock(&call->channel->lock);
    return writable;
}

/* -- receiving ------------------------------------------------------------- */

/* Unpack a received message, consuming `piece`. The result is valid until the
 * next message is read. Returns NULL, and sets `ret_error`, on failure. */
static const ProtobufCMessage *
unpack(struct rpcrt_call *call, struct rpcrt__piece *piece,
       struct rpcrt__error *ret_error)
{
    const ProtobufCMessageDescriptor *type = call->method->reply;
    struct rpcrt__arena *arena = &call->stream->arena;
    struct rpcrt__error error;
    const uint8_t *bytes = piece->bytes;
    uint32_t size = piece->size;
    ProtobufCMessage *message;
    enum rpcrt_code code;

    if (call->stream->lends_message) {
        rpcrt__call_stream_set_aside(call); /* this one may be unreadable */
    } else {
        rpcrt__arena_reset(arena);
        call->stream->has_inherited = false;
    }
    piece = rpcrt__piece_offer(piece, arena);
    code = rpcrt__unpack_reply(type, bytes, size, arena,
                               call->channel->options.replace_zeros, &message,
                               &error);
    rpcrt__piece_free(piece);
    if (code != RPCRT_OK) {
        (void)rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                               "message can't be read: %s", error.text);
        return NULL;
    }
    if (message == NULL) {
        (void)rpcrt__arena_error(arena, size, ret_error);
        return NULL;
    }
    if (call->settings.retires_replies) {
        rpcrt__call_retire_reply(call);
    }
    rpcrt__arena_reset(&call->previous);
    call->stream->lends_message = true;
    return message;
}

/* Fail a stream because a received message can't be unpacked. Later messages
 * are discarded. If the stream has already ended, the error replaces only an OK
 * status. */
static void
fail_to_read(struct rpcrt_call *call, const struct rpcrt__error *error)
{
    struct rpcrt_channel *channel = call->channel;

    fail(call, error);
    (void)rpcrt__call_wait_over(call, RPCRT__NEVER);
    pthread_mutex_lock(&channel->lock);
    rpcrt__inflow_fini(&call->stream->in);
    pthread_mutex_unlock(&channel->lock);
    if (call->result.code == RPCRT_OK) {
        call->use.origin = RPCRT_ORIGIN_LOCAL;
        (void)rpcrt__error_set(&call->result, error->code, "%s: %s",
                               call->method->path, error->text);
    }
}

/* Return true if x_next() wouldn't block. [locked] */
static bool
is_readable(const struct rpcrt_call *call)
{
    RPCRT__HOLDS(&call->channel->lock);
    return call->state == RPCRT__CALL_IDLE ||
           !rpcrt__list_empty(&call->stream->in.pieces);
}

/* Wait for the next received message, and return it still packed. Returns NULL
 * at the end of the stream, or if waiting could deadlock. */
static struct rpcrt__piece *
take(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__call_stream *stream = call->stream;
    struct rpcrt__piece *piece;

    pthread_mutex_lock(&channel->lock);
    while (!is_readable(call)) {
        if (rpcrt__misuse_wait(call)) {
            pthread_mutex_unlock(&channel->lock);
            return NULL;
        }
        (void)await(call, &stream->readable, RPCRT__NEVER);
    }
    piece = rpcrt__inflow_take(&stream->in);
    if (piece != NULL) {
        rpcrt__inflow_grow(
            &stream->in, piece->size,
            call->connection != NULL
                ? call->connection->protocol->round_trip_ns(call->connection)
                : 0,
            RPCRT__WINDOW_MAX);
        if (is_readable(call)) {
            rpcrt__queue_report_stream(call);
        }
    }
    rpcrt__call_stream_schedule(call);
    if (call->state == RPCRT__CALL_SENT) {
        pthread_mutex_unlock(&channel->lock); /* there is no window update to
                                                 send */
    } else {
        rpcrt__channel_send_and_unlock(channel);
    }
    return piece;
}

bool
rpcrt_call_next(struct rpcrt_call *call, const ProtobufCMessage **ret_message)
{
    struct rpcrt__error error;
    const ProtobufCMessage *message;
    struct rpcrt__piece *piece;

    if (!check_kind(call, receives, "x_next()")) {
        return false;
    }
    piece = take(call);
    if (piece == NULL) {
        return false;
    }
    message = unpack(call, piece, &error);
    if (message == NULL) {
        fail_to_read(call, &error);
        return false;
    }
    if (call->channel->chain.has_message_hooks) {
        rpcrt__call_show_message(call, message, true);
    }
    if (ret_message != NULL) {
        *ret_message = message;
    }
    return true;
}

/* -- waiting --------------------------------------------------------------- */

/* Wait on the stream's `readable` condition until `settled` returns true.
 * Returns OK, DEADLINE_EXCEEDED on timeout, or FAILED_PRECONDITION for
 * misuse. */
static enum rpcrt_code
wait_until(struct rpcrt_call *call, int timeout_ms,
           bool (*settled)(const struct rpcrt_call *call))
{
    struct rpcrt_channel *channel = call->channel;
    uint64_t end_ns = rpcrt__wait_end_ns(timeout_ms);
    bool in_time = timeout_ms != 0;
    bool over;

    if (rpcrt__misuse_forked(call)) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&channel->lock);
    while (!settled(call) && in_time) {
        if (rpcrt__misuse_wait(call)) {
            pthread_mutex_unlock(&channel->lock);
            return RPCRT_FAILED_PRECONDITION;
        }
        in_time = await(call, &call->stream->readable, end_ns);
    }
    over = settled(call);
    pthread_mutex_unlock(&channel->lock);
    return over ? RPCRT_OK : RPCRT_DEADLINE_EXCEEDED;
}

enum rpcrt_code
rpcrt_call_wait_next(struct rpcrt_call *call, int timeout_ms)
{
    /* A poll checks the stream's own state, because the last on_event() may run
     * before rpcrt_call_wait() would see the end. */
    bool polls = call->streaming && timeout_ms == 0;

    return receives(call) || polls ? wait_until(call, timeout_ms, is_readable)
                                   : rpcrt_call_wait(call, timeout_ms);
}

/* Return true if the headers have arrived or no longer can: they precede any
 * reply data and the end of the call. [locked] */
static bool
has_headers(const struct rpcrt_call *call)
{
    RPCRT__HOLDS(&call->channel->lock);
    return call->state == RPCRT__CALL_IDLE || call->attempt.headers_received ||
           call->attempt.bare_headers || call->attempt.reply_open;
}

enum rpcrt_code
rpcrt_call_wait_headers(struct rpcrt_call *call, int timeout_ms)
{
    return call->streaming ? wait_until(call, timeout_ms, has_headers)
                           : rpcrt_call_wait(call, timeout_ms);
}

void
rpcrt_call_on_event(struct rpcrt_call *call, rpcrt_event_fn *fn, void *arg)
{
    struct rpcrt_channel *channel = call->channel;

    if (rpcrt__forked) {
        return;
    }
    pthread_mutex_lock(&channel->lock);
    rpcrt__channel_drop_events(channel, call);
    call->on_event = fn;
    call->event_arg = arg;
    pthread_mutex_unlock(&channel->lock);
}

/* -- finishing ------------------------------------------------------------- */

/* Discard all received and future messages, while still granting window so that
 * the server isn't blocked. */
static void
drop_messages(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;
    struct rpcrt__piece *piece;

    pthread_mutex_lock(&call->channel->lock);
    stream->dropping = true;
    while ((piece = rpcrt__inflow_take(&stream->in)) != NULL) {
        rpcrt__piece_free(piece);
    }
    rpcrt__call_stream_schedule(call);
    rpcrt__channel_send_and_unlock(call->channel);
}

enum rpcrt_code
rpcrt_call_finish(struct rpcrt_call *call, const ProtobufCMessage **ret_reply)
{
    if (!rpcrt__misuse_none(call, true) ||
        (atomic_load(&call->blocked) != RPCRT__OVER &&
         rpcrt__misuse_wait(call))) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (ret_reply != NULL && receives(call)) {
        return rpcrt__misuse(
            call,
            "%s: the server sends a stream: read its messages with x_next()",
            call->method->path);
    }
    if (sends(call)) {
        rpcrt_call_close_send(call);
    }
    if (receives(call)) {
        drop_messages(call);
    }
    if (!rpcrt__call_wait_over(call, RPCRT__NEVER)) {
        return rpcrt__misuse(call, "%s: another thread waits for its end",
                             call->method->path);
    }
    rpcrt__queue_remove_stream(call);
    if (ret_reply != NULL && !receives(call)) {
        return rpcrt__call_take(call, ret_reply);
    }
    return call->result.code;
}
