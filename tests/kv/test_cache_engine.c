/*
 * An engine with a cache, before one that answers when a test wants it to: who
 * is answered by what, and in which order.
 */
#include "tests/kv/behind.h"

#include "common/ids.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#define ANY_AGE 3600000u

/* A cache that has the key "a" of the space "red", read at revision 5, and
 * follows the space from there. */
static void
begin(struct behind *behind, const struct kvs_cache_options *options)
{
    struct asked asked;

    behind_open(behind, options);
    asked_begin(&asked, behind, "a", ANY_AGE);
    behind_answer(behind, "old", 5, 0);
    cr_assert_str_eq(asked_text(&asked), "old");
    cr_assert_eq(behind_watcher(behind)->revision, 6);
}

#define FILLED_BEHIND(...) OPEN_AS(behind, begin, behind_close, __VA_ARGS__)

static void
pass_ms(int64_t ms)
{
    int64_t until_ms = common_monotonic_ms() + ms;
    struct common_monitor monitor;

    cr_assert(common_monitor_init(&monitor));
    common_monitor_lock(&monitor);
    while (common_monotonic_ms() < until_ms) {
        (void)common_monitor_wait(&monitor, 1);
    }
    common_monitor_unlock(&monitor);
    common_monitor_fini(&monitor);
}

static const struct kvs_cache_options passes = {.reject_unwatched = false};
static const struct kvs_cache_options refuses = {.reject_unwatched = true};

/* -- fetching -------------------------------------------------------------- */

Test(cached, many_readers_of_one_key_cause_one_question, .timeout = 60)
{
    static struct asked readers[100];
    Kv__V1__CacheState state;
    unsigned i;

    FILLED_BEHIND(behind, &passes);
    for (i = 0; i < 100; i++) {
        asked_begin(&readers[i], &behind, "b", ANY_AGE);
        cr_assert(!readers[i].done);
    }
    cr_assert_eq(behind_reads(&behind), 1);
    behind_answer(&behind, "1", 5, 0);
    for (i = 0; i < 100; i++) {
        cr_assert_str_eq(asked_text(&readers[i]), "1");
    }
    kvs_cache_state(behind.cache, &state);
    cr_assert_eq(state.joined, 99);
    cr_assert_eq(state.misses, 101);
    cr_assert_eq(state.entries, 2);
    cr_assert_str_eq(state.origin, "the origin");
}

Test(cached, an_answer_loses_against_a_change_that_overtook_it, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    asked_begin(&reader, &behind, "b", ANY_AGE);
    cr_assert_eq(behind_tell(&behind, "b", "new", 7), RPCRT_OK);
    behind_answer(&behind, "old", 6, 0);
    cr_assert_str_eq(asked_text(&reader), "old");
    cr_assert_str_eq(behind_get(&behind, "b", ANY_AGE), "new");
}

Test(cached, who_comes_after_a_write_waits_for_an_answer_of_his_own,
     .timeout = 60)
{
    struct asked before;
    struct asked after;

    FILLED_BEHIND(behind, &passes);
    asked_begin(&before, &behind, "b", ANY_AGE);
    behind_put(&behind, "b", 8);
    asked_begin(&after, &behind, "b", ANY_AGE);
    cr_assert_eq(behind_reads(&behind), 2);
    behind_answer(&behind, "old", 7, 0);
    cr_assert_str_eq(asked_text(&before), "old");
    cr_assert_str_eq(asked_text(&after), "?");
    behind_answer(&behind, "new", 8, 0);
    cr_assert_str_eq(asked_text(&after), "new");
    cr_assert_str_eq(behind_get(&behind, "b", ANY_AGE), "new");
}

Test(cached, who_joins_late_gets_nothing_older_than_he_takes, .timeout = 60)
{
    struct asked first;
    struct asked late;
    struct asked patient;

    FILLED_BEHIND(behind, &passes);
    asked_begin(&first, &behind, "b", 1);
    pass_ms(30);
    asked_begin(&late, &behind, "b", 20);
    asked_begin(&patient, &behind, "b", ANY_AGE);
    cr_assert_eq(behind_reads(&behind), 1);
    behind_answer(&behind, "1", 6, 0);
    cr_assert_str_eq(asked_text(&first), "1");
    cr_assert(!first.read.header.stale);
    cr_assert_str_eq(asked_text(&patient), "1");
    cr_assert(patient.read.header.stale);
    cr_assert_geq(patient.read.header.age_ms, 30);
    cr_assert_str_eq(asked_text(&late), "?");
    behind_answer(&behind, "2", 7, 0);
    cr_assert_str_eq(asked_text(&late), "2");
}

/* -- writing --------------------------------------------------------------- */

