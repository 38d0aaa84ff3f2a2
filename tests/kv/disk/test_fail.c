/*
 * One operation on kvd's disk fails, the first, the second, and so on, until a
 * run needs no more of them. Whatever it was: nothing acknowledged is lost,
 * neither when kvd starts again nor when the power goes as well; and what can
 * still be done is done.
 */
#include "tests/kv/disk/ground.h"
#include "support/image.h"
#include "tests/kv/disk/judge.h"
#include "tests/kv/disk/load.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#define WRITES 4u
#define OPERATIONS_MAX 200u

/* A run with a failure. */
struct run {
    unsigned n; /* which operation */
    int error;
    struct ground ground;
    bool failed; /* there were so many operations */
    bool started;
    enum rpcrt_code first; /* failure of a write */
    enum rpcrt_code next;  /* what a later write was answered */
    struct report report;
};

static struct report
ask(const struct ground *ground)
{
    struct report *shared = trial_memory(sizeof(*shared));
    const struct trial trial = {report_run, shared, 30, false};
    struct report report;
    char text[TRIAL_TEXT_SIZE];

    shared->address = ground->daemon.address;
    cr_expect_eq(trial_run(&trial, text), TRIAL_RIGHT, "%s", text);
    report = *shared;
    (void)munmap(shared, sizeof(*shared));
    return report;
}

/* Everything that was answered is there, also if the power went at the end. */
static void
expect_kept(const struct run *run, const struct journal *journal)
{
    const struct ground *ground = &run->ground;
    char folder[64];
    struct judge_case restarted = {.folder = ground->disk,
                                   .history = ground->history,
                                   .revision = ground->history->revision};
    struct judge_case crashed = restarted;
    char text[TRIAL_TEXT_SIZE];

    image_folder_make(folder);
    srandom(run->n);
    image_write(journal, journal->n_events, folder);
    crashed.folder = folder;
    cr_expect_eq(judge(&crashed, text), TRIAL_RIGHT,
                 "errno %d at operation %u, and a crash: %s", run->error,
                 run->n, text);
    cr_expect_eq(judge(&restarted, text), TRIAL_RIGHT,
                 "errno %d at operation %u: %s", run->error, run->n, text);
}

static bool
has_failure(const struct journal *journal)
{
    size_t i;

    for (i = 0; i < journal->n_events; i++) {
        if (journal_event(journal, i).kind >= DISK_FAILED) {
            return true;
        }
    }
    return false;
}

static struct run
run_with(unsigned n, int error)
{
    struct run run = {.n = n, .error = error};
    struct journal journal;
    char fail[32];

    ground_init(&run.ground);
    (void)snprintf(fail, sizeof(fail), "%u %d", n, error);
    run.started = ground_start(&run.ground, fail);
    if (run.started) {
        run.first = ground_write(&run.ground, WRITES, 1);
        run.next = ground_write(&run.ground, 1, 1);
        run.report = ask(&run.ground);
        ground_stop(&run.ground);
    }
    journal_read(&journal, run.ground.journal);
    run.failed = has_failure(&journal);
    expect_kept(&run, &journal);
    journal_free(&journal);
    ground_fini(&run.ground);
    return run;
}

Test(fail, by_an_error_stops_changes_but_not_reads, .timeout = 300)
{
    unsigned n_stopped = 0;
    struct run run;
    unsigned n = 1;

    do {
        run = run_with(n, EIO);
        cr_expect_eq(run.report.read, RPCRT_OK, "operation %u", n);
        if (run.first != RPCRT_OK) {
            cr_expect_eq(run.first, RPCRT_INTERNAL, "operation %u", n);
            cr_expect_eq(run.next, RPCRT_UNAVAILABLE, "operation %u", n);
            cr_expect(run.report.stopped, "operation %u", n);
            n_stopped++;
        }
    } while (run.failed && n++ < OPERATIONS_MAX);
    cr_expect(run.started && run.next == RPCRT_OK);
    cr_expect_geq(n_stopped, WRITES);
}

/* Only the last step of a commit can't be taken back, and stops the store. */
Test(fail, by_a_full_disk_changes_nothing, .timeout = 300)
{
    unsigned n_stopped = 0;
    struct run run;
    unsigned n = 1;

    do {
        run = run_with(n, ENOSPC);
        cr_expect_eq(run.report.read, RPCRT_OK, "operation %u", n);
        n_stopped += run.report.stopped;
    } while (run.failed && n++ < OPERATIONS_MAX);
    cr_expect(run.started && run.next == RPCRT_OK);
    cr_expect_leq(n_stopped, WRITES + 1, "%u", n_stopped);
}

/* The store goes on only if the failure has certainly changed nothing. */
Test(fail, for_lack_of_memory_loses_nothing, .timeout = 300)
{
    struct run run;
    unsigned n = 1;

    do {
        run = run_with(n, ENOMEM);
        cr_expect_eq(run.report.read, RPCRT_OK, "operation %u", n);
        if (run.first != RPCRT_OK) {
            cr_expect_eq(run.first,
                         run.report.stopped ? RPCRT_INTERNAL
                                            : RPCRT_RESOURCE_EXHAUSTED,
                         "operation %u", n);
        }
    } while (run.failed && n++ < OPERATIONS_MAX);
    cr_expect(run.started && run.next == RPCRT_OK);
}
