/*
 * The limit of rpcrt_server_set_running_calls_max(). Calls above it wait here,
 * before overload control and the executor, where they cost other methods
 * nothing. A method may hang for ever, so cancelled and shed calls leave
 * without waiting for their turn.
 */
#ifndef RPCRT_SERVER_METHOD_LIMIT_H
#define RPCRT_SERVER_METHOD_LIMIT_H

#include "core/lanes.h"

#include <pthread.h>
#include <rpcrt/server.h>

struct rpcrt__served;

/* The part that belongs to the server. */
struct rpcrt__method_limits {
    /* Guards all state of this module. Take it after a session's lock. */
    pthread_mutex_t lock;
    struct rpcrt__list lanes;
};

/* The part that belongs to a method. */
struct rpcrt__method_limit {
    uint32_t max; /* 0: no limit; fixed once the server listens */
    struct rpcrt__method_lane lane;
    struct rpcrt__list waiting; /* oldest first; valid while calls wait */
    uint64_t since_ns;          /* since when calls have been waiting */
};

/* The part that belongs to a call. */
enum rpcrt__limit_state {
    RPCRT__LIMIT_NONE,
    RPCRT__LIMIT_WAITING,
    RPCRT__LIMIT_COUNTED
};

/* Return true if queue_calls_max calls of this method wait. */
bool rpcrt__method_limit_is_full(struct rpcrt_server *server,
                                 const struct rpcrt__served *served);

/* Return true if a call may go on now. Otherwise queue it. [session's lock] */
bool rpcrt__method_limit_enter(struct rpcrt_ctx *ctx);

/* Return true if a call waits here. */
bool rpcrt__method_limit_holds(struct rpcrt_ctx *ctx);

/* Pass a cancelled call to the executor if it waits, so that it ends. [session's
 * lock] */
void rpcrt__method_limit_cancel(struct rpcrt_ctx *ctx);

/* Stop counting a call, if it counts. Add the call that takes its place to
 * `tasks`, for rpcrt__overload_submit(). */
void rpcrt__method_limit_leave(struct rpcrt_ctx *ctx,
                               struct rpcrt__list *tasks);

/* Shed the calls that have waited too long. Returns the time of the next
 * check. */
uint64_t rpcrt__method_limits_tick(struct rpcrt_server *server,
                                   uint64_t now_ns);

/* Return the number of waiting calls, of all methods. */
unsigned rpcrt__method_limits_n_waiting(struct rpcrt_server *server);

#endif
