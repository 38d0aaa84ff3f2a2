/*
 * Callbacks that a completion queue runs in the program's loop.
 */
#include "support/probe.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <unistd.h>

#define N_CALLS 3
#define HOUR_MS 3600000u

TestSuite(queue_dispatch, .timeout = 60);

static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

struct loop {
    struct bed bed;
    struct rpcrt_queue *queue;
    struct rpcrt_call *calls[N_CALLS];
    pthread_t thread;
    int epoll;      /* polls the queue, edge-triggered */
    unsigned n_run; /* callbacks so far */
    unsigned n_restarts;
    unsigned n_messages;
};

static void
loop_open(struct loop *loop, const char *transport, rpcrt_done_fn *fn)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    int fd;

    *loop = (struct loop){.queue = bed_queue(),
                          .thread = pthread_self(),
                          .epoll = epoll_create1(EPOLL_CLOEXEC)};
    bed_open(&loop->bed, transport, NULL, NULL);
    cr_assert_eq(rpcrt_queue_fd(loop->queue, &fd), RPCRT_OK);
    cr_assert_eq(epoll_ctl(loop->epoll, EPOLL_CTL_ADD, fd, &event), 0);
    for (size_t i = 0; i < N_CALLS; i++) {
        loop->calls[i] = bed_call(loop->bed.channel, BED_TIMEOUT_MS);
        rpcrt_call_on_ready(loop->calls[i], fn, loop);
    }
}

static void
loop_close(struct loop *loop)
{
    for (size_t i = 0; i < N_CALLS; i++) {
        rpcrt_call_free(loop->calls[i]);
    }
    rpcrt_queue_free(loop->queue);
    (void)close(loop->epoll);
    bed_close(&loop->bed);
}

#define LOOP(...) OPEN(loop, __VA_ARGS__)

static bool
has_event(const struct loop *loop, int timeout_ms)
{
    struct epoll_event event;

    return epoll_wait(loop->epoll, &event, 1, timeout_ms) == 1;
}

/* Dispatch once for each event, until the queue is empty. */
static void
run(struct loop *loop, uint32_t budget_ms)
{
    while (rpcrt_queue_size(loop->queue) > 0) {
        if (has_event(loop, -1)) {
            cr_assert_null(rpcrt_queue_dispatch_for(loop->queue, budget_ms));
        }
    }
}

/* Let all calls finish, in the order of the array. */
static void
finish_all(struct loop *loop)
{
    for (size_t i = 0; i < N_CALLS; i++) {
        probe_echo_start(loop->calls[i], &request, rpcrt_queue_done,
                         loop->queue);
        cr_assert_eq(rpcrt_queue_wait_all(loop->queue, -1), RPCRT_OK);
    }
}

/* -- callbacks ------------------------------------------------------------- */

static void
count(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;

    (void)call;
    cr_assert(pthread_equal(loop->thread, pthread_self()));
    loop->n_run++;
}

static void
restart(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;
    const Probe__V1__EchoReply *reply;

    count(call, loop);
    expect_ok(call, probe_echo_take(call, &reply));
    if (loop->n_restarts++ < 20) {
        probe_echo_start(call, &request, rpcrt_queue_done, loop->queue);
    }
}

static void
free_call(struct loop *loop, struct rpcrt_call *call)
{
    for (size_t i = 0; i < N_CALLS; i++) {
        if (loop->calls[i] == call) {
            loop->calls[i] = NULL;
        }
    }
    rpcrt_call_free(call);
}

static void
free_self_and_next(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;

    count(call, loop);
    free_call(loop, call);
    free_call(loop, loop->calls[1]);
}

static void
block_on_next(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;

    count(call, loop);
    bed_echo(loop->calls[1], 10);
}

static void
free_queue(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;

    count(call, loop);
    rpcrt_queue_free(loop->queue);
    loop->queue = NULL;
}

/* Read one message of Pour, or free the stream at its end. */
static void
read_one(struct rpcrt_call *call, void *arg)
{
    struct loop *loop = arg;
    const Probe__V1__EchoReply *reply;

    if (rpcrt_call_wait_next(call, RPCRT_NO_WAIT) != RPCRT_OK) {
        return;
    }
    if (probe_pour_next(call, &reply)) {
        loop->n_messages++;
    } else {
        count(call, loop);
        free_call(loop, call);
    }
}

