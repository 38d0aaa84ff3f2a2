/*
 * Applies incoming frames, and a direct transport's responses, to their calls.
 * Messages are already in order when they get here. An error returned from this
 * file kills the connection.
 */
#include "client/balancing/eject.h"
#include "client/calls/stream.h"
#include "core/bulk.h"
#include "text/truncate.h"
#include "wire/protobuf/in_place.h"
#include "wire/protobuf/unpack.h"

#include <inttypes.h>
#include <string.h>

/* The largest reply that is unpacked straight from the transport's message. */
#define SMALL_SIZE 1024u

static struct rpcrt_call *
find_call(const struct rpcrt__connection *connection, uint64_t id)
{
    struct rpcrt__idnode *node = rpcrt__idmap_find(&connection->calls, id);

    return node == NULL ? NULL : RPCRT__ELEMENT(node, struct rpcrt_call, by_id);
}

/* Release a stream's replay buffer, because the server has accepted the call
 * and will no longer refuse it. */
static void
accepted(struct rpcrt_call *call)
{
    if (call->streaming && call->stream->out.retain_sent) {
        rpcrt__replay_release(call);
    }
}

static enum rpcrt_code
on_hello(struct rpcrt__connection *connection, const struct rpcrt__frame *frame,
         struct rpcrt__error *ret_error)
{
    struct rpcrt__hello hello;

    if (connection->state != RPCRT__CONNECTION_HELLO) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: second HELLO");
    }
    rpcrt__get_hello(frame, &hello);
    if (hello.contexts < 2 || hello.contexts > connection->credits.contexts) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: the server takes %" PRIu32
                                " contexts of %u",
                                hello.contexts, connection->credits.contexts);
    }
    rpcrt__client_credits_reset(&connection->credits, hello.contexts);
    connection->message_size_max = hello.message_size_max;
    connection->instance = hello.instance;
    connection->has_stamps = (hello.features & RPCRT__HAS_STAMPS) != 0;
    if ((hello.features & RPCRT__HAS_ASKS) != 0) {
        connection->allowance.limit = 0;
    }
    connection->backlog.calls_max =
        hello.calls_max != 0 ? hello.calls_max : SIZE_MAX;
    connection->stream_window = hello.stream_window < RPCRT__WINDOW_MAX
                                    ? hello.stream_window
                                    : RPCRT__WINDOW_MAX;
    connection->transport_size_max = hello.transport_size_max;
    connection->state = RPCRT__CONNECTION_UP;
    pthread_cond_signal(&connection->settled);
    return RPCRT_OK;
}

/* Copy a peer's error message, truncating it if necessary. Control characters
 * other than tab and line breaks become '?', including the two-byte C1 ones,
 * because they could manipulate a terminal. */
static void
copy_text(struct rpcrt__error *error, const uint8_t *text, size_t size)
{
    size_t length = size > 0 ? strnlen((const char *)text, size) : 0;

    if (length >= sizeof error->text) {
        memcpy(error->text, text, sizeof error->text);
        length = rpcrt__text_truncate(error->text, sizeof error->text);
    } else if (length > 0) {
        memcpy(error->text, text, length);
    }
    error->text[length] = '\0';
    for (unsigned char *c = (unsigned char *)error->text; *c != '\0'; c++) {
        if (c[0] == 0xc2 && c[1] >= 0x80 && c[1] < 0xa0) {
            *c++ = '?';
            *c = '?';
        } else if (c[0] == 0x7f || (c[0] < 0x20 && c[0] != '\n' &&
                                    c[0] != '\t' && c[0] != '\r')) {
            *c = '?';
        }
    }
}

static enum rpcrt_code
on_goaway(struct rpcrt__connection *connection, unsigned number,
          const uint8_t *text, size_t size, struct rpcrt__error *ret_error)
{
    bool hello = connection->state == RPCRT__CONNECTION_HELLO;
    enum rpcrt_code code = number > RPCRT_UNAUTHENTICATED || number == 0
                               ? RPCRT_UNKNOWN
                               : (enum rpcrt_code)number;

    connection->error.code = code;
    copy_text(&connection->error, text, size);
    /* UNAVAILABLE on an open connection is a graceful shutdown, which lets
     * running calls finish. Any other GOAWAY kills the connection. */
    if (hello || code != RPCRT_UNAVAILABLE) {
        *ret_error = connection->error;
        return code;
    }
    if (connection->state == RPCRT__CONNECTION_UP) {
        connection->state = RPCRT__CONNECTION_DRAINING;
    }
    return RPCRT_OK;
}

