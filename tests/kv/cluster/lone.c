/*
 * One Raft node, and the world around it: see lone.h.
 */
#include "kv/cluster/lone.h"

#include "kv/raft/node_inner.h"
#include "support/daemon.h"
#include "support/image.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define PATH_SIZE 80u

/* -- the world ------------------------------------------------------------- */

static int64_t
world_now(void *arg)
{
    struct lone *lone = arg;

    return atomic_load(&lone->now_us);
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
    struct lone *lone = arg;

    (void)address;
    if (message->core.type == KV__V1__CLUSTER_MESSAGE__TYPE__ASK_INDEX) {
        atomic_store(&lone->round, message->number);
    }
    kvs_raft_message_free(message);
}

static void
world_fetch(void *arg, uint64_t peer, uint64_t number)
{
    struct lone *lone = arg;

    (void)peer;
    atomic_store(&lone->fetch, number);
}

static void
world_wake(void *arg)
{
    (void)arg;
}

static void
world_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct lone *lone = arg;

    (void)level;
    if (strstr(line, "has no leader") != NULL) {
        atomic_store(&lone->has_missed_leader, true);
    }
}

/* -- starting and stopping ------------------------------------------------- */

enum rpcrt_code
lone_start(struct lone *lone)
{
    const struct kvs_node_world world = {.now_us = world_now,
                                         .random = world_random,
                                         .send = world_send,
                                         .fetch = world_fetch,
                                         .wake = world_wake,
                                         .log = world_log,
                                         .arg = lone};
    struct kvs_node_options options = {.core = kvs_core_find(NULL),
                                       .store = lone->store,
                                       .address = "ipc://lone",
                                       .election_ms = 500,
                                       .heartbeat_ms = 100,
                                       .give_up_ms = 60000,
                                       .log_entries = 100};
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof(path), "%s/log", lone->folder);
    if (kvs_log_open(path, 16 << 20, &lone->error, &lone->log) != RPCRT_OK) {
        return lone->error.code;
    }
    options.log = lone->log;
    return kvs_node_open(&options, &world, &lone->error, &lone->node);
}

void
lone_stop(struct lone *lone)
{
    kvs_node_close(lone->node);
    lone->node = NULL;
}

void
lone_store_reopen(struct lone *lone, bool is_lost)
{
    char path[PATH_SIZE];
    const struct kvs_engine_options options = {
        .directory = path, .size_max = 16 << 20, .externally_logged = true};

    lone_stop(lone);
    kvs_engine_close(lone->store);
    (void)snprintf(path, sizeof(path), "%s/store", lone->folder);
    if (is_lost) {
        daemon_folder_remove(path);
    }
    cr_assert_eq(
        kvs_engine_open(lone->engine, &options, &lone->error, &lone->store),
        RPCRT_OK, "%s", lone->error.text);
}

void
lone_open(struct lone *lone, const struct kvs_engine_ops *engine)
{
    *lone = (struct lone){.engine = engine, .now_us = 1000000};
    image_folder_make(lone->folder);
    lone_store_reopen(lone, false);
    cr_assert_eq(lone_start(lone), RPCRT_OK, "%s", lone->error.text);
}

void
lone_close(struct lone *lone)
{
    lone_stop(lone);
    kvs_engine_close(lone->store);
    daemon_folder_remove(lone->folder);
}

/* -- running --------------------------------------------------------------- */

struct kvs_node_state
lone_state(const struct lone *lone)
{
    struct kvs_node_state state;

    kvs_node_get_state(lone->node, &state);
    return state;
}

bool
lone_work(struct lone *lone, unsigned ms)
{
    (void)atomic_fetch_add(&lone->now_us, 1000LL * ms);
    (void)kvs_node_work(lone->node);
    return kvs_node_probe_reads(lone->node);
}

void
lone_lead(struct lone *lone)
{
    while (kvs_node_leads(lone->node) == 0) {
        auto state = lone_state(lone);

        cr_assert_str_empty(state.stopped);
        (void)lone_work(lone, 1);
        (void)poll(NULL, 0, 1);
    }
}

void
lone_found(struct lone *lone)
{
    cr_assert_eq(kvs_node_bootstrap(lone->node, &lone->error), RPCRT_OK, "%s",
                 lone->error.text);
    lone_lead(lone);
}

