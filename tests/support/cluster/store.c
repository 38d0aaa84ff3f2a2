/*
 * A store that makes changes some time after it was asked to, a few at a time, and has
 * them on its disk now and then: so a crash finds it behind the log, or in the middle of
 * an entry. See sim.h.
 */
#include "kv/maintenance/maintenance.h"
#include "tests/support/cluster/inner.h"

#include <stdlib.h>

#define SETTLES_OF_1000 30u
#define REST_OF_1000 50u

static struct sim_store *
store_of(struct kvs_engine *engine)
{
    return (struct sim_store *)(void *)engine;
}

/* -- what is on its disk --------------------------------------------------- */

static struct kvs_engine *
memory_new(const struct sim_store *store)
{
    const struct kvs_engine_options options = {.history = store->history};
    struct kvs_engine *memory;
    struct common_error error;

    if (kvs_engine_open(&kvs_memory_engine, &options, &error, &memory) !=
        RPCRT_OK) {
        abort();
    }
    return memory;
}

static void
parts_copy(struct kvs_engine *from, struct kvs_receiver *receiver)
{
    struct kvs_snapshot snapshot;
    struct common_error error;

    if (kvs_snapshot_init(&snapshot, from, &error) != RPCRT_OK) {
        abort();
    }
    do {
        if (kvs_snapshot_next(&snapshot, &error) != RPCRT_OK ||
            kvs_receiver_add(receiver, &snapshot.part, &error) != RPCRT_OK) {
            abort();
        }
    } while (!snapshot.part.last);
    kvs_snapshot_fini(&snapshot);
}

/* A store with the same keys and the same mark. */
static struct kvs_engine *
memory_copy(const struct sim_store *store, struct kvs_engine *from)
{
    struct kvs_engine *copy = memory_new(store);
    struct kvs_receiver receiver;
    struct common_error error;
    struct kvs_header header;
    struct kvs_mark mark;

    if (kvs_engine_mark(from, &error, &header, &mark) != RPCRT_OK ||
        kvs_receiver_begin(&receiver, copy, &error) != RPCRT_OK) {
        abort();
    }
    parts_copy(from, &receiver);
    receiver.mark = (struct kvs_slice){mark.bytes, mark.size};
    receiver.part = mark.part;
    if (kvs_receiver_end(&receiver, &header, &error) != RPCRT_OK) {
        abort();
    }
    return copy;
}

static void
settle(struct sim_store *store)
{
    kvs_engine_close(store->settled);
    store->settled = memory_copy(store, store->memory);
}

/* -- writing --------------------------------------------------------------- */

static void
write_make(struct sim_store *store)
{
    struct kvs_write *write = store->first;

    store->first = write->next;
    if (store->first == NULL) {
        store->tail = &store->first;
    }
    if (!kvs_engine_forward(store->memory, write)) {
        abort(); /* it does all at once */
    }
    if (sim_chance(store->sim, SETTLES_OF_1000)) {
        settle(store);
    }
    write->done(write->arg);
}

static void
writes_make(struct sim *sim, struct sim_event *event)
{
    struct sim_store *store = sim->members[event->member].store;
    uint64_t n = 1 + sim_random(sim, 8);

    if (sim->now_us < store->stalled_us) {
        sim_at(sim, 50000, event);
        return;
    }
    store->waiting = false;
    while (store->first != NULL && n-- > 0) {
        write_make(store);
    }
    if (store->first != NULL && !store->waiting) {
        store->waiting = true;
        sim_at(sim, 100 + (int64_t)sim_random(sim, 2000), event);
    }
}

static bool
store_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct sim_store *store = store_of(engine);
    struct sim *sim = store->sim;

    if (write->kind != KVS_WRITE_TXN || write->mark.size == 0) {
        while (store->first != NULL) {
            write_make(store);
        }
        if (!kvs_engine_forward(store->memory, write)) {
            abort();
        }
        if (write->kind == KVS_WRITE_MARK ||
            write->kind == KVS_WRITE_SNAPSHOT) {
            settle(store);
        }
        return true;
    }
    write->next = NULL;
    *store->tail = write;
    store->tail = &write->next;
    if (!store->waiting) {
        store->waiting = true;
        sim_at(sim, 100 + (int64_t)sim_random(sim, 2000),
               &(struct sim_event){.run = writes_make,
                                   .member = store->member,
                                   .life = sim->members[store->member].life});
    }
    return false;
}

