/*
 * What each way to acknowledge is worth when the primary is cut off, dies or
 * stands still, and another server takes its place.
 */
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <string.h>

#define WRITERS 4u

/* What became of the writes that a primary acknowledged. */
struct outcome {
    struct writers_count count;
    unsigned late; /* of them, after another one had taken over */
    unsigned orphans;
};

/* Cut the primary off from everybody but its clients, promote another one, and
 * let the old one come back. */
static struct outcome
cut_off(const char *acknowledge)
{
    struct group_promotion promotion = {.member = 1};
    struct outcome outcome;
    unsigned before;

    GROUP(group, 3, acknowledge);
    WRITERS_ON(writers, &group, WRITERS, 0);
    writers_await(writers, 100);
    group_isolate(&group, 0);
    if (!group_promote(&group, &promotion)) {
        cr_assert_str_eq(acknowledge, "async", "%s", promotion.why);
        cr_assert_not_null(strstr(promotion.why, "--accept-loss"));
        promotion.accept_loss = true;
        cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    }
    before = writers_answered(writers);
    WRITERS_ON(others, &group, WRITERS, promotion.winner);
    writers_await(others, 100);
    outcome.late = writers_answered(writers) - before;
    writers_stop(writers);
    writers_stop(others);
    group_rejoin(&group, 0);
    group_await(&group, promotion.winner);
    stores_expect_equal(&group);
    cr_assert_eq(writers_count(others, &group, 0).lost, 0);
    outcome.count = writers_count(writers, &group, 0);
    outcome.orphans = writers_orphans(writers, &group, 0);
    return outcome;
}

Test(levels, async_loses_what_a_primary_acknowledged_alone, .timeout = 120)
{
    struct outcome outcome = cut_off("async");

    cr_log_info("%u of %u acknowledged writes lost, %u of them late\n",
                outcome.count.lost, outcome.count.acknowledged, outcome.late);
    cr_assert_gt(outcome.late, 0, "nothing was acknowledged by the old one");
    cr_assert_geq(outcome.count.lost, outcome.late);
    cr_assert_eq(outcome.orphans, outcome.count.lost,
                 "%u lost, %u kept in files", outcome.count.lost,
                 outcome.orphans);
}

Test(levels, semi_sync_loses_nothing_of_a_primary_that_is_cut_off,
     .timeout = 120)
{
    struct outcome outcome = cut_off("semi-sync");

    cr_assert_eq(outcome.late, 0, "%u", outcome.late);
    cr_assert_eq(outcome.count.lost, 0, "%u", outcome.count.lost);
}

Test(levels, all_loses_nothing_of_a_primary_that_is_cut_off, .timeout = 120)
{
    struct outcome outcome = cut_off("all");

    cr_assert_eq(outcome.late, 0, "%u", outcome.late);
    cr_assert_eq(outcome.count.lost, 0, "%u", outcome.count.lost);
}

/* With `all` one survivor of those that confirmed is enough. */
Test(levels, all_needs_one_survivor, .timeout = 120)
{
    struct group_promotion promotion = {.member = 2};

    GROUP(group, 3, "all");
    WRITERS_ON(writers, &group, WRITERS, WRITERS_ANYWHERE);
    writers_await(writers, 200);
    group_end(&group, 0, SIGKILL);
    group_end(&group, 1, SIGKILL);
    cr_assert(!group_promote(&group, &promotion));
    cr_assert_not_null(strstr(promotion.why, "--ack async"), "%s",
                       promotion.why);
    promotion.acknowledge = "async";
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    writers_await(writers, 100);
    writers_stop(writers);
    group_start(&group, 0);
    group_start(&group, 1);
    group_await(&group, 2);
    stores_expect_equal(&group);
    cr_assert_eq(writers_count(writers, &group, 0).lost, 0);
}

/* With `semi-sync` all replicas are needed, as any of them may be the only one
 * that has the last changes. */
Test(levels, semi_sync_needs_all_replicas, .timeout = 120)
{
    struct group_promotion promotion = {.member = 2};

    GROUP(group, 3, "semi-sync");
    group_isolate(&group, 2); /* it stays behind */
    WRITERS_ON(writers, &group, WRITERS, WRITERS_ANYWHERE);
    writers_await(writers, 200);
    group_end(&group, 0, SIGKILL);
    group_end(&group, 1, SIGKILL);
    group_rejoin(&group, 2);
    cr_assert(!group_promote(&group, &promotion));
    cr_assert_not_null(strstr(promotion.why, "does not answer"), "%s",
                       promotion.why);
    group_start(&group, 1);
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    cr_assert_eq(promotion.winner, 1, "the one that is behind took over");
    writers_await(writers, 100);
    writers_stop(writers);
    group_start(&group, 0);
    group_await(&group, 1);
    stores_expect_equal(&group);
    cr_assert_eq(writers_count(writers, &group, 2).lost, 0);
}
