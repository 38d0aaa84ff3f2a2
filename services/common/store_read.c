/*
 * Reading records: several at one revision, or page by page.
 */
#include "common/store_inner.h"

#include <string.h>

/* -- several keys ---------------------------------------------------------- */

static void
queue_read(struct common_work *work, const char *key,
           const ProtobufCMessageDescriptor *type, bool is_new,
           struct common_record *ret_record)
{
    ProtobufCBinaryData bytes;

    *ret_record = (struct common_record){.key = key};
    if (!common_work_continue(work)) {
        return;
    }
    if (work->n_pending == COMMON_OPERATIONS_MAX) {
        (void)common_work_set_error(work, RPCRT_INTERNAL,
                                    "more than %u records are read at once",
                                    COMMON_OPERATIONS_MAX);
        return;
    }
    bytes = common_work_key(work, key);
    if (common_work_code(work) == RPCRT_OK) {
        ret_record->key = (const char *)bytes.data;
        work->pending[work->n_pending++] =
            (struct common_pending_read){ret_record, type, bytes, is_new};
    }
}

void
common_read(struct common_work *work, const char *key,
            const ProtobufCMessageDescriptor *type,
            struct common_record *ret_record)
{
    queue_read(work, key, type, false, ret_record);
}

void
common_read_new(struct common_work *work, const char *key,
                const ProtobufCMessageDescriptor *type,
                struct common_record *ret_record)
{
    queue_read(work, key, type, true, ret_record);
}

/* Fill a record from the reply of its Range. */
static void
record_fill(struct common_work *work, const struct common_pending_read *pending,
            const Kv__V1__Header *header, const Kv__V1__RangeReply *reply)
{
    struct common_record *record = pending->record;
    const Kv__V1__KeyValue *entry =
        reply->n_entries == 0 ? NULL : reply->entries[0];

    common_optimistic_note(work, header, record->key, entry);
    if (entry == NULL) {
        return;
    }
    record->message =
        common_work_unpack(work, record->key, &entry->value, pending->type);
    record->revision = record->message == NULL ? 0 : entry->mod_revision;
}

/* Read the only pending key with a plain Range request, which needs no
 * transaction. */
static void
read_one(struct common_work *work)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    struct common_request request = {.range = &range};

    range.key = work->pending[0].key;
    range.store_id = work->store_id;
    if (common_request_send(work, &request) == RPCRT_OK &&
        common_work_pin_store(work, request.range_reply->header)) {
        record_fill(work, &work->pending[0], request.range_reply->header,
                    request.range_reply);
    }
    common_request_end(work, &request);
}

static void
read_several(struct common_work *work)
{
    struct rpcrt__txn txn;
    struct common_request request = {.txn = &txn};
    size_t i;

    rpcrt__txn_init(&txn, &work->memory);
    for (i = 0; i < work->n_pending; i++) {
        (void)rpcrt__txn_read(&txn, work->pending[i].key, false);
    }
    if (common_work_code(work) == RPCRT_OK &&
        common_request_send(work, &request) == RPCRT_OK &&
        common_work_pin_store(work, request.txn_reply->header)) {
        for (i = 0; i < work->n_pending; i++) {
            record_fill(work, &work->pending[i], request.txn_reply->header,
                        request.txn_reply->replies[i]->range);
        }
    }
    common_request_end(work, &request);
}

static void
read_all(struct common_work *work)
{
    if (common_work_code(work) != RPCRT_OK) {
        return;
    }
    if (work->n_pending == 1) {
        read_one(work);
    } else {
        read_several(work);
    }
}

enum rpcrt_code
common_read_now(struct common_work *work)
{
    if (common_work_continue(work) && work->n_pending > 0 &&
        !common_optimistic_read(work)) {
        read_all(work);
    }
    work->n_pending = 0;
    return common_work_code(work);
}

/* -- pages ----------------------------------------------------------------- */

