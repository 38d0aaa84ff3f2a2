/*
 * What one member concludes as time passes, on a clock that the test runs.
 */
#include "kv/cluster/lone.h"

#include <criterion/criterion.h>

#define INDEX 5u
#define BEAT_MS 100u
#define SECONDS(n) ((n) * 1000u / BEAT_MS)

/* Play a leader for some heartbeats. Returns the verdict of the last probe. */
static bool
lead(struct lone *lone, unsigned n_beats, bool tells_index)
{
    bool passes = false;

    for (unsigned i = 0; i < n_beats; i++) {
        lone_tell(lone, KV__V1__CLUSTER_MESSAGE__TYPE__APPEND, INDEX, 0);
        passes = lone_work(lone, BEAT_MS);
        if (tells_index) {
            lone_tell(lone, KV__V1__CLUSTER_MESSAGE__TYPE__TELL_INDEX, INDEX,
                      lone->round);
        }
    }
    return passes;
}

Test(node, passes_its_probe_only_while_it_gets_read_indexes, .timeout = 30)
{
    LONE(lone, &kvs_memory_engine);
    lone_follow(&lone, INDEX, 'a');
    cr_expect(lead(&lone, SECONDS(10), true));
    cr_expect_not(lead(&lone, SECONDS(10), false));
    cr_expect(lead(&lone, SECONDS(2), true));
}

/* Return the age of a read that the node must answer by itself. */
static uint32_t
age_ms(struct lone *lone)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_engine *engine = kvs_node_engine(lone->node);
    struct kvs_read read = {
        .memory = kvs_pool_memory(&pool),
        .space = kvs_slice_text("default"),
        .range = {.span.first = kvs_slice_text("key"), .max_age_ms = 3600000}};

    cr_assert(engine->ops->read(engine, &read), "it asks its leader");
    cr_assert_eq(read.error.code, RPCRT_OK, "%s", read.error.text);
    kvs_pool_reset(&pool);
    return read.header.age_ms;
}

/* No client has read there before. Heartbeats alone prove nothing, because their
 * sender may have been deposed. */
Test(node, knows_its_age_when_the_majority_is_lost, .timeout = 30)
{
    LONE(lone, &kvs_memory_engine);
    lone_follow(&lone, INDEX, 'a');
    (void)lead(&lone, SECONDS(10), true);
    cr_expect_leq(age_ms(&lone), 1000 + BEAT_MS);
    (void)lead(&lone, SECONDS(10), false);
    (void)lone_work(&lone, 20000);
    cr_expect_geq(age_ms(&lone), 30000);
    cr_expect_leq(age_ms(&lone), 31000 + BEAT_MS);
}

Test(node, misses_a_leader_only_in_a_cluster, .timeout = 30)
{
    LONE(lone, &kvs_memory_engine);
    (void)lone_work(&lone, 10000);
    cr_expect_not(lone.has_missed_leader);
    lone_follow(&lone, INDEX, 'a');
    lone_stop(&lone);
    cr_assert_eq(lone_start(&lone), RPCRT_OK);
    (void)lone_work(&lone, 10000);
    cr_expect(lone.has_missed_leader);
}

static void
status_over_half(struct kvs_raft_log *log, struct kvs_log_status *ret_status)
{
    (void)log;
    *ret_status =
        (struct kvs_log_status){.size = 600 << 20, .size_max = 1000 << 20};
}

/* It doesn't wait until the log is full, or has all the entries that it may keep. */
Test(node, shortens_a_log_that_is_half_full, .timeout = 30)
{
    struct kvs_raft_log_ops ops;
    uint64_t first;

    LONE(lone, &kvs_memory_engine);
    ops = *lone.log->ops;
    lone.log->ops = &ops;
    lone_found(&lone);
    first = lone_state(&lone).first;
    for (unsigned i = 0; i < 40; i++) {
        lone_put(kvs_node_engine(lone.node), 'a');
    }
    (void)lone_work(&lone, 1000);
    cr_assert_eq(lone_state(&lone).first, first);
    ops.status = status_over_half;
    (void)lone_work(&lone, 1000);
    cr_expect_gt(lone_state(&lone).first, first);
}
