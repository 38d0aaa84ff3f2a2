/*
 * Counts the bytes of each namespace, and enforces its quota. The records, with
 * sizes in bytes:
 *
 *   !quota   name of a namespace
 *            -> limit (8), usage (8), and, until counting is complete, the
 *               next full key to count
 *   (empty)  "!" and the key of a Store value
 *            -> bytes charged (8), and the namespace of the client that
 *               stored the value
 */
#include "kv/store/plan.h"

#define SPACE KVS_NAMESPACE_QUOTAS
#define NUMBERS_SIZE 16u

/* The spans of owner records and of lease records. In both, a value is an
 * 8-byte number followed by a namespace's name. */
static const struct kvs_span owners = {
    {(const uint8_t *)"\0!", 2}, {(const uint8_t *)"\0\"", 2}, false};
static const struct kvs_span leases = KVS_NAMESPACE_SPAN(KVS_NAMESPACE_LEASES);

/* -- records --------------------------------------------------------------- */

void
kvs_quota_encode_setting(uint64_t bytes_max, uint32_t n_entries,
                         uint8_t ret_setting[KVS_QUOTA_SETTING_SIZE])
{
    kvs_put_u64(ret_setting, bytes_max);
    kvs_put_u32(ret_setting + 8, n_entries);
}

bool
kvs_quota_read(struct kvs_slice value, struct kvs_quota *ret_quota)
{
    if (value.size < NUMBERS_SIZE) {
        return false;
    }
    *ret_quota = (struct kvs_quota){
        .bytes_max = kvs_get_u64(value.data),
        .bytes = kvs_get_u64(value.data + 8),
        .next = {value.data + NUMBERS_SIZE, value.size - NUMBERS_SIZE}};
    return true;
}

void
kvs_owner_key(const char *id, uint8_t ret_key[KVS_OWNER_KEY_SIZE])
{
    ret_key[0] = '!';
    memcpy(ret_key + 1, id, KVS_ID_DIGITS);
}

size_t
kvs_owner_write(struct kvs_slice space, size_t value_size,
                uint8_t ret_value[KVS_OWNER_SIZE_MAX])
{
    kvs_put_u64(ret_value, KVS_ID_DIGITS + value_size);
    (void)kvs_slice_copy(ret_value + 8, space);
    return 8 + space.size;
}

bool
kvs_is_quota(struct kvs_slice key)
{
    return key.size > sizeof(SPACE) &&
           memcmp(key.data, SPACE, sizeof(SPACE)) == 0;
}

/* -- charges --------------------------------------------------------------- */

/* The bytes that an entry costs, and the namespace that pays. If `space` is
 * empty, no namespace pays. */
struct charge {
    struct kvs_slice space;
    uint64_t bytes;
};

static bool
is_charged(struct kvs_slice key)
{
    return (key.data[0] != 0 && key.data[0] != '!') ||
           kvs_span_has(&owners, key) || kvs_span_has(&leases, key);
}

/* Return the charge for an entry that isn't deleted, and whose key passes
 * is_charged(). */
static struct charge
charge_of(const struct kvs_entry *entry)
{
    struct kvs_slice key = entry->key;
    struct kvs_slice value = entry->value;
    struct charge charge = {.bytes = key.size + value.size + entry->left_out};
    const uint8_t *end;

    if (key.data[0] == 0 || key.data[0] == '!') {
        if (value.size > 8) {
            charge.space = (struct kvs_slice){value.data + 8, value.size - 8};
            charge.bytes =
                key.data[0] == 0 ? kvs_get_u64(value.data) : charge.bytes;
        }
        return charge;
    }
    end = memchr(key.data, 0, key.size);
    if (end != NULL) {
        charge.space.data = key.data;
        charge.space.size = (size_t)(end - key.data);
        charge.bytes -= charge.space.size + 1;
    }
    return charge;
}

/* -- loading and saving a quota -------------------------------------------- */

/* A namespace's quota, loaded while a write is planned. */
struct open_quota {
    struct kvs_slice space;
    struct kvs_quota quota;
    bool found;
};

static bool
quota_find(const struct kvs_plan *plan, struct kvs_slice space,
           struct open_quota *ret_open)
{
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX];
    struct kvs_entry entry = {.version = 0};

    if (space.size <= KVS_NAMESPACE_SIZE_MAX &&
        kvs_view_get(plan->view,
                     kvs_namespace_put(kvs_slice_text(SPACE), space, bytes),
                     false, &plan->write->error, &entry) != RPCRT_OK) {
        return false;
    }
    ret_open->space = space;
    ret_open->found =
        entry.version > 0 && kvs_quota_read(entry.value, &ret_open->quota);
    return true;
}

/* Add a put of the quota record to a plan. Returns false on failure. */
static bool
quota_save(struct kvs_plan *plan, const struct open_quota *open)
{
    const struct kvs_memory *memory = &plan->write->memory;
    const struct kvs_quota *quota = &open->quota;
    size_t size = NUMBERS_SIZE + quota->next.size;
    uint8_t *value = memory->alloc(memory->arg, size);
    struct kvs_op put = {
        .kind = KVS_OP_PUT, .key = open->space, .value = {value, size}};

    if (value == NULL ||
        !kvs_namespace_key(kvs_slice_text(SPACE), memory, &put.key)) {
        return kvs_plan_no_memory(&plan->write->request);
    }
    kvs_put_u64(value, quota->bytes_max);
    kvs_put_u64(value + 8, quota->bytes);
    (void)kvs_slice_copy(value + NUMBERS_SIZE, quota->next);
    return kvs_plan_put(plan, &put);
}

/* -- counting entries ------------------------------------------------------ */

