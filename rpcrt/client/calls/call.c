/*
 * Starts, ends and waits for the uses of a call. A blocking call is a started
 * use that its thread then waits for.
 */
#define _GNU_SOURCE /* for sem_clockwait() */
#include "client/balancing/balance.h"
#include "client/retries/hedge.h"
#include "client/calls/hold.h"
#include "client/balancing/idle.h"
#include "client/calls/poll.h"
#include "client/calls/misuse.h"
#include "client/calls/queue.h"
#include "client/calls/stream.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/thread.h"
#include "core/wait.h"
#include "text/truncate.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

/* How long a new use waits for the previous one to be delivered. Other calls'
 * completion callbacks may run between its end and its delivery. */
#define ENDING_NS (1000 * RPCRT__MS)

/* -- ending a use ---------------------------------------------------------- */

void
rpcrt__call_end(struct rpcrt_call *call, enum rpcrt_code code,
                enum rpcrt_origin origin, struct rpcrt__delivery *delivery)
{
    RPCRT__HOLDS(&call->channel->lock);
    if (call->is_watch) {
        rpcrt__health_ended(call->connection, code, origin);
        return;
    }
    if (code == RPCRT_OK && call->channel->throttle.tokens_max != 0) {
        rpcrt__throttle_succeeded(&call->channel->throttle);
    }
    if (rpcrt__attempts_are_over(&call->attempts, code) ||
        !rpcrt__attempts_continue(call, code, origin)) {
        rpcrt__call_end_now(call, code, origin, delivery);
    }
}

void
rpcrt__call_append(struct rpcrt_call *call, const char *note)
{
    char *text = call->result.text;
    size_t needed = strlen(note) + strlen("; ");
    size_t room = needed < RPCRT_TEXT_SIZE / 2 ? RPCRT_TEXT_SIZE - needed
                                               : RPCRT_TEXT_SIZE / 2;
    size_t size = strlen(text);
    int n;

    if (size >= room) {
        size = rpcrt__text_truncate(text, room);
    }
    n = snprintf(text + size, sizeof call->result.text - size, "%s%s",
                 size > 0 ? "; " : "", note);
    (void)rpcrt__text_fit(text, sizeof call->result.text, (int)size + n);
}

void
rpcrt__call_end_now(struct rpcrt_call *call, enum rpcrt_code code,
                    enum rpcrt_origin origin, struct rpcrt__delivery *delivery)
{
    RPCRT__HOLDS(&call->channel->lock);
    call->result.code = code;
    call->use.origin = origin;
    call->use.ended_in_close = call->channel->closing;
    if (call->use.note != NULL) {
        rpcrt__call_append(call, call->use.note);
    }
    atomic_store_explicit(&call->ended, true, memory_order_release);
    call->use.ended_ns =
        call->connection != NULL && (origin == RPCRT_ORIGIN_HANDLER ||
                                     origin == RPCRT_ORIGIN_RUNTIME)
            ? call->connection->received_ns
            : rpcrt__now_ns();
    call->channel->idle.active_ns = call->use.ended_ns;
    call->use.may_have_run = rpcrt__call_may_run(call, origin);
    if (!rpcrt__attempts_are_over(&call->attempts, code)) {
        rpcrt__attempts_describe(call);
    }
    rpcrt__list_remove(&call->live);
    if (call->connection != NULL) {
        rpcrt__connection_remove(call->connection, call,
                                 origin == RPCRT_ORIGIN_LOCAL ||
                                     call->attempt.mismatched);
    }
    rpcrt__list_remove(&call->queue);
    call->state = RPCRT__CALL_IDLE;
    call->delivery = delivery;
    rpcrt__list_append(&delivery->ended, &call->queue);
    if (call->streaming) {
        rpcrt__call_stream_end(call);
    }
}

