/*
 * Judges the window over many drawn loads. The bounds are for the mean, because a few loads do
 * badly: the worst have clients who allow less time than the idle disk needs for two syncs.
 */
#include "tests/kv/overload_sim.h"

#include <criterion/criterion.h>

#define N_LOADS 100u

TestSuite(overload_loads, .timeout = 600);

/* Return how many more writes are lost than without a window, where the store then recovers by
 * itself. The unit is the writes of one timeout. */
static double
mean_loss(enum loadsim_trouble trouble)
{
    double sum = 0;
    unsigned n = 0;

    for (uint64_t seed = 0; seed < N_LOADS; seed++) {
        struct loadsim_load load = loadsim_draw(trouble, seed);
        struct loadsim_result without = loadsim_run(&load, false);
        struct loadsim_result with = loadsim_run(&load, true);
        double unit =
            without.n_good_last * load.groups[0].timeout / (load.end / 2);
        /* Gains during the trouble don't make up for losses after it. */
        double in_all = (double)without.n_good - with.n_good;
        double after = (double)without.n_good_after - with.n_good_after;
        double loss = in_all > after ? in_all : after;

        cr_assert_not(with.has_leaked, "seed %d", (int)seed);
        if (100 * without.n_failed_last <= without.n_good_last) {
            sum += loss > 0 ? loss / unit : 0;
            n++;
        }
    }
    cr_assert_gt(n, N_LOADS / 2);
    return sum / n;
}

Test(overload_loads, a_stall_costs_little_more_than_without_a_window)
{
    double loss = mean_loss(LOADSIM_STALL);

    cr_expect_lt(loss, 0.42, "%.2f", loss);
}

Test(overload_loads, three_stalls_cost_little_more_than_without_a_window)
{
    double loss = mean_loss(LOADSIM_STALLS);

    cr_expect_lt(loss, 0.85, "%.2f", loss);
}

Test(overload_loads, a_spike_costs_little_more_than_without_a_window)
{
    double loss = mean_loss(LOADSIM_SPIKE);

    cr_expect_lt(loss, 0.35, "%.2f", loss);
}

Test(overload_loads, a_flooded_disk_works_for_clients_who_still_wait)
{
    double share = 0;

    for (uint64_t seed = 0; seed < N_LOADS; seed++) {
        struct loadsim_load load = loadsim_draw(LOADSIM_FLOOD, seed);

        share += loadsim_run(&load, true).busy_last / N_LOADS;
    }
    cr_expect_gt(share, 0.58, "%.2f", share);
}

/* The window begins far too large, and the replica can't drop what it is behind with. */
Test(overload_loads, a_replica_that_stays_slow_catches_up)
{
    static const uint64_t seeds[] = {10418, 13535};

    for (unsigned i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
        struct loadsim_load load = loadsim_draw(LOADSIM_FLOOD, seeds[i]);
        double share = loadsim_run(&load, true).busy_last;

        cr_expect_gt(share, 0.2, "seed %d: %.2f", (int)seeds[i], share);
    }
}
