#include "native/nng/own/tasks.h"

#include "native/nng/link_nng.h"
#include "native/nng/own/poller.h"

#include <errno.h>
#include <nng/private.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* A bit in `task_busy`, set while a thread waits for the task. The other bits
 * count the runs that are prepared, queued or in progress. The field is changed
 * atomically. */
#define AWAITED 0x80000000u

/* A thread in nni_task_wait(). Each has its own condition: a program whose channels
 * all reconnect has thousands of them. */
struct waiter {
    struct waiter *next;
    const nni_task *task;
    pthread_cond_t done;
};

#define N_BUCKETS 61u

static struct {
    struct rpcrt__source source; /* an eventfd: each event runs one task */
    pthread_mutex_t lock;
    struct waiter *waiters[N_BUCKETS];
    nni_list queue;
} tasks = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* A task's `task_tq` while it is in `tasks.queue`; otherwise that is NULL. */
#define QUEUED ((nni_taskq *)(void *)&tasks)

static struct waiter **
bucket_of(const nni_task *task)
{
    return &tasks.waiters[(uintptr_t)task % N_BUCKETS];
}

/* Inside rpcrt__nng_send(): collects the tasks that this thread runs before it
 * returns. NULL otherwise. */
static _Thread_local nni_list *local_tasks;

/* -- counting -------------------------------------------------------------- */

static void
count(nni_task *task)
{
    (void)__atomic_fetch_add(&task->task_busy, 1, __ATOMIC_ACQ_REL);
}

/* [tasks.lock] */
static void
wake_waiters(const nni_task *task)
{
    for (struct waiter *waiter = *bucket_of(task); waiter != NULL;
         waiter = waiter->next) {
        if (waiter->task == task) {
            (void)pthread_cond_signal(&waiter->done);
        }
    }
}

/* [tasks.lock] */
static void
dequeue(nni_task *task)
{
    nni_list_remove(&tasks.queue, task);
    task->task_tq = NULL;
}

/* Count one run of a task as finished, and wake its waiters if that was the
 * last. Another thread may then free the task. */
static void
uncount(nni_task *task)
{
    if (__atomic_sub_fetch(&task->task_busy, 1, __ATOMIC_ACQ_REL) == AWAITED) {
        pthread_mutex_lock(&tasks.lock);
        wake_waiters(task);
        pthread_mutex_unlock(&tasks.lock);
    }
}

/* Clear the task's "prepared" flag. Returns true if it was set, which means
 * that nni_task_prep() has counted the next run already. */
static bool
unprepare(nni_task *task)
{
    return __atomic_exchange_n(&task->task_prep, false, __ATOMIC_ACQ_REL);
}

static void
run(nni_task *task)
{
    if (task->task_cb != NULL) {
        task->task_cb(task->task_arg);
    }
    uncount(task);
}

/* -- nng's task interface -------------------------------------------------- */

void
nni_task_init(nni_task *task, nni_taskq *queue, nni_cb callback, void *arg)
{
    (void)queue;
    *task = (nni_task){.task_cb = callback, .task_arg = arg};
}

void
nni_task_fini(nni_task *task)
{
    nni_task_wait(task);
}

void
nni_task_prep(nni_task *task)
{
    count(task);
    __atomic_store_n(&task->task_prep, true, __ATOMIC_RELEASE);
}

void
nni_task_abort(nni_task *task)
{
    if (unprepare(task)) {
        uncount(task);
    }
}

/* nng 1.5.2 doesn't declare this function. */
bool nni_task_busy(nni_task *task); /* NOLINT(*-redundant-declaration) */

bool
nni_task_busy(nni_task *task)
{
    return (__atomic_load_n(&task->task_busy, __ATOMIC_ACQUIRE) & ~AWAITED) > 0;
}

/* Wait for a task, and run it if it is queued: all of the poller's threads may be in
 * callbacks that wait for this thread.
 *
 * The program's own threads never run one of its callbacks this way. They wait here
 * only in two cases:
 *   - They end a link. Its in-use counter is closed by then, so it has no events.
 *   - They close a dialer or a listener. That task only adds a connection, which has
 *     no calls yet, and passes any log line to the log's thread. */
