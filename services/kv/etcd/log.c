/*
 * The change log, which the watch hub reads. Each reader continues from its
 * last revision with a cursor: an etcd watch on the whole store, opened at that
 * revision. Readers that are up to date share one cursor, and lagging readers
 * take turns with the others.
 *
 * An etcd watch is silent while nothing changes, and skips revisions that
 * changed only other programs' keys. So the log's latest revision is always one
 * that changed this store, which a cursor will reach. If no such revision is
 * recent enough, one is created by writing a dummy key.
 */
#include "common/ids.h"
#include "kv/etcd/inner.h"
#include "kv/store/hash.h"

/* How long to wait for etcd to deliver changes that are known to exist. */
#define CHANGE_TIMEOUT_MS 5000
/* The number of consecutive failures of a watch at which its reader gets the
 * error. */
#define BROKEN_MAX 5u
/* How long other programs' revisions may be ahead of this store's before a
 * dummy write closes the gap. */
#define GAP_MS 200
/* The dummy key that is written to create a revision. */
#define NOW_KEY "now"

/* -- the latest revision --------------------------------------------------- */

/* Create a revision of this store by writing the dummy key. If etcd is full,
 * delete the key instead: etcd still allows that, and it also creates a
 * revision. */
static enum rpcrt_code
mark_now(struct kvs_etcd *etcd, struct common_error *ret_error)
{
    struct common_error ignored;
    bool done;
    enum rpcrt_code code =
        etcd_own_write(etcd, NOW_KEY, KVS_OP_PUT, false, ret_error, &done);

    if (code != RPCRT_OK && atomic_load(&etcd->seems_full)) {
        (void)etcd_own_write(etcd, NOW_KEY, KVS_OP_DELETE, false, &ignored,
                             &done);
        code = done ? RPCRT_OK : code;
    }
    return code;
}

/* Raise `etcd->known` to at least etcd's current revision, with a dummy write
 * if necessary. */
static enum rpcrt_code
known_refresh(struct kvs_etcd *etcd, struct common_error *ret_error)
{
    struct kvs_header header;
    bool found;
    enum rpcrt_code code =
        etcd_own_read(etcd, NULL, NOW_KEY, 0, ret_error, &header, &found);

    return code != RPCRT_OK || header.revision <= atomic_load(&etcd->known)
               ? code
               : mark_now(etcd, ret_error);
}

/* Make a dummy write if `etcd->seen` has been ahead of `etcd->known` for
 * GAP_MS. Clients have seen those revisions, and caches wait for the log to
 * pass them. */
static void
gap_close(struct kvs_etcd *etcd)
{
    struct common_error error;
    int64_t now_ms = common_monotonic_ms();

    if (atomic_load(&etcd->seen) <= atomic_load(&etcd->known)) {
        etcd->gap_ms = 0;
    } else if (etcd->gap_ms == 0) {
        etcd->gap_ms = now_ms;
    } else if (now_ms - etcd->gap_ms >= GAP_MS) {
        etcd->gap_ms = 0;
        (void)mark_now(etcd, &error); /* after a failure, a later call
                                         retries */
    }
}

/* -- cursors --------------------------------------------------------------- */

/* Wake the hub when a cursor's stream has an event. If no revision is pinned,
 * there are no watchers to read the stream, so cancel it instead. */
static void
on_event(struct rpcrt_call *stream, void *engine)
{
    if (kvs_engine_oldest(engine, KVS_PIN_IDLE) == KVS_PIN_IDLE) {
        rpcrt_call_cancel(stream);
    } else {
        kvs_engine_changed(engine);
    }
}

static void
cursor_close(struct etcd_cursor *cursor)
{
    if (cursor->call != NULL) {
        rpcrt_call_on_event(cursor->call, NULL, NULL);
        rpcrt_call_free(cursor->call);
    }
    cursor->call = NULL;
    cursor->message = NULL;
    cursor->n_read = 0;
    cursor->split = false;
}

/* Open a watch for the changes after `cursor->after`. Returns false if out of
 * memory, leaving `cursor->call` NULL, or if the stream has already failed,
 * which the next read reports. */
