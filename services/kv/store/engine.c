/*
 * Validates requests, converts their keys to full keys, and passes them to the
 * engine.
 */
#include "kv/store/engine.h"
#include "kv/store/plan.h"

#include <rpcrt/ctx.h>
#include <semaphore.h>
#include <sodium.h>

/* A handler keeps a quarter of its time for the reply, but at most this. */
#define REPLY_MARGIN_MS_MAX 1000

static bool
quota_visit(void *arg, const struct kvs_entry *entry)
{
    bool *has_quotas = arg;

    (void)entry;
    *has_quotas = true;
    return false;
}

void
kvs_engine_detect_quotas(struct kvs_engine *engine)
{
    bool has_quotas = false;
    const struct kvs_scan scan = {.span =
                                      KVS_NAMESPACE_SPAN(KVS_NAMESPACE_QUOTAS),
                                  .keys_only = true,
                                  .visit = quota_visit,
                                  .arg = &has_quotas};
    struct common_error error;
    struct kvs_header header;

    if (kvs_engine_scan(engine, &scan, &error, &header) != RPCRT_OK) {
        has_quotas = true; /* assume quotas if the scan fails */
    }
    atomic_store(&engine->has_quotas, has_quotas);
}

bool
kvs_engine_has_quotas(struct kvs_engine *engine)
{
    return atomic_load(&kvs_engine_innermost(engine)->has_quotas);
}

enum rpcrt_code
kvs_engine_open(const struct kvs_engine_ops *ops,
                const struct kvs_engine_options *options,
                struct common_error *ret_error, struct kvs_engine **ret_engine)
{
    if (options->history > KVS_HISTORY_MAX) {
        return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a history of %llu revisions, the limit is %u",
                                (unsigned long long)options->history,
                                KVS_HISTORY_MAX);
    }
    if (sodium_init() < 0) {
        return common_error_set(ret_error, RPCRT_INTERNAL,
                                "can't get random numbers from the kernel");
    }
    if (ops->open(options, ret_error, ret_engine) != RPCRT_OK) {
        return ret_error->code;
    }
    kvs_engine_detect_quotas(*ret_engine);
    return RPCRT_OK;
}

void
kvs_engine_close(struct kvs_engine *engine)
{
    if (engine != NULL) {
        engine->ops->close(engine);
    }
}

bool
kvs_engine_read(struct kvs_engine *engine, struct kvs_read *read)
{
    read->result = (struct kvs_result){0};
    if (kvs_check_range(&read->range, &read->error) != RPCRT_OK) {
        return true;
    }
    if (!kvs_namespace_span(read->space, &read->memory, &read->range.span)) {
        (void)common_error_no_memory(&read->error);
        return true;
    }
    return engine->ops->read(engine, read);
}

/* Set the kind of a write, and clear the results of any earlier use. */
static void
write_begin(struct kvs_write *write, enum kvs_write_kind kind)
{
    write->kind = kind;
    write->results = NULL;
    write->n_results = 0;
    write->failed = false;
    write->used_reserve = false;
}

bool
kvs_engine_write(struct kvs_engine *engine, const struct kvs_txn *txn,
                 struct kvs_write *write)
{
    write_begin(write, KVS_WRITE_TXN);
    if (kvs_check_txn(txn, &write->error) != RPCRT_OK) {
        return true;
    }
    if (!kvs_namespace_txn(txn, &write->memory, &write->txn)) {
        (void)common_error_no_memory(&write->error);
        return true;
    }
    return engine->ops->write(engine, write);
}

bool
kvs_engine_put(struct kvs_engine *engine, struct kvs_slice space,
               struct kvs_slice key, struct kvs_slice value,
               struct common_error *ret_error, struct kvs_header *ret_header)
{
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX];

    if (engine->ops->put == NULL) {
        return false;
    }
    return kvs_check_put(key, value, ret_error) != RPCRT_OK ||
           engine->ops->put(engine, kvs_namespace_put(space, key, bytes), value,
                            ret_error, ret_header);
}

