/*
 * Takes the HTTP transport's events: applies its responses to their calls, singly or
 * in batches, and lends it their methods.
 */
#include "http/runtime/connection.h"

#include "client/calls/stream.h"
#include "core/lock.h"

#include <string.h>

/* -- one response [locked] ------------------------------------------------- */

static enum rpcrt_code
on_status(struct rpcrt__connection *connection,
          const struct rpcrt__status *status, struct rpcrt__delivery *delivery,
          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call = rpcrt__connection_find(connection, status->call);

    if (call == NULL) {
        return RPCRT_OK;
    }
    /* The transport counts the replies itself, and marks its verdict as LOCAL. */
    if (status->origin == RPCRT_ORIGIN_LOCAL) {
        rpcrt__call_end_mismatched(call, delivery);
        return RPCRT_OK;
    }
    return rpcrt__call_on_status(call, status, delivery, ret_error);
}

/* The link generates window updates itself, so they don't prove that the server has
 * accepted the call. */
static enum rpcrt_code
on_window(struct rpcrt__connection *connection,
          const struct rpcrt__response *response,
          struct rpcrt__error *ret_error)
{
    struct rpcrt_call *call =
        rpcrt__connection_find(connection, response->call);

    return call == NULL
               ? RPCRT_OK
               : rpcrt__call_on_window(call, response->window, ret_error);
}

static void
on_progress(struct rpcrt__connection *connection,
            const struct rpcrt__response *response)
{
    struct rpcrt_call *call =
        rpcrt__connection_find(connection, response->call);

    if (call == NULL) {
        return;
    }
    call->attempt.is_held = response->progress == RPCRT__PROGRESS_QUEUED;
    if (call->attempt.is_held) {
        rpcrt__health_on_queued(connection);
    }
    if (response->progress == RPCRT__PROGRESS_ACCEPTED) {
        rpcrt__call_accepted(call);
    }
    if (response->progress == RPCRT__PROGRESS_BARE_HEADERS && call->streaming) {
        call->attempt.bare_headers = true;
        rpcrt__call_stream_wake(call);
    }
    if (response->progress == RPCRT__PROGRESS_KEPT && !call->is_watch) {
        connection->useful = true;
    }
}

/* Apply a response to its call or to the connection. An error means that the
 * connection must be killed. */
static enum rpcrt_code
apply(struct rpcrt__connection *connection,
      const struct rpcrt__response *response, struct rpcrt__delivery *delivery,
      struct rpcrt__error *ret_error)
{
    if (response->data != NULL) {
        return rpcrt__connection_on_data(connection, response->data, delivery,
                                         ret_error);
    }
    if (response->headers != NULL) {
        return rpcrt__connection_on_headers(connection, response->headers,
                                            delivery, ret_error);
    }
    if (response->status != NULL) {
        return on_status(connection, response->status, delivery, ret_error);
    }
    if (response->goaway != NULL) {
        connection->retired = response->orderly != 0;
        return rpcrt__connection_on_goaway(connection, RPCRT_UNAVAILABLE,
                                           (const uint8_t *)response->goaway,
                                           strlen(response->goaway), ret_error);
    }
    if (response->progress != RPCRT__PROGRESS_NONE) {
        on_progress(connection, response);
    }
    return response->window == 0 ? RPCRT_OK
                                 : on_window(connection, response, ret_error);
}

/* -- the link's callbacks -------------------------------------------------- */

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
        rpcrt__connection_finish_receiving(connection, now->code, &now->error,
                                           &now->delivery);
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
        response_batch->code =
            apply(arrival->connection, arrival->response,
                  &response_batch->delivery, &response_batch->error);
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
    const struct rpcrt_call *call;

    if (!locked) {
        pthread_mutex_lock(&channel->lock);
    }
    call = rpcrt__connection_find(connection, id);
    if (call != NULL) {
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

const struct rpcrt__direct_events rpcrt__http_client_events = {
    .on_down = rpcrt__connection_on_down,
    .on_response = connection_on_response,
    .on_responses = connection_on_responses,
    .pin_method = pin_method,
    .unpin_method = unpin_method};
