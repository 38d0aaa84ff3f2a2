/*
 * Plans reads and writes. A key with a lease also has a record under that lease
 * in the namespace "!key", so that all keys of a lease can be found. The key
 * and the record are written and deleted together.
 */
#include "kv/store/plan.h"
#include "text/service_phrases.h"

bool
kvs_plan_no_memory(struct kvs_request *request)
{
    request->failed = true;
    return common_error_no_memory(&request->error) == RPCRT_OK;
}

/* -- revisions ------------------------------------------------------------- */

static enum rpcrt_code
check_revision(const struct kvs_view *view, uint64_t revision,
               struct common_error *ret_error)
{
    uint64_t latest = view->header.revision;

    if (revision > latest) {
        return common_error_set(
            ret_error, RPCRT_OUT_OF_RANGE,
            "revision %llu has not been made yet, the latest is %llu",
            (unsigned long long)revision, (unsigned long long)latest);
    }
    if (revision < view->oldest_revision) {
        return common_error_set(
            ret_error, RPCRT_OUT_OF_RANGE,
            "revision %llu is no longer kept, the oldest is %llu",
            (unsigned long long)revision,
            (unsigned long long)view->oldest_revision);
    }
    return RPCRT_OK;
}

enum rpcrt_code
kvs_plan_check_log(const struct kvs_view *view, uint64_t after,
                   struct common_error *ret_error)
{
    return after >= view->oldest_revision
               ? check_revision(view, after, ret_error)
               : common_error_set(
                     ret_error, RPCRT_OUT_OF_RANGE,
                     "the changes of revision %llu are no longer kept, only "
                     "those from %llu on",
                     (unsigned long long)after + 1,
                     (unsigned long long)view->oldest_revision + 1);
}

enum rpcrt_code
kvs_plan_check_compact(const struct kvs_view *view, uint64_t revision,
                       struct common_error *ret_error)
{
    return revision < view->oldest_revision
               ? RPCRT_OK
               : check_revision(view, revision, ret_error);
}

/* -- scans ----------------------------------------------------------------- */

enum rpcrt_code
kvs_plan_scan(struct kvs_view *view, const struct kvs_scan *scan,
              struct common_error *ret_error)
{
    struct kvs_scan exact = *scan;

    if (exact.revision == 0) {
        exact.revision = view->header.revision;
    }
    ret_error->code = RPCRT_OK;
    return check_revision(view, exact.revision, ret_error) == RPCRT_OK
               ? view->scan(view, &exact, ret_error)
               : ret_error->code;
}

static bool
get_visit(void *arg, const struct kvs_entry *entry)
{
    struct kvs_entry *found = arg;

    *found = *entry;
    return false;
}

enum rpcrt_code
kvs_view_get(struct kvs_view *view, struct kvs_slice key, bool keys_only,
             struct common_error *ret_error, struct kvs_entry *ret_entry)
{
    const struct kvs_scan scan = {.span = {key, {NULL, 0}, true},
                                  .revision = view->header.revision,
                                  .keys_only = keys_only,
                                  .visit = get_visit,
                                  .arg = ret_entry};

    *ret_entry = (struct kvs_entry){.version = 0};
    return view->scan(view, &scan, ret_error);
}

/* -- pages ----------------------------------------------------------------- */

void
kvs_page_begin(struct kvs_page *page, struct kvs_request *request,
               const struct kvs_range *range, size_t space_size,
               struct kvs_result *ret_result)
{
    *ret_result = (struct kvs_result){0};
    *page = (struct kvs_page){.request = request,
                              .range = range,
                              .space_size = space_size,
                              .tail = &ret_result->entries,
                              .result = ret_result};
}

/* The copy of the key follows the entry, in the same allocation. */
bool
kvs_page_add(void *arg, const struct kvs_entry *entry)
{
    struct kvs_page *page = arg;
    const struct kvs_memory *memory = &page->request->memory;
    struct kvs_slice key = kvs_namespace_strip(entry->key, page->space_size);
    bool no_value = page->range->keys_only || entry->value.size == 0;
    size_t bytes = key.size + (no_value ? 0 : entry->value.size);
    struct kvs_result *result = page->result;
    struct kvs_entry *copy;

    if (result->n_entries == kvs_page_limit(page->range) ||
        (result->n_entries > 0 && page->bytes + bytes > KVS_PAGE_BYTES_MAX)) {
        result->more = true;
        return false;
    }
    copy = memory->alloc(memory->arg, sizeof(*copy) + key.size);
    if (copy == NULL) {
        return kvs_plan_no_memory(page->request);
    }
    *copy = *entry;
    copy->next = NULL;
    copy->key = kvs_slice_copy((uint8_t *)(copy + 1), key);
    if (no_value) {
        copy->left_out += entry->value.size;
        copy->value = (struct kvs_slice){NULL, 0};
    } else if (!kvs_slice_dup(memory, &copy->value)) {
        return kvs_plan_no_memory(page->request);
    }
    *page->tail = copy;
    page->tail = &copy->next;
    page->bytes += bytes;
    result->n_entries++;
    return true;
}

