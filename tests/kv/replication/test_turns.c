/*
 * A member whose part changes while the store works for its clients: in this
 * process, with a store that can be held up.
 */
#include "common/ids.h"
#include "kv/replica/member.h"
#include "support/daemon.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 20000

/* An engine that hands everything to another one; what clients ask of it waits
 * at a gate. */
struct slow {
    struct kvs_engine base;
    struct kvs_engine_ops ops;
    struct kvs_engine *store;
    struct common_monitor monitor; /* guards what follows */
    bool open;
    unsigned n_waiting;
};

static struct slow *
slow_of(struct kvs_engine *engine)
{
    return (struct slow *)(void *)engine;
}

static void
slow_pass(struct slow *slow)
{
    common_monitor_lock(&slow->monitor);
    slow->n_waiting++;
    common_monitor_signal(&slow->monitor);
    while (!slow->open) {
        (void)common_monitor_wait(&slow->monitor, WAIT_MS);
    }
    common_monitor_unlock(&slow->monitor);
}

static void
slow_await(struct slow *slow)
{
    common_monitor_lock(&slow->monitor);
    while (slow->n_waiting == 0) {
        (void)common_monitor_wait(&slow->monitor, WAIT_MS);
    }
    common_monitor_unlock(&slow->monitor);
}

static void
slow_open(struct slow *slow)
{
    common_monitor_lock(&slow->monitor);
    slow->open = true;
    common_monitor_signal(&slow->monitor);
    common_monitor_unlock(&slow->monitor);
}

static void
slow_close(struct slow *slow)
{
    common_monitor_lock(&slow->monitor);
    slow->open = false;
    slow->n_waiting = 0;
    common_monitor_unlock(&slow->monitor);
}

/* It waits with its answer. */
static bool
slow_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct slow *slow = slow_of(engine);
    bool done = slow->store->ops->read(slow->store, read);

    slow_pass(slow);
    return done;
}

/* It waits before it begins. */
static bool
slow_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct slow *slow = slow_of(engine);

    if (write->kind == KVS_WRITE_TXN) {
        slow_pass(slow);
    }
    return kvs_engine_forward(slow->store, write);
}

static enum rpcrt_code
slow_status(struct kvs_engine *engine, struct rpcrt_ctx *caller,
            struct common_error *ret_error, struct kvs_status *ret_status)
{
    return kvs_engine_status_for(slow_of(engine)->store, caller, ret_error,
                                 ret_status);
}

static enum rpcrt_code
slow_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
          struct common_error *ret_error, struct kvs_header *ret_header)
{
    return kvs_engine_scan(slow_of(engine)->store, scan, ret_error, ret_header);
}

/* -- a member on it -------------------------------------------------------- */

struct alone {
    char folder[64];
    struct slow slow;
    struct kvs_member *member;
    uint64_t revision;   /* of the store when it was sealed */
    bool sealed;         /* [slow's gate] */
    uint32_t max_age_ms; /* that clients allow for */
};

static uint64_t
revision_of(struct alone *alone)
{
    struct kvs_status status;
    struct common_error error;

    cr_assert_eq(kvs_engine_status(alone->slow.store, &error, &status),
                 RPCRT_OK);
    return status.header.revision;
}

