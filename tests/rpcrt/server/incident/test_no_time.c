/*
 * A call with no time left doesn't run its handler, in any protocol.
 */
#include "client/calls/call.h"
#include "core/clock.h"
#include "rpcrt/server/incident/ward.h"

#include <rpcrt/interceptor.h>

static atomic_uint n_delayed;

static enum rpcrt_code
use_up_time(void *, struct rpcrt_ctx *ctx)
{
    if (rpcrt_ctx_metadata(ctx, "slow", NULL) != NULL) {
        while (rpcrt_ctx_time_left_ms(ctx) > 0) {
            bed_sleep_ms(1);
        }
        bed_sleep_ms(2); /* the time left is rounded down */
        n_delayed++;
    }
    return RPCRT_OK;
}

static void
add_slow_interceptor(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor slow = {.begin = use_up_time};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &slow), RPCRT_OK);
}

/* HANG's handler would block, and so keep its call running. */
EACH_PROTOCOL(no_time, is_left_after_a_slow_interceptor)
{
    plan.before_health = add_slow_interceptor;
    ward_open(&plan);
    for (uint32_t ms = 100; n_delayed == 0; ms *= 2) {
        cr_assert_eq(RUN(.method = HANG, .channel = ward.relayed,
                         .timeout_ms = ms, .header = {"slow", "1"}),
                     RPCRT_DEADLINE_EXCEEDED);
        bed_sleep_ms(ms / 10);
    }
    AWAIT(ward_counted(HANG, RPCRT_DEADLINE_EXCEEDED) > 0);
    AWAIT(ward_lines("call:", "Hang", "DEADLINE_EXCEEDED") > 0);
    AWAIT(ward_metric("rpcrt_server_calls_running", "Hang") == 0);
    cr_expect_eq(ward.n_blocked, 0);
    ward_close();
}

/* Give a call the deadline of a parent that has expired, but whose timer is late. */
static void
expire(void *, struct rpcrt_call *call, const char *method,
       const ProtobufCMessage *, bool)
{
    if (method == ward_methods[QUICK].path) {
        call->use.deadline_ns = rpcrt__now_ns();
    }
}

EACH_PROTOCOL(no_time, is_not_sent)
{
    ward_open(&plan);
    cr_assert_eq(rpcrt_channel_on_message(ward.direct, expire, NULL), RPCRT_OK);
    cr_assert_eq(RUN(.method = INLINE), RPCRT_OK);
    for (unsigned i = 0; i < 10; i++) {
        struct rpcrt_call *call = START(.method = QUICK);

        cr_assert_eq(ward_finish(call), RPCRT_DEADLINE_EXCEEDED);
        cr_expect_not(rpcrt_call_may_have_run(call));
    }
    cr_assert_eq(RUN(.method = INLINE), RPCRT_OK);
    cr_expect_eq(ward_metric("rpcrt_server_calls_total", "Quick"), 0);
    ward_close();
}
