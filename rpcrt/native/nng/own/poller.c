#include "native/nng/own/poller.h"

#include "core/cgroup.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/thread.h"
#include "net/mark.h"

#include <errno.h>
#include <nng/private.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

/* The limit on poller threads is one per core, but at least this. If that many
 * callbacks block, all connections stall. */
#define LIMIT_MIN 8u
/* Even a lone call has two events that may overlap, and one more thread must go
 * on waiting. So this many stay once they have started, or each rare call would
 * start a thread and end it. */
#define THREADS_KEPT 3u
/* Further threads that weren't needed for IDLE_NS exit, one every NEXT_NS. */
#define IDLE_NS (1000 * RPCRT__MS)
#define NEXT_NS (10 * RPCRT__MS)
/* Events that are closer together than this count as load. */
#define LOAD_GAP_NS (RPCRT__MS / 5)
/* Under load, a spare thread checks this often whether it is needed. */
#define STANDBY_NS RPCRT__MS
/* The id in the timerfd's epoll events. No source has this id. */
#define TIMER_ID 0u

static struct {
    pthread_mutex_t lock;
    pthread_cond_t released; /* signalled when a removed source loses its last
                                holder */
    int epoll;
    int timer;
    struct rpcrt__fd_mark mark; /* of `timer` */
    uint64_t timer_ns;          /* when `timer` expires */
    struct rpcrt__list timed;
    nni_id_map sources; /* by id: events carry ids, because an event can outlive
                           its source */
    uint32_t latest_id;
    unsigned n_threads;
    unsigned n_waiting; /* threads that aren't in a source's ready() */
    unsigned n_polling; /* waiting threads that are blocked in epoll_wait() */
    unsigned n_cores;
    uint64_t n_events;
    uint64_t event_ns; /* when the latest event was taken */
    bool loaded;
    /* Held by the one spare thread that keeps checking; further ones sleep on
     * the mutex. Take it before `lock`. */
    pthread_mutex_t standby;
    bool needed;        /* at most one thread was idle at some time since the
                           last shrink check */
    uint64_t shrink_ns; /* time of the next shrink check */
    bool stopping;      /* each event of the timer ends a thread */
} poller = {
    .lock = PTHREAD_MUTEX_INITIALIZER,
    .released = PTHREAD_COND_INITIALIZER,
    .standby = PTHREAD_MUTEX_INITIALIZER,
    .timer = -1,
    .timer_ns = RPCRT__NEVER,
    .timed = {&poller.timed, &poller.timed},
    .shrink_ns = RPCRT__NEVER,
};

void
rpcrt__eventfd_raise(int fd)
{
    const uint64_t one = 1;

    if (write(fd, &one, sizeof one) < 0) {
        return; /* the counter is full, so the eventfd is readable already */
    }
}

/* -- sources --------------------------------------------------------------- */

static int
control(struct rpcrt__source *source, int operation, unsigned events)
{
    struct epoll_event event = {.events = events != 0 ? events : EPOLLONESHOT,
                                .data.u64 = source->id};

    return source->fd < 0 ||
                   epoll_ctl(poller.epoll, operation, source->fd, &event) == 0
               ? 0
               : nni_plat_errno(errno);
}

int
rpcrt__source_add(struct rpcrt__source *source)
{
    int rv;

    rpcrt__list_init(&source->timed);
    pthread_mutex_lock(&poller.lock);
    do {
        poller.latest_id = poller.latest_id % INT32_MAX + 1;
    } while (nni_id_get(&poller.sources, poller.latest_id) != NULL);
    source->id = poller.latest_id;
    rv = nni_id_set(&poller.sources, source->id, source);
    source->added = rv == 0;
    pthread_mutex_unlock(&poller.lock);
    if (rv == 0 && (rv = control(source, EPOLL_CTL_ADD, 0)) != 0) {
        rpcrt__source_remove(source);
    }
    return rv;
}

void
rpcrt__source_unwatch(struct rpcrt__source *source)
{
    (void)control(source, EPOLL_CTL_DEL, 0);
}

