/*
 * The log's writer runs `notify`, so no function may wait for that thread: not
 * inside the callback, and not while the callback is blocked.
 */
#include "tests/kv/raftlog/owner.h"

#include <criterion/criterion.h>

/* More entries than fit in one write. */
#define MANY 3000u

TestSuite(notify, .timeout = 60);

typedef void action_fn(struct owner *owner);

static action_fn *next_action;
static void (*owner_notify)(void *arg);

/* Query the log before the action, as a node does. So the owner learns of the
 * action's entries only if it is notified again. */
static void
notify_and_act(void *arg)
{
    action_fn *action = next_action;

    next_action = NULL;
    owner_notify(arg);
    if (action != NULL) {
        action(arg);
    }
}

/* Write entry 1, run `action` in its notification, and wait for entry
 * `last`. */
static void
run_inside(struct owner *owner, action_fn *action, uint64_t last)
{
    next_action = action;
    owner_notify = owner->log->notify;
    owner->log->notify = notify_and_act;
    (void)owner_append(owner, 1, 1, 1, 10);
    cr_assert_eq(owner_wait(owner, last), RPCRT_OK);
}

/* Like run_inside(), but run `action` on this thread while the notification
 * waits for it, as for a lock. */
static void
run_beside(struct owner *owner, action_fn *action, uint64_t last)
{
    owner_hold(owner, true);
    cr_assert_eq(owner_wait(owner, owner_append(owner, 1, 1, 1, 10)), RPCRT_OK);
    action(owner);
    owner_hold(owner, false);
    cr_assert_eq(owner_wait(owner, last), RPCRT_OK);
}

/* Run `action` in both ways, and check what the log has after a restart. */
static void
expect_done(action_fn *action, uint64_t term, uint64_t first, uint64_t last)
{
    int inside;

    for (inside = 1; inside >= 0; inside--) {
        struct kvs_log_saved saved;

        OWNER(owner);
        (inside ? run_inside : run_beside)(&owner, action, last);
        owner_reopen(&owner);
        saved = owner_saved(&owner);
        cr_expect_eq(saved.term, term);
        cr_expect_eq(saved.first, first);
        cr_expect_eq(saved.last, last);
    }
}

/* Vote in term 2, and check that the entries up to `last` came first. */
static void
vote_after(struct owner *owner, uint64_t last)
{
    struct common_error error;

    cr_expect_eq(owner->log->ops->vote(owner->log, 2, 7, &error), RPCRT_OK);
    cr_expect_eq(owner_saved(owner).last, last);
}

static void
append_and_vote(struct owner *owner)
{
    vote_after(owner, owner_append(owner, 1, 2, MANY, 10));
}

/* A member from an old copy votes again once it has written the lost entries,
 * and newer ones may be pending by then. */
Test(notify, allows_a_vote_behind_pending_entries)
{
    expect_done(append_and_vote, 2, 1, MANY + 1);
}

static void
replace_compact_and_vote(struct owner *owner)
{
    (void)owner_append(owner, 2, 1, 5, 10);
    owner->log->ops->compact(owner->log, 3);
    vote_after(owner, 5);
}

Test(notify, allows_truncation_and_compaction)
{
    expect_done(replace_compact_and_vote, 2, 3, 5);
}

static void
append_and_reset(struct owner *owner)
{
    struct common_error error;

    (void)owner_append(owner, 1, 2, 1, 10);
    cr_expect_eq(owner->log->ops->reset(owner->log, 100, &error), RPCRT_OK);
}

Test(notify, allows_a_reset_for_a_snapshot)
{
    expect_done(append_and_reset, 0, 100, 99);
}

static void
overfill_and_vote(struct owner *owner)
{
    (void)owner_append(owner, 1, 2, 1, 10);
    (void)owner_append(owner, 1, 3, 1, OWNER_SIZE_MAX);
    vote_after(owner, 2);
}

Test(notify, allows_a_vote_when_the_log_is_full)
{
    expect_done(overfill_and_vote, 2, 1, 2);
}

/* Append a damaged entry, which stops the log when it is written. */
static void
fail_and_vote(struct owner *owner)
{
    struct kvs_log_entry *entry = owner_entry(1, 2, 10);
    struct common_error error;

    entry->checksum = 1;
    owner->log->ops->append(owner->log, &entry, 1, 0);
    kvs_log_entry_free(entry);
    cr_expect_eq(owner->log->ops->vote(owner->log, 2, 7, &error),
                 RPCRT_INTERNAL);
}

Test(notify, saves_no_vote_after_a_failed_write)
{
    expect_done(fail_and_vote, 0, 1, 1);
}

/* The writer is held in `notify`, so the vote has to wait. */
Test(notify, a_started_vote_is_pending_until_it_is_saved)
{
    OWNER(owner);
    owner_hold(&owner, true);
    cr_assert_eq(owner_wait(&owner, owner_append(&owner, 1, 1, 1, 10)),
                 RPCRT_OK);
    owner.log->ops->vote_start(owner.log, 2, 7);
    cr_expect(owner.log->ops->vote_pending(owner.log));
    cr_expect_eq(owner_saved(&owner).term, 0);
    (void)owner_append(&owner, 2, 2, 1, 10);
    owner_hold(&owner, false);
    cr_assert_eq(owner_wait(&owner, 2), RPCRT_OK);
    cr_expect_not(owner.log->ops->vote_pending(owner.log),
                  "an entry has overtaken the vote");
    owner.log->ops->vote_start(owner.log, 3, 8);
    owner_reopen(&owner);
    cr_expect_eq(owner_saved(&owner).term, 3);
    cr_expect_eq(owner_saved(&owner).vote, 8);
}
