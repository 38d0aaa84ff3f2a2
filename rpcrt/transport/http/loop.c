#include "transport/http/conn.h"

#include "core/alloc.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/thread.h"
#include "transport/http/server/exchange.h"
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define EVENTS 64
/* Times are looked at no more often than that. */
#define TICK_MS 100u
/* So many connections of a loop have that long for their first bytes, even if the port is
 * full. */
#define NEW_MAX 8u
#define NEW_MS 1000u
/* Numbers of other transports than nng's have this bit; then comes the loop's.
 */
#define PEER_MARK (UINT64_C(1) << 63)
#define LOOP_SHIFT 48

/* The loop that this thread runs. */
static _Thread_local const struct http_loop *here;

/* -- waiting --------------------------------------------------------------- */

bool
http_loop_watch(struct http_loop *loop, struct http_source *source, int fd,
                unsigned events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};

    return epoll_ctl(loop->epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

void
http_loop_change(struct http_loop *loop, struct http_source *source, int fd,
                 unsigned events)
{
    struct epoll_event event = {.events = events, .data.ptr = source};

    (void)epoll_ctl(loop->epoll, EPOLL_CTL_MOD, fd, &event);
}

void
http_loop_unwatch(const struct http_loop *loop, int fd)
{
    (void)epoll_ctl(loop->epoll, EPOLL_CTL_DEL, fd, NULL);
}

void
http_loop_due(struct http_loop *loop, uint64_t due_ns)
{
    if (due_ns < loop->tick_ns) {
        loop->tick_ns = due_ns;
    }
}

static void
wake(struct http_loop *loop)
{
    const uint64_t one = 1;

    if (here != loop && write(loop->wake, &one, sizeof one) < 0) {
        return; /* it is awake: the count is at its end */
    }
}

static void
on_woken(struct http_source *source, unsigned events)
{
    struct http_loop *loop = RPCRT__ELEMENT(source, struct http_loop, woken);
    uint64_t count;

    (void)events;
    if (read(loop->wake, &count, sizeof count) < 0) {
        return; /* nothing is lost: all lists are looked at */
    }
}

/* -- connections, from other threads --------------------------------------- */

/* Have the loop look at a connection. [loop's lock] */
static bool
mark_ready(struct http_loop *loop, struct http_conn *conn)
{
    bool first = rpcrt__list_empty(&loop->ready);

    RPCRT__HOLDS(&loop->lock);
    if (!rpcrt__list_empty(&conn->ready)) {
        return false;
    }
    rpcrt__list_append(&loop->ready, &conn->ready);
    return first;
}

void
http_loop_again(struct http_loop *loop, struct http_conn *conn)
{
    pthread_mutex_lock(&loop->lock);
    (void)mark_ready(loop, conn);
    pthread_mutex_unlock(&loop->lock);
}

void
http_loop_add(struct http_loop *loop, struct http_conn *conn)
{
    uint64_t number = atomic_fetch_add(&loop->port->last_peer, 1) + 1;
    bool first;

    pthread_mutex_lock(&loop->lock);
    rpcrt__idmap_add(&loop->by_peer, &conn->by_peer,
                     PEER_MARK | loop->number << LOOP_SHIFT | number);
    first = mark_ready(loop, conn);
    pthread_mutex_unlock(&loop->lock);
    if (first) {
        wake(loop);
    }
}

void
http_loop_remove(struct http_loop *loop, struct http_conn *conn)
{
    pthread_mutex_lock(&loop->lock);
    (void)rpcrt__idmap_remove(&loop->by_peer, conn->by_peer.id);
    rpcrt__list_remove(&conn->ready);
    pthread_mutex_unlock(&loop->lock);
    rpcrt__list_remove(&conn->node);
    rpcrt__list_append(&loop->dead, &conn->node);
}

/* The connection of a number, its loop locked; NULL, and nothing is locked, if
 * it is gone. */
static struct http_conn *
lock_conn(struct http_port *port, uint64_t peer)
{
    struct http_loop *loop = &port->loops[(peer & ~PEER_MARK) >> LOOP_SHIFT];
    struct rpcrt__idnode *node;

    pthread_mutex_lock(&loop->lock);
    node = rpcrt__idmap_find(&loop->by_peer, peer);
    if (node == NULL) {
        pthread_mutex_unlock(&loop->lock);
        return NULL;
    }
    return RPCRT__ELEMENT(node, struct http_conn, by_peer);
}

static void
unlock_conn(struct http_conn *conn)
{
    struct http_loop *loop = conn->loop;
    bool first = mark_ready(loop, conn);

    pthread_mutex_unlock(&loop->lock);
    if (first) {
        wake(loop);
    }
}

void
http_loop_cut(void *link, uint64_t peer)
{
    struct http_port *port = link;
    struct http_conn *conn = lock_conn(port, peer);

    if (conn != NULL) {
        conn->cut = true;
        unlock_conn(conn);
    }
}

/* The oldest connection without a session: it has sent nothing yet, or has had its last
 * answer. A few that have just come are spared. One that gives way already counts if
 * `again`. */
static struct http_conn *
find_placeless(const struct http_loop *loop, bool again)
{
    uint64_t new_ns = rpcrt__now_ns() - NEW_MS * RPCRT__MS;
    struct http_conn *oldest_new = NULL;
    struct rpcrt__list *node;
    unsigned n_new = 0;

    for (node = loop->conns.next; node != &loop->conns; node = node->next) {
        struct http_conn *conn = RPCRT__ELEMENT(node, struct http_conn, node);

        if (conn->session != NULL || (conn->yields && !again)) {
            continue;
        }
        if (conn->state >= HTTP_CONN_OPEN || conn->active_ns < new_ns ||
            conn->yields) {
            return conn;
        }
        oldest_new = n_new++ == 0 ? conn : oldest_new;
    }
    return n_new > NEW_MAX ? oldest_new : NULL;
}

/* Returns its number; 0: there is none. */
static uint64_t
yield_one(const struct http_loop *loop, bool again)
{
    struct http_conn *conn = find_placeless(loop, again);

    if (conn == NULL) {
        return 0;
    }
    atomic_fetch_sub(&conn->port->n_conns, conn->yields ? 0 : 1);
    conn->yields = true;
    return conn->by_peer.id;
}

bool
http_loops_make_place(struct http_port *port, bool again)
{
    unsigned first = atomic_load(&port->next_loop); /* it gets the new one */
    uint64_t peer = 0;

    for (unsigned i = 0; i < port->n_loops && peer == 0; i++) {
        struct http_loop *loop = &port->loops[(first + i) % port->n_loops];

        if (loop == here) {
            peer = yield_one(loop, again);
        } else if (pthread_mutex_trylock(&loop->run) == 0) {
            peer = yield_one(loop, again);
            pthread_mutex_unlock(&loop->run);
        }
    }
    if (peer != 0) {
        http_loop_cut(port, peer);
    }
    return peer != 0;
}

void
http_loop_wake(void *link, uint64_t peer, enum rpcrt__word word)
{
    struct http_port *port = link;
    struct http_conn *conn = lock_conn(port, peer);

    if (conn != NULL) {
        atomic_fetch_or(&conn->words, word);
        if (here == conn->loop && conn->runs) {
            pthread_mutex_unlock(&conn->loop->lock);
        } else {
            unlock_conn(conn);
        }
    }
}

void
http_loop_end(void *link, uint64_t peer, const struct rpcrt__status *status)
{
    struct http_port *port = link;
    struct http_conn *conn = lock_conn(port, peer);

    if (conn != NULL) {
        http_session_end(conn, status);
        atomic_fetch_or(&conn->words, HTTP_WORD_END);
        unlock_conn(conn);
    }
}

struct http_conn *
http_loop_enter(struct http_port *port, uint64_t peer)
{
    struct http_loop *loop = &port->loops[(peer & ~PEER_MARK) >> LOOP_SHIFT];
    struct http_conn *conn;

    if (pthread_mutex_trylock(&loop->run) != 0) {
        return NULL;
    }
    conn = lock_conn(port, peer);
    if (conn == NULL) {
        pthread_mutex_unlock(&loop->run);
        return NULL;
    }
    pthread_mutex_unlock(&loop->lock);
    return conn; /* only the loop's thread frees it */
}

void
http_loop_leave(struct http_loop *loop)
{
    bool waits;

    pthread_mutex_lock(&loop->lock);
    waits = !rpcrt__list_empty(&loop->ready) || loop->tick_ns < loop->rests_ns;
    pthread_mutex_unlock(&loop->lock);
    pthread_mutex_unlock(&loop->run);
    if (waits) {
        wake(loop);
    }
}

/* -- running --------------------------------------------------------------- */

/* Run the connections that were marked ready. */
static bool
run_ready(struct http_loop *loop)
{
    struct rpcrt__list ready;
    bool stops;

    rpcrt__list_init(&ready);
    pthread_mutex_lock(&loop->lock);
    rpcrt__list_move(&loop->ready, &ready);
    stops = loop->stops;
    while (!rpcrt__list_empty(&ready)) {
        struct rpcrt__list *node = rpcrt__list_take(&ready);
        struct http_conn *conn = RPCRT__ELEMENT(node, struct http_conn, ready);
        bool cut = conn->cut;

        pthread_mutex_unlock(&loop->lock);
        if (cut) {
            http_conn_close(conn);
        } else {
            http_conn_run(conn);
        }
        pthread_mutex_lock(&loop->lock);
    }
    pthread_mutex_unlock(&loop->lock);
    return !stops;
}

static void
tick(struct http_loop *loop)
{
    uint64_t now_ns = rpcrt__now_ns();
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    if (now_ns < loop->tick_ns) {
        return;
    }
    loop->tick_ns = RPCRT__NEVER; /* ticks may set an earlier time */
    RPCRT__LIST_EACH(node, following, &loop->conns)
    {
        http_loop_due(
            loop, http_conn_tick(RPCRT__ELEMENT(node, struct http_conn, node),
                                 now_ns));
    }
    if (loop->tick_ns < now_ns + TICK_MS * RPCRT__MS) {
        loop->tick_ns = now_ns + TICK_MS * RPCRT__MS;
    }
}

static int
patience_ms(const struct http_loop *loop)
{
    uint64_t now_ns = rpcrt__now_ns();
    uint64_t ms;

    if (loop->tick_ns == RPCRT__NEVER) {
        return -1;
    }
    ms = loop->tick_ns > now_ns ? (loop->tick_ns - now_ns) / RPCRT__MS + 1 : 0;
    return ms < INT32_MAX ? (int)ms : INT32_MAX;
}

static void
free_dead(struct http_loop *loop)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(&loop->dead)) != NULL) {
        rpcrt__free(RPCRT__ELEMENT(node, struct http_conn, node));
    }
}

