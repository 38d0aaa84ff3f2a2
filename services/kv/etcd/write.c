/*
 * Runs transactions on etcd. Each becomes one etcd transaction, so it is
 * atomic. A transaction that writes is never resent, because the engine can't
 * tell whether that is safe.
 *
 * etcd has no namespaces, and doesn't limit the keys deleted or the bytes
 * returned. Where these rules matter, a precheck reads the affected keys first.
 * Only etcd decides which branch runs, so a branch that breaks a rule is
 * replaced with an operation that etcd rejects.
 *
 * etcd's "no space" leaves a write's outcome open. So while etcd seems full, a
 * transaction with puts asks for space first, and is refused without being sent.
 * A wrong guess either way costs only a round trip or an unknown outcome.
 */
#include "kv/convert/replies.h"
#include "kv/etcd/inner.h"
#include "kv/lease/keys.h"
#include "text/service_phrases.h"

/* The overhead of each deleted key in a message to watchers, in bytes. */
#define CHANGE_SIZE 24u
/* The most bytes of changes in one message to watchers, leaving space for its
 * other fields. */
#define CHANGES_SIZE_MAX ((4u << 20) - 4096u)

static void step(struct etcd_job *job);

bool
etcd_lease_is_of(struct kvs_slice value, struct kvs_slice space)
{
    return value.size == KVS_LEASE_TIME_SIZE + space.size &&
           memcmp(value.data + KVS_LEASE_TIME_SIZE, space.data, space.size) ==
               0;
}

/* -- rules that etcd doesn't enforce --------------------------------------- */

/* Return true if `op` reads the values of a key range, whose total size etcd
 * can't limit. */
static bool
reads_much(const struct kvs_op *op)
{
    return op->kind == KVS_OP_RANGE && !op->range.keys_only &&
           !op->range.span.one;
}

/* Return the most bytes of keys and values that `op` can add to a Txn's reply,
 * unless it reads_much(). */
static size_t
read_size_max(const struct kvs_op *op)
{
    if (op->kind != KVS_OP_RANGE) {
        return 0;
    }
    if (!op->range.span.one) {
        return (size_t)kvs_page_limit(&op->range) * KVS_KEY_SIZE_MAX;
    }
    return KVS_KEY_SIZE_MAX + (op->range.keys_only ? 0 : KVS_VALUE_SIZE_MAX);
}

/* Initialise the zeroed `list` for the branch `ops`, and mark the operations
 * that need a precheck. Rejects the branch if a read names another store. */
static void
list_init(const struct etcd_job *job, const struct kvs_ops *ops,
          struct etcd_list *list)
{
    struct kvs_slice space = job->write->txn.space;
    /* Internal namespaces have no rules to check. */
    bool is_own = space.size > 0 && space.data[0] == '!';
    bool deletes_many = false;
    bool reads = false;
    size_t read_size = 0;
    size_t i;

    list->ops = ops;
    for (i = 0; i < ops->n_items; i++) {
        const struct kvs_op *op = &ops->items[i];

        list->writes |= op->kind != KVS_OP_RANGE;
        deletes_many |= op->kind == KVS_OP_DELETE && !op->range.span.one;
        reads |= reads_much(op);
        read_size += read_size_max(op);
        if (op->kind == KVS_OP_RANGE && !list->rejected) {
            list->rejected =
                kvs_check_store(job->etcd->store_id, op->range.store_id,
                                &list->error) != RPCRT_OK;
        }
    }
    reads |= read_size > KVS_TXN_BYTES_MAX;
    for (i = 0; i < ops->n_items; i++) {
        const struct kvs_op *op = &ops->items[i];
        bool has_rule = op->kind == KVS_OP_PUT      ? op->lease != 0
                        : op->kind == KVS_OP_DELETE ? deletes_many
                                                    : list->writes && reads;

        list->needs_precheck[i] =
            (has_rule && !is_own) || etcd_reads_early(list, op);
        list->n_prechecks += list->needs_precheck[i];
    }
}

/* The totals that a branch's precheck found, to compare with the limits. */
struct found {
    uint64_t n_deleted;
    size_t put_bytes;
    size_t read_bytes;
};

static void
page_count(const Etcdserverpb__RangeResponse *page, const struct kvs_op *op,
           size_t skip, struct found *found)
{
    size_t limit = kvs_page_limit(&op->range);
    size_t bytes = 0;
    size_t i;

    for (i = 0; i < page->n_kvs && i < limit; i++) {
        size_t more = page->kvs[i]->key.len - skip + page->kvs[i]->value.len;

        if (i > 0 && bytes + more > KVS_PAGE_BYTES_MAX) {
            break;
        }
        bytes += more;
    }
    found->read_bytes += bytes;
}

