#include "native/nng/own/reaper.h"

#include "core/list.h"
#include "core/lock.h"
#include "core/thread.h"
#include "core/timer.h"
#include "core/wait.h"

#include <nng/private.h>
#include <nng/private/core/sockimpl.h>
#include <time.h>

/* Closing one connection often needs this many threads, for its two ends or for its
 * pipe and its dialer. So they start at once, and the second stays for IDLE_MS. */
#define THREADS_USUAL 2u
#define IDLE_MS 1000
/* A further thread joins in only once the others have taken nothing for this long. */
#define STANDBY_NS RPCRT__MS
/* The pause between attempts to start a thread. */
#define RETRY_NS (10 * RPCRT__MS)

void rpcrt__nng_reap_pipe(nni_reap_list *list, void *pipe);
void rpcrt__nng_pipe_remove(nni_pipe *pipe);

/* A queue of closed pipes. All zeros is empty. */
struct pipes {
    nni_reap_node *first;
    nni_reap_node *last;
};

/* A thread's bond with a socket, on that thread's stack. */
struct bond {
    struct rpcrt__list node;
    const nni_sock *socket;
    struct pipes backlog;
};

static struct {
    /* Held while freeing an endpoint, and from a pipe's removal from its socket until
     * it is freed. Otherwise nng_close() could return before that pipe is gone. No
     * holder waits for a call's callbacks. Take it before `lock`. */
    pthread_mutex_t freeing;
    pthread_mutex_t lock; /* what [locked] means */
    pthread_cond_t work;
    pthread_cond_t drained;
    struct pipes pipes; /* those that no bond has yet */
    nni_cb free_pipe;
    nni_reap_list *lists; /* one for each other type, once it has been used */
    bool pending;         /* `lists` need another pass */
    struct rpcrt__list bonds;
    unsigned n_threads;
    unsigned n_unbound;
    unsigned n_working;
    unsigned n_taken; /* pipes from `pipes`, and passes over `lists` */
    bool stopping;
} reaper = {.freeing = PTHREAD_MUTEX_INITIALIZER,
            .lock = PTHREAD_MUTEX_INITIALIZER,
            .drained = PTHREAD_COND_INITIALIZER,
            .bonds = {&reaper.bonds, &reaper.bonds}};

/* The object of `reaper.lists` that this thread is freeing. */
static _Thread_local const void *current;

/* -- queues ---------------------------------------------------------------- */

static void
pipes_append(struct pipes *pipes, nni_pipe *pipe)
{
    pipe->p_reap.rn_next = NULL;
    *(pipes->first == NULL ? &pipes->first : &pipes->last->rn_next) =
        &pipe->p_reap;
    pipes->last = &pipe->p_reap;
}

/* Return the oldest pipe, or NULL. */
static nni_pipe *
pipes_take(struct pipes *pipes)
{
    nni_reap_node *node = pipes->first;

    if (node == NULL) {
        return NULL;
    }
    pipes->first = node->rn_next;
    return RPCRT__ELEMENT(node, nni_pipe, p_reap);
}

/* Give a pipe to the thread that is bound to its socket. Returns false if there is
 * none. [locked] */
static bool
join_backlog(nni_pipe *pipe)
{
    RPCRT__HOLDS(&reaper.lock);
    RPCRT__EACH(struct bond, bond, node, &reaper.bonds)
    {
        if (bond->socket == pipe->p_sock) {
            pipes_append(&bond->backlog, pipe);
            return true;
        }
    }
    return false;
}

/* [locked] */
static bool
has_work(void)
{
    RPCRT__HOLDS(&reaper.lock);
    return reaper.pending || reaper.pipes.first != NULL;
}

/* -- starting threads ------------------------------------------------------ */

static void *run(void *unused);
static uint64_t on_retry(void *unused, uint64_t now_ns);

static struct rpcrt__timer retry = RPCRT__TIMER_STATIC(on_retry);

/* Start a thread. Keep the name: valgrind.supp matches its beginning, and so do the
 * copies of that file in other projects. [locked] */
