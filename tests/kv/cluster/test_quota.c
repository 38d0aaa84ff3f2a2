/*
 * A quota is a part of the store: whichever member is asked, and whoever was away, all
 * count and refuse the same.
 */
#include "kv/cluster/members.h"
#include "kv/raft/node.h"
#include "kv/store/engine.h"
#include "kv/store/plan.h"
#include "support/stores.h"

#include <criterion/criterion.h>
#include <rpcrt/status.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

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

/* One member, whose only other one is played by the test. */
static struct {
    atomic_llong now_us;
    atomic_bool written;
    struct kvs_engine *store;
    struct kvs_node *node;
} alone;

#define OTHER 7u

static int64_t
world_now(void *arg)
{
    (void)arg;
    return atomic_load(&alone.now_us);
}

static uint32_t
world_random(void *arg)
{
    (void)arg;
    return 1;
}

static void
world_send(void *arg, struct kvs_raft_message *message, const char *address)
{
    (void)arg;
    (void)address;
    kvs_raft_message_free(message);
}

static void
world_wake(void *arg)
{
    (void)arg;
}

static void
world_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

/* Let it work while its clock goes on. */
static void
go_on(void)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    (void)atomic_fetch_add(&alone.now_us, 10000);
    (void)kvs_node_work(alone.node);
    (void)nanosleep(&pause, NULL);
}

static void
node_open(const char *directory)
{
    const struct kvs_node_world world = {.now_us = world_now,
                                         .random = world_random,
                                         .send = world_send,
                                         .wake = world_wake,
                                         .log = world_log};
    const struct kvs_engine_options store = {.externally_logged = true};
    struct kvs_node_options options = {.core = kvs_core_find(NULL),
                                       .address = "ipc://one",
                                       .election_ms = 100,
                                       .heartbeat_ms = 20,
                                       .give_up_ms = 60000,
                                       .log_entries = 100};
    struct common_error error;

    atomic_store(&alone.now_us, 1000000);
    cr_assert_eq(
        kvs_engine_open(&kvs_memory_engine, &store, &error, &alone.store),
        RPCRT_OK, "%s", error.text);
    options.store = alone.store;
    cr_assert_eq(kvs_log_open(directory, 0, &error, &options.log), RPCRT_OK,
                 "%s", error.text);
    cr_assert_eq(kvs_node_open(&options, &world, &error, &alone.node), RPCRT_OK,
                 "%s", error.text);
}

static void
member_open(const char *directory)
{
    struct common_error error;
    bool done = false;

    node_open(directory);
    cr_assert_eq(kvs_node_bootstrap(alone.node, &error), RPCRT_OK, "%s",
                 error.text);
    while (kvs_node_leads(alone.node) == 0) {
        go_on();
    }
    for (struct kvs_node_state state = {.id = 0}; state.configuration.n < 2;
         kvs_node_get_state(alone.node, &state)) {
        cr_assert_eq(kvs_node_add_member(alone.node, OTHER, "ipc://silent",
                                         &error, &done),
                     RPCRT_OK, "%s", error.text);
        go_on();
    }
}

static void
on_written(void *arg)
{
    (void)arg;
    atomic_store(&alone.written, true);
}

static void
quota_do(const struct kvs_op *op, const struct kvs_memory *memory,
         struct kvs_write *ret_write)
{
    const struct kvs_txn txn = {.space = kvs_slice_text("!quota"),
                                .then = {op, 1}};

    *ret_write = (struct kvs_write){.memory = *memory, .done = on_written};
    atomic_store(&alone.written, false);
    if (!kvs_engine_write(kvs_node_engine(alone.node), &txn, ret_write)) {
        while (!atomic_load(&alone.written)) {
            go_on();
        }
    }
}

static void
quota_give(const struct kvs_memory *memory, struct kvs_write *ret_write)
{
    uint8_t order[KVS_QUOTA_SETTING_SIZE];
    const struct kvs_op op = {.kind = KVS_OP_PUT,
                              .key = kvs_slice_text("shop"),
                              .value = {order, sizeof(order)}};

    kvs_quota_encode_setting(1000, KVS_QUOTA_STEP, order);
    quota_do(&op, memory, ret_write);
}

Test(quota, is_taken_while_a_member_is_silent, .timeout = 60)
{
    struct kvs_pool pool = {.blocks = NULL};
    const struct kvs_memory memory = kvs_pool_memory(&pool);
    struct kvs_write write;
    char directory[80];

    DAEMON_FOLDER(folder);
    (void)snprintf(directory, sizeof(directory), "%s/log", folder);
    member_open(directory);
    quota_give(&memory, &write);
    cr_expect_eq(write.error.code, RPCRT_OK, "%s", write.error.text);
    kvs_node_close(alone.node);
    kvs_engine_close(alone.store);
    kvs_pool_reset(&pool);
}

Test(founding, is_refused_by_a_member_that_is_shutting_down, .timeout = 60)
{
    struct common_error error;
    char directory[80];

    DAEMON_FOLDER(folder);
    (void)snprintf(directory, sizeof(directory), "%s/log", folder);
    node_open(directory);
    kvs_node_end(alone.node);
    cr_expect_eq(kvs_node_bootstrap(alone.node, &error), RPCRT_UNAVAILABLE);
    kvs_node_close(alone.node);
    kvs_engine_close(alone.store);
}
