/*
 * The Lease service on top of etcd's leases. etcd times them in whole seconds,
 * and deletes their keys. A lease's namespace and its time to live in
 * milliseconds are in a lease record (see model.h), which is itself a key
 * attached to the lease.
 */
#include "kv/api/kv.h"
#include "kv/convert/replies.h"
#include "kv/etcd/inner.h"
#include "kv/lease/keys.h"

#include <sodium.h>

#define SECOND_MS 1000u

/* The state of a Lease call, with the call to etcd that serves it. */
struct lease_task {
    const struct kvs_service *service;
    struct rpcrt_ctx *ctx;
    struct kvs_etcd *etcd;
    struct kvs_slice space;
    struct rpcrt_call *call;
    struct common_error error;
    struct kvs_header header;
};

static enum rpcrt_code
lease_task_begin(const struct kvs_service *service, struct rpcrt_ctx *ctx,
                 enum kvs_right right, struct lease_task *ret_task)
{
    struct lease_task task = {
        .service = service, .ctx = ctx, .etcd = kvs_etcd_of(service->engine)};
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, right, &task.space);

    if (code != RPCRT_OK) {
        return code;
    }
    task.call = etcd_call_new(task.etcd, ETCD_TIMEOUT_MS);
    if (task.call == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    rpcrt_call_set_parent(task.call, ctx);
    *ret_task = task;
    return RPCRT_OK;
}

/* Free the call to etcd, and set the reply's header or fail with the task's
 * error. Returns the status. */
static enum rpcrt_code
lease_task_end(struct lease_task *task, Kv__V1__Header **ret_header)
{
    rpcrt_call_free(task->call);
    return kvs_message_header_or_error(task->ctx, &task->error, &task->header,
                                       ret_header);
}

/* Read a lease's time to live from its record. `*ret_ttl_ms` is 0 if the lease
 * has ended or belongs to another namespace. Sets the task's header. */
static enum rpcrt_code
ttl_read(struct lease_task *task, uint64_t id, uint32_t *ret_ttl_ms)
{
    uint8_t bytes[KVS_LEASE_ID_SIZE];
    /* A temporary pool is used because the call's memory would keep growing
     * during a long KeepAlive stream. */
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_read read = {.space = kvs_slice_text(KVS_NAMESPACE_LEASES),
                            .range.span.first = {bytes, sizeof(bytes)},
                            .memory = kvs_pool_memory(&pool),
                            .caller = task->ctx};

    kvs_put_u64(bytes, id);
    *ret_ttl_ms = 0;
    (void)kvs_engine_read_wait(&task->etcd->base, &read);
    task->error = read.error;
    task->header = read.header;
    if (read.error.code == RPCRT_OK && read.result.n_entries == 1 &&
        etcd_lease_is_of(read.result.entries->value, task->space)) {
        *ret_ttl_ms = (uint32_t)kvs_get_u64(read.result.entries->value.data);
    }
    kvs_pool_reset(&pool);
    return task->error.code;
}

/* Check a member's report that a lease has ended, because it may come from a
 * deposed leader. Returns OK if the lease's record is gone, UNAVAILABLE if it is
 * not, or the error of the read. */
static enum rpcrt_code
end_confirm(struct lease_task *task, uint64_t id)
{
    uint32_t ttl_ms;

    if (ttl_read(task, id, &ttl_ms) != RPCRT_OK || ttl_ms == 0) {
        return task->error.code;
    }
    return common_error_set(
        &task->error, RPCRT_UNAVAILABLE,
        "%.100s reports the end of lease %llu, but etcd still has its keys",
        rpcrt_call_peer(task->call), (unsigned long long)id);
}

/* Read a lease's time to live, and fetch its state from etcd. Returns OK,
 * NOT_FOUND if the caller's namespace has no such lease, or the error of a call
 * to etcd. The task keeps the read's header, because the state comes with one
 * member's own revision. */