static bool
cursor_open(struct kvs_etcd *etcd, struct etcd_cursor *cursor)
{
    Etcdserverpb__WatchCreateRequest create =
        ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    uint8_t end[sizeof(etcd->prefix)];

    cursor_close(cursor);
    cursor->call = etcd_call_new(etcd, 0);
    if (cursor->call == NULL) {
        return false;
    }
    /* No full key begins with the byte 0xff, so this range covers the whole
     * store. */
    memcpy(end, etcd->prefix, etcd->prefix_size);
    end[etcd->prefix_size] = 0xff;
    create.key.data = (uint8_t *)etcd->prefix;
    create.key.len = etcd->prefix_size;
    create.range_end = (ProtobufCBinaryData){etcd->prefix_size + 1, end};
    /* Start one revision early. Before etcd 3.4.36 and 3.5.18, a watch that
     * starts at the compacted revision lacks that revision's deletes. */
    create.start_revision = cursor->after > 0 ? (int64_t)cursor->after : 1;
    create.fragment = true;
    request.request_union_case =
        ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &create;
    rpcrt_call_on_event(cursor->call, on_event, etcd);
    etcd_changes_watch_open(cursor->call);
    return etcd_changes_watch_send(cursor->call, &request);
}

/* Return the open cursor that is positioned at revision `after`. If there is
 * none, close the least recently used cursor and reposition it. */
static struct etcd_cursor *
cursor_find(struct kvs_etcd *etcd, uint64_t after)
{
    struct etcd_cursor *oldest = &etcd->cursors[0];
    size_t i;

    for (i = 0; i < ETCD_CURSORS; i++) {
        struct etcd_cursor *cursor = &etcd->cursors[i];

        if (cursor->call != NULL && cursor->after == after) {
            return cursor;
        }
        if (cursor->used < oldest->used) {
            oldest = cursor;
        }
    }
    cursor_close(oldest);
    *oldest = (struct etcd_cursor){.after = after};
    return oldest;
}

/* Return the error for a watch that etcd has cancelled: OUT_OF_RANGE if its
 * revision has been compacted, which also updates `etcd->oldest`, and otherwise
 * UNAVAILABLE. */
static enum rpcrt_code
canceled(struct kvs_etcd *etcd, struct etcd_cursor *cursor,
         const Etcdserverpb__WatchResponse *message,
         struct common_error *ret_error)
{
    uint64_t oldest = (uint64_t)message->compact_revision;

    if (oldest > 0) {
        atomic_store(&etcd->oldest, oldest);
        return common_error_set(
            ret_error, RPCRT_OUT_OF_RANGE,
            "the changes of revision %llu are no longer kept by etcd, only "
            "those after %llu",
            (unsigned long long)cursor->after + 1, (unsigned long long)oldest);
    }
    return common_error_set(
        ret_error, RPCRT_UNAVAILABLE, "%.100s ends the watch: %s",
        rpcrt_call_peer(cursor->call), message->cancel_reason);
}

/* Close a cursor whose stream has ended, and set `ret_error`. Returns true if
 * the watch may be reopened, or false if the reader must get the error. */
static bool
broken(struct etcd_cursor *cursor, struct common_error *ret_error)
{
    bool can_continue = !cursor->split && ++cursor->broken < BROKEN_MAX;

    if (etcd_changes_watch_finish(cursor->call) != RPCRT_OK) {
        (void)etcd_fail(cursor->call, false, ret_error);
        ret_error->code = RPCRT_UNAVAILABLE;
    } else {
        (void)common_error_set(ret_error, RPCRT_UNAVAILABLE,
                               "%.100s has ended the watch",
                               rpcrt_call_peer(cursor->call));
    }
    cursor_close(cursor);
    cursor->unproven = cursor->last_sum != 0;
    return can_continue;
}

static uint64_t
change_sum(const Etcdserverpb__KeyValue *change)
{
    uint8_t seed[KVS_SECRET_SIZE];

    if (change == NULL) {
        return 0;
    }
    kvs_put_u64(seed, (uint64_t)change->mod_revision);
    kvs_put_u64(seed + 8, (uint64_t)change->version);
    kvs_put_u64(seed + 8, kvs_hash(seed, (struct kvs_slice){change->key.data,
                                                            change->key.len}));
    return kvs_hash(seed,
                    (struct kvs_slice){change->value.data, change->value.len});
}

/* Make `message`, which has changes, the one that the cursor reads. A reopened
 * watch must first repeat the last change. If it doesn't, etcd may have been
 * restored, and the watchers must hear of the break: caches then drop their
 * keys. Returns OK or UNAVAILABLE. */
