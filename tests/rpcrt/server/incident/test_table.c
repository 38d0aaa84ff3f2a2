/*
 * Each place where a call can wait, crossed with each way in which it can end
 * there, while handlers hang. The call must be reported once with the code that its
 * client saw, give back its memory and its place, and leave the server working.
 */
#include "rpcrt/server/incident/ward.h"

#include <limits.h>
#include <rpcrt/retry.h>

#define LARGE (WARD_SIZE_MAX / 3 * 2)
#define DEADLINE_MS 2000u
#define N_HUNG 2u

enum place { REQUEST, LIMIT, OVERLOAD, POOL, KEY, REPLY };
enum ending { CANCEL, DEADLINE, DISCONNECT, SHUTDOWN };

static const enum rpcrt_code codes[] = {[CANCEL] = RPCRT_CANCELLED,
                                        [DEADLINE] = RPCRT_DEADLINE_EXCEEDED,
                                        [DISCONNECT] = RPCRT_CANCELLED,
                                        [SHUTDOWN] = RPCRT_UNAVAILABLE};

static void
open_ward(const char *scheme, enum place place)
{
    struct ward_plan plan = {
        .scheme = scheme,
        .options = {.message_size_max = WARD_SIZE_MAX,
                    .memory_bytes_max = (size_t)8 * WARD_SIZE_MAX}};

    plan.hang_max = place == LIMIT ? N_HUNG : 0;
    plan.options.workers_max = place == POOL ? N_HUNG : 0;
    plan.options.queue_calls_max = place == POOL ? 0 : 1;
    if (place != POOL) {
        plan.options.running_calls_max =
            place == OVERLOAD ? N_HUNG : N_HUNG + 1;
    }
    ward_open(&plan);
}

/* Start as many hanging calls as fill the limit, the permits or the pool. */
static void
hang_handlers(enum place place)
{
    for (unsigned i = 0; i < N_HUNG; i++) {
        (void)START(.method = place == KEY ? PAY : HANG,
                    .header = {RPCRT_IDEMPOTENCY_KEY, i == 0 ? "a" : "b"});
        AWAIT(ward.n_blocked == i + 1);
    }
}

/* Return a call that waits in `place`, or has timed out on a busy machine. */
static struct rpcrt_call *
start_victim(enum place place, struct ward_call *what)
{
    struct rpcrt_call *call;
    unsigned n_done = ward.n_done;

    what->channel = ward.relayed;
    what->method = place == KEY ? PAY : place == REPLY ? QUICK : HANG;
    what->size = place == REQUEST ? LARGE : place == KEY ? 0 : 1u << 20;
    what->reply_size = place == REPLY ? LARGE : 0;
    what->header[0] = RPCRT_IDEMPOTENCY_KEY;
    what->header[1] = "a";
    if (place == REQUEST || place == REPLY) {
        ward.relay.allowed[place == REQUEST ? RELAY_UP : RELAY_DOWN] = 2u << 20;
    }
    call = ward_start(what);
    AWAIT(ward.n_done > n_done ||
          (place == REQUEST ? ward_stats().calls_running == N_HUNG + 1
           : place == REPLY ? ward.relay.allowed[RELAY_DOWN] <= 0
           : place == KEY
               ? ward_metric("rpcrt_server_calls_running", "Pay") == N_HUNG + 1
               : ward_stats().calls_queued == 1));
    return call;
}

static void
end_victim(struct rpcrt_call *call, enum place place, enum ending ending)
{
    if (ending == CANCEL) {
        rpcrt_call_cancel(call);
        ward.relay.allowed[RELAY_UP] = LLONG_MAX;
    } else if (ending == DISCONNECT) {
        ward.relay.is_cut = true;
        AWAIT(ward_stats().sessions_closed == 1);
        rpcrt_call_cancel(call);
    } else if (ending == SHUTDOWN) {
        cr_assert_eq(rpcrt_server_drain(ward.server, 0),
                     RPCRT_DEADLINE_EXCEEDED);
        ward.relay.is_closing = place == REQUEST || place == REPLY;
    }
    cr_assert_eq(ward_finish(call), codes[ending], "%s",
                 rpcrt_call_message(call));
}

