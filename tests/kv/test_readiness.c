/*
 * When a cluster member counts as stuck. The accidents try real hangs.
 */
#include "kv/api/readiness.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LIMIT (30000u / KVS_READINESS_TICK_MS)

static struct common_daemon kvd;
static struct kvs_readiness readiness = KVS_READINESS_INIT(&kvd);
static FILE *file;

static void
member_open(void)
{
    file = tmpfile();
    cr_assert_not_null(file);
    kvd.log = (struct common_log){
        .program = "kvd", .fd = fileno(file), .level = RPCRT_LOG_INFO};
    kvs_readiness_set_healthy(&readiness, true);
}

static void
member_close(void)
{
    (void)fclose(file);
}

/* Run `n` ticks, and return true if the member is ready afterwards. */
static bool
ready_after(unsigned n, bool node_progress, bool workers_progress)
{
    while (n-- > 0) {
        kvs_readiness_tick(&readiness, node_progress, workers_progress);
    }
    return !atomic_load(&kvd.unready);
}

static unsigned
times_logged(const char *piece)
{
    char text[4096] = "";
    const char *at;
    unsigned n = 0;

    cr_assert_geq(pread(fileno(file), text, sizeof(text) - 1, 0), 0);
    for (at = text; (at = strstr(at, piece)) != NULL; at++) {
        n++;
    }
    return n;
}

TestSuite(readiness, .init = member_open, .fini = member_close);

Test(readiness, ends_after_30_s_without_progress_and_returns_with_it)
{
    cr_expect(ready_after(LIMIT - 1, false, true));
    cr_expect_not(ready_after(1, false, true));
    cr_expect_not(ready_after(LIMIT, false, true));
    cr_expect_eq(times_logged("for 30 s, and is not ready: it hangs"), 1);
    cr_expect(ready_after(1, true, true));
    cr_expect(ready_after(LIMIT - 1, true, false));
    cr_expect_eq(times_logged("answers reads again"), 1);
    cr_expect_not(ready_after(1, true, false));
    cr_expect_eq(times_logged("worker threads are stuck"), 1);
}

Test(readiness, survives_any_number_of_shorter_stalls)
{
    int i;

    for (i = 0; i < 3; i++) {
        cr_expect(ready_after(LIMIT - 1, false, true));
        cr_expect(ready_after(LIMIT - 1, true, false));
    }
    cr_expect_eq(times_logged("\n"), 0);
}

Test(readiness, needs_both_health_and_progress)
{
    (void)ready_after(LIMIT, true, false);
    kvs_readiness_set_healthy(&readiness, true);
    cr_expect(atomic_load(&kvd.unready));
    kvs_readiness_set_healthy(&readiness, false);
    cr_expect_not(ready_after(1, true, true));
    cr_expect_eq(times_logged("answers reads again"), 0);
    kvs_readiness_set_healthy(&readiness, true);
    cr_expect(ready_after(1, true, true));
    cr_expect_eq(times_logged("answers reads again"), 1);
}
