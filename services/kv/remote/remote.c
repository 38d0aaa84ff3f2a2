/*
 * Each read or write takes a call from a pool, and finishes in that call's
 * completion callback.
 */
#include "kv/remote/remote.h"
#include "common/daemon.h"
#include "common/ids.h"
#include "kv/access/access.h"
#include "kv/convert/replies.h"
#include "kv/store/plan.h"

#include <rpcrt/health.h>
#include <stdio.h>
#include <stdlib.h>

/* The timeout for the engine's own calls to the remote server. */
#define TIMEOUT_MS 10000u
#define PROBE_TIMEOUT_MS 2000u

/* The state of a read or write in progress. */
struct job {
    struct kvs_remote *remote;
    struct rpcrt_call *call;
    int64_t sent_ms;
    struct kvs_request *request;
    struct kvs_read *read;
    struct kvs_write *write; /* either `read` or `write` is set */
};

struct kvs_remote {
    struct kvs_engine base;
    struct common_peer peer;
    struct common_call_pool calls;
};

static struct kvs_remote *
remote_of(struct kvs_engine *engine)
{
    return (struct kvs_remote *)(void *)engine;
}

struct kvs_engine *
kvs_remote_engine(struct kvs_remote *remote)
{
    return remote == NULL ? NULL : &remote->base;
}

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code
kvs_remote_call(const struct kvs_remote *remote, struct kvs_slice space,
                uint32_t timeout_ms, struct rpcrt_call **ret_call)
{
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code = common_peer_call(&remote->peer, timeout_ms, &call);

    if (code == RPCRT_OK) {
        code = kvs_call_set_namespace(call, space);
    }
    if (code == RPCRT_OK) {
        *ret_call = call;
    }
    return code;
}

const struct common_peer *
kvs_remote_peer(const struct kvs_remote *remote)
{
    return &remote->peer;
}

bool
kvs_remote_is_ready(const struct kvs_remote *remote)
{
    enum rpcrt_health_status status;
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code =
        common_peer_call(&remote->peer, PROBE_TIMEOUT_MS, &call);

    if (code == RPCRT_OK) {
        code = rpcrt_health_check(call, COMMON_READINESS, &status);
    }
    rpcrt_call_free(call);
    /* Another error is an answer, as from a server without a health service. */
    return code == RPCRT_OK
               ? status != RPCRT_HEALTH_NOT_SERVING
               : code != RPCRT_UNAVAILABLE && code != RPCRT_DEADLINE_EXCEEDED;
}

enum rpcrt_code
kvs_remote_fail(const struct rpcrt_call *call, bool show_address,
                struct common_error *ret_error)
{
    enum rpcrt_code code = rpcrt_call_code(call);

    if (code == RPCRT_OK) {
        /* The call succeeded, so the caller must have failed to copy its
         * reply. */
        return common_error_no_memory(ret_error);
    }
    /* The local caller's token was valid. It is this server's token that the
     * other server rejected. */
    if (code == RPCRT_UNAUTHENTICATED || code == RPCRT_PERMISSION_DENIED) {
        code = RPCRT_UNAVAILABLE;
    }
    if (!show_address) {
        return common_error_set(ret_error, code,
                                "the store behind this server: %s",
                                rpcrt_call_origin(call) == RPCRT_ORIGIN_HANDLER
                                    ? rpcrt_call_message(call)
                                    : "no answer; an operator is told more");
    }
    return common_error_set(ret_error, code, "%.100s: %s",
                            rpcrt_call_peer(call), rpcrt_call_message(call));
}

void
kvs_remote_correct(const struct rpcrt_call *call, struct common_error *error)
{
    error->is_unchanged =
        rpcrt_call_trailer(call, KVS_UNCHANGED_TRAILER, NULL) != NULL;
    if (error->code == RPCRT_RESOURCE_EXHAUSTED &&
        (rpcrt_call_code(call) == RPCRT_OK ||
         (rpcrt_call_may_have_run(call) &&
          rpcrt_call_origin(call) != RPCRT_ORIGIN_HANDLER))) {
        (void)kvs_reply_lost(error);
    }
}

