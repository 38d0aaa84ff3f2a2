/*
 * What a process keeps while calls are rare.
 */
#include "support/probe.h"
#include "support/threads.h"

#include <stdlib.h>

/* Longer than a spare poller lives, which is up to two seconds. */
#define RARE_MS 2200u

Test(quiet, the_thread_for_a_rare_call_stays, .timeout = 60)
{
    if (getenv("BED_STOCK_NNG") != NULL) {
        cr_skip_test("the distribution's nng has its own threads");
    }
    BED(bed, "tcp", NULL, NULL);
    CALL(call, bed.channel);
    bed_echo(call, 1);
    bed_sleep_ms(RARE_MS);
    for (unsigned ms = 0; threads_named("nng:poll") > 3; ms += 10) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "spare pollers stay");
        bed_sleep_ms(10);
    }
    cr_assert_geq(threads_named("nng:poll"), 2);
}