Test(cached, what_was_written_through_it_is_seen_at_any_age, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
    behind_put(&behind, "a", 6);
    asked_begin(&reader, &behind, "a", ANY_AGE);
    cr_assert(!reader.done);
    behind_answer(&behind, "new", 6, 0);
    cr_assert_str_eq(asked_text(&reader), "new");
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "new");
}

/* Nobody answered the first try, so that only the second tells of it. */
Test(cached, what_was_written_at_the_first_of_two_tries_is_seen_too,
     .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
    behind_put_again(&behind, "a", 6);
    asked_begin(&reader, &behind, "a", ANY_AGE);
    cr_assert(!reader.done);
    behind_answer(&behind, "new", 6, 0);
    cr_assert_str_eq(asked_text(&reader), "new");
}

Test(cached, a_replica_that_lacks_it_is_asked_for_the_latest_state,
     .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    behind_put(&behind, "b", 9);
    asked_begin(&reader, &behind, "b", ANY_AGE);
    cr_assert_eq(behind.reads[0]->range.max_age_ms, ANY_AGE);
    behind_answer(&behind, "old", 8, 10);
    cr_assert_str_eq(asked_text(&reader), "?");
    cr_assert_eq(behind.reads[0]->range.max_age_ms, 0);
    behind_answer(&behind, "new", 9, 0);
    cr_assert_str_eq(asked_text(&reader), "new");
}

/* -- following ------------------------------------------------------------- */

Test(cached, a_watch_that_breaks_is_taken_up_where_it_was, .timeout = 60)
{
    FILLED_BEHIND(behind, &passes);
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 10), RPCRT_OK);
    behind_break(&behind, RPCRT_UNAVAILABLE);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
    behind_await(&behind, 2);
    cr_assert_eq(behind_watcher(&behind)->revision, 11);
    cr_assert_str_eq(behind_watcher(&behind)->store_id, BEHIND_STORE);
    cr_assert_eq(behind_watcher(&behind)->epoch, 1);
    cr_assert_eq(behind_tell(&behind, "a", "new", 11), RPCRT_OK);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "new");
}

/* Read a key that must not be cached, and answer as of `revision`. */
static void
expect_miss(struct behind *behind, const char *key, uint32_t max_age_ms,
            uint64_t revision)
{
    struct asked reader;

    asked_begin(&reader, behind, key, max_age_ms);
    cr_assert(!reader.done, "'%s' was in the cache", key);
    behind_answer(behind, "fetched", revision, 0);
    cr_assert_str_eq(asked_text(&reader), "fetched");
}

/* Break the watch, and wait until the cache has begun it again. */
static void
watch_resume(struct behind *behind)
{
    behind_break(behind, RPCRT_UNAVAILABLE);
    behind_await(behind, behind->n_watches + 1);
}

Test(cached, drops_its_keys_when_a_watch_resumes_without_a_run, .timeout = 60)
{
    static const uint64_t runs[][2] = {{0, 0}, {0, 1}, {1, 0}};

    for (size_t i = 0; i < sizeof runs / sizeof runs[0]; i++) {
        FILLED_BEHIND(behind, &passes);
        behind.run_id = runs[i][0];
        cr_assert_eq(behind_tell(&behind, NULL, NULL, 10), RPCRT_OK);
        watch_resume(&behind);
        cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
        behind.run_id = runs[i][1];
        cr_assert_eq(behind_tell(&behind, NULL, NULL, 20), RPCRT_OK);
        expect_miss(&behind, "a", ANY_AGE, 20);
        cr_assert_eq(behind_tell(&behind, "a", "new", 21), RPCRT_OK);
        cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "new");
    }
}

Test(cached, drops_its_keys_when_a_new_token_reopens_such_a_watch,
     .timeout = 60)
{
    FILLED_BEHIND(behind, &passes);
    behind.run_id = 0;
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 10), RPCRT_OK);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
    behind.is_resumed = true;
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 20), RPCRT_OK);
    expect_miss(&behind, "a", ANY_AGE, 20);
}

/* An old copy may have the watch's last revision, but not the key's. */
Test(cached, drops_keys_that_were_ahead_of_a_broken_watch, .timeout = 60)
{
    FILLED_BEHIND(behind, &passes);
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 10), RPCRT_OK);
    expect_miss(&behind, "b", ANY_AGE, 10);
    expect_miss(&behind, "c", ANY_AGE, 11);
    watch_resume(&behind);
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 20), RPCRT_OK);
    cr_assert_str_eq(behind_get(&behind, "b", ANY_AGE), "fetched");
    expect_miss(&behind, "c", ANY_AGE, 20);
}

