/*
 * Serves watches from a remote server. Each watcher has its own stream, and the
 * hub's thread reads all streams. While a watcher can't accept a reply, its
 * stream isn't read, so flow control holds the remote server back.
 */
#include "kv/remote/remote.h"
#include "kv/convert/replies.h"

#include <rpcrt/stream.h>
#include <stdlib.h>

/* The most messages delivered from one stream before other streams get a
 * turn. */
#define TURN_MAX 16u

struct remote_hub {
    struct kvs_hub base;
    struct kvs_remote *remote;
};

/* A watcher's Watch stream from the remote server. */
struct stream {
    struct rpcrt_call *call;
    struct common_stream long_lived;
    size_t space_size;
    struct kvs_header last; /* the header of the last reply delivered; revision
                               0: none yet */
    uint64_t last_run_id;
    const Kv__V1__WatchReply *reply; /* received but not yet delivered; NULL:
                                        none */
    struct kvs_watch_update update;  /* `reply`, converted for the watcher */
    struct kvs_pool pool;            /* memory for the converted changes */
};

static struct remote_hub *
hub_of(const struct kvs_watcher *watcher)
{
    return (struct remote_hub *)(void *)watcher->hub;
}

static struct common_credentials *
credentials_of(const struct kvs_watcher *watcher)
{
    return kvs_remote_peer(hub_of(watcher)->remote)->credentials;
}

/* Schedule `watcher` when its stream has a message or has ended. */
static void
on_event(struct rpcrt_call *stream, void *watcher)
{
    (void)stream;
    kvs_watch_ready(watcher);
}

/* -- opening and closing streams ------------------------------------------- */

static void
forget(struct kvs_watcher *watcher)
{
    struct stream *stream = watcher->stream;

    if (stream != NULL) {
        (void)common_stream_end(credentials_of(watcher), &stream->long_lived);
        rpcrt_call_on_event(stream->call, NULL, NULL);
        rpcrt_call_free(stream->call);
        kvs_pool_reset(&stream->pool);
        free(stream);
    }
}

/* Open the Watch stream at the revision that the watcher asked for, or after
 * the last reply delivered if there was one. */
static void
request_send(const struct kvs_watcher *watcher, struct stream *stream)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;

    kvs_remote_span(&watcher->span, stream->space_size, &request.key,
                    &request.end);
    request.revision = watcher->revision;
    request.epoch = watcher->epoch;
    request.run_id = watcher->run_id;
    request.progress_ms = watcher->progress_ms;
    if (watcher->store_id != NULL) {
        request.store_id = watcher->store_id;
    }
    if (stream->last.revision > 0) {
        request.revision = stream->last.revision + 1;
        request.epoch = stream->last.epoch;
        request.run_id = stream->last_run_id;
        request.store_id = stream->last.store_id;
    }
    common_stream_begin(credentials_of(watcher), &stream->long_lived,
                        stream->call);
    kv_watch_open(stream->call, &request);
}

/* Create and open a new watcher's stream, and add the watcher to the hub's
 * list. Returns false if out of memory. */
static bool
watcher_admit(struct kvs_watcher *watcher)
{
    struct remote_hub *hub = hub_of(watcher);
    struct kvs_slice space = watcher->span.first;
    const uint8_t *end = memchr(space.data, 0, space.size);
    struct stream *stream = calloc(1, sizeof(*stream));

    if (stream == NULL) {
        return false;
    }
    space.size = end == NULL ? 0 : (size_t)(end - space.data);
    stream->space_size = space.size;
    if (kvs_remote_call(hub->remote, space, 0, &stream->call) != RPCRT_OK) {
        free(stream);
        return false;
    }
    watcher->stream = stream;
    kvs_list_append(&hub->base.all, &watcher->all);
    rpcrt_call_on_event(stream->call, on_event, watcher);
    request_send(watcher, stream);
    return true;
}

/* -- delivering changes ---------------------------------------------------- */

/* Convert `stream->reply` for the watcher, restoring the namespace prefix of
 * each changed key. */
static enum rpcrt_code
update_make(const struct kvs_watcher *watcher, struct stream *stream,
            struct common_error *ret_error)
{
    const Kv__V1__WatchReply *reply = stream->reply;
    const struct kvs_memory memory = kvs_pool_memory(&stream->pool);
    const struct kvs_slice prefix = {watcher->span.first.data,
                                     stream->space_size + 1};
    struct kvs_watch_update *update = &stream->update;
    struct kvs_entry *changes;