void
rpcrt__source_remove(struct rpcrt__source *source)
{
    if (!source->added) {
        return;
    }
    rpcrt__source_unwatch(source);
    pthread_mutex_lock(&poller.lock);
    source->added = false;
    (void)nni_id_remove(&poller.sources, source->id);
    rpcrt__list_remove(&source->timed);
    while (source->n_holders > 0) {
        (void)pthread_cond_wait(&poller.released, &poller.lock);
    }
    pthread_mutex_unlock(&poller.lock);
}

void
rpcrt__source_watch(struct rpcrt__source *source, unsigned events)
{
    /* The result is ignored, because EPOLL_CTL_MOD can't fail for lack of
     * memory. */
    (void)control(source, EPOLL_CTL_MOD, events);
}

/* [locked] */
static struct rpcrt__source *
hold(uint32_t id)
{
    struct rpcrt__source *source = nni_id_get(&poller.sources, id);

    RPCRT__HOLDS(&poller.lock);
    if (source != NULL) {
        source->n_holders++;
    }
    return source;
}

/* [locked] */
static void
release(struct rpcrt__source *source)
{
    RPCRT__HOLDS(&poller.lock);
    if (--source->n_holders == 0 && !source->added) {
        (void)pthread_cond_broadcast(&poller.released);
    }
}

struct rpcrt__source *
rpcrt__source_hold(uint32_t id)
{
    struct rpcrt__source *source;

    pthread_mutex_lock(&poller.lock);
    source = hold(id);
    pthread_mutex_unlock(&poller.lock);
    return source;
}

void
rpcrt__source_release(struct rpcrt__source *source)
{
    pthread_mutex_lock(&poller.lock);
    release(source);
    pthread_mutex_unlock(&poller.lock);
}

/* -- time ------------------------------------------------------------------ */

/* Make the timer expire at `due_ns` or earlier. [locked] */
static void
timer_set(uint64_t due_ns)
{
    RPCRT__HOLDS(&poller.lock);
    if (due_ns < poller.timer_ns) {
        uint64_t now_ns = rpcrt__now_ns();
        uint64_t ns = due_ns > now_ns ? due_ns - now_ns : 1;
        const struct itimerspec in = {
            .it_value = {.tv_sec = (time_t)(ns / (1000 * RPCRT__MS)),
                         .tv_nsec = (long)(ns % (1000 * RPCRT__MS))}};

        poller.timer_ns = due_ns;
        (void)timerfd_settime(poller.timer, 0, &in, NULL);
    }
}

void
rpcrt__source_time(struct rpcrt__source *source, uint64_t due_ns)
{
    pthread_mutex_lock(&poller.lock);
    if (source->added) {
        if (rpcrt__list_empty(&source->timed)) {
            rpcrt__list_append(&poller.timed, &source->timed);
            source->due_ns = due_ns;
        } else if (due_ns < source->due_ns) {
            source->due_ns = due_ns;
        }
        timer_set(source->due_ns);
    }
    pthread_mutex_unlock(&poller.lock);
}

/* Call due() on each source whose time has passed, and set the timer for the
 * rest. [locked; unlocks meanwhile] */
static void
run_due(uint64_t now_ns)
{
    uint64_t next_ns = poller.shrink_ns;
    struct rpcrt__source *source;
    struct rpcrt__list due;

    RPCRT__HOLDS(&poller.lock);
    rpcrt__list_init(&due);
    RPCRT__EACH(struct rpcrt__source, timed, timed, &poller.timed)
    {
        if (timed->due_ns <= now_ns) {
            rpcrt__list_remove(&timed->timed);
            rpcrt__list_append(&due, &timed->timed);
        } else if (timed->due_ns < next_ns) {
            next_ns = timed->due_ns;
        }
    }
    poller.timer_ns = RPCRT__NEVER;
    timer_set(next_ns);
    while ((source = RPCRT__TAKE(struct rpcrt__source, timed, &due)) != NULL) {
        source->n_holders++;
        pthread_mutex_unlock(&poller.lock);
        source->due(source);
        pthread_mutex_lock(&poller.lock);
        release(source);
    }
}

