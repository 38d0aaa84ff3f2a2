/*
 * A completion queue: a list of running calls, a list of calls that are ready to
 * be taken, and an eventfd to poll. [locked] means the queue's lock.
 */
#include "client/calls/queue.h"

#include "client/calls/misuse.h"
#include "core/alloc.h"
#include "core/held.h"
#include "core/lock.h"
#include "core/thread.h"
#include "core/wait.h"
#include "net/kernel.h"
#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct rpcrt_queue {
    atomic_uint refs; /* from the program, unlock_and_wake() and a dispatch */
    pthread_mutex_t lock;
    pthread_cond_t any_ready;   /* signalled when a call is ready, or none is
                                 running */
    pthread_cond_t idle_cond;   /* signalled when no call is running, or
                                 `cancelling` is cleared */
    struct rpcrt__list running; /* running calls, and all streams */
    struct rpcrt__list ready;   /* ended calls, and streams with an event */
    size_t n_running;           /* not counting streams */
    size_t n_ready;
    size_t n_quiet;  /* streams that are not ready */
    size_t n_batch;  /* ready calls that remain of the current batch */
    pthread_t taker; /* the thread that took a call last */
    bool cancelling; /* a call is being cancelled, so no call may be handed
                        out */
    int fd;          /* the eventfd; -1 until rpcrt_queue_fd() is called */
};

/* -- creation and freeing -------------------------------------------------- */

enum rpcrt_code
rpcrt_queue_new(struct rpcrt_queue **ret_queue)
{
    struct rpcrt_queue *queue;

    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    queue = rpcrt__calloc(1, sizeof *queue);
    if (queue == NULL || pthread_mutex_init(&queue->lock, NULL) != 0 ||
        !rpcrt__cond_init(&queue->any_ready) ||
        !rpcrt__cond_init(&queue->idle_cond)) {
        rpcrt__free(queue);
        return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                           "completion queue: no memory");
    }
    rpcrt__list_init(&queue->running);
    rpcrt__list_init(&queue->ready);
    atomic_init(&queue->refs, 1);
    queue->fd = -1;
    *ret_queue = queue;
    return RPCRT_OK;
}

static void
unref(struct rpcrt_queue *queue)
{
    if (atomic_fetch_sub(&queue->refs, 1) == 1) {
        (void)pthread_cond_destroy(&queue->idle_cond);
        (void)pthread_cond_destroy(&queue->any_ready);
        (void)pthread_mutex_destroy(&queue->lock);
        rpcrt__free(queue);
    }
}

/* Check that this thread may use a queue and, if `waits`, block on it. A
 * callback must not block, because it could wait for calls that are delivered
 * after it. Returns OK or FAILED_PRECONDITION. */
static enum rpcrt_code
check_thread(bool waits)
{
    if (rpcrt__fork_check() != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (waits && rpcrt__channel_in_callback(NULL)) {
        return rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                           "completion queue: a completion can't wait for "
                           "it: return first");
    }
    if (waits) {
        rpcrt__timers_hand_off();
    }
    return RPCRT_OK;
}

/* Wait until no call is running, or until `end_ns`. Returns true if none is
 * running. */
static bool
wait_until_idle(struct rpcrt_queue *queue, uint64_t end_ns)
{
    bool in_time = true;
    bool idle;

    pthread_mutex_lock(&queue->lock);
    while (queue->n_running > 0 && in_time) {
        in_time = rpcrt__send_or_wait(&queue->idle_cond, &queue->lock, end_ns);
    }
    idle = queue->n_running == 0;
    pthread_mutex_unlock(&queue->lock);
    return idle;
}

