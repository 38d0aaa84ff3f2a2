/*
 * The handlers of Kv: Put, Range, DeleteRange, Txn, Store, Load and Status.
 * Except for Status and the fast paths, a handler creates a job in the call's
 * memory and passes it to the engine. Whether the engine finishes at once or
 * later, job_reply() makes the reply.
 */
#include "kv/api/kv.h"
#include "kv/api/pause.h"
#include "kv/convert/replies.h"
#include "kv/store/plan.h"
#include "kv/v1/kv.server.h"

/* The largest limit with which a range counts as a quick request. */
#define QUICK_KEYS_MAX 100u

/* -- fitness --------------------------------------------------------------- */

/* Record the end of a request, if the engine has answered it. */
static void
answer_note(struct kvs_unanswered *requests, enum rpcrt_code code)
{
    if (requests != NULL && code != RPCRT_UNAVAILABLE &&
        code != RPCRT_CANCELLED && code != RPCRT_DEADLINE_EXCEEDED) {
        kvs_unanswered_answer(requests);
    }
}

/* Return true if a range has one key, or few. A large one may take its time. */
static bool
range_is_quick(const struct kvs_range *range)
{
    return range->span.end.size == 0 ||
           (range->limit > 0 && range->limit <= QUICK_KEYS_MAX);
}

static bool
ops_are_quick(const struct kvs_ops *ops)
{
    size_t n = ops->n_items;

    while (n > 0 && (ops->items[n - 1].kind == KVS_OP_PUT ||
                     range_is_quick(&ops->items[n - 1].range))) {
        n--;
    }
    return n == 0;
}

/* Count a job as waiting until its reply. */
static void
job_time(struct kvs_job *job)
{
    job->timed = job->requests != NULL;
    if (job->timed) {
        kvs_unanswered_enter(job->requests);
    }
}

/* -- jobs ------------------------------------------------------------------ */

/* Return the call's status, given a write's `error` and the `code` of making
 * its reply. */
static enum rpcrt_code
write_status(struct rpcrt_ctx *ctx, const struct common_error *error,
             enum rpcrt_code code)
{
    struct common_error lost;

    if (code != RPCRT_RESOURCE_EXHAUSTED || error->code != RPCRT_OK) {
        return code;
    }
    (void)kvs_reply_lost(&lost);
    return kvs_message_error(ctx, &lost);
}

/* Make the reply to a finished job, or fail the call with the job's error.
 * Returns the call's status. */
static enum rpcrt_code
job_reply(struct kvs_job *job)
{
    enum rpcrt_code code = kvs_message_header_or_error(
        job->ctx, &job->request.error, &job->request.header, job->header);

    if (job->request.error.code != RPCRT_OK &&
        job->request.error.is_unchanged) {
        (void)!rpcrt_ctx_set_trailer(job->ctx, KVS_UNCHANGED_TRAILER, "1", 1);
    }
    answer_note(job->requests, job->request.error.code);
    if (job->timed) {
        kvs_unanswered_leave(job->requests);
    }
    if (job->overload != NULL) {
        kvs_job_release(job);
    }
    if (code == RPCRT_OK && job->make_reply != NULL) {
        code = job->make_reply(job);
    }
    kvs_engine_unpin(job->pin);
    return job->right == KVS_MAY_CHANGE
               ? write_status(job->ctx, &job->request.error, code)
               : code;
}

static void
job_done(void *arg)
{
    struct kvs_job *job = arg;

    rpcrt_ctx_finish(job->ctx, job_reply(job));
}

enum rpcrt_code
kvs_job_code(struct kvs_job *job, bool done)
{
    return done ? job_reply(job) : RPCRT_LATER;
}

enum rpcrt_code
kvs_job_begin(const struct kvs_service *service, struct rpcrt_ctx *ctx,
              enum kvs_right right, Kv__V1__Header **header,
              enum rpcrt_code (*make_reply)(struct kvs_job *job),
              struct kvs_job **ret_job)
{
    struct kvs_slice space = {NULL, 0};
    enum rpcrt_code code = kvs_auth_check(&service->auth, ctx, right, &space);
    struct kvs_job *job;

