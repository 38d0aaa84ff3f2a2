/*
 * Creates and frees calls, and has the accessors for their settings and
 * results.
 */
#include "client/calls/misuse.h"
#include "client/calls/queue.h"
#include "client/calls/stream.h"

#include "core/alloc.h"
#include "core/asan.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/span_peer.h"
#include "core/thread.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/details.h"
#include "wire/protobuf/unpack.h"
#include <stdio.h>
#include <string.h>

/* -- creation and settings ------------------------------------------------- */

enum rpcrt_code
rpcrt_call_new(struct rpcrt_channel *channel, uint32_t timeout_ms,
               struct rpcrt_call **ret_call)
{
    struct rpcrt_call *call;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (channel == NULL) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT, "call: no channel");
    }
    call = rpcrt__calloc(1, sizeof *call);
    if (call == NULL) {
        return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED, "call on %s: no memory",
                           channel->address);
    }
    rpcrt__channel_ref(channel);
    call->channel = channel;
    call->settings.timeout_ms = timeout_ms;
    call->settings.retires_replies = rpcrt__heap_is_checked;
    rpcrt__list_init(&call->live);
    rpcrt__list_init(&call->queue);
    rpcrt__list_init(&call->running_node);
    rpcrt__list_init(&call->ready_node);
    rpcrt__list_init(&call->event_node);
    rpcrt__child_init(&call->child);
    rpcrt__attempts_init(&call->attempts);
    rpcrt__metadata_init(&call->settings.metadata, NULL);
    rpcrt__arena_init(&call->arena, channel->options.arena_size_max);
    call->arena.frugal = true;
    rpcrt__arena_init(&call->previous, call->arena.size_max);
    rpcrt__arena_init(&call->request_arenas[0], call->arena.size_max);
    rpcrt__arena_init(&call->request_arenas[1], call->arena.size_max);
    call->request_arena = call->request_arenas;
    rpcrt__metadata_init(&call->reply_headers, &call->arena);
    rpcrt__metadata_init(&call->reply_metadata, &call->arena);
    atomic_init(&call->ended, false);
    atomic_init(&call->misused, false);
    atomic_init(&call->started_twice, false);
    atomic_init(&call->cancelled, false);
    atomic_init(&call->done, NULL);
    atomic_init(&call->completion_queue, NULL);
    atomic_init(&call->stream_queue, NULL);
    atomic_init(&call->blocked, RPCRT__OVER);
    (void)sem_init(&call->over, 0, 0);
    *ret_call = call;
    return RPCRT_OK;
}

/* Wait until no link uses the method of an ended call, unless one of that link's
 * JSON hooks is the caller. */
static void
await_unpinned(const struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;

    pthread_mutex_lock(&channel->lock);
    while (channel->pinned == call &&
           !pthread_equal(channel->pin_thread, pthread_self())) {
        pthread_cond_wait(&channel->delivered, &channel->lock);
    }
    pthread_mutex_unlock(&channel->lock);
}

_Static_assert(offsetof(struct rpcrt_call, result) <
                   offsetof(struct rpcrt_call, peer),
               "the lent texts begin with the result's");

/* Leave a call's remains to the running handler. Free the call itself, unless the
 * program may point to its texts. */
static void
leave_remains(struct rpcrt_call *call)
{
    struct rpcrt__arena *lent = &call->remains.arena;
    struct rpcrt__leftover *apart;
    bool lends_text = atomic_load(&call->lends_text);

    if (!rpcrt__leftovers_are_kept() || (lent->blocks == NULL && !lends_text)) {
        rpcrt__arena_fini(lent);
        rpcrt__free(call);
        return;
    }
    if (lends_text || (apart = rpcrt__calloc(1, sizeof *apart)) == NULL) {
        call->remains.texts = call->result.text;
        call->remains.texts_size = offsetof(struct rpcrt_call, peer) +
                                   sizeof call->peer -
                                   offsetof(struct rpcrt_call, result.text);
        rpcrt__leftover_add(&call->remains, call, sizeof *call);
        return;
    }
    rpcrt__arena_init(&apart->arena, 0);
    rpcrt__arena_salvage(&apart->arena, lent);
    rpcrt__free(call);
    rpcrt__leftover_add(apart, apart, sizeof *apart);
}