static void
free_queue(struct rpcrt_queue *queue)
{
    rpcrt_queue_send_held();
    rpcrt_queue_cancel(queue);
    /* Don't wait inside a callback, because the cancelled calls may be queued
     * for delivery behind it. */
    if (!wait_until_idle(queue,
                         rpcrt__channel_in_callback(NULL) ? 0 : RPCRT__NEVER)) {
        rpcrt__report_misuse(
            "rpcrt_queue_free() can't wait in a completion: the "
            "queue stays");
        return;
    }
    RPCRT__EACH(struct rpcrt_call, stream, running_node, &queue->running)
    {
        rpcrt__queue_remove_stream(stream);
    }
    while (rpcrt_queue_next(queue) != NULL) {
    }
    if (queue->fd >= 0) {
        (void)close(queue->fd);
    }
    unref(queue);
}

void
rpcrt_queue_free(struct rpcrt_queue *queue)
{
    bool is_paused = queue != NULL && rpcrt__fork_pause();

    if (queue != NULL && !rpcrt__forked) {
        free_queue(queue);
    }
    rpcrt__fork_resume(is_paused);
}

/* -- the eventfd, readable while `ready` is not empty ---------------------- */

/* [locked] */
static void
fd_set_readable(const struct rpcrt_queue *queue, bool readable)
{
    uint64_t count = 1;
    ssize_t done;

    RPCRT__HOLDS(&queue->lock);
    if (queue->fd < 0) {
        return;
    }
    /* NOLINTBEGIN(*.BlockInCriticalSection): the eventfd is nonblocking */
    do {
        done = readable ? write(queue->fd, &count, sizeof count)
                        : read(queue->fd, &count, sizeof count);
    } while (done < 0 && errno == EINTR);
    /* NOLINTEND(*.BlockInCriticalSection) */
}

enum rpcrt_code
rpcrt_queue_fd(struct rpcrt_queue *queue, int *ret_fd)
{
    enum rpcrt_code code = check_thread(false);

    if (code != RPCRT_OK) {
        return code;
    }
    pthread_mutex_lock(&queue->lock);
    if (queue->fd < 0) {
        queue->fd = eventfd(queue->n_ready > 0, EFD_CLOEXEC | EFD_NONBLOCK);
    }
    if (queue->fd >= 0) {
        *ret_fd = queue->fd;
    } else {
        code = rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                           "completion queue: no file descriptor: %s",
                           rpcrt__kernel_explain(errno, strerror(errno)));
    }
    pthread_mutex_unlock(&queue->lock);
    return code;
}

/* -- adding and removing calls --------------------------------------------- */

bool
rpcrt__queue_join(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    bool in_batch;

    atomic_store_explicit(&call->completion_queue, queue, memory_order_release);
    pthread_mutex_lock(&queue->lock);
    call->queue_state = RPCRT__QUEUE_RUNNING;
    rpcrt__list_append(&queue->running, &call->running_node);
    queue->n_running++;
    in_batch =
        queue->n_batch > 0 && pthread_equal(queue->taker, pthread_self());
    pthread_mutex_unlock(&queue->lock);
    return in_batch;
}

/* Wait until no cancellation is in progress. rpcrt_queue_cancel() uses a call
 * without the lock, so that call must not be handed out and freed meanwhile.
 * [locked; unlocks meanwhile] */
static void
await_cancel(struct rpcrt_queue *queue)
{
    RPCRT__HOLDS(&queue->lock);
    while (queue->cancelling) {
        (void)rpcrt__send_or_wait(&queue->idle_cond, &queue->lock,
                                  RPCRT__NEVER);
    }
}

/* [locked] */
static void
add_ready(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    RPCRT__HOLDS(&queue->lock);
    rpcrt__list_append(&queue->ready, &call->ready_node);
    queue->n_ready++;
}

/* Unlock the queue, and wake the threads that wait for what has changed since it
 * had `n_before` ready calls. Waking them under the lock would only make them
 * wait for it. [locked; unlocks] */