void
nni_task_wait(nni_task *task)
{
    struct waiter waiter = {.task = task, .done = PTHREAD_COND_INITIALIZER};
    struct waiter **link = bucket_of(task);

    if (!nni_task_busy(task)) {
        return;
    }
    pthread_mutex_lock(&tasks.lock);
    waiter.next = *link;
    *link = &waiter;
    while (__atomic_or_fetch(&task->task_busy, AWAITED, __ATOMIC_ACQ_REL) !=
           AWAITED) {
        if (task->task_tq == QUEUED) {
            dequeue(task);
            pthread_mutex_unlock(&tasks.lock);
            run(task);
            pthread_mutex_lock(&tasks.lock);
        } else {
            (void)pthread_cond_wait(&waiter.done, &tasks.lock);
        }
    }
    (void)__atomic_and_fetch(&task->task_busy, ~AWAITED, __ATOMIC_ACQ_REL);
    while (*link != &waiter) {
        link = &(*link)->next;
    }
    *link = waiter.next;
    pthread_mutex_unlock(&tasks.lock);
    (void)pthread_cond_destroy(&waiter.done);
}

void
nni_task_exec(nni_task *task)
{
    if (!unprepare(task)) {
        count(task);
    }
    run(task);
}

void
nni_task_dispatch(nni_task *task)
{
    bool first;

    if (!unprepare(task)) {
        count(task);
    }
    if (task->task_cb == NULL) {
        uncount(task);
    } else if (local_tasks != NULL) {
        nni_list_append(local_tasks, task);
    } else {
        pthread_mutex_lock(&tasks.lock);
        first = nni_list_empty(&tasks.queue);
        nni_list_append(&tasks.queue, task);
        task->task_tq = QUEUED;
        wake_waiters(task);
        pthread_mutex_unlock(&tasks.lock);
        if (first) {
            rpcrt__eventfd_raise(tasks.source.fd);
        }
    }
}

/* -- running tasks --------------------------------------------------------- */

static void
run_next(struct rpcrt__source *source, unsigned events)
{
    nni_task *task;
    bool more;

    (void)events;
    pthread_mutex_lock(&tasks.lock);
    task = nni_list_first(&tasks.queue);
    if (task != NULL) {
        dequeue(task);
    }
    more = !nni_list_empty(&tasks.queue);
    pthread_mutex_unlock(&tasks.lock);
    if (more) {
        rpcrt__eventfd_raise(source->fd);
    }
    if (task != NULL) {
        run(task);
    }
}

int
rpcrt__nng_send(nng_ctx ctx, nng_aio *send, nng_aio *reply)
{
    nni_list own;
    nni_task *task;
    int rv = 0;

    /* nng holds the socket's lock while it hands a message to the pipe. So we
     * collect the resulting tasks, and run them afterwards. */
    NNI_LIST_INIT(&own, nni_task, task_node);
    local_tasks = &own;
    nng_ctx_send(ctx, send);
    local_tasks = NULL;
    if (reply != NULL && nng_aio_get_msg(send) != NULL) {
        nng_msg_free(rpcrt__aio_take_msg(send));
        rv = nng_aio_result(send);
    } else if (reply != NULL) {
        /* Start receiving before the request is written, because a reply that
         * finds no receiver costs a task. From here on, the reply's callback
         * may reuse both aios. */
        nng_ctx_recv(ctx, reply);
    }
    while ((task = nni_list_first(&own)) != NULL) {
        nni_list_remove(&own, task);
        run(task);
    }
    return rv;
}

int
rpcrt__tasks_init(void)
{
    int rv;

    NNI_LIST_INIT(&tasks.queue, nni_task, task_node);
    tasks.source.ready = run_next;
    tasks.source.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (tasks.source.fd < 0) {
        return nni_plat_errno(errno);
    }
    rv = rpcrt__source_add(&tasks.source);
    if (rv != 0) {
        (void)close(tasks.source.fd);
        return rv;
    }
    /* Each write to the eventfd causes an edge, so it never has to be read. */
    rpcrt__source_watch(&tasks.source, EPOLLIN | EPOLLET);
    return 0;
}

bool
rpcrt__tasks_stop(void)
{
    rpcrt__source_remove(&tasks.source);
    (void)close(tasks.source.fd);
    return true;
}