/* Read one page of a range into `ret_result`, and add its size to `*bytes`.
 * Returns false on failure. */
static bool
plan_page(struct kvs_view *view, struct kvs_request *request,
          const struct kvs_range *range, size_t space_size,
          struct kvs_result *ret_result, size_t *bytes)
{
    struct kvs_page page;
    const struct kvs_scan scan = {.span = range->span,
                                  .revision = range->revision,
                                  .reverse = range->reverse,
                                  .keys_only = range->keys_only,
                                  .visit = kvs_page_add,
                                  .arg = &page};

    kvs_page_begin(&page, request, range, space_size, ret_result);
    if (kvs_check_store(view->header.store_id, range->store_id,
                        &request->error) == RPCRT_OK) {
        (void)kvs_plan_scan(view, &scan, &request->error);
    }
    *bytes += page.bytes;
    return request->error.code == RPCRT_OK;
}

void
kvs_plan_read(struct kvs_view *view, struct kvs_read *read)
{
    size_t bytes = 0;

    read->header = view->header;
    read->error.code = RPCRT_OK;
    (void)plan_page(view, &read->request, &read->range, read->space.size,
                    &read->result, &bytes);
}

/* -- comparing ------------------------------------------------------------- */

static bool
relation_holds(enum kvs_relation relation, int order)
{
    return relation == KVS_EQUAL       ? order == 0
           : relation == KVS_NOT_EQUAL ? order != 0
           : relation == KVS_LESS      ? order < 0
                                       : order > 0;
}

static bool
compare_holds(const struct kvs_compare *compare, const struct kvs_entry *entry)
{
    const uint64_t numbers[] = {0, entry->version, entry->create_revision,
                                entry->mod_revision};
    uint64_t number = numbers[compare->target];

    if (compare->target == KVS_TARGET_VALUE) {
        return entry->version > 0 &&
               relation_holds(compare->relation,
                              kvs_slice_compare(entry->value, compare->value));
    }
    return relation_holds(compare->relation, (number > compare->number) -
                                                 (number < compare->number));
}

/* Return true if all of a write's compares are true. After a read error, set
 * the write's error and return false. */
static bool
compare_all(struct kvs_view *view, struct kvs_write *write)
{
    struct kvs_entry entry;
    size_t i;

    for (i = 0; i < write->txn.n_compares; i++) {
        const struct kvs_compare *compare = &write->txn.compares[i];

        if (kvs_view_get(view, compare->key,
                         compare->target != KVS_TARGET_VALUE, &write->error,
                         &entry) != RPCRT_OK ||
            !compare_holds(compare, &entry)) {
            return false;
        }
    }
    return true;
}

/* -- changes --------------------------------------------------------------- */

/* Append a change that deletes `key`, and return it; the caller can turn it
 * into a put. The key's bytes must last until the plan is applied. Returns NULL
 * if out of memory. */
static struct kvs_entry *
change_add(struct kvs_plan *plan, struct kvs_slice key)
{
    const struct kvs_memory *memory = &plan->write->memory;
    struct kvs_entry *change = memory->alloc(memory->arg, sizeof(*change));

    if (change == NULL) {
        (void)kvs_plan_no_memory(&plan->write->request);
        return NULL;
    }
    change->key = key;
    change->mod_revision = plan->view->header.revision + 1;
    *plan->tail = change;
    plan->tail = &change->next;
    return change;
}

/* Set a change's `version` and `create_revision` so that it succeeds the entry
 * `before`. */
static void
change_set_version(struct kvs_entry *change, const struct kvs_entry *before)
{
    change->create_revision =
        before->version == 0 ? change->mod_revision : before->create_revision;
    change->version = before->version + 1;
}

void
kvs_plan_sum(struct kvs_plan *plan)
{
    const struct kvs_entry *change;

    for (change = plan->changes; change != NULL; change = change->next) {
        bool is_quota = kvs_is_quota(change->key);

        plan->n_changes++;
        plan->n_deletes += change->version == 0;
        plan->bytes += change->key.size + change->value.size;
        plan->has_quotas |= is_quota;
        /* A quota record doesn't count as growth, because deletions update it
         * too and must work in a full store. */
        plan->grows |= change->version > 0 && !is_quota;
    }
}