static void
unlock_and_wake(struct rpcrt_queue *queue, size_t n_before)
{
    size_t n_added = queue->n_ready - n_before;
    bool idle = queue->n_running == 0;

    RPCRT__HOLDS(&queue->lock);
    if (n_before == 0 && n_added > 0) {
        fd_set_readable(queue, true);
    }
    atomic_fetch_add(&queue->refs, 1);
    pthread_mutex_unlock(&queue->lock);
    if (idle || n_added > 1) {
        (void)pthread_cond_broadcast(&queue->any_ready);
    } else if (n_added == 1) {
        (void)pthread_cond_signal(&queue->any_ready);
    }
    if (idle) {
        (void)pthread_cond_broadcast(&queue->idle_cond);
    }
    unref(queue);
}

/* Remove a call from the ready list. Unless it is a stream, it thereby leaves
 * the queue. [locked] */
static void
remove_ready(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    RPCRT__HOLDS(&queue->lock);
    rpcrt__list_remove(&call->ready_node);
    if (call->queue_state == RPCRT__QUEUE_STREAM) {
        queue->n_quiet++;
    } else {
        atomic_store_explicit(&call->completion_queue, NULL,
                              memory_order_release);
    }
    queue->n_ready--;
    if (queue->n_batch > 0) {
        queue->n_batch--;
    }
    if (queue->n_ready == 0) {
        fd_set_readable(queue, false);
    }
}

void
rpcrt__queue_leave(struct rpcrt_call *call)
{
    struct rpcrt_queue *queue = call->completion_queue;

    if (queue == NULL) {
        return;
    }
    pthread_mutex_lock(&queue->lock);
    await_cancel(queue);
    if (call->queue_state == RPCRT__QUEUE_ENDED) {
        remove_ready(queue, call);
    } else {
        call->queue_state = RPCRT__QUEUE_LEAVING;
    }
    pthread_mutex_unlock(&queue->lock);
}

/* Move a call from the running list to the ready list, unless it is leaving.
 * [locked] */
static void
end_call(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    RPCRT__HOLDS(&queue->lock);
    rpcrt__list_remove(&call->running_node);
    queue->n_running--;
    if (call->queue_state == RPCRT__QUEUE_LEAVING) {
        call->completion_queue = NULL;
    } else {
        call->queue_state = RPCRT__QUEUE_ENDED;
        add_ready(queue, call);
    }
}

void
rpcrt_queue_done(struct rpcrt_call *call, void *arg)
{
    struct rpcrt_queue *queue = arg;
    size_t n_before;

    if (queue == NULL || atomic_load(&call->completion_queue) != queue ||
        atomic_load(&call->blocked) != RPCRT__OVER) {
        return; /* the program called this directly; ignore it */
    }
    pthread_mutex_lock(&queue->lock);
    n_before = queue->n_ready;
    if (call->queue_state != RPCRT__QUEUE_ENDED) {
        end_call(queue, call);
    }
    unlock_and_wake(queue, n_before);
}

void
rpcrt__queue_deliver(struct rpcrt_queue *queue, struct rpcrt__list *calls)
{
    struct rpcrt_call *call;
    size_t n_before;

    pthread_mutex_lock(&queue->lock);
    n_before = queue->n_ready;
    while ((call = RPCRT__TAKE(struct rpcrt_call, queue, calls)) != NULL) {
        /* A thread that now reuses or frees the call first leaves the queue,
         * and so waits for the lock. */
        atomic_store_explicit(&call->blocked, RPCRT__OVER,
                              memory_order_release);
        end_call(queue, call);
    }
    unlock_and_wake(queue, n_before);
}

