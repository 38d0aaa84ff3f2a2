/*
 * The callbacks of HTTP channels run on any I/O thread.
 */
#include "rpcrt/cores/rig.h"

#include <semaphore.h>

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

static struct work callbacks;
static atomic_uint n_events;

TestSuite(callbacks, .timeout = 180);

static void
on_done(struct rpcrt_call *call, void *done)
{
    (void)call;
    work_do(&callbacks);
    (void)sem_post(done);
}

static void *
call_with_callback(void *arg)
{
    struct caller *caller = arg;
    sem_t done;

    (void)sem_init(&done, 0, 0);
    while (!caller->rig->stops) {
        probe_echo_start(caller->call, &request, on_done, &done);
        while (sem_wait(&done) != 0) {
        }
        caller->rig->n_failed += rpcrt_call_code(caller->call) != RPCRT_OK;
    }
    caller->rig->n_failed +=
        rpcrt_call_wait(caller->call, RPCRT_FOREVER) != RPCRT_OK;
    (void)sem_destroy(&done);
    return NULL;
}

Test(callbacks, use_all_cores)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16);
    rig_start(&rig, call_with_callback);
    AWAIT(callbacks.peak == 8);
}

/* Let blocking calls move the channels to added loops. */
static void
spread(struct rig *rig)
{
    rig_start(rig, call_blocking);
    AWAIT(rig->work.peak >= 8);
    rig_stop(rig);
}

static void
on_event(struct rpcrt_call *call, void *arg)
{
    (void)call;
    (void)arg;
    n_events++;
}

/* Set a stream's callback while its messages arrive. */
static void *
watch_running_stream(void *arg)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__EchoReply *reply;
    struct caller *caller = arg;
    unsigned n = 0;

    step.n_replies = 2000;
    step.reply_size = 1000;
    script.steps = steps;
    script.n_steps = 1;
    probe_pour_open(caller->call, &script);
    while (probe_pour_next(caller->call, &reply)) {
        if (++n == 10) {
            rpcrt_call_on_event(caller->call, on_event, NULL);
        }
    }
    caller->rig->n_failed +=
        probe_pour_finish(caller->call) != RPCRT_OK || n != step.n_replies;
    return NULL;
}

Test(callbacks, can_be_set_on_streams_that_run_on_added_threads)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .client_works = true);
    spread(&rig);
    rig_start(&rig, watch_running_stream);
    rig_stop(&rig);
    cr_assert_gt(n_events, 0);
}

static atomic_uint n_refused;

static void
call_another_channel(struct rpcrt_call *call, void *other)
{
    const Probe__V1__EchoReply *reply;

    (void)call;
    n_refused +=
        probe_echo(other, &request, &reply) == RPCRT_FAILED_PRECONDITION;
}

/* The other channel may be on the same loop, now or later. */
Test(callbacks, cannot_wait_for_http_on_any_thread)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .client_works = true);
    spread(&rig);
    for (unsigned i = 1; i < rig.plan.n_callers; i++) {
        struct rpcrt_call *call = rig.callers[i].call;

        probe_echo_start(call, &request, call_another_channel,
                         rig.callers[0].call);
        expect_ok(call, rpcrt_call_wait(call, RPCRT_FOREVER));
    }
    cr_assert_eq(n_refused, rig.plan.n_callers - 1);
}
