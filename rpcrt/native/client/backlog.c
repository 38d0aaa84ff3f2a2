#include "native/client/backlog.h"

#include "native/client/connection.h"

/* The silence after which the server's last stamp counts as stale. It exceeds the
 * default keepalive interval, so most channels never wait for a stamp. */
#define STAMP_AGE_MAX_NS (RPCRT_STALL_TIMEOUT_MS * RPCRT__MS)

static bool
has_room(const struct rpcrt__native_connection *connection)
{
    const struct rpcrt__backlog *backlog = &connection->backlog;
    size_t n_open = connection->base.n_calls - backlog->n;

    /* Leave a place for the health check. */
    return n_open + (connection->base.health.watch != NULL) <
               backlog->calls_max ||
           n_open == backlog->n_streams;
}

/* Return true if the call needs no newer stamp. Otherwise ask for one. */
static bool
check_stamp(struct rpcrt__native_connection *connection,
            const struct rpcrt_call *call)
{
    struct rpcrt__backlog *backlog = &connection->backlog;

    if (!connection->has_stamps || !rpcrt__method_needs_key(call->method) ||
        call->attempts.may_have_run ||
        rpcrt__now_ns() - connection->base.received_ns <= STAMP_AGE_MAX_NS) {
        return true;
    }
    connection->base.ping_due =
        connection->base.ping_due || !backlog->awaits_stamp;
    backlog->awaits_stamp = true;
    return false;
}

void
rpcrt__backlog_release(struct rpcrt__native_connection *connection)
{
    struct rpcrt__backlog *backlog = &connection->backlog;

    RPCRT__EACH(struct rpcrt_call, call, queue, &backlog->calls)
    {
        if (!has_room(connection) || !check_stamp(connection, call)) {
            break;
        }
        call->attempt.is_held = false;
        backlog->n--;
        backlog->n_streams += rpcrt__is_stream(call);
        rpcrt__list_remove(&call->queue);
        rpcrt__list_append(&connection->base.sending, &call->queue);
    }
}

void
rpcrt__backlog_add(struct rpcrt__native_connection *connection,
                   struct rpcrt_call *call)
{
    call->attempt.is_held = true;
    connection->backlog.n++;
    rpcrt__list_remove(&call->queue);
    rpcrt__list_append(&connection->backlog.calls, &call->queue);
    rpcrt__backlog_release(connection);
}

void
rpcrt__backlog_forget(struct rpcrt__backlog *backlog, struct rpcrt_call *call)
{
    if (call->attempt.is_held) {
        call->attempt.is_held = false;
        backlog->n--;
    } else {
        backlog->n_streams -= rpcrt__is_stream(call);
    }
}

const char *
rpcrt__backlog_reason(const struct rpcrt__backlog *backlog)
{
    return backlog->awaits_stamp
               ? "it was not sent, because the server didn't answer a ping"
               : "it was not sent, because it waited for the server's limit of "
                 "calls on a connection (session_calls_max)";
}
