/*
 * The ids of traces and calls differ between keys, threads and processes.
 */
#include "core/ids.h"
#include "support/kernel.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define N_IDS (3 * RPCRT__IDS_PER_KEY + 1)

TestSuite(ids, .timeout = 60);

static void *
draw(void *arg)
{
    uint64_t *ids = arg;

    for (size_t i = 0; i < N_IDS; i++) {
        ids[i] = rpcrt__random_id();
    }
    return NULL;
}

static int
compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static void
expect_unique(uint64_t *ids, size_t n)
{
    size_t n_repeated = 0;

    qsort(ids, n, sizeof ids[0], compare);
    for (size_t i = 1; i < n; i++) {
        n_repeated += ids[i] == ids[i - 1];
    }
    cr_assert_eq(n_repeated, 0, "%zu ids are repeated", n_repeated);
}

static void
expect_unique_in_threads(void)
{
    static uint64_t ids[4 * N_IDS];
    pthread_t threads[4];

    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&threads[i], NULL, draw, ids + i * N_IDS),
                     0);
    }
    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_join(threads[i], NULL), 0);
    }
    expect_unique(ids, 4 * N_IDS);
}

Test(ids, differ_between_threads)
{
    expect_unique_in_threads();
}

/* Without the kernel's random numbers, all threads would have the same key. */
Test(ids, differ_between_threads_without_getrandom)
{
    kernel_remove(SYS_getrandom);
    expect_unique_in_threads();
}

/* Sampling takes an id modulo a number, so no bit may follow a count. */
Test(ids, change_each_bit_about_every_other_time)
{
    static uint64_t ids[N_IDS];

    (void)draw(ids);
    for (unsigned bit = 0; bit < 64; bit++) {
        unsigned n = 0;

        for (size_t i = 1; i < N_IDS; i++) {
            n += ((ids[i] ^ ids[i - 1]) >> bit & 1) != 0;
        }
        cr_assert(n > N_IDS / 3 && n < 2 * N_IDS / 3, "bit %u: %u", bit, n);
    }
}

static uint64_t drawn_in_handler;

static void
draw_one(void)
{
    drawn_in_handler = rpcrt__random_id();
}

/* The program registers its fork() handler before it draws its first id. */
Test(ids, differ_in_children_and_their_fork_handlers)
{
    uint64_t ids[7];

    cr_assert_eq(pthread_atfork(NULL, NULL, draw_one), 0);
    ids[0] = rpcrt__random_id();
    for (size_t i = 1; i < 5; i += 2) {
        const ssize_t size = 2 * sizeof ids[0];
        int ends[2];
        pid_t child;

        cr_assert_eq(pipe(ends), 0);
        child = fork();
        if (child == 0) {
            const uint64_t own[] = {drawn_in_handler, rpcrt__random_id()};

            _exit(write(ends[1], own, sizeof own) != size);
        }
        cr_assert_gt(child, 0);
        (void)close(ends[1]);
        cr_assert_eq(read(ends[0], &ids[i], (size_t)size), size);
        (void)close(ends[0]);
        cr_assert_eq(waitpid(child, NULL, 0), child);
    }
    ids[5] = rpcrt__random_id();
    ids[6] = rpcrt__random_id();
    expect_unique(ids, 7);
}
