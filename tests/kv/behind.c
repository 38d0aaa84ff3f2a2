/*
 * An engine and a hub that do as they are told: see behind.h.
 */
#include "tests/kv/behind.h"

#include <criterion/criterion.h>
#include <stdio.h>

static struct behind *
behind_of(struct kvs_engine *engine)
{
    return (struct behind *)(void *)engine;
}

static struct kvs_header
header_of(uint64_t revision)
{
    return (struct kvs_header){BEHIND_STORE, 1, revision, false, 0, 0};
}

/* -- the engine ------------------------------------------------------------ */

/* The cache's question for the latest revision is answered at once. */
static bool
behind_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct behind *behind = behind_of(engine);
    bool waits = !read->range.keys_only;

    common_monitor_lock(&behind->monitor);
    if (waits) {
        cr_assert_lt(behind->n_reads, BEHIND_READS_MAX);
        behind->reads[behind->n_reads++] = read;
    } else {
        read->header = header_of(behind->revision);
        read->error.code = RPCRT_OK;
    }
    common_monitor_unlock(&behind->monitor);
    return !waits;
}

/* As `revision` tells. */
static bool
behind_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct behind *behind = behind_of(engine);

    common_monitor_lock(&behind->monitor);
    write->header = header_of(behind->revision);
    common_monitor_unlock(&behind->monitor);
    write->error.code = RPCRT_OK;
    write->succeeded = write->txn.n_compares == 0;
    return true;
}

unsigned
behind_reads(struct behind *behind)
{
    unsigned n;

    common_monitor_lock(&behind->monitor);
    n = behind->n_reads;
    common_monitor_unlock(&behind->monitor);
    return n;
}

void
behind_answer(struct behind *behind, const char *value, uint64_t revision,
              uint32_t age_ms)
{
    struct kvs_entry *entry;
    struct kvs_read *read;
    unsigned i;

    common_monitor_lock(&behind->monitor);
    cr_assert_gt(behind->n_reads, 0);
    read = behind->reads[0];
    behind->n_reads--;
    for (i = 0; i < behind->n_reads; i++) {
        behind->reads[i] = behind->reads[i + 1];
    }
    common_monitor_unlock(&behind->monitor);
    read->error.code = RPCRT_OK;
    read->header = header_of(revision);
    read->header.stale = age_ms > 0;
    read->header.age_ms = age_ms;
    read->result = (struct kvs_result){.n_entries = 0};
    if (value != NULL) {
        entry = read->memory.alloc(read->memory.arg, sizeof(*entry));
        cr_assert_not_null(entry);
        entry->value = kvs_slice_text(value);
        entry->version = 1;
        entry->mod_revision = revision;
        read->result = (struct kvs_result){.entries = entry, .n_entries = 1};
    }
    read->done(read->arg);
}

/* -- the hub --------------------------------------------------------------- */

/* Nobody looks after watchers but the test; what the cache does to them is left in the
 * hub's list. [hub.gate] */
static void
watchers_take(struct behind *behind)
{
    struct kvs_list_node *link;

    while ((link = kvs_list_first(&behind->hub.pending)) != NULL) {
        struct kvs_watcher *watcher =
            KVS_LIST_ITEM(link, struct kvs_watcher, pending);
        unsigned i = 0;

        kvs_list_remove(link);
        while (i < behind->n_watchers && behind->watchers[i] != watcher) {
            i++;
        }
        if (i == behind->n_watchers) {
            cr_assert_lt(i, KVS_CACHE_SPACES_MAX);
            behind->watchers[behind->n_watchers++] = watcher;
            behind->n_watches++;
        }
    }
}

void
behind_await(struct behind *behind, unsigned n_watches)
{
    common_monitor_lock(&behind->hub.monitor);
    watchers_take(behind);
    while (behind->n_watches < n_watches) {
        (void)common_monitor_wait(&behind->hub.monitor, 1000);
        watchers_take(behind);
    }
    common_monitor_unlock(&behind->hub.monitor);
}

static void
forget(struct kvs_watcher *watcher)
{
    (void)watcher;
}

struct kvs_watcher *
behind_watcher(struct behind *behind)
{
    behind_await(behind, 0);
    cr_assert_gt(behind->n_watchers, 0);
    return behind->watchers[behind->n_watchers - 1];
}

