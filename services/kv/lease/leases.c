/*
 * Keeps all leases of a store in a table, and runs the thread that ends them.
 * Each lease ends with one or more writes of its own, which delete its keys and
 * then its record. Several leases end at once. [locked] means that the caller
 * holds `monitor`.
 *
 *              written         expired or revoked          deleted
 *    CREATING ---------> ALIVE ------------------> ENDING ---------> freed
 *        |                                           ^                 ^
 *        +--- the result of the write is unknown ----+                 |
 *        +--- the write is rejected -----------------------------------+
 *
 * Stopping the timers frees leases in any state. But a lease that is in the
 * table and not in its queue is being written. It stays in the table until that
 * write completes, even if the timers stop or restart.
 */
#include "kv/lease/leases.h"
#include "common/monitor.h"
#include "common/ids.h"
#include "kv/lease/table.h"
#include "core/lock.h"

#include <sodium.h>
#include <stdlib.h>

/* The longest single wait. The clock for waits stops while the machine is
 * suspended, but the lease clock doesn't. */
#define WAIT_MS_MAX 1000u
/* The most leases to end at once. Each has its own write, and an engine with a
 * disk commits them together. */
#define ENDINGS_MAX 64u
/* The delay before a failed read or write is retried. */
#define RETRY_MS 500

enum kvs_leases_phase {
    KVS_LEASES_STOPPED,
    KVS_LEASES_UNREAD, /* started, but reading the store has failed */
    KVS_LEASES_RUNNING
};

/* A write that ends a lease, or deletes some of its keys. */
struct kvs_lease_ending {
    struct kvs_leases *leases;
    struct kvs_lease *lease;
    struct kvs_pool pool;
    struct kvs_write write;
};

struct kvs_leases {
    struct kvs_engine *engine;
    kvs_clock_fn *clock;
    pthread_t thread;
    bool has_thread;
    /* the thread's current writes */
    struct kvs_lease_ending endings[ENDINGS_MAX];

    struct common_monitor
        monitor; /* Guards the fields below. The thread waits on it. */
    struct kvs_lease_table table;
    size_t n_endings; /* endings whose writes are in progress */
    struct kvs_list keepers;
    enum kvs_leases_phase phase;
    struct common_error last_error; /* the store's last error */
    int64_t retry_ms;               /* no write or reread before this time */
    bool closing;
};

/* -- checks and lookups ---------------------------------------------------- */

static enum rpcrt_code
fail_stopped(struct common_error *ret_error)
{
    return common_error_set(ret_error, RPCRT_UNAVAILABLE,
                            "this server isn't tracking leases at the moment");
}

/* Return true if `code` means that the store is failing: the write may have
 * been applied, or may still be, and other writes would fail too. */
static bool
is_store_failure(enum rpcrt_code code)
{
    return code == RPCRT_UNAVAILABLE || code == RPCRT_INTERNAL;
}

/* Return OK if the timers are running, and otherwise the reason why not.
 * [locked] */
static enum rpcrt_code
check_running(const struct kvs_leases *leases, struct common_error *ret_error)
{
    RPCRT__HOLDS(&leases->monitor.lock);
    if (leases->phase == KVS_LEASES_STOPPED) {
        return fail_stopped(ret_error);
    }
    if (leases->phase == KVS_LEASES_UNREAD) {
        *ret_error = leases->last_error;
        return ret_error->code;
    }
    return RPCRT_OK;
}

/* Return the lease `id` if it is in `space` and is alive or ending, or NULL.
 * [locked] */
static struct kvs_lease *
lease_find(const struct kvs_leases *leases, struct kvs_slice space, uint64_t id)
{
    struct kvs_lease *lease = kvs_lease_table_find(&leases->table, id);
    struct kvs_slice owner;

    RPCRT__HOLDS(&leases->monitor.lock);
    if (lease == NULL || lease->phase == KVS_LEASE_CREATING) {
        return NULL;
    }
    owner = (struct kvs_slice){lease->space, lease->space_size};
    return kvs_slice_equal(owner, space) ? lease : NULL;
}

/* -- pending revoke requests ----------------------------------------------- */

/* Set the result of a lease's revoke requests, and move them to `list`.
 * [locked] */
static void
revokers_take(struct kvs_lease *lease, const struct common_error *error,
              const struct kvs_header *header, struct kvs_lease_request **list)
{
    while (lease->revokers != NULL) {
        struct kvs_lease_request *request = lease->revokers;

        lease->revokers = request->next;
        request->error = *error;
        request->header = *header;
        request->deleted = lease->deleted;
        request->next = *list;
        *list = request;
    }
}