void
rpcrt_queue_cancel(struct rpcrt_queue *queue)
{
    struct rpcrt__list pending;
    struct rpcrt_call *call;

    if (rpcrt__forked) {
        return;
    }
    rpcrt__list_init(&pending);
    pthread_mutex_lock(&queue->lock);
    await_cancel(queue);
    rpcrt__list_move(&queue->running, &pending);
    while ((call = RPCRT__TAKE(struct rpcrt_call, running_node, &pending)) !=
           NULL) {
        rpcrt__list_append(&queue->running, &call->running_node);
        if (call->queue_state == RPCRT__QUEUE_LEAVING) {
            continue; /* the thread that is freeing the call cancels it */
        }
        queue->cancelling = true;
        pthread_mutex_unlock(&queue->lock);
        rpcrt_call_cancel(call);
        pthread_mutex_lock(&queue->lock);
        queue->cancelling = false;
        (void)pthread_cond_broadcast(&queue->idle_cond);
        await_cancel(queue); /* another thread may be cancelling too */
    }
    pthread_mutex_unlock(&queue->lock);
}

size_t
rpcrt_queue_size(struct rpcrt_queue *queue)
{
    size_t size;

    if (rpcrt__forked) {
        return 0;
    }
    pthread_mutex_lock(&queue->lock);
    size = queue->n_running + queue->n_ready + queue->n_quiet;
    pthread_mutex_unlock(&queue->lock);
    return size;
}

/* -- streams --------------------------------------------------------------- */

enum rpcrt_code
rpcrt_queue_add_stream(struct rpcrt_queue *queue, struct rpcrt_call *call)
{
    if (rpcrt__misuse_forked(call)) {
        return RPCRT_FAILED_PRECONDITION;
    }
    if (!rpcrt__is_opened(call)) {
        return rpcrt__misuse(
            call,
            "no stream is open: call x_open() before rpcrt_queue_add_stream()");
    }
    if (queue == NULL || call->stream_queue != NULL) {
        return rpcrt__misuse(call, "%s: %s", call->method->path,
                             queue == NULL
                                 ? "no completion queue was given"
                                 : "the stream is already in a queue");
    }
    rpcrt__misuse_forget(call);
    pthread_mutex_lock(&call->channel->lock);
    pthread_mutex_lock(&queue->lock);
    call->stream_queue = queue;
    call->queue_state = RPCRT__QUEUE_STREAM;
    rpcrt__list_append(&queue->running, &call->running_node);
    add_ready(queue, call); /* it may have had events already */
    pthread_mutex_unlock(&call->channel->lock);
    unlock_and_wake(queue, queue->n_ready - 1);
    return RPCRT_OK;
}

void
rpcrt__queue_report_stream(struct rpcrt_call *call)
{
    struct rpcrt_queue *queue = call->stream_queue;

    RPCRT__HOLDS(&call->channel->lock);
    if (queue == NULL) {
        return;
    }
    pthread_mutex_lock(&queue->lock);
    if (!rpcrt__list_empty(&call->ready_node)) {
        pthread_mutex_unlock(&queue->lock);
        return;
    }
    queue->n_quiet--;
    add_ready(queue, call);
    unlock_and_wake(queue, queue->n_ready - 1);
}

void
rpcrt__queue_remove_stream(struct rpcrt_call *call)
{
    struct rpcrt_queue *queue = call->stream_queue;

    if (queue == NULL) {
        return;
    }
    pthread_mutex_lock(&call->channel->lock);
    call->stream_queue = NULL;
    pthread_mutex_unlock(&call->channel->lock);
    pthread_mutex_lock(&queue->lock);
    await_cancel(queue);
    if (!rpcrt__list_empty(&call->ready_node)) {
        remove_ready(queue, call);
    }
    rpcrt__list_remove(&call->running_node);
    queue->n_quiet--;
    (void)pthread_cond_broadcast(&queue->any_ready); /* it may be empty now */
    pthread_mutex_unlock(&queue->lock);
}

/* -- taking and waiting ---------------------------------------------------- */

/* Remove and return the first ready call, or NULL if there is none. [locked;
 * unlocks meanwhile] */
