/*
 * The table of a cache, without a store behind it: what it may show, and when.
 * Time is a number here.
 */
#include "kv/cache/inner.h"
#include "support/scope.h"

#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#define SIZE (UINT64_C(1) << 20)
#define STORE_ID "0123456789abcdef0123456789abcdef"

/* -- one namespace --------------------------------------------------------- */

struct table {
    struct kvs_cache cache;
    struct kvs_cache_space space;
    struct kvs_header header; /* that was shown last */
};

static void
table_init(struct table *table, const char *name, uint64_t size_max)
{
    cr_assert_geq(sodium_init(), 0);
    cr_assert(kvs_cache_init(&table->cache, size_max));
    table->space = (struct kvs_cache_space){.following = false};
    kvs_cache_add(&table->cache, &table->space, kvs_slice_text(name));
}

static void
table_fini(struct table *table)
{
    kvs_cache_remove(&table->cache, &table->space);
    cr_assert_eq(table->cache.counts.entries, 0);
    cr_assert_eq(table->cache.counts.size,
                 table->cache.n_buckets * sizeof(void *));
    kvs_cache_fini(&table->cache);
}

#define TABLE(...) OPEN_AS(table, table_init, table_fini, __VA_ARGS__)

static struct kvs_cached *
list_node(struct table *table, const char *key)
{
    struct kvs_cached *cached =
        kvs_cache_find(&table->cache, kvs_slice_text(key));

    if (cached == NULL) {
        cached =
            kvs_cache_make(&table->cache, &table->space, kvs_slice_text(key));
    }
    cr_assert_not_null(cached);
    return cached;
}

static struct kvs_header
header_of(uint64_t epoch, uint64_t revision)
{
    return (struct kvs_header){STORE_ID, epoch, revision, false, 0, 0};
}

/* An answer that was asked for at a time, and shows a revision. */
static void
fill(struct table *table, const char *key, const char *value, int64_t fresh_ms,
     uint64_t revision)
{
    const struct kvs_header header = header_of(1, revision);
    const struct kvs_entry entry = {
        .value = kvs_slice_text(value == NULL ? "" : value), .version = 1};
    const struct kvs_cache_fetched answer = {.fresh_ms = fresh_ms,
                                             .revision = revision,
                                             .entry =
                                                 value == NULL ? NULL : &entry};

    if (kvs_cache_check(&table->cache, &header)) {
        if (!table->space.following) {
            kvs_cache_follow(&table->space, revision);
        }
        kvs_cache_fill(&table->cache, list_node(table, key), &answer);
    }
}

/* The watcher is told a change; NULL: of nothing here. */
static void
tell(struct table *table, const char *key, const char *value, uint64_t revision)
{
    struct kvs_entry change = {.mod_revision = revision, .version = 1};
    struct kvs_watch_update news = {.header = header_of(1, revision)};

    if (key != NULL) {
        change.key = kvs_slice_text(key);
        change.value = kvs_slice_text(value);
        news.changes = &change;
    }
    cr_assert(kvs_cache_check(&table->cache, &news.header));
    kvs_cache_apply(&table->cache, &table->space, &news);
}

/* What is shown of a key: its value, "-" if it is known to be absent, "?" if
 * the store has to be asked. */
static const char *
show(struct table *table, const char *key, uint32_t max_age_ms, int64_t now_ms)
{
    static char text[32];
    const struct kvs_cached *cached = list_node(table, key);

    if (!kvs_cache_can_serve(&table->cache, cached, max_age_ms, now_ms,
                             &table->header)) {
        return "?";
    }
    (void)snprintf(text, sizeof(text), "%.*s", (int)cached->entry.value.size,
                   (const char *)cached->entry.value.data);
    return cached->known == KVS_KNOWN_ABSENT ? "-" : text;
}

Test(cache, shows_a_key_until_it_is_too_old, .timeout = 60)
{
    TABLE(table, "red", SIZE);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "?");
    fill(&table, "a", "1", 100, 7);
    fill(&table, "b", NULL, 100, 7);
    cr_assert_str_eq(show(&table, "a", 50, 149), "1");
    cr_assert(table.header.stale);
    cr_assert_eq(table.header.age_ms, 50);
    cr_assert_eq(table.header.revision, 7);
    cr_assert_str_eq(show(&table, "a", 50, 150), "?");
    cr_assert_str_eq(show(&table, "b", 50, 149), "-");
}

Test(cache, is_as_old_as_the_question_that_the_watcher_has_caught_up_with,
     .timeout = 60)
{
    TABLE(table, "red", SIZE);
    fill(&table, "a", "1", 100, 7);
    kvs_cache_probe(&table.space, 200, 9);
    kvs_cache_probe(&table.space, 300, 12);
    cr_assert_str_eq(show(&table, "a", 50, 210), "?");
    tell(&table, "a", "2", 8);
    cr_assert_str_eq(show(&table, "a", 50, 210), "?");
    tell(&table, NULL, NULL, 9);
    cr_assert_str_eq(show(&table, "a", 50, 210), "2");
    cr_assert_eq(table.header.age_ms, 11);
    cr_assert_eq(table.header.revision, 9);
    kvs_cache_probe(&table.space, 400, 9);
    cr_assert_str_eq(show(&table, "a", 50, 410), "2");
}

