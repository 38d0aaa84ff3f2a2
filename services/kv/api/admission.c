/*
 * Applies the window of overload.h to clients' writes. The store's own writes, such as a
 * lease's expiry, and those from another server's log never come here.
 */
#include "common/ids.h"
#include "kv/api/kv.h"

/* A write's fixed cost, besides its keys and values, in bytes. */
#define WRITE_COST 256u

static size_t
ops_size(const struct kvs_ops *ops)
{
    size_t size = 0;

    for (size_t i = 0; i < ops->n_items; i++) {
        size += ops->items[i].key.size + ops->items[i].value.size;
    }
    return size;
}

static int64_t
left_ms(const struct kvs_job *job)
{
    return rpcrt_ctx_time_left_ms(job->ctx) - job->ticket.spare_ms;
}

/* Use UNAVAILABLE, because clients take RESOURCE_EXHAUSTED for a full store. */
static bool
is_shed(struct kvs_write *write)
{
    struct kvs_job *job = KVS_LIST_ITEM(write, struct kvs_job, write);

    if (!kvs_overload_is_late(job->overload) ||
        kvs_overload_admit(job->overload, &job->ticket, left_ms(job),
                           common_monotonic_ms())) {
        return false;
    }
    kvs_overload_leave(job->overload, &job->ticket, KVS_DROPPED);
    job->overload = NULL;
    write->is_shed = NULL;
    (void)kvs_fail(&write->error, RPCRT_UNAVAILABLE, "the store is overloaded",
                   KVS_UNCHANGED);
    if (job->keeps_client) {
        (void)!rpcrt_ctx_set_trailer(job->ctx, "do-not-eject", "1", 1);
    }
    return true;
}

bool
kvs_job_admit(struct kvs_job *job, struct kvs_service *service,
              const struct kvs_txn *txn)
{
    int64_t confirm_ms = service->engine->confirm_ms;

    job->ticket.timeout_ms = rpcrt_ctx_time_left_ms(job->ctx);
    if (job->ticket.timeout_ms <= 0 || service->no_shedding) {
        return true;
    }
    if (confirm_ms != 0 && job->ticket.timeout_ms > confirm_ms) {
        job->ticket.spare_ms = job->ticket.timeout_ms - confirm_ms;
        job->ticket.timeout_ms = confirm_ms;
    }
    job->ticket.size =
        WRITE_COST + ops_size(&txn->then) + ops_size(&txn->otherwise);
    /* Replicas can't serve a primary's clients. At other levels, any server can. */
    job->keeps_client =
        service->member != NULL && !atomic_load(&service->is_blocked);
    job->overload = &service->overload;
    job->write.is_shed = is_shed;
    kvs_overload_enter(job->overload, &job->ticket);
    return !is_shed(&job->write);
}

static enum kvs_fate
fate_of(const struct kvs_job *job)
{
    const struct common_error *error = &job->request.error;

    if (error->code != RPCRT_OK && error->is_unchanged) {
        return KVS_DROPPED;
    }
    return rpcrt_ctx_cancelled(job->ctx) || error->code == RPCRT_UNAVAILABLE ||
                   error->code == RPCRT_DEADLINE_EXCEEDED
               ? KVS_UNANSWERED
               : KVS_ANSWERED;
}

void
kvs_job_release(struct kvs_job *job)
{
    enum kvs_fate fate = fate_of(job);

    if (fate == KVS_UNANSWERED ||
        !kvs_overload_ignores(job->overload, &job->ticket)) {
        kvs_overload_end(job->overload, &job->ticket, fate, left_ms(job),
                         common_monotonic_ms());
    }
    kvs_overload_leave(job->overload, &job->ticket, fate);
}