/* Open a stream of `n` messages, which stays open if `n` is 0. */
static void
pour(struct loop *loop, struct rpcrt_call *call, uint32_t n)
{
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};

    step.n_replies = n;
    step.stand = n == 0;
    script.n_steps = 1;
    script.steps = steps;
    rpcrt_call_on_ready(call, read_one, loop);
    probe_pour_open(call, &script);
    expect_ok(call, rpcrt_queue_add_stream(loop->queue, call));
}

/* -- tests ----------------------------------------------------------------- */

EACH_TRANSPORT(queue_dispatch, serves_streams_and_calls_that_restart, 60)
{
    LOOP(loop, transport, restart);
    probe_echo_start(loop.calls[0], &request, rpcrt_queue_done, loop.queue);
    pour(&loop, loop.calls[1], 50);
    pour(&loop, loop.calls[2], 50);
    run(&loop, 0);
    cr_assert_eq(loop.n_run, 21 + 2);
    cr_assert_eq(loop.n_messages, 100);
}

Test(queue_dispatch, stops_at_its_budget_and_signals_the_rest)
{
    LOOP(loop, "inproc", count);
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, HOUR_MS));
    finish_all(&loop);
    cr_assert_eq(loop.n_run, 0);
    cr_assert(has_event(&loop, 0));
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, 0));
    cr_assert_eq(loop.n_run, 1);
    cr_assert(has_event(&loop, 0));
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, UINT32_MAX));
    cr_assert_eq(loop.n_run, N_CALLS);
    cr_assert_not(has_event(&loop, 0));
}

Test(queue_dispatch, returns_a_call_without_a_callback)
{
    LOOP(loop, "inproc", count);
    rpcrt_call_on_ready(loop.calls[1], NULL, NULL);
    finish_all(&loop);
    cr_assert(has_event(&loop, 0));
    cr_assert_eq(rpcrt_queue_dispatch_for(loop.queue, HOUR_MS), loop.calls[1]);
    cr_assert(has_event(&loop, 0));
    cr_assert_eq(rpcrt_queue_next(loop.queue), loop.calls[2]);
    cr_assert_eq(loop.n_run, 1);
}

Test(queue_dispatch, a_callback_may_free_its_call_and_a_ready_one)
{
    LOOP(loop, "inproc", free_self_and_next);
    finish_all(&loop);
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, HOUR_MS));
    cr_assert_eq(loop.n_run, 2);
    cr_assert_eq(rpcrt_queue_size(loop.queue), 0);
}

Test(queue_dispatch, a_callback_may_reuse_a_ready_call_and_block)
{
    LOOP(loop, "inproc", block_on_next);
    finish_all(&loop);
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, HOUR_MS));
    cr_assert_eq(loop.n_run, 2);
}

Test(queue_dispatch, a_callback_may_free_the_queue)
{
    LOOP(loop, "inproc", free_queue);
    finish_all(&loop);
    probe_hang_start(loop.calls[2], &request, rpcrt_queue_done, loop.queue);
    cr_assert_null(rpcrt_queue_dispatch_for(loop.queue, HOUR_MS));
    cr_assert_eq(loop.n_run, 1);
    cr_assert_eq(rpcrt_call_code(loop.calls[2]), RPCRT_CANCELLED);
}

EACH_TRANSPORT(queue_dispatch, runs_every_callback_after_a_cancel, 60)
{
    LOOP(loop, transport, count);
    probe_hang_start(loop.calls[0], &request, rpcrt_queue_done, loop.queue);
    probe_hang_start(loop.calls[1], &request, rpcrt_queue_done, loop.queue);
    pour(&loop, loop.calls[2], 0);
    bed_await(&loop.bed.probe.n_hanging, 2);
    rpcrt_queue_cancel(loop.queue);
    cr_assert_eq(loop.n_run, 0);
    run(&loop, HOUR_MS);
    cr_assert_eq(loop.n_run, N_CALLS);
    cr_assert_eq(rpcrt_call_code(loop.calls[0]), RPCRT_CANCELLED);
}
