/*
 * Whichever allocation or file operation of Raft's log fails, a change reports an
 * error or is on the disk. The log opens afterwards, and has lost no other entry.
 */
#include "tests/kv/raftlog/owner.h"
#include "tests/outage/fault.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TEXT_SIZE 256u
#define SMALL 100u
/* N_LARGE such entries leave no room for another one. */
#define LARGE (3u << 20)
#define N_LARGE 5u

struct change {
    /* Make the change, and arm the fault just before it. */
    enum rpcrt_code (*make)(struct owner *owner, enum fault fault, unsigned n);
    bool needs_full_log;
    /* The log after the change, as log_print() writes it. */
    const char *after;
    /* What a failed change may also leave, or NULL. */
    const char *between;
};

/* Reopen the log, and print its vote, its first index and each entry's term. */
static void
log_print(struct owner *owner, char ret_text[TEXT_SIZE])
{
    struct kvs_log_saved saved;
    enum rpcrt_code code;

    owner_reopen(owner);
    saved = owner_saved(owner);
    (void)snprintf(ret_text, TEXT_SIZE, "vote %" PRIu64 ", from %" PRIu64 ":",
                   saved.vote, saved.first);
    for (uint64_t index = saved.first; index <= saved.last; index++) {
        size_t size = strlen(ret_text);

        (void)snprintf(ret_text + size, TEXT_SIZE - size, " %" PRIu64,
                       owner_term(owner, index, &code));
    }
}

/* -- changes --------------------------------------------------------------- */

static enum rpcrt_code
entry_write(struct owner *owner, uint64_t index, size_t size, enum fault fault,
            unsigned n)
{
    struct kvs_log_entry *entry = owner_entry(2, index, size);

    fault_arm(fault, n);
    (void)pthread_mutex_lock(&owner->lock);
    owner->log->ops->append(owner->log, &entry, 1, 0);
    owner->written = owner->log->ops->written(owner->log, &owner->error);
    (void)pthread_mutex_unlock(&owner->lock);
    kvs_log_entry_free(entry);
    return owner_wait(owner, index);
}

static enum rpcrt_code
append(struct owner *owner, enum fault fault, unsigned n)
{
    return entry_write(owner, 4, SMALL, fault, n);
}

static enum rpcrt_code
add_a_segment(struct owner *owner, enum fault fault, unsigned n)
{
    return entry_write(owner, 4, LARGE, fault, n);
}

static enum rpcrt_code
replace_a_tail(struct owner *owner, enum fault fault, unsigned n)
{
    return entry_write(owner, 2, SMALL, fault, n);
}

static enum rpcrt_code
drop_a_tail(struct owner *owner, enum fault fault, unsigned n)
{
    return entry_write(owner, 3, LARGE, fault, n);
}

static enum rpcrt_code
vote(struct owner *owner, enum fault fault, unsigned n)
{
    struct common_error error;

    fault_arm(fault, n);
    return owner->log->ops->vote(owner->log, 2, 7, &error);
}

static enum rpcrt_code
reset(struct owner *owner, enum fault fault, unsigned n)
{
    struct common_error error;

    fault_arm(fault, n);
    return owner->log->ops->reset(owner->log, 9, &error);
}

static enum rpcrt_code
reopen(struct owner *owner, enum fault fault, unsigned n)
{
    enum rpcrt_code code;

    owner_close(owner);
    fault_arm(fault, n);
    code = owner_open(owner, OWNER_SIZE_MAX);
    if (code == RPCRT_OK) {
        cr_assert_eq(owner_saved(owner).vote, 5, "step %u", n);
        cr_assert_eq(owner_saved(owner).last, 3, "step %u", n);
    }
    return code;
}

/* -- the sweep ------------------------------------------------------------- */

/* Fail step `n` of a change. Returns false if the change has fewer steps. */
static bool
step_fail(const struct change *change, enum fault fault, unsigned n)
{
    uint64_t last = change->needs_full_log ? N_LARGE : 3;
    char before[TEXT_SIZE], kept[TEXT_SIZE];
    enum rpcrt_code code;
    bool has_struck;

    OWNER(owner);
    cr_assert_eq(owner.log->ops->vote(owner.log, 1, 5, &owner.error), RPCRT_OK);
    for (uint64_t index = 1; index <= last; index++) {
        (void)owner_append(&owner, 1, index, 1,
                           change->needs_full_log ? LARGE : SMALL);
        cr_assert_eq(owner_wait(&owner, index), RPCRT_OK);
    }
    log_print(&owner, before);
    code = change->make(&owner, fault, n);
    has_struck = fault_disarm();
    cr_assert(code == RPCRT_OK || has_struck, "%s", owner.error.text);
    cr_expect(code != RPCRT_OK || fault_vital_function() == NULL,
              "%s %u in %s() isn't reported", fault_name(fault), n,
              fault_vital_function());
    log_print(&owner, kept);
    cr_assert(strcmp(kept, change->after) == 0 ||
                  (code != RPCRT_OK && (strcmp(kept, before) == 0 ||
                                        (change->between != NULL &&
                                         strcmp(kept, change->between) == 0))),
              "%s %u: %s, and it keeps %s", fault_name(fault), n,
              rpcrt_code_name(code), kept);
    return has_struck;
}

static void
sweep(const struct change *change)
{
    unsigned n = 0;

    while (step_fail(change, FAULT_DISK, n)) {
        n++;
    }
    cr_assert_gt(n, 0);
    for (n = 0; step_fail(change, FAULT_MEMORY, n); n++) {
    }
}

#define SWEEP(name, ...)                                                       \
    Test(engines, raft_log_fails_to_##name, .timeout = 120)                    \
    {                                                                          \
        sweep(&(struct change){.make = name, __VA_ARGS__});                    \
    }

SWEEP(append, .after = "vote 5, from 1: 1 1 1 2")
SWEEP(add_a_segment, .after = "vote 5, from 1: 1 1 1 2")
SWEEP(replace_a_tail, .after = "vote 5, from 1: 1 2")
SWEEP(drop_a_tail, .needs_full_log = true, .after = "vote 5, from 1: 1 1 2",
      .between = "vote 5, from 1: 1 1")
SWEEP(vote, .after = "vote 7, from 1: 1 1 1")
SWEEP(reset, .after = "vote 5, from 9:")
SWEEP(reopen, .after = "vote 5, from 1: 1 1 1")
