/*
 * Random loads, with late lanes and in the plain order. No order is best for every class of
 * callers, so some limits are shares of the loads. TEST_SEED draws other loads, and WIDE=1
 * more of them.
 */
#include "rpcrt/server/lanes/lane_sim.h"

#include <criterion/criterion.h>
#include <stdlib.h>

static struct sim_count
sum(const struct sim_count *counts)
{
    struct sim_count all = {0};

    for (unsigned i = 0; i < SIM_GROUPS; i++) {
        all.good += counts[i].good;
        all.failed += counts[i].failed;
    }
    return all;
}

/* Return true if, for some class, a tenth of its calls succeeds in `a` but fails in `b`. */
static bool
is_better(const struct sim_result *a, const struct sim_result *b)
{
    for (unsigned i = 0; i < SIM_GROUPS; i++) {
        unsigned tenth = 5 + (b->all[i].good + b->all[i].failed) / 10;

        if (a->all[i].good > b->all[i].good + tenth &&
            b->all[i].failed > a->all[i].failed + tenth) {
            return true;
        }
    }
    return false;
}

static unsigned
setting(const char *name)
{
    const char *text = getenv(name);

    return text != NULL ? (unsigned)strtoul(text, NULL, 10) : 0;
}

/* The limits are percentages of the loads. */
static void
try_family(enum sim_family family, unsigned gains_min, unsigned losses_max)
{
    unsigned n_loads = setting("WIDE") != 0 ? 1000 : 100;
    unsigned n_gains = 0, n_losses = 0, n_stuck = 0, n_weak = 0;

    for (unsigned i = 0; i < n_loads; i++) {
        unsigned seed =
            (setting("TEST_SEED") * n_loads + i) * SIM_FAMILIES + family;
        const struct sim_load load = lane_sim_draw(seed);
        const struct sim_result plain = lane_sim_run(&load, true);
        const struct sim_result late = lane_sim_run(&load, false);
        const struct sim_count settled = sum(late.settled);
        unsigned capacity =
            (SIM_END_MS - SIM_SETTLED_MS) * load.n_workers / load.handler_ms;

        if (plain.n_timeouts == 0) {
            cr_expect_eq(late.order, plain.order, "load %u is reordered", seed);
        }
        n_stuck += sum(plain.settled).failed == 0 &&
                   settled.failed > settled.good / 100;
        n_weak += family == SIM_FLOOD && load.spread <= SIM_NARROW &&
                  load.handler_ms < SIM_TIMEOUT_MS / 3 &&
                  settled.good < capacity * 85 / 100;
        n_gains += is_better(&late, &plain);
        n_losses += is_better(&plain, &late);
    }
    cr_expect_leq(n_stuck, 1 + n_loads / 500, "%u loads don't recover",
                  n_stuck);
    cr_expect_leq(n_weak, 1 + n_loads / 500, "%u floods waste the workers",
                  n_weak);
    cr_expect(100 * n_gains >= gains_min * n_loads &&
                  100 * n_losses <= losses_max * n_loads,
              "a class gains in %u loads, and loses in %u", n_gains, n_losses);
}

TestSuite(lane_loads, .timeout = 300);

Test(lane_loads, floods)
{
    try_family(SIM_FLOOD, 30, 4);
}

Test(lane_loads, neighbours_of_floods)
{
    try_family(SIM_NEIGHBOURS, 40, 12);
}

Test(lane_loads, callers_that_wait)
{
    try_family(SIM_CLOSED, 3, 6);
}

Test(lane_loads, independent_callers)
{
    try_family(SIM_OPEN, 12, 4);
}

Test(lane_loads, hits_beside_a_hung_backend)
{
    try_family(SIM_HUNG, 0, 15);
}

Test(lane_loads, bursts)
{
    try_family(SIM_BURST, 0, 3);
}

Test(lane_loads, hits_beside_a_slow_backend)
{
    try_family(SIM_CACHE, 12, 18);
}

Test(lane_loads, mixes)
{
    try_family(SIM_MIX, 25, 12);
}