/* Free a call that nothing uses any more. In a handler, what it has lent to the
 * program stays. */
static void
destroy(struct rpcrt_call *call)
{
    struct rpcrt__arena *lent = &call->remains.arena;

    rpcrt__tie_set(&call->tie, NULL);
    rpcrt__arena_init(lent, 0);
    rpcrt__call_stream_free(call, lent);
    rpcrt__arena_salvage(lent, &call->previous);
    if (call->lends_reply || call->has_reply_metadata) {
        rpcrt__arena_salvage(lent, &call->arena);
    }
    if (call->use.slots != NULL) {
        rpcrt__arena_salvage(lent, call->request_arena);
    }
    if (call->kept != NULL) {
        rpcrt__kept_replies_free(call->kept);
    }
    rpcrt__arena_fini(&call->arena);
    rpcrt__arena_fini(&call->request_arenas[0]);
    rpcrt__arena_fini(&call->request_arenas[1]);
    rpcrt__metadata_fini(&call->settings.metadata);
    rpcrt__free(call->settings.trace_state);
    (void)sem_destroy(&call->over);
    rpcrt__channel_unref(call->channel);
    leave_remains(call);
}

static void
free_call(struct rpcrt_call *call)
{
    bool finished;

    /* The free would wait for this thread, or take the call from under it. */
    if (rpcrt__lock_is_mine(&call->channel->lock) ||
        atomic_load(&call->waiter) == (uintptr_t)pthread_self()) {
        rpcrt__report_misuse(
            "rpcrt_call_free() has interrupted a call, as in a "
            "signal handler: it frees nothing");
        return;
    }
    rpcrt__queue_leave(call);
    rpcrt__queue_remove_stream(call);
    pthread_mutex_lock(&call->channel->lock);
    rpcrt__channel_launch(call->channel);
    call->freeing = true;
    rpcrt__channel_complete_rejected(call->channel, call);
    finished = call->done == rpcrt_queue_done &&
               atomic_load(&call->blocked) == RPCRT__OVER;
    pthread_mutex_unlock(&call->channel->lock);
    if (!finished) {
        rpcrt_call_cancel(call); /* also sends the channel's held calls */
    }
    pthread_mutex_lock(&call->channel->lock);
    if (atomic_load(&call->blocked) == RPCRT__UNDELIVERED &&
        (call->delivery == &call->channel->later ||
         pthread_equal(call->delivery->thread, pthread_self()))) {
        /* The call has ended, and is queued for the timer or later in this
         * thread's own batch. Deliver it here rather than wait for that. */
        struct rpcrt__delivery delivery;

        rpcrt__delivery_init(&delivery);
        rpcrt__list_remove(&call->queue);
        rpcrt__list_append(&call->channel->deliveries, &delivery.node);
        pthread_mutex_unlock(&call->channel->lock);
        rpcrt__call_deliver(call, &delivery);
        pthread_mutex_lock(&call->channel->lock);
        rpcrt__list_remove(&delivery.node);
        pthread_cond_broadcast(&call->channel->delivered);
    }
    while (rpcrt__call_in_delivery(call)) {
        (void)rpcrt__send_or_wait(&call->channel->delivered,
                                  &call->channel->lock, RPCRT__NEVER);
    }
    pthread_mutex_unlock(&call->channel->lock);
    if (call->done == NULL) {
        /* The use has no completion callback. The previous use's callback may
         * have only just started it, so cancel it and wait. */
        rpcrt__call_abandon(call);
    }
    rpcrt__queue_leave(call);
    rpcrt_call_on_event(call, NULL, NULL);
    rpcrt__channel_forget_event(call);
    await_unpinned(call);
    destroy(call);
}

void
rpcrt_call_free(struct rpcrt_call *call)
{
    bool is_paused = call != NULL && rpcrt__fork_pause();

    /* In a forked child, the waits would never end. */
    if (call != NULL && !rpcrt__forked) {
        free_call(call);
    }
    rpcrt__fork_resume(is_paused);
}

void
rpcrt_call_set_timeout(struct rpcrt_call *call, uint32_t timeout_ms)
{
    call->settings.timeout_ms = timeout_ms;
}

