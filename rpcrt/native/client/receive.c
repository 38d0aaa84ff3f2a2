/*
 * Receives a connection's messages, and puts them in order.
 */
#include "native/client/connection.h"

#include "core/lock.h"

/* Validate a reply's header, and add the message to the reorder buffer. The
 * buffer owns `msg` if this returns OK. */
static enum rpcrt_code
put_in_order(struct rpcrt__native_connection *connection, unsigned slot,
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
take_in_order(struct rpcrt__native_connection *connection,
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
                                 connection->base.received_ns);
        }
        rpcrt__client_credits_reply(&connection->credits, arrival.slot, more);
        code =
            rpcrt__native_read(connection, bytes, rpcrt__msg_size(arrival.msg),
                               delivery, ret_error);
        rpcrt__msg_free(arrival.msg);
        moved = true;
    }
    if (connection->replies.n_waiting == 0) {
        connection->gap_ns = 0;
    } else if (moved || connection->gap_ns == 0) {
        connection->gap_ns = connection->base.received_ns;
        rpcrt__channel_wake(connection->base.channel,
                            connection->gap_ns +
                                RPCRT_STALL_TIMEOUT_MS * RPCRT__MS);
    }
    return code;
}

void
rpcrt__native_on_reply(void *arg, unsigned slot, struct rpcrt__msg *msg)
{
    struct rpcrt__native_connection *connection = arg;
    struct rpcrt_channel *channel = connection->base.channel;
    struct rpcrt__delivery delivery;
    struct rpcrt__error error = {.code = RPCRT_OK};
    enum rpcrt_code code;

    rpcrt__delivery_init(&delivery);
    delivery.runs_callbacks = true;
    pthread_mutex_lock(&channel->lock);
    if (connection->base.state == RPCRT__CONNECTION_DEAD) {
        rpcrt__msg_free(msg);
        pthread_mutex_unlock(&channel->lock);
        return;
    }
    connection->base.received_ns = rpcrt__now_ns();
    connection->backlog.awaits_stamp = false;
    code = put_in_order(connection, slot, msg, &error);
    if (code != RPCRT_OK) {
        rpcrt__msg_free(msg);
    } else {
        code = take_in_order(connection, &delivery, &error);
    }
    rpcrt__connection_finish_receiving(&connection->base, code, &error,
                                       &delivery);
}