/* End a call that the server has completed. `size` is the size of its single
 * reply, or 0. It updates `n_large`, so that the server gets enough credits in
 * advance for another reply of that size. */
static void
end(struct rpcrt__connection *connection, struct rpcrt_call *call,
    enum rpcrt_code code, enum rpcrt_origin origin, size_t size,
    struct rpcrt__delivery *delivery)
{
    size_t n = size / RPCRT_TRANSPORT_MESSAGE_LARGE;

    if (n < connection->n_large) {
        n = connection->n_large - 1;
    }
    connection->n_large =
        n < connection->credits.keep ? (unsigned)n : connection->credits.keep;
    if (!call->is_watch && !call->attempt.unsent) {
        connection->useful = true;
    }
    rpcrt__call_end(call, code, origin, delivery);
}

/* Fail a call with a single reply that gets none, or a second one. That breaks no
 * rule, because the method may stream in the server's .proto. The server's stream is
 * cancelled, and no policy repeats the call. */
static void
end_mismatched(struct rpcrt__connection *connection, struct rpcrt_call *call,
               struct rpcrt__delivery *delivery)
{
    (void)rpcrt__error_set(
        &call->result, RPCRT_UNIMPLEMENTED,
        "%s: the server %s; does the method stream in its .proto?",
        call->method->path,
        call->attempt.reply_open ? "sent more than one reply"
                                 : "ended with OK, and without a reply");
    call->attempt.mismatched = true;
    end(connection, call, RPCRT_UNIMPLEMENTED, RPCRT_ORIGIN_RUNTIME, 0,
        delivery);
}

/* Return true if the single reply is complete or, for a stream, if no message
 * is partly received. */
static bool
is_whole(const struct rpcrt_call *call)
{
    return rpcrt__receives_stream(call)
               ? call->stream->in.partial == NULL
               : call->attempt.reply_open &&
                     call->reply_received == call->reply_size;
}

/* Allocate memory for the reply that begins with `data`. If the reply is too
 * large or there is no memory, fail the call and return false. */
static bool
open_reply(struct rpcrt_call *call, const struct rpcrt__data *data,
           struct rpcrt__delivery *delivery)
{
    uint32_t size = data->message_size;
    size_t size_max = call->reply_size_max;
    struct rpcrt__error why;

    if (size > size_max) {
        rpcrt__call_fail(call, RPCRT_RESOURCE_EXHAUSTED, RPCRT_ORIGIN_LOCAL,
                         delivery,
                         "%s: reply of %" PRIu32 " bytes, the channel takes "
                         "%zu (message_size_max)",
                         call->method->path, size, size_max);
        return false;
    }
    call->reply = rpcrt__alloc_incoming(&call->arena, call->method->reply, size,
                                        data->bytes, data->size);
    if (call->reply == NULL) {
        rpcrt__call_fail(call, rpcrt__arena_error(&call->arena, size, &why),
                         RPCRT_ORIGIN_LOCAL, delivery, "%s: %s",
                         call->method->path, why.text);
        return false;
    }
    accepted(call);
    call->attempt.reply_open = true;
    call->reply_size = size;
    call->reply_received = 0;
    return true;
}

/* Handle data for a call whose server streams. Returns an error only for a
 * protocol violation. */
static enum rpcrt_code
on_stream_data(struct rpcrt__connection *connection, struct rpcrt_call *call,
               const struct rpcrt__data *data, struct rpcrt__delivery *delivery,
               struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = rpcrt__call_stream_data(call, data, ret_error);

    if (code == RPCRT_INVALID_ARGUMENT) {
        return code;
    }
    accepted(call);
    if (call->is_watch) {
        rpcrt__health_read(connection);
    } else if (!call->attempt.reply_open) {
        rpcrt__eject_on_message(connection->endpoint, call);
    }
    call->attempt.reply_open = true;
    if (code != RPCRT_OK) {
        rpcrt__call_fail(call, code, RPCRT_ORIGIN_LOCAL, delivery, "%s: %s",
                         call->method->path, ret_error->text);
    } else if (data->ends) {
        end(connection, call, RPCRT_OK, RPCRT_ORIGIN_HANDLER, 0, delivery);
    }
    return RPCRT_OK;
}

/* Unpack a small, complete reply straight from the transport's message, if a
 * completion callback or queue is waiting for it. Returns false if the reply doesn't
 * qualify, or is invalid. */