static enum rpcrt_code
lease_read(struct lease_task *task, uint64_t id, uint32_t *ret_ttl_ms,
           const Etcdserverpb__LeaseTimeToLiveResponse **ret_reply)
{
    Etcdserverpb__LeaseTimeToLiveRequest request =
        ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;

    if (ttl_read(task, id, ret_ttl_ms) != RPCRT_OK) {
        return task->error.code;
    }
    if (*ret_ttl_ms == 0) {
        return kvs_lease_not_found(id, &task->error);
    }
    request.id = (int64_t)id;
    request.keys = true;
    if (etcd_lease_lease_time_to_live(task->call, &request, ret_reply) !=
        RPCRT_OK) {
        return etcd_fail(task->call, false, &task->error);
    }
    if ((*ret_reply)->ttl < 0 && end_confirm(task, id) == RPCRT_OK) {
        return kvs_lease_not_found(id, &task->error);
    }
    return task->error.code;
}

/* Return the number of keys attached to a lease, not counting the lease
 * record. */
static uint64_t
keys_of(const Etcdserverpb__LeaseTimeToLiveResponse *reply)
{
    return reply->n_keys == 0 ? 0 : reply->n_keys - 1;
}

/* -- handlers -------------------------------------------------------------- */

/* Write the record of a new lease. If the write fails, the unused lease expires
 * by itself. */
static enum rpcrt_code
lease_record_write(struct lease_task *task, uint64_t id, uint32_t ttl_ms)
{
    const struct kvs_lease_record record = {
        .id = id, .ttl_ms = ttl_ms, .space = task->space};
    struct kvs_write write = {.memory = kvs_message_memory(task->ctx),
                              .caller = task->ctx};
    struct kvs_lease_txn record_txn;

    kvs_lease_txn_init(&record_txn, &record);
    record_txn.op.lease = id;
    (void)kvs_engine_write_wait(&task->etcd->base, &record_txn.txn, &write);
    task->error = write.error;
    task->header = write.header;
    return task->error.code;
}

static enum rpcrt_code
grant(void *self, struct rpcrt_ctx *ctx,
      const Kv__V1__LeaseGrantRequest *request, Kv__V1__LeaseGrantReply *reply)
{
    Etcdserverpb__LeaseGrantRequest etcd_request =
        ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    const Etcdserverpb__LeaseGrantResponse *granted;
    struct lease_task task;
    enum rpcrt_code code = lease_task_begin(self, ctx, KVS_MAY_CHANGE, &task);
    uint64_t id;

    if (code != RPCRT_OK) {
        return code;
    }
    randombytes_buf(&id, sizeof(id));
    id = (id >> 1) + 1;
    etcd_request.id = (int64_t)id;
    etcd_request.ttl = (request->ttl_ms + SECOND_MS - 1) / SECOND_MS;
    if (kvs_lease_check(request->ttl_ms, &task.error) == RPCRT_OK) {
        if (etcd_lease_lease_grant(task.call, &etcd_request, &granted) !=
            RPCRT_OK) {
            /* Without its record, a lease is no part of the store. */
            (void)etcd_fail(task.call, false, &task.error);
            etcd_note_fullness(task.etcd, task.call);
        } else if (lease_record_write(&task, id, request->ttl_ms) == RPCRT_OK) {
            reply->id = id;
        }
    }
    return lease_task_end(&task, &reply->header);
}

/* Handle Revoke. The lease's keys are counted before it is revoked, so the
 * count may miss a key that is put concurrently. */