static enum rpcrt_code
message_accept(struct etcd_cursor *cursor,
               const Etcdserverpb__WatchResponse *message,
               struct common_error *ret_error)
{
    const Etcdserverpb__KeyValue *last =
        message->events[message->n_events - 1]->kv;
    bool has_news =
        last == NULL || (uint64_t)last->mod_revision > cursor->after;
    size_t i;

    for (i = 0; cursor->unproven && i < message->n_events; i++) {
        cursor->unproven =
            change_sum(message->events[i]->kv) != cursor->last_sum;
    }
    if (!cursor->unproven) {
        cursor->last_sum = change_sum(last);
    } else if (has_news || !message->fragment) {
        return common_error_set(
            ret_error, RPCRT_UNAVAILABLE,
            "etcd no longer has revision %llu as this watch saw it. If etcd "
            "was restored, read the keys again; otherwise resume the watch",
            (unsigned long long)cursor->after);
    }
    cursor->message = message;
    cursor->n_read = 0;
    cursor->split = message->fragment && has_news;
    return RPCRT_OK;
}

/* Receive the cursor's next message with changes, opening the watch if
 * necessary. Returns OK, an error, or LATER if nothing arrives within
 * `wait_ms`. */
static enum rpcrt_code
message_next(struct kvs_etcd *etcd, struct etcd_cursor *cursor, int wait_ms,
             struct common_error *ret_error)
{
    const Etcdserverpb__WatchResponse *message;

    cursor->message = NULL; /* the previous message has been read in full */
    for (;;) {
        if (cursor->call == NULL && !cursor_open(etcd, cursor) &&
            cursor->call == NULL) {
            return common_error_no_memory(ret_error);
        }
        if (rpcrt_call_wait_next(cursor->call, wait_ms) != RPCRT_OK) {
            return RPCRT_LATER;
        }
        if (!etcd_changes_watch_next(cursor->call, &message)) {
            if (!broken(cursor, ret_error)) {
                return ret_error->code;
            }
            continue;
        }
        if (message->canceled) {
            return canceled(etcd, cursor, message, ret_error);
        }
        cursor->broken = 0;
        if (message->n_events > 0) {
            return message_accept(cursor, message, ret_error);
        }
    }
}

/* -- reading --------------------------------------------------------------- */

/* Return true if the key in `message` is under this store's prefix. */
static bool
is_ours(const struct kvs_etcd *etcd, const Etcdserverpb__KeyValue *message)
{
    return message != NULL && message->key.len > etcd->prefix_size &&
           memcmp(message->key.data, etcd->prefix, etcd->prefix_size) == 0;
}

/* Get the cursor's next change. If `expected` is set, wait for it, and fail
 * with UNAVAILABLE after CHANGE_TIMEOUT_MS. Otherwise return LATER if no change
 * has arrived. Skip the changes up to `cursor->after`: the watch starts with that
 * revision, or even earlier at a lagging member that has received a snapshot. */
static enum rpcrt_code
change_next(struct kvs_etcd *etcd, struct etcd_cursor *cursor, bool expected,
            struct common_error *ret_error, struct kvs_entry *ret_change)
{
    const Etcdserverpb__KeyValue *message;
    enum rpcrt_code code = RPCRT_OK;

    do {
        while (code == RPCRT_OK &&
               (cursor->message == NULL ||
                cursor->n_read == cursor->message->n_events)) {
            code = message_next(etcd, cursor, expected ? CHANGE_TIMEOUT_MS : 0,
                                ret_error);
        }
        if (code != RPCRT_OK) {
            return code == RPCRT_LATER && expected
                       ? common_error_set(
                             ret_error, RPCRT_UNAVAILABLE,
                             "etcd at %.150s has sent no change for %d s",
                             rpcrt_channel_address(etcd->peer.channel),
                             CHANGE_TIMEOUT_MS / 1000)
                       : code;
        }
        message = cursor->message->events[cursor->n_read++]->kv;
    } while (!is_ours(etcd, message) ||
             (uint64_t)message->mod_revision <= cursor->after);
    *ret_change = etcd_entry(message, etcd->prefix_size);
    return RPCRT_OK;
}

/* Pass changes to `log->visit`, whole revisions at a time, until about
 * `log->bytes_max`. Waits only for changes that are known to exist. */
static enum rpcrt_code
read_some(struct kvs_etcd *etcd, struct etcd_cursor *cursor,
          struct kvs_log *log, struct common_error *ret_error)
{
    uint64_t revision = log->after;
    struct kvs_entry change;
    size_t bytes = 0;