/* -- leases ---------------------------------------------------------------- */

/* Build the full key of the "!key" record that links `key` to `lease`. Returns
 * false if out of memory. */
static bool
leased_key(const struct kvs_plan *plan, uint64_t lease, struct kvs_slice key,
           struct kvs_slice *ret_leased)
{
    uint8_t bytes[KVS_LEASE_ID_SIZE + KVS_FULL_KEY_SIZE_MAX];

    kvs_put_u64(bytes, lease);
    (void)kvs_slice_copy(bytes + KVS_LEASE_ID_SIZE, key);
    *ret_leased = (struct kvs_slice){bytes, KVS_LEASE_ID_SIZE + key.size};
    return kvs_namespace_key(kvs_slice_text(KVS_NAMESPACE_LEASED),
                             &plan->write->memory, ret_leased) ||
           kvs_plan_no_memory(&plan->write->request);
}

/* Add (`joins`) or delete the record that links `key` to `lease`, unless
 * `lease` is 0. Returns false if out of memory. */
static bool
lease_change(struct kvs_plan *plan, uint64_t lease, struct kvs_slice key,
             bool joins)
{
    static const struct kvs_entry absent;
    struct kvs_slice leased;
    struct kvs_entry *change;

    if (lease == 0) {
        return true;
    }
    change =
        leased_key(plan, lease, key, &leased) ? change_add(plan, leased) : NULL;
    if (change != NULL && joins) {
        change_set_version(change, &absent);
    }
    return change != NULL;
}

/* Look up a lease in the write's namespace, and set `ret_key` to its full key.
 * Returns false on failure, with NOT_FOUND if there is no such lease. */
static bool
lease_find(const struct kvs_plan *plan, uint64_t lease,
           struct kvs_slice *ret_key)
{
    struct kvs_write *write = plan->write;
    struct kvs_slice space = write->txn.space; /* empty matches any namespace */
    uint8_t id[KVS_LEASE_ID_SIZE];
    struct kvs_entry entry;

    kvs_put_u64(id, lease);
    *ret_key = (struct kvs_slice){id, sizeof(id)};
    if (!kvs_namespace_key(kvs_slice_text(KVS_NAMESPACE_LEASES), &write->memory,
                           ret_key)) {
        return kvs_plan_no_memory(&write->request);
    }
    if (kvs_view_get(plan->view, *ret_key, false, &write->error, &entry) !=
        RPCRT_OK) {
        return false;
    }
    return (entry.version > 0 && entry.value.size >= KVS_LEASE_TIME_SIZE &&
            (space.size == 0 ||
             kvs_slice_equal(space,
                             (struct kvs_slice){
                                 entry.value.data + KVS_LEASE_TIME_SIZE,
                                 entry.value.size - KVS_LEASE_TIME_SIZE}))) ||
           common_error_set(&write->error, RPCRT_NOT_FOUND,
                            "there is no lease %llu, or it has ended",
                            (unsigned long long)lease) == RPCRT_OK;
}

/* -- putting --------------------------------------------------------------- */

bool
kvs_plan_put(struct kvs_plan *plan, const struct kvs_op *op)
{
    struct kvs_entry *change = change_add(plan, op->key);
    struct kvs_entry before;
    struct kvs_slice lease_key;

    if (change == NULL ||
        (op->lease != 0 && !lease_find(plan, op->lease, &lease_key)) ||
        kvs_view_get(plan->view, op->key, true, &plan->write->error, &before) !=
            RPCRT_OK) {
        return false;
    }
    change->value = op->value;
    change->lease = op->lease;
    change_set_version(change, &before);
    return before.lease == op->lease ||
           (lease_change(plan, before.lease, op->key, false) &&
            lease_change(plan, op->lease, op->key, true));
}

bool
kvs_plan_single_put(struct kvs_view *view, struct kvs_entry *change,
                    struct kvs_plan *ret_plan)
{
    struct kvs_entry before;
    struct common_error error;

    if (view->has_quotas ||
        kvs_view_get(view, change->key, true, &error, &before) != RPCRT_OK ||
        before.lease != 0) {
        return false;
    }
    change->mod_revision = view->header.revision + 1;
    change_set_version(change, &before);
    *ret_plan =
        (struct kvs_plan){.changes = change,
                          .n_changes = 1,
                          .bytes = change->key.size + change->value.size,
                          .grows = true};
    return true;
}

/* -- deleting -------------------------------------------------------------- */