static void *
run(void *arg)
{
    struct http_loop *loop = arg;
    struct epoll_event events[EVENTS];

    rpcrt__thread_name("rpcrt:http");
    here = loop;
    pthread_mutex_lock(&loop->run);
    while (run_ready(loop)) {
        int n;

        /* A connection that run_ready() has marked again does not wait. */
        pthread_mutex_lock(&loop->lock);
        n = rpcrt__list_empty(&loop->ready) ? patience_ms(loop) : 0;
        pthread_mutex_unlock(&loop->lock);
        loop->rests_ns = loop->tick_ns;
        pthread_mutex_unlock(&loop->run);
        n = epoll_wait(loop->epoll, events, EVENTS, n);
        pthread_mutex_lock(&loop->run);
        for (int i = 0; i < n; i++) {
            struct http_source *source = events[i].data.ptr;

            source->ready(source, events[i].events);
        }
        tick(loop);
        free_dead(loop);
    }
    while (!rpcrt__list_empty(&loop->conns)) {
        http_conn_close(
            RPCRT__ELEMENT(loop->conns.next, struct http_conn, node));
    }
    free_dead(loop);
    pthread_mutex_unlock(&loop->run);
    return NULL;
}

/* -- starting and stopping ------------------------------------------------- */

static bool
start_one(struct http_port *port, struct http_loop *loop, uint64_t number)
{
    loop->port = port;
    loop->number = number;
    loop->woken.ready = on_woken;
    loop->tick_ns = RPCRT__NEVER;
    rpcrt__list_init(&loop->conns);
    rpcrt__list_init(&loop->dead);
    rpcrt__list_init(&loop->idle_exchanges);
    rpcrt__list_init(&loop->ready);
    rpcrt__idmap_init(&loop->by_peer);
    (void)pthread_mutex_init(&loop->lock, NULL);
    (void)pthread_mutex_init(&loop->run, NULL);
    loop->epoll = epoll_create1(EPOLL_CLOEXEC);
    loop->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    loop->started = loop->epoll >= 0 && loop->wake >= 0 &&
                    http_loop_watch(loop, &loop->woken, loop->wake, EPOLLIN) &&
                    rpcrt__thread_start(&loop->thread, run, loop, false);
    return loop->started;
}