    for (;;) {
        const Etcdserverpb__WatchResponse *message = cursor->message;
        bool at_end = message == NULL || cursor->n_read == message->n_events;
        bool whole = !at_end || !cursor->split;
        enum rpcrt_code code;

        if (at_end && whole && revision > log->after &&
            bytes >= log->bytes_max) {
            break;
        }
        if (at_end && whole) {
            cursor->after = revision; /* a reopened watch resumes here */
        }
        code = change_next(etcd, cursor,
                           !whole || (revision == log->after &&
                                      revision < atomic_load(&etcd->known)),
                           ret_error, &change);
        if (code != RPCRT_OK && code != RPCRT_LATER) {
            cursor_close(cursor);
            /* A retry would open a new cursor, which needs no proof. */
            whole = whole && !cursor->unproven;
        }
        if (code != RPCRT_OK && whole && revision > log->after) {
            break; /* keep what was read; the next read retries */
        }
        if (code != RPCRT_OK) {
            return code == RPCRT_LATER ? RPCRT_OK : code;
        }
        if (change.mod_revision != revision && revision > log->after &&
            bytes >= log->bytes_max) {
            cursor->n_read--; /* leave this change for the next read */
            break;
        }
        revision = change.mod_revision;
        bytes += change.key.size + change.value.size;
        if (!log->visit(log->arg, &change)) {
            cursor_close(cursor);
            return RPCRT_OK;
        }
    }
    cursor->after = revision;
    log->upto = revision;
    etcd_note_change(etcd, revision);
    return RPCRT_OK;
}

enum rpcrt_code
etcd_log(struct kvs_engine *engine, struct kvs_log *log,
         struct common_error *ret_error, struct kvs_header *ret_header)
{
    struct kvs_etcd *etcd = kvs_etcd_of(engine);
    struct etcd_cursor *cursor;
    enum rpcrt_code code;

    (void)pthread_mutex_lock(&etcd->log_lock);
    if (etcd->log_stopped) {
        code =
            common_error_set(ret_error, RPCRT_UNAVAILABLE, "the server ends");
    } else if (atomic_load(&etcd->went_back)) {
        code = etcd_went_back(etcd, ret_error);
    } else if (log->after == UINT64_MAX) {
        code = known_refresh(etcd, ret_error);
        if (code == RPCRT_OK) {
            code = common_error_set(ret_error, RPCRT_OUT_OF_RANGE,
                                    "this revision doesn't exist yet");
        }
    } else {
        cursor = cursor_find(etcd, log->after);
        cursor->used = ++etcd->uses;
        code = read_some(etcd, cursor, log, ret_error);
        if (code == RPCRT_OK && log->upto == log->after) {
            gap_close(etcd);
        }
    }
    *ret_header = etcd_header_now(etcd);
    (void)pthread_mutex_unlock(&etcd->log_lock);
    return code;
}

enum rpcrt_code
etcd_oldest_fetch(struct kvs_etcd *etcd, const struct rpcrt_ctx *caller,
                  struct common_error *ret_error)
{
    /* keeps on_event() from cancelling the watch */
    _Atomic uint64_t *pin = kvs_engine_pin(&etcd->base, 0);
    struct etcd_cursor cursor = {.after = 0};
    enum rpcrt_code code = message_next(
        etcd, &cursor, (int)kvs_wait_ms(caller, CHANGE_TIMEOUT_MS), ret_error);

    cursor_close(&cursor);
    kvs_engine_unpin(pin);
    if (code == RPCRT_LATER) {
        return common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                "%.150s doesn't report its oldest revision",
                                rpcrt_channel_address(etcd->peer.channel));
    }
    /* Expect a cancellation, which sets `etcd->oldest`. A lagging member still
     * has the history, so leave it to the next fetch. */
    if (code == RPCRT_OUT_OF_RANGE || code == RPCRT_OK) {
        ret_error->code = RPCRT_OK;
    }
    return ret_error->code;
}

void
kvs_etcd_stop_log(struct kvs_etcd *etcd)
{
    size_t i;

    if (etcd == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&etcd->log_lock);
    etcd->log_stopped = true;
    for (i = 0; i < ETCD_CURSORS; i++) {
        cursor_close(&etcd->cursors[i]);
    }
    (void)pthread_mutex_unlock(&etcd->log_lock);
}
