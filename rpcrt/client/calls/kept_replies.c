/*
 * Delays the reuse of a call's replies, in tests and under memory checkers.
 *
 * A test often compares a reply with an earlier one of the same call. That is a mistake,
 * and it passes if both have one address. So under a checker, an expired reply is freed,
 * and its use is reported. Without one, a test's call keeps its first and latest replies.
 */
#include "client/calls/call.h"
#include "client/calls/stream.h"

#include "core/alloc.h"
#include "core/asan.h"
#include <rpcrt/message.h>

enum {
    KEPT_SIZE = 128 << 10, /* of the first replies, and of the latest */
    KEPT_COUNT_MIN = 3,    /* of the latest, whatever their size */
    KEPT_REPLY_SIZE_MAX = 1 << 20,
};

/* Each reply needs its own arena, because an arena can share only one block. */
struct reply {
    struct reply *next;
    struct rpcrt__arena arena;
};

struct queue {
    struct reply *oldest, *newest;
    size_t count, size;
};

struct rpcrt__kept_replies {
    struct queue first, latest;
};

static void
push(struct queue *queue, struct reply *reply)
{
    *(queue->count == 0 ? &queue->oldest : &queue->newest->next) = reply;
    queue->newest = reply;
    queue->count++;
    queue->size += rpcrt__arena_footprint(&reply->arena);
}

/* Free the oldest replies until the queue is within either limit. */
static void
trim(struct queue *queue, size_t count_max, size_t size_max)
{
    while (queue->count > count_max && queue->size > size_max) {
        struct reply *reply = queue->oldest;

        queue->oldest = reply->next;
        queue->count--;
        queue->size -= rpcrt__arena_footprint(&reply->arena);
        rpcrt__arena_fini(&reply->arena);
        rpcrt__free(reply);
    }
}

static void
keep(struct rpcrt__kept_replies *kept, struct rpcrt__arena *arena)
{
    struct reply *reply = rpcrt__calloc(1, sizeof *reply);

    if (reply == NULL) {
        return;
    }
    rpcrt__arena_salvage(&reply->arena, arena);
    if (reply->arena.blocks == NULL) {
        rpcrt__free(reply);
        return;
    }
    push(kept->first.size < KEPT_SIZE ? &kept->first : &kept->latest, reply);
    trim(&kept->latest, KEPT_COUNT_MIN, KEPT_SIZE);
}

void
rpcrt_test_keep_replies(struct rpcrt_call *call, bool keeps)
{
    call->settings.retires_replies = keeps;
    if (keeps && !rpcrt__heap_is_checked && call->kept == NULL) {
        call->kept = rpcrt__calloc(1, sizeof *call->kept);
    }
}

void
rpcrt__call_retire_reply(struct rpcrt_call *call)
{
    bool is_upload = call->streaming && !rpcrt__receives_stream(call);

    if (call->kept != NULL &&
        rpcrt__arena_footprint(&call->previous) <= KEPT_REPLY_SIZE_MAX) {
        keep(call->kept, &call->previous);
    }
    /* An upload's previous result is valid until the next use. */
    if (!is_upload) {
        rpcrt__arena_fini(&call->previous);
    }
}

void
rpcrt__kept_replies_free(struct rpcrt__kept_replies *kept)
{
    trim(&kept->first, 0, 0);
    trim(&kept->latest, 0, 0);
    rpcrt__free(kept);
}