Test(cached, takes_no_age_from_a_store_that_may_have_gone_back, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    watch_resume(&behind);
    pass_ms(200);
    asked_begin(&reader, &behind, "a", 150);
    behind_answer(&behind, "restored", 3, 1);
    cr_assert_str_eq(asked_text(&reader), "restored");
    expect_miss(&behind, "a", 150, 3);
}

Test(cached, remembers_its_own_writes_when_it_drops_its_keys, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    watch_resume(&behind);
    asked_begin(&reader, &behind, "b", ANY_AGE);
    behind_put(&behind, "b", 7);
    cr_assert_eq(behind_tell(&behind, NULL, NULL, 5), RPCRT_OK);
    behind_answer(&behind, "overwritten", 6, 0);
    cr_assert_str_eq(asked_text(&reader), "overwritten");
    expect_miss(&behind, "b", ANY_AGE, 7);
}

Test(cached, forgets_what_it_can_not_follow_any_more, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    behind_break(&behind, RPCRT_OUT_OF_RANGE);
    asked_begin(&reader, &behind, "a", ANY_AGE);
    cr_assert(!reader.done);
    behind_answer(&behind, "new", 20, 0);
    cr_assert_str_eq(asked_text(&reader), "new");
}

Test(cached, drops_its_keys_when_the_store_goes_back, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    asked_begin(&reader, &behind, "b", ANY_AGE);
    behind_answer(&behind, "lagging", 3, 10);
    cr_assert_str_eq(asked_text(&reader), "lagging");
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");

    asked_begin(&reader, &behind, "c", ANY_AGE);
    behind_answer(&behind, "latest", 3, 0);
    cr_assert_str_eq(asked_text(&reader), "latest");
    asked_begin(&reader, &behind, "a", ANY_AGE);
    cr_assert(!reader.done);
    behind_answer(&behind, "older", 3, 0);
    cr_assert_str_eq(asked_text(&reader), "older");
}

/* A replica doesn't mark a stored value as stale, however far it lags. */
Test(cached, keeps_its_keys_when_a_lagging_replica_loads_a_value, .timeout = 60)
{
    struct asked reader;

    FILLED_BEHIND(behind, &passes);
    behind.space = "";
    asked_begin(&reader, &behind, "stored", 0);
    behind_answer(&behind, "value", 3, 0);
    cr_assert_str_eq(asked_text(&reader), "value");
    behind.space = "red";
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
}

Test(cached, passes_or_refuses_what_it_is_too_old_for, .timeout = 60)
{
    struct behind behind;
    struct asked reader;
    unsigned n_watches;

    begin(&behind, &refuses);
    behind_break(&behind, RPCRT_UNAVAILABLE);
    cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), "old");
    /* On a busy machine it follows again by now. Its pause doubles with each break. */
    for (n_watches = 1;; n_watches++) {
        pass_ms(20);
        asked_begin(&reader, &behind, "a", 1);
        if (strcmp(asked_text(&reader), "UNAVAILABLE") == 0) {
            break;
        }
        cr_assert_lt(n_watches, 7, "%s", asked_text(&reader));
        if (!reader.done) {
            behind_answer(&behind, "old", 5, 0);
        }
        behind_await(&behind, n_watches + 1);
        behind_break(&behind, RPCRT_UNAVAILABLE);
    }
    cr_assert_not_null(strstr(reader.read.error.text, "the origin"));
    behind_await(&behind, n_watches + 1);
    behind_close(&behind);

    begin(&behind, &passes);
    behind_break(&behind, RPCRT_UNAVAILABLE);
    pass_ms(20);
    asked_begin(&reader, &behind, "a", 1);
    cr_assert(!reader.done);
    behind_answer(&behind, "new", 6, 0);
    cr_assert_str_eq(asked_text(&reader), "new");
    behind_await(&behind, 2);
    behind_close(&behind);
}

Test(cached, follows_no_more_namespaces_than_it_may, .timeout = 60)
{
    struct asked reader;
    char names[KVS_CACHE_SPACES_MAX + 1][16];
    unsigned i;

    BEHIND(behind, &passes);
    for (i = 0; i <= KVS_CACHE_SPACES_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "space%u", i);
        behind.space = names[i];
        asked_begin(&reader, &behind, "a", ANY_AGE);
        behind_answer(&behind, names[i], 5, 0);
        cr_assert_str_eq(asked_text(&reader), names[i]);
    }
    behind_await(&behind, KVS_CACHE_SPACES_MAX);
    asked_begin(&reader, &behind, "a", ANY_AGE);
    behind_answer(&behind, "again", 5, 0);
    cr_assert_str_eq(asked_text(&reader), "again");
    for (i = 0; i < KVS_CACHE_SPACES_MAX; i++) {
        behind.space = names[i];
        cr_assert_str_eq(behind_get(&behind, "a", ANY_AGE), names[i]);
    }
}
