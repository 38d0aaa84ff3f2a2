#include "actor/txn.h"

#include <rpcrt/details.h>
#include <string.h>

/* The initial capacity of a list, which then doubles. */
#define LIST_MIN 8u
/* The longest pause that a RetryInfo can cause. */
#define PAUSE_MS_MAX 60000u

/* -- building -------------------------------------------------------------- */

void
rpcrt__txn_init(struct rpcrt__txn *txn, ProtobufCAllocator *memory)
{
    *txn = (struct rpcrt__txn){.memory = memory};
    kv__v1__txn_request__init(&txn->request);
}

static void *
memory_new(struct rpcrt__txn *txn, size_t size)
{
    void *block = txn->memory->alloc(txn->memory->allocator_data, size);

    txn->failed |= block == NULL;
    return block;
}

/* Return `list`, which has `n` parts, or a larger copy, with capacity for one
 * more. Sets `failed` and returns NULL at the limit, or if out of memory. */
static void *
list_grow(struct rpcrt__txn *txn, void *list, size_t n)
{
    void **more;

    if (n == RPCRT__TXN_MAX) {
        txn->failed = true;
        return NULL;
    }
    if (n > 0 && (n < LIST_MIN || (n & (n - 1)) != 0)) {
        return list;
    }
    more = memory_new(txn, (n == 0 ? LIST_MIN : 2 * n) * sizeof *more);
    if (more != NULL && n > 0) {
        memcpy(more, list, n * sizeof *more);
    }
    return more;
}

Kv__V1__Compare *
rpcrt__txn_expect(struct rpcrt__txn *txn, ProtobufCBinaryData key,
                  Kv__V1__Compare__TargetCase target, uint64_t revision)
{
    Kv__V1__TxnRequest *request = &txn->request;
    Kv__V1__Compare **list =
        list_grow(txn, request->compares, request->n_compares);
    Kv__V1__Compare *compare =
        list == NULL ? NULL : memory_new(txn, sizeof *compare);

    if (compare != NULL) {
        kv__v1__compare__init(compare);
        compare->key = key;
        compare->target_case = target;
        compare->mod_revision = revision; /* sets whichever member of the oneof
                                             `target` selects */
        list[request->n_compares++] = compare;
        request->compares = list;
    }
    return compare;
}

/* An operation, together with the storage for its request. */
struct operation {
    Kv__V1__Operation base;
    union {
        Kv__V1__RangeRequest range;
        Kv__V1__PutRequest put;
        Kv__V1__DeleteRangeRequest deletion;
    };
};

/* Append an operation to the `then` or `otherwise` branch. The caller
 * initialises its request. Returns NULL on failure. */
static struct operation *
operation_add(struct rpcrt__txn *txn, bool otherwise,
              Kv__V1__Operation__KindCase kind)
{
    Kv__V1__TxnRequest *request = &txn->request;
    Kv__V1__Operation ***all = otherwise ? &request->otherwise : &request->then;
    size_t *n = otherwise ? &request->n_otherwise : &request->n_then;
    Kv__V1__Operation **list = list_grow(txn, *all, *n);
    struct operation *operation =
        list == NULL ? NULL : memory_new(txn, sizeof *operation);

    if (operation != NULL) {
        kv__v1__operation__init(&operation->base);
        operation->base.kind_case = kind;
        /* sets whichever member of the oneof `kind` selects */
        operation->base.range = &operation->range;
        list[(*n)++] = &operation->base;
        *all = list;
    }
    return operation;
}

Kv__V1__PutRequest *
rpcrt__txn_put(struct rpcrt__txn *txn, ProtobufCBinaryData key,
               ProtobufCBinaryData value)
{
    struct operation *operation =
        operation_add(txn, false, KV__V1__OPERATION__KIND_PUT);

    if (operation == NULL) {
        return NULL;
    }
    kv__v1__put_request__init(&operation->put);
    operation->put.key = key;
    operation->put.value = value;
    return &operation->put;
}

void
rpcrt__txn_delete(struct rpcrt__txn *txn, ProtobufCBinaryData key)
{
    struct operation *operation =
        operation_add(txn, false, KV__V1__OPERATION__KIND_DELETE_RANGE);

    if (operation != NULL) {
        kv__v1__delete_range_request__init(&operation->deletion);
        operation->deletion.key = key;
    }
}