void
rpcrt_call_set_parent(struct rpcrt_call *call, struct rpcrt_ctx *parent)
{
    if (!rpcrt__forked) { /* there, the lock may be held for ever */
        rpcrt__tie_set(&call->tie, rpcrt__parent_of(parent));
    }
}

void
rpcrt_call_set_tag(struct rpcrt_call *call, void *tag)
{
    call->settings.tag = tag;
}

void *
rpcrt_call_tag(const struct rpcrt_call *call)
{
    return call->settings.tag;
}

void
rpcrt_call_set_wait_for_ready(struct rpcrt_call *call, bool wait)
{
    if (rpcrt__forked) {
        return; /* calls fail here, and the lock may be held for ever */
    }
    /* The channel's threads read it while the last stream is still open. */
    pthread_mutex_lock(&call->channel->lock);
    call->settings.wait = wait ? RPCRT__WAIT_YES : RPCRT__WAIT_NO;
    pthread_mutex_unlock(&call->channel->lock);
}

enum rpcrt_code
rpcrt_call_set_metadata(struct rpcrt_call *call, const char *key,
                        const void *value, size_t size)
{
    struct rpcrt__error error;
    enum rpcrt_code code =
        rpcrt__metadata_set(&call->settings.metadata, key, value, size,
                            call->channel->options.metadata_size_max, &error);

    if (code == RPCRT_OK && strcmp(key, "call-id") == 0) {
        call->settings.call_id_inherited = false;
    } else if (code == RPCRT_OK && strcmp(key, "traceparent") == 0) {
        call->settings.trace_carried = false;
    }
    return code == RPCRT_OK ? code : rpcrt__last_error_set(&error);
}

enum rpcrt_code
rpcrt_call_set_metadata_text(struct rpcrt_call *call, const char *key,
                             const char *value)
{
    return rpcrt_call_set_metadata(call, key, value, strlen(value));
}

enum rpcrt_code
rpcrt_call_add_metadata(struct rpcrt_call *call, const char *key,
                        const void *value, size_t size)
{
    struct rpcrt__error error;
    enum rpcrt_code code =
        rpcrt__metadata_add(&call->settings.metadata, key, value, size,
                            call->channel->options.metadata_size_max, &error);

    return code == RPCRT_OK ? code : rpcrt__last_error_set(&error);
}

/* -- results --------------------------------------------------------------- */