Test(cache, drops_an_answer_that_is_older_than_what_it_knows, .timeout = 60)
{
    struct kvs_cache_fetched answer;

    TABLE(table, "red", SIZE);
    fill(&table, "b", "", 100, 5);
    kvs_cache_fetch_begin(list_node(&table, "a"), 100, &answer);
    tell(&table, "a", "new", 8);
    fill(&table, "a", "old", 100, 7);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "new");
    fill(&table, "a", "newer", 110, 9);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 110), "newer");
    tell(&table, "a", "newer", 9);
    fill(&table, "c", "before it was followed", 90, 4);
    cr_assert_str_eq(show(&table, "c", UINT32_MAX, 110), "?");
    kvs_cache_release(&table.cache, list_node(&table, "a"));
}

Test(cache, shows_nothing_older_than_what_was_written, .timeout = 60)
{
    TABLE(table, "red", SIZE);
    fill(&table, "a", "1", 100, 7);
    fill(&table, "b", "1", 100, 7);
    kvs_cache_raise(&table.cache, kvs_slice_text("a"), 9);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "?");
    cr_assert_str_eq(show(&table, "b", UINT32_MAX, 100), "1");
    fill(&table, "a", "1", 100, 8);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "?");
    tell(&table, "a", "2", 9);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "2");
    kvs_cache_raise_all(&table.cache, kvs_slice_text("red"), 11);
    cr_assert_str_eq(show(&table, "b", UINT32_MAX, 100), "?");
    tell(&table, NULL, NULL, 11);
    cr_assert_str_eq(show(&table, "b", UINT32_MAX, 100), "1");
}

Test(cache, forgets_everything_when_another_history_begins, .timeout = 60)
{
    const struct kvs_header earlier = header_of(1, 20);
    const struct kvs_header later = header_of(2, 6);

    TABLE(table, "red", SIZE);
    fill(&table, "a", "lost", 100, 7);
    cr_assert(kvs_cache_check(&table.cache, &later));
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "?");
    cr_assert(!table.space.following);
    cr_assert(!kvs_cache_check(&table.cache, &earlier));
    fill(&table, "a", "lost", 100, 20);
    cr_assert_str_eq(show(&table, "a", UINT32_MAX, 100), "?");
}

Test(cache, keeps_what_never_changes_at_any_age, .timeout = 60)
{
    TABLE(table, "", SIZE);
    fill(&table, "a", "1", 100, 7);
    fill(&table, "b", NULL, 100, 7);
    kvs_cache_raise_all(&table.cache, kvs_slice_text(""), 100);
    cr_assert_str_eq(show(&table, "a", 0, 1000000), "1");
    cr_assert_str_eq(show(&table, "b", 0, 1000000), "?");
}

Test(cache, never_takes_more_than_it_may, .timeout = 60)
{
    static char value[SIZE / 2];
    char key[16];
    unsigned i;

    TABLE(table, "red", SIZE);
    memset(value, 'x', sizeof(value) - 1);
    for (i = 0; i < 10000; i++) {
        (void)snprintf(key, sizeof(key), "%u", i);
        fill(&table, key, value + sizeof(value) - 1 - i % 5000, 100, 7);
        cr_assert_leq(table.cache.counts.size, SIZE);
        cr_assert_str_neq(show(&table, "0", UINT32_MAX, 100), "?",
                          "what is read all the time went first");
    }
    cr_assert_gt(table.cache.counts.evicted, 9000);
    cr_assert_gt(table.cache.counts.size, SIZE - 2 * 5000);
    fill(&table, "large", value, 100, 7);
    cr_assert_str_eq(show(&table, "large", UINT32_MAX, 100), "?");
    cr_assert_str_neq(show(&table, "9999", UINT32_MAX, 100), "?");
}

/* -- compared with a model ------------------------------------------------- */

#define KEYS 12u
#define CHANGES 4000u
#define FETCHES 4u

/* A change of the store: each has a revision, its place in the list. */
struct change {
    unsigned key;
    unsigned value; /* 0: deleted */
    int64_t us;     /* when it was acknowledged */
};

/* An answer on its way. */
struct fetch {
    struct kvs_cached *cached; /* NULL: none */
    unsigned key;
    struct kvs_cache_fetched answer;
};

struct world {
    struct table table;
    int64_t now_us;
    uint64_t revision;
    uint64_t told;
    uint64_t written[KEYS]; /* through who has the cache */
    struct change changes[CHANGES + 1];
    struct fetch fetches[FETCHES];
};

static const char *
name_of(unsigned key)
{
    static char names[KEYS][8];

    (void)snprintf(names[key], sizeof(names[key]), "%u", key);
    return names[key];
}

/* What a key had at a revision. */
static unsigned
value_at(const struct world *world, unsigned key, uint64_t revision)
{
    while (revision > 0 && world->changes[revision].key != key) {
        revision--;
    }
    return revision == 0 ? 0 : world->changes[revision].value;
}