/* Some, or none. */
static struct kvs_write *
store_make(struct kvs_engine *engine, struct kvs_write *writes)
{
    struct sim_store *store = store_of(engine);

    while (writes != NULL && store->first == NULL &&
           store->sim->now_us >= store->stalled_us &&
           !sim_chance(store->sim, REST_OF_1000)) {
        if (!kvs_engine_forward(store->memory, writes)) {
            abort();
        }
        if (sim_chance(store->sim, SETTLES_OF_1000)) {
            settle(store);
        }
        writes = writes->next;
    }
    return writes;
}

static bool
store_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct sim_store *store = store_of(engine);

    return store->memory->ops->read(store->memory, read);
}

static enum rpcrt_code
store_status(struct kvs_engine *engine, struct rpcrt_ctx *caller,
             struct common_error *ret_error, struct kvs_status *ret_status)
{
    return kvs_engine_status_for(store_of(engine)->memory, caller, ret_error,
                                 ret_status);
}

static enum rpcrt_code
store_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
           struct common_error *ret_error, struct kvs_header *ret_header)
{
    return kvs_engine_scan(store_of(engine)->memory, scan, ret_error,
                           ret_header);
}

static enum rpcrt_code
store_mark(struct kvs_engine *engine, struct common_error *ret_error,
           struct kvs_header *ret_header, struct kvs_mark *ret_mark)
{
    return kvs_engine_mark(store_of(engine)->memory, ret_error, ret_header,
                           ret_mark);
}

static enum rpcrt_code
store_settled(struct kvs_engine *engine, struct common_error *ret_error,
              struct kvs_mark *ret_mark)
{
    struct kvs_header header;

    return kvs_engine_mark(store_of(engine)->settled, ret_error, &header,
                           ret_mark);
}

static void
store_hurry(struct kvs_engine *engine)
{
    settle(store_of(engine));
}

static const struct kvs_engine_ops store_ops = {
    .name = "simulated",
    .read = store_read,
    .write = store_write,
    .apply = store_make,
    .status = store_status,
    .scan = store_scan,
    .mark = store_mark,
    .stored_mark = store_settled,
    .request_checkpoint = store_hurry,
};

struct sim_store *
sim_store_new(struct sim *sim, unsigned member)
{
    struct sim_store *store = sim_alloc(sizeof(*store));

    store->base.ops = &store_ops;
    store->sim = sim;
    store->member = member;
    store->tail = &store->first;
    store->history = sim_random(sim, 30);
    store->memory = memory_new(store);
    store->settled = memory_new(store);
    store->base.inner = store->memory;
    return store;
}

struct sim_store *
sim_store_copy(const struct sim_store *store)
{
    struct sim_store *copy = sim_store_new(store->sim, store->member);

    kvs_engine_close(copy->settled);
    copy->settled = memory_copy(copy, store->settled);
    sim_store_restart(copy);
    return copy;
}

void
sim_store_free(struct sim_store *store)
{
    if (store != NULL) {
        kvs_engine_close(store->memory);
        kvs_engine_close(store->settled);
        free(store);
    }
}

void
sim_store_crash(struct sim_store *store)
{
    struct kvs_write *write = store->first;

    store->first = NULL;
    store->tail = &store->first;
    store->waiting = false;
    while (write != NULL) {
        struct kvs_write *next = write->next;

        write->failed = true;
        (void)common_error_set(&write->error, RPCRT_UNAVAILABLE, "a crash");
        write->done(write->arg);
        write = next;
    }
}

void
sim_store_restart(struct sim_store *store)
{
    kvs_engine_close(store->memory);
    store->memory = memory_copy(store, store->settled);
    store->base.inner = store->memory;
}
