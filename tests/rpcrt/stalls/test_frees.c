/*
 * A channel is freed while one of its completion callbacks runs. The free waits for it,
 * and each start gets its callback.
 */
#include "rpcrt/stalls/rig.h"

#include "client/channel.h"
#include "support/descriptors.h"

TestSuite(frees, .timeout = 120);

static struct rpcrt_channel *channel;
static atomic_uint n_done;
static atomic_uint n_freed;

static pthread_t
start_thread(void *(*run)(void *), void *arg)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, run, arg), 0);
    return thread;
}

static void *
free_channel(void *unused)
{
    rpcrt_channel_free(channel);
    n_freed++;
    return unused;
}

/* Free the channel on another thread, which must wait for the callback in rig_block().
 * Then release that. */
static void
free_and_release(void)
{
    pthread_t thread;

    bed_await(&rig_n_blocked, 1);
    thread = start_thread(free_channel, NULL);
    for (unsigned ms = 0; n_freed == 0 && !channel->takes_no_sockets; ms++) {
        cr_assert_lt(ms, BED_TIMEOUT_MS);
        bed_sleep_ms(1);
    }
    bed_sleep_ms(100);
    cr_expect_eq(n_freed, 0u, "the free doesn't wait for the callback");
    rig_release();
    (void)pthread_join(thread, NULL);
}

/* Start a call that only a cancel or its deadline ends. */
static struct rpcrt_call *
start_call(uint32_t timeout_ms, rpcrt_done_fn *done, void *arg)
{
    struct rpcrt_call *call;

    if (channel == NULL) {
        channel = bed_channel(rig_silent_address(), NULL);
    }
    call = bed_call(channel, timeout_ms);
    probe_hang_start(call, &rig_request, done, arg);
    return call;
}

/* Start a call that fails at once. It is left for the timer to deliver. */
static struct rpcrt_call *
start_failing_call(rpcrt_done_fn *done)
{
    const struct rpcrt_method *stream = probe_rpc.methods;
    struct rpcrt_call *call = bed_call(channel, RPCRT_NO_DEADLINE);

    while ((stream->flags & RPCRT_METHOD_SERVER_STREAMING) == 0) {
        stream++;
    }
    rpcrt_call_start(call, stream, &rig_request.base, done, NULL);
    return call;
}

/* -- retries --------------------------------------------------------------- */

static void
retry(struct rpcrt_call *call, void *unused)
{
    n_done++;
    rpcrt_call_set_timeout(call, RPCRT_NO_DEADLINE);
    probe_hang_start(call, &rig_request, retry, unused);
}

static void
retry_and_block(struct rpcrt_call *call, void *unused)
{
    retry(call, unused);
    rig_block();
}

static void
block_and_retry(struct rpcrt_call *call, void *unused)
{
    rig_block();
    retry(call, unused);
}

/* The retry gets its callback. That one's retry is refused, or the free would never end. */
static void
expect_one_retry(struct rpcrt_call *call)
{
    free_and_release();
    cr_expect_eq(n_done, 2u);
    cr_expect_eq(rpcrt_call_code(call), RPCRT_CANCELLED);
}

Test(frees, call_back_a_retry_from_before_the_free)
{
    CALL_OF(call, start_call(20, retry_and_block, NULL));
    expect_one_retry(call);
}

Test(frees, call_back_a_retry_from_during_the_free)
{
    CALL_OF(call, start_call(20, block_and_retry, NULL));
    expect_one_retry(call);
}

/* Repeat, because the timer may deliver the call before the free can. */
Test(frees, call_back_the_retry_of_a_call_that_awaits_the_timer)
{
    for (unsigned i = 1; i <= 200; i++) {
        channel = bed_channel(rig_silent_address(), NULL);
        CALL_OF(call, start_failing_call(retry));
        rpcrt_channel_free(channel);
        cr_assert_eq(n_done, 2 * i);
    }
}

static void
free_and_retry(struct rpcrt_call *call, void *unused)
{
    (void)free_channel(NULL);
    retry(call, unused);
}

Test(frees, refuse_a_retry_by_the_callback_that_has_freed)
{
    CALL_OF(call, start_call(RPCRT_NO_DEADLINE, free_and_retry, NULL));
    rpcrt_call_cancel(call);
    rig_await_threads("rpcrt:", 0);
    cr_expect_eq(n_done, 1u);
}

static void
free_other_and_retry(struct rpcrt_call *call, void *other)
{
    rpcrt_channel_free(other);
    retry(call, NULL);
}