/* Return true if `page` has a lease record that belongs to the namespace
 * `space`. */
static bool
lease_is_of(const Etcdserverpb__RangeResponse *page, struct kvs_slice space)
{
    struct kvs_slice value;

    if (page->n_kvs == 0) {
        return false;
    }
    value =
        (struct kvs_slice){page->kvs[0]->value.data, page->kvs[0]->value.len};
    return etcd_lease_is_of(value, space);
}

static bool
op_precheck(const struct etcd_job *job, struct etcd_list *list,
            const struct kvs_op *op, const Etcdserverpb__RangeResponse *page,
            struct found *found)
{
    const struct kvs_write *write = job->write;

    if (op->kind == KVS_OP_DELETE) {
        found->n_deleted += (uint64_t)page->count;
    } else if (op->kind == KVS_OP_RANGE) {
        page_count(page, op, job->etcd->prefix_size + write->txn.space.size + 1,
                   found);
    } else if (!lease_is_of(page, write->txn.space)) {
        (void)common_error_set(&list->error, RPCRT_NOT_FOUND,
                               "there is no lease %llu, or it has ended",
                               (unsigned long long)op->lease);
        return false;
    }
    return true;
}

static bool
found_check(const struct found *found, struct common_error *ret_error)
{
    if (found->n_deleted > KVS_DELETES_MAX) {
        (void)common_error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                               "more than %u keys " KVS_SAYS_TOO_MANY_TO_DELETE,
                               KVS_DELETES_MAX);
        return false;
    }
    if (found->put_bytes + found->n_deleted * (KVS_KEY_SIZE_MAX + CHANGE_SIZE) >
        CHANGES_SIZE_MAX) {
        (void)common_error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                               "the transaction changes more bytes of keys and "
                               "values than can be sent to watchers");
        return false;
    }
    if (found->read_bytes > KVS_TXN_BYTES_MAX) {
        (void)common_error_set(
            ret_error, RPCRT_RESOURCE_EXHAUSTED,
            "the transaction would return more than %u bytes",
            KVS_TXN_BYTES_MAX);
        return false;
    }
    return true;
}

/* Evaluate the reply to a precheck, and mark `list` as rejected if it breaks a
 * rule. */
static void
list_decide(const struct etcd_job *job, struct etcd_list *list,
            const Etcdserverpb__TxnResponse *reply)
{
    struct found found = {.n_deleted = 0};
    size_t n = 0;
    size_t i;

    for (i = 0; i < list->ops->n_items; i++) {
        const struct kvs_op *op = &list->ops->items[i];
        const Etcdserverpb__ResponseOp *response;

        found.put_bytes += op->key.size + op->value.size;
        if (!list->needs_precheck[i]) {
            continue;
        }
        response = n < reply->n_responses ? reply->responses[n++] : NULL;
        if (response == NULL ||
            response->response_case !=
                ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
            list->rejected = true;
            (void)common_error_set(&list->error, RPCRT_INTERNAL,
                                   "etcd left an answer out");
            return;
        }
        if (!op_precheck(job, list, op, response->response_range, &found)) {
            list->rejected = true;
            return;
        }
    }
    list->rejected = !found_check(&found, &list->error);
}

/* -- results --------------------------------------------------------------- */

static bool
range_take(const struct etcd_job *job, const struct kvs_op *op,
           const Etcdserverpb__RangeResponse *reply, struct kvs_result *result,
           size_t *bytes)
{
    struct kvs_page page;
    bool taken;

    kvs_page_begin(&page, &job->write->request, &op->range,
                   job->write->txn.space.size, result);
    taken = etcd_page_take(job->etcd, &page, reply);
    result->more = result->more || reply->more;
    *bytes += page.bytes;
    return taken;
}

/* Convert the response to operation `i` of `list` into its result. The deletion
 * of an empty range was sent as a count, whose response is ignored. Returns false
 * if out of memory. */
static bool
response_take(const struct etcd_job *job, struct etcd_list *list, size_t i,
              const Etcdserverpb__ResponseOp *response)
{
    const struct kvs_memory *memory = &job->write->memory;
    const struct kvs_op *op = &list->ops->items[i];
    struct kvs_result *result;

    if (list->results == NULL) {
        list->results = memory->alloc(memory->arg, list->ops->n_items *
                                                       sizeof(*list->results));
        if (list->results == NULL) {
            return false;
        }
    }
    result = &list->results[i];
    switch (response->response_case) {
    case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE:
        return op->kind != KVS_OP_RANGE ||
               range_take(job, op, response->response_range, result,
                          &list->read_bytes);
    case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE:
        result->deleted = (uint64_t)response->response_delete_range->deleted;
        break;
    default:
        break;
    }
    return true;
}

/* Keep the results of the early reads, from a precheck that `list` has passed.
 * Returns false if out of memory. */