struct deleting {
    struct kvs_plan *plan;
    struct kvs_result *result; /* `more` is set if a limit stopped the scan */
    uint64_t n_max;
    bool leased; /* the scan visits a lease's "!key" records */
};

static bool
delete_visit(void *arg, const struct kvs_entry *entry)
{
    const size_t skip = sizeof(KVS_NAMESPACE_LEASED) + KVS_LEASE_ID_SIZE;
    struct deleting *deleting = arg;
    struct kvs_plan *plan = deleting->plan;
    struct kvs_result *result = deleting->result;
    struct kvs_slice key = entry->key;

    result->more =
        plan->n_keys == KVS_DELETES_MAX || result->deleted == deleting->n_max;
    if (result->more) {
        return false;
    }
    plan->n_keys++;
    result->deleted++;
    if (!kvs_slice_dup(&plan->write->memory, &key)) {
        return kvs_plan_no_memory(&plan->write->request);
    }
    if (!deleting->leased) {
        return change_add(plan, key) != NULL &&
               lease_change(plan, entry->lease, key, false);
    }
    return change_add(plan, (struct kvs_slice){key.data + skip,
                                               key.size - skip}) != NULL &&
           change_add(plan, key) != NULL;
}

static bool
delete_span(struct deleting *deleting, const struct kvs_span *span)
{
    struct kvs_plan *plan = deleting->plan;
    const struct kvs_scan scan = {.span = *span,
                                  .revision = plan->view->header.revision,
                                  .keys_only = true,
                                  .visit = delete_visit,
                                  .arg = deleting};

    plan->n_spans++;
    (void)plan->view->scan(plan->view, &scan, &plan->write->error);
    return plan->write->error.code == RPCRT_OK;
}

static bool
plan_delete(struct kvs_plan *plan, const struct kvs_op *op,
            struct kvs_result *result)
{
    struct deleting deleting = {plan, result, KVS_DELETES_MAX, false};

    return delete_span(&deleting, &op->range.span) &&
           (!result->more ||
            common_error_set(&plan->write->error, RPCRT_RESOURCE_EXHAUSTED,
                             "more than %u keys " KVS_SAYS_TOO_MANY_TO_DELETE,
                             KVS_DELETES_MAX) == RPCRT_OK);
}

static bool
plan_revoke(struct kvs_plan *plan, const struct kvs_op *op,
            struct kvs_result *result)
{
    static const struct kvs_slice nothing = {NULL, 0};
    struct deleting deleting = {
        plan, result, op->range.limit == 0 ? KVS_DELETES_MAX : op->range.limit,
        true};
    struct kvs_span span = {.one = false};
    struct kvs_slice lease_key = {NULL, 0};

    return lease_find(plan, op->lease, &lease_key) &&
           leased_key(plan, op->lease, nothing, &span.first) &&
           leased_key(plan, op->lease + 1, nothing, &span.end) &&
           delete_span(&deleting, &span) &&
           (result->more || change_add(plan, lease_key) != NULL);
}

/* -- operations ------------------------------------------------------------ */

static bool
plan_op(struct kvs_plan *plan, const struct kvs_op *op,
        struct kvs_result *result, size_t *bytes)
{
    struct kvs_write *write = plan->write;

    switch (op->kind) {
    case KVS_OP_RANGE:
        return plan_page(plan->view, &write->request, &op->range,
                         write->txn.space.size, result, bytes);
    case KVS_OP_PUT:
        return kvs_is_quota(op->key) ? kvs_quota_put(plan, op, result)
                                     : kvs_plan_put(plan, op);
    case KVS_OP_DELETE:
        return plan_delete(plan, op, result);
    case KVS_OP_REVOKE:
        break;
    }
    return plan_revoke(plan, op, result);
}

static bool
plan_ops(struct kvs_plan *plan, const struct kvs_ops *ops)
{
    struct kvs_write *write = plan->write;
    const struct kvs_memory *memory = &write->memory;
    struct kvs_result *results = NULL;
    size_t bytes = 0;
    size_t i;

    if (ops->n_items > 0) {
        results = memory->alloc(memory->arg, ops->n_items * sizeof(*results));
        if (results == NULL) {
            return kvs_plan_no_memory(&write->request);
        }
    }
    for (i = 0; i < ops->n_items; i++) {
        if (!plan_op(plan, &ops->items[i], &results[i], &bytes)) {
            return false;
        }
        if (bytes > KVS_TXN_BYTES_MAX) {
            (void)common_error_set(
                &write->error, RPCRT_RESOURCE_EXHAUSTED,
                "the transaction would return more than %u bytes",
                KVS_TXN_BYTES_MAX);
            return false;
        }
    }
    write->results = results;
    write->n_results = ops->n_items;
    return true;
}