static bool
unpack_whole(struct rpcrt_call *call, const struct rpcrt__data *data)
{
    if (!data->starts || !data->ends || data->size > SMALL_SIZE ||
        data->size > call->reply_size_max || call->attempt.reply_open ||
        data->message_size != data->size || call->done == NULL) {
        return false;
    }
    call->reply_message = rpcrt__try_unpack(call->method->reply, data->bytes,
                                            data->size, &call->arena);
    return call->reply_message != NULL;
}

/* Handle data for a call with a single reply. Returns an error only for a
 * protocol violation. */
static enum rpcrt_code
on_reply_data(struct rpcrt__connection *connection, struct rpcrt_call *call,
              const struct rpcrt__data *data, struct rpcrt__delivery *delivery,
              struct rpcrt__error *ret_error)
{
    if (unpack_whole(call, data)) {
        end(connection, call, RPCRT_OK, RPCRT_ORIGIN_HANDLER, 0, delivery);
        return RPCRT_OK;
    }
    if (data->starts
            ? is_whole(call)
            : !call->attempt.reply_open && data->ends && data->size == 0) {
        end_mismatched(connection, call, delivery);
        return RPCRT_OK;
    }
    if (data->starts) {
        if (call->attempt.reply_open) {
            return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                    "protocol: a reply begins inside another");
        }
        if (!open_reply(call, data, delivery)) {
            return RPCRT_OK;
        }
    }
    if (!call->attempt.reply_open ||
        data->size > call->reply_size - call->reply_received) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: reply is longer than announced");
    }
    rpcrt__bulk_copy(call->reply + call->reply_received, data->bytes,
                     data->size);
    call->reply_received += data->size;
    if (data->ends) {
        if (call->reply_received < call->reply_size) {
            return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                    "protocol: reply is shorter than "
                                    "announced");
        }
        end(connection, call, RPCRT_OK, RPCRT_ORIGIN_HANDLER, call->reply_size,
            delivery);
    } else if (!call->attempt.has_message && is_whole(call)) {
        call->attempt.has_message = true;
        /* The server may stream, and would then wait for a WINDOW forever. */
        call->attempt.window_due = connection->transport->call == NULL &&
                                   rpcrt__window_missing(call) > 0;
        if (call->attempt.window_due && call->state == RPCRT__CALL_SENT) {
            call->state = RPCRT__CALL_SENDING;
            rpcrt__list_append(&connection->sending, &call->queue);
        }
    }
    return RPCRT_OK;
}

static enum rpcrt_code
on_data(struct rpcrt__connection *connection, const struct rpcrt__data *data,
        struct rpcrt__delivery *delivery, struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = find_call(connection, data->call);

    if (call == NULL) {
        return RPCRT_OK; /* the call has already ended */
    }
    return rpcrt__receives_stream(call)
               ? on_stream_data(connection, call, data, delivery, ret_error)
               : on_reply_data(connection, call, data, delivery, ret_error);
}

static enum rpcrt_code
on_window(struct rpcrt__connection *connection, uint64_t id, uint32_t bytes,
          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = find_call(connection, id);
    enum rpcrt_code code;

    if (call == NULL) {
        return RPCRT_OK;
    }
    if (!rpcrt__sends_stream(call)) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: WINDOW of a call that sends one "
                                "message");
    }
    if (connection->transport->call ==
        NULL) { /* Only a native window update proves that the server accepted
                   the call. HTTP's link generates its own. */
        accepted(call);
    }
    code = rpcrt__outflow_grant(&call->stream->out, bytes, ret_error);
    rpcrt__call_stream_schedule(call);
    return code;
}

/* Decode response headers or trailers. If there are more than a call can hold,
 * a direct transport passes only the count UINT16_MAX, and this returns
 * RESOURCE_EXHAUSTED. */
static enum rpcrt_code
read_metadata(const struct rpcrt_call *call, struct rpcrt__metadata *metadata,
              const uint8_t *bytes, size_t size, size_t n_entries,
              struct rpcrt__error *ret_error)
{
    size_t size_max = call->channel->options.metadata_size_max;

    return n_entries == UINT16_MAX
               ? rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                  "the server sent more metadata than a call "
                                  "can have, which is %u entries and %zu bytes "
                                  "(metadata_size_max)",
                                  RPCRT_METADATA_ENTRIES_MAX, size_max)
               : rpcrt__metadata_decode(metadata, bytes, size, n_entries,
                                        size_max, ret_error);
}

