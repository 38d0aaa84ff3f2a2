/*
 * Sends a store's changes to its watchers. A watcher resumes after a revision
 * that it has seen, if that is part of the store's history. When the history
 * changes because another server took over, watchers that have seen lost
 * revisions are ended.
 *
 * Current watchers get the changes that the hub reads once for all. A watcher
 * that is behind, because it started in the past or was full, waits until a
 * part of the log is read for it. All other watchers that are behind within
 * that part get it too, so many that reconnect together cost no more than one.
 */
#include "common/ids.h"
#include "kv/watch/inner.h"

#include <stdlib.h>

/* Values up to this size are copied without checking whether their key has a
 * watcher. */
#define SMALL_SIZE 1024u

/* The approximate size of one read from the log, in bytes. A revision is never
 * split. */
#define PART_BYTES (64u << 10)

/* -- parts of the log, copied so that the engine isn't blocked ------------- */

struct part {
    struct kvs_header header; /* the store's latest state at the time of the
                                 read */
    uint64_t after; /* the part covers the revisions after this, up to `upto` */
    uint64_t upto;
    size_t bytes; /* size of all changes read, copied or not */
    struct watch_change *changes;
    bool has_new_run;
    /* Used only while the part is being read. */
    const struct watch_hub *hub;
    struct watch_change **tail;
    struct kvs_pool pool; /* memory for `changes` */
};

static void
note_topic(void *found, struct watch_topic *topic)
{
    (void)topic;
    *(bool *)found = true;
}

static bool
change_copy(void *arg, const struct kvs_entry *entry)
{
    struct part *part = arg;
    const struct kvs_memory memory = kvs_pool_memory(&part->pool);
    size_t size = entry->key.size + entry->value.size;
    bool wanted = entry->value.size <= SMALL_SIZE;
    struct watch_change *change;

    part->bytes += size;
    part->has_new_run |= kvs_is_runs_key(entry->key);
    if (!wanted) {
        watch_topics_each(part->hub->topics, entry->key, note_topic, &wanted);
    }
    if (!wanted) {
        return true;
    }
    change = memory.alloc(memory.arg, sizeof(*change) + size);
    if (change == NULL) {
        return false;
    }
    change->entry = *entry;
    change->entry.key = kvs_slice_copy(change->bytes, entry->key);
    change->entry.value =
        kvs_slice_copy(change->bytes + entry->key.size, entry->value);
    *part->tail = change;
    part->tail = &change->next;
    return true;
}

/* Read again which process wrote which revisions (runs.h). On failure the hub
 * keeps the list that it had. */
static enum rpcrt_code
runs_reload(struct watch_hub *hub, struct common_error *ret_error)
{
    struct kvs_runs runs;
    enum rpcrt_code code = kvs_runs_load(hub->engine, ret_error, &runs);

    if (code == RPCRT_OK) {
        hub->runs = runs;
    }
    return code;
}

/* Read the next changes after revision `after`, and copy those that may have a
 * watcher. Returns as kvs_engine_log() or kvs_runs_load() does, or
 * RESOURCE_EXHAUSTED. On success, the caller must reset the part's pool. */
static enum rpcrt_code
part_read(struct watch_hub *hub, uint64_t after, struct common_error *ret_error,
          struct part *ret_part)
{
    struct kvs_log log = {.after = after,
                          .bytes_max = PART_BYTES,
                          .visit = change_copy,
                          .arg = ret_part};
    enum rpcrt_code code;

    *ret_part =
        (struct part){.after = after, .hub = hub, .tail = &ret_part->changes};
    code = kvs_engine_log(hub->engine, &log, ret_error, &ret_part->header);
    if (code == RPCRT_OK && ret_part->pool.failed) {
        code = common_error_no_memory(ret_error);
    }
    if (code == RPCRT_OK && ret_part->has_new_run) {
        code = runs_reload(hub, ret_error);
    }
    if (code != RPCRT_OK) {
        kvs_pool_reset(&ret_part->pool);
    }
    ret_part->upto = log.upto;
    return code;
}

/* -- one watcher ----------------------------------------------------------- */

