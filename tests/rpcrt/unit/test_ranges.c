/*
 * A set of address ranges, against an array of flags.
 */
#include "core/ranges.h"
#include "support/faulty_alloc.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#define SIZE 2000u

Test(ranges, have_exactly_what_was_added)
{
    static const char memory[SIZE];
    static bool added[SIZE];
    struct rpcrt__ranges ranges = {.n = 0};
    unsigned seed = 1;

    cr_assert(rpcrt__ranges_empty(&ranges));
    for (unsigned round = 0; round < 400; round++) {
        size_t size = 1 + (size_t)rand_r(&seed) % (round < 350 ? 6 : 100);
        size_t start = (size_t)rand_r(&seed) % (SIZE - size);
        size_t n_runs = 0, n_wrong = 0;

        rpcrt__ranges_add(&ranges, memory + start, size);
        for (size_t i = 0; i < SIZE; i++) {
            added[i] |= i - start < size;
            n_runs += added[i] && (i == 0 || !added[i - 1]);
            n_wrong += rpcrt__ranges_have(&ranges, memory + i) != added[i];
        }
        cr_assert_eq(n_wrong, 0, "round %u", round);
        cr_assert_eq(ranges.n, n_runs, "round %u", round);
    }
    rpcrt__ranges_fini(&ranges);
}

Test(ranges, have_everything_if_out_of_memory)
{
    static const char memory[2];
    struct rpcrt__ranges ranges = {.n = 0};

    faulty_alloc_install();
    faulty_alloc_fail_at(0);
    rpcrt__ranges_add(&ranges, memory, 1);
    cr_expect_not(rpcrt__ranges_empty(&ranges));
    cr_expect(rpcrt__ranges_have(&ranges, memory));
    rpcrt__ranges_fini(&ranges);
}