/* Run the callbacks of finished revoke requests. The caller must not hold
 * `monitor`. */
static void
revokers_finish(struct kvs_lease_request *list)
{
    while (list != NULL) {
        struct kvs_lease_request *next = list->next;

        list->done(list->arg);
        list = next;
    }
}

/* -- ending leases --------------------------------------------------------- */

/* Account for a finished write, and return true if the lease needs another one
 * at once. */
static bool
ending_continues(struct kvs_lease *lease, const struct kvs_write *write)
{
    if (write->error.code == RPCRT_OK) {
        lease->deleted += write->results[0].deleted;
        return write->results[0].more;
    }
    /* A full store may still accept deletions in smaller steps. */
    if (write->error.code == RPCRT_RESOURCE_EXHAUSTED && lease->step_max > 1) {
        lease->step_max /= 2;
        return true;
    }
    return false;
}

/* Handle the result of a write: remove the lease, or queue it again. Finished
 * revoke requests go to `done`. [locked] */
static void
ending_settle(struct kvs_leases *leases, const struct kvs_lease_ending *ending,
              struct kvs_lease_request **done)
{
    struct kvs_lease *lease = ending->lease;
    const struct kvs_write *write = &ending->write;
    enum rpcrt_code code = write->error.code;

    RPCRT__HOLDS(&leases->monitor.lock);
    if (ending_continues(lease, write)) {
        kvs_lease_table_end_at(&leases->table, lease, 0);
        return;
    }
    revokers_take(lease, &write->error, &write->header, done);
    if (code == RPCRT_OK || code == RPCRT_NOT_FOUND) {
        kvs_lease_table_remove(&leases->table, lease);
        return;
    }
    kvs_lease_table_end_at(&leases->table, lease, leases->clock() + RETRY_MS);
    if (is_store_failure(code)) {
        leases->last_error = write->error;
        leases->retry_ms = leases->clock() + RETRY_MS;
    }
}

/* Remove all leases that are not being written. Their revoke requests fail, and
 * go to `list` for revokers_finish(). [locked] */
static void
leases_forget(struct kvs_leases *leases, struct kvs_lease_request **list)
{
    const struct kvs_header header = {.revision = 0};
    struct common_error error;
    struct kvs_lease *lease;

    RPCRT__HOLDS(&leases->monitor.lock);
    (void)fail_stopped(&error);
    while ((lease = kvs_lease_table_take(&leases->table, INT64_MAX)) != NULL) {
        revokers_take(lease, &error, &header, list);
        kvs_lease_table_remove(&leases->table, lease);
    }
}

static void
ending_written(void *arg)
{
    struct kvs_lease_ending *ending = arg;
    struct kvs_leases *leases = ending->leases;
    struct kvs_lease_request *done = NULL;

    common_monitor_lock(&leases->monitor);
    ending_settle(leases, ending, &done);
    kvs_pool_reset(&ending->pool);
    if (leases->phase == KVS_LEASES_STOPPED) {
        leases_forget(leases, &done);
    }
    common_monitor_unlock(&leases->monitor);
    revokers_finish(done);
    common_monitor_lock(&leases->monitor);
    leases->n_endings--;
    common_monitor_signal(&leases->monitor);
    common_monitor_unlock(&leases->monitor);
}

static void
ending_begin(struct kvs_leases *leases, struct kvs_lease_ending *ending)
{
    const struct kvs_lease *lease = ending->lease;
    const struct kvs_op revoke = {.kind = KVS_OP_REVOKE,
                                  .range.limit = lease->step_max,
                                  .lease = lease->id};
    const struct kvs_txn txn = {.space = {lease->space, lease->space_size},
                                .then = {&revoke, 1}};

    ending->leases = leases;
    ending->write = (struct kvs_write){.memory = kvs_pool_memory(&ending->pool),
                                       .done = ending_written,
                                       .arg = ending};
    if (kvs_engine_write(leases->engine, &txn, &ending->write)) {
        ending_written(ending);
    }
}

/* Move expired leases from the queue to `endings`, and return how many.
 * [locked] */
static size_t
endings_take(struct kvs_leases *leases)
{
    int64_t now_ms = leases->clock();
    size_t n = 0;

    RPCRT__HOLDS(&leases->monitor.lock);
    if (leases->phase != KVS_LEASES_RUNNING || now_ms < leases->retry_ms ||
        leases->closing) {
        return 0;
    }
    while (n < ENDINGS_MAX) {
        struct kvs_lease *lease = kvs_lease_table_take(&leases->table, now_ms);

        if (lease == NULL) {
            break;
        }
        lease->phase = KVS_LEASE_ENDING;
        leases->endings[n++].lease = lease;
    }
    return n;
}