Test(frees, of_another_channel_refuse_no_retry)
{
    CALL_OF(call, start_call(RPCRT_NO_DEADLINE, free_other_and_retry,
                             bed_channel(rig_silent_address(), NULL)));
    rpcrt_call_cancel(call);
    rpcrt_channel_free(channel);
    cr_expect_eq(n_done, 2u);
}

/* -- callbacks on the program's threads ------------------------------------ */

static void *
cancel_call(void *call)
{
    rpcrt_call_cancel(call);
    return NULL;
}

/* A refusal applies to one start. Only a callback could go on starting for ever. */
Test(frees, call_back_a_start_that_follows_a_refused_one)
{
    CALL_OF(holder, start_call(RPCRT_NO_DEADLINE, rig_block_call, NULL));
    CALL_OF(call, start_call(RPCRT_NO_DEADLINE, retry, NULL));
    pthread_t canceller = start_thread(cancel_call, holder);
    pthread_t freer;

    bed_await(&rig_n_blocked, 1);
    freer = start_thread(free_channel, NULL);
    bed_await(&n_done, 1);
    cr_assert_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK);
    probe_hang_start(call, &rig_request, retry, NULL);
    rig_release();
    (void)pthread_join(freer, NULL);
    (void)pthread_join(canceller, NULL);
    cr_expect_eq(n_done, 2u);
}

Test(frees, wait_for_a_callback_in_a_cancel)
{
    CALL_OF(call, start_call(RPCRT_NO_DEADLINE, retry_and_block, NULL));
    pthread_t thread = start_thread(cancel_call, call);

    expect_one_retry(call);
    (void)pthread_join(thread, NULL);
}

static atomic_uint n_holding;
static atomic_uint n_let_go;

/* Keep the timer busy, so that rpcrt_call_free() delivers a failed call itself. */
static void
hold_timer(struct rpcrt_call *call, void *unused)
{
    (void)call;
    (void)unused;
    n_holding++;
    bed_await(&n_let_go, 1);
}

static void *
free_call(void *call)
{
    rpcrt_call_free(call);
    return NULL;
}

Test(frees, wait_for_a_callback_in_the_free_of_a_call)
{
    pthread_t thread;

    CALL_OF(holder, start_call(20, hold_timer, NULL));
    bed_await(&n_holding, 1);
    thread = start_thread(free_call, start_failing_call(rig_block_call));
    bed_await(&rig_n_blocked, 1);
    n_let_go++;
    free_and_release();
    (void)pthread_join(thread, NULL);
}

/* The timer delivers both failed calls in one batch. */
Test(frees, in_a_callback_refuse_no_retry_by_the_next_callback)
{
    CALL_OF(holder, start_call(20, hold_timer, NULL));
    bed_await(&n_holding, 1);
    CALL_OF(first, start_failing_call(free_and_retry));
    CALL_OF(second, start_failing_call(retry));
    n_let_go++;
    rig_await_threads("rpcrt:", 0);
    cr_expect_eq(n_done, 3u);
}

static void
let_go_and_free(struct rpcrt_call *call, void *unused)
{
    (void)call;
    n_let_go++;
    (void)free_channel(unused);
}

Test(frees, do_not_wait_for_their_own_thread)
{
    CALL_OF(holder, start_call(20, hold_timer, NULL));
    bed_await(&n_holding, 1);
    rpcrt_call_free(start_failing_call(let_go_and_free));
    cr_expect_eq(n_freed, 1u);
}

/* -- the limit on threads -------------------------------------------------- */

Test(frees, in_a_callback_finish_once_a_thread_can_start)
{
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *call;
    unsigned n_files;

    RIG_SERVER(rig, NULL);
    n_files = count_descriptors();
    channel = bed_channel(rig.address, NULL);
    call = bed_call(channel, RPCRT_NO_DEADLINE);
    expect_ok(call, probe_echo(call, &rig_request, &reply));
    rig_await_threads("rpcrt:connect", 0);
    probe_hang_start(call, &rig_request, let_go_and_free, NULL);
    rig_has_no_threads = true;
    rpcrt_call_cancel(call);
    cr_expect_gt(rig_n_threads_refused, 0u);
    rpcrt_call_free(call);
    channel = NULL;
    rig_has_no_threads = false;
    for (unsigned ms = 0; count_descriptors() > n_files; ms++) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "the connection stays open");
        bed_sleep_ms(1);
    }
    rig_server_close(&rig);
    rig_await_threads("rpcrt:", 0); /* the timer ends with its last user */
}
