/*
 * Tests as a user writes them, some of which fail on purpose. verdicts.sh says how each
 * group must end.
 */
#include "support/lent.client.h"
#include "support/lent.server.h"

#include <criterion/theories.h>
#include <limits.h>
#include <rpcrt/build.h>
#include <rpcrt/test.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <threads.h>

typedef Test__Lent__Item Item;

/* -- the service ----------------------------------------------------------- */

static void (*action)(void);
static uint8_t zeros[1000000];
static size_t data_size;

static void
nothing(void)
{
}

/* Run the action, and reply with the number of calls so far. */
static enum rpcrt_code
count(void *self, struct rpcrt_ctx *ctx, const Item *request, Item *reply)
{
    static atomic_uint n_calls;

    (void)self, (void)ctx, (void)request;
    action();
    reply->size = ++n_calls;
    reply->data = rpcrt_bytes(zeros, data_size);
    return RPCRT_OK;
}

/* Send numbered messages, and run the action when the client has left. */
static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx, const Item *request)
{
    Item item = TEST__LENT__ITEM__INIT;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    item.data = rpcrt_bytes(zeros, data_size);
    while (code == RPCRT_OK) {
        code = item.size++ < request->size
                   ? lent_watch_reply(ctx, &item)
                   : rpcrt_ctx_wait_ms(ctx, NULL, NULL, &(int){1000});
    }
    action();
    return code;
}

static struct rpcrt_call *call;

static void
serve(void (*fn)(void))
{
    static const struct lent_service service = {.get = count, .watch = watch};

    action = fn;
    call = RPCRT_TEST_SERVE(lent_serve, &service, NULL);
}

/* Make n calls, and return the last reply. */
static const Item *
get(unsigned n)
{
    const Item request = TEST__LENT__ITEM__INIT, *reply;

    do {
        RPCRT_ASSERT_OK(call, lent_get(call, &request, &reply));
    } while (--n > 0);
    return reply;
}

/* Read n messages, leave the stream open, and return its first message. */
static const Item *
read_stream(unsigned n)
{
    Item request = TEST__LENT__ITEM__INIT;
    const Item *first, *next;

    request.size = n;
    lent_watch_open(call, &request);
    cr_assert(lent_watch_next(call, &first));
    while (--n > 0) {
        cr_assert(lent_watch_next(call, &next));
    }
    return first;
}

static void
in_handler(void (*fn)(void))
{
    serve(fn);
    (void)get(1);
}

static void
in_clean_up(void (*fn)(void))
{
    serve(fn);
    (void)read_stream(1);
}

/* -- actions --------------------------------------------------------------- */

static void *volatile block;

static void
leak(void)
{
    for (int i = 0; i < 100; i++) {
        block = malloc(9);
    }
}

static void
free_twice(void)
{
    block = malloc(9);
    free(block);
    free(block); /* NOLINT(clang-analyzer-unix.Malloc) */
}

static void
overflow(void)
{
    static volatile int n = INT_MAX;

    n = n + 1;
}

static void
fail_assert(void)
{
    cr_assert_fail("on purpose");
}

static void
fail_expect(void)
{
    cr_expect_fail("on purpose");
}

static void
exit_with_1(void)
{
    exit(1);
}

static void
call_again(void)
{
    (void)get(1);
}

static time_t nap_s = 1000;

static void
nap(void)
{
    (void)thrd_sleep(&(struct timespec){.tv_sec = nap_s}, NULL);
}

/* -- right tests ----------------------------------------------------------- */

Test(right, ends_in_fini, .fini = rpcrt_test_end)
{
    in_clean_up(nothing);
}

Test(right, restarts, .timeout = 200)
{
    in_handler(nothing);
    rpcrt_test_end();
    in_handler(nothing);
}

Test(right, uses_its_call_at_exit, .fini = call_again, .timeout = 100)
{
    serve(nothing);
    cr_assert_eq(atexit(call_again), 0);
}

Test(right, expects_an_exit, .exit_code = 3)
{
    serve(nothing);
    exit(3);
}

