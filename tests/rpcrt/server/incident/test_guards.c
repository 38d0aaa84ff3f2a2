/*
 * Load shedding, limits and probes while handlers hang, and afterwards.
 */
#include "core/clock.h"
#include "rpcrt/server/incident/ward.h"

#include <poll.h>
#include <rpcrt/auth.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static void
start_many(enum ward_method method, unsigned n)
{
    while (n-- > 0) {
        (void)START(.method = method);
    }
}

EACH_PROTOCOL(shedding, spares_an_idle_server_after_one_slow_call)
{
    struct rpcrt_call *call;

    plan.options.queue_target_ms = 20;
    ward_open(&plan);
    call = START(.method = HANG);
    AWAIT(ward.n_blocked == 1);
    bed_sleep_ms(2100);
    ward_release();
    cr_assert_eq(ward_finish(call), RPCRT_OK);
    (void)START(.method = HANG, .timeout_ms = 2000);
    AWAIT(ward.n_blocked == 1 || ward.n_done == 3);
    cr_expect_eq(ward_stats().calls_shed, 0);
    ward_close();
}

EACH_PROTOCOL(shedding, goes_on_while_all_workers_hang)
{
    plan.options.workers_max = 2;
    plan.options.queue_target_ms = 20;
    ward_open(&plan);
    start_many(HANG, 2);
    AWAIT(ward.n_blocked == 2);
    start_many(HANG, 20);
    start_many(QUICK, 20);
    AWAIT(ward.n_done == 41);
    cr_expect_eq(ward_stats().calls_shed, 40);
    cr_expect_eq(ward_counted(QUICK, RPCRT_RESOURCE_EXHAUSTED), 20);
    cr_expect_geq(ward_lines("call:", "RESOURCE_EXHAUSTED", "overloaded"), 10);
    cr_expect_eq(ward_lines("own:", "", "RESOURCE_EXHAUSTED"), 40);
    ward_release();
    AWAIT(ward_stats().calls_running == 0);
    cr_expect_eq(RUN(.method = QUICK), RPCRT_OK);
    ward_close();
}

/* The log takes ten lines a second, so that a flood doesn't fill the disk. */
Test(shedding, logs_only_a_few_of_its_calls, .timeout = 120)
{
    const uint64_t began_ns = rpcrt__now_ns();

    ward_open(&(struct ward_plan){
        .scheme = "tcp", .options = {.workers_max = 2, .queue_target_ms = 20}});
    start_many(HANG, 2);
    AWAIT(ward.n_blocked == 2);
    start_many(QUICK, 100);
    AWAIT(ward.n_done == 101);
    cr_expect_eq(ward_counted(QUICK, RPCRT_RESOURCE_EXHAUSTED), 100);
    ward_close();
    const uint64_t seconds = (rpcrt__now_ns() - began_ns) / (1000 * RPCRT__MS);

    cr_expect_leq(ward_lines("call:", "RESOURCE_EXHAUSTED", ""),
                  10 * (seconds + 1));
}

static atomic_uint n_ending;
static atomic_bool may_end;

static void
log_slowly(void *arg, struct rpcrt_ctx *,
           const struct rpcrt_call_record *record)
{
    (void)arg;
    n_ending += record->code == RPCRT_RESOURCE_EXHAUSTED;
    while (record->code == RPCRT_RESOURCE_EXHAUSTED && !may_end) {
        bed_sleep_ms(1);
    }
}

/* Return how many of 20 shed calls are ended at once, if each takes long. */
static unsigned
count_enders(struct ward_plan *plan, unsigned n_workers)
{
    unsigned n;

    plan->options.workers_max = n_workers;
    plan->options.queue_target_ms = 20;
    plan->on_end = log_slowly;
    ward_open(plan);
    start_many(HANG, n_workers);
    AWAIT(ward.n_blocked == n_workers);
    start_many(HANG, 20);
    AWAIT(ward_stats().calls_started > n_workers + 20 &&
          n_ending >= n_workers && ward_stats().calls_queued == 0);
    n = n_ending;
    may_end = true;
    AWAIT(ward.n_done == 21);
    ward_close();
    return n;
}

EACH_PROTOCOL(shedding, shares_a_slow_log_among_workers_max_threads)
{
    cr_expect_eq(count_enders(&plan, 4), 4);
}

Test(shedding, logs_on_one_thread_with_one_worker, .timeout = 120)
{
    cr_expect_eq(count_enders(&(struct ward_plan){.scheme = "tcp"}, 1), 1);
}

EACH_PROTOCOL(long_polls, leave_their_permits_to_others)
{
    plan.options.workers_max = 4;
    plan.options.queue_calls_max = 100;
    ward_open(&plan);
    start_many(POLL, 12);
    AWAIT(ward.n_blocked == 12);
    cr_expect_eq(RUN(.method = QUICK), RPCRT_OK);
    ward_close();
}

static void
expect_polls_to_be_limited(const struct ward_plan *plan)
{
    ward_open(plan);
    start_many(POLL, 12);
    AWAIT(ward.n_blocked == 3 && ward_stats().calls_queued == 9);
    AWAIT(ward_stats().workers_busy == 0);
    cr_expect_eq(RUN(.method = INLINE), RPCRT_OK);
    cr_expect_eq(ward.n_blocked, 3);
    cr_expect_eq(ward_stats().calls_queued, 9);
    ward_close();
}

EACH_PROTOCOL(long_polls, count_against_running_calls_max)
{
    plan.options.running_calls_max = 3;
    expect_polls_to_be_limited(&plan);
}

