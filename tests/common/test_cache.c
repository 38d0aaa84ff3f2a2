/*
 * The cache of records, without a store.
 */
#include "common/cache.h"

#include <criterion/criterion.h>
#include <stdio.h>

static struct common_cache *cache;

static void
cache_begin(void)
{
    cache = common_cache_new();
    cr_assert_not_null(cache);
}

static void
cache_end(void)
{
    common_cache_free(cache);
}

TestSuite(record_cache, .init = cache_begin, .fini = cache_end, .timeout = 60);

static const char *
key_of(unsigned number)
{
    static char key[32];

    (void)snprintf(key, sizeof(key), "pet/%u", number);
    return key;
}

static void
put(unsigned number, uint64_t revision)
{
    const struct common_store_version at = {.store_id = "store",
                                            .revision = revision};

    common_cache_put(cache, &at, key_of(number), revision, NULL, 0);
}

/* Return the revision of a cached key, or 0. */
static uint64_t
revision_of(unsigned number)
{
    struct common_cached cached;

    return common_cache_get(cache, key_of(number), &cached) ? cached.revision
                                                            : 0;
}

/* Tests that count a service's requests rely on this. */
Test(record_cache, keeps_the_latest_records)
{
    const unsigned n_kept = 1000;
    /* The second round fills the cache several times over. */
    const unsigned ends[] = {n_kept, 200000};
    unsigned next = 0;

    for (size_t round = 0; round < 2; round++) {
        for (; next < ends[round]; next++) {
            put(next, next + 1);
        }
        for (unsigned i = next - n_kept; i < next; i++) {
            cr_assert_eq(revision_of(i), i + 1, "%s is gone", key_of(i));
        }
    }
    cr_expect_eq(revision_of(0), 0, "the cache has no bound");
}

/* A key must not get a second slot when a neighbour has freed one. */
Test(record_cache, has_one_value_for_each_key)
{
    const unsigned n_keys = 1000;

    for (unsigned i = 0; i < n_keys; i++) {
        put(i, 2);
    }
    for (unsigned i = 0; i < n_keys; i += 2) {
        common_cache_forget(cache, key_of(i));
    }
    for (unsigned i = 1; i < n_keys; i += 2) {
        put(i, 1);
        cr_assert_eq(revision_of(i), 2, "an older value has won");
        put(i, 3);
        cr_assert_eq(revision_of(i), 3);
        common_cache_forget(cache, key_of(i));
    }
    for (unsigned i = 0; i < n_keys; i++) {
        cr_assert_eq(revision_of(i), 0, "%s is still cached", key_of(i));
    }
}