Test(right, expects_a_signal, .signal = SIGUSR1)
{
    serve(nothing);
    (void)raise(SIGUSR1);
}

TheoryDataPoints(right, theory) = {DataPoints(unsigned, 0, 2)};

Theory((unsigned n), right, theory)
{
    cr_assume(n > 0);
    serve(nothing);
    cr_assert_eq(get(n)->size, n);
}

Test(right, ignores_ids_and_order)
{
    Item item = TEST__LENT__ITEM__INIT;

    item.size = 7;
    item.lines = (const char *[]){"b", "a"};
    item.n_lines = 2;
    rpcrt_test_ignore("size");
    rpcrt_test_any_order("Item.lines");
    RPCRT_ASSERT_JSON(&item, {"lines": ["a", "b"]});
}

Test(slow, at_exit)
{
    nap_s = 30;
    in_clean_up(nap);
}

Test(slow, within_its_timeout, .timeout = 80)
{
    nap_s = 70;
    in_clean_up(nap);
}

Test(slow, stream_stays_small)
{
    struct rusage usage;

    data_size = sizeof zeros;
    serve(nothing);
    (void)read_stream(500);
    cr_assert_eq(getrusage(RUSAGE_SELF, &usage), 0);
    cr_assert_lt(usage.ru_maxrss, 64L << 10);
}

Test(slower, than_a_minute)
{
    nap_s = 80;
    in_clean_up(nap);
}

/* -- tests that read an expired reply -------------------------------------- */

static void
compare_after(unsigned n_before, unsigned n_between)
{
    const Item *before, *after;

    serve(nothing);
    before = get(n_before);
    after = get(n_between);
    cr_assert_eq(after->size, before->size + n_between);
}

Test(stale, long_middle)
{
    compare_after(5, 600);
}

Test(stale, long_set_up)
{
    compare_after(600, 20);
}

Test(stale, large)
{
    data_size = 300000;
    compare_after(4, 2);
}

Test(stale, stream)
{
    serve(nothing);
    cr_assert_eq(read_stream(9)->size, 1);
}

/* -- wrong services -------------------------------------------------------- */

Test(wrong, assert_in_handler)
{
    in_handler(fail_assert);
}

Test(wrong, crash_in_fini, .fini = rpcrt_test_end)
{
    in_clean_up(abort);
}

Test(wrong, crash_at_exit)
{
    in_clean_up(abort);
}

Test(wrong, expect_at_exit)
{
    in_clean_up(fail_expect);
}

Test(wrong, stuck_after_assert)
{
    in_clean_up(nap);
    fail_assert();
}

Test(subtle, expect_in_fini, .fini = rpcrt_test_end)
{
    in_clean_up(fail_expect);
}

Test(subtle, exit_in_fini, .fini = exit_with_1)
{
    serve(nothing);
}

Test(subtle, before_equals_after)
{
    const Item *before;

    serve(nothing);
    before = get(3);
    RPCRT_ASSERT_EQUAL(get(2), before);
}

TestSuite(timed, .timeout = 3);

Test(timed, stuck_at_exit)
{
    nap_s = 30;
    in_clean_up(nap);
}

Test(stuck, at_exit)
{
    in_clean_up(nap);
}

Test(stuck, at_exit_with_timeout, .timeout = 20)
{
    in_clean_up(nap);
}

Test(stuck, in_fini, .fini = rpcrt_test_end, .timeout = 10)
{
    in_clean_up(nap);
}

Test(memory, leak)
{
    in_handler(leak);
}

Test(memory, double_free_at_exit)
{
    in_clean_up(free_twice);
}

Test(memory, double_free_in_fini, .fini = rpcrt_test_end)
{
    in_clean_up(free_twice);
}

Test(undefined, overflow)
{
    in_handler(overflow);
}

TheoryDataPoints(theory, double_free) = {DataPoints(unsigned, 1)};

Theory((unsigned n), theory, double_free)
{
    serve(free_twice);
    (void)get(n);
}