void
rpcrt__call_fail(struct rpcrt_call *call, enum rpcrt_code code,
                 enum rpcrt_origin origin, struct rpcrt__delivery *delivery,
                 const char *format, ...)
{
    va_list args;

    RPCRT__HOLDS(&call->channel->lock);
    va_start(args, format);
    (void)rpcrt__text_format(call->result.text, sizeof call->result.text,
                             format, args);
    va_end(args);
    rpcrt__call_end(call, code, origin, delivery);
}

/* Run the interceptors' end(), and detach the call from its parent, just before
 * delivery. */
static void
end_use(struct rpcrt_call *call)
{
    if (call->use.n_intercepted > 0) {
        rpcrt__timers_guard();
    }
    /* Unpack now, so that the interceptors see an unreadable reply as an error. */
    if (call->use.n_intercepted > 0 &&
        (call->method->flags & RPCRT_METHOD_SERVER_STREAMING) == 0 &&
        rpcrt__call_unpack(call) == RPCRT_OK &&
        call->channel->chain.has_message_hooks) {
        rpcrt__call_show_message(call, call->use.reply_message, true);
    }
    rpcrt__call_end_chain(call);
    if (call->use.is_child) {
        call->use.is_child = false;
        rpcrt__child_end(&call->child);
    }
}

/* Return the queue of an ended call, or NULL if it has none or its delivery may
 * run the program's code. */
static struct rpcrt_queue *
plain_queue(const struct rpcrt_call *call)
{
    return call->done == rpcrt_queue_done && call->use.n_intercepted == 0 &&
                   !call->attempts.hedged
               ? call->done_arg
               : NULL;
}

/* Deliver a call to its queue together with those that follow it in `delivery`.
 * If they came one by one, the queue's thread would take small batches. */
static void
deliver_together(struct rpcrt_call *first, struct rpcrt__delivery *delivery)
{
    struct rpcrt_queue *queue = plain_queue(first);
    struct rpcrt__list calls;

    rpcrt__list_init(&calls);
    rpcrt__list_append(&calls, &first->queue);
    RPCRT__EACH(struct rpcrt_call, call, queue, &delivery->ended)
    {
        if (plain_queue(call) != queue) {
            break;
        }
        rpcrt__misuse_forget(call);
        end_use(call);
        rpcrt__list_remove(&call->queue);
        rpcrt__list_append(&calls, &call->queue);
    }
    rpcrt__queue_deliver(queue, &calls);
}

void
rpcrt__call_deliver(struct rpcrt_call *call, struct rpcrt__delivery *delivery)
{
    rpcrt_done_fn *done;
    void *arg;

    if (call->attempts.hedged) {
        rpcrt__hedge_end(call);
    }
    rpcrt__misuse_forget(call); /* Clear any misuse that this thread recorded
                                   while the use was running. */
    end_use(call);
    if (call->done == NULL) {
        /* TAKING stops another use from starting before rpcrt_call_unary() has
         * taken the reply. */
        switch (atomic_exchange(
            &call->blocked,
            call->use.kind == RPCRT__USE_UNARY ? RPCRT__TAKING : RPCRT__OVER)) {
        case RPCRT__ASLEEP:
            (void)sem_post(&call->over);
            break;
        case RPCRT__POLLS:
            rpcrt__poll_end(call);
            break;
        default:
            break;
        }
        return;
    }
    if (plain_queue(call) != NULL) {
        deliver_together(call, delivery);
        return;
    }
    done = call->done;
    arg = call->done_arg;
    atomic_store_explicit(&delivery->current, call, memory_order_relaxed);
    /* After this store, a new use may start and overwrite `done` and
     * `done_arg`. */
    atomic_store_explicit(&call->blocked, RPCRT__OVER, memory_order_release);
    rpcrt__timers_guard();
    done(call, arg);
    atomic_store_explicit(&delivery->current, NULL, memory_order_release);
}

void
rpcrt__call_fail_cancelled(struct rpcrt_call *call,
                           struct rpcrt__delivery *delivery)
{
    rpcrt__call_fail(call, RPCRT_CANCELLED, RPCRT_ORIGIN_LOCAL, delivery,
                     "%s: cancelled by the caller", call->method->path);
}