/* -- threads --------------------------------------------------------------- */

static void *run(void *unused);

/* Start another thread, unless the limit is reached or the system has none to
 * give. valgrind.supp refers to this function by name. [locked] */
static __attribute__((noinline)) void
poller_grow(void)
{
    pthread_t thread;

    RPCRT__HOLDS(&poller.lock);
    if ((poller.n_threads >= LIMIT_MIN && poller.n_threads >= poller.n_cores) ||
        !rpcrt__thread_start(&thread, run, NULL, RPCRT__THREAD_MANAGED)) {
        return;
    }
    (void)pthread_detach(thread);
    poller.n_waiting++;
    if (++poller.n_threads > THREADS_KEPT) {
        poller.shrink_ns = rpcrt__now_ns() + IDLE_NS;
        timer_set(poller.shrink_ns);
    }
}

/* Return true if the thread that got the timer's event must exit, because the
 * poller has threads to spare, or is stopping. [locked] */
static bool
poller_shrink(uint64_t now_ns)
{
    bool ends = poller.stopping || (!poller.needed && poller.n_polling > 0);

    RPCRT__HOLDS(&poller.lock);
    if (now_ns < poller.shrink_ns && !poller.stopping) {
        return false;
    }
    poller.needed = false;
    poller.n_threads -= ends;
    poller.n_waiting -= ends;
    poller.shrink_ns = poller.n_threads <= THREADS_KEPT
                           ? RPCRT__NEVER
                           : now_ns + (ends ? NEXT_NS : IDLE_NS);
    return ends;
}

/* Call a held source's ready(), and release the source. Starts another thread
 * first if this was the last idle one. [locked; unlocks meanwhile] */
static void
handle(struct rpcrt__source *source, unsigned events)
{
    RPCRT__HOLDS(&poller.lock);
    if (--poller.n_waiting == 0) {
        poller_grow();
    }
    poller.needed |= poller.n_waiting <= 1;
    pthread_mutex_unlock(&poller.lock);
    source->ready(source, events);
    pthread_mutex_lock(&poller.lock);
    poller.n_waiting++;
    release(source);
}

/* Take an event without blocking. Returns false if none is ready. [locked;
 * unlocks meanwhile] */
static bool
try_event(struct epoll_event *ret_event)
{
    int n;

    RPCRT__HOLDS(&poller.lock);
    pthread_mutex_unlock(&poller.lock);
    n = epoll_wait(poller.epoll, ret_event, 1, 0);
    pthread_mutex_lock(&poller.lock);
    return n == 1;
}

/* Sleep outside epoll until the other threads fall behind, and take an event
 * then. Returns false when events have become rare, because the load is over or
 * because callbacks block. [locked; unlocks meanwhile] */
static bool
stand_by(struct epoll_event *ret_event)
{
    static const struct timespec pause = {.tv_nsec = STANDBY_NS};
    bool loaded = true;
    bool taken = false;

    RPCRT__HOLDS(&poller.lock);
    pthread_mutex_unlock(&poller.lock);
    pthread_mutex_lock(&poller.standby);
    pthread_mutex_lock(&poller.lock);
    while (loaded && !taken) {
        uint64_t n_before = poller.n_events;

        pthread_mutex_unlock(&poller.lock);
        (void)nanosleep(&pause, NULL);
        pthread_mutex_lock(&poller.lock);
        loaded = poller.n_events - n_before >= STANDBY_NS / LOAD_GAP_NS;
        taken = loaded && poller.n_polling == 0 &&
                poller.n_threads - poller.n_waiting < poller.n_cores &&
                try_event(ret_event);
    }
    pthread_mutex_unlock(&poller.standby);
    return taken;
}

/* Wait for an event. We take only one, so that a callback that blocks delays no
 * other event. Returns false if the program has closed our descriptors.
 * [locked; unlocks meanwhile] */
