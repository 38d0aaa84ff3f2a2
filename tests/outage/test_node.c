/*
 * Whichever allocation or file operation fails while a member of a cluster takes a
 * copy or starts, it reports that or succeeds. It never hangs, its store is whole, and
 * the next attempt succeeds.
 */
#include "tests/kv/cluster/lone.h"
#include "tests/outage/fault.h"
#include "tests/support/daemon.h"
#include "tests/support/trio.h"

#include <criterion/criterion.h>

#define OLD 'a'
#define NEW 'b'
#define OLD_INDEX 5u
#define NEW_INDEX 20u
#define STEP "%s %u: %s", fault_name(fault), n, lone.error.text

/* Fail step `n`. Returns false if there are fewer steps. */
typedef bool step_fn(enum fault fault, unsigned n);

static bool
has_stopped(struct lone *lone)
{
    struct common_error error;
    struct kvs_status status;

    return kvs_engine_status(kvs_node_engine(lone->node), &error, &status) ==
               RPCRT_OK &&
           status.stopped[0] != '\0';
}

/* Copy a store to a member that has the value `before`, or is new if that is 0. */
static bool
copy_fail(char before, enum fault fault, unsigned n)
{
    enum rpcrt_code code;
    bool has_struck;
    char kept;

    LONE(lone, &kvs_lmdb_engine);
    if (before != 0) {
        lone_follow(&lone, OLD_INDEX, before);
    }
    LONE_COPY(copy, &lone, NEW_INDEX, NEW);
    fault_arm(fault, n);
    code = lone_copy_send(&copy, &lone);
    has_struck = fault_disarm();
    cr_assert(code == RPCRT_OK || has_struck, STEP);
    if (code == RPCRT_OK) {
        cr_assert_eq(lone_get(lone.store), NEW, STEP);
        cr_assert(has_stopped(&lone) ||
                      lone_state(&lone).core.commit == NEW_INDEX,
                  STEP);
    }
    /* Only a failing disk may need a restart. */
    (void)lone_work(&lone, 1);
    if (fault == FAULT_MEMORY || !has_stopped(&lone)) {
        lone_follow(&lone, NEW_INDEX + 1, NEW);
        code = RPCRT_OK;
    }
    lone_store_reopen(&lone, false);
    cr_assert_eq(lone_start(&lone), RPCRT_OK, STEP);
    kept = lone_get(lone.store);
    cr_assert(kept == NEW || (code != RPCRT_OK && kept == before), STEP);
    lone_follow(&lone, NEW_INDEX + 2, 'c');
    cr_assert_eq(lone_get(lone.store), 'c', STEP);
    return has_struck;
}

static bool
join(enum fault fault, unsigned n)
{
    return copy_fail(0, fault, n);
}

static bool
catch_up(enum fault fault, unsigned n)
{
    return copy_fail(OLD, fault, n);
}

/* Start a sole voter whose changes are only in its log, as after a crash. */
static bool
replay(enum fault fault, unsigned n)
{
    struct kvs_header header;
    struct kvs_mark mark;
    enum rpcrt_code code;
    bool has_struck;

    LONE(lone, &kvs_lmdb_engine);
    lone_found(&lone);
    cr_assert_eq(kvs_engine_mark(lone.store, &lone.error, &header, &mark),
                 RPCRT_OK);
    lone_put(kvs_node_engine(lone.node), OLD);
    lone_put(kvs_node_engine(lone.node), NEW);
    lone_store_reopen(&lone, true);
    cr_assert_eq(kvs_engine_set_mark(lone.store,
                                     (struct kvs_slice){mark.bytes, mark.size},
                                     mark.part, &lone.error),
                 RPCRT_OK);
    fault_arm(fault, n);
    code = lone_start(&lone);
    has_struck = fault_disarm();
    cr_assert(code == RPCRT_OK || has_struck, STEP);
    /* The log's thread may meet the fault after the start, and stop the node. */
    if (code != RPCRT_OK || fault == FAULT_DISK) {
        lone_store_reopen(&lone, false);
        cr_assert_eq(lone_start(&lone), RPCRT_OK, STEP);
    }
    lone_lead(&lone);
    cr_assert_eq(lone_get(lone.store), NEW, STEP);
    cr_assert_eq(kvs_engine_latest(lone.store, &lone.error, &header), RPCRT_OK);
    cr_assert_eq(header.revision, 2, STEP);
    return has_struck;
}

static void
sweep(step_fn *step, enum fault fault)
{
    unsigned n = 0;

    while (step(fault, n)) {
        n++;
    }
    cr_assert_gt(n, 0);
}

#define SWEEP(step)                                                            \
    Test(node, lacks_memory_to_##step, .timeout = 120)                         \
    {                                                                          \
        sweep(step, FAULT_MEMORY);                                             \
    }                                                                          \
    Test(node, has_no_disk_to_##step, .timeout = 120)                          \
    {                                                                          \
        sweep(step, FAULT_DISK);                                               \
    }

SWEEP(join)
SWEEP(catch_up)
SWEEP(replay)

Test(node, refuses_a_store_that_its_log_does_not_continue, .timeout = 30)
{
    LONE(lone, &kvs_lmdb_engine);
    lone_follow(&lone, OLD_INDEX, OLD);
    lone_store_reopen(&lone, true);
    cr_assert_eq(lone_start(&lone), RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(lone.error.text, "do not belong together"), "%s",
                       lone.error.text);
}

/* Two members join over real connections, while fault.c checks each unlock. */
Test(node, unlocks_only_what_it_has_locked_in_a_copy, .timeout = 60)
{
    DAEMON_FOLDER(folder);
    trio_close(trio_open(&(struct trio_options){.folder = folder}, NULL, NULL));
}