/* Create a job in the request's memory, with a pooled call in the namespace
 * `space`. If out of memory, sets the request's error and returns NULL. */
static struct job *
job_begin(struct kvs_engine *engine, struct kvs_slice space,
          struct kvs_request *request)
{
    struct kvs_remote *remote = remote_of(engine);
    struct job *job = request->memory.alloc(request->memory.arg, sizeof(*job));
    struct rpcrt_call *call =
        common_call_pool_get(&remote->calls, &remote->peer, TIMEOUT_MS);

    if (call == NULL || kvs_call_set_namespace(call, space) != RPCRT_OK) {
        call = NULL; /* kvs_call_set_namespace() frees the call on failure */
    } else if (job == NULL) {
        rpcrt_call_free(call);
    }
    if (call == NULL || job == NULL) {
        (void)common_error_no_memory(&request->error);
        return NULL;
    }
    rpcrt_call_set_parent(call, request->caller);
    *job = (struct job){.remote = remote,
                        .call = call,
                        .sent_ms = common_monotonic_ms(),
                        .request = request};
    return job;
}

/* Return true if the call's status `code` is OK. Otherwise set the request's
 * error, and return false. */
static bool
reply_check(const struct job *job, enum rpcrt_code code)
{
    struct kvs_request *request = job->request;

    request->error.code = RPCRT_OK;
    if (code != RPCRT_OK) {
        (void)kvs_remote_fail(job->call, kvs_may_see_addresses(request->caller),
                              &request->error);
    }
    return code == RPCRT_OK;
}

static void
job_end(struct job *job)
{
    struct kvs_request *request = job->request;

    common_call_pool_put(&job->remote->calls, job->call);
    request->done(request->arg);
}

enum rpcrt_code
kvs_remote_header(const Kv__V1__Header *message, struct common_error *ret_error,
                  struct kvs_header *ret_header)
{
    return kvs_header_of(message, ret_header)
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_INTERNAL,
                                  "the answer has no header");
}

/* Copy a reply's header to the request, adding the round-trip time to the age
 * of a stale result. Returns false, with the request's error set, if the header
 * is invalid. */
static bool
header_take(const struct job *job, const Kv__V1__Header *message)
{
    struct kvs_header *header = &job->request->header;

    if (kvs_remote_header(message, &job->request->error, header) != RPCRT_OK) {
        return false;
    }
    if (header->stale) {
        header->age_ms = kvs_age(job->sent_ms - (int64_t)header->age_ms,
                                 common_monotonic_ms());
    }
    return true;
}

/* -- request messages, which borrow the bytes of keys and values ----------- */

void
kvs_remote_span(const struct kvs_span *span, size_t space_size,
                ProtobufCBinaryData *ret_key, ProtobufCBinaryData *ret_end)
{
    static const uint8_t open = 0;
    struct kvs_slice end = {NULL, 0};

    *ret_key = kvs_message_bytes(kvs_namespace_strip(span->first, space_size));
    if (!span->one && span->end.data[space_size] == 0) {
        end = kvs_namespace_strip(span->end, space_size);
    } else if (!span->one) {
        end = (struct kvs_slice){&open, 1};
    }
    *ret_end = kvs_message_bytes(end);
}

static void
range_fill(const struct kvs_range *range, size_t space_size,
           Kv__V1__RangeRequest *ret_request)
{
    kv__v1__range_request__init(ret_request);
    kvs_remote_span(&range->span, space_size, &ret_request->key,
                    &ret_request->end);
    ret_request->revision = range->revision;
    ret_request->limit = range->limit;
    ret_request->reverse = range->reverse;
    ret_request->keys_only = range->keys_only;
    ret_request->max_age_ms = range->max_age_ms;
    if (range->store_id != NULL) {
        ret_request->store_id = range->store_id;
    }
}