static bool
next_event(struct epoll_event *ret_event)
{
    int n;

    RPCRT__HOLDS(&poller.lock);
    /* Under load, each event would wake one of the threads in epoll_wait(),
     * which costs more than waiting for a running thread to take it. */
    if (poller.loaded && poller.n_polling > 0 &&
        (try_event(ret_event) || stand_by(ret_event))) {
        return true;
    }
    poller.n_polling++;
    pthread_mutex_unlock(&poller.lock);
    do {
        n = epoll_wait(poller.epoll, ret_event, 1, -1);
    } while (n < 0 && errno == EINTR);
    pthread_mutex_lock(&poller.lock);
    poller.n_polling--;
    return n == 1;
}

static void *
run(void *unused)
{
    struct epoll_event event;
    bool ends = false;

    rpcrt__thread_name("nng:poll");
    pthread_mutex_lock(&poller.lock);
    while (!ends && next_event(&event)) {
        uint64_t now_ns = rpcrt__now_ns();
        struct rpcrt__source *source;

        poller.loaded = now_ns - poller.event_ns < LOAD_GAP_NS;
        poller.event_ns = now_ns;
        poller.n_events++;
        if (event.data.u64 == TIMER_ID) {
            ends = poller_shrink(now_ns);
            run_due(now_ns);
        } else if ((source = hold((uint32_t)event.data.u64)) != NULL) {
            handle(source, event.events);
        }
    }
    rpcrt__fork_note_exit();
    pthread_mutex_unlock(&poller.lock);
    return unused;
}

static int
descriptors_open(void)
{
    /* The timerfd is edge-triggered, so it never has to be read. */
    struct epoll_event event = {.events = EPOLLIN | EPOLLET,
                                .data.u64 = TIMER_ID};
    int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    int epoll = timer < 0 ? -1 : epoll_create1(EPOLL_CLOEXEC);
    int rv;

    if (epoll >= 0 && epoll_ctl(epoll, EPOLL_CTL_ADD, timer, &event) == 0) {
        poller.n_cores = rpcrt__count_cores();
        nni_id_map_init(&poller.sources, 1, INT32_MAX, false);
        poller.epoll = epoll;
        poller.timer = timer;
        poller.mark = rpcrt__fd_mark(timer);
        return 0;
    }
    rv = nni_plat_errno(errno);
    if (epoll >= 0) {
        (void)close(epoll);
    }
    if (timer >= 0) {
        (void)close(timer);
    }
    return rv;
}

static void
descriptors_close(void)
{
    (void)close(poller.epoll);
    (void)close(poller.timer);
    poller.timer = -1;
    poller.timer_ns = RPCRT__NEVER;
    nni_id_map_fini(&poller.sources);
}

int
rpcrt__poller_init(void)
{
    int rv = descriptors_open();

    if (rv == 0) {
        pthread_mutex_lock(&poller.lock);
        poller_grow();
        rv = poller.n_threads > 0 ? 0 : NNG_ENOMEM;
        pthread_mutex_unlock(&poller.lock);
        if (rv != 0) {
            descriptors_close();
        }
    }
    return rv;
}

/* Ask one more thread to exit. Returns true if none is left. */
static bool
try_stop(void)
{
    bool stopped;

    pthread_mutex_lock(&poller.lock);
    poller.stopping = true;
    timer_set(0);
    stopped = poller.n_threads == 0;
    pthread_mutex_unlock(&poller.lock);
    return stopped;
}

bool
rpcrt__poller_stop(void)
{
    bool stopped;

    (void)rpcrt__fork_await(try_stop);
    pthread_mutex_lock(&poller.lock);
    poller.stopping = false;
    stopped = poller.n_threads == 0;
    pthread_mutex_unlock(&poller.lock);
    if (stopped) {
        descriptors_close();
    }
    return stopped;
}

bool
rpcrt__poller_is_lost(void)
{
    return poller.timer >= 0 && rpcrt__fd_is_closed(&poller.mark);
}