/* Return RESOURCE_EXHAUSTED if the changes are too large for one message to
 * watchers. Namespace prefixes and internal keys don't count, because watchers
 * don't see them. */
static enum rpcrt_code
check_changes(const struct kvs_plan *plan, struct common_error *ret_error)
{
    const struct kvs_entry *change = plan->changes;
    size_t bytes = 0;

    if (plan->bytes <= KVS_CHANGE_BYTES_MAX) {
        return RPCRT_OK;
    }
    for (; change != NULL; change = change->next) {
        const uint8_t *space_end =
            memchr(change->key.data, 0, change->key.size);

        if (change->key.data[0] != '!' && space_end != NULL) {
            bytes += change->value.size + change->key.size -
                     (size_t)(space_end + 1 - change->key.data);
        }
    }
    if (bytes > KVS_CHANGE_BYTES_MAX) {
        return common_error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "the transaction would change %zu bytes of "
                                "keys and values, the limit is %u",
                                bytes, KVS_CHANGE_BYTES_MAX);
    }
    return RPCRT_OK;
}

static bool
only_ranges(const struct kvs_ops *ops)
{
    size_t i;

    for (i = 0; i < ops->n_items; i++) {
        if (ops->items[i].kind != KVS_OP_RANGE) {
            return false;
        }
    }
    return true;
}

bool
kvs_plan_only_reads(const struct kvs_txn *txn)
{
    return only_ranges(&txn->then) && only_ranges(&txn->otherwise);
}

/* Update the header's epoch if `entry` is a key in "!epoch", which begins a new
 * epoch. */
static void
epoch_update(const struct kvs_entry *entry, struct kvs_header *header)
{
    static const char space[] = KVS_NAMESPACE_EPOCHS;

    if (entry->key.size == sizeof(space) + 8 &&
        memcmp(entry->key.data, space, sizeof(space)) == 0) {
        header->epoch = kvs_get_u64(entry->key.data + sizeof(space));
    }
}

/* Plan revisions from another server, and return the status. They must belong
 * to this store and follow its latest revision without a gap. */
static enum rpcrt_code
plan_revisions(struct kvs_plan *plan)
{
    struct kvs_write *write = plan->write;
    const struct kvs_revisions *made = write->revisions;
    uint64_t latest = plan->view->header.revision;
    uint64_t revision = latest;
    struct kvs_entry *entry;

    if (kvs_check_store(plan->view->header.store_id, made->store_id,
                        &write->error) != RPCRT_OK) {
        return write->error.code;
    }
    plan->changes = made->entries;
    for (entry = made->entries; entry != NULL; entry = entry->next) {
        if (entry->mod_revision != revision + 1 &&
            (entry->mod_revision != revision || revision == latest)) {
            break;
        }
        revision = entry->mod_revision;
        epoch_update(entry, &write->header);
    }
    if (entry != NULL || revision == latest || revision != made->revision) {
        return common_error_set(&write->error, RPCRT_FAILED_PRECONDITION,
                                "revision %llu can't follow revision %llu",
                                (unsigned long long)made->revision,
                                (unsigned long long)latest);
    }
    kvs_plan_sum(plan);
    plan->n_spans = plan->n_deletes > 0;
    write->header.revision = revision;
    return RPCRT_OK;
}

enum rpcrt_code
kvs_plan_write(struct kvs_view *view, struct kvs_write *write,
               struct kvs_plan *ret_plan)
{
    struct kvs_plan *plan = ret_plan;
    const struct kvs_txn *txn = &write->txn;

    *plan =
        (struct kvs_plan){.view = view, .write = write, .tail = &plan->changes};
    write->header = view->header;
    write->error.code = RPCRT_OK;
    write->failed = false;
    write->results = NULL;
    write->n_results = 0;
    if (write->kind == KVS_WRITE_REVISIONS) {
        return plan_revisions(plan);
    }
    if (kvs_check_store(view->header.store_id, txn->store_id, &write->error) !=
        RPCRT_OK) {
        return write->error.code;
    }
    write->succeeded = compare_all(view, write);
    if (write->error.code == RPCRT_OK &&
        plan_ops(plan, write->succeeded ? &txn->then : &txn->otherwise) &&
        (!view->has_quotas || kvs_quota_count(plan))) {
        kvs_plan_sum(plan);
        if (check_changes(plan, &write->error) == RPCRT_OK &&
            plan->n_changes > 0) {
            write->header.revision++;
        }
    }
    return write->error.code;
}