/* End a batch of expired leases, and wait for the writes. Returns false if none
 * can be ended now. */
static bool
end_some(struct kvs_leases *leases)
{
    size_t n;
    size_t i;

    common_monitor_lock(&leases->monitor);
    n = endings_take(leases);
    leases->n_endings = n;
    common_monitor_unlock(&leases->monitor);
    for (i = 0; i < n; i++) {
        ending_begin(leases, &leases->endings[i]);
    }
    common_monitor_lock(&leases->monitor);
    while (leases->n_endings > 0) {
        (void)common_monitor_wait(&leases->monitor, WAIT_MS_MAX);
    }
    common_monitor_unlock(&leases->monitor);
    return n > 0;
}

/* -- starting and stopping ------------------------------------------------- */

/* Start or restart the timer of a lease from the store. Returns false if out of
 * memory. [locked] */
static bool
read_visit(void *arg, const struct kvs_entry *entry)
{
    struct kvs_leases *leases = arg;
    struct kvs_lease_record record;
    struct kvs_lease *lease;

    if (!kvs_lease_record_read(entry, &record)) {
        return true;
    }
    lease = kvs_lease_table_find(&leases->table, record.id);
    if (lease == NULL) {
        lease = kvs_lease_table_add(&leases->table, record.id, record.ttl_ms,
                                    record.space);
        if (lease == NULL) {
            (void)common_error_no_memory(&leases->last_error);
            return false;
        }
        lease->phase = KVS_LEASE_ALIVE;
    }
    if (lease->phase == KVS_LEASE_ALIVE) {
        kvs_lease_table_end_at(&leases->table, lease,
                               leases->clock() + record.ttl_ms);
    }
    return true;
}

/* Read all leases from the store, and start their timers. The lock is held
 * throughout, or a lease that ends just after it was read would seem alive.
 * [locked] */
static void
read_all(struct kvs_leases *leases)
{
    struct common_error error;

    RPCRT__HOLDS(&leases->monitor.lock);
    leases->last_error.code = RPCRT_OK;
    if (kvs_lease_keys_each(leases->engine, read_visit, leases, &error) !=
        RPCRT_OK) {
        leases->last_error = error;
    }
    if (leases->last_error.code == RPCRT_OK) {
        leases->phase = KVS_LEASES_RUNNING;
        leases->retry_ms = 0;
    } else {
        leases->phase = KVS_LEASES_UNREAD;
        leases->retry_ms = leases->clock() + RETRY_MS;
    }
}

void
kvs_leases_start(struct kvs_leases *leases)
{
    common_monitor_lock(&leases->monitor);
    read_all(leases);
    common_monitor_signal(&leases->monitor);
    common_monitor_unlock(&leases->monitor);
}

void
kvs_leases_stop(struct kvs_leases *leases)
{
    struct kvs_lease_request *done = NULL;

    common_monitor_lock(&leases->monitor);
    leases->phase = KVS_LEASES_STOPPED;
    leases_forget(leases, &done);
    KVS_LIST_EACH(struct kvs_lease_keeper, keeper, node, &leases->keepers)
    {
        keeper->stopped(keeper->arg);
    }
    common_monitor_unlock(&leases->monitor);
    revokers_finish(done);
}

void
kvs_leases_work(struct kvs_leases *leases)
{
    common_monitor_lock(&leases->monitor);
    if (leases->phase == KVS_LEASES_UNREAD &&
        leases->clock() >= leases->retry_ms) {
        read_all(leases);
    }
    common_monitor_unlock(&leases->monitor);
    while (end_some(leases)) {
    }
}

/* -- granting a lease ------------------------------------------------------ */

/* [locked] */
static enum rpcrt_code
lease_new(struct kvs_leases *leases, struct kvs_lease_request *request)
{
    RPCRT__HOLDS(&leases->monitor.lock);
    if (check_running(leases, &request->error) != RPCRT_OK) {
        return request->error.code;
    }
    /* Reject grants while the store is failing: a failed write may still be
     * applied, and would have to be undone. */
    if (leases->clock() < leases->retry_ms) {
        request->error = leases->last_error;
        return request->error.code;
    }
    do {
        randombytes_buf(&request->id, sizeof(request->id));
        request->id >>= 1;
    } while (request->id == 0 ||
             kvs_lease_table_find(&leases->table, request->id) != NULL);
    request->lease = kvs_lease_table_add(&leases->table, request->id,
                                         request->ttl_ms, request->space);
    return request->lease == NULL ? common_error_no_memory(&request->error)
                                  : RPCRT_OK;
}