enum rpcrt_code
http_loops_start(struct http_port *port, unsigned n_loops)
{
    port->loops = rpcrt__calloc(n_loops, sizeof *port->loops);
    if (port->loops == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    while (port->n_loops < n_loops) {
        struct http_loop *loop = &port->loops[port->n_loops];

        port->n_loops++;
        if (!start_one(port, loop, port->n_loops - 1)) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
    }
    return RPCRT_OK;
}

const struct http_port *
http_loops_here(void)
{
    return here != NULL ? here->port : NULL;
}

static void
stop_one(struct http_loop *loop)
{
    struct rpcrt__list *node;

    if (loop->started) {
        pthread_mutex_lock(&loop->lock);
        loop->stops = true;
        pthread_mutex_unlock(&loop->lock);
        wake(loop);
        (void)pthread_join(loop->thread, NULL);
    }
    while ((node = rpcrt__list_take(&loop->idle_exchanges)) != NULL) {
        http_exchange_forget(RPCRT__ELEMENT(node, struct http_exchange, node));
    }
    http_buffer_free(&loop->spare_out);
    http_buffer_free(&loop->spare_body);
    http_gzip_free(loop->spare_gzip);
    if (loop->epoll >= 0) {
        (void)close(loop->epoll);
    }
    if (loop->wake >= 0) {
        (void)close(loop->wake);
    }
    rpcrt__idmap_fini(&loop->by_peer);
    (void)pthread_mutex_destroy(&loop->lock);
    (void)pthread_mutex_destroy(&loop->run);
}

void
http_loops_stop(struct http_port *port)
{
    for (unsigned i = 0; i < port->n_loops; i++) {
        stop_one(&port->loops[i]);
    }
    rpcrt__free(port->loops);
    port->loops = NULL;
    port->n_loops = 0;
}