    if (code != RPCRT_OK) {
        return code;
    }
    job = rpcrt_ctx_alloc(ctx, sizeof(*job));
    if (job == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    job->ctx = ctx;
    job->header = header;
    job->make_reply = make_reply;
    job->space = space;
    job->right = right;
    job->requests = service->requests;
    job->request.memory = kvs_message_memory(ctx);
    job->request.caller = ctx;
    job->request.done = job_done;
    job->request.arg = job;
    *ret_job = job;
    return RPCRT_OK;
}

static enum rpcrt_code
read_do(const struct kvs_service *service, struct kvs_job *job)
{
    if (range_is_quick(&job->read.range)) {
        job_time(job);
    }
    return kvs_job_code(job, kvs_engine_read(service->engine, &job->read));
}

/* A write that is delayed because it arrived just after a pause. */
struct held_write {
    struct kvs_held held;
    struct kvs_engine *engine;
    struct kvs_job *job;
    struct kvs_txn txn;
};

static void
write_release(struct kvs_held *held)
{
    struct held_write *write = (struct held_write *)(void *)held;
    struct kvs_job *job = write->job;

    if (kvs_request_is_cancelled(&job->request, KVS_UNCHANGED) ||
        kvs_engine_write(write->engine, &write->txn, &job->write)) {
        job_done(job);
    }
}

static enum rpcrt_code
write_drop(struct kvs_job *job)
{
    if (job->overload != NULL) {
        kvs_job_release(job);
    }
    return rpcrt_ctx_no_memory(job->ctx);
}

/* Delay a write until the hold after a pause ends. Copies the lists of `txn`
 * that may be on the handler's stack. Returns the handler's result. */
static enum rpcrt_code
write_hold(const struct kvs_service *service, struct kvs_job *job,
           const struct kvs_txn *txn)
{
    struct held_write *write = rpcrt_ctx_alloc(job->ctx, sizeof(*write));

    if (write == NULL) {
        return write_drop(job);
    }
    *write = (struct held_write){.held.release = write_release,
                                 .engine = service->engine,
                                 .job = job,
                                 .txn = *txn};
    if (txn->n_compares > 0) {
        write->txn.compares = rpcrt_ctx_copy(
            job->ctx, txn->compares, txn->n_compares * sizeof(*txn->compares));
    }
    if (txn->then.n_items > 0) {
        write->txn.then.items =
            rpcrt_ctx_copy(job->ctx, txn->then.items,
                           txn->then.n_items * sizeof(*txn->then.items));
    }
    if ((txn->n_compares > 0 && write->txn.compares == NULL) ||
        (txn->then.n_items > 0 && write->txn.then.items == NULL)) {
        return write_drop(job);
    }
    if (kvs_pause_hold(service->pause, &write->held)) {
        return RPCRT_LATER;
    }
    return kvs_job_code(job,
                        kvs_engine_write(service->engine, txn, &job->write));
}

static enum rpcrt_code
write_do(struct kvs_service *service, struct kvs_job *job,
         const struct kvs_txn *txn)
{
    if (job->right == KVS_MAY_CHANGE && !service->engine->ops->immediate &&
        !kvs_job_admit(job, service, txn)) {
        return job_reply(job);
    }
    if (kvs_pause_is_recent(service->pause) && !kvs_plan_only_reads(txn)) {
        return write_hold(service, job, txn);
    }
    if (ops_are_quick(&txn->then) && ops_are_quick(&txn->otherwise)) {
        job_time(job);
    }
    return kvs_job_code(job,
                        kvs_engine_write(service->engine, txn, &job->write));
}

/* Run `op` as a one-operation transaction in the caller's namespace. Returns
 * the handler's result. */
static enum rpcrt_code
write_do_op(struct kvs_service *service, struct kvs_job *job,
            const struct kvs_op *op)
{
    const struct kvs_txn txn = {.space = job->space, .then = {op, 1}};

    return write_do(service, job, &txn);
}

/* -- stored values --------------------------------------------------------- */

static enum rpcrt_code
reply_store(struct kvs_job *job)
{
    Kv__V1__StoreReply *reply = KVS_JOB_REPLY(job, Kv__V1__StoreReply);

    if (!job->write.succeeded) {
        return rpcrt_ctx_fail(job->ctx, RPCRT_ABORTED,
                              "the random key is taken: repeat the call");
    }
    /* A remote engine returns the key that the other server generated, which
     * replaces the key from store(). */
    if (job->write.results[0].entries != NULL) {
        reply->key = (const char *)job->write.results[0].entries->key.data;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
store(void *self, struct rpcrt_ctx *ctx, const Kv__V1__StoreRequest *request,
      Kv__V1__StoreReply *reply)
{
    const struct kvs_service *service = self;
    struct {
        char key[KVS_ID_DIGITS + 1];
        uint8_t owner_key[KVS_OWNER_KEY_SIZE];
        uint8_t owner[KVS_OWNER_SIZE_MAX];
    } *made = rpcrt_ctx_alloc(ctx, sizeof(*made));
    struct kvs_compare is_new = {.target = KVS_TARGET_VERSION};
    struct kvs_op puts[2] = {
        {.kind = KVS_OP_PUT,
         .value = {request->value.data, request->value.len}},
        {.kind = KVS_OP_PUT}};
    struct kvs_txn txn = {
        .compares = &is_new, .n_compares = 1, .then = {puts, 1}};
    struct kvs_job *job;
    enum rpcrt_code code = kvs_job_begin(self, ctx, KVS_MAY_CHANGE,
                                         &reply->header, reply_store, &job);

    if (code != RPCRT_OK || made == NULL) {
        return code != RPCRT_OK ? code : rpcrt_ctx_no_memory(ctx);
    }
    kvs_id_make(made->key);
    reply->key = made->key;
    is_new.key = kvs_slice_text(made->key);
    puts[0].key = is_new.key;
    job->write.owner = job->space;
    if (kvs_engine_has_quotas(service->engine)) {
        /* An owner record charges the value to the quota of the client's
         * namespace. */
        kvs_owner_key(made->key, made->owner_key);
        puts[1].key =
            (struct kvs_slice){made->owner_key, sizeof(made->owner_key)};
        puts[1].value = (struct kvs_slice){
            made->owner,
            kvs_owner_write(job->space, request->value.len, made->owner)};
        txn.then.n_items = 2;
    }
    return write_do(self, job, &txn);
}

static enum rpcrt_code
reply_load(struct kvs_job *job)
{
    if (job->read.result.n_entries == 0) {
        return rpcrt_ctx_fail(job->ctx, RPCRT_NOT_FOUND,
                              "nothing is stored under this key");
    }
    KVS_JOB_REPLY(job, Kv__V1__LoadReply)->value =
        kvs_message_bytes(job->read.result.entries->value);
    return RPCRT_OK;
}

enum rpcrt_code
kvs_store_key_check(struct rpcrt_ctx *ctx, const char *key)
{
    return strlen(key) == KVS_ID_DIGITS &&
                   strspn(key, "0123456789abcdef") == KVS_ID_DIGITS
               ? RPCRT_OK
               : rpcrt_ctx_fail(
                     ctx, RPCRT_INVALID_ARGUMENT,
                     "the key is not %u lower-case hexadecimal digits",
                     KVS_ID_DIGITS);
}

static enum rpcrt_code
load(void *self, struct rpcrt_ctx *ctx, const Kv__V1__LoadRequest *request,
     Kv__V1__LoadReply *reply)
{
    struct kvs_job *job;
    enum rpcrt_code code = kvs_job_begin(self, ctx, KVS_MAY_READ,
                                         &reply->header, reply_load, &job);

    if (code == RPCRT_OK) {
        code = kvs_store_key_check(ctx, request->key);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    job->read.range.span.first = kvs_slice_text(request->key);
    return read_do(self, job);
}

/* -- keys of a namespace --------------------------------------------------- */

static enum rpcrt_code
put(void *self, struct rpcrt_ctx *ctx, const Kv__V1__PutRequest *request,
    Kv__V1__PutReply *reply)
{
    const struct kvs_service *service = self;
    const struct kvs_op op = {
        .kind = KVS_OP_PUT,
        .key = {request->key.data, request->key.len},
        .value = {request->value.data, request->value.len},
        .lease = request->lease};
    struct kvs_slice space = {NULL, 0};
    struct kvs_header header;
    struct common_error error;
    struct kvs_job *job;
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, KVS_MAY_CHANGE, &space);

    if (code != RPCRT_OK) {
        return code;
    }
    /* Try the engine's fast path, which needs no job. */
    if (op.lease == 0 && kvs_engine_put(service->engine, space, op.key,
                                        op.value, &error, &header)) {
        answer_note(service->requests, error.code);
        code =
            kvs_message_header_or_error(ctx, &error, &header, &reply->header);
        return write_status(ctx, &error, code);
    }
    code = kvs_job_begin(self, ctx, KVS_MAY_CHANGE, &reply->header, NULL, &job);
    return code == RPCRT_OK ? write_do_op(self, job, &op) : code;
}

static enum rpcrt_code
reply_range(struct kvs_job *job)
{
    if (job->read.result.more && job->paged_engine != NULL) {
        kvs_engine_hold(job->paged_engine, job->read.range.revision == 0
                                               ? job->read.header.revision
                                               : job->read.range.revision);
    }
    return kvs_message_entries(job->ctx, &job->read.result,
                               KVS_JOB_REPLY(job, Kv__V1__RangeReply));
}

/* Prepare to keep a multi-key read's revision available, because the next page
 * is read at the same revision. Does nothing for etcd or a remote server, which
 * manage their own history. */
static void
list_begin(const struct kvs_service *service, struct kvs_job *job)
{
    struct common_error error;
    struct kvs_header latest;

    if (job->read.range.span.end.size == 0 || service->remote != NULL ||
        kvs_etcd_of(service->engine) != NULL) {
        return;
    }
    job->paged_engine = service->engine;
    if (job->read.range.revision == 0 &&
        kvs_engine_latest(service->engine, &error, &latest) == RPCRT_OK) {
        job->pin = kvs_engine_pin_read(service->engine, latest.revision);
    }
}

/* Return true if the request is a plain read of one key's current value. */
static bool
is_get(const Kv__V1__RangeRequest *request)
{
    return request->end.len == 0 && request->revision == 0 &&
           !request->keys_only && request->store_id[0] == '\0';
}

static enum rpcrt_code
range(void *self, struct rpcrt_ctx *ctx, const Kv__V1__RangeRequest *request,
      Kv__V1__RangeReply *reply)
{
    const struct kvs_service *service = self;
    const struct kvs_slice key = {request->key.data, request->key.len};
    const struct kvs_memory memory = kvs_message_memory(ctx);
    struct kvs_slice space = {NULL, 0};
    struct common_error error;
    struct kvs_header header;
    struct kvs_entry entry = {.version = 0};
    struct kvs_job *job;
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, KVS_MAY_READ, &space);

    if (code != RPCRT_OK) {
        return code;
    }
    /* Try the engine's fast path, which needs no job. */
    if (is_get(request) && kvs_engine_get(service->engine, space, key, &memory,
                                          &error, &entry, &header)) {
        answer_note(service->requests, error.code);
        code =
            kvs_message_header_or_error(ctx, &error, &header, &reply->header);
        return code == RPCRT_OK && entry.version > 0
                   ? kvs_message_entries(ctx,
                                         &(struct kvs_result){.entries = &entry,
                                                              .n_entries = 1},
                                         reply)
                   : code;
    }
    code = kvs_job_begin(self, ctx, KVS_MAY_READ, &reply->header, reply_range,
                         &job);
    if (code != RPCRT_OK) {
        return code;
    }
    job->read.space = job->space;
    kvs_message_range(request, &job->read.range);
    list_begin(self, job);
    return read_do(self, job);
}

static enum rpcrt_code
reply_delete_range(struct kvs_job *job)
{
    KVS_JOB_REPLY(job, Kv__V1__DeleteRangeReply)->deleted =
        job->write.results[0].deleted;
    return RPCRT_OK;
}

static enum rpcrt_code
delete_range(void *self, struct rpcrt_ctx *ctx,
             const Kv__V1__DeleteRangeRequest *request,
             Kv__V1__DeleteRangeReply *reply)
{
    struct kvs_op op = {.kind = KVS_OP_DELETE};
    struct kvs_job *job;
    enum rpcrt_code code = kvs_job_begin(
        self, ctx, KVS_MAY_CHANGE, &reply->header, reply_delete_range, &job);

    kvs_message_span(&request->key, &request->end, &op.range.span);
    return code == RPCRT_OK ? write_do_op(self, job, &op) : code;
}

static enum rpcrt_code
reply_txn(struct kvs_job *job)
{
    return kvs_message_results(job->ctx, &job->write,
                               KVS_JOB_REPLY(job, Kv__V1__TxnReply));
}

/* Return true if any of the operations is not a read. */
static bool
ops_change(Kv__V1__Operation *const *ops, size_t n)
{
    while (n > 0 && ops[n - 1]->kind_case == KV__V1__OPERATION__KIND_RANGE) {
        n--;
    }
    return n > 0;
}

static enum rpcrt_code
txn(void *self, struct rpcrt_ctx *ctx, const Kv__V1__TxnRequest *request,
    Kv__V1__TxnReply *reply)
{
    struct kvs_txn converted = {.n_compares = 0};
    bool changes = ops_change(request->then, request->n_then) ||
                   ops_change(request->otherwise, request->n_otherwise);
    struct kvs_job *job;
    enum rpcrt_code code =
        kvs_job_begin(self, ctx, changes ? KVS_MAY_CHANGE : KVS_MAY_READ,
                      &reply->header, reply_txn, &job);

    if (code == RPCRT_OK) {
        converted.space = job->space;
        code = kvs_message_txn(ctx, request, &converted);
    }
    return code == RPCRT_OK ? write_do(self, job, &converted) : code;
}

/* -- status ---------------------------------------------------------------- */

static enum rpcrt_code
status(void *self, struct rpcrt_ctx *ctx, const Kv__V1__StatusRequest *request,
       Kv__V1__StatusReply *reply)
{
    const struct kvs_service *service = self;
    struct kvs_slice space;
    struct kvs_status state;
    struct common_error error;
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, KVS_MAY_READ, &space);

    (void)request;
    if (code != RPCRT_OK) {
        return code;
    }
    if (kvs_engine_status_for(service->engine, ctx, &error, &state) !=
        RPCRT_OK) {
        return rpcrt_ctx_fail(ctx, error.code, "%s",
                              service->remote == NULL ||
                                      kvs_may_see_addresses(ctx)
                                  ? error.text
                                  : "the store behind this server: no answer; "
                                    "an operator is told more");
    }
    return kvs_message_status(ctx, &state, reply);
}

/* -- prefetching ----------------------------------------------------------- */

/* Return the key to prefetch for a Put or Range request. */
static struct kvs_prefetch
prefetch_of(const ProtobufCMessage *request)
{
    const Kv__V1__PutRequest *put = (const void *)request;
    const Kv__V1__RangeRequest *range = (const void *)request;
    bool puts = request->descriptor == &kv__v1__put_request__descriptor;
    const ProtobufCBinaryData *key = puts ? &put->key : &range->key;

    return (struct kvs_prefetch){.key = {key->data, key->len}, .put = puts};
}

/* Prefetch the keys of a batch of calls that arrived together, before the first
 * call is handled. */
static void
prefetch_keys(void *arg, struct rpcrt_ctx *const *calls,
              const ProtobufCMessage *const *requests, size_t n)
{
    const struct kvs_service *service = arg;
    struct kvs_prefetch keys[KVS_PREFETCH_MAX];
    size_t n_keys = 0;
    size_t i;

    for (i = 0; i < n && n_keys < KVS_PREFETCH_MAX; i++) {
        struct kvs_prefetch *next = &keys[n_keys];

        *next = prefetch_of(requests[i]);
        /* Overlong keys and unauthorised callers are skipped here; the handler
         * reports the error. */
        n_keys += next->key.size <= KVS_KEY_SIZE_MAX &&
                  kvs_auth_check(&service->auth, calls[i], KVS_MAY_READ,
                                 &next->space) == RPCRT_OK;
    }
    kvs_engine_prefetch(service->engine, keys, n_keys);
}

static const struct kv_service handlers = {
    .store = store,
    .load = load,
    .put = put,
    .range = range,
    .delete_range = delete_range,
    .txn = txn,
    .watch = kvs_watch_service_watch,
    .status = status,
};

enum rpcrt_code
kvs_kv_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    const struct kvs_engine_ops *ops = service->engine->ops;
    /* Reads don't block if the engine is in memory, or makes asynchronous calls
     * to another server or etcd. Status does block on those calls. */
    bool reads = ops->immediate || service->remote != NULL ||
                 kvs_etcd_of(service->engine) != NULL;
    /* Writes never block, because an engine with a disk only queues them. But a
     * Txn may also read, and so wait for the disk. */
    const bool nonblocking[] = {
        [KV_METHOD_STORE] = true,           [KV_METHOD_PUT] = true,
        [KV_METHOD_DELETE_RANGE] = true,    [KV_METHOD_LOAD] = reads,
        [KV_METHOD_RANGE] = reads,          [KV_METHOD_TXN] = reads,
        [KV_METHOD_STATUS] = ops->immediate};
    enum rpcrt_code code = kv_serve(server, &handlers, service);
    size_t i;

    kvs_overload_init(&service->overload);
    for (i = 0; code == RPCRT_OK && i < sizeof(nonblocking); i++) {
        const char *path = kv_rpc.methods[i].path;

        if (nonblocking[i]) {
            code = rpcrt_server_set_blocking(server, path, false);
        }
        if (code == RPCRT_OK && ops->prefetch != NULL &&
            (i == KV_METHOD_PUT || i == KV_METHOD_RANGE)) {
            code =
                rpcrt_server_set_prefetch(server, path, prefetch_keys, service);
        }
    }
    return code;
}
