/*
 * The callbacks of HTTP channels share one thread, unless an option allows more.
 */
#include "core/thread.h"
#include "rpcrt/cores/rig.h"

#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

static struct work callbacks;
static atomic_uint n_on_first;
static atomic_uint n_on_added;

TestSuite(callbacks, .timeout = 180);

static void
count_thread(void)
{
    n_on_first += rpcrt__http_thread == RPCRT__HTTP_FIRST;
    n_on_added += rpcrt__http_thread == RPCRT__HTTP_ADDED;
}

static void
on_done(struct rpcrt_call *call, void *done)
{
    (void)call;
    count_thread();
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

/* Send stderr to a file, and return that. */
static FILE *
capture_stderr(void)
{
    FILE *file = tmpfile();

    cr_assert(file != NULL && dup2(fileno(file), STDERR_FILENO) >= 0);
    return file;
}

static unsigned
count_warnings(FILE *errors)
{
    char text[4096] = "";
    unsigned n = 0;

    cr_assert_geq(pread(fileno(errors), text, sizeof text - 1, 0), 0);
    for (char *at = text; (at = strstr(at, "set parallel_callbacks")) != NULL;
         at++) {
        n++;
    }
    return n;
}

Test(callbacks, share_a_thread_and_a_warning_names_the_option)
{
    FILE *errors = capture_stderr();

    machine_set_cores(8);
    RIG(rig, "grpc", 16);
    rig_start(&rig, call_with_callback);
    AWAIT(count_warnings(errors) > 0);
    bed_sleep_ms(1500);
    rig_stop(&rig);
    cr_assert_eq(count_warnings(errors), 1);
    cr_assert_eq(callbacks.peak, 1);
    cr_assert_eq(n_on_added, 0);
    (void)fclose(errors);
}

Test(callbacks, use_all_cores_with_the_option)
{
    FILE *errors = capture_stderr();

    machine_set_cores(8);
    RIG(rig, "grpc", 16, .parallel_callbacks = true);
    rig_start(&rig, call_with_callback);
    AWAIT(callbacks.peak == 8);
    bed_sleep_ms(1500);
    cr_assert_eq(count_warnings(errors), 0);
    (void)fclose(errors);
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
expect_return_to_first_thread(const char *scheme)
{
    machine_set_cores(8);
    RIG(rig, scheme, 16, .client_works = true);
    spread(&rig);
    rig_start(&rig, call_with_callback);
    AWAIT(n_on_first >= 100);
    rig_stop(&rig);
    cr_assert_eq(n_on_added, 0);
    cr_assert_eq(callbacks.peak, 1);
}

Test(callbacks, bring_a_channel_back_to_the_first_thread_http2)
{
    expect_return_to_first_thread("grpc");
}

Test(callbacks, bring_a_channel_back_to_the_first_thread_http1)
{
    expect_return_to_first_thread("connect");
}

static void
on_event(struct rpcrt_call *call, void *arg)
{
    (void)call;
    (void)arg;
    count_thread();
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

Test(callbacks, of_running_streams_keep_off_added_threads)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .client_works = true);
    spread(&rig);
    rig_start(&rig, watch_running_stream);
    rig_stop(&rig);
    cr_assert_gt(n_on_first, 0);
    cr_assert_eq(n_on_added, 0);
}

static atomic_uint n_refused;

static void
call_another_channel(struct rpcrt_call *call, void *other)
{
    const Probe__V1__EchoReply *reply;

    (void)call;
    count_thread();
    n_refused +=
        probe_echo(other, &request, &reply) == RPCRT_FAILED_PRECONDITION;
}

/* The other channel may be on the same loop, now or later. */
Test(callbacks, cannot_wait_for_http_on_any_thread)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .client_works = true, .parallel_callbacks = true);
    spread(&rig);
    for (unsigned i = 1; i < rig.plan.n_callers; i++) {
        struct rpcrt_call *call = rig.callers[i].call;

        probe_echo_start(call, &request, call_another_channel,
                         rig.callers[0].call);
        expect_ok(call, rpcrt_call_wait(call, RPCRT_FOREVER));
    }
    cr_assert_eq(n_refused, rig.plan.n_callers - 1);
}