/* An Operation message, with storage for its request. */
struct operation {
    Kv__V1__Operation message;
    union {
        Kv__V1__RangeRequest range;
        Kv__V1__PutRequest put;
        Kv__V1__DeleteRangeRequest delete_range;
    } of;
};

static void
operation_fill(const struct kvs_op *op, size_t space_size,
               struct operation *operation)
{
    Kv__V1__Operation *message = &operation->message;

    kv__v1__operation__init(message);
    if (op->kind == KVS_OP_RANGE) {
        message->kind_case = KV__V1__OPERATION__KIND_RANGE;
        message->range = &operation->of.range;
        range_fill(&op->range, space_size, message->range);
    } else if (op->kind == KVS_OP_PUT) {
        message->kind_case = KV__V1__OPERATION__KIND_PUT;
        message->put = &operation->of.put;
        kv__v1__put_request__init(message->put);
        message->put->key =
            kvs_message_bytes(kvs_namespace_strip(op->key, space_size));
        message->put->value = kvs_message_bytes(op->value);
        message->put->lease = op->lease;
    } else {
        message->kind_case = KV__V1__OPERATION__KIND_DELETE_RANGE;
        message->delete_range = &operation->of.delete_range;
        kv__v1__delete_range_request__init(message->delete_range);
        kvs_remote_span(&op->range.span, space_size,
                        &message->delete_range->key,
                        &message->delete_range->end);
    }
}

/* Convert `ops` to a list of messages in the write's memory. Returns NULL if
 * out of memory. */
static Kv__V1__Operation **
operations_make(const struct kvs_write *write, const struct kvs_ops *ops)
{
    struct operation **operations = kvs_message_list(
        &write->memory, ops->n_items, sizeof(struct operation));
    size_t i;

    for (i = 0; operations != NULL && i < ops->n_items; i++) {
        operation_fill(&ops->items[i], write->txn.space.size, operations[i]);
    }
    /* `message` is the first member */
    return (Kv__V1__Operation **)(void *)operations;
}

/* Convert a comparison to its message. The casts rely on the enums for targets
 * and relations having the same order as in kv.proto. */
static void
compare_fill(const struct kvs_compare *compare, size_t space_size,
             Kv__V1__Compare *message)
{
    kv__v1__compare__init(message);
    message->key =
        kvs_message_bytes(kvs_namespace_strip(compare->key, space_size));
    message->result = (Kv__V1__Compare__Result)compare->relation;
    message->target_case =
        (Kv__V1__Compare__TargetCase)(KV__V1__COMPARE__TARGET_VALUE +
                                      (int)compare->target);
    if (compare->target == KVS_TARGET_VALUE) {
        message->value = kvs_message_bytes(compare->value);
    } else {
        message->version = compare->number; /* a union: sets any numeric
                                               target */
    }
}

static Kv__V1__Compare **
compares_make(const struct kvs_write *write)
{
    size_t n = write->txn.n_compares;
    Kv__V1__Compare **compares =
        kvs_message_list(&write->memory, n, sizeof(Kv__V1__Compare));
    size_t i;

    for (i = 0; compares != NULL && i < n; i++) {
        compare_fill(&write->txn.compares[i], write->txn.space.size,
                     compares[i]);
    }
    return compares;
}

/* Build the Txn request in the write's memory. Returns NULL if out of
 * memory. */
