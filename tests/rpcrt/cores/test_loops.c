/*
 * HTTP loops follow the load, in servers and in channels.
 */
#include "rpcrt/cores/rig.h"

#include "support/descriptors.h"
#include <rpcrt/http.h>
#include <sys/resource.h>
#include <unistd.h>

/* The server's two and the channels' one. */
#define LOOPS_KEPT (RPCRT_HTTP_THREADS + 1)
/* Long enough for a group to double ten times. */
#define GROWTH_MS 1500u

#define EACH_VERSION(name)                                                     \
    static void name##_body(const char *scheme);                               \
    Test(loops, name##_http2)                                                  \
    {                                                                          \
        name##_body("grpc");                                                   \
    }                                                                          \
    Test(loops, name##_http1)                                                  \
    {                                                                          \
        name##_body("connect");                                                \
    }                                                                          \
    static void name##_body(const char *scheme)

TestSuite(loops, .timeout = 180);

/* Load a rig twice, so that ended loops start again. */
static void
expect_loops_to_come_and_go(struct rig *rig, void *(*call)(void *caller))
{
    unsigned n_files = count_descriptors();

    for (unsigned i = 0; i < 2; i++) {
        rig->work.peak = 0;
        rig_start(rig, call);
        AWAIT(rig->work.peak >= 8);
        rig_stop(rig);
        AWAIT(threads_named("rpcrt:http") == LOOPS_KEPT);
        AWAIT(count_descriptors() <= n_files);
    }
    cr_assert_eq(rig->work.peak, 8, "%u loops on 8 cores", rig->work.peak);
}

EACH_VERSION(of_a_server_come_and_go_with_the_load)
{
    machine_set_cores(8);
    RIG(rig, scheme, 16, .server_works = true);
    expect_loops_to_come_and_go(&rig, call_blocking);
}

EACH_VERSION(of_blocking_calls_come_and_go_with_the_load)
{
    machine_set_cores(8);
    RIG(rig, scheme, 16, .client_works = true);
    expect_loops_to_come_and_go(&rig, call_blocking);
}

static void *
call_with_queue(void *arg)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct caller *caller = arg;
    struct rpcrt_call *ended;

    QUEUE(queue);
    while (!caller->rig->stops) {
        probe_echo_start(caller->call, &request, rpcrt_queue_done, queue);
        caller->rig->n_failed +=
            rpcrt_queue_wait_any(queue, RPCRT_FOREVER, &ended) != RPCRT_OK ||
            rpcrt_call_code(ended) != RPCRT_OK;
    }
    return NULL;
}

Test(loops, of_completion_queues_come_and_go_with_the_load)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .client_works = true);
    expect_loops_to_come_and_go(&rig, call_with_queue);
}

static void *
call_rarely(void *arg)
{
    struct caller *caller = arg;

    while (!caller->rig->stops) {
        bed_echo(caller->call, 1);
        bed_sleep_ms(200);
    }
    return NULL;
}

Test(loops, end_while_a_small_load_goes_on)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .server_works = true);
    rig_start(&rig, call_blocking);
    AWAIT(rig.work.peak >= 8);
    rig_stop(&rig);
    rig_start(&rig, call_rarely);
    AWAIT(threads_named("rpcrt:http") == LOOPS_KEPT);
}

/* Each channel is gone before its connection could move. */
static void *
connect_for_each_call(void *arg)
{
    struct caller *caller = arg;

    while (!caller->rig->stops) {
        CHANNEL(channel, caller->rig->address, NULL);
        CALL(call, channel);
        bed_echo(call, 1);
    }
    return NULL;
}

Test(loops, short_connections_use_added_loops)
{
    machine_set_cores(8);
    RIG(rig, "connect", 16, .server_works = true);
    rig_start(&rig, connect_for_each_call);
    AWAIT(rig.work.peak > RPCRT_HTTP_THREADS);
}

/* Round robin gives the first and the third connection the same loop. */
Test(loops, two_busy_connections_do_not_share_one)
{
    RIG(rig, "grpc", 3, .server_works = true);
    rig_start_one(&rig, 0, call_blocking);
    rig_start_one(&rig, 2, call_blocking);
    AWAIT(rig.work.peak == 2);
}

/* Load a rig until it has had time to outgrow `n` loops. */
static void
expect_server_loops(struct rig *rig, unsigned n)
{
    rig_start(rig, call_blocking);
    AWAIT(rig->work.peak >= n);
    bed_sleep_ms(GROWTH_MS);
    rig_stop(rig);
    cr_assert_eq(rig->work.peak, n, "%u loops", rig->work.peak);
}

Test(loops, an_explicit_number_is_exact)
{
    machine_set_cores(32);
    RIG(rig, "grpc", 16, .threads = 3, .server_works = true);
    expect_server_loops(&rig, 3);
}

Test(loops, stay_within_a_quota)
{
    machine_set_cores(128);
    machine_add_file("/sys/fs/cgroup/cpu.max", "400000 100000\n");
    RIG(rig, "grpc", 16, .server_works = true);
    expect_server_loops(&rig, 4);
}

Test(loops, leave_the_last_descriptors_to_the_program)
{
    struct rlimit files;

    machine_set_cores(32);
    RIG(rig, "grpc", 16, .server_works = true);
    AWAIT(threads_named("rpcrt:http") == LOOPS_KEPT);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = count_descriptors() + 32;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    rig.work.peak = 0;
    expect_server_loops(&rig, RPCRT_HTTP_THREADS);
}

Test(loops, a_quiet_process_has_three_on_any_machine)
{
    machine_set_cores(128);
    RIG(rig, "grpc", 32);
    rig_start(&rig, call_rarely);
    AWAIT(threads_named("rpcrt:http") == LOOPS_KEPT);
}

Test(loops, a_server_is_freed_while_they_are_busy)
{
    machine_set_cores(8);
    RIG(rig, "grpc", 16, .server_works = true);
    rig_start(&rig, call_blocking);
    AWAIT(rig.work.peak > RPCRT_HTTP_THREADS);
    rpcrt_server_free(rig.server);
    rig.server = NULL;
    AWAIT(rig.n_failed > 0);
    rig.stops = true;
    for (unsigned i = 0; i < rig.plan.n_callers; i++) {
        cr_assert_eq(pthread_join(rig.callers[i].thread, NULL), 0);
        rig.callers[i].runs = false;
    }
    rig.n_failed = 0;
    AWAIT(threads_named("rpcrt:http") == 0);
}