static void
state_set(struct kvs_watcher *watcher, enum kvs_watcher_state state)
{
    struct watch_hub *hub = watch_hub_of(watcher);

    kvs_list_remove(&watcher->state_node);
    watcher->state = state;
    if (state == KVS_WATCHER_BEHIND) {
        kvs_list_append(&hub->behind, &watcher->state_node);
    } else if (state == KVS_WATCHER_FULL) {
        kvs_list_append(&hub->full, &watcher->state_node);
    }
}

/* Return the revision up to which the watcher has all its changes. */
static uint64_t
position(const struct kvs_watcher *watcher)
{
    uint64_t common = watch_hub_of(watcher)->header.revision;

    return watcher->state == KVS_WATCHER_CURRENT && watcher->after < common
               ? common
               : watcher->after;
}

/* Schedule a watcher's next progress update at three quarters of its interval,
 * so that it arrives in time. */
static void
due_set(const struct kvs_watcher *watcher)
{
    struct watch_hub *hub = watch_hub_of(watcher);
    int64_t due_ms = watcher->sent_ms + watcher->progress_ms * INT64_C(3) / 4;

    if (watcher->progress_ms > 0 && due_ms < hub->base.due_ms) {
        hub->base.due_ms = due_ms;
    }
}

/* Send a watcher its changes up to revision `upto`, or a progress update if
 * `changes` is NULL. Returns false if the watcher is now full or has ended. */
static bool
update_send(struct kvs_watcher *watcher, const struct kvs_header *header,
            uint64_t upto, const struct kvs_entry *changes)
{
    const struct watch_hub *hub = watch_hub_of(watcher);
    const struct kvs_run *run =
        hub->has_runs ? kvs_runs_find(&hub->runs, upto) : NULL;
    struct kvs_watch_update update = {.header = *header,
                                      .changes = changes,
                                      .run_id = run != NULL ? run->id : 0};
    struct common_error why = {.text = ""};

    update.header.revision = upto;
    why.code = watcher->ops->take(watcher, &update);
    if (why.code == RPCRT_LATER) {
        watcher->after = position(watcher);
        watcher->full_at = hub->passed;
        state_set(watcher, KVS_WATCHER_FULL);
        return false;
    }
    if (why.code != RPCRT_OK) {
        kvs_watch_end(watcher, &why);
        return false;
    }
    watcher->after = upto;
    watcher->sent = true;
    if (watcher->progress_ms > 0) {
        watcher->sent_ms = common_monotonic_ms();
        due_set(watcher);
    }
    return true;
}

/* Make a watcher that can accept updates current, or queue it as behind. */
static void
resume(struct kvs_watcher *watcher)
{
    bool up_to_date = watcher->after >= watch_hub_of(watcher)->header.revision;

    state_set(watcher, up_to_date ? KVS_WATCHER_CURRENT : KVS_WATCHER_BEHIND);
}

/* -- starting a watch ------------------------------------------------------ */

/* Return true if `now` has the store and epoch that the hub follows. Otherwise
 * switch to them, end the watchers that have seen revisions outside the new
 * history, and return false. */
static bool
history_check(struct watch_hub *hub, const struct kvs_header *now)
{
    struct kvs_header before = hub->header;
    struct common_error error;

    if (now->epoch == before.epoch &&
        strcmp(now->store_id, before.store_id) == 0) {
        return true;
    }
    hub->header = *now;
    hub->header.revision = before.revision;
    KVS_LIST_EACH(struct kvs_watcher, watcher, all, &hub->base.all)
    {
        if (kvs_epoch_check(hub->engine, before.store_id, before.epoch,
                            position(watcher), &error) != RPCRT_OK) {
            kvs_watch_end(watcher, &error);
        }
    }
    return false;
}

static enum rpcrt_code
start_check(const struct kvs_watcher *watcher, const struct kvs_header *latest,
            struct common_error *ret_error)
{
    uint64_t seen = watcher->revision == 0 ? 0 : watcher->revision - 1;
    struct watch_hub *hub = watch_hub_of(watcher);
    const struct kvs_run *run;

