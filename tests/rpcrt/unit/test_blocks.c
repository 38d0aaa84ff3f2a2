/*
 * Large blocks that are kept for whoever needs one next: which, how many, and
 * for how long.
 */
#include "core/alloc.h"
#include "core/asan.h"
#include "core/blocks.h"
#include "core/clock.h"
#include "core/timer.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define SIZE ((size_t)100000)

/* So that there is a thread that gives blocks back. */
static struct rpcrt__timer timer;

static uint64_t
never(void *unused, uint64_t now_ns)
{
    (void)unused;
    (void)now_ns;
    return RPCRT__NEVER;
}

static void
begin(void)
{
    cr_assert_eq(rpcrt__timer_init(&timer, never, NULL), RPCRT_OK);
}

static void
end(void)
{
    rpcrt__timer_fini(&timer);
    cr_expect_eq(rpcrt__blocks_kept(), 0);
}

TestSuite(blocks, .init = begin, .fini = end, .timeout = 20);

/* Sanitizers bring a heap of their own. */
#if !defined RPCRT__ASAN && !defined __SANITIZE_THREAD__
/* Free a new block; returns its address. */
static void *
use(size_t size)
{
    void *block = rpcrt__block_alloc(size);

    cr_assert_not_null(block);
    memset(block, 1, size);
    rpcrt__block_free(block, size);
    return block;
}

Test(blocks, what_was_freed_is_used_again)
{
    void *block = use(SIZE);

    cr_expect_eq(use(SIZE), block);
    cr_expect_eq(use(SIZE + 1), block, "a little more fits");
    cr_expect_geq(rpcrt__blocks_kept(), SIZE);
}

Test(blocks, each_size_has_all_its_bytes)
{
    for (size_t size = 1; size < (size_t)12 << 20; size += size / 7 + 1) {
        (void)use(size);
        (void)use(size);
        cr_assert_leq(rpcrt__blocks_kept(), RPCRT__BLOCKS_KEPT_MAX);
    }
}

Test(blocks, few_are_kept)
{
    enum { N_BLOCKS = 2 * RPCRT__BLOCKS_KEPT_MAX / SIZE };
    void *blocks[N_BLOCKS];

    for (size_t i = 0; i < N_BLOCKS; i++) {
        blocks[i] = rpcrt__block_alloc(SIZE);
    }
    for (size_t i = 0; i < N_BLOCKS; i++) {
        rpcrt__block_free(blocks[i], SIZE);
    }
    cr_expect_leq(rpcrt__blocks_kept(), RPCRT__BLOCKS_KEPT_MAX);
    cr_expect_gt(rpcrt__blocks_kept(), RPCRT__BLOCKS_KEPT_MAX / 2);
}

Test(blocks, no_more_are_kept_than_allowed)
{
    void *blocks[4];

    rpcrt__blocks_allow(0, (size_t)3 * SIZE);
    for (size_t i = 0; i < 4; i++) {
        blocks[i] = rpcrt__block_alloc(SIZE);
    }
    for (size_t i = 0; i < 4; i++) {
        rpcrt__block_free(blocks[i], SIZE);
    }
    cr_expect_gt(rpcrt__blocks_kept(), 0);
    cr_expect_leq(rpcrt__blocks_kept(), (size_t)3 * SIZE);
    (void)use((size_t)2 * SIZE);
    cr_expect_leq(rpcrt__blocks_kept(), (size_t)3 * SIZE);
}

Test(blocks, a_new_size_displaces_an_old_one)
{
    enum { OLD = 1 << 20, NEW = 3 * OLD / 2 };
    enum { N_BLOCKS = RPCRT__BLOCKS_KEPT_MAX / OLD };
    void *blocks[N_BLOCKS];

    for (size_t i = 0; i < N_BLOCKS; i++) {
        blocks[i] = rpcrt__block_alloc(OLD);
    }
    for (size_t i = 0; i < N_BLOCKS; i++) {
        rpcrt__block_free(blocks[i], OLD);
    }
    rpcrt__block_free(rpcrt__block_alloc(NEW), NEW);
    cr_expect_eq(rpcrt__blocks_kept() % OLD, NEW % OLD);
    cr_expect_leq(rpcrt__blocks_kept(), RPCRT__BLOCKS_KEPT_MAX);
}

Test(blocks, go_back_when_nobody_needs_them)
{
    const struct timespec pause = {.tv_nsec = 10000000};

    (void)use(SIZE);
    cr_expect_gt(rpcrt__blocks_kept(), 0);
    while (rpcrt__blocks_kept() > 0) {
        (void)nanosleep(&pause, NULL);
    }
}

/* The blocks lie between others, where malloc() can't release them. */
Test(blocks, idle_ones_return_their_pages)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t size = 4 * page;
    void *before = malloc(size);
    char *block = rpcrt__block_alloc(size);
    void *after = malloc(size);
    char *middle = block + 2 * page - (uintptr_t)block % page;
    unsigned char resident = 1;

    cr_assert_not_null(block);
    rpcrt__block_free(memset(block, 1, size), size);
    while (mincore(middle, page, &resident) == 0 && (resident & 1) != 0) {
        (void)nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
    }
    free(before);
    free(after);
}

static long
page_faults(void)
{
    struct rusage usage;

    cr_assert_eq(getrusage(RUSAGE_SELF, &usage), 0);
    return usage.ru_minflt;
}

/* As a stream does with messages of 2 KB. */
static void
use_many(size_t times)
{
    void *messages[200];

    while (times-- > 0) {
        for (size_t i = 0; i < 200; i++) {
            messages[i] = rpcrt__alloc(2000);
            memset(messages[i], 1, 2000);
        }
        for (size_t i = 200; i-- > 0;) {
            rpcrt__free(messages[i]);
        }
    }
}

Test(blocks, batches_of_small_ones_stay_with_malloc)
{
    long before;

    (void)use(SIZE);
    use_many(1);
    before = page_faults();
    use_many(50);
    cr_expect_lt(page_faults() - before, 100, "the heap went back each time");
}
#endif

static void *
count_alloc(void *n_calls, size_t size)
{
    ++*(int *)n_calls;
    return malloc(size);
}

static void
count_free(void *n_calls, void *block)
{
    ++*(int *)n_calls;
    free(block);
}

Test(blocks, an_allocator_of_the_program_is_asked_each_time)
{
    int n_calls = 0;
    const struct rpcrt_allocator counting = {count_alloc, count_free, &n_calls};

    rpcrt_set_allocator(&counting);
    for (int i = 0; i < 3; i++) {
        rpcrt__free_large(rpcrt__alloc_large(SIZE), SIZE);
    }
    rpcrt_set_allocator(NULL);
    cr_expect_eq(n_calls, 6);
}
