/*
 * Attaches calls to a connection and detaches them, and finishes the events of its
 * link.
 */
#include "client/connections/connection.h"

#include "client/balancing/eject.h"
#include "core/alloc.h"
#include "core/lock.h"

/* -- calls ----------------------------------------------------------------- */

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

bool
rpcrt__connection_add(struct rpcrt__connection *connection,
                      struct rpcrt_call *call)
{
    if (!rpcrt__connection_enqueue(connection, call)) {
        return false;
    }
    connection->n_calls++;
    connection->protocol->add(connection, call);
    return true;
}

static void
forget(struct rpcrt__connection *connection, struct rpcrt_call *call)
{
    struct rpcrt__endpoint *endpoint = connection->endpoint;

    connection->n_calls--;
    connection->protocol->remove(connection, call);
    endpoint->n_calls--;
    if (endpoint->probe == call) {
        endpoint->probe = NULL;
    }
    call->connection = NULL;
    call->attempt.is_held = false;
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

void
rpcrt__connection_finish_receiving(struct rpcrt__connection *connection,
                                   enum rpcrt_code code,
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

void
rpcrt__connection_on_down(void *arg, const struct rpcrt__error *why)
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
