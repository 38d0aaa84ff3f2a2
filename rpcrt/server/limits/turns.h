/*
 * The one queue before the workers. A call of a blocking unary method needs a
 * place within its method's limit (rpcrt_server_set_running_calls_max()), and a
 * permit from overload control. It gets both at once, in its turn. A server with
 * neither limit passes calls straight to the executor.
 *
 *            enter            its turn              leave
 *   OUTSIDE -------> WAITING ----------> RUNNING ---------> OUTSIDE
 *                       |                 |   | ^
 *        withdrawn, or  |            park |   v | pause, resume: rpcrt_ctx_wait()
 *        shed           v                 v  PAUSED, with a place but no permit
 *                    OUTSIDE <-------- PARKED, with neither
 *                           withdrawn, or unparked
 *
 * A call that waits too long is shed: rejected as not executed. overload.h has
 * the algorithm. No function here runs the program's code, but for the log
 * callback in rpcrt__turns_tick(). So the caller may hold any other lock.
 */
#ifndef RPCRT_SERVER_LIMITS_TURNS_H
#define RPCRT_SERVER_LIMITS_TURNS_H

#include "core/lanes.h"
#include "server/limits/overload.h"

#include <pthread.h>
#include <rpcrt/server.h>
#include <stdatomic.h>

struct rpcrt__served;

/* The part that belongs to the server. */
struct rpcrt__turns {
    bool has_permits; /* overload control is on */
    unsigned limit;   /* of permits */
    atomic_uint n_waiting;
    pthread_mutex_t lock;     /* guards the rest, and the two structs below */
    struct rpcrt__list lanes; /* the methods with waiting calls */
    unsigned n_running;       /* permits that are given out */
    unsigned n_paused;
    uint64_t turn_ns; /* when a call last got its turn */
    uint64_t
        full_ns;   /* since when calls have been waiting for a permit, or 0 */
    bool reported; /* the timer has reported a full pool */
    struct rpcrt__codel codel;
};

/* The part that belongs to a method. It can be moved until the server listens. */
struct rpcrt__method_turns {
    uint32_t max;                   /* 0: no limit */
    unsigned n_placed;              /* calls that count against `max` */
    struct rpcrt__method_lane lane; /* its `n_running` counts permits */
    struct rpcrt__list waiting;     /* oldest first; valid while calls wait */
    uint64_t since_ns;              /* since when calls have been waiting */
    uint64_t room_ns;               /* when it last dropped below `max` */
    uint64_t turn_ns;               /* when a call last got its turn */
    uint64_t time_ns;               /* a low estimate of a handler's duration */
};

enum rpcrt__turn_state {
    RPCRT__TURN_OUTSIDE,
    RPCRT__TURN_WAITING,
    RPCRT__TURN_RUNNING,
    RPCRT__TURN_PAUSED,
    RPCRT__TURN_PARKED
};

/* The part that belongs to a call. */
struct rpcrt__turn {
    uint64_t started_ns; /* when it got its turn; 0 once it has paused */
    uint32_t n_waits;    /* threads in rpcrt_ctx_wait() */
    uint8_t state;       /* enum rpcrt__turn_state */
    bool is_progress;    /* from rpcrt__lanes_start() */
};

void rpcrt__turns_init(struct rpcrt_server *server);
void rpcrt__turns_fini(struct rpcrt_server *server);

/* Return true if a new call of this method would wait, and queue_calls_max calls
 * wait already. */
bool rpcrt__turns_are_full(struct rpcrt_server *server,
                           const struct rpcrt__served *served);

/* Queue calls, linked by ctx->task.node, and pass those that may run now to the
 * executor. Empties `tasks`. */
void rpcrt__turns_enter(struct rpcrt_server *server, struct rpcrt__list *tasks);
void rpcrt__turns_enter_one(struct rpcrt_ctx *ctx);

/* Return the place and the permit of a call that will enter again later. */
void rpcrt__turns_step_back(struct rpcrt_ctx *ctx);

/* Return the place and the permit of a call whose reply is ready, if it has
 * them. Also tell its lanes whether it came too late. */
void rpcrt__turns_leave(struct rpcrt_ctx *ctx);

/* The `timeout_of` of a method's two lanes. */
rpcrt__timeout_fn rpcrt__turns_timeout_of;

/* Remove a call that waits for its turn or is parked. Returns false if it does
 * neither. With `only_parked`, leave a waiting call alone. */
bool rpcrt__turns_withdraw(struct rpcrt_ctx *ctx, bool only_parked);

/* Let a call wait in `list`, without a thread, a place or a permit, until
 * rpcrt__turns_unpark() moves all calls of that list to `ret_calls`. */
void rpcrt__turns_park(struct rpcrt_ctx *ctx, struct rpcrt__list *list);
void rpcrt__turns_unpark(struct rpcrt_server *server, struct rpcrt__list *list,
                         struct rpcrt__list *ret_calls);

/* Lend a call's permit to another while its handler waits. Resuming never waits,
 * so it may exceed the limit for a while. */
void rpcrt__turns_pause(struct rpcrt_ctx *ctx);
void rpcrt__turns_resume(struct rpcrt_ctx *ctx);

/* Shed a call that waits behind another method's limit, and take it off
 * memory_bytes_max, for the sake of a call of `served`. Returns false if there is
 * none, or if that call would have to wait behind its own method's limit. */
bool rpcrt__turns_make_room(struct rpcrt_server *server,
                            const struct rpcrt__served *served);

/* Shed the calls of queues that stand still, give the spare permit to a stuck
 * method, and report a full pool. [no lock] */
void rpcrt__turns_tick(struct rpcrt_server *server);

/* Set `calls_queued` and `calls_limit`. */
void rpcrt__turns_get_stats(struct rpcrt_server *server,
                            struct rpcrt_server_stats *stats);

#endif