/* Return the exclusive end of the range of keys that start with `prefix`. Keys
 * are text, so the last byte is never 0xff and can be incremented. */
static ProtobufCBinaryData
prefix_end(struct common_work *work, const char *prefix)
{
    ProtobufCBinaryData end = common_work_key(work, prefix);

    if (end.len > 0) {
        end.data[end.len - 1]++;
    }
    return end;
}

static void
span_fill(struct common_work *work, const struct common_span *span,
          Kv__V1__RangeRequest *range)
{
    range->key = common_work_key(work, span->first);
    range->end = span->end != NULL ? common_work_key(work, span->end)
                                   : prefix_end(work, span->first);
    if (span->after != NULL && span->reverse) {
        range->end = common_work_key(work, span->after);
    } else if (span->after != NULL) {
        range->key = common_work_key(work, span->after);
        range->key.len++; /* Including the terminating zero gives the next
                             possible key. */
    }
    range->reverse = span->reverse;
    range->keys_only = span->keys_only;
    range->limit = span->limit;
    range->revision = span->revision;
    range->store_id = work->store_id;
}

static void
entry_fill(struct common_work *work, const Kv__V1__KeyValue *entry,
           const struct common_span *span,
           const ProtobufCMessageDescriptor *type, struct common_record *record)
{
    char *key = common_work_alloc(work, entry->key.len + 1);

    if (key == NULL) {
        return;
    }
    memcpy(key, entry->key.data, entry->key.len);
    record->key = key;
    record->revision = entry->mod_revision;
    if (!span->keys_only) {
        record->message = common_work_unpack(work, key, &entry->value, type);
    }
}

static void
page_fill(struct common_work *work, const Kv__V1__RangeReply *reply,
          const struct common_span *span,
          const ProtobufCMessageDescriptor *type, struct common_page *page)
{
    size_t i;

    if (!common_work_pin_store(work, reply->header)) {
        return;
    }
    page->more = reply->more;
    page->revision =
        span->revision != 0 ? span->revision : reply->header->revision;
    page->records = common_work_alloc(work, (reply->n_entries + 1) *
                                                sizeof(*page->records));
    for (i = 0; page->records != NULL && i < reply->n_entries &&
                common_work_code(work) == RPCRT_OK;
         i++) {
        entry_fill(work, reply->entries[i], span, type, &page->records[i]);
    }
    page->n_records = i;
}

enum rpcrt_code
common_scan(struct common_work *work, const struct common_span *span,
            const ProtobufCMessageDescriptor *type,
            struct common_page *ret_page)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    struct common_request request = {.range = &range,
                                     .history = span->revision != 0};
    struct common_page page = {.records = NULL};

    if (!common_work_continue(work)) {
        return common_work_code(work);
    }
    span_fill(work, span, &range);
    if (common_work_code(work) == RPCRT_OK &&
        common_request_send(work, &request) == RPCRT_OK) {
        page_fill(work, request.range_reply, span, type, &page);
    }
    common_request_end(work, &request);
    if (common_work_code(work) == RPCRT_OK) {
        *ret_page = page;
    }
    return common_work_code(work);
}

bool
common_store_reachable(struct common_store *store, uint32_t patience_ms)
{
    /* Read a range without keys, because etcd counts all keys of a range. */
    static const struct common_span any = {
        .first = " ", .keys_only = true, .limit = 1};
    struct common_work *work = common_work_new(store, NULL, "look");
    enum rpcrt_code code = RPCRT_OK;
    struct common_page page;

    if (work != NULL) {
        common_work_set_patience(work, patience_ms);
        code = common_scan(work, &any, NULL, &page);
    }
    common_work_free(work);
    /* RESOURCE_EXHAUSTED and CANCELLED don't mean that the store is down:
     * either the cause is in this process, or the store has replied. */
    return code == RPCRT_OK || code == RPCRT_RESOURCE_EXHAUSTED ||
           code == RPCRT_CANCELLED;
}