static __attribute__((noinline)) bool
rpcrt__reaper_init_thread(void)
{
    pthread_t thread;

    RPCRT__HOLDS(&reaper.lock);
    if (!rpcrt__thread_start(&thread, run, NULL, RPCRT__THREAD_MANAGED)) {
        return false;
    }
    (void)pthread_detach(thread);
    reaper.n_threads++;
    reaper.n_unbound++;
    return true;
}

/* Get a thread to take the objects that wait, if any. [locked] */
static void
call_for_thread(void)
{
    if (!has_work()) {
        return;
    }
    if (reaper.n_unbound > 0) {
        (void)pthread_cond_signal(&reaper.work);
    } else if (!rpcrt__reaper_init_thread()) {
        (void)rpcrt__timer_set(&retry, rpcrt__now_ns() + RETRY_NS);
    }
}

static uint64_t
on_retry(void *unused, uint64_t now_ns)
{
    (void)unused;
    (void)now_ns;
    pthread_mutex_lock(&reaper.lock);
    call_for_thread();
    pthread_mutex_unlock(&reaper.lock);
    return RPCRT__NEVER;
}

/* -- nng's interface ------------------------------------------------------- */

/* Queue a closed pipe. build.sh puts this in the place of nni_reap() for pipes. */
void
rpcrt__nng_reap_pipe(nni_reap_list *list, void *pipe)
{
    pthread_mutex_lock(&reaper.lock);
    reaper.free_pipe = list->rl_func;
    if (!join_backlog(pipe)) {
        pipes_append(&reaper.pipes, pipe);
        call_for_thread();
    }
    pthread_mutex_unlock(&reaper.lock);
}

/* Take a pipe from its socket. nng does that in the middle of freeing the pipe, once
 * its callbacks have ended. free_pipes() unlocks. */
void
rpcrt__nng_pipe_remove(nni_pipe *pipe)
{
    pthread_mutex_lock(&reaper.freeing);
    nni_pipe_remove(pipe);
}

void
nni_reap(nni_reap_list *list, void *object)
{
    nni_reap_node *node = (void *)((char *)object + list->rl_offset);

    pthread_mutex_lock(&reaper.lock);
    if (!list->rl_inited) {
        list->rl_inited = true;
        list->rl_next = reaper.lists;
        reaper.lists = list;
    }
    node->rn_next = list->rl_nodes;
    list->rl_nodes = node;
    /* An endpoint that still has pipes adds itself again. Trying it before they are
     * gone would spin. */
    if (object != current) {
        reaper.pending = true;
        call_for_thread();
    }
    pthread_mutex_unlock(&reaper.lock);
}

void
nni_reap_drain(void)
{
    pthread_mutex_lock(&reaper.lock);
    while (reaper.n_working > 0 || has_work()) {
        (void)pthread_cond_wait(&reaper.drained, &reaper.lock);
    }
    pthread_mutex_unlock(&reaper.lock);
}

/* -- the threads ----------------------------------------------------------- */

/* Free the objects that the lists have now. [locked; unlocks meanwhile] */
static void
free_lists(void)
{
    RPCRT__HOLDS(&reaper.lock);
    reaper.pending = false;
    for (nni_reap_list *list = reaper.lists; list != NULL;
         list = list->rl_next) {
        nni_reap_node *next = list->rl_nodes;

        list->rl_nodes = NULL;
        pthread_mutex_unlock(&reaper.lock);
        while (next != NULL) {
            char *object = (char *)next - list->rl_offset;

            next = next->rn_next;
            pthread_mutex_lock(&reaper.freeing);
            current = object;
            list->rl_func(object);
            current = NULL;
            pthread_mutex_unlock(&reaper.freeing);
        }
        pthread_mutex_lock(&reaper.lock);
    }
}

/* Bind this thread to a pipe's socket, and free that socket's closed pipes until it has
 * no more. [locked; unlocks meanwhile] */