static const Kv__V1__TxnRequest *
txn_make(const struct kvs_write *write)
{
    const struct kvs_memory *memory = &write->memory;
    Kv__V1__TxnRequest *txn = memory->alloc(memory->arg, sizeof(*txn));

    if (txn == NULL) {
        return NULL;
    }
    kv__v1__txn_request__init(txn);
    txn->compares = compares_make(write);
    txn->n_compares = write->txn.n_compares;
    txn->then = operations_make(write, &write->txn.then);
    txn->n_then = write->txn.then.n_items;
    txn->otherwise = operations_make(write, &write->txn.otherwise);
    txn->n_otherwise = write->txn.otherwise.n_items;
    if (write->txn.store_id != NULL) {
        txn->store_id = write->txn.store_id;
    }
    return txn->compares == NULL || txn->then == NULL || txn->otherwise == NULL
               ? NULL
               : txn;
}

/* -- reading --------------------------------------------------------------- */

static enum rpcrt_code
page_take(const Kv__V1__RangeReply *page, const struct kvs_memory *memory,
          struct common_error *ret_error, struct kvs_result *ret_result)
{
    *ret_result =
        (struct kvs_result){.more = page->more, .n_entries = page->n_entries};
    return kvs_entries_copy(page->entries, page->n_entries,
                            (struct kvs_slice){NULL, 0}, memory,
                            &ret_result->entries)
               ? RPCRT_OK
               : common_error_no_memory(ret_error);
}

static bool
loaded_take(struct kvs_read *read, const Kv__V1__LoadReply *reply)
{
    const struct kvs_memory *memory = &read->memory;
    struct kvs_entry *entry = memory->alloc(memory->arg, sizeof(*entry));

    if (entry == NULL) {
        return false;
    }
    entry->key = kvs_slice_text("");
    entry->version = 1;
    entry->value = (struct kvs_slice){reply->value.data, reply->value.len};
    read->result = (struct kvs_result){.entries = entry, .n_entries = 1};
    return kvs_slice_dup(memory, &entry->value);
}

static void
on_load(struct rpcrt_call *call, void *arg)
{
    struct job *job = arg;
    const Kv__V1__LoadReply *reply;

    if (reply_check(job, kv_load_take(call, &reply)) &&
        header_take(job, reply->header) && !loaded_take(job->read, reply)) {
        (void)common_error_no_memory(&job->read->error);
    }
    job_end(job);
}

static void
on_range(struct rpcrt_call *call, void *arg)
{
    struct job *job = arg;
    struct kvs_read *read = job->read;
    const Kv__V1__RangeReply *reply;

    if (reply_check(job, kv_range_take(call, &reply)) &&
        header_take(job, reply->header)) {
        (void)page_take(reply, &read->memory, &read->error, &read->result);
    }
    job_end(job);
}

static bool
remote_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct job *job = job_begin(engine, read->space, &read->request);
    Kv__V1__RangeRequest range;
    Kv__V1__LoadRequest load = KV__V1__LOAD_REQUEST__INIT;
    char key[KVS_ID_DIGITS + 1];

    if (job == NULL) {
        return true;
    }
    job->read = read;
    if (read->space.size > 0) {
        range_fill(&read->range, read->space.size, &range);
        kv_range_start(job->call, &range, on_range, job);
    } else {
        (void)snprintf(key, sizeof(key), "%.*s",
                       (int)read->range.span.first.size - 1,
                       (const char *)read->range.span.first.data + 1);
        load.key = key;
        kv_load_start(job->call, &load, on_load, job);
    }
    return false;
}

/* -- writing --------------------------------------------------------------- */

static enum rpcrt_code
result_take(const Kv__V1__OperationReply *reply, const struct kvs_op *op,
            struct kvs_write *write, struct kvs_result *result)
{
    if (op->kind == KVS_OP_RANGE &&
        reply->kind_case == KV__V1__OPERATION_REPLY__KIND_RANGE) {
        return page_take(reply->range, &write->memory, &write->error, result);
    }
    if (op->kind == KVS_OP_DELETE &&
        reply->kind_case == KV__V1__OPERATION_REPLY__KIND_DELETE_RANGE) {
        result->deleted = reply->delete_range->deleted;
        return RPCRT_OK;
    }
    return op->kind == KVS_OP_PUT &&
                   reply->kind_case == KV__V1__OPERATION_REPLY__KIND_PUT
               ? RPCRT_OK
               : common_error_set(&write->error, RPCRT_INTERNAL,
                                  "the reply doesn't match the request");
}