/* Without probes, only the hits of these loads succeed. */
Test(lane_loads, misses_recover_from_a_stall)
{
    static const unsigned seeds[] = {2002086, 2002190, 2002958};

    for (unsigned i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
        const struct sim_load load = lane_sim_draw(seeds[i]);
        const struct sim_result late = lane_sim_run(&load, false);
        const struct sim_count settled = sum(late.settled);

        cr_expect_leq(settled.failed, settled.good / 100, "load %u", seeds[i]);
    }
}

/* Return the percentage of misses that succeed long after a stall. One client sends twice as many
 * as the backend can do, each in a batch with hits. */
static unsigned
try_batches(unsigned n_workers, unsigned n_before, unsigned n_after)
{
    const struct sim_load load = {
        .seed = setting("TEST_SEED"),
        .n_workers = n_workers,
        .handler_ms = 400,
        .spread = SIM_NARROW,
        .leaves = true,
        .hiccup_ms = 5000,
        .hiccup_percent = 5,
        .groups = {{.per_ks = 5000 * n_workers,
                    .timeout_ms = SIM_TIMEOUT_MS,
                    .n_clients = 1,
                    .until_ms = SIM_END_MS,
                    .n_before = n_before,
                    .n_after = n_after},
                   {.timeout_ms = SIM_TIMEOUT_MS, .work = SIM_HITS}}};
    const struct sim_count misses = lane_sim_run(&load, false).settled[0];

    return 100 * misses.good / (misses.good + misses.failed);
}

/* A probe ends between two batches, so the next call to arrive is always a batch's first. */
Test(lane_loads, misses_recover_at_any_place_of_a_batch)
{
    for (unsigned n_workers = 4; n_workers <= 32; n_workers *= 8) {
        for (unsigned size = 2; size <= 6; size++) {
            for (unsigned at = 0; at < size; at++) {
                unsigned percent = try_batches(n_workers, at, size - 1 - at);

                cr_expect_geq(percent, 25,
                              "%u workers, call %u of %u: %u %% succeed",
                              n_workers, at + 1, size, percent);
            }
        }
    }
}

/* -- a pool that grows ----------------------------------------------------- */

/* More workers help if handlers sleep, and seldom harm a backend that has a queue. */
Test(lane_loads, a_reserve_helps_far_more_often_than_it_harms)
{
    unsigned n_loads = setting("WIDE") != 0 ? 1600 : 200;
    unsigned n_gains = 0, n_losses = 0;

    for (unsigned i = 0; i < n_loads; i++) {
        auto load = lane_sim_draw(setting("TEST_SEED") * n_loads + i);
        auto fixed = lane_sim_run(&load, false);

        load.grows = true;
        auto grown = lane_sim_run(&load, false);
        n_gains += is_better(&grown, &fixed);
        n_losses += is_better(&fixed, &grown);
    }
    cr_expect(100 * n_gains >= 12 * n_loads && 100 * n_losses <= 5 * n_loads,
              "a class gains in %u loads, and loses in %u", n_gains, n_losses);
}

/* Return the calls that fail if handlers need `handler_ms` on average, and half as many
 * workers again as the pool begins with. `n_hanging` more calls a second time out. */
static unsigned
try_growth(unsigned handler_ms, enum sim_spread spread, unsigned n_hanging)
{
    const struct sim_load load = {.seed = setting("TEST_SEED"),
                                  .n_workers = 31,
                                  .grows = true,
                                  .handler_ms = handler_ms,
                                  .spread = spread,
                                  .groups = {{.per_ks = 46000000 / handler_ms,
                                              .timeout_ms = SIM_TIMEOUT_MS,
                                              .n_clients = 1,
                                              .until_ms = SIM_END_MS},
                                             {.per_ks = 1000 * n_hanging,
                                              .timeout_ms = SIM_TIMEOUT_MS,
                                              .n_clients = 1,
                                              .until_ms = SIM_END_MS,
                                              .work = SIM_HANGS}}};

    return lane_sim_run(&load, false).all[0].failed;
}

Test(lane_loads, a_pool_grows_beside_a_few_slow_or_hung_calls)
{
    cr_expect_eq(try_growth(80, SIM_BIMODAL, 0), 0);
    cr_expect_eq(try_growth(160, SIM_NARROW, 50), 0);
    cr_expect_gt(try_growth(400, SIM_NARROW, 0), 0, "all calls are slow");
}