static enum rpcrt_code
unpack_reply(struct rpcrt_call *call)
{
    const ProtobufCMessageDescriptor *type = call->method->reply;
    struct rpcrt__error error;
    enum rpcrt_code code = rpcrt__unpack_reply(
        type, call->attempt.reply, call->attempt.reply_size, &call->arena,
        call->channel->options.replace_zeros, &call->use.reply_message, &error);

    if (code != RPCRT_OK) {
        call->use.origin = RPCRT_ORIGIN_LOCAL;
        return rpcrt__error_set(&call->result, RPCRT_INTERNAL,
                                "%s: reply can't be read: %s",
                                call->method->path, error.text);
    }
    if (call->use.reply_message == NULL) {
        call->use.origin = RPCRT_ORIGIN_LOCAL;
        return rpcrt__error_set(
            &call->result,
            rpcrt__arena_error(&call->arena, call->attempt.reply_size, &error),
            "%s: %s", call->method->path, error.text);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__call_unpack(struct rpcrt_call *call)
{
    return call->result.code == RPCRT_OK && call->use.reply_message == NULL
               ? unpack_reply(call)
               : call->result.code;
}

enum rpcrt_code
rpcrt__call_take(struct rpcrt_call *call, const ProtobufCMessage **ret_reply)
{
    if (rpcrt__call_unpack(call) != RPCRT_OK) {
        return call->result.code;
    }
    if (!call->lends_reply) {
        call->lends_reply = true;
        if (call->settings.retires_replies) {
            rpcrt__call_retire_reply(call);
        }
        if (call->streaming) {
            /* An upload keeps the previous result until the next use. */
            rpcrt__arena_join(&call->stream->arena, &call->previous);
        }
        rpcrt__arena_reset(&call->previous);
    }
    if (ret_reply != NULL) {
        *ret_reply = call->use.reply_message;
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_call_take(struct rpcrt_call *call, const ProtobufCMessage **ret_reply)
{
    return rpcrt__misuse_none(call, false) ? rpcrt__call_take(call, ret_reply)
                                           : RPCRT_FAILED_PRECONDITION;
}

/* Return true if the call has a result. Until then, the runtime may be writing
 * the result's fields. */
static bool
has_ended(const struct rpcrt_call *call)
{
    return atomic_load_explicit(&call->ended, memory_order_acquire);
}

enum rpcrt_code
rpcrt_call_code(const struct rpcrt_call *call)
{
    return has_ended(call) && rpcrt__misuse_text(call) == NULL
               ? call->result.code
               : RPCRT_FAILED_PRECONDITION;
}

/* Return a text that lies in the call, and note that the program has it. */
static const char *
lend_text(const struct rpcrt_call *call, const char *text)
{
    struct rpcrt_call *lender = (struct rpcrt_call *)(uintptr_t)call;

    atomic_store_explicit(&lender->lends_text, true, memory_order_relaxed);
    return text;
}

const char *
rpcrt_call_message(const struct rpcrt_call *call)
{
    const char *misuse = rpcrt__misuse_text(call);

    if (misuse != NULL) {
        return misuse;
    }
    if (!has_ended(call)) {
        return call->method == NULL ? "nothing was started with this call"
                                    : "still running";
    }
    return call->result.text[0] != '\0' ? lend_text(call, call->result.text)
                                        : rpcrt_code_text(call->result.code);
}

enum rpcrt_origin
rpcrt_call_origin(const struct rpcrt_call *call)
{
    return has_ended(call) && rpcrt__misuse_text(call) == NULL
               ? call->use.origin
               : RPCRT_ORIGIN_LOCAL;
}

bool
rpcrt_call_may_have_run(const struct rpcrt_call *call)
{
    return has_ended(call) ? call->use.may_have_run : call->method != NULL;
}

const void *
rpcrt_call_details(const struct rpcrt_call *call, size_t *ret_size)
{
    bool ended = has_ended(call);

    if (ret_size != NULL) {
        *ret_size = ended ? call->details_size : 0;
    }
    return ended ? call->details : NULL;
}

bool
rpcrt_call_error_info(const struct rpcrt_call *call,
                      struct rpcrt_error_info *ret_info)
{
    struct rpcrt_error_info info;
    uint32_t code = 0;
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    if (details == NULL ||
        !rpcrt__details_decode(details, size, &code, &info)) {
        return false;
    }
    *ret_info = info;
    return true;
}

size_t
rpcrt_call_violations(const struct rpcrt_call *call,
                      struct rpcrt_violation *ret_items, size_t n_items)
{
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    return details == NULL
               ? 0
               : rpcrt__violations_decode(details, size, ret_items, n_items);
}

bool
rpcrt_call_retry_info(const struct rpcrt_call *call, uint64_t *ret_delay_ms)
{
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    return details != NULL &&
           rpcrt__retry_info_decode(details, size, ret_delay_ms);
}

bool
rpcrt_call_detail(struct rpcrt_call *call, ProtobufCMessage *detail)
{
    const ProtobufCMessageDescriptor *type =
        detail != NULL ? detail->descriptor : NULL;
    rpcrt__decode_fn *decode = call->channel->options.replace_zeros
                                   ? rpcrt__decode_replacing
                                   : rpcrt__decode_message;
    ProtobufCMessage *parsed = NULL;
    struct rpcrt__fields value;
    struct rpcrt__error why;
    size_t size;
    const uint8_t *details = rpcrt_call_details(call, &size);

    /* Don't decode in place, because the details may be read again. */
    if (details == NULL || type == NULL || type->name == NULL ||
        !rpcrt__details_find(details, size, type->name, &value) ||
        decode(type, value.at, (size_t)(value.end - value.at),
               &call->arena.allocator, &parsed, &why) != RPCRT_OK ||
        parsed == NULL) {
        return false;
    }
    memcpy(detail, parsed, type->sizeof_message);
    return true;
}

const char *
rpcrt_call_trailer(const struct rpcrt_call *call, const char *key,
                   size_t *ret_size)
{
    return has_ended(call)
               ? rpcrt__metadata_get(&call->reply_metadata, key, ret_size)
               : NULL;
}

/* Return the response headers, or an empty set if they haven't all arrived. A
 * retry may replace them later, but the returned entries stay valid until the
 * call's next use. */
static struct rpcrt__metadata
get_headers(const struct rpcrt_call *call)
{
    struct rpcrt__metadata headers = {.n_entries = 0};

    if (has_ended(call)) {
        return call->reply_headers;
    }
    if (!rpcrt__forked) {
        pthread_mutex_lock(&call->channel->lock);
        if (call->attempt.headers_received || call->attempt.reply_open) {
            headers = call->reply_headers;
        }
        pthread_mutex_unlock(&call->channel->lock);
    }
    return headers;
}

const char *
rpcrt_call_header(const struct rpcrt_call *call, const char *key,
                  size_t *ret_size)
{
    const struct rpcrt__metadata headers = get_headers(call);

    return rpcrt__metadata_get(&headers, key, ret_size);
}

const char *
rpcrt_call_header_at(const struct rpcrt_call *call, const char *key,
                     size_t index, size_t *ret_size)
{
    const struct rpcrt__metadata headers = get_headers(call);

    return rpcrt__metadata_at(&headers, key, index, ret_size);
}

const char *
rpcrt_call_trailer_at(const struct rpcrt_call *call, const char *key,
                      size_t index, size_t *ret_size)
{
    return has_ended(call)
               ? rpcrt__metadata_at(&call->reply_metadata, key, index, ret_size)
               : NULL;
}

static void
for_each_entry(const struct rpcrt__metadata *metadata, rpcrt_metadata_fn *fn,
               void *arg)
{
    for (size_t i = 0; i < metadata->n_entries; i++) {
        const struct rpcrt__metadata_entry *entry = &metadata->entries[i];

        fn(arg, entry->key, entry->value, entry->value_size);
    }
}

void
rpcrt_call_each_header(const struct rpcrt_call *call, rpcrt_metadata_fn *fn,
                       void *arg)
{
    const struct rpcrt__metadata headers = get_headers(call);

    for_each_entry(&headers, fn, arg);
}

void
rpcrt_call_each_trailer(const struct rpcrt_call *call, rpcrt_metadata_fn *fn,
                        void *arg)
{
    if (has_ended(call)) {
        for_each_entry(&call->reply_metadata, fn, arg);
    }
}

const char *
rpcrt_call_peer(const struct rpcrt_call *call)
{
    return call->use.endpoint != 0 ? lend_text(call, call->peer)
                                   : call->channel->address;
}

/* The name is missing if the server has left the channel's list meanwhile. */
void
rpcrt__span_set_peer(struct rpcrt_span *span, const struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;
    const char *peer = rpcrt_call_peer(call);

    /* Only the address of a channel with several servers can be too long. */
    if (strlen(peer) < sizeof span->peer) {
        memcpy(span->peer, peer, strlen(peer) + 1);
    }
    if (rpcrt__forked) {
        return;
    }
    pthread_mutex_lock(&channel->lock);
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];

        if (endpoint->number == call->use.endpoint &&
            endpoint->server_name != NULL) {
            (void)snprintf(span->peer_name, sizeof span->peer_name, "%s",
                           endpoint->server_name);
        }
    }
    pthread_mutex_unlock(&channel->lock);
}

uint32_t
rpcrt_call_attempts(const struct rpcrt_call *call)
{
    return call->method == NULL ? 0 : call->attempts.n;
}

uint64_t
rpcrt_call_duration_us(const struct rpcrt_call *call)
{
    uint64_t end_ns;

    if (call->method == NULL || rpcrt__forked) {
        return 0;
    }
    pthread_mutex_lock(&call->channel->lock);
    end_ns = has_ended(call) ? call->use.ended_ns : rpcrt__now_ns();
    pthread_mutex_unlock(&call->channel->lock);
    return call->use.started_ns != 0 ? (end_ns - call->use.started_ns) / 1000
                                     : 0;
}