bool
kvs_engine_get(struct kvs_engine *engine, struct kvs_slice space,
               struct kvs_slice key, const struct kvs_memory *memory,
               struct common_error *ret_error, struct kvs_entry *ret_entry,
               struct kvs_header *ret_header)
{
    const struct kvs_range range = {.span.first = key};
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX];

    if (engine->ops->get == NULL) {
        return false;
    }
    if (kvs_check_range(&range, ret_error) == RPCRT_OK) {
        if (!engine->ops->get(engine, kvs_namespace_put(space, key, bytes),
                              memory, ret_error, ret_entry, ret_header)) {
            return false;
        }
        ret_entry->key = key;
    }
    return true;
}

void
kvs_engine_prefetch(struct kvs_engine *engine, const struct kvs_prefetch *keys,
                    size_t n)
{
    if (engine->ops->prefetch != NULL) {
        engine->ops->prefetch(engine, keys, n);
    }
}

bool
kvs_engine_replicate(struct kvs_engine *engine,
                     const struct kvs_revisions *revisions,
                     struct kvs_write *write)
{
    write_begin(write, KVS_WRITE_REVISIONS);
    write->revisions = revisions;
    return engine->ops->write(engine, write);
}

bool
kvs_engine_forward(struct kvs_engine *engine, struct kvs_write *write)
{
    return engine->ops->write(engine, write);
}

struct kvs_write *
kvs_engine_apply(struct kvs_engine *engine, struct kvs_write *writes)
{
    if (engine->ops->apply != NULL) {
        return engine->ops->apply(engine, writes);
    }
    while (writes != NULL && engine->ops->write(engine, writes)) {
        writes = writes->next;
    }
    return writes;
}

void
kvs_engine_drain(struct kvs_engine *engine)
{
    for (; engine != NULL; engine = engine->inner) {
        atomic_store(&engine->ending, true);
    }
}

bool
kvs_engine_lacks_memory(const struct kvs_engine *engine)
{
    while (engine->inner != NULL) {
        engine = engine->inner;
    }
    return atomic_load(&engine->n_memory_waits) > 0;
}

bool
kvs_engine_lacks_space(const struct kvs_engine *engine)
{
    while (engine->inner != NULL) {
        engine = engine->inner;
    }
    return atomic_load(&engine->lacks_space);
}

enum rpcrt_code
kvs_reply_lost(struct common_error *ret_error)
{
    return common_error_set(
        ret_error, RPCRT_INTERNAL,
        "out of memory for the reply: the change may have been made");
}

enum rpcrt_code
kvs_fail(struct common_error *ret_error, enum rpcrt_code code, const char *why,
         enum kvs_effect effect)
{
    static const char *const endings[] = {
        [KVS_UNCHANGED] = "nothing was changed",
        [KVS_UNKNOWN] = "the change may be made or not",
        [KVS_UNREAD] = "nothing was read"};

    (void)common_error_set(ret_error, code, "%.224s: %s", why, endings[effect]);
    ret_error->is_unchanged = effect == KVS_UNCHANGED;
    return code;
}

bool
kvs_request_is_cancelled(struct kvs_request *request, enum kvs_effect effect)
{
    bool cancelled =
        request->caller != NULL && rpcrt_ctx_cancelled(request->caller);

    if (cancelled) {
        (void)kvs_fail(&request->error, RPCRT_CANCELLED,
                       "the client has stopped waiting", effect);
    }
    return cancelled;
}

uint32_t
kvs_wait_ms(const struct rpcrt_ctx *caller, uint32_t limit_ms)
{
    int64_t left_ms = caller == NULL ? -1 : rpcrt_ctx_time_left_ms(caller);
    int64_t margin_ms =
        left_ms / 4 < REPLY_MARGIN_MS_MAX ? left_ms / 4 : REPLY_MARGIN_MS_MAX;

    if (left_ms < 0 || left_ms - margin_ms > limit_ms) {
        return limit_ms;
    }
    /* Avoid 0, which a call takes for no limit. */
    return left_ms == 0 ? 1 : (uint32_t)(left_ms - margin_ms);
}

