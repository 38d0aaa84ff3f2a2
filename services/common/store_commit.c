/*
 * Changing records: expectations, puts and deletions are combined into one
 * transaction, which is resent if its reply is lost.
 */
#include "common/store_inner.h"

#include <rpcrt/pack.h>
#include <sodium.h>
#include <string.h>

/* -- expectations ---------------------------------------------------------- */

static void
expect(struct common_work *work, const char *key, uint64_t revision)
{
    if (common_work_continue(work) &&
        !common_optimistic_has(work, key, revision)) {
        (void)rpcrt__txn_expect(&work->txn, common_work_key(work, key),
                                KV__V1__COMPARE__TARGET_MOD_REVISION, revision);
    }
}

void
common_expect(struct common_work *work, const struct common_record *record)
{
    expect(work, record->key, record->revision);
}

void
common_expect_absent(struct common_work *work, const char *key)
{
    expect(work, key, 0);
}

/* -- changes --------------------------------------------------------------- */

/* Serialise `message`, which may be NULL, and append the commit's mark. Returns
 * an empty value if out of memory. */
static ProtobufCBinaryData
value_make(struct common_work *work, const ProtobufCMessage *message)
{
    ProtobufCBinaryData value = {0, NULL};
    size_t size = message == NULL ? 0 : rpcrt_packed_size(message);

    value.data = common_work_alloc(work, size + COMMON_MARK_SIZE);
    if (value.data == NULL) {
        return value;
    }
    if (message != NULL) {
        (void)rpcrt_pack(message, value.data);
    }
    memcpy(value.data + size, work->mark, COMMON_MARK_SIZE);
    value.len = size + COMMON_MARK_SIZE;
    return value;
}

static void
mark_make(struct common_work *work)
{
    memcpy(work->mark, common_mark_tag, COMMON_MARK_TAG_SIZE);
    randombytes_buf(work->mark + COMMON_MARK_TAG_SIZE,
                    COMMON_MARK_SIZE - COMMON_MARK_TAG_SIZE);
}

void
common_put(struct common_work *work, const char *key,
           const ProtobufCMessage *message)
{
    const Kv__V1__PutRequest *put;

    if (!common_work_continue(work)) {
        return;
    }
    if (work->first_put == NULL) {
        mark_make(work);
    }
    put = rpcrt__txn_put(&work->txn, common_work_key(work, key),
                         value_make(work, message));
    work->first_put = work->first_put == NULL ? put : work->first_put;
}

void
common_delete(struct common_work *work, const char *key)
{
    if (common_work_continue(work)) {
        rpcrt__txn_delete(&work->txn, common_work_key(work, key));
    }
}

/* -- the commit ------------------------------------------------------------ */

static bool
same_key(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
    return a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

static bool
expects_nothing(const Kv__V1__Compare *compare)
{
    return compare->target_case == KV__V1__COMPARE__TARGET_MOD_REVISION &&
           compare->mod_revision == 0;
}

/* Return true if `step` invalidates one of the transaction's expectations, so
 * that the transaction can't succeed twice. */
static bool
step_is_once(const Kv__V1__TxnRequest *txn, const Kv__V1__Operation *step)
{
    bool put = step->kind_case == KV__V1__OPERATION__KIND_PUT;
    const ProtobufCBinaryData *key =
        put ? &step->put->key : &step->delete_range->key;
    size_t i;

    for (i = 0; i < txn->n_compares; i++) {
        if (same_key(&txn->compares[i]->key, key) &&
            (put || !expects_nothing(txn->compares[i]))) {
            return true;
        }
    }
    return false;
}

/* Return true if sending the work's transaction twice has the same effect as
 * sending it once. */
static bool
takes_effect_once(const struct common_work *work)
{
    const Kv__V1__TxnRequest *txn = &work->txn.request;
    size_t i;

    for (i = 0; i < txn->n_then; i++) {
        if (step_is_once(txn, txn->then[i])) {
            return true;
        }
    }
    /* A transaction that only deletes is idempotent. */
    return work->first_put == NULL;
}

/* Handle a commit whose expectations failed. Returns OK if the first record put
 * has this commit's mark, which means that an earlier attempt succeeded.
 * Otherwise fails the work with ABORTED. */
static enum rpcrt_code
find_own(struct common_work *work, const Kv__V1__TxnReply *reply)
{
    const Kv__V1__RangeReply *found =
        reply->n_replies == 0 ? NULL : reply->replies[0]->range;

    if (found != NULL && found->n_entries == 1 &&
        common_value_has_mark(&found->entries[0]->value, work->mark)) {
        work->revision = found->entries[0]->mod_revision;
        common_optimistic_confirm(work);
        return RPCRT_OK;
    }
    return common_work_set_error(work, RPCRT_ABORTED,
                                 "another client changed it at the same time");
}

static void
commit(struct common_work *work)
{
    struct common_request request = {.txn = &work->txn, .changes = true};

    if (common_request_send(work, &request) != RPCRT_OK) {
        /* The error is already set in the work. */
    } else if (!request.txn_reply->succeeded) {
        (void)find_own(work, request.txn_reply);
        /* Finding the mark accounts for one of the failed attempts. */
        work->may_repeat = request.uncertain && request.n_failed > 1;
    } else if (common_work_pin_store(work, request.txn_reply->header)) {
        work->revision = request.txn_reply->header->revision;
        work->may_repeat = request.uncertain;
        common_optimistic_confirm(work);
        common_optimistic_note_commit(work, request.txn_reply->header);
    }
    common_request_end(work, &request);
}

enum rpcrt_code
common_txn_check(struct common_work *work)
{
    if (common_work_continue(work) && work->txn.failed) {
        (void)common_work_set_error(work, RPCRT_INTERNAL,
                                    "more than %u keys in one commit",
                                    COMMON_OPERATIONS_MAX);
    }
    return common_work_code(work);
}

enum rpcrt_code
common_commit(struct common_work *work)
{
    if (common_work_continue(work) && work->txn.request.n_then > 0) {
        common_optimistic_expect(work);
        if (work->first_put != NULL) {
            (void)rpcrt__txn_read(&work->txn, work->first_put->key, true);
        }
    }
    if (common_txn_check(work) != RPCRT_OK || work->txn.request.n_then == 0) {
        /* The work has failed, or there is nothing to commit. */
    } else if (takes_effect_once(work)) {
        commit(work);
    } else {
        (void)common_work_set_error(
            work, RPCRT_INTERNAL,
            "a commit must write a record that it expects");
    }
    common_work_reset(work);
    return common_work_code(work);
}

uint64_t
common_work_revision(const struct common_work *work)
{
    return work->revision;
}

bool
common_commit_may_repeat(const struct common_work *work)
{
    return work->may_repeat;
}