static struct rpcrt_call *
take(struct rpcrt_queue *queue)
{
    struct rpcrt_call *call;

    if (queue->n_batch == 0) {
        (void)rpcrt__held_send(&queue->lock);
    }
    await_cancel(queue);
    if (rpcrt__list_empty(&queue->ready)) {
        return NULL;
    }
    call = RPCRT__ELEMENT(queue->ready.next, struct rpcrt_call, ready_node);
    if (queue->n_batch == 0) {
        queue->n_batch = queue->n_ready;
    }
    queue->taker = pthread_self();
    remove_ready(queue, call);
    return call;
}

struct rpcrt_call *
rpcrt_queue_next(struct rpcrt_queue *queue)
{
    struct rpcrt_call *call;

    if (rpcrt__forked) {
        return NULL;
    }
    pthread_mutex_lock(&queue->lock);
    call = take(queue);
    pthread_mutex_unlock(&queue->lock);
    return call;
}

/* Return true if a call or a stream may yet become ready. [locked] */
static bool
expects_more(const struct rpcrt_queue *queue)
{
    RPCRT__HOLDS(&queue->lock);
    return queue->n_running + queue->n_quiet > 0;
}

enum rpcrt_code
rpcrt_queue_wait_any(struct rpcrt_queue *queue, int timeout_ms,
                     struct rpcrt_call **ret_call)
{
    uint64_t end_ns = rpcrt__wait_end_ns(timeout_ms);
    struct rpcrt_call *call;
    enum rpcrt_code code;
    bool in_time = true;

    if (check_thread(timeout_ms != 0) != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    pthread_mutex_lock(&queue->lock);
    while ((call = take(queue)) == NULL && expects_more(queue) && in_time) {
        in_time = rpcrt__send_or_wait(&queue->any_ready, &queue->lock, end_ns);
    }
    if (call != NULL) {
        *ret_call = call;
        code = RPCRT_OK;
    } else {
        code = expects_more(queue) ? RPCRT_DEADLINE_EXCEEDED : RPCRT_NOT_FOUND;
    }
    pthread_mutex_unlock(&queue->lock);
    return code;
}

enum rpcrt_code
rpcrt_queue_wait_all(struct rpcrt_queue *queue, int timeout_ms)
{
    bool idle;

    if (check_thread(timeout_ms != 0) != RPCRT_OK) {
        return RPCRT_FAILED_PRECONDITION;
    }
    idle = wait_until_idle(queue, rpcrt__wait_end_ns(timeout_ms));
    return idle ? RPCRT_OK : RPCRT_DEADLINE_EXCEEDED;
}

/* -- callbacks in the program's loop --------------------------------------- */

void
rpcrt_call_on_ready(struct rpcrt_call *call, rpcrt_done_fn *fn, void *arg)
{
    call->settings.on_ready = fn;
    call->settings.ready_arg = arg;
}

/* Signal the descriptor again if calls are left, for edge-triggered polling. If
 * `end_batch`, send the held calls, since the loop may be busy for long. */
static void
end_dispatch(struct rpcrt_queue *queue, bool end_batch)
{
    pthread_mutex_lock(&queue->lock);
    if (queue->n_ready > 0) {
        fd_set_readable(queue, true);
    }
    if (end_batch) {
        queue->n_batch = 0;
        (void)rpcrt__held_send(&queue->lock);
    }
    pthread_mutex_unlock(&queue->lock);
}

struct rpcrt_call *
rpcrt_queue_dispatch_for(struct rpcrt_queue *queue, uint32_t budget_ms)
{
    uint64_t end_ns = rpcrt__now_ns() + budget_ms * RPCRT__MS;
    struct rpcrt_call *call;

    atomic_fetch_add(&queue->refs, 1); /* a callback may free the queue */
    while ((call = rpcrt_queue_next(queue)) != NULL &&
           call->settings.on_ready != NULL) {
        call->settings.on_ready(call, call->settings.ready_arg);
        if (rpcrt__now_ns() >= end_ns) {
            call = NULL;
            break;
        }
    }
    if (!rpcrt__forked) {
        end_dispatch(queue, call == NULL);
        unref(queue);
    }
    return call;
}
