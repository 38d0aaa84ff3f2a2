/*
 * Keeps each thread's last misuse, and handles starts that were rejected
 * because the call was in use. The timer normally runs the completion callback
 * of such a start. During that callback, its thread sees the rejection as the
 * call's result.
 */
#include "client/calls/misuse.h"

#include "core/alloc.h"
#include "core/lock.h"
#include "core/thread.h"
#include <rpcrt/message.h>
#include <rpcrt/queue.h>
#include <stdarg.h>
#include <string.h>

/* The pending completion callback of a rejected start. */
struct rejection {
    struct rpcrt__list node;
    struct rpcrt_call *call;
    rpcrt_done_fn *done;
    void *arg;
};

static _Thread_local struct {
    const struct rpcrt_call *call;     /* the misused call, or NULL */
    const struct rpcrt_call *rejected; /* the call whose rejection callback is
                                          running, or NULL */
    char text[RPCRT_TEXT_SIZE];
} misuse;

/* -- per-thread misuse ----------------------------------------------------- */

enum rpcrt_code
rpcrt__misuse(struct rpcrt_call *call, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)rpcrt__text_format(misuse.text, sizeof misuse.text, format, args);
    va_end(args);
    misuse.call = call;
    atomic_store(&call->misused, true);
    return RPCRT_FAILED_PRECONDITION;
}

bool
rpcrt__misuse_forked(struct rpcrt_call *call)
{
    if (!rpcrt__forked) {
        return false;
    }
    (void)rpcrt__misuse(call, "%s", rpcrt__fork_text);
    return true;
}

enum rpcrt_code
rpcrt__misuse_cancelled_stream(struct rpcrt_call *call)
{
    return rpcrt__misuse(call,
                         "%s: the stream was cancelled because its call was "
                         "reused for %s: use a separate call for that",
                         call->use.cancelled_stream->path, call->method->path);
}

void
rpcrt__misuse_forget(struct rpcrt_call *call)
{
    if (atomic_load_explicit(&call->misused, memory_order_relaxed) &&
        misuse.call == call && misuse.rejected != call) {
        misuse.call = NULL;
    }
}

bool
rpcrt_call_is_of(struct rpcrt_call *call, const struct rpcrt_method *method)
{
    const struct rpcrt_method *used = call->method;

    /* A rejected start or a cancelled stream passes here, so that the caller's
     * next function reports that error instead. */
    if (used == method || used == NULL ||
        rpcrt_is_same_type(used->reply, method->reply) ||
        call->use.cancelled_stream == method ||
        atomic_load(&call->started_twice) ||
        strcmp(used->path, method->path) == 0) {
        return true;
    }
    (void)rpcrt__misuse(call, "%s: the call is used for %s", method->path,
                        used->path);
    return false;
}

const char *
rpcrt__misuse_text(const struct rpcrt_call *call)
{
    return atomic_load_explicit(&call->misused, memory_order_relaxed) &&
                   misuse.call == call
               ? misuse.text
               : NULL;
}

/* -- rejected starts ------------------------------------------------------- */

static const char used_twice[] =
    "%s: the call is in use: wait for it to finish, or use another call";

enum rpcrt_code
rpcrt__misuse_twice(struct rpcrt_call *call, const struct rpcrt_method *method)
{
    if (!rpcrt__misuse_forked(call)) {
        (void)rpcrt__misuse(call, used_twice, method->path);
    }
    return RPCRT_FAILED_PRECONDITION;
}

static void
complete(struct rpcrt_call *call, rpcrt_done_fn *done, void *arg)
{
    struct rpcrt_channel *before = rpcrt__channel_set_callback(call->channel);
    const struct rpcrt_call *outer = misuse.rejected;

    if (!rpcrt__misuse_forked(call)) {
        (void)rpcrt__misuse(call, used_twice, "not started");
    }
    misuse.rejected = call;
    rpcrt__timers_guard();
    done(call, arg);
    /* The callback may have freed the call. */
    misuse.rejected = outer;
    misuse.call = NULL;
    (void)rpcrt__channel_set_callback(before);
}

void
rpcrt__misuse_begin(struct rpcrt_call *call, const struct rpcrt_method *method,
                    rpcrt_done_fn *done, void *arg)
{
    struct rpcrt_channel *channel = call->channel;
    struct rejection *rejection = NULL;

    (void)rpcrt__misuse_twice(call, method);
    if (done == NULL || done == rpcrt_queue_done) {
        atomic_store(&call->started_twice, true);
        return;
    }
    if (!rpcrt__forked) {
        rejection = rpcrt__alloc(sizeof *rejection);
    }
    if (rejection == NULL) {
        complete(call, done, arg);
        return;
    }
    *rejection = (struct rejection){.call = call, .done = done, .arg = arg};
    pthread_mutex_lock(&channel->lock);
    rpcrt__list_append(&channel->rejected, &rejection->node);
    /* The delay keeps a callback that retries at once from spinning. */
    rpcrt__channel_wake(channel, rpcrt__now_ns() + RPCRT__MS);
    pthread_mutex_unlock(&channel->lock);
}