    if (kvs_remote_header(reply->header, ret_error, &update->header) !=
        RPCRT_OK) {
        return ret_error->code;
    }
    if (update->header.stale) {
        /* The age is unknown, because the message may have been in transit for
         * any length of time. */
        update->header.age_ms = KVS_AGE_UNKNOWN;
    }
    if (!kvs_entries_copy(reply->changes, reply->n_changes, prefix, &memory,
                          &changes)) {
        return common_error_no_memory(ret_error);
    }
    update->changes = changes;
    update->run_id = reply->run_id;
    return RPCRT_OK;
}

/* Handle the end of a stream. If it was cancelled because the token has
 * changed, reopen it and return LATER. Otherwise return the error that ends the
 * watch. */
static enum rpcrt_code
stream_end(const struct kvs_watcher *watcher, struct stream *stream,
           struct common_error *ret_error)
{
    enum rpcrt_code code = kv_watch_finish(stream->call);

    if (common_stream_end(credentials_of(watcher), &stream->long_lived)) {
        stream->update.is_resumed = stream->last.revision > 0;
        request_send(watcher, stream);
        return RPCRT_LATER;
    }
    return code == RPCRT_OK ? common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                               "the watch has ended")
                            : kvs_remote_fail(stream->call, false, ret_error);
}

/* Deliver one reply to the watcher. Returns OK if it was delivered, LATER if no
 * reply has arrived or the watcher is full, or the error that ends the
 * watch. */
static enum rpcrt_code
reply_deliver(struct kvs_watcher *watcher, struct common_error *ret_error)
{
    struct stream *stream = watcher->stream;
    enum rpcrt_code code;

    if (stream->reply == NULL) {
        if (rpcrt_call_wait_next(stream->call, 0) != RPCRT_OK) {
            return RPCRT_LATER;
        }
        if (!kv_watch_next(stream->call, &stream->reply)) {
            return stream_end(watcher, stream, ret_error);
        }
        if (update_make(watcher, stream, ret_error) != RPCRT_OK) {
            return ret_error->code;
        }
    }
    code = watcher->ops->take(watcher, &stream->update);
    if (code == RPCRT_LATER) {
        return code;
    }
    stream->update.is_resumed = false;
    stream->last = stream->update.header;
    stream->last_run_id = stream->update.run_id;
    kvs_pool_reset(&stream->pool);
    stream->reply = NULL;
    return code == RPCRT_OK ? code
                            : common_error_set(ret_error, code, "%s", "");
}

/* Serve a watcher that the hub has scheduled: open its stream if it is new, and
 * deliver up to TURN_MAX replies. */
static void
process(struct kvs_watcher *watcher)
{
    enum rpcrt_code code = RPCRT_OK;
    struct common_error why;
    unsigned i;

    if (watcher->stream == NULL && !watcher_admit(watcher)) {
        code = common_error_no_memory(&why);
    }
    for (i = 0; code == RPCRT_OK && i < TURN_MAX; i++) {
        code = reply_deliver(watcher, &why);
    }
    if (code == RPCRT_OK) {
        kvs_watch_ready(watcher); /* continue after the other watchers */
    } else if (code != RPCRT_LATER) {
        kvs_watch_end(watcher, &why);
    }
}

/* -- opening and closing the hub ------------------------------------------- */

static void
hub_free(struct kvs_hub *base)
{
    free(base); /* `base` is the first member of struct remote_hub */
}

enum rpcrt_code
kvs_remote_hub_open(struct kvs_remote *remote, struct common_error *ret_error,
                    struct kvs_hub **ret_hub)
{
    static const struct kvs_hub_ops ops = {
        .process = process, .forget = forget, .free = hub_free};
    struct remote_hub *hub = calloc(1, sizeof(*hub));

    if (hub == NULL || !kvs_hub_init(&hub->base, &ops)) {
        free(hub);
        return common_error_no_memory(ret_error);
    }
    hub->remote = remote;
    if (kvs_hub_start(&hub->base, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    *ret_hub = &hub->base;
    return RPCRT_OK;
}