void *
kvs_hook_install(struct kvs_request *request, size_t size,
                 void (*on_done)(void *hook))
{
    struct kvs_hook *hook = request->memory.alloc(request->memory.arg, size);

    if (hook == NULL) {
        (void)common_error_no_memory(&request->error);
        return NULL;
    }
    *hook = (struct kvs_hook){request, request->done, request->arg};
    request->done = on_done;
    request->arg = hook;
    return hook;
}

void
kvs_hook_remove(const struct kvs_hook *hook)
{
    hook->request->done = hook->done;
    hook->request->arg = hook->arg;
}

/* -- synchronous requests -------------------------------------------------- */

static void
post(void *semaphore)
{
    (void)sem_post(semaphore);
}

static void
wait_begin(struct kvs_request *request, sem_t *semaphore)
{
    (void)sem_init(semaphore, 0, 0);
    request->done = post;
    request->arg = semaphore;
}

/* Wait for a request unless it is already `done`, and return its status. The
 * semaphore is a parameter because an engine may have replaced `request->arg`:
 * see struct kvs_hook. */
static enum rpcrt_code
wait_end(struct kvs_request *request, sem_t *semaphore, bool done)
{
    while (!done && sem_wait(semaphore) != 0) {
    }
    (void)sem_destroy(semaphore);
    request->arg = NULL; /* don't point to the dead semaphore */
    return request->error.code;
}

enum rpcrt_code
kvs_engine_read_wait(struct kvs_engine *engine, struct kvs_read *read)
{
    sem_t semaphore;

    wait_begin(&read->request, &semaphore);
    return wait_end(&read->request, &semaphore, kvs_engine_read(engine, read));
}

enum rpcrt_code
kvs_engine_confirm(struct kvs_engine *engine, struct rpcrt_ctx *caller,
                   struct kvs_slice space, struct common_error *ret_error)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_read read = {
        .caller = caller,
        .space = space,
        .range = {.span.first = kvs_slice_text("0"), .keys_only = true},
        .memory = kvs_pool_memory(&pool)};
    enum rpcrt_code code = kvs_engine_read_wait(engine, &read);

    *ret_error = read.error;
    kvs_pool_reset(&pool);
    return code;
}

enum rpcrt_code
kvs_engine_write_wait(struct kvs_engine *engine, const struct kvs_txn *txn,
                      struct kvs_write *write)
{
    sem_t semaphore;

    wait_begin(&write->request, &semaphore);
    return wait_end(&write->request, &semaphore,
                    kvs_engine_write(engine, txn, write));
}

/* Submit an internal write, which needs no validation, wait, and return its
 * status. `ret_header` may be NULL. */
static enum rpcrt_code
internal_write_wait(struct kvs_engine *engine, struct kvs_write *write,
                    struct common_error *ret_error,
                    struct kvs_header *ret_header)
{
    sem_t semaphore;

    wait_begin(&write->request, &semaphore);
    if (wait_end(&write->request, &semaphore,
                 engine->ops->write(engine, write)) != RPCRT_OK) {
        *ret_error = write->error;
        return write->error.code;
    }
    if (ret_header != NULL) {
        *ret_header = write->header;
    }
    return RPCRT_OK;
}

enum rpcrt_code
kvs_engine_replicate_wait(struct kvs_engine *engine,
                          const struct kvs_revisions *revisions,
                          struct common_error *ret_error,
                          struct kvs_header *ret_header)
{
    struct kvs_write write = {.kind = KVS_WRITE_REVISIONS,
                              .revisions = revisions};

    return internal_write_wait(engine, &write, ret_error, ret_header);
}

enum rpcrt_code
kvs_engine_replace(struct kvs_engine *engine,
                   const struct kvs_snapshot_step *step,
                   struct common_error *ret_error)
{
    struct kvs_write write = {.kind = KVS_WRITE_SNAPSHOT,
                              .step = step,
                              .mark = step->mark,
                              .part = step->part};

    return internal_write_wait(engine, &write, ret_error, NULL);
}

enum rpcrt_code
kvs_engine_compact(struct kvs_engine *engine, uint64_t revision,
                   struct common_error *ret_error,
                   struct kvs_header *ret_header)
{
    struct kvs_write write = {.kind = KVS_WRITE_COMPACTION,
                              .compaction.revision = revision};

    return internal_write_wait(engine, &write, ret_error, ret_header);
}