struct tally {
    struct open_quota *open;
    uint32_t n_left;
};

static bool
tally_visit(void *arg, const struct kvs_entry *entry)
{
    struct tally *tally = arg;
    struct open_quota *open = tally->open;
    struct charge charge = charge_of(entry);

    if (tally->n_left == 0) {
        open->quota.next = entry->key;
        return false;
    }
    tally->n_left--;
    if (kvs_slice_equal(charge.space, open->space)) {
        open->quota.bytes += charge.bytes;
    }
    return true;
}

/* Count up to `n_entries` more entries towards a quota, in the order of full
 * keys, and advance its `next`. Returns false on a read error. */
static bool
tally_some(const struct kvs_plan *plan, uint32_t n_entries,
           struct open_quota *open)
{
    static const struct kvs_slice nothing = {NULL, 0};
    uint8_t bounds[2][KVS_FULL_KEY_SIZE_MAX];
    struct kvs_span spans[] = {owners, leases, {.one = false}};
    struct tally tally = {open, n_entries};
    struct kvs_slice from = open->quota.next;
    size_t i;

    spans[2].first = kvs_namespace_put(open->space, nothing, bounds[0]);
    spans[2].end = kvs_namespace_put(open->space, nothing, bounds[1]);
    bounds[1][open->space.size] = 1;
    open->quota.next.size = 0;
    for (i = 0; i < 3 && open->quota.next.size == 0; i++) {
        struct kvs_scan scan = {.span = spans[i],
                                .revision = plan->view->header.revision,
                                .keys_only = i == 2,
                                .visit = tally_visit,
                                .arg = &tally};

        if (kvs_slice_compare(from, scan.span.first) > 0) {
            scan.span.first = from;
        }
        if (kvs_slice_compare(from, scan.span.end) < 0 &&
            plan->view->scan(plan->view, &scan, &plan->write->error) !=
                RPCRT_OK) {
            return false;
        }
    }
    return true;
}

bool
kvs_quota_put(struct kvs_plan *plan, const struct kvs_op *op,
              struct kvs_result *result)
{
    struct kvs_slice space = kvs_namespace_strip(op->key, sizeof(SPACE) - 1);
    struct open_quota open;

    if (op->value.size != KVS_QUOTA_SETTING_SIZE ||
        !kvs_namespace_name_ok(space)) {
        return common_error_set(
                   &plan->write->error, RPCRT_INVALID_ARGUMENT,
                   "a quota needs a valid namespace and a size in bytes") ==
               RPCRT_OK;
    }
    if (!quota_find(plan, space, &open)) {
        return false;
    }
    if (!open.found) {
        open.quota = (struct kvs_quota){.next = owners.first};
    }
    open.quota.bytes_max = kvs_get_u64(op->value.data);
    if (open.quota.next.size > 0 &&
        !tally_some(plan, kvs_get_u32(op->value.data + 8), &open)) {
        return false;
    }
    result->more = open.quota.next.size > 0;
    return quota_save(plan, &open);
}

/* -- counting changes ------------------------------------------------------ */

/* The bytes that a plan adds to a namespace and removes from it. */
struct counting {
    struct open_quota open;
    uint64_t added;
    uint64_t removed;
};

/* Add one change to `counting`. The first charged change selects the namespace
 * for the whole plan. Returns false on a read error. */
static bool
change_count(const struct kvs_plan *plan, const struct kvs_entry *change,
             struct counting *counting)
{
    const struct kvs_slice *next = &counting->open.quota.next;
    bool in_value = change->key.data[0] == 0 || change->key.data[0] == '!';
    struct charge charge = {.bytes = 0};
    struct charge earlier = {.bytes = 0};
    struct kvs_entry before;

    if (kvs_view_get(plan->view, change->key, !in_value, &plan->write->error,
                     &before) != RPCRT_OK) {
        return false;
    }
    if (before.version > 0) {
        earlier = charge_of(&before);
    }
    if (change->version > 0) {
        charge = charge_of(change);
    }
    if (counting->open.space.size == 0 &&
        !quota_find(plan, charge.space.size > 0 ? charge.space : earlier.space,
                    &counting->open)) {
        return false;
    }
    if (next->size == 0 || kvs_slice_compare(change->key, *next) < 0) {
        counting->added += charge.bytes;
        counting->removed += earlier.bytes;
    }
    return true;
}

bool
kvs_quota_count(struct kvs_plan *plan)
{
    struct counting counting = {.open.found = true};
    struct kvs_quota *quota = &counting.open.quota;
    struct kvs_slice space;
    const struct kvs_entry *change;

    for (change = plan->changes; change != NULL && counting.open.found;
         change = change->next) {
        if (is_charged(change->key) && !change_count(plan, change, &counting)) {
            return false;
        }
    }
    if (!counting.open.found || counting.added == counting.removed) {
        return true;
    }
    quota->bytes += counting.added;
    quota->bytes -=
        counting.removed < quota->bytes ? counting.removed : quota->bytes;
    if (quota->bytes <= quota->bytes_max ||
        counting.added <= counting.removed) {
        return quota_save(plan, &counting.open);
    }
    space = counting.open.space;
    return common_error_set(
               &plan->write->error, RPCRT_RESOURCE_EXHAUSTED,
               "the namespace '%.*s' may store %llu bytes, this would make it "
               "%llu: have an operator give it more (kvctl quota %.*s --max), "
               "or delete what is kept elsewhere",
               (int)space.size, (const char *)space.data,
               (unsigned long long)quota->bytes_max,
               (unsigned long long)quota->bytes, (int)space.size,
               (const char *)space.data) == RPCRT_OK;
}