static bool
early_take(const struct etcd_job *job, struct etcd_list *list,
           const Etcdserverpb__TxnResponse *reply)
{
    size_t n = 0;
    size_t i;

    for (i = 0; i < list->ops->n_items; i++) {
        if (etcd_reads_early(list, &list->ops->items[i])) {
            if (!response_take(job, list, i, reply->responses[n])) {
                return false;
            }
            list->n_early++;
        }
        n += list->needs_precheck[i];
    }
    return true;
}

/* Convert the responses for the branch that ran into the write's results. The
 * responses to reads come first: see txn_request.c. */
static enum rpcrt_code
results_take(struct etcd_job *job, const Etcdserverpb__TxnResponse *reply)
{
    struct kvs_write *write = job->write;
    struct etcd_list *list = &job->lists[reply->succeeded ? 0 : 1];
    const struct kvs_ops *ops = list->ops;
    size_t n_dummies = reply->succeeded && etcd_only_compares(&write->txn);
    size_t n = 0;
    size_t i;
    int pass;

    if (reply->n_responses != ops->n_items - list->n_early + n_dummies) {
        return common_error_set(&write->error, RPCRT_INTERNAL,
                                "%.100s left an answer out",
                                rpcrt_call_peer(job->call));
    }
    for (pass = 0; pass < 2; pass++) {
        for (i = 0; i < ops->n_items; i++) {
            if ((ops->items[i].kind == KVS_OP_RANGE) == (pass == 0) &&
                !etcd_reads_early(list, &ops->items[i]) &&
                !response_take(job, list, i, reply->responses[n++])) {
                return kvs_reply_lost(&write->error);
            }
        }
    }
    write->results = list->results;
    write->n_results = ops->n_items;
    return list->read_bytes <= KVS_TXN_BYTES_MAX
               ? RPCRT_OK
               : common_error_set(&write->error, RPCRT_RESOURCE_EXHAUSTED,
                                  "the transaction would return more than %u "
                                  "bytes",
                                  KVS_TXN_BYTES_MAX);
}

/* Return true if the transaction changed a key, and so created the revision in
 * its header. */
static bool
has_changed(const Etcdserverpb__TxnResponse *reply)
{
    size_t i;

    for (i = 0; i < reply->n_responses; i++) {
        const Etcdserverpb__ResponseOp *response = reply->responses[i];

        if (response->response_case ==
                ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT ||
            (response->response_case ==
                 ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE &&
             response->response_delete_range->deleted > 0)) {
            return true;
        }
    }
    return false;
}

static void
reply_take(struct etcd_job *job, const Etcdserverpb__TxnResponse *reply)
{
    struct kvs_write *write = job->write;

    write->succeeded = reply->succeeded;
    if (etcd_job_header(job, reply->header, &write->header) != RPCRT_OK) {
        return;
    }
    if (has_changed(reply)) {
        etcd_note_change(job->etcd, write->header.revision);
    }
    if (results_take(job, reply) != RPCRT_OK && has_changed(reply)) {
        write->error.code = RPCRT_INTERNAL; /* other codes would promise that
                                               nothing changed */
    }
}

/* Return the rejected branch whose failing operation caused the call's error,
 * or NULL if the error has another cause. If both branches are rejected, the
 * second fails with a different code: see txn_request.c. */
static const struct etcd_list *
rejected_list(const struct etcd_job *job)
{
    const struct etcd_list *lists = job->lists;
    enum rpcrt_code code = rpcrt_call_code(job->call);

    if (lists[0].rejected && lists[1].rejected && code == RPCRT_OUT_OF_RANGE) {
        return &lists[1];
    }
    if (code != RPCRT_INVALID_ARGUMENT ||
        strstr(rpcrt_call_message(job->call), "key not found") == NULL) {
        return NULL;
    }
    return lists[0].rejected ? &lists[0] : lists[1].rejected ? &lists[1] : NULL;
}

/* Reduce `job->part_max` to a quarter if the reply was too large, and return
 * true to retry. Use this only for requests that don't write. The resulting
 * pages may be shorter than necessary. */
static bool
part_shrink(struct etcd_job *job)
{
    if (!etcd_was_too_large(job->call) || job->part_max == 1) {
        return false;
    }
    job->part_max = (job->part_max + 3) / 4;
    return true;
}

static void
on_txn(struct rpcrt_call *call, void *arg)
{
    struct etcd_job *job = arg;
    struct kvs_write *write = job->write;
    const Etcdserverpb__TxnResponse *reply;
    const struct etcd_list *rejected;

    write->error.code = RPCRT_OK;
    if (etcd_txn_take(call, &reply) == RPCRT_OK) {
        reply_take(job, reply);
    } else if (kvs_plan_only_reads(&write->txn) && part_shrink(job)) {
        step(job);
        return;
    } else {
        rejected = rejected_list(job);
        if (rejected != NULL) {
            write->error = rejected->error;
        } else {
            (void)etcd_fail(call, !kvs_plan_only_reads(&write->txn),
                            &write->error);
            etcd_note_fullness(job->etcd, call);
        }
    }
    etcd_job_end(job);
}