/* Handle the result of a grant's write. Unless the timers have stopped, start
 * the lease's timer on success, and end the lease if it is unknown whether it
 * was written. */
static void
grant_settle(struct kvs_lease_request *request)
{
    struct kvs_leases *leases = request->leases;
    struct kvs_lease *lease = request->lease;
    enum rpcrt_code code = request->write.error.code;

    request->error = request->write.error;
    request->header = request->write.header;
    common_monitor_lock(&leases->monitor);
    if (leases->phase == KVS_LEASES_STOPPED ||
        (code != RPCRT_OK && code != RPCRT_CANCELLED &&
         code != RPCRT_DEADLINE_EXCEEDED && !is_store_failure(code))) {
        kvs_lease_table_remove(&leases->table, lease);
    } else {
        bool made = code == RPCRT_OK;

        lease->phase = made ? KVS_LEASE_ALIVE : KVS_LEASE_ENDING;
        kvs_lease_table_end_at(&leases->table, lease,
                               made ? leases->clock() + lease->ttl_ms : 0);
        if (lease->index == 0) {
            common_monitor_signal(&leases->monitor);
        }
    }
    common_monitor_unlock(&leases->monitor);
}

static void
grant_written(void *arg)
{
    struct kvs_lease_request *request = arg;

    grant_settle(request);
    request->done(request->arg);
}

bool
kvs_leases_grant(struct kvs_leases *leases, struct kvs_lease_request *request)
{
    struct kvs_write *write = &request->write;
    enum rpcrt_code code;

    if (kvs_lease_check(request->ttl_ms, &request->error) != RPCRT_OK) {
        return true;
    }
    common_monitor_lock(&leases->monitor);
    code = lease_new(leases, request);
    common_monitor_unlock(&leases->monitor);
    if (code != RPCRT_OK) {
        return true;
    }
    request->leases = leases;
    kvs_lease_txn_init(&request->txn,
                       &(struct kvs_lease_record){request->id, request->ttl_ms,
                                                  request->space});
    write->memory = request->memory;
    write->caller = request->caller;
    write->done = grant_written;
    write->arg = request;
    if (!kvs_engine_write(leases->engine, &request->txn.txn, write)) {
        return false;
    }
    grant_settle(request);
    return true;
}

/* -- renewing and reading a lease ------------------------------------------ */

enum rpcrt_code
kvs_leases_join(struct kvs_leases *leases, struct kvs_lease_keeper *keeper,
                struct common_error *ret_error)
{
    enum rpcrt_code code;

    common_monitor_lock(&leases->monitor);
    code = check_running(leases, ret_error);
    if (code == RPCRT_OK) {
        kvs_list_append(&leases->keepers, &keeper->node);
    }
    common_monitor_unlock(&leases->monitor);
    return code;
}

void
kvs_leases_leave(struct kvs_leases *leases, struct kvs_lease_keeper *keeper)
{
    common_monitor_lock(&leases->monitor);
    kvs_list_remove(&keeper->node);
    common_monitor_unlock(&leases->monitor);
}

enum rpcrt_code
kvs_leases_renew(struct kvs_leases *leases, struct kvs_slice space, uint64_t id,
                 struct common_error *ret_error, uint32_t *ret_ttl_ms)
{
    enum rpcrt_code code;

    common_monitor_lock(&leases->monitor);
    code = check_running(leases, ret_error);
    if (code == RPCRT_OK) {
        struct kvs_lease *lease = lease_find(leases, space, id);
        bool alive = lease != NULL && lease->phase == KVS_LEASE_ALIVE;

        if (alive) {
            lease->end_ms = leases->clock() + lease->ttl_ms;
        }
        *ret_ttl_ms = alive ? lease->ttl_ms : 0;
    }
    common_monitor_unlock(&leases->monitor);
    return code;
}

static enum rpcrt_code
times_get(struct kvs_leases *leases, struct kvs_slice space, uint64_t id,
          struct common_error *ret_error, struct kvs_lease_state *ret_state)
{
    enum rpcrt_code code;

    common_monitor_lock(&leases->monitor);
    code = check_running(leases, ret_error);
    if (code == RPCRT_OK) {
        const struct kvs_lease *lease = lease_find(leases, space, id);

        if (lease == NULL || lease->phase != KVS_LEASE_ALIVE) {
            code = kvs_lease_not_found(id, ret_error);
        } else {
            int64_t left_ms = lease->end_ms - leases->clock();

            ret_state->ttl_ms = lease->ttl_ms;
            ret_state->left_ms = left_ms < 0 ? 0 : (uint32_t)left_ms;
        }
    }
    common_monitor_unlock(&leases->monitor);
    return code;
}