Kv__V1__RangeRequest *
rpcrt__txn_read(struct rpcrt__txn *txn, ProtobufCBinaryData key, bool otherwise)
{
    struct operation *operation =
        operation_add(txn, otherwise, KV__V1__OPERATION__KIND_RANGE);

    if (operation == NULL) {
        return NULL;
    }
    kv__v1__range_request__init(&operation->range);
    operation->range.key = key;
    return &operation->range;
}

/* Each compare's key counts twice, because the keys that are read are the
 * compared ones. */
bool
rpcrt__txn_is_too_large(const struct rpcrt__txn *txn)
{
    const Kv__V1__TxnRequest *request = &txn->request;
    size_t i, bytes = 0;

    for (i = 0; i < request->n_compares; i++) {
        bytes += 2 * request->compares[i]->key.len;
    }
    for (i = 0; i < request->n_then; i++) {
        const Kv__V1__Operation *step = request->then[i];

        if (step->kind_case == KV__V1__OPERATION__KIND_PUT) {
            if (step->put->value.len > RPCRT__VALUE_BYTES_MAX) {
                return true;
            }
            bytes += step->put->key.len + step->put->value.len;
        } else if (step->kind_case == KV__V1__OPERATION__KIND_DELETE_RANGE) {
            bytes += step->delete_range->key.len;
        }
    }
    return bytes > RPCRT__TXN_BYTES_MAX;
}

/* -- replies --------------------------------------------------------------- */

bool
rpcrt__txn_reply_is_complete(const struct rpcrt__txn *txn,
                             const Kv__V1__TxnReply *reply)
{
    const Kv__V1__TxnRequest *request = &txn->request;
    Kv__V1__Operation *const *asked =
        reply->succeeded ? request->then : request->otherwise;
    size_t i, n = reply->succeeded ? request->n_then : request->n_otherwise;

    for (i = 0; i < n; i++) {
        if (asked[i]->kind_case == KV__V1__OPERATION__KIND_RANGE &&
            (i >= reply->n_replies ||
             reply->replies[i]->kind_case !=
                 KV__V1__OPERATION_REPLY__KIND_RANGE)) {
            return false;
        }
    }
    return reply->header != NULL && reply->n_replies <= n &&
           (reply->succeeded || request->n_compares > 0);
}

bool
rpcrt__txn_should_retry(const struct rpcrt_call *call, bool changes,
                        bool *uncertain)
{
    enum rpcrt_origin origin = rpcrt_call_origin(call);
    bool transient = false;

    switch (rpcrt_call_code(call)) {
    case RPCRT_OK: /* the reply was incomplete */
    case RPCRT_CANCELLED:
    case RPCRT_UNKNOWN:
    case RPCRT_DEADLINE_EXCEEDED:
    case RPCRT_INTERNAL:
    case RPCRT_UNAVAILABLE:
        transient = true;
        break;
    case RPCRT_RESOURCE_EXHAUSTED:
        /* From the runtime, this is a temporary server limit. A full store
         * reports it from the handler. */
        transient = origin == RPCRT_ORIGIN_RUNTIME;
        break;
    case RPCRT_ABORTED: /* a conflict with other writers: nothing was changed */
        return true;
    case RPCRT_INVALID_ARGUMENT:
        if (origin == RPCRT_ORIGIN_HANDLER) {
            return false; /* the store rejected every earlier attempt too */
        }
        break;
    case RPCRT_OUT_OF_RANGE: /* the store or the revision no longer exists */
        return false;
    default:
        break;
    }
    if (changes && rpcrt_call_may_have_run(call) &&
        (transient || origin != RPCRT_ORIGIN_HANDLER)) {
        *uncertain = true;
    }
    return transient || *uncertain;
}

uint32_t
rpcrt__txn_pause_ms(const struct rpcrt_call *call, uint32_t backoff_ms)
{
    uint64_t least_ms;

    if (!rpcrt_call_retry_info(call, &least_ms) ||
        least_ms == RPCRT__TXN_BUSY_MS || least_ms <= backoff_ms) {
        return backoff_ms;
    }
    return least_ms < PAUSE_MS_MAX ? (uint32_t)least_ms : PAUSE_MS_MAX;
}