/* Start the primary of a group without replicas. */
static void
alone_open(struct alone *alone)
{
    struct kvs_engine_options options = {.directory = alone->folder,
                                         .history = 100};
    struct kvs_member_options member = {.directory = alone->folder,
                                        .role = KVS_ROLE_PRIMARY,
                                        .confirm_ms = WAIT_MS};
    struct common_error error;

    *alone = (struct alone){.sealed = false};
    daemon_folder_make(alone->folder);
    cr_assert(common_monitor_init(&alone->slow.monitor));
    cr_assert_eq(
        kvs_engine_open(&kvs_lmdb_engine, &options, &error, &alone->slow.store),
        RPCRT_OK, "%s", error.text);
    alone->slow.ops = (struct kvs_engine_ops){.name = "slow",
                                              .read = slow_read,
                                              .write = slow_write,
                                              .status = slow_status,
                                              .scan = slow_scan};
    alone->slow.base.ops = &alone->slow.ops;
    member.store = &alone->slow.base;
    cr_assert_eq(kvs_member_new(&member, &error, &alone->member), RPCRT_OK);
    cr_assert_eq(kvs_member_start(alone->member, "ipc://alone", &error),
                 RPCRT_OK, "%s", error.text);
    while (atomic_load(&alone->member->epoch) == 0) {
        (void)poll(NULL, 0, 1);
    }
}

static void
alone_close(struct alone *alone)
{
    kvs_member_free(alone->member);
    kvs_engine_close(alone->slow.store);
    common_monitor_fini(&alone->slow.monitor);
    daemon_folder_remove(alone->folder);
}

#define ALONE(...) OPEN(alone, __VA_ARGS__)

static void *
memory_alloc(void *arg, size_t size)
{
    char **next = arg;
    char *block = *next;

    *next += (size + 15) / 16 * 16;
    return block;
}

static void *
memory_copy(void *arg, const void *data, size_t size)
{
    return memcpy(memory_alloc(arg, size), data, size);
}

/* Somebody who asks once; `done` is told on whatever thread. */
struct client {
    struct alone *alone;
    pthread_t thread;
    char *next; /* memory that is left */
    char *memory;
    struct kvs_memory table;
    struct common_monitor monitor; /* guards what follows */
    bool done;
    enum rpcrt_code code;
    struct kvs_header header; /* of what was read */
    struct kvs_read read;
    struct kvs_write write;
};

static void
client_done(struct client *client, enum rpcrt_code code)
{
    common_monitor_lock(&client->monitor);
    client->done = true;
    client->code = code;
    common_monitor_signal(&client->monitor);
    common_monitor_unlock(&client->monitor);
}

static void
read_done(void *arg)
{
    struct client *client = arg;

    client->header = client->read.header;
    client_done(client, client->read.error.code);
}

static void
write_done(void *arg)
{
    struct client *client = arg;

    client_done(client, client->write.error.code);
}

static void
client_await(struct client *client)
{
    common_monitor_lock(&client->monitor);
    while (!client->done) {
        (void)common_monitor_wait(&client->monitor, WAIT_MS);
    }
    common_monitor_unlock(&client->monitor);
}

static void *
client_read(void *arg)
{
    struct client *client = arg;
    client->read =
        (struct kvs_read){.space = kvs_slice_text("default"),
                          .range = {.span.first = kvs_slice_text("a"),
                                    .max_age_ms = client->alone->max_age_ms},
                          .memory = client->table,
                          .done = read_done,
                          .arg = client};
    if (kvs_engine_read(&client->alone->member->base, &client->read)) {
        read_done(client);
    }
    client_await(client);
    return NULL;
}

static void *
client_write(void *arg)
{
    struct client *client = arg;
    struct kvs_op op = {.kind = KVS_OP_PUT, .key = kvs_slice_text("a")};
    const struct kvs_txn txn = {.space = kvs_slice_text("default"),
                                .then = {&op, 1}};
    client->write = (struct kvs_write){
        .memory = client->table, .done = write_done, .arg = client};
    if (kvs_engine_write(&client->alone->member->base, &txn, &client->write)) {
        write_done(client);
    }
    client_await(client);
    return NULL;
}

static void
client_start(struct client *client, struct alone *alone, void *(*ask)(void *))
{
    *client = (struct client){.alone = alone, .memory = calloc(1, 65536)};
    cr_assert(client->memory != NULL && common_monitor_init(&client->monitor));
    client->next = client->memory;
    client->table =
        (struct kvs_memory){memory_alloc, memory_copy, &client->next};
    cr_assert_eq(pthread_create(&client->thread, NULL, ask, client), 0);
    slow_await(&alone->slow);
}