static struct rejection *
take_rejection(struct rpcrt_channel *channel, const struct rpcrt_call *call)
{
    RPCRT__EACH(struct rejection, rejection, node, &channel->rejected)
    {
        if (call == NULL || rejection->call == call) {
            rpcrt__list_remove(&rejection->node);
            return rejection;
        }
    }
    return NULL;
}

void
rpcrt__channel_complete_rejected(struct rpcrt_channel *channel,
                                 const struct rpcrt_call *call)
{
    struct rejection *rejection;

    RPCRT__HOLDS(&channel->lock);
    while ((rejection = take_rejection(channel, call)) != NULL) {
        struct rpcrt__delivery delivery;

        rpcrt__delivery_init(&delivery);
        atomic_store(&delivery.current, rejection->call);
        rpcrt__list_append(&channel->deliveries, &delivery.node);
        pthread_mutex_unlock(&channel->lock);
        complete(rejection->call, rejection->done, rejection->arg);
        rpcrt__free(rejection);
        pthread_mutex_lock(&channel->lock);
        rpcrt__list_remove(&delivery.node);
        pthread_cond_broadcast(&channel->delivered);
    }
}

/* -- waiting for a result -------------------------------------------------- */

bool
rpcrt__misuse_wait(struct rpcrt_call *call)
{
    if (rpcrt__channel_may_wait(call->channel)) {
        return false;
    }
    (void)rpcrt__misuse(call,
                        "a completion can't wait for a call %s: return first",
                        rpcrt__channel_in_callback(call->channel)
                            ? "of its own channel"
                            : "over HTTP, which needs this thread");
    return true;
}

void
rpcrt__call_abandon(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;
    bool held;

    rpcrt_call_cancel(call);
    pthread_mutex_lock(&channel->lock);
    /* The call may have ended already, with its delivery waiting for the timer
     * or for this very thread. Waiting could then deadlock, so deliver it
     * here. */
    held = atomic_load(&call->blocked) == RPCRT__AWAKE &&
           (call->delivery == &channel->later ||
            rpcrt__delivery_is_held(call->delivery)) &&
           !rpcrt__list_empty(&call->queue);
    if (held) {
        rpcrt__list_remove(&call->queue);
    }
    pthread_mutex_unlock(&channel->lock);
    if (held) {
        rpcrt__call_deliver(call, NULL);
    }
    (void)rpcrt__call_wait_over(call, RPCRT__NEVER);
}

/* Return true if a started use is over. Waits for it if it has no completion
 * callback and waiting is safe. */
static bool
is_over(struct rpcrt_call *call)
{
    switch (atomic_load(&call->blocked)) {
    case RPCRT__OVER:
        return true;
    case RPCRT__AWAKE:
        return rpcrt__channel_may_wait(call->channel) &&
               rpcrt__call_wait_over(call, RPCRT__NEVER);
    default:
        return false;
    }
}

bool
rpcrt__misuse_check(struct rpcrt_call *call, bool opened)
{
    if (misuse.rejected == call || rpcrt__misuse_forked(call)) {
        return false;
    }
    if (atomic_load_explicit(&call->started_twice, memory_order_relaxed) &&
        !rpcrt__channel_in_callback(call->channel)) {
        atomic_store(&call->started_twice, false);
        (void)rpcrt__misuse(
            call, "the call was started again while it was running; get the "
                  "result again to see how the first one ended");
        return false;
    }
    if (call->method == NULL) {
        (void)rpcrt__misuse(call, "nothing was %s with this call",
                            opened ? "opened" : "started");
        return false;
    }
    if (opened && call->use.cancelled_stream != NULL) {
        (void)rpcrt__misuse_cancelled_stream(call);
        return false;
    }
    if (rpcrt__is_opened(call) != opened) {
        (void)rpcrt__misuse(
            call,
            opened
                ? "%s: was started, not opened: get its result with x_take()"
                : "%s: was opened, not started: get its result with x_finish()",
            call->method->path);
        return false;
    }
    if (!opened && !is_over(call)) {
        (void)rpcrt__misuse(call, "%s: still running", call->method->path);
        return false;
    }
    rpcrt__misuse_forget(call);
    return true;
}
