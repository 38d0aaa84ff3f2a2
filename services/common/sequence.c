#include "common/sequence.h"

#include "common/ids.h"

#include <inttypes.h>
#include <rpcrt/fnv.inc>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* common_timeline_scan() first reads the entries of six hours. If they don't
 * fill the page, it tries eight days, then eight months, and then all. */
#define PERIOD_MS (INT64_C(6) * 3600 * 1000)
#define PERIOD_FACTOR 32
#define N_PERIODS 3u

/* Narrow `span` to the list's entries from position `least` on, which is
 * positive, with the newest first. etcd walks all of a range, whatever the
 * limit. */
static void
span_narrow(struct common_work *work, const struct common_timeline *list,
            int64_t least, struct common_span *span)
{
    bool ascends = list->counts_from == 0;
    const char *edge = common_work_format(
        work, "%s%0*" PRIx64, list->prefix, (int)list->n_digits,
        ascends ? (uint64_t)least : list->counts_from - (uint64_t)least + 1);

    span->first = ascends ? edge : list->prefix;
    span->end = ascends ? common_work_format(work, "%s~", list->prefix) : edge;
    span->reverse = ascends;
}

/* Return the position in a key of the list, or 0 if it is absurd. */
static int64_t
position_of(const struct common_timeline *list, const char *key)
{
    char digits[17];
    uint64_t position;

    (void)snprintf(digits, sizeof(digits), "%.*s", (int)list->n_digits,
                   key + strlen(list->prefix));
    position = strtoull(digits, NULL, 16);
    if (list->counts_from != 0) {
        position = list->counts_from - position;
    }
    return position < INT64_MAX / 2 ? (int64_t)position : 0;
}

enum rpcrt_code
common_timeline_scan(struct common_work *work,
                     const struct common_timeline *list,
                     const struct common_span *span, int64_t now_ms,
                     struct common_page *ret_page)
{
    int64_t newest_ms =
        span->after != NULL ? position_of(list, span->after) : now_ms;
    struct common_span recent = *span;
    int64_t period_ms = PERIOD_MS;
    unsigned i;

    for (i = 0; i < N_PERIODS && period_ms < newest_ms; i++) {
        span_narrow(work, list, newest_ms - period_ms, &recent);
        if (common_scan(work, &recent, NULL, ret_page) != RPCRT_OK ||
            ret_page->more) {
            return common_work_code(work);
        }
        period_ms *= PERIOD_FACTOR;
    }
    return common_scan(work, span, NULL, ret_page);
}

/* Return the position of the newest entry, or 0 if it is below `least`. */
static int64_t
read_newest(struct common_work *work, const struct common_timeline *list,
            int64_t least)
{
    struct common_span span = {.keys_only = true, .limit = 1};
    struct common_page page;

    span_narrow(work, list, least, &span);
    if (common_scan(work, &span, NULL, &page) != RPCRT_OK ||
        page.n_records == 0) {
        return 0;
    }
    return position_of(list, page.records[0].key);
}

int64_t
common_sequence_next(struct common_sequence *sequence, struct common_work *work,
                     const struct common_timeline *list, int64_t clock_value)
{
    const size_t n_slots = sizeof(sequence->reads) / sizeof(sequence->reads[0]);
    uint32_t hash =
        rpcrt__fnv32(RPCRT__FNV32_START, list->prefix, strlen(list->prefix));
    uint32_t tick = (uint32_t)(common_monotonic_ms() / COMMON_SEQUENCE_TICK_MS);
    uint64_t read = (uint64_t)hash << 32 | tick;
    atomic_ullong *slot = &sequence->reads[hash % n_slots];
    long long last = atomic_load(&sequence->last);
    long long least = clock_value > last ? clock_value : last + 1;
    long long next;

    if (atomic_load(slot) != read) {
        int64_t newest = read_newest(work, list, least);

        least = newest < least ? least : newest + 1;
    }
    do {
        next = least > last ? least : last + 1;
    } while (!atomic_compare_exchange_weak(&sequence->last, &last, next));
    if (common_work_code(work) == RPCRT_OK) {
        atomic_store(slot, read);
    }
    return next;
}
