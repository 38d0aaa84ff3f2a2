/*
 * After a burst, the heap and the stacks of idle workers give their pages back.
 */
#include "core/asan.h"
#include "core/blocks.h"
#include "core/executor.h"
#include "core/leftover.h"
#include "core/stack.h"
#include "core/timer.h"
#include "core/trim.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SIZE ((size_t)60000) /* too small for malloc() to map it alone */

/* Its timer keeps the timer thread alive. */
static struct rpcrt__executor *pool;

static void
begin(void)
{
    cr_assert_eq(rpcrt__executor_new(1, 0, &pool), RPCRT_OK);
}

static void
end(void)
{
    rpcrt__executor_free(pool);
}

TestSuite(trim, .init = begin, .fini = end, .timeout = 60);

static bool
is_resident(uintptr_t address)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    unsigned char state;

    return mincore((void *)(address - address % page), page, &state) == 0 &&
           (state & 1) != 0;
}

/* -- stacks ---------------------------------------------------------------- */

static sem_t has_run;
static uintptr_t deepest;
static thread_local unsigned n_runs;
static unsigned n_runs_seen;

static void
use_stack(struct rpcrt__task *)
{
    volatile char frame[512 << 10];

    frame[0] = 1;
    /* ASan may have moved `frame` to the heap. */
    deepest = (uintptr_t)__builtin_frame_address(0) - sizeof frame / 2;
    for (size_t i = 0; i < sizeof frame; i += 512) {
        frame[i] = frame[0];
    }
    n_runs_seen = is_resident(deepest) ? ++n_runs : 0;
    (void)sem_post(&has_run);
}

static void
run_on_worker(void)
{
    static struct rpcrt__task task;
    struct rpcrt__list tasks;

    task = (struct rpcrt__task){.run = use_stack};
    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &task.node);
    rpcrt__executor_submit(pool, &tasks);
    cr_assert_eq(sem_wait(&has_run), 0);
}

Test(trim, an_idle_worker_returns_its_stack_and_keeps_its_variables)
{
    cr_assert_eq(sem_init(&has_run, 0, 0), 0);
    run_on_worker();
    while (is_resident(deepest)) {
        (void)poll(nullptr, 0, 10);
    }
    run_on_worker();
    cr_expect_eq(n_runs_seen, 2);
}

/* The memory below a coroutine's stack may belong to anything, so it must not be wiped. */
Test(trim, finds_no_dead_stack_below_a_coroutine)
{
    static char stack[4096];

    cr_expect_eq(rpcrt__stack_below(stack + sizeof stack / 2).size, 0);
}

/* -- the timer ------------------------------------------------------------- */

static atomic_bool has_trimmed;

static uint64_t
trim_slowly(void *, uint64_t now_ns)
{
    if (now_ns != RPCRT__NEVER) {
        rpcrt__timers_hand_off();
        (void)poll(nullptr, 0, 100);
        (void)sem_post(&has_run);
        (void)poll(nullptr, 0, 300);
        has_trimmed = true;
    }
    return RPCRT__NEVER;
}

/* Otherwise a thread of the library would outlive the program's last server. */
Test(trim, ends_before_the_last_timer_does)
{
    static struct rpcrt__timer timer = RPCRT__TIMER_STATIC(trim_slowly);

    cr_assert_eq(sem_init(&has_run, 0, 0), 0);
    cr_assert(rpcrt__timer_set(&timer, 0));
    cr_assert_eq(sem_wait(&has_run), 0);
    end();
    cr_expect(has_trimmed);
    begin();
}

/* -- the heap -------------------------------------------------------------- */

/* Sanitizers bring a heap of their own. */
#if defined __GLIBC__ && !defined RPCRT__ASAN && !defined __SANITIZE_THREAD__
/* Free a block that lies below another, where only malloc_trim() releases it. Returns an
 * address inside it. */
static uintptr_t
leave_hole(void)
{
    static void *volatile hole, *volatile above;
    uintptr_t middle;

    hole = malloc(SIZE);
    above = malloc(SIZE);
    cr_assert(hole != nullptr && above != nullptr);
    middle = (uintptr_t)memset(hole, 1, SIZE) + SIZE / 2;
    cr_assert(is_resident(middle));
    free(hole);
    return middle;
}

static void
hold_briefly(size_t size)
{
    rpcrt__trim_hold(size);
    rpcrt__trim_release(size);
}

static void
await_trim_beside_a_trickle(uintptr_t hole)
{
    while (is_resident(hole)) {
        hold_briefly(RPCRT__TRIM_MIN / 4);
        (void)poll(nullptr, 0, 10);
    }
}

Test(trim, follows_a_burst_of_large_blocks)
{
    enum { N_BLOCKS = 2 * RPCRT__TRIM_MIN / SIZE };
    void *blocks[N_BLOCKS];

    for (size_t i = 0; i < N_BLOCKS; i++) {
        blocks[i] = rpcrt__block_alloc(SIZE);
    }
    uintptr_t hole = leave_hole();
    for (size_t i = 0; i < N_BLOCKS; i++) {
        rpcrt__block_free(blocks[i], SIZE);
    }
    await_trim_beside_a_trickle(hole);
}

Test(trim, follows_a_handler_that_has_freed_many_small_calls)
{
    enum { CALL_SIZE = 2000 };
    struct rpcrt__leftovers outer;

    rpcrt__leftovers_begin(pool, 2 * RPCRT__TRIM_MIN, &outer);
    for (size_t i = 0; i < 3 * RPCRT__TRIM_MIN / CALL_SIZE; i++) {
        struct rpcrt__leftover *call = calloc(1, CALL_SIZE);

        cr_assert_not_null(call);
        rpcrt__leftover_add(call, call, CALL_SIZE);
    }
    uintptr_t hole = leave_hole();
    rpcrt__leftovers_end(&outer);
    await_trim_beside_a_trickle(hole);
}

Test(trim, spares_a_small_burst_and_a_load_that_stays_above_half_its_peak)
{
    uintptr_t hole = leave_hole();

    hold_briefly(RPCRT__TRIM_MIN - 1);
    (void)poll(nullptr, 0, 1500);
    rpcrt__trim_hold(3 * RPCRT__TRIM_MIN);
    hold_briefly(2 * RPCRT__TRIM_MIN);
    (void)poll(nullptr, 0, 1500);
    cr_expect(is_resident(hole));
}
#endif