    if (seen > latest->revision) {
        return common_error_set(
            ret_error, RPCRT_OUT_OF_RANGE,
            "revision %llu is not the next one, the latest is %llu",
            (unsigned long long)watcher->revision,
            (unsigned long long)latest->revision);
    }
    if (kvs_epoch_check(hub->engine, watcher->store_id, watcher->epoch, seen,
                        ret_error) != RPCRT_OK ||
        runs_reload(hub, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    run = kvs_runs_find(&hub->runs, seen);
    if (seen > 0 && watcher->run_id != 0 && run != NULL &&
        run->id != watcher->run_id) {
        return common_error_set(
            ret_error, RPCRT_OUT_OF_RANGE,
            "revision %llu is not the one that this watch saw: the store came "
            "back from an old copy. Read the keys again",
            (unsigned long long)seen);
    }
    return RPCRT_OK;
}

/* Add a watcher to the hub. The first watcher sets where the hub begins to
 * read. Returns OK, or RESOURCE_EXHAUSTED if out of memory. */
static enum rpcrt_code
enter(struct kvs_watcher *watcher, const struct kvs_header *latest,
      struct common_error *ret_error)
{
    struct watch_hub *hub = watch_hub_of(watcher);

    if (!watch_topic_join(&hub->topics, watcher)) {
        return common_error_no_memory(ret_error);
    }
    if (kvs_list_first(&hub->base.all) == NULL) {
        hub->header = *latest;
    }
    kvs_list_append(&hub->base.all, &watcher->all);
    if (watcher->progress_ms > 0 &&
        watcher->progress_ms < KVS_WATCH_PROGRESS_MS_MIN) {
        watcher->progress_ms = KVS_WATCH_PROGRESS_MS_MIN;
    }
    watcher->after =
        watcher->revision == 0 ? latest->revision : watcher->revision - 1;
    return RPCRT_OK;
}

static void
admit(struct kvs_watcher *watcher)
{
    struct watch_hub *hub = watch_hub_of(watcher);
    struct kvs_header latest;
    struct common_error error;

    if (kvs_list_first(&hub->base.all) == NULL) {
        /* Pin the whole history until the first revision to read is known. */
        kvs_engine_repin(hub->pin, 0);
    }
    if (kvs_engine_latest(hub->engine, &error, &latest) != RPCRT_OK ||
        start_check(watcher, &latest, &error) != RPCRT_OK) {
        kvs_watch_end(watcher, &error);
        return;
    }
    (void)history_check(hub, &latest);
    if (enter(watcher, &latest, &error) != RPCRT_OK) {
        kvs_watch_end(watcher, &error);
        return;
    }
    resume(watcher);
    if (watcher->state == KVS_WATCHER_CURRENT) {
        (void)update_send(watcher, &latest, watcher->after, NULL);
    }
}

/* -- selecting changes ----------------------------------------------------- */

/* Link and return the changes from `from` to `to`, inclusive, whose keys are in
 * `span`. */
static struct kvs_entry *
changes_select(const struct kvs_span *span, struct watch_change *from,
               const struct watch_change *to)
{
    struct kvs_entry *changes = NULL;
    struct kvs_entry **tail = &changes;
    struct watch_change *change = from;
    bool last = false;

    for (; change != NULL && !last; change = change->next) {
        last = change == to;
        if (kvs_span_has(span, change->entry.key)) {
            change->entry.next = NULL;
            *tail = &change->entry;
            tail = &change->entry.next;
        }
    }
    return changes;
}

/* -- sending a part to its watchers ---------------------------------------- */

/* The state for collecting the topics that a part has changes for. */
struct touching {
    struct watch_change *change;
    struct watch_topic *touched;
};

static void
touch(void *arg, struct watch_topic *topic)
{
    struct touching *touching = arg;

    if (topic->from == NULL) {
        topic->from = touching->change;
        topic->next_touched = touching->touched;
        touching->touched = topic;
    }
    topic->to = touching->change;
}

/* Send a part's changes to those watchers of a topic that are in `state`. */
static void
topic_send(struct watch_topic *topic, const struct part *part,
           enum kvs_watcher_state state)
{
    const struct kvs_entry *changes =
        changes_select(&topic->span, topic->from, topic->to);

    KVS_LIST_EACH(struct kvs_watcher, watcher, topic_node, &topic->watchers)
    {
        const struct kvs_entry *update = changes;

        if (watcher->state != state || position(watcher) < part->after) {
            continue;
        }
        while (update != NULL && update->mod_revision <= watcher->after) {
            update = update->next;
        }
        if (update != NULL &&
            update_send(watcher, &part->header, part->upto, update) &&
            state == KVS_WATCHER_BEHIND) {
            resume(watcher);
        }
    }
}

static void
part_send(struct watch_hub *hub, const struct part *part,
          enum kvs_watcher_state state)
{
    struct touching touching = {part->changes, NULL};

    for (; touching.change != NULL; touching.change = touching.change->next) {
        watch_topics_each(hub->topics, touching.change->entry.key, touch,
                          &touching);
    }
    while (touching.touched != NULL) {
        struct watch_topic *topic = touching.touched;

        touching.touched = topic->next_touched;
        topic->held = true; /* keep the topic if its last watcher ends */
        topic_send(topic, part, state);
        topic->held = false;
        topic->from = NULL;
        watch_topic_drop(&hub->topics, topic);
    }
}

/* -- current watchers ------------------------------------------------------ */

/* End all current watchers with `why`, because the next changes can't be read,
 * and skip to the latest revision. */
static void
follow_restart(struct watch_hub *hub, const struct common_error *why)
{
    struct kvs_header latest;
    struct common_error error;

    KVS_LIST_EACH(struct kvs_watcher, watcher, all, &hub->base.all)
    {
        if (watcher->state == KVS_WATCHER_CURRENT) {
            kvs_watch_end(watcher, why);
        }
    }
    if (kvs_engine_latest(hub->engine, &error, &latest) == RPCRT_OK) {
        hub->header.revision = latest.revision;
    }
}

/* End the full watchers that have fallen more than `backlog_max` bytes
 * behind. */
static void
slow_end(struct watch_hub *hub)
{
    struct kvs_list_node *link;

    while ((link = kvs_list_first(&hub->full)) != NULL) {
        struct kvs_watcher *watcher =
            KVS_LIST_ITEM(link, struct kvs_watcher, state_node);
        struct common_error why;

        if (hub->passed - watcher->full_at <= hub->backlog_max) {
            return;
        }
        (void)common_error_set(
            &why, RPCRT_RESOURCE_EXHAUSTED,
            "replies are taken too slowly: go on from revision %llu",
            (unsigned long long)watcher->after + 1);
        kvs_watch_end(watcher, &why);
    }
}

/* Send the next new changes to the current watchers. Returns true if more
 * remain. */
static bool
follow(struct watch_hub *hub)
{
    struct part part;
    struct common_error error;
    bool more;

    atomic_store(&hub->armed, true);
    if (part_read(hub, hub->header.revision, &error, &part) != RPCRT_OK) {
        follow_restart(hub, &error);
        return false;
    }
    more = !history_check(hub, &part.header);
    if (!more) {
        part_send(hub, &part, KVS_WATCHER_CURRENT);
        hub->passed += part.bytes;
        hub->header = part.header;
        hub->header.revision = part.upto;
        kvs_engine_repin(hub->pin, part.upto);
        slow_end(hub);
        more = part.upto < part.header.revision;
    }
    kvs_pool_reset(&part.pool);
    return more;
}

/* -- watchers that are behind ---------------------------------------------- */

/* Advance all watchers that are behind within a part to its end. A watcher that
 * has had no update yet gets a progress update. */
static void
part_leave(struct watch_hub *hub, const struct part *part)
{
    KVS_LIST_EACH(struct kvs_watcher, watcher, state_node, &hub->behind)
    {
        if (watcher->after >= part->after && watcher->after < part->upto &&
            (watcher->sent ||
             update_send(watcher, &part->header, part->upto, NULL))) {
            watcher->after = part->upto;
            resume(watcher);
        }
    }
}

/* Read and send a part of the log for the first watcher that is behind. */
static void
catch_up(struct watch_hub *hub)
{
    struct kvs_list_node *link = kvs_list_first(&hub->behind);
    struct kvs_watcher *watcher;
    struct common_error error;
    struct part part;

    if (link == NULL) {
        return;
    }
    watcher = KVS_LIST_ITEM(link, struct kvs_watcher, state_node);
    if (part_read(hub, watcher->after, &error, &part) != RPCRT_OK) {
        kvs_watch_end(watcher, &error);
        return;
    }
    if (history_check(hub, &part.header)) {
        part_send(hub, &part, KVS_WATCHER_BEHIND);
        part_leave(hub, &part);
    }
    kvs_pool_reset(&part.pool);
}

/* Send the progress updates that are due. Send those that are nearly due too,
 * so that the thread doesn't wake up for each. */
static void
progress_send(struct watch_hub *hub)
{
    int64_t now_ms = common_monotonic_ms();

    if (now_ms < hub->base.due_ms) {
        return;
    }
    hub->base.due_ms = INT64_MAX;
    KVS_LIST_EACH(struct kvs_watcher, watcher, all, &hub->base.all)
    {
        if (watcher->progress_ms == 0 || watcher->state == KVS_WATCHER_FULL) {
            continue;
        }
        if (now_ms - watcher->sent_ms >= watcher->progress_ms / 2) {
            (void)update_send(watcher, &hub->header, position(watcher), NULL);
        } else {
            due_set(watcher);
        }
    }
}

/* Send new changes, one part for a watcher that is behind, and progress
 * updates. Returns true if more work remains. */
static bool
run_round(struct kvs_hub *base)
{
    struct watch_hub *hub = (struct watch_hub *)(void *)base;
    bool more;

    if (kvs_list_first(&hub->base.all) == NULL) {
        kvs_engine_repin(hub->pin, KVS_PIN_IDLE);
        hub->base.due_ms = INT64_MAX;
        return false;
    }
    more = follow(hub);
    catch_up(hub);
    progress_send(hub);
    return more || kvs_list_first(&hub->behind) != NULL;
}

/* -- callbacks ------------------------------------------------------------- */

static void
process(struct kvs_watcher *watcher)
{
    if (watcher->state == KVS_WATCHER_NEW) {
        admit(watcher);
    } else if (watcher->state == KVS_WATCHER_FULL) {
        resume(watcher);
    }
}

static void
forget(struct kvs_watcher *watcher)
{
    kvs_list_remove(&watcher->state_node);
    kvs_list_remove(&watcher->topic_node);
    if (watcher->topic != NULL) {
        watch_topic_drop(&watch_hub_of(watcher)->topics, watcher->topic);
    }
}

/* Wake the hub's thread for new revisions. Most writes take no lock here,
 * because the thread is already awake or there are no watchers. */
static void
on_change(void *arg)
{
    struct watch_hub *hub = arg;

    if (atomic_exchange(&hub->armed, false)) {
        kvs_hub_wake(&hub->base);
    }
}

/* -- opening and closing --------------------------------------------------- */

static void
hub_free(struct kvs_hub *base)
{
    struct watch_hub *hub = (struct watch_hub *)(void *)base;

    kvs_engine_on_change(hub->engine, NULL, NULL);
    kvs_engine_unpin(hub->pin);
    free(hub);
}

enum rpcrt_code
kvs_hub_open(struct kvs_engine *engine, uint64_t backlog_max, bool has_runs,
             struct common_error *ret_error, struct kvs_hub **ret_hub)
{
    static const struct kvs_hub_ops ops = {.process = process,
                                           .forget = forget,
                                           .round = run_round,
                                           .free = hub_free};
    struct watch_hub *hub = calloc(1, sizeof(*hub));

    if (hub == NULL || !kvs_hub_init(&hub->base, &ops)) {
        free(hub);
        return common_error_no_memory(ret_error);
    }
    hub->engine = engine;
    hub->backlog_max = backlog_max;
    hub->has_runs = has_runs;
    kvs_list_init(&hub->behind);
    kvs_list_init(&hub->full);
    hub->pin = kvs_engine_pin(engine, KVS_PIN_IDLE);
    kvs_engine_on_change(engine, on_change, hub);
    if (kvs_hub_start(&hub->base, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    *ret_hub = &hub->base;
    return RPCRT_OK;
}