enum rpcrt_code
kvs_engine_set_mark(struct kvs_engine *engine, struct kvs_slice mark,
                    uint32_t part, struct common_error *ret_error)
{
    struct kvs_write write = {
        .kind = KVS_WRITE_MARK, .mark = mark, .part = part};

    return internal_write_wait(engine, &write, ret_error, NULL);
}

static void
barrier_wait(struct kvs_engine *engine, enum kvs_write_kind kind)
{
    struct kvs_write write = {.kind = kind};
    struct common_error error;

    (void)internal_write_wait(engine, &write, &error, NULL);
}

void
kvs_engine_flush(struct kvs_engine *engine)
{
    barrier_wait(engine, KVS_WRITE_FLUSH);
}

void
kvs_engine_checkpoint(struct kvs_engine *engine)
{
    barrier_wait(engine, KVS_WRITE_CHECKPOINT);
}

enum rpcrt_code
kvs_engine_status(struct kvs_engine *engine, struct common_error *ret_error,
                  struct kvs_status *ret_status)
{
    return kvs_engine_status_for(engine, NULL, ret_error, ret_status);
}

enum rpcrt_code
kvs_engine_status_for(struct kvs_engine *engine, struct rpcrt_ctx *caller,
                      struct common_error *ret_error,
                      struct kvs_status *ret_status)
{
    enum rpcrt_code code;

    while (engine->ops->status == NULL) {
        engine = engine->inner;
    }
    code = engine->ops->status(engine, caller, ret_error, ret_status);
    /* A wrapping engine may already have reported the name of its inner
     * engine. */
    if (code == RPCRT_OK && ret_status->engine == NULL) {
        ret_status->engine = engine->ops->name;
    }
    return code;
}

enum rpcrt_code
kvs_engine_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
                struct common_error *ret_error, struct kvs_header *ret_header)
{
    while (engine->ops->scan == NULL) {
        engine = engine->inner;
    }
    return engine->ops->scan(engine, scan, ret_error, ret_header);
}

enum rpcrt_code
kvs_engine_log(struct kvs_engine *engine, struct kvs_log *log,
               struct common_error *ret_error, struct kvs_header *ret_header)
{
    while (engine->ops->log == NULL) {
        engine = engine->inner;
    }
    log->upto = log->after;
    return engine->ops->log(engine, log, ret_error, ret_header);
}

enum rpcrt_code
kvs_engine_latest(struct kvs_engine *engine, struct common_error *ret_error,
                  struct kvs_header *ret_header)
{
    struct kvs_log never = {.after = UINT64_MAX};
    enum rpcrt_code code =
        kvs_engine_log(engine, &never, ret_error, ret_header);

    return code == RPCRT_OUT_OF_RANGE ? RPCRT_OK : code;
}

enum rpcrt_code
kvs_engine_audit(struct kvs_engine *engine, struct kvs_audit *audit,
                 struct common_error *ret_error)
{
    while (engine->ops->audit == NULL) {
        engine = engine->inner;
    }
    return engine->ops->audit(engine, audit, ret_error);
}

enum rpcrt_code
kvs_engine_mark(struct kvs_engine *engine, struct common_error *ret_error,
                struct kvs_header *ret_header, struct kvs_mark *ret_mark)
{
    return engine->ops->mark(engine, ret_error, ret_header, ret_mark);
}

enum rpcrt_code
kvs_engine_stored_mark(struct kvs_engine *engine,
                       struct common_error *ret_error,
                       struct kvs_mark *ret_mark)
{
    struct kvs_header header;

    return engine->ops->stored_mark != NULL
               ? engine->ops->stored_mark(engine, ret_error, ret_mark)
               : kvs_engine_mark(engine, ret_error, &header, ret_mark);
}

void
kvs_engine_request_checkpoint(struct kvs_engine *engine)
{
    if (engine->ops->request_checkpoint != NULL) {
        engine->ops->request_checkpoint(engine);
    }
}

void
kvs_engine_on_change(struct kvs_engine *engine, kvs_changed_fn *fn, void *arg)
{
    engine->changed = fn;
    engine->changed_arg = arg;
}
