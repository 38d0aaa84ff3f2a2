/*
 * Reads the frames of a native message, and passes them to the connection and its
 * calls. An error returned from this file kills the connection.
 */
#include "native/client/connection.h"

#include <inttypes.h>

static enum rpcrt_code
on_hello(struct rpcrt__native_connection *connection,
         const struct rpcrt__frame *frame, struct rpcrt__error *ret_error)
{
    struct rpcrt__hello hello;

    if (connection->base.state != RPCRT__CONNECTION_GREETING) {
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
    connection->base.message_size_max = hello.message_size_max;
    connection->base.instance = hello.instance;
    connection->has_stamps = (hello.features & RPCRT__HAS_STAMPS) != 0;
    if ((hello.features & RPCRT__HAS_ASKS) != 0) {
        connection->allowance.limit = 0;
    }
    connection->backlog.calls_max =
        hello.calls_max != 0 ? hello.calls_max : SIZE_MAX;
    connection->base.stream_window = hello.stream_window < RPCRT__WINDOW_MAX
                                         ? hello.stream_window
                                         : RPCRT__WINDOW_MAX;
    connection->transport_size_max = hello.transport_size_max;
    connection->base.state = RPCRT__CONNECTION_UP;
    pthread_cond_signal(&connection->base.settled);
    return RPCRT_OK;
}

static enum rpcrt_code
on_status(struct rpcrt__native_connection *connection,
          const struct rpcrt__frame *frame, struct rpcrt__delivery *delivery,
          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call =
        rpcrt__connection_find(&connection->base, frame->call);
    struct rpcrt__status status;

    if (call == NULL) {
        return RPCRT_OK;
    }
    rpcrt__get_status(frame, &status);
    if (status.code == RPCRT_OK && !rpcrt__receives_stream(call) &&
        !call->attempt.reply_open) {
        rpcrt__call_end_mismatched(call, delivery);
        return RPCRT_OK;
    }
    return rpcrt__call_on_status(call, &status, delivery, ret_error);
}

static enum rpcrt_code
on_window(struct rpcrt__native_connection *connection,
          const struct rpcrt__frame *frame, struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call =
        rpcrt__connection_find(&connection->base, frame->call);
    uint32_t bytes = rpcrt__get_u32(frame->payload);

    if (call == NULL || bytes == 0) {
        return RPCRT_OK;
    }
    rpcrt__call_accepted(call);
    return rpcrt__call_on_window(call, bytes, ret_error);
}

/* Handle any frame other than DATA, which has its own fast path. */
static enum rpcrt_code
on_frame(struct rpcrt__native_connection *connection,
         const struct rpcrt__frame *frame, struct rpcrt__delivery *delivery,
         struct rpcrt__error *ret_error)
{
    struct rpcrt__headers headers;

    switch (frame->type) {
    case RPCRT__FRAME_HELLO:
        return on_hello(connection, frame, ret_error);
    case RPCRT__FRAME_GOAWAY:
        connection->base.retired = frame->aux == RPCRT_UNAVAILABLE;
        return rpcrt__connection_on_goaway(&connection->base, frame->aux,
                                           frame->payload, frame->size,
                                           ret_error);
    case RPCRT__FRAME_STATUS:
        return on_status(connection, frame, delivery, ret_error);
    case RPCRT__FRAME_WINDOW:
        return on_window(connection, frame, ret_error);
    case RPCRT__FRAME_HEADERS:
        rpcrt__get_headers(frame, &headers);
        return rpcrt__connection_on_headers(&connection->base, &headers,
                                            delivery, ret_error);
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
}

enum rpcrt_code
rpcrt__native_read(struct rpcrt__native_connection *connection,
                   const uint8_t *bytes, size_t size,
                   struct rpcrt__delivery *delivery,
                   struct rpcrt__error *ret_error)
{
    size_t at = RPCRT__HEADER_SIZE;
    struct rpcrt__frame frame;
    struct rpcrt__data data;
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK && rpcrt__next_frame(bytes, size, &at, &frame)) {
        if (connection->base.state == RPCRT__CONNECTION_GREETING &&
            frame.type != RPCRT__FRAME_HELLO &&
            frame.type != RPCRT__FRAME_GOAWAY) {
            code = rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                    "protocol: the server did not begin with "
                                    "HELLO");
        } else if (frame.type == RPCRT__FRAME_DATA) {
            rpcrt__get_data(&frame, &data);
            code = rpcrt__connection_on_data(&connection->base, &data, delivery,
                                             ret_error);
        } else {
            code = on_frame(connection, &frame, delivery, ret_error);
        }
    }
    return code;
}
