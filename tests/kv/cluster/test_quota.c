/*
 * A quota is a part of the store: whichever member is asked, and whoever was away, all
 * count and refuse the same.
 */
#include "kv/cluster/lone.h"
#include "kv/cluster/members.h"
#include "kv/store/engine.h"
#include "kv/store/plan.h"
#include "support/stores.h"

#include <criterion/criterion.h>
#include <rpcrt/status.h>
#include <stdio.h>
#include <string.h>

static int
run(const struct group *group, unsigned member, const char *const *words,
    struct daemon_result *ret_result)
{
    const char *arguments[8] = {"--address",
                                group->members[member].client_address};
    size_t n = 2;

    while (*words != NULL) {
        arguments[n++] = *words++;
    }
    arguments[n] = NULL;
    daemon_run("KVCTL", arguments, NULL, ret_result);
    return ret_result->exit_code;
}

#define RUN(group, member, result, ...)                                        \
    run(group, member, (const char *const[]){__VA_ARGS__, NULL}, result)

/* Put values of 300 bytes, at one member after the other, until there is no room. */
static unsigned
fill(const struct group *group, unsigned n_members, const char *prefix)
{
    struct daemon_result result;
    char value[301] = "";
    char key[16];
    unsigned n = 0;

    memset(value, 'v', 300);
    do {
        (void)snprintf(key, sizeof(key), "%s%u", prefix, n);
    } while (RUN(group, n % n_members, &result, "put", key, value) == 0 &&
             ++n < 20);
    cr_expect_eq(result.exit_code, 64 + RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_not_null(strstr(result.err, "'default' may store 2048 bytes"),
                       "%s", result.err);
    return n;
}

Test(quota, is_the_same_for_all_members, .timeout = 120)
{
    struct daemon_result result;
    unsigned i;

    CLUSTER(group, 3, NULL);
    cr_assert_eq(RUN(&group, 0, &result, "quota", "default", "--max", "2K"), 0,
                 "%s", result.err);
    cr_expect_eq(fill(&group, 3, "a"), 6);
    group_end(&group, 2, SIGKILL);
    cr_assert_eq(RUN(&group, 1, &result, "del", "--prefix", "a"), 0, "%s",
                 result.err);
    cr_expect_eq(fill(&group, 2, "b"), 6);
    group_start(&group, 2);
    members_await(&group);
    for (i = 0; i < 3; i++) {
        cr_assert_eq(RUN(&group, i, &result, "quota"), 0, "%s", result.err);
        cr_expect_str_eq(result.out, "default\t1812\t2048\n");
    }
    stores_expect_equal(&group);
}

/* -- with a member that has not spoken ------------------------------------- */

Test(quota, is_taken_while_a_member_is_silent, .timeout = 60)
{
    struct kvs_pool pool = {.blocks = NULL};
    uint8_t order[KVS_QUOTA_SETTING_SIZE];
    const struct kvs_op op = {.kind = KVS_OP_PUT,
                              .key = kvs_slice_text("shop"),
                              .value = {order, sizeof(order)}};
    const struct kvs_txn txn = {.space = kvs_slice_text("!quota"),
                                .then = {&op, 1}};
    struct kvs_write write = {.memory = kvs_pool_memory(&pool)};
    bool done = false;

    LONE(lone, &kvs_memory_engine);
    lone_found(&lone);
    cr_assert_eq(kvs_node_add_member(lone.node, LONE_OTHER, "ipc://silent",
                                     &lone.error, &done),
                 RPCRT_OK, "%s", lone.error.text);
    cr_assert_eq(lone_state(&lone).configuration.n, 2);
    kvs_quota_encode_setting(1000, KVS_QUOTA_STEP, order);
    cr_expect_eq(
        kvs_engine_write_wait(kvs_node_engine(lone.node), &txn, &write),
        RPCRT_OK, "%s", write.error.text);
    kvs_pool_reset(&pool);
}

Test(founding, is_refused_by_a_member_that_is_shutting_down, .timeout = 60)
{
    LONE(lone, &kvs_memory_engine);
    kvs_node_end(lone.node);
    cr_expect_eq(kvs_node_bootstrap(lone.node, &lone.error), RPCRT_UNAVAILABLE);
}
