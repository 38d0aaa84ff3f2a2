/*
 * Makes calls to etcd, and translates its headers and keys.
 */
#include "kv/etcd/inner.h"

/* -- calls ----------------------------------------------------------------- */

/* Set the metadata that makes an etcd member without a leader reject `call` at
 * once, so that a retry can go to another member. Returns `call`. If out of
 * memory, frees it and returns NULL; a NULL `call` also returns NULL. */
static struct rpcrt_call *
call_prepare(struct rpcrt_call *call)
{
    if (call != NULL &&
        rpcrt_call_set_metadata_text(call, "hasleader", "true") != RPCRT_OK) {
        rpcrt_call_free(call);
        return NULL;
    }
    return call;
}

struct rpcrt_call *
etcd_call_new(const struct kvs_etcd *etcd, uint32_t timeout_ms)
{
    struct rpcrt_call *call = NULL;

    return common_peer_call(&etcd->peer, timeout_ms, &call) == RPCRT_OK
               ? call_prepare(call)
               : NULL;
}

struct etcd_job *
etcd_job_begin(struct kvs_etcd *etcd, struct kvs_request *request,
               uint32_t timeout_ms)
{
    struct etcd_job *job =
        request->memory.alloc(request->memory.arg, sizeof(*job));
    struct rpcrt_call *call = job == NULL
                                  ? NULL
                                  : call_prepare(common_call_pool_get(
                                        &etcd->calls, &etcd->peer, timeout_ms));

    if (call == NULL) {
        (void)common_error_no_memory(&request->error);
        return NULL;
    }
    rpcrt_call_set_timeout(call, timeout_ms); /* replace the last job's */
    rpcrt_call_set_parent(call, request->caller);
    *job = (struct etcd_job){.etcd = etcd,
                             .request = request,
                             .call = call,
                             .seen = atomic_load(&etcd->seen)};
    return job;
}

static void
job_finish(struct etcd_job *job)
{
    struct kvs_request *request = job->request;

    common_call_pool_put(&job->etcd->calls, job->call);
    request->done(request->arg);
}

/* Conclude that etcd has gone back if the fresh read is too old as well. That
 * is final, because etcd's new revisions will soon pass the lost ones. */
static void
on_fresh_read(struct rpcrt_call *call, void *arg)
{
    struct etcd_job *job = arg;
    struct kvs_etcd *etcd = job->etcd;
    const Etcdserverpb__RangeResponse *reply;
    struct kvs_header header = {.revision = 0};

    if (etcd_range_take(call, &reply) == RPCRT_OK &&
        etcd_header(etcd, call, reply->header, &job->request->error, &header) ==
            RPCRT_OK &&
        header.revision < job->seen) {
        atomic_store(&etcd->went_back, true);
        kvs_engine_changed(&etcd->base); /* make the watchers fail too */
        (void)etcd_went_back(etcd, &job->request->error);
    }
    job_finish(job);
}

void
etcd_job_end(struct etcd_job *job)
{
    if (!job->stale) {
        job_finish(job);
        return;
    }
    etcdserverpb__range_request__init(&job->range);
    job->range.key.data = (uint8_t *)job->etcd->prefix;
    job->range.key.len = job->etcd->prefix_size;
    job->range.count_only = true;
    etcd_range_start(job->call, &job->range, on_fresh_read, job);
}

/* -- replies --------------------------------------------------------------- */

static void
raise(_Atomic uint64_t *number, uint64_t to)
{
    uint64_t now = atomic_load(number);

    while (now < to && !atomic_compare_exchange_weak(number, &now, to)) {
    }
}

void
etcd_note_change(struct kvs_etcd *etcd, uint64_t revision)
{
    raise(&etcd->known, revision);
}

enum rpcrt_code
etcd_went_back(const struct kvs_etcd *etcd, struct common_error *ret_error)
{
    return common_error_set(ret_error, RPCRT_INTERNAL,
                            "%.100s was put back to an earlier state: restore "
                            "it with 'snapshot restore --initial-cluster-token "
                            "NEW', then restart this server",
                            rpcrt_channel_address(etcd->peer.channel));
}

enum rpcrt_code
etcd_header(struct kvs_etcd *etcd, const struct rpcrt_call *call,
            const Etcdserverpb__ResponseHeader *message,
            struct common_error *ret_error, struct kvs_header *ret_header)
{
    if (etcd->cluster_id == 0 && message != NULL) {
        etcd->cluster_id = message->cluster_id; /* the first reply, while the
                                                   engine opens */
    }
    if (message == NULL || message->cluster_id != etcd->cluster_id ||
        message->revision < 0) {
        return common_error_set(ret_error, RPCRT_INTERNAL,
                                "%.100s belongs to another etcd cluster than "
                                "before: restart this server",
                                rpcrt_call_peer(call));
    }
    if (atomic_load(&etcd->went_back)) {
        return etcd_went_back(etcd, ret_error);
    }
    *ret_header = etcd_header_now(etcd);
    ret_header->revision = (uint64_t)message->revision;
    raise(&etcd->seen, ret_header->revision);
    return RPCRT_OK;
}

enum rpcrt_code
etcd_job_header(struct etcd_job *job,
                const Etcdserverpb__ResponseHeader *message,
                struct kvs_header *ret_header)
{
    struct common_error *error = &job->request->error;
    enum rpcrt_code code =
        etcd_header(job->etcd, job->call, message, error, ret_header);

    if (code != RPCRT_OK || ret_header->revision >= job->seen) {
        return code;
    }
    job->stale = true;
    return common_error_set(
        error, RPCRT_UNAVAILABLE,
        "%.100s replied with revision %llu, although etcd has reached %llu",
        rpcrt_call_peer(job->call), (unsigned long long)ret_header->revision,
        (unsigned long long)job->seen);
}

struct kvs_header
etcd_header_now(const struct kvs_etcd *etcd)
{
    struct kvs_header header = {.epoch = 1,
                                .revision = atomic_load(&etcd->known)};

    memcpy(header.store_id, etcd->store_id, sizeof(header.store_id));
    return header;
}

/* -- keys ------------------------------------------------------------------ */

bool
etcd_key(const struct kvs_etcd *etcd, const struct kvs_memory *memory,
         struct kvs_slice full, ProtobufCBinaryData *ret_key)
{
    uint8_t *key = memory->alloc(memory->arg, etcd->prefix_size + full.size);

    if (key == NULL) {
        return false;
    }
    memcpy(key, etcd->prefix, etcd->prefix_size);
    (void)kvs_slice_copy(key + etcd->prefix_size, full);
    *ret_key = (ProtobufCBinaryData){etcd->prefix_size + full.size, key};
    return true;
}

bool
etcd_span(const struct kvs_etcd *etcd, const struct kvs_memory *memory,
          const struct kvs_span *span, ProtobufCBinaryData *ret_key,
          ProtobufCBinaryData *ret_end)
{
    *ret_end = (ProtobufCBinaryData){0, NULL};
    return etcd_key(etcd, memory, span->first, ret_key) &&
           (span->one || etcd_key(etcd, memory, span->end, ret_end));
}