enum rpcrt_code
behind_tell(struct behind *behind, const char *key, const char *value,
            uint64_t revision)
{
    struct kvs_entry change = {.mod_revision = revision, .version = 1};
    struct kvs_watch_update news = {.header = header_of(revision),
                                    .run_id = behind->run_id,
                                    .is_resumed = behind->is_resumed};
    struct kvs_watcher *watcher = behind_watcher(behind);
    char full[64];

    if (key != NULL) {
        change.key.size = (size_t)snprintf(full, sizeof(full), "%s%c%s",
                                           behind->space, 0, key);
        change.key.data = (const uint8_t *)full;
        change.value = kvs_slice_text(value);
        news.changes = &change;
    }
    return watcher->ops->take(watcher, &news);
}

void
behind_break(struct behind *behind, enum rpcrt_code code)
{
    const struct common_error why = {.code = code, .text = ""};
    struct kvs_watcher *watcher = behind_watcher(behind);

    behind->n_watchers--;
    kvs_watch_end(watcher, &why);
}

/* -- opening and closing --------------------------------------------------- */

void
behind_open(struct behind *behind, const struct kvs_cache_options *options)
{
    static const struct kvs_engine_ops ops = {
        .name = "behind", .read = behind_read, .write = behind_write};
    static const struct kvs_hub_ops hub_ops = {.forget = forget};
    struct kvs_cache_options all = *options;
    struct common_error error = {.text = ""};

    *behind = (struct behind){.base.ops = &ops, .space = "red", .run_id = 1};
    cr_assert(common_monitor_init(&behind->monitor) &&
              kvs_hub_init(&behind->hub, &hub_ops));
    all.origin = "the origin";
    if (all.size_max == 0) {
        all.size_max = UINT64_C(1) << 20;
    }
    cr_assert_eq(kvs_cache_open(&behind->base, &behind->hub, &all, &error,
                                &behind->cache),
                 RPCRT_OK, "%s", error.text);
}

void
behind_close(struct behind *behind)
{
    cr_assert_eq(behind_reads(behind), 0);
    behind_await(behind, 0);
    while (behind->n_watchers > 0) {
        behind_break(behind, RPCRT_OUT_OF_RANGE);
    }
    kvs_engine_close(behind->cache);
    common_monitor_fini(&behind->hub.monitor);
    common_monitor_fini(&behind->monitor);
}

/* -- requests -------------------------------------------------------------- */

static void
asked_done(void *asked)
{
    ((struct asked *)asked)->done = true;
}

void
asked_begin(struct asked *asked, struct behind *behind, const char *key,
            uint32_t max_age_ms)
{
    *asked = (struct asked){.done = false};
    asked->read = (struct kvs_read){
        .space = kvs_slice_text(behind->space),
        .range = {.span.first = kvs_slice_text(key), .max_age_ms = max_age_ms},
        .memory = kvs_pool_memory(&asked->pool),
        .done = asked_done,
        .arg = asked};
    if (kvs_engine_read(behind->cache, &asked->read)) {
        asked->done = true;
    }
}

const char *
asked_text(struct asked *asked)
{
    static char text[64];
    const struct kvs_result *result = &asked->read.result;

    if (!asked->done) {
        return "?";
    }
    (void)snprintf(text, sizeof(text), "%s",
                   asked->read.error.code == RPCRT_OK
                       ? "-"
                       : rpcrt_code_name(asked->read.error.code));
    if (result->n_entries > 0) {
        (void)snprintf(text, sizeof(text), "%.*s",
                       (int)result->entries->value.size,
                       (const char *)result->entries->value.data);
    }
    kvs_pool_reset(&asked->pool);
    return text;
}

const char *
behind_get(struct behind *behind, const char *key, uint32_t max_age_ms)
{
    struct asked asked;

    asked_begin(&asked, behind, key, max_age_ms);
    cr_assert(asked.done, "'%s' was not in the cache", key);
    return asked_text(&asked);
}

static void
put(struct behind *behind, const char *key, uint64_t revision,
    size_t n_compares)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_op op = {.kind = KVS_OP_PUT, .key = kvs_slice_text(key)};
    struct kvs_compare compare = {.key = kvs_slice_text(key)};
    const struct kvs_txn txn = {.space = kvs_slice_text(behind->space),
                                .compares = &compare,
                                .n_compares = n_compares,
                                .then = {&op, 1}};
    struct kvs_write write = {.memory = kvs_pool_memory(&pool)};

    common_monitor_lock(&behind->monitor);
    behind->revision = revision;
    common_monitor_unlock(&behind->monitor);
    cr_assert(kvs_engine_write(behind->cache, &txn, &write));
    cr_assert_eq(write.error.code, RPCRT_OK);
    kvs_pool_reset(&pool);
}

void
behind_put(struct behind *behind, const char *key, uint64_t revision)
{
    put(behind, key, revision, 0);
}

void
behind_put_again(struct behind *behind, const char *key, uint64_t revision)
{
    put(behind, key, revision, 1);
}
