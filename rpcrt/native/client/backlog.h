/*
 * The calls that are attached to a native connection, but can't be opened yet.
 * They leave in order, so that none overtakes an earlier one. A call waits
 *
 *   - while the server's limit of open calls is reached. If only streams are open,
 *     no place may ever become free, so the call goes out and is rejected;
 *   - for the answer to a ping, if it relies on its idempotency key and the server
 *     has long been silent. With a stale stamp, its retry might be rejected.
 *
 * Hold the channel's lock.
 */
#ifndef RPCRT_NATIVE_CLIENT_BACKLOG_H
#define RPCRT_NATIVE_CLIENT_BACKLOG_H

#include "core/list.h"

#include <stdbool.h>
#include <stddef.h>

struct rpcrt__native_connection;
struct rpcrt_call;

struct rpcrt__backlog {
    struct rpcrt__list calls; /* in state SENDING, linked by call->queue */
    size_t n;
    size_t calls_max;  /* open calls that the server allows; SIZE_MAX: any */
    size_t n_streams;  /* open streams */
    bool awaits_stamp; /* a ping is out; any message clears this */
};

/* Put an attached call into the backlog, behind any others. It moves on to the
 * connection's `sending` list as soon as it may be opened. */
void rpcrt__backlog_add(struct rpcrt__native_connection *connection,
                        struct rpcrt_call *call);

/* Move the calls that may be opened now to the `sending` list. */
void rpcrt__backlog_release(struct rpcrt__native_connection *connection);

/* Stop counting a call that leaves the connection. */
void rpcrt__backlog_forget(struct rpcrt__backlog *backlog,
                           struct rpcrt_call *call);

/* Return what the calls in the backlog wait for, for an error message. */
const char *rpcrt__backlog_reason(const struct rpcrt__backlog *backlog);

#endif
