/*
 * Overload control's judgement of who has waited too long, on a clock of our own.
 */
#include "core/clock.h"
#include "server/limits/overload.h"

#include <criterion/criterion.h>

/* -- CoDel ----------------------------------------------------------------- */

static struct rpcrt__codel codel;

/* Calls that come to their turn from one time to another, one a millisecond,
 * all of which have waited so long; returns how many are shed. */
static unsigned
turns(uint64_t from_ms, uint64_t to_ms, uint64_t waited_ms)
{
    unsigned n_shed = 0;

    for (uint64_t ms = from_ms; ms < to_ms; ms++) {
        n_shed +=
            rpcrt__codel_sheds(&codel, ms * RPCRT__MS, waited_ms * RPCRT__MS)
                ? 1
                : 0;
    }
    return n_shed;
}

static void
init_codel(void)
{
    rpcrt__codel_init(&codel, 5 * RPCRT__MS, 100 * RPCRT__MS);
}

Test(codel, sheds_nothing_without_a_target)
{
    rpcrt__codel_init(&codel, 0, 100 * RPCRT__MS);
    cr_assert_eq(turns(1000, 2000, 900), 0);
}

Test(codel, waits_for_an_interval)
{
    init_codel();
    cr_assert_eq(turns(1000, 1100, 40), 0);
    cr_assert_eq(turns(1100, 1300, 40), 200);
}

Test(codel, sheds_only_what_waited_twice_the_target)
{
    init_codel();
    (void)turns(1000, 1100, 40);
    cr_assert_eq(turns(1100, 1150, 10), 0);
    cr_assert_eq(turns(1150, 1200, 11), 50);
}

Test(codel, ends_when_one_call_did_not_wait)
{
    init_codel();
    (void)turns(1000, 1100, 40);
    cr_assert_eq(turns(1100, 1101, 40), 1);
    cr_assert_eq(turns(1101, 1102, 1), 0);
    /* To the end of the interval, in which the queue was empty once. */
    cr_assert_eq(turns(1102, 1200, 40), 98);
    cr_assert_eq(turns(1200, 1300, 40), 0);
}

Test(codel, ends_after_a_pause)
{
    init_codel();
    (void)turns(1000, 1100, 40);
    cr_assert_eq(turns(5000, 5100, 40), 0);
}

/* -- goodput --------------------------------------------------------------- */

#define COST_US 500u
#define REFUSAL_US 10u
#define DEADLINE_US 50000u

/* Calls arrive at a steady rate for ten seconds at a server that does one after
 * the other; returns how many a second were done within their deadline. */
static double
goodput(struct rpcrt__codel *judge, double load)
{
    double between_us = COST_US / load;
    double arrived_us = 0;
    double now_us = 0;
    unsigned n_good = 0;

    while (now_us < 10e6) {
        now_us = now_us < arrived_us ? arrived_us : now_us;
        if (now_us - arrived_us > DEADLINE_US ||
            rpcrt__codel_sheds(judge, (uint64_t)(now_us * 1000),
                               (uint64_t)((now_us - arrived_us) * 1000))) {
            now_us += REFUSAL_US;
        } else {
            now_us += COST_US;
            n_good += now_us - arrived_us <= DEADLINE_US ? 1 : 0;
        }
        arrived_us += between_us;
    }
    return n_good / 10.0;
}

Test(codel, keeps_the_goodput_past_saturation)
{
    struct rpcrt__codel endless;
    double peak;
    double without;

    rpcrt__codel_init(&endless, 0, 100 * RPCRT__MS);
    init_codel();
    peak = goodput(&codel, 1);
    cr_assert_gt(peak, 1900);
    for (unsigned load = 2; load <= 10; load++) {
        /* What refusing costs is gone, of course. */
        double left = 1 - (load - 1) * (double)REFUSAL_US / COST_US;

        init_codel();
        cr_assert_gt(goodput(&codel, load), 0.98 * left * peak, "%u", load);
        without = goodput(&endless, load);
        cr_assert_lt(without, 0.6 * peak, "%u: %f", load, without);
    }
}