EACH_PROTOCOL(long_polls, count_against_their_methods_limit)
{
    plan.options.queue_calls_max = 100;
    plan.hang_max = 3;
    expect_polls_to_be_limited(&plan);
}

EACH_PROTOCOL(budget, is_taken_back_from_calls_behind_a_limit)
{
    plan.options.memory_bytes_max = 4u << 20;
    plan.hang_max = 1;
    ward_open(&plan);
    for (unsigned i = 0; ward_stats().calls_refused == 0; i++) {
        (void)START(.method = HANG, .size = 256u << 10);
        AWAIT(ward_stats().calls_queued + ward_stats().calls_refused == i &&
              ward.n_blocked == 1);
    }
    cr_expect_eq(ward_stats().calls_shed, 0);
    cr_expect_eq(RUN(.method = QUICK, .size = 256u << 10), RPCRT_OK);
    AWAIT(ward_stats().calls_shed > 0);
    cr_expect_gt(ward_stats().calls_queued, 3);
    ward_close();
}

/* -- probes ---------------------------------------------------------------- */

EACH_PROTOCOL(probes, pass_a_full_server)
{
    plan.options.server_calls_max = 4;
    plan.options.workers_max = 2;
    ward_open(&plan);
    start_many(HANG, 4);
    AWAIT(ward_stats().calls_running == 4);
    cr_assert_eq(RUN(.method = INLINE), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(ward_get("/healthz"), 200);
    cr_expect_eq(ward_get("/readyz"), 200);
    ward_close();
}

static _Atomic(enum rpcrt_code) verdict;

static enum rpcrt_code
judge(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg, (void)ctx;
    return verdict;
}

static enum rpcrt_code
accept_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
             const void **ret_identity)
{
    (void)arg, (void)ctx, (void)token, (void)size, (void)ret_identity;
    return RPCRT_OK;
}

static void
add_checks(struct rpcrt_server *server)
{
    static struct rpcrt_auth auth = {.fn = accept_token};
    const struct rpcrt_server_interceptor own = {.begin = judge};
    const struct rpcrt_server_interceptor tokens = rpcrt_auth_server(&auth);

    cr_assert_eq(rpcrt_server_add_interceptor(server, &own), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &tokens), RPCRT_OK);
}

static void
expect_probes(unsigned status)
{
    cr_expect_eq(ward_get("/healthz"), status);
    cr_expect_eq(ward_get("/readyz"), status);
}

Test(probes, need_no_token_and_tell_the_truth, .timeout = 120)
{
    enum rpcrt_health_status status;
    struct rpcrt_call *call;

    ward_open(
        &(struct ward_plan){.scheme = "grpc", .before_listening = add_checks});
    expect_probes(200);
    call = ward.calls[ward.n_calls++] = bed_call(ward.direct, BED_TIMEOUT_MS);
    expect_code(call, RPCRT_UNAUTHENTICATED,
                rpcrt_health_check(call, "", &status));
    verdict = RPCRT_UNAUTHENTICATED;
    expect_probes(200);
    verdict = RPCRT_UNAVAILABLE;
    expect_probes(503);
    verdict = RPCRT_OK;
    cr_assert_eq(rpcrt_health_set(ward.health, "", RPCRT_HEALTH_NOT_SERVING),
                 RPCRT_OK);
    expect_probes(503);
    ward_close();
}

static atomic_uint n_left;

static void
leave_registry(void *arg)
{
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;
    CALL(call, ward.direct);

    (void)arg;
    cr_expect_eq(ward_get("/readyz"), 503);
    expect_ok(call, rpcrt_health_check(call, "", &status));
    cr_expect_eq(status, RPCRT_HEALTH_NOT_SERVING);
    n_left++;
}

static void
add_registry(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_server_on_shutdown(server, leave_registry, NULL),
                 RPCRT_OK);
}

Test(probes, show_a_shutdown_before_any_callback_runs, .timeout = 120)
{
    ward_open(&(struct ward_plan){.scheme = "tcp",
                                  .before_health = add_registry,
                                  .before_listening = add_registry});
    (void)rpcrt_server_drain(ward.server, 0);
    cr_expect_eq(n_left, 2);
    ward_close();
}

/* -- a frozen client ------------------------------------------------------- */

/* Stop all threads of this process for 6 s. */
static void
freeze(void)
{
    pid_t self = getpid();
    pid_t child = fork();

    if (child == 0) {
        (void)kill(self, SIGSTOP);
        (void)poll(NULL, 0, 6000);
        (void)kill(self, SIGCONT);
        _exit(0);
    }
    cr_assert_eq(waitpid(child, NULL, 0), child);
}

EACH_PROTOCOL(thaw, gives_the_first_call_a_new_connection)
{
    const struct rpcrt_channel_options options = {.keepalive_ms = 200};
    struct rpcrt_channel *channel;

    ward_open(&plan);
    channel = bed_channel(rpcrt_channel_address(ward.direct), &options);
    cr_assert_eq(RUN(.method = INLINE, .channel = channel), RPCRT_OK);
    cr_assert_eq(ward_stats().sessions_opened, 2);
    freeze();
    cr_expect_eq(RUN(.method = INLINE, .channel = channel), RPCRT_OK);
    cr_expect_eq(RUN(.method = INLINE, .channel = channel), RPCRT_OK);
    cr_expect_eq(ward_stats().sessions_opened, 3);
    rpcrt_channel_free(channel);
    ward_close();
}