static void
expect_reported(enum ward_method method, enum rpcrt_code code, unsigned n)
{
    const char *path = ward_methods[method].path;

    AWAIT(ward_lines("call:", path, "") == n &&
          ward_lines("span:", path, "") == n);
    cr_expect_eq(ward_metric("rpcrt_server_calls_total", path), n);
    cr_expect_eq(ward_counted(method, code), n);
    cr_expect_eq(ward_lines("call:", path, rpcrt_code_name(code)), n);
    cr_expect_eq(ward_lines("span:", path, rpcrt_code_name(code)), n);
}

static void
run_cell(const char *scheme, enum place place, enum ending ending)
{
    struct ward_call what = {.timeout_ms =
                                 ending == DEADLINE ? DEADLINE_MS : 0};
    unsigned n_reported = 1;

    open_ward(scheme, place);
    hang_handlers(place);
    end_victim(start_victim(place, &what), place, ending);
    n_reported += ending == SHUTDOWN && place != REPLY ? N_HUNG : 0;
    expect_reported(what.method, codes[ending], n_reported);
    AWAIT(ward_stats().calls_running == N_HUNG);
    cr_expect_eq(ward_stats().calls_queued, 0);
    ward.relay.allowed[RELAY_DOWN] = LLONG_MAX;
    AWAIT(ward_stats().memory_bytes < 65536);
    cr_assert_eq(ward.n_blocked, N_HUNG);
    if (ending != SHUTDOWN) {
        /* The only free permit and the queue's only place must be there. */
        bool is_full = place == OVERLOAD || place == POOL;
        struct rpcrt_call *other = START(.method = BREAK);

        if (is_full) {
            cr_expect_eq(RUN(.method = INLINE), RPCRT_OK);
            AWAIT(ward_stats().calls_queued == 1);
            ward_release();
        }
        cr_expect_eq(ward_finish(other), RPCRT_INTERNAL);
    }
    ward_release();
    AWAIT(ward_stats().calls_running == 0);
    cr_expect_eq(ward_counted(what.method, codes[ending]), n_reported);
    ward_close();
}

#define CELL(row, place, column, ending)                                       \
    EACH_PROTOCOL(row, column)                                                 \
    {                                                                          \
        run_cell(plan.scheme, place, ending);                                  \
    }
#define ROW(row, place)                                                        \
    CELL(row, place, cancel, CANCEL)                                           \
    CELL(row, place, deadline, DEADLINE)                                       \
    CELL(row, place, disconnect, DISCONNECT)                                   \
    CELL(row, place, shutdown, SHUTDOWN)

ROW(in_request, REQUEST)
ROW(behind_limit, LIMIT)
ROW(in_overload, OVERLOAD)
ROW(in_pool, POOL)
ROW(behind_key, KEY)
ROW(in_reply, REPLY)

/* A `once` call without a client keeps its place, but not beyond its deadline. */
static void
expect_orphan_to_expire(const struct ward_plan *plan)
{
    ward_open(plan);
    (void)START(.method = PAY);
    AWAIT(ward.n_blocked == 1);
    (void)START(.method = PAY, .channel = ward.relayed,
                .timeout_ms = DEADLINE_MS,
                .header = {RPCRT_IDEMPOTENCY_KEY, "a"});
    AWAIT(ward_stats().calls_started == 3);
    ward.relay.is_cut = true;
    AWAIT(ward_stats().calls_finished == 2);
    cr_expect(ward_stats().calls_running == 2 || ward.n_done == 2);
    AWAIT(ward_stats().calls_running == 1);
    cr_expect_eq(ward.n_blocked, 1);
    ward_close();
}

EACH_PROTOCOL(orphan, expires_behind_a_limit)
{
    plan.hang_max = 1;
    expect_orphan_to_expire(&plan);
}

EACH_PROTOCOL(orphan, expires_in_overload_control)
{
    plan.options.running_calls_max = 1;
    expect_orphan_to_expire(&plan);
}

EACH_PROTOCOL(orphan, expires_in_the_pool)
{
    plan.options.workers_max = 1;
    expect_orphan_to_expire(&plan);
}