enum rpcrt_code
kvs_leases_get(struct kvs_leases *leases, struct kvs_slice space, uint64_t id,
               struct common_error *ret_error,
               struct kvs_lease_state *ret_state)
{
    enum rpcrt_code code = times_get(leases, space, id, ret_error, ret_state);

    if (code == RPCRT_OK) {
        code = kvs_lease_keys_count(leases->engine, id, ret_error,
                                    &ret_state->header, &ret_state->n_keys);
    }
    /* Check the lease again, because the count is wrong if it ended in the
     * meantime. */
    return code == RPCRT_OK ? times_get(leases, space, id, ret_error, ret_state)
                            : code;
}

/* -- revoking a lease ------------------------------------------------------ */

bool
kvs_leases_revoke(struct kvs_leases *leases, struct kvs_lease_request *request)
{
    enum rpcrt_code code;

    common_monitor_lock(&leases->monitor);
    code = check_running(leases, &request->error);
    if (code == RPCRT_OK) {
        struct kvs_lease *lease =
            lease_find(leases, request->space, request->id);

        if (lease == NULL) {
            code = kvs_lease_not_found(request->id, &request->error);
        } else {
            request->next = lease->revokers;
            lease->revokers = request;
            if (lease->phase == KVS_LEASE_ALIVE) {
                lease->phase = KVS_LEASE_ENDING;
                kvs_lease_table_end_at(&leases->table, lease, 0);
                common_monitor_signal(&leases->monitor);
            }
        }
    }
    common_monitor_unlock(&leases->monitor);
    return code != RPCRT_OK;
}

uint64_t
kvs_leases_count(struct kvs_leases *leases)
{
    /* Take no lock, because read_all() holds it while it waits for the disk. */
    return atomic_load(&leases->table.n_queued);
}

/* -- the thread ------------------------------------------------------------ */

/* Return the time until the thread's next task. [locked] */
static int64_t
idle_ms(const struct kvs_leases *leases)
{
    int64_t next_ms = 0;

    RPCRT__HOLDS(&leases->monitor.lock);
    if (leases->phase == KVS_LEASES_STOPPED) {
        return INT64_MAX;
    }
    if (leases->phase == KVS_LEASES_RUNNING) {
        next_ms = kvs_lease_table_next_ms(&leases->table);
    }
    if (next_ms < leases->retry_ms) {
        next_ms = leases->retry_ms;
    }
    return next_ms - leases->clock();
}

static void *
thread_main(void *arg)
{
    struct kvs_leases *leases = arg;

    common_monitor_lock(&leases->monitor);
    while (!leases->closing) {
        int64_t wait_ms = idle_ms(leases);

        if (wait_ms > 0) {
            (void)common_monitor_wait(
                &leases->monitor,
                wait_ms > WAIT_MS_MAX ? WAIT_MS_MAX : (uint32_t)wait_ms);
        } else {
            common_monitor_unlock(&leases->monitor);
            kvs_leases_work(leases);
            common_monitor_lock(&leases->monitor);
        }
    }
    common_monitor_unlock(&leases->monitor);
    return NULL;
}

enum rpcrt_code
kvs_leases_new(struct kvs_engine *engine, kvs_clock_fn *clock,
               struct common_error *ret_error, struct kvs_leases **ret_leases)
{
    struct kvs_leases *leases = calloc(1, sizeof(*leases));

    if (leases == NULL || !common_monitor_init(&leases->monitor)) {
        free(leases);
        return common_error_no_memory(ret_error);
    }
    if (!kvs_lease_table_init(&leases->table)) {
        kvs_leases_free(leases);
        return common_error_no_memory(ret_error);
    }
    leases->engine = engine;
    leases->clock = clock != NULL ? clock : common_monotonic_ms;
    kvs_list_init(&leases->keepers);
    if (clock == NULL &&
        kvs_thread_start("a thread", thread_main, leases, ret_error,
                         &leases->thread) != RPCRT_OK) {
        kvs_leases_free(leases);
        return ret_error->code;
    }
    leases->has_thread = clock == NULL;
    *ret_leases = leases;
    return RPCRT_OK;
}

void
kvs_leases_free(struct kvs_leases *leases)
{
    if (leases == NULL) {
        return;
    }
    if (leases->has_thread) {
        common_monitor_lock(&leases->monitor);
        leases->closing = true;
        common_monitor_signal(&leases->monitor);
        common_monitor_unlock(&leases->monitor);
        (void)pthread_join(leases->thread, NULL);
    }
    kvs_lease_table_fini(&leases->table);
    common_monitor_fini(&leases->monitor);
    free(leases);
}