void
rpcrt_call_cancel(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__delivery delivery;

    if (rpcrt__forked) {
        return;
    }
    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    rpcrt__channel_launch(channel);
    if (call->state != RPCRT__CALL_IDLE) {
        rpcrt__call_fail_cancelled(call, &delivery);
    } else {
        atomic_store_explicit(&call->cancelled, true, memory_order_relaxed);
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
}

/* This function must stay async-signal-safe. */
void
rpcrt_call_cancel_from_signal(struct rpcrt_call *call)
{
    atomic_store(&call->cancelled, true);
    rpcrt__timer_poke(&call->channel->timer);
}

/* End a call as its parent has ended, so that a timeout stays one along a chain of
 * servers. [locked] */
static void
fail_with_parent(struct rpcrt_call *call, struct rpcrt__delivery *delivery)
{
    rpcrt__call_fail(call, call->use.parent_code, RPCRT_ORIGIN_LOCAL, delivery,
                     "%s: the parent call has ended", call->method->path);
}

static enum rpcrt_code
code_of(const struct rpcrt__parent *parent)
{
    return parent->timed_out ? RPCRT_DEADLINE_EXCEEDED : RPCRT_CANCELLED;
}

/* Cancel a call because its parent was cancelled. This runs under parent.c's
 * lock, which a completion callback may take, so the timer does the
 * delivery. */
static void
cancel_child(void *arg, const struct rpcrt__parent *parent)
{
    struct rpcrt_call *call = arg;
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__delivery delivery;

    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    call->use.parent_code = code_of(parent);
    if (call->state != RPCRT__CALL_IDLE) {
        fail_with_parent(call, &delivery);
        rpcrt__channel_deliver_later(channel, &delivery);
    }
    rpcrt__channel_send_and_unlock(channel);
}

/* -- starting a use -------------------------------------------------------- */

/* Clear the previous use's state, and prepare the call for `method`. What the
 * program may point to stays until pack_request(). */
static void
reset(struct rpcrt_call *call, const struct rpcrt_method *method)
{
    bool had_slots = call->use.slots != NULL;

    call->use = (struct rpcrt__call_use){.origin = RPCRT_ORIGIN_LOCAL,
                                         .had_slots = had_slots};
    if (had_slots) {
        call->request_arena = rpcrt__call_spare_arena(call);
    }
    rpcrt__arena_reset(call->request_arena);
    if (call->has_reply_metadata) {
        call->has_reply_metadata = false;
        call->details = NULL;
        call->details_size = 0;
        rpcrt__metadata_init(&call->reply_headers, &call->arena);
        rpcrt__metadata_init(&call->reply_metadata, &call->arena);
    }
    atomic_store_explicit(&call->ended, false, memory_order_relaxed);
    rpcrt__attempt_clear(&call->attempt);
    if (call->method != method || strcmp(call->path, method->path) != 0) {
        call->method = method;
        (void)strncpy(call->path, method->path, sizeof call->path - 1);
        call->method_session = 0;
        call->configured = false;
        call->attempts.settled = false;
    }
    rpcrt__attempts_reset(&call->attempts);
    atomic_store_explicit(&call->cancelled, false, memory_order_relaxed);
    call->result.code = RPCRT_OK;
}

/* Record the launch time, and apply the call's own timeout, which counts from
 * then. */
static void
start_clock(struct rpcrt_call *call, uint64_t now_ns)
{
    uint64_t own_ns = rpcrt__deadline_ns(now_ns, call->settings.timeout_ms);

    call->use.started_ns = now_ns;
    if (own_ns < call->use.deadline_ns) {
        call->use.deadline_ns = own_ns;
    }
}

/* Cancel a use that a completion callback started while its call or channel is
 * being freed, without running that callback again. Not inlined, so that the
 * common path needs no stack space for a delivery. [locked; unlocks
 * meanwhile] */
__attribute__((noinline)) static void
end_silently(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__delivery delivery;

    RPCRT__HOLDS(&channel->lock);
    (void)rpcrt__error_set(&call->result, RPCRT_CANCELLED,
                           "%s: the call or its channel is being freed",
                           call->method->path);
    call->use.ended_ns = rpcrt__now_ns();
    atomic_store(&call->ended, true);
    rpcrt__delivery_init(&delivery);
    atomic_store(&delivery.current, call);
    rpcrt__list_append(&channel->deliveries, &delivery.node);
    pthread_mutex_unlock(&channel->lock);
    end_use(call);
    atomic_store(&call->blocked, RPCRT__OVER);
    if (call->completion_queue != NULL) {
        rpcrt_queue_done(call, call->completion_queue);
    }
    pthread_mutex_lock(&channel->lock);
    rpcrt__list_remove(&delivery.node);
    pthread_cond_broadcast(&channel->delivered);
}

void
rpcrt__call_launch(struct rpcrt_call *call, uint64_t now_ns,
                   struct rpcrt__delivery *delivery)
{
    struct rpcrt_channel *channel = call->channel;
    enum rpcrt_code code = call->result.code;

    RPCRT__HOLDS(&channel->lock);
    start_clock(call, now_ns);
    if (call->done != NULL && (call->freeing || call->use.is_refused)) {
        end_silently(call);
        return;
    }
    rpcrt__idle_on_call(channel, now_ns);
    call->state = RPCRT__CALL_WAITING;
    rpcrt__list_append(&channel->calls, &call->live);
    if (call->use.parent_code != RPCRT_OK) {
        fail_with_parent(call, delivery);
    } else if (atomic_load_explicit(&call->cancelled, memory_order_relaxed)) {
        rpcrt__call_fail_cancelled(call, delivery);
    } else if (code != RPCRT_OK) {
        rpcrt__call_end(call, code, RPCRT_ORIGIN_LOCAL, delivery);
    } else {
        if (call->use.deadline_ns < channel->wake_ns) {
            rpcrt__channel_wake(channel, call->use.deadline_ns);
        }
        if (call->use.lacks_key) {
            rpcrt__attempts_await_key(call);
            return;
        }
        if (call->attempts.policy != NULL) {
            rpcrt__attempts_launched(call);
        }
        rpcrt__channel_assign(call, delivery);
    }
}

/* Launch a call on its channel. Inside a completion callback, the launch may be
 * deferred until the batch of callbacks has returned. `poller` may be NULL. */
static void
give_to_channel(struct rpcrt_call *call, struct rpcrt__poller *poller)
{
    struct rpcrt_channel *channel = call->channel;
    struct rpcrt__delivery delivery;
    bool completes = call->done != NULL;
    /* In a callback, the launch may deliver the call, which is then not ours. */
    bool may_hold = call->use.may_hold && !rpcrt__channel_in_callback(NULL);

    if (completes && rpcrt__channel_defer(call)) {
        return;
    }
    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    atomic_store_explicit(&call->waiter, 0, memory_order_relaxed);
    if (poller != NULL) {
        rpcrt__poll_offer(poller);
    }
    rpcrt__call_launch(call, rpcrt__now_ns(), &delivery);
    if (may_hold && rpcrt__list_empty(&delivery.ended) &&
        rpcrt__call_hold(call)) {
        pthread_mutex_unlock(&channel->lock);
        return;
    }
    if (completes && !rpcrt__list_empty(&delivery.ended)) {
        /* The call failed at once. Its callback must not run on this stack,
         * because the caller may hold a lock. */
        rpcrt__channel_deliver_later(channel, &delivery);
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
}

/* Claim a call for a new use; this is the slow path of claim(). If a use
 * without a completion callback has ended and awaits delivery, spin for up to
 * ENDING_NS, except inside the channel's callbacks. Returns false if the call
 * stays in use. */
__attribute__((noinline)) static bool
claim_soon(struct rpcrt_call *call, enum rpcrt__blocked blocked)
{
    uint64_t end_ns = 0;

    for (;;) {
        int found = RPCRT__OVER;
        bool ending;

        if (atomic_compare_exchange_strong(&call->blocked, &found, blocked)) {
            return true;
        }
        ending = found == RPCRT__TAKING ||
                 (found == RPCRT__AWAKE && atomic_load(&call->ended));
        if (!ending || rpcrt__channel_in_callback(call->channel)) {
            return false;
        }
        if (end_ns == 0) {
            end_ns = rpcrt__now_ns() + ENDING_NS;
        } else if (rpcrt__now_ns() > end_ns) {
            return false;
        }
        rpcrt_queue_send_held();
        (void)sched_yield();
    }
}

/* Claim a call for a new use by setting `call->blocked`. Returns false if
 * another use is running. */
static inline bool
claim(struct rpcrt_call *call, enum rpcrt__blocked blocked)
{
    int found = RPCRT__OVER;

    return atomic_compare_exchange_strong(&call->blocked, &found, blocked) ||
           claim_soon(call, blocked);
}

/* Claim and reset a call for a new use, and run the interceptors. Returns false
 * if another use is running, or in a forked child. */
static bool
begin_use(struct rpcrt_call *call, const struct rpcrt_method *method,
          rpcrt_done_fn *done, void *arg)
{
    const struct rpcrt_method *cancelled_stream;

    if (rpcrt__forked) {
        return false;
    }
    cancelled_stream = rpcrt__call_stream_leave(call);
    if (!claim(call, done != NULL ? RPCRT__UNDELIVERED : RPCRT__AWAKE)) {
        return false;
    }
    if (done == NULL) {
        /* Until the launch, a free on this thread would wait for ever. */
        atomic_store_explicit(&call->waiter, (uintptr_t)pthread_self(),
                              memory_order_relaxed);
    }
    atomic_store_explicit(&call->started_twice, false, memory_order_relaxed);
    rpcrt__misuse_forget(call);
    rpcrt__queue_leave(call);
    reset(call, method);
    call->use.cancelled_stream = cancelled_stream;
    atomic_store_explicit(&call->done, done, memory_order_release);
    call->done_arg = arg;
    call->use.may_hold =
        done == rpcrt_queue_done && rpcrt__queue_join(arg, call);
    rpcrt__call_begin_chain(call);
    call->use.deadline_ns =
        rpcrt__is_tied(&call->tie) ? call->tie.deadline_ns : RPCRT__NEVER;
    return true;
}

/* Pack the request, and only then discard the previous use's memory, into which
 * it may point. The last reply stays. Returns the call's result code. */
static enum rpcrt_code
pack_request(struct rpcrt_call *call, const ProtobufCMessage *request)
{
    bool is_empty = false;

    if (call->result.code == RPCRT_OK &&
        rpcrt__call_serialize(call, request) == RPCRT_OK) {
        call->result.text[0] = '\0';
        if (call->channel->chain.has_message_hooks && request != NULL) {
            rpcrt__call_show_message(call, request, false);
        }
    }
    if (call->stream != NULL) {
        rpcrt__call_stream_set_aside(call);
    }
    if (call->lends_reply) {
        call->lends_reply = false;
        rpcrt__arena_swap(&call->arena, &call->previous);
        call->arena.exhausted = false;
        is_empty = true;
    }
    if (call->streaming && rpcrt__sends_stream(call)) {
        rpcrt__call_stream_inherit(call); /* its requests are still to come */
        return call->result.code;
    }
    if (!is_empty) {
        rpcrt__arena_reset(&call->arena);
    }
    if (call->use.had_slots) {
        rpcrt__arena_reset(rpcrt__call_spare_arena(call));
    }
    if (call->stream != NULL) {
        rpcrt__arena_reset(&call->stream->arena);
    }
    return call->result.code;
}

static void
attach_to_parent(struct rpcrt_call *call)
{
    struct rpcrt__parent *parent = rpcrt__tie_lock(&call->tie);

    if (parent != NULL) {
        call->use.is_child =
            rpcrt__child_begin(&call->child, parent, cancel_child, call);
        if (!call->use.is_child) {
            call->use.parent_code = code_of(parent);
        }
    }
    rpcrt__tie_unlock(parent);
}

/* Pack the request, attach the call to its parent, and launch it. A use that
 * has already failed is launched too, so that its error is delivered. */
static void
send_request(struct rpcrt_call *call, const ProtobufCMessage *request,
             struct rpcrt__poller *poller)
{
    if (pack_request(call, request) == RPCRT_OK &&
        (!call->attempts.settled ||
         (call->method->flags & RPCRT__REPEATABLE) != 0)) {
        rpcrt__attempts_begin(call);
    }
    if (call->result.code == RPCRT_OK && rpcrt__is_tied(&call->tie)) {
        attach_to_parent(call);
    }
    give_to_channel(call, poller);
}

static bool
start(struct rpcrt_call *call, const struct rpcrt_method *method,
      const ProtobufCMessage *request, rpcrt_done_fn *done, void *arg,
      struct rpcrt__poller *poller)
{
    bool queued = done == rpcrt_queue_done;

    if (!begin_use(call, method, queued && arg == NULL ? NULL : done, arg)) {
        return false;
    }
    call->use.kind = poller != NULL ? RPCRT__USE_UNARY : RPCRT__USE_STARTED;
    if (queued && arg == NULL) {
        (void)rpcrt__error_set(&call->result, RPCRT_INVALID_ARGUMENT,
                               "%s: no completion queue was given",
                               method->path);
    }
    if (rpcrt__is_stream(call)) {
        (void)rpcrt__error_set(&call->result, RPCRT_INVALID_ARGUMENT,
                               "%s: a stream is opened, not started",
                               method->path);
    }
    send_request(call, request, poller);
    return true;
}

void
rpcrt_call_start(struct rpcrt_call *call, const struct rpcrt_method *method,
                 const ProtobufCMessage *request, rpcrt_done_fn *done,
                 void *arg)
{
    if (!start(call, method, request, done, arg, NULL)) {
        rpcrt__misuse_begin(call, method, done, arg);
    }
}

void
rpcrt_call_open(struct rpcrt_call *call, const struct rpcrt_method *method,
                const ProtobufCMessage *request)
{
    if (!begin_use(call, method, NULL, NULL)) {
        rpcrt__misuse_begin(call, method, NULL, NULL);
        return;
    }
    call->use.kind = RPCRT__USE_OPENED;
    if (call->use.cancelled_stream != NULL) {
        rpcrt__call_note(call, "the stream that this call had open was "
                               "cancelled when it opened this one");
        call->use.cancelled_stream = NULL;
    }
    if (!rpcrt__is_stream(call)) {
        (void)rpcrt__error_set(&call->result, RPCRT_INVALID_ARGUMENT,
                               "%s is not a streaming method: use x_start()",
                               method->path);
    } else if (!rpcrt__call_stream_begin(call)) {
        (void)rpcrt__error_set(&call->result, RPCRT_RESOURCE_EXHAUSTED,
                               "%s: no memory for a stream", method->path);
    }
    send_request(call, rpcrt__sends_stream(call) ? NULL : request, NULL);
}

/* -- waiting --------------------------------------------------------------- */

#if !defined(__GLIBC__) || (__GLIBC__ == 2 && __GLIBC_MINOR__ < 30)
/* musl and older glibc can only wait by the wall clock. If that clock is set meanwhile, the wait
 * ends early or late. Deadlines are not affected: they have their own timer. */
static int
sem_clockwait(sem_t *sem, clockid_t clock, const struct timespec *end)
{
    struct timespec now, wall;
    int64_t left_ns;

    (void)clock_gettime(clock, &now);
    (void)clock_gettime(CLOCK_REALTIME, &wall);
    left_ns = ((int64_t)end->tv_sec - now.tv_sec) * 1000000000 + end->tv_nsec -
              now.tv_nsec;
    left_ns = wall.tv_nsec + (left_ns > 0 ? left_ns : 0);
    wall.tv_sec += (time_t)(left_ns / 1000000000);
    wall.tv_nsec = (long)(left_ns % 1000000000);
    return sem_timedwait(sem, &wall);
}
#endif

/* This sleeps at once. Spinning first can make a lone call slower, because the
 * transport's threads need the core. */
bool
rpcrt__call_wait_over(struct rpcrt_call *call, uint64_t end_ns)
{
    struct timespec end = {.tv_sec = (time_t)(end_ns / (1000 * RPCRT__MS)),
                           .tv_nsec = (long)(end_ns % (1000 * RPCRT__MS))};
    int expected = RPCRT__AWAKE;
    int failed;
    bool over;

    if (!atomic_compare_exchange_strong(&call->blocked, &expected,
                                        RPCRT__ASLEEP)) {
        return expected == RPCRT__OVER || expected == RPCRT__TAKING;
    }
    rpcrt_queue_send_held();
    do {
        failed = end_ns == RPCRT__NEVER
                     ? sem_wait(&call->over)
                     : sem_clockwait(&call->over, CLOCK_MONOTONIC, &end);
    } while (failed != 0 && errno == EINTR);
    expected = RPCRT__ASLEEP;
    over = !atomic_compare_exchange_strong(&call->blocked, &expected,
                                           RPCRT__AWAKE);
    if (over && failed != 0) {
        /* The use ended just as the wait timed out. Consume its sem_post(),
         * which may still be on its way. */
        while (sem_wait(&call->over) != 0 && errno == EINTR) {
        }
    }
    return over;
}

enum rpcrt_code
rpcrt_call_wait(struct rpcrt_call *call, int timeout_ms)
{
    struct rpcrt_channel *channel = call->channel;
    uint64_t end_ns = rpcrt__wait_end_ns(timeout_ms);
    bool in_time = true;
    bool over;

    if (rpcrt__misuse_forked(call) ||
        (timeout_ms != 0 && atomic_load(&call->blocked) != RPCRT__OVER &&
         rpcrt__misuse_wait(call))) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&channel->lock);
    while (call->done != NULL && rpcrt__call_in_delivery(call) && in_time) {
        in_time =
            rpcrt__send_or_wait(&channel->delivered, &channel->lock, end_ns);
    }
    over = !rpcrt__call_in_delivery(call);
    pthread_mutex_unlock(&channel->lock);
    if (call->done == NULL) {
        int blocked = atomic_load(&call->blocked);

        if (blocked == RPCRT__ASLEEP || blocked == RPCRT__POLLS) {
            return rpcrt__misuse(call, "another thread waits for this call");
        }
        over = rpcrt__call_wait_over(call, end_ns);
    }
    if (!over) {
        return RPCRT_DEADLINE_EXCEEDED;
    }
    rpcrt__queue_leave(call);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_call_unary(struct rpcrt_call *call, const struct rpcrt_method *method,
                 const ProtobufCMessage *request,
                 const ProtobufCMessage **ret_reply)
{
    struct rpcrt__poller poller = {.call = call};
    enum rpcrt_code code;
    bool started;

    if (rpcrt__misuse_wait(call)) {
        return RPCRT_FAILED_PRECONDITION;
    }
    rpcrt_queue_send_held();
    started = start(call, method, request, NULL, NULL, &poller);
    rpcrt__poll(&poller);
    if (!started) {
        return rpcrt__misuse_twice(call, method);
    }
    (void)rpcrt__call_wait_over(call, RPCRT__NEVER);
    code = rpcrt__call_take(call, ret_reply);
    atomic_store(&call->blocked, RPCRT__OVER);
    return code;
}
