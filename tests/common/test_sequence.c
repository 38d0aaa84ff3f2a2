/*
 * Lists that are sorted by time: the next position, and which keys a read spans.
 */
#include "common/sequence.h"
#include "tests/common/store_ground.h"

#include <inttypes.h>
#include <stdio.h>

#define NOW_MS INT64_C(1800000000000)
#define DAY_MS INT64_C(86400000)

static const struct common_timeline lists[] = {
    {"up/", 12, 0}, {"down/", 16, INT64_MAX}, {"all-down/", 16, UINT64_MAX}};

static void
key_format(const struct common_timeline *list, int64_t position, char key[64])
{
    (void)snprintf(
        key, 64, "%s%0*" PRIx64 "/id", list->prefix, (int)list->n_digits,
        list->counts_from == 0 ? (uint64_t)position
                               : list->counts_from - (uint64_t)position);
}

static void
entry_add(struct ground *ground, const struct common_timeline *list,
          int64_t position)
{
    char key[64];

    key_format(list, position, key);
    ground_write(ground, key, "");
}

/* Return the next position of a server whose last one was `last`. */
static int64_t
next_of(struct ground *ground, const struct common_timeline *list, int64_t last)
{
    struct common_sequence sequence = {.last = last};
    struct common_work *work = ground_work(ground);
    int64_t next = common_sequence_next(&sequence, work, list, NOW_MS);

    expect_work(work, RPCRT_OK, common_work_code(work));
    common_work_free(work);
    return next;
}

Test(sequence, reads_only_entries_that_can_raise_the_position, .timeout = 60)
{
    GROUND(ground, 0, 0);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct common_timeline *list = &lists[i];

        entry_add(&ground, list, NOW_MS - 1);
        (void)ground_keys_spanned(&ground);
        cr_expect_eq(next_of(&ground, list, 0), NOW_MS);
        cr_expect_eq(ground_keys_spanned(&ground), 0);
        entry_add(&ground, list, NOW_MS);
        cr_expect_eq(next_of(&ground, list, 0), NOW_MS + 1);
        entry_add(&ground, list, NOW_MS + DAY_MS);
        cr_expect_eq(next_of(&ground, list, 0), NOW_MS + DAY_MS + 1);
        (void)ground_keys_spanned(&ground);
        cr_expect_eq(next_of(&ground, list, NOW_MS + DAY_MS),
                     NOW_MS + DAY_MS + 1);
        cr_expect_eq(ground_keys_spanned(&ground), 0);
    }
}

Test(sequence, pages_have_every_entry_and_span_few, .timeout = 60)
{
    static const int64_t days_ago[] = {-1, 0, 1, 2, 3, 100, 101, 5000, 5001};
    const size_t n_entries = sizeof days_ago / sizeof days_ago[0];
    const struct common_timeline *list = &lists[0];
    struct common_span span = {
        .first = list->prefix, .reverse = true, .keys_only = true, .limit = 1};
    struct common_work *work;
    struct common_page page;
    char key[64];

    GROUND(ground, 0, 0);
    for (size_t i = 0; i < n_entries; i++) {
        entry_add(&ground, list, NOW_MS - days_ago[i] * DAY_MS);
    }
    work = ground_work(&ground);
    (void)ground_keys_spanned(&ground);
    for (size_t i = 0; i < n_entries; i++) {
        expect_work(work, RPCRT_OK,
                    common_timeline_scan(work, list, &span, NOW_MS, &page));
        key_format(list, NOW_MS - days_ago[i] * DAY_MS, key);
        cr_assert_eq(page.n_records, 1);
        cr_expect_str_eq(page.records[0].key, key);
        cr_expect_eq(page.more, i + 1 < n_entries);
        if (i < 3) {
            cr_expect_leq(ground_keys_spanned(&ground), 4, "page %zu", i);
        }
        span.after = page.records[0].key;
    }
    common_work_free(work);
}

Test(sequence, the_readiness_poll_spans_no_entries, .timeout = 60)
{
    GROUND(ground, 0, 0);
    entry_add(&ground, &lists[0], NOW_MS);
    (void)ground_keys_spanned(&ground);
    cr_expect(common_store_reachable(ground.store, 10000));
    cr_expect_eq(ground_keys_spanned(&ground), 0);
}
