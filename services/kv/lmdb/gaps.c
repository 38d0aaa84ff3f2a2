#include "kv/lmdb/gaps.h"

void
lmdb_bound_set(struct lmdb_bound *bound, struct kvs_slice key)
{
    bound->size = key.size;
    (void)kvs_slice_copy(bound->bytes, key);
}

/* -- puts ------------------------------------------------------------------ */

static struct kvs_span
span_of(const struct lmdb_gap *gap)
{
    return (struct kvs_span){lmdb_bound_slice(&gap->first),
                             lmdb_bound_slice(&gap->end), false};
}

static void
put_remember(struct lmdb_gaps *gaps, const struct kvs_entry *change)
{
    struct lmdb_gap_put *put = &gaps->puts[gaps->n_puts++ % LMDB_GAP_PUTS];
    size_t size = change->key.size;

    put->revision = change->mod_revision;
    put->size = size;
    memcpy(put->key, change->key.data,
           size < LMDB_GAP_KEY ? size : LMDB_GAP_KEY);
}

/* Make every gap that contains `key` end at that key. */
static void
gap_truncate(struct lmdb_gaps *gaps, struct kvs_slice key)
{
    size_t i;

    for (i = 0; i < gaps->n; i++) {
        struct lmdb_gap *gap = &gaps->gaps[i];
        struct kvs_span span = span_of(gap);

        if (kvs_span_has(&span, key)) {
            lmdb_bound_set(&gap->end, key);
        }
    }
}

void
lmdb_gaps_change(struct lmdb_gaps *gaps, const struct kvs_plan *plan)
{
    const struct kvs_entry *change = plan->changes;

    if (!plan->grows && plan->n_changes == plan->n_deletes) {
        return;
    }
    (void)pthread_mutex_lock(&gaps->lock);
    for (; change != NULL; change = change->next) {
        if (change->version > 0) {
            put_remember(gaps, change);
            gap_truncate(gaps, change->key);
        }
    }
    (void)pthread_mutex_unlock(&gaps->lock);
}

void
lmdb_gaps_open(struct lmdb_gaps *gaps)
{
    (void)pthread_mutex_lock(&gaps->lock);
    gaps->store = ++gaps->stores;
    gaps->n_puts = 0;
    gaps->n = 0;
    (void)pthread_mutex_unlock(&gaps->lock);
}

/* Return true if a put after `revision` may be inside `span`. This includes the
 * case that too many puts have happened to remember. */
static bool
may_be_put(const struct lmdb_gaps *gaps, uint64_t revision,
           const struct kvs_span *span)
{
    uint64_t i;

    for (i = 0; i < gaps->n_puts; i++) {
        const struct lmdb_gap_put *put =
            &gaps->puts[(gaps->n_puts - 1 - i) % LMDB_GAP_PUTS];

        if (i == LMDB_GAP_PUTS) {
            return true;
        }
        if (put->revision <= revision) {
            return false;
        }
        if (put->size > LMDB_GAP_KEY ||
            kvs_span_has(span, (struct kvs_slice){put->key, put->size})) {
            return true;
        }
    }
    return false;
}

/* -- gaps ------------------------------------------------------------------ */

bool
lmdb_gaps_find(struct lmdb_gaps *gaps, uint64_t store, uint64_t revision,
               struct kvs_slice key, bool reverse, struct lmdb_bound *ret_bound)
{
    bool found = false;
    size_t i;

    (void)pthread_mutex_lock(&gaps->lock);
    for (i = 0; i < gaps->n && store != 0 && gaps->store == store; i++) {
        struct kvs_span span = span_of(&gaps->gaps[i]);
        struct kvs_slice bound = reverse ? span.first : span.end;

        if (gaps->gaps[i].since <= revision && kvs_span_has(&span, key) &&
            (!found || (kvs_slice_compare(bound, lmdb_bound_slice(ret_bound)) <
                        0) == reverse)) {
            lmdb_bound_set(ret_bound, bound);
            found = true;
        }
    }
    (void)pthread_mutex_unlock(&gaps->lock);
    return found;
}

/* Return a slot for a new gap: that of one which `span` covers, a free one, or
 * else that of the next in turn. */
static struct lmdb_gap *
gap_slot(struct lmdb_gaps *gaps, const struct kvs_span *span)
{
    for (size_t i = 0; i < gaps->n; i++) {
        struct kvs_span old = span_of(&gaps->gaps[i]);

        if (kvs_slice_compare(span->first, old.first) <= 0 &&
            kvs_slice_compare(old.end, span->end) <= 0) {
            return &gaps->gaps[i];
        }
    }
    return &gaps->gaps[gaps->n < LMDB_GAPS ? gaps->n++
                                           : gaps->next++ % LMDB_GAPS];
}

/* Return the gap that contains the beginning of `span`, or ends there. Otherwise
 * start a new gap. */
static struct lmdb_gap *
gap_find_or_add(struct lmdb_gaps *gaps, const struct kvs_span *span)
{
    struct kvs_slice first = span->first;
    struct lmdb_gap *gap;
    size_t i;

    for (i = 0; i < gaps->n; i++) {
        gap = &gaps->gaps[i];
        if (kvs_slice_compare(lmdb_bound_slice(&gap->first), first) <= 0 &&
            kvs_slice_compare(lmdb_bound_slice(&gap->end), first) >= 0) {
            return gap;
        }
    }
    gap = gap_slot(gaps, span);
    gap->since = 0;
    lmdb_bound_set(&gap->first, first);
    lmdb_bound_set(&gap->end, first);
    return gap;
}

void
lmdb_gaps_note(struct lmdb_gaps *gaps, uint64_t store, uint64_t revision,
               struct kvs_slice first, struct kvs_slice end)
{
    const struct kvs_span span = {first, end, false};
    struct lmdb_gap *gap;

    if (first.size > sizeof(gap->first.bytes) ||
        end.size > sizeof(gap->end.bytes)) {
        return;
    }
    (void)pthread_mutex_lock(&gaps->lock);
    if (store != 0 && gaps->store == store &&
        !may_be_put(gaps, revision, &span)) {
        gap = gap_find_or_add(gaps, &span);
        gap->since = revision > gap->since ? revision : gap->since;
        if (kvs_slice_compare(lmdb_bound_slice(&gap->end), end) < 0) {
            lmdb_bound_set(&gap->end, end);
        }
    }
    (void)pthread_mutex_unlock(&gaps->lock);
}