static enum rpcrt_code
on_headers(struct rpcrt__connection *connection,
           const struct rpcrt__headers *headers,
           struct rpcrt__delivery *delivery, struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = find_call(connection, headers->call);
    enum rpcrt_code code;

    if (call == NULL) {
        return RPCRT_OK;
    }
    if (call->attempt.headers_received || call->attempt.reply_open) {
        return rpcrt__error_set(
            ret_error, RPCRT_INTERNAL, "protocol: HEADERS behind %s",
            call->attempt.headers_received ? "HEADERS" : "DATA");
    }
    call->has_reply_metadata = true;
    code =
        read_metadata(call, &call->reply_headers, headers->metadata,
                      headers->metadata_size, headers->n_metadata, ret_error);
    if (code == RPCRT_INVALID_ARGUMENT) {
        return code;
    }
    accepted(call);
    call->attempt.headers_received = true;
    if (code != RPCRT_OK) {
        rpcrt__call_fail(call, code, RPCRT_ORIGIN_LOCAL, delivery, "%s: %s",
                         call->method->path, ret_error->text);
    } else if (call->streaming) {
        rpcrt__call_stream_wake(call);
    }
    return RPCRT_OK;
}

/* Keep a status's details, or add to the call's message why they are missing. */
static void
take_details(struct rpcrt_call *call, const struct rpcrt__status *status)
{
    size_t size_max = call->channel->options.metadata_size_max;
    struct rpcrt__error why;

    if (status->details_size > size_max) {
        (void)rpcrt__error_set(&why, RPCRT_OK,
                               "error details of %" PRIu32
                               " bytes were dropped: the channel takes %zu "
                               "(metadata_size_max)",
                               status->details_size, size_max);
        rpcrt__call_append(call, why.text);
        return;
    }
    call->details =
        rpcrt__arena_copy(&call->arena, status->details, status->details_size);
    if (call->details == NULL) {
        rpcrt__call_append(call, "the error details were dropped: no memory");
        return;
    }
    call->details_size = status->details_size;
}

/* Return true if a status shows that a call with a single reply has met a stream. A
 * direct transport counts the replies itself, and marks its verdict as LOCAL. */
static bool
shows_mismatch(const struct rpcrt_call *call,
               const struct rpcrt__status *status)
{
    if (call->connection->transport->call != NULL) {
        return status->origin == RPCRT_ORIGIN_LOCAL;
    }
    return status->code == RPCRT_OK && !rpcrt__receives_stream(call) &&
           !call->attempt.reply_open;
}

static enum rpcrt_code
on_status(struct rpcrt__connection *connection,
          const struct rpcrt__status *status, struct rpcrt__delivery *delivery,
          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = find_call(connection, status->call);
    enum rpcrt_code code;
    enum rpcrt_code taken;
    enum rpcrt_origin origin;

    if (call == NULL) {
        return RPCRT_OK;
    }
    if (shows_mismatch(call, status)) {
        end_mismatched(connection, call, delivery);
        return RPCRT_OK;
    }
    code = status->code > RPCRT_UNAUTHENTICATED ? RPCRT_UNKNOWN
                                                : (enum rpcrt_code)status->code;
    origin = status->origin == RPCRT_ORIGIN_HANDLER ? RPCRT_ORIGIN_HANDLER
                                                    : RPCRT_ORIGIN_RUNTIME;
    if (code == RPCRT_OK && !is_whole(call)) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: status OK inside a reply");
    }
    call->has_reply_metadata = true;
    taken = read_metadata(call, &call->reply_metadata, status->metadata,
                          status->metadata_size, status->n_metadata, ret_error);
    if (taken == RPCRT_INVALID_ARGUMENT) {
        return taken;
    }
    if (code == RPCRT_OK && taken != RPCRT_OK) {
        rpcrt__call_fail(call, taken, RPCRT_ORIGIN_LOCAL, delivery, "%s: %s",
                         call->method->path, ret_error->text);
        return RPCRT_OK;
    }
    copy_text(&call->result, status->text, status->text_size);
    if (status->details_size > 0) {
        take_details(call, status);
    }
    call->attempt.refused = status->refused;
    call->attempt.unsent = status->unsent;
    call->attempt.maybe_refused = status->maybe_refused;
    call->attempt.retry_after_ms = status->retry_after_ms;
    end(connection, call, code, origin,
        code == RPCRT_OK && !rpcrt__receives_stream(call) ? call->reply_size
                                                          : 0,
        delivery);
    return RPCRT_OK;
}

