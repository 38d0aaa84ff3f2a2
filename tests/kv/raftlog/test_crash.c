/*
 * The power goes while a log is written, or its disk fails. Whatever is lost of
 * what was not synced: all that was told is there, votes too, and the log is
 * one that there was, without holes.
 *
 * DISK_IMAGES says how many disks are tried after a crash, DISK_SEED with which
 * it begins.
 */
#include "support/image.h"
#include "tests/kv/raftlog/script.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define IMAGES 300u
/* Events in which a log is made, and crashes at each. */
#define MAKING 40u
#define TRIES 3u
#define OPERATIONS_MAX 400u

static unsigned
number(const char *variable, unsigned usual)
{
    const char *text = getenv(variable);

    return text == NULL ? usual : (unsigned)strtoul(text, NULL, 10);
}

/* A crash while an event of the journal was under way. */
static enum trial_end
crash_at(const struct script *script, const struct journal *journal, size_t n,
         unsigned seed, char ret_text[TRIAL_TEXT_SIZE])
{
    uint64_t at = n < journal->n_events ? journal->events[n] : journal->size;
    char folder[64];

    image_folder_make(folder);
    srandom(seed);
    image_write(journal, n, folder);
    return script_judge(script, folder, script_kept(script, at), ret_text);
}

static void
expect_survived(const struct script *script, const struct journal *journal,
                size_t n, unsigned seed)
{
    char text[TRIAL_TEXT_SIZE];

    cr_expect_eq(crash_at(script, journal, n, seed, text), TRIAL_RIGHT,
                 "event %zu of %zu, DISK_SEED=%u: %s", n, journal->n_events,
                 seed, text);
}

static size_t
event_from(const struct journal *journal, unsigned seed)
{
    srandom(seed);
    return (size_t)random() % journal->n_events;
}

Test(crash, loses_nothing_that_was_told, .timeout = 600)
{
    unsigned n_images = number("DISK_IMAGES", IMAGES);
    unsigned seed = number("DISK_SEED", 1);

    SCRIPT(script);
    script_run(&script, NULL);
    cr_expect_eq(script_kept(&script, UINT64_MAX), SCRIPT_STEPS);
    JOURNAL(journal, script.journal);
    for (; n_images > 0; n_images--, seed++) {
        expect_survived(&script, &journal, event_from(&journal, seed), seed);
    }
}

Test(crash, leaves_no_half_made_log, .timeout = 600)
{
    unsigned i;

    SCRIPT(script);
    script_run(&script, NULL);
    JOURNAL(journal, script.journal);
    for (i = 0; i < MAKING * TRIES; i++) {
        expect_survived(&script, &journal, i / TRIES, i);
    }
}

/* The test itself: a disk that only says that it syncs is found out. */
Test(crash, is_noticed_on_a_disk_that_syncs_nothing, .timeout = 60)
{
    char text[TRIAL_TEXT_SIZE];
    unsigned n_right = 0;
    unsigned seed;

    SCRIPT(script);
    script_run(&script, NULL);
    JOURNAL(journal, script.journal);
    journal.syncs_nothing = true;
    for (seed = 0; seed < 40; seed++) {
        n_right += crash_at(&script, &journal, event_from(&journal, seed), seed,
                            text) == TRIAL_RIGHT;
    }
    cr_expect_lt(n_right, 20, "%u", n_right);
}

/* -- failures -------------------------------------------------------------- */

/* Let an operation on the disk fail. False: there were not so many. */
static bool
fail_at(unsigned n, int error, unsigned *n_stopped)
{
    char text[TRIAL_TEXT_SIZE];
    char fail[32];
    bool failed = false;
    unsigned n_kept;
    size_t i;

    SCRIPT(script);
    (void)snprintf(fail, sizeof(fail), "%u %d", n, error);
    script_run(&script, fail);
    JOURNAL(journal, script.journal);
    for (i = 0; i < journal.n_events; i++) {
        failed = failed || journal_event(&journal, i).kind >= DISK_FAILED;
    }
    n_kept = script_kept(&script, UINT64_MAX);
    *n_stopped += n_kept < SCRIPT_STEPS;
    expect_survived(&script, &journal, journal.n_events, n);
    cr_expect_eq(script_judge(&script, script.disk, n_kept, text), TRIAL_RIGHT,
                 "errno %d at operation %u: %s", error, n, text);
    return failed;
}

Test(fail, stops_the_log_and_loses_nothing, .timeout = 600)
{
    unsigned n_stopped = 0;
    unsigned n_failed = 0;
    unsigned n;

    /* All of the first ones, and some of the others. */
    for (n = 1; n < OPERATIONS_MAX; n += n < 40 ? 1 : 17) {
        n_failed += fail_at(n, EIO, &n_stopped);
    }
    cr_expect_gt(n_failed, 40);
    cr_expect_geq(n_stopped + 5, n_failed, "%u of %u", n_stopped, n_failed);
}

Test(fail, for_want_of_room_loses_nothing, .timeout = 600)
{
    unsigned n_stopped = 0;
    unsigned n;

    for (n = 1; n < OPERATIONS_MAX; n += n < 40 ? 1 : 17) {
        (void)fail_at(n, ENOSPC, &n_stopped);
    }
}