static enum rpcrt_code
revoke(void *self, struct rpcrt_ctx *ctx,
       const Kv__V1__LeaseRevokeRequest *request,
       Kv__V1__LeaseRevokeReply *reply)
{
    Etcdserverpb__LeaseRevokeRequest etcd_request =
        ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    const Etcdserverpb__LeaseTimeToLiveResponse *state;
    const Etcdserverpb__LeaseRevokeResponse *revoked;
    struct lease_task task;
    uint32_t ttl_ms;
    enum rpcrt_code code = lease_task_begin(self, ctx, KVS_MAY_CHANGE, &task);

    if (code != RPCRT_OK) {
        return code;
    }
    if (lease_read(&task, request->id, &ttl_ms, &state) == RPCRT_OK) {
        reply->deleted = keys_of(state);
        etcd_request.id = (int64_t)request->id;
        if (etcd_lease_lease_revoke(task.call, &etcd_request, &revoked) !=
            RPCRT_OK) {
            (void)etcd_fail(task.call, true, &task.error);
        } else if (etcd_header(task.etcd, task.call, revoked->header,
                               &task.error, &task.header) == RPCRT_OK) {
            etcd_note_change(task.etcd, task.header.revision);
            if (task.service->cached != NULL) {
                kvs_cache_invalidate(task.service->cached, task.space,
                                     &task.header);
            }
        }
    }
    return lease_task_end(&task, &reply->header);
}

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const Kv__V1__LeaseGetRequest *request,
    Kv__V1__LeaseGetReply *reply)
{
    const Etcdserverpb__LeaseTimeToLiveResponse *state;
    struct lease_task task;
    uint32_t ttl_ms;
    enum rpcrt_code code = lease_task_begin(self, ctx, KVS_MAY_READ, &task);

    if (code != RPCRT_OK) {
        return code;
    }
    if (lease_read(&task, request->id, &ttl_ms, &state) == RPCRT_OK) {
        reply->ttl_ms = ttl_ms;
        reply->left_ms = state->ttl < ttl_ms / SECOND_MS
                             ? (uint32_t)state->ttl * SECOND_MS
                             : ttl_ms;
        reply->keys = keys_of(state);
    }
    return lease_task_end(&task, &reply->header);
}

/* Renew a lease in etcd, and set `*ret_ttl_ms`, which is 0 if the lease has
 * ended. The wait for the renewal's reply is limited to the time to live,
 * because a later reply would be useless. */
static enum rpcrt_code
renew(void *arg, uint64_t id, struct common_error *ret_error,
      uint32_t *ret_ttl_ms)
{
    Etcdserverpb__LeaseKeepAliveRequest etcd_request =
        ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Etcdserverpb__LeaseKeepAliveResponse *renewed;
    struct lease_task *task = arg;
    uint32_t wait_ms;

    if (ttl_read(task, id, ret_ttl_ms) != RPCRT_OK || *ret_ttl_ms == 0) {
        *ret_error = task->error;
        return ret_error->code;
    }
    etcd_request.id = (int64_t)id;
    wait_ms = *ret_ttl_ms < ETCD_TIMEOUT_MS ? *ret_ttl_ms : ETCD_TIMEOUT_MS;
    if (etcd_lease_lease_keep_alive_send(task->call, &etcd_request) &&
        rpcrt_call_wait_next(task->call, (int)wait_ms) != RPCRT_OK) {
        return common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                "%.100s has not kept the lease for %u ms",
                                rpcrt_call_peer(task->call), wait_ms);
    }
    if (!etcd_lease_lease_keep_alive_next(task->call, &renewed)) {
        return etcd_lease_lease_keep_alive_finish(task->call) == RPCRT_OK
                   ? common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                      "%.100s has ended the stream",
                                      rpcrt_call_peer(task->call))
                   : etcd_fail(task->call, false, ret_error);
    }
    if (renewed->ttl <= 0) {
        *ret_ttl_ms = 0;
        (void)end_confirm(task, id);
    }
    *ret_error = task->error;
    return ret_error->code;
}

static enum rpcrt_code
keep_alive(void *self, struct rpcrt_ctx *ctx)
{
    struct lease_task task;
    enum rpcrt_code code = lease_task_begin(self, ctx, KVS_MAY_CHANGE, &task);

    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt_call_set_timeout(task.call, 0);
    etcd_lease_lease_keep_alive_open(task.call);
    code = kvs_lease_renew_each(self, ctx, renew, &task);
    rpcrt_call_free(task.call);
    return code;
}

const struct kv_lease_service kvs_lease_in_etcd = {
    .grant = grant, .keep_alive = keep_alive, .revoke = revoke, .get = get};