static int64_t
ms_of(const struct world *world)
{
    return world->now_us / 1000;
}

static void
world_write(struct world *world, unsigned key)
{
    if (world->revision == CHANGES) {
        return;
    }
    world->changes[++world->revision] =
        (struct change){key, (unsigned)rand() % 4, world->now_us};
    if (rand() % 2 == 0) {
        world->written[key] = world->revision;
        kvs_cache_raise(&world->table.cache, kvs_slice_text(name_of(key)),
                        world->revision);
    }
}

static struct kvs_entry
entry_of(unsigned key, unsigned value, uint64_t revision)
{
    static const char *const values[] = {"", "1", "2", "3"};

    return (struct kvs_entry){.key = kvs_slice_text(name_of(key)),
                              .value = kvs_slice_text(values[value]),
                              .mod_revision = revision,
                              .version = value == 0 ? 0 : 1};
}

static void
world_tell(struct world *world)
{
    struct kvs_watch_update news = {.header = header_of(1, world->told + 1)};
    struct kvs_entry entry;

    if (!world->table.space.following || world->told == world->revision) {
        return;
    }
    world->told++;
    entry = entry_of(world->changes[world->told].key,
                     world->changes[world->told].value, world->told);
    news.changes = &entry;
    kvs_cache_apply(&world->table.cache, &world->table.space, &news);
}

/* Ask for a key: the store reads it at once, or a replica that is behind. */
static void
fetch_begin(struct world *world, struct fetch *fetch, unsigned key)
{
    uint64_t behind = rand() % 4 == 0 ? (uint64_t)rand() % 5 : 0;
    uint64_t revision = behind < world->revision ? world->revision - behind : 0;

    fetch->key = key;
    fetch->cached = list_node(&world->table, name_of(key));
    kvs_cache_fetch_begin(fetch->cached, ms_of(world), &fetch->answer);
    fetch->answer.revision = revision;
    if (revision < world->revision) {
        /* It has everything before the next change. */
        fetch->answer.fresh_ms = world->changes[revision + 1].us / 1000;
    }
}

static void
fetch_end(struct world *world, struct fetch *fetch)
{
    struct table *table = &world->table;
    uint64_t revision = fetch->answer.revision;
    unsigned value = value_at(world, fetch->key, revision);
    struct kvs_entry entry = entry_of(fetch->key, value, revision);

    if (!table->space.following) {
        kvs_cache_follow(&table->space, revision);
        world->told = revision;
    }
    fetch->answer.entry = value == 0 ? NULL : &entry;
    kvs_cache_fill(&table->cache, fetch->cached, &fetch->answer);
    kvs_cache_release(&table->cache, fetch->cached);
    fetch->cached = NULL;
}

/* What is shown must be what the store had at the revision of the header, and
 * that must be as new as it says. */
static void
world_look(struct world *world, unsigned key)
{
    struct table *table = &world->table;
    const char *shown =
        show(table, name_of(key), (uint32_t)rand() % 8, ms_of(world));
    uint64_t revision = table->header.revision;
    uint64_t next = revision + 1;

    if (shown[0] == '?') {
        return;
    }
    cr_assert_eq(shown[0] == '-' ? 0 : (unsigned)(shown[0] - '0'),
                 value_at(world, key, revision), "key %u at revision %llu", key,
                 (unsigned long long)revision);
    cr_assert_geq(revision, world->written[key]);
    cr_assert(next > world->revision ||
                  world->changes[next].us >=
                      world->now_us - (int64_t)table->header.age_ms * 1000,
              "older than it says");
}

static void
world_step(struct world *world)
{
    struct fetch *fetch = &world->fetches[(unsigned)rand() % FETCHES];
    unsigned key = (unsigned)rand() % KEYS;

    world->now_us += rand() % 700;
    switch (rand() % 8) {
    case 0:
        world_write(world, key);
        break;
    case 1:
    case 2:
        world_tell(world);
        break;
    case 3:
        kvs_cache_probe(&world->table.space, ms_of(world), world->revision);
        break;
    case 4:
    case 5:
        if (fetch->cached == NULL) {
            fetch_begin(world, fetch, key);
        } else {
            fetch_end(world, fetch);
        }
        break;
    default:
        world_look(world, key);
    }
}

Test(cache, shows_only_what_was_true_and_is_as_new_as_it_says, .timeout = 60)
{
    static struct world world;
    uint64_t invalidated;
    unsigned seed;
    unsigned i;

    for (seed = 0; seed < 200; seed++) {
        srand(seed);
        world = (struct world){.now_us = 1000000};
        /* Room for about half of the keys. */
        table_init(&world.table, "red", 1800);
        for (i = 0; i < 5000; i++) {
            world_step(&world);
        }
        for (i = 0; i < FETCHES; i++) {
            if (world.fetches[i].cached != NULL) {
                fetch_end(&world, &world.fetches[i]);
            }
        }
        invalidated = world.table.cache.counts.invalidated;
        cr_assert(invalidated > 0 && world.table.cache.counts.evicted > 0);
        table_fini(&world.table);
    }
}