/* -- a full etcd ----------------------------------------------------------- */

void
etcd_space_ask(const struct kvs_etcd *etcd, struct rpcrt_call *call,
               rpcrt_done_fn *done, void *arg)
{
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT, *ops = &op;
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

    put.key = kvs_message_bytes(kvs_slice_text(etcd->prefix));
    op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    op.request_put = &put;
    request.failure = &ops;
    request.n_failure = 1;
    etcd_txn_start(call, &request, done, arg);
}

bool
etcd_space_take(struct kvs_etcd *etcd, struct rpcrt_call *call)
{
    bool has_space = etcd_txn_take(call, NULL) == RPCRT_OK;

    if (has_space) {
        atomic_store(&etcd->seems_full, false);
    }
    return has_space;
}

static void
on_space(struct rpcrt_call *call, void *arg)
{
    struct etcd_job *job = arg;

    if (etcd_space_take(job->etcd, call)) {
        etcd_txn_start(call, job->txn, on_txn, job);
    } else {
        (void)etcd_fail(call, false, &job->write->error);
        etcd_job_end(job);
    }
}

static bool
has_put(Etcdserverpb__RequestOp *const *ops, size_t n)
{
    while (n > 0 && ops[n - 1]->request_case !=
                        ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT) {
        n--;
    }
    return n > 0;
}

static void
txn_send(struct etcd_job *job, const Etcdserverpb__TxnRequest *txn)
{
    job->txn = txn;
    if (atomic_load(&job->etcd->seems_full) &&
        (has_put(txn->success, txn->n_success) ||
         has_put(txn->failure, txn->n_failure))) {
        etcd_space_ask(job->etcd, job->call, on_space, job);
    } else {
        etcd_txn_start(job->call, txn, on_txn, job);
    }
}

/* -- prechecks ------------------------------------------------------------- */

static void
on_precheck(struct rpcrt_call *call, void *arg)
{
    struct etcd_job *job = arg;
    struct etcd_list *list = &job->lists[job->n_prechecked - 1];
    const Etcdserverpb__TxnResponse *reply;
    enum rpcrt_code code = etcd_txn_take(call, &reply);

    job->write->error.code = RPCRT_OK;
    if (code == RPCRT_OK) {
        list_decide(job, list, reply);
        if (!list->rejected && !early_take(job, list, reply)) {
            list->rejected = true;
            (void)common_error_no_memory(&list->error);
        }
    } else if (part_shrink(job)) {
        job->n_prechecked--;
    } else if (code == RPCRT_RESOURCE_EXHAUSTED || code == RPCRT_OUT_OF_RANGE) {
        list->rejected = true;
        (void)etcd_fail(call, false, &list->error);
    } else {
        (void)etcd_fail(call, false, &job->write->error);
        etcd_job_end(job);
        return;
    }
    step(job);
}

/* Send the next precheck that is needed, or the transaction itself if none
 * remains. */
static void
step(struct etcd_job *job)
{
    struct etcd_list *list = NULL;
    const Etcdserverpb__TxnRequest *request;

    while (list == NULL && job->n_prechecked < 2) {
        list = &job->lists[job->n_prechecked++];
        list = list->rejected || list->n_prechecks == 0 ? NULL : list;
    }
    request =
        list == NULL ? etcd_txn_request(job) : etcd_precheck_request(job, list);
    if (request == NULL) {
        (void)common_error_no_memory(&job->write->error);
        etcd_job_end(job);
    } else if (list != NULL) {
        etcd_txn_start(job->call, request, on_precheck, job);
    } else {
        txn_send(job, request);
    }
}

bool
etcd_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct kvs_etcd *etcd = kvs_etcd_of(engine);
    struct etcd_job *job;

    if (write->kind != KVS_WRITE_TXN) {
        etcd_maintain(etcd, write);
        return true;
    }
    if (kvs_check_store(etcd->store_id, write->txn.store_id, &write->error) !=
        RPCRT_OK) {
        return true;
    }
    job = etcd_job_begin(etcd, &write->request, ETCD_TIMEOUT_MS);
    if (job == NULL) {
        return true;
    }
    job->write = write;
    job->part_max = KVS_PAGE_ENTRIES_MAX + 1;
    list_init(job, &write->txn.then, &job->lists[0]);
    list_init(job, &write->txn.otherwise, &job->lists[1]);
    step(job);
    return false;
}
