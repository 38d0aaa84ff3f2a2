/*
 * Applies what the server has sent to its calls. The protocol has already put it in
 * order. An error returned from this file kills the connection.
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

void
rpcrt__call_accepted(struct rpcrt_call *call)
{
    if (call->streaming && call->stream->out.retain_sent) {
        rpcrt__replay_release(call);
    }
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

enum rpcrt_code
rpcrt__connection_on_goaway(struct rpcrt__connection *connection,
                            unsigned number, const uint8_t *text, size_t size,
                            struct rpcrt__error *ret_error)
{
    bool is_early = connection->state == RPCRT__CONNECTION_GREETING;
    enum rpcrt_code code = number > RPCRT_UNAUTHENTICATED || number == 0
                               ? RPCRT_UNKNOWN
                               : (enum rpcrt_code)number;

    connection->error.code = code;
    copy_text(&connection->error, text, size);
    /* UNAVAILABLE on an open connection is a graceful shutdown, which lets
     * running calls finish. Any other GOAWAY kills the connection. */
    if (is_early || code != RPCRT_UNAVAILABLE) {
        *ret_error = connection->error;
        return code;
    }
    if (connection->state == RPCRT__CONNECTION_UP) {
        connection->state = RPCRT__CONNECTION_DRAINING;
    }
    return RPCRT_OK;
}

/* End a call that the server has completed. `size` is the size of its single
 * reply, or 0. */
static void
end(struct rpcrt__connection *connection, struct rpcrt_call *call,
    enum rpcrt_code code, enum rpcrt_origin origin, size_t size,
    struct rpcrt__delivery *delivery)
{
    connection->protocol->on_completed(connection, size);
    if (!call->is_watch && !call->attempt.unsent) {
        connection->useful = true;
    }
    rpcrt__call_end(call, code, origin, delivery);
}

void
rpcrt__call_end_mismatched(struct rpcrt_call *call,
                           struct rpcrt__delivery *delivery)
{
    (void)rpcrt__error_set(
        &call->result, RPCRT_UNIMPLEMENTED,
        "%s: the server %s; does the method stream in its .proto?",
        call->method->path,
        call->attempt.reply_open ? "sent more than one reply"
                                 : "ended with OK, and without a reply");
    call->attempt.mismatched = true;
    end(call->connection, call, RPCRT_UNIMPLEMENTED, RPCRT_ORIGIN_RUNTIME, 0,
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
                     call->attempt.reply_received == call->attempt.reply_size;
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
    call->attempt.reply = rpcrt__alloc_incoming(
        &call->arena, call->method->reply, size, data->bytes, data->size);
    if (call->attempt.reply == NULL) {
        rpcrt__call_fail(call, rpcrt__arena_error(&call->arena, size, &why),
                         RPCRT_ORIGIN_LOCAL, delivery, "%s: %s",
                         call->method->path, why.text);
        return false;
    }
    rpcrt__call_accepted(call);
    call->attempt.reply_open = true;
    call->attempt.reply_size = size;
    call->attempt.reply_received = 0;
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
    rpcrt__call_accepted(call);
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
    call->use.reply_message = rpcrt__try_unpack(
        call->method->reply, data->bytes, data->size, &call->arena);
    return call->use.reply_message != NULL;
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
        rpcrt__call_end_mismatched(call, delivery);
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
        data->size > call->attempt.reply_size - call->attempt.reply_received) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: reply is longer than announced");
    }
    rpcrt__bulk_copy(call->attempt.reply + call->attempt.reply_received,
                     data->bytes, data->size);
    call->attempt.reply_received += data->size;
    if (data->ends) {
        if (call->attempt.reply_received < call->attempt.reply_size) {
            return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                    "protocol: reply is shorter than "
                                    "announced");
        }
        end(connection, call, RPCRT_OK, RPCRT_ORIGIN_HANDLER,
            call->attempt.reply_size, delivery);
    } else if (!call->attempt.has_message && is_whole(call)) {
        call->attempt.has_message = true;
        connection->protocol->on_whole_reply(connection, call);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__connection_on_data(struct rpcrt__connection *connection,
                          const struct rpcrt__data *data,
                          struct rpcrt__delivery *delivery,
                          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = rpcrt__connection_find(connection, data->call);

    if (call == NULL) {
        return RPCRT_OK; /* the call has already ended */
    }
    return rpcrt__receives_stream(call)
               ? on_stream_data(connection, call, data, delivery, ret_error)
               : on_reply_data(connection, call, data, delivery, ret_error);
}

enum rpcrt_code
rpcrt__call_on_window(struct rpcrt_call *call, uint32_t bytes,
                      struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;

    if (!rpcrt__sends_stream(call)) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "protocol: WINDOW of a call that sends one "
                                "message");
    }
    code = rpcrt__outflow_grant(&call->stream->out, bytes, ret_error);
    rpcrt__call_stream_schedule(call);
    return code;
}

/* Decode response headers or trailers. If there are more than a call can hold,
 * a protocol may pass only the count UINT16_MAX, and this returns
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

enum rpcrt_code
rpcrt__connection_on_headers(struct rpcrt__connection *connection,
                             const struct rpcrt__headers *headers,
                             struct rpcrt__delivery *delivery,
                             struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = rpcrt__connection_find(connection, headers->call);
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
    rpcrt__call_accepted(call);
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

enum rpcrt_code
rpcrt__call_on_status(struct rpcrt_call *call,
                      const struct rpcrt__status *status,
                      struct rpcrt__delivery *delivery,
                      struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;
    enum rpcrt_code taken;
    enum rpcrt_origin origin;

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
    end(call->connection, call, code, origin,
        code == RPCRT_OK && !rpcrt__receives_stream(call)
            ? call->attempt.reply_size
            : 0,
        delivery);
    return RPCRT_OK;
}