static enum rpcrt_code
client_end(struct client *client)
{
    cr_assert_eq(pthread_join(client->thread, NULL), 0);
    common_monitor_fini(&client->monitor);
    free(client->memory);
    return client->code;
}

/* -- what must not happen -------------------------------------------------- */

static void *
seal(void *arg)
{
    struct alone *alone = arg;
    struct common_error error;

    cr_assert_eq(kvs_member_seal(alone->member, 5, 0, &error), RPCRT_OK, "%s",
                 error.text);
    common_monitor_lock(&alone->slow.monitor);
    alone->revision = revision_of(alone);
    alone->sealed = true;
    common_monitor_unlock(&alone->slow.monitor);
    return NULL;
}

/* Whoever seals a member is told all that it has. A write that came into the
 * store later could take the place of one of the next primary. */
Test(turns, wait_for_writes_under_way, .timeout = 60)
{
    struct client client;
    pthread_t operator;

    ALONE(alone);
    client_start(&client, &alone, client_write);
    cr_assert_eq(pthread_create(&operator, NULL, seal, &alone), 0);
    while (atomic_load(&alone.member->epoch) != 0) {
        (void)poll(NULL, 0, 1);
    }
    (void)poll(NULL, 0, 100); /* what must not happen has time to */
    common_monitor_lock(&alone.slow.monitor);
    cr_assert(!alone.sealed, "it did not wait");
    common_monitor_unlock(&alone.slow.monitor);
    slow_open(&alone.slow);
    cr_assert_eq(pthread_join(operator, NULL), 0);
    (void)client_end(&client);
    cr_assert_eq(revision_of(&alone), alone.revision);
}

/* A read that was begun as an outdated primary is not answered by the new one
 * that the same server has become. */
Test(turns, do_not_answer_what_was_read_before, .timeout = 60)
{
    static const struct kvs_ack_policy policy = {.mode = KVS_ACK_ASYNC};
    struct common_error error;
    struct client client;

    ALONE(alone);
    client_start(&client, &alone, client_read);
    cr_assert_eq(kvs_member_seal(alone.member, 5, 0, &error), RPCRT_OK);
    cr_assert_eq(kvs_member_promote(alone.member, 5, &policy, &error), RPCRT_OK,
                 "%s", error.text);
    slow_open(&alone.slow);
    cr_assert_eq(client_end(&client), RPCRT_UNAVAILABLE);
}

/* A replica that is to have all that was acknowledged before a time. */
static void
coverage_set(struct alone *alone, int64_t asked_ms)
{
    uint64_t revision = revision_of(alone);

    common_monitor_lock(&alone->member->monitor);
    alone->member->coverage = (struct kvs_coverage){
        .acknowledged = revision, .latest = revision, .asked_ms = asked_ms};
    common_monitor_unlock(&alone->member->monitor);
}

/* What comes from the primary while a read is under way is not in its answer,
 * which is as old as before. */
Test(turns, do_not_make_an_answer_younger, .timeout = 60)
{
    struct common_error error;
    struct client client;

    ALONE(alone);
    client_start(&client, &alone, client_write);
    slow_open(&alone.slow);
    cr_assert_eq(client_end(&client), RPCRT_OK);
    cr_assert_eq(kvs_member_seal(alone.member, 5, 0, &error), RPCRT_OK);

    slow_close(&alone.slow);
    alone.max_age_ms = 60000;
    coverage_set(&alone, common_monotonic_ms() - 5000);
    client_start(&client, &alone, client_read);
    coverage_set(&alone, common_monotonic_ms());
    slow_open(&alone.slow);
    cr_assert_eq(client_end(&client), RPCRT_OK);
    cr_assert(client.header.stale);
    cr_assert_geq(client.header.age_ms, 5000);
}