/* Copy the results of a Txn into the write's memory, because the reply belongs
 * to the call. Returns OK, or sets and returns the write's error. */
static enum rpcrt_code
results_take(const Kv__V1__TxnReply *reply, struct kvs_write *write)
{
    const struct kvs_memory *memory = &write->memory;
    const struct kvs_ops *ops =
        reply->succeeded ? &write->txn.then : &write->txn.otherwise;
    size_t i;

    write->succeeded = reply->succeeded;
    if (reply->n_replies != ops->n_items) {
        return common_error_set(&write->error, RPCRT_INTERNAL,
                                "%zu answers to %zu operations",
                                reply->n_replies, ops->n_items);
    }
    write->results = memory->alloc(memory->arg, (ops->n_items + 1) *
                                                    sizeof(*write->results));
    if (write->results == NULL) {
        return common_error_no_memory(&write->error);
    }
    write->n_results = ops->n_items;
    for (i = 0; i < ops->n_items; i++) {
        if (result_take(reply->replies[i], &ops->items[i], write,
                        &write->results[i]) != RPCRT_OK) {
            return write->error.code;
        }
    }
    return RPCRT_OK;
}

/* Copy the key that the remote server generated for a Store into the write's
 * result. Returns false if out of memory. */
static bool
stored_take(struct kvs_write *write, const Kv__V1__StoreReply *reply)
{
    const struct kvs_memory *memory = &write->memory;
    struct kvs_entry *entry = memory->alloc(memory->arg, sizeof(*entry));

    write->results = memory->alloc(memory->arg, sizeof(*write->results));
    if (entry == NULL || write->results == NULL) {
        return false;
    }
    entry->key.size = strlen(reply->key);
    entry->key.data =
        memory->copy(memory->arg, reply->key, entry->key.size + 1);
    write->results->entries = entry;
    write->n_results = 1;
    write->succeeded = true;
    return entry->key.data != NULL;
}

static void
on_store(struct rpcrt_call *call, void *arg)
{
    struct job *job = arg;
    const Kv__V1__StoreReply *reply;

    if (reply_check(job, kv_store_take(call, &reply)) &&
        header_take(job, reply->header) && !stored_take(job->write, reply)) {
        (void)common_error_no_memory(&job->write->error);
    }
    kvs_remote_correct(call, &job->write->error);
    job_end(job);
}

static void
on_txn(struct rpcrt_call *call, void *arg)
{
    struct job *job = arg;
    const Kv__V1__TxnReply *reply;

    if (reply_check(job, kv_txn_take(call, &reply)) &&
        header_take(job, reply->header)) {
        (void)results_take(reply, job->write);
    }
    if (!kvs_plan_only_reads(&job->write->txn)) {
        kvs_remote_correct(call, &job->write->error);
    }
    job_end(job);
}

/* Return UNIMPLEMENTED for an operation that only the server with the store can
 * perform. */
static enum rpcrt_code
fail_unsupported(struct kvs_engine *engine, struct common_error *ret_error)
{
    return common_error_set(
        ret_error, RPCRT_UNIMPLEMENTED,
        "this server has no store of its own: ask %.200s",
        rpcrt_channel_address(remote_of(engine)->peer.channel));
}

static bool
remote_write(struct kvs_engine *engine, struct kvs_write *write)
{
    const Kv__V1__TxnRequest *txn;
    Kv__V1__StoreRequest store = KV__V1__STORE_REQUEST__INIT;
    struct job *job;

    if (write->kind != KVS_WRITE_TXN) {
        (void)fail_unsupported(engine, &write->error);
        return true;
    }
    txn = txn_make(write);
    if (txn == NULL) {
        (void)common_error_no_memory(&write->error);
        return true;
    }
    job = job_begin(engine,
                    write->txn.space.size > 0 ? write->txn.space : write->owner,
                    &write->request);
    if (job == NULL) {
        return true;
    }
    job->write = write;
    if (write->txn.space.size > 0) {
        kv_txn_start(job->call, txn, on_txn, job);
    } else {
        store.value = txn->then[0]->put->value;
        kv_store_start(job->call, &store, on_store, job);
    }
    return false;
}