void
lone_put(struct kvs_engine *engine, char value)
{
    struct kvs_pool pool = {.blocks = NULL};
    const struct kvs_op op = {.kind = KVS_OP_PUT,
                              .key = kvs_slice_text("key"),
                              .value = {(const uint8_t *)&value, 1}};
    const struct kvs_txn txn = {.space = kvs_slice_text("default"),
                                .then = {&op, 1}};
    struct kvs_write write = {.memory = kvs_pool_memory(&pool)};

    cr_assert_eq(kvs_engine_write_wait(engine, &txn, &write), RPCRT_OK, "%s",
                 write.error.text);
    kvs_pool_reset(&pool);
}

char
lone_get(struct kvs_engine *engine)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_read read = {.memory = kvs_pool_memory(&pool),
                            .space = kvs_slice_text("default"),
                            .range.span.first = kvs_slice_text("key")};
    char value = 0;

    cr_assert_eq(kvs_engine_read_wait(engine, &read), RPCRT_OK, "%s",
                 read.error.text);
    if (read.result.entries != NULL) {
        value = (char)read.result.entries->value.data[0];
    }
    kvs_pool_reset(&pool);
    return value;
}

/* -- the other member as leader -------------------------------------------- */

static struct kvs_raft_message *
message_make(const struct lone *lone, Kv__V1__ClusterMessage__Type type,
             uint64_t index, uint64_t number, struct kvs_slice data)
{
    struct kvs_raft_message *message = kvs_raft_message_new(type, 0, data);

    cr_assert_not_null(message);
    message->from = LONE_OTHER;
    message->to = lone_state(lone).id;
    message->number = number;
    message->core.term = LONE_TERM;
    message->core.index = index;
    message->core.index_term = LONE_TERM;
    message->core.commit = index;
    return message;
}

void
lone_tell(struct lone *lone, Kv__V1__ClusterMessage__Type type, uint64_t index,
          uint64_t number)
{
    kvs_node_receive(lone->node, message_make(lone, type, index, number,
                                              (struct kvs_slice){NULL, 0}));
}

void
lone_copy_open(struct lone_copy *copy, const struct lone *lone, uint64_t index,
               char value)
{
    const struct kvs_engine_options options = {.history = 1};
    const struct kvs_applied applied = {
        .index = index,
        .term = LONE_TERM,
        .configuration = {
            .index = 2,
            .n = 2,
            .members = {
                {.id = LONE_OTHER, .voter = true, .address = "ipc://other"},
                {.id = lone_state(lone).id, .address = "ipc://lone"}}}};
    uint8_t mark[KVS_MARK_SIZE_MAX];
    struct common_error error;

    *copy = (struct lone_copy){.index = index};
    cr_assert_eq(
        kvs_engine_open(&kvs_memory_engine, &options, &error, &copy->source),
        RPCRT_OK);
    lone_put(copy->source, value);
    cr_assert_eq(kvs_snapshot_init(&copy->snapshot, copy->source, &error),
                 RPCRT_OK);
    cr_assert_eq(kvs_snapshot_next(&copy->snapshot, &error), RPCRT_OK);
    cr_assert(copy->snapshot.part.last);
    copy->offer = message_make(
        lone, KV__V1__CLUSTER_MESSAGE__TYPE__INSTALL, index, index,
        (struct kvs_slice){mark, kvs_applied_encode(&applied, mark)});
}

void
lone_copy_close(struct lone_copy *copy)
{
    kvs_raft_message_free(copy->offer);
    kvs_snapshot_fini(&copy->snapshot);
    kvs_engine_close(copy->source);
}

/* Wait until the node has saved a new term, for which it pauses its core. */
static void
vote_await(struct lone *lone)
{
    common_monitor_lock(&lone->node->monitor);
    kvs_node_vote_wait(lone->node);
    kvs_node_run_and_unlock(lone->node);
}

enum rpcrt_code
lone_copy_send(struct lone_copy *copy, struct lone *lone)
{
    enum rpcrt_code code;

    atomic_store(&lone->fetch, 0);
    kvs_node_receive(lone->node, copy->offer);
    copy->offer = NULL;
    vote_await(lone);
    if (atomic_load(&lone->fetch) != copy->index) {
        return RPCRT_CANCELLED;
    }
    code = kvs_node_receive_part(lone->node, copy->index, &copy->snapshot.part,
                                 &lone->error);
    if (code != RPCRT_OK) {
        kvs_node_receive_failed(lone->node, copy->index);
    }
    return code;
}

void
lone_follow(struct lone *lone, uint64_t index, char value)
{
    LONE_COPY(copy, lone, index, value);
    cr_assert_eq(lone_copy_send(&copy, lone), RPCRT_OK, "%s", lone->error.text);
}