static void
on_progress(struct rpcrt__connection *connection,
            const struct rpcrt__response *response)
{
    struct rpcrt_call *call = find_call(connection, response->call);

    if (call == NULL) {
        return;
    }
    call->queued = response->progress == RPCRT__PROGRESS_QUEUED;
    if (call->queued) {
        rpcrt__health_on_queued(connection);
    }
    if (response->progress == RPCRT__PROGRESS_ACCEPTED) {
        accepted(call);
    }
    if (response->progress == RPCRT__PROGRESS_BARE_HEADERS && call->streaming) {
        call->attempt.bare_headers = true;
        rpcrt__call_stream_wake(call);
    }
    if (response->progress == RPCRT__PROGRESS_KEPT && !call->is_watch) {
        connection->useful = true;
    }
}

enum rpcrt_code
rpcrt__connection_on_response(struct rpcrt__connection *connection,
                              const struct rpcrt__response *response,
                              struct rpcrt__delivery *delivery,
                              struct rpcrt__error *ret_error)
{
    if (response->data != NULL) {
        return on_data(connection, response->data, delivery, ret_error);
    }
    if (response->headers != NULL) {
        return on_headers(connection, response->headers, delivery, ret_error);
    }
    if (response->status != NULL) {
        return on_status(connection, response->status, delivery, ret_error);
    }
    if (response->goaway != NULL) {
        connection->retired = response->orderly != 0;
        return on_goaway(connection, RPCRT_UNAVAILABLE,
                         (const uint8_t *)response->goaway,
                         strlen(response->goaway), ret_error);
    }
    if (response->progress != RPCRT__PROGRESS_NONE) {
        on_progress(connection, response);
    }
    return response->window == 0 ? RPCRT_OK
                                 : on_window(connection, response->call,
                                             response->window, ret_error);
}

/* Handle any frame other than DATA, which has its own fast path. */
static enum rpcrt_code
on_frame(struct rpcrt__connection *connection, const struct rpcrt__frame *frame,
         struct rpcrt__delivery *delivery, struct rpcrt__error *ret_error)
{
    struct rpcrt__response response = {.call = frame->call};
    struct rpcrt__headers headers;
    struct rpcrt__status status;

    switch (frame->type) {
    case RPCRT__FRAME_HELLO:
        return on_hello(connection, frame, ret_error);
    case RPCRT__FRAME_GOAWAY:
        connection->retired = frame->aux == RPCRT_UNAVAILABLE;
        return on_goaway(connection, frame->aux, frame->payload, frame->size,
                         ret_error);
    case RPCRT__FRAME_STATUS:
        rpcrt__get_status(frame, &status);
        response.status = &status;
        break;
    case RPCRT__FRAME_WINDOW:
        response.window = rpcrt__get_u32(frame->payload);
        break;
    case RPCRT__FRAME_HEADERS:
        rpcrt__get_headers(frame, &headers);
        response.headers = &headers;
        break;
    case RPCRT__FRAME_STAMP:
        connection->stamp = rpcrt__get_u64(frame->payload);
        return RPCRT_OK;
    case RPCRT__FRAME_GRANT:
        rpcrt__allowance_on_grant(connection, frame);
        return RPCRT_OK;
    case RPCRT__FRAME_ALLOW:
        connection->allowance.limit = rpcrt__get_u64(frame->payload);
        return RPCRT_OK;
    case RPCRT__FRAME_PING:
        connection->pong_due = true;
        return RPCRT_OK;
    default: /* a PONG has already counted as a sign of life */
        return RPCRT_OK;
    }
    return rpcrt__connection_on_response(connection, &response, delivery,
                                         ret_error);
}

enum rpcrt_code
rpcrt__connection_read(struct rpcrt__connection *connection,
                       const uint8_t *bytes, size_t size,
                       struct rpcrt__delivery *delivery,
                       struct rpcrt__error *ret_error)
{
    size_t at = RPCRT__HEADER_SIZE;
    struct rpcrt__frame frame;
    struct rpcrt__data data;
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK && rpcrt__next_frame(bytes, size, &at, &frame)) {
        if (connection->state == RPCRT__CONNECTION_HELLO &&
            frame.type != RPCRT__FRAME_HELLO &&
            frame.type != RPCRT__FRAME_GOAWAY) {
            code = rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                    "protocol: the server did not begin with "
                                    "HELLO");
        } else if (frame.type == RPCRT__FRAME_DATA) {
            rpcrt__get_data(&frame, &data);
            code = on_data(connection, &data, delivery, ret_error);
        } else {
            code = on_frame(connection, &frame, delivery, ret_error);
        }
    }
    return code;
}