/* -- status and unsupported operations ------------------------------------- */

static enum rpcrt_code
remote_status(struct kvs_engine *engine, struct rpcrt_ctx *caller,
              struct common_error *ret_error, struct kvs_status *ret_status)
{
    const Kv__V1__StatusRequest request = KV__V1__STATUS_REQUEST__INIT;
    struct kvs_remote *remote = remote_of(engine);
    const Kv__V1__StatusReply *reply;
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code;

    if (common_peer_call(&remote->peer, kvs_wait_ms(caller, TIMEOUT_MS),
                         &call) != RPCRT_OK) {
        return common_error_no_memory(ret_error);
    }
    rpcrt_call_set_parent(call, caller);
    *ret_status = (struct kvs_status){.size = 0};
    code = kv_status(call, &request, &reply);
    if (code != RPCRT_OK) {
        code = kvs_remote_fail(call, true, ret_error);
    } else {
        code = kvs_remote_header(reply->header, ret_error, &ret_status->header);
        ret_status->oldest_revision = reply->oldest_revision;
        ret_status->history = reply->history;
        ret_status->size = reply->size;
        ret_status->size_max = reply->size_max;
        ret_status->full = reply->full;
        (void)snprintf(ret_status->stopped, sizeof(ret_status->stopped), "%s",
                       reply->stopped);
    }
    rpcrt_call_free(call);
    return code;
}

static enum rpcrt_code
remote_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
            struct common_error *ret_error, struct kvs_header *ret_header)
{
    (void)scan;
    (void)ret_header;
    return fail_unsupported(engine, ret_error);
}

static enum rpcrt_code
remote_log(struct kvs_engine *engine, struct kvs_log *log,
           struct common_error *ret_error, struct kvs_header *ret_header)
{
    (void)log;
    (void)ret_header;
    return fail_unsupported(engine, ret_error);
}

static enum rpcrt_code
remote_audit(struct kvs_engine *engine, struct kvs_audit *audit,
             struct common_error *ret_error)
{
    (void)audit;
    return fail_unsupported(engine, ret_error);
}

/* -- opening and closing --------------------------------------------------- */

static void
remote_close(struct kvs_engine *engine)
{
    struct kvs_remote *remote = remote_of(engine);

    common_call_pool_free(&remote->calls);
    common_peer_close(&remote->peer);
    (void)pthread_mutex_destroy(&remote->calls.lock);
    free(remote);
}

enum rpcrt_code
kvs_remote_open(const struct common_link *link, struct common_error *ret_error,
                struct kvs_remote **ret_remote)
{
    static const struct kvs_engine_ops ops = {.name = "origin",
                                              .close = remote_close,
                                              .read = remote_read,
                                              .write = remote_write,
                                              .status = remote_status,
                                              .scan = remote_scan,
                                              .log = remote_log,
                                              .audit = remote_audit};
    const struct rpcrt_channel_options options = {COMMON_STORE_CHANNEL};
    struct kvs_remote *remote = calloc(1, sizeof(*remote));

    if (remote == NULL) {
        return common_error_no_memory(ret_error);
    }
    if (common_peer_open(link->address, &link->tls, link->token_file, &options,
                         ret_error, &remote->peer) != RPCRT_OK) {
        free(remote);
        return ret_error->code;
    }
    (void)pthread_mutex_init(&remote->calls.lock, NULL);
    remote->base.ops = &ops;
    *ret_remote = remote;
    return RPCRT_OK;
}