static void
free_pipes(nni_pipe *pipe)
{
    struct bond bond = {.socket = pipe->p_sock};
    nni_cb free_pipe = reaper.free_pipe;

    RPCRT__HOLDS(&reaper.lock);
    rpcrt__list_append(&reaper.bonds, &bond.node);
    reaper.n_unbound--;
    call_for_thread();
    for (; pipe != NULL; pipe = pipes_take(&bond.backlog)) {
        pthread_mutex_unlock(&reaper.lock);
        free_pipe(pipe);
        pthread_mutex_unlock(&reaper.freeing);
        pthread_mutex_lock(&reaper.lock);
    }
    rpcrt__list_remove(&bond.node);
    reaper.n_unbound++;
    reaper.pending = true; /* for the endpoints that have waited for these */
}

/* [locked; unlocks meanwhile] */
static void
work(void)
{
    reaper.n_working++;
    while (has_work()) {
        nni_pipe *pipe = reaper.pending ? NULL : pipes_take(&reaper.pipes);

        reaper.n_taken++;
        if (pipe == NULL) {
            free_lists();
        } else if (!join_backlog(pipe)) {
            free_pipes(pipe);
        }
    }
    reaper.n_working--;
    (void)pthread_cond_broadcast(&reaper.drained);
}

/* Sleep while the other threads keep taking work. If a thousand channels lose their
 * server, quick callbacks then need no thread each. [locked; unlocks meanwhile] */
static void
stand_by(void)
{
    static const struct timespec pause = {.tv_nsec = STANDBY_NS};
    unsigned n_before;

    do {
        n_before = reaper.n_taken;
        pthread_mutex_unlock(&reaper.lock);
        (void)nanosleep(&pause, NULL);
        pthread_mutex_lock(&reaper.lock);
    } while (has_work() && reaper.n_taken != n_before);
}

/* Wait for work. Returns false if the thread should exit instead. [locked; unlocks
 * meanwhile] */
static bool
await_work(void)
{
    bool is_idle = false;

    while (!has_work()) {
        bool is_spare = reaper.n_unbound > 1;

        if (reaper.stopping || (is_spare && is_idle) ||
            reaper.n_unbound > THREADS_USUAL) {
            return false;
        }
        is_idle =
            !rpcrt__cond_wait(&reaper.work, &reaper.lock,
                              rpcrt__wait_end_ns(is_spare ? IDLE_MS : -1));
    }
    return true;
}

static void *
run(void *unused)
{
    rpcrt__thread_name("nng:reap2");
    pthread_mutex_lock(&reaper.lock);
    if (reaper.n_threads > THREADS_USUAL) {
        stand_by();
    }
    while (await_work()) {
        work();
    }
    rpcrt__fork_note_exit();
    reaper.n_threads--;
    reaper.n_unbound--;
    pthread_mutex_unlock(&reaper.lock);
    return unused;
}

int
rpcrt__reaper_init(void)
{
    bool started;

    if (!rpcrt__cond_init(&reaper.work)) {
        return NNG_ENOMEM;
    }
    pthread_mutex_lock(&reaper.lock);
    started = rpcrt__reaper_init_thread();
    pthread_mutex_unlock(&reaper.lock);
    if (!started) {
        (void)pthread_cond_destroy(&reaper.work);
    }
    return started ? 0 : NNG_ENOMEM;
}

/* Set whether the last thread exits when it has no work. Returns true if it has
 * exited. */
static bool
set_stopping(bool stopping)
{
    bool exited;

    pthread_mutex_lock(&reaper.lock);
    reaper.stopping = stopping;
    exited = reaper.n_threads == 0;
    (void)pthread_cond_broadcast(&reaper.work);
    pthread_mutex_unlock(&reaper.lock);
    return exited;
}

static bool
try_stop(void)
{
    return set_stopping(true);
}

bool
rpcrt__reaper_stop(void)
{
    (void)rpcrt__fork_await(try_stop);
    if (!set_stopping(false)) {
        return false;
    }
    (void)pthread_cond_destroy(&reaper.work);
    return true;
}
