/*
 * A group's loops: starting them, adding and ending one, and stopping all.
 */
#include "http/conn.h"

#include "core/alloc.h"
#include "core/lock.h"
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

/* A loop is only added while more than this many file descriptors are left. */
#define FILES_KEPT 128u

static enum rpcrt_code
no_memory(struct rpcrt__error *ret_error)
{
    return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                            "can't start an event loop: no memory");
}

/* Return the group's first closed loop, which may be a new one, or NULL if it has
 * none or memory runs out. [group] */
static struct http_loop *
find_closed(struct http_loops *loops)
{
    unsigned n = loops->n;
    struct http_loop *loop;

    for (unsigned i = 0; i < n; i++) {
        if (!loops->each[i]->is_open) {
            return loops->each[i];
        }
    }
    loop = n < loops->n_max ? rpcrt__calloc(1, sizeof *loop) : NULL;
    if (loop == NULL) {
        return NULL;
    }
    loop->group = loops;
    loop->number = n;
    rpcrt__list_init(&loop->conns);
    rpcrt__list_init(&loop->dead);
    rpcrt__list_init(&loop->idle);
    rpcrt__list_init(&loop->ready);
    (void)pthread_mutex_init(&loop->lock, NULL);
    (void)pthread_mutex_init(&loop->run, NULL);
    loops->each[n] = loop;
    loops->n = n + 1;
    return loop;
}

enum rpcrt_code
http_loops_start(struct http_loops *loops, unsigned n_kept, unsigned n_max,
                 struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = RPCRT_OK;

    loops->n_kept = n_kept;
    loops->n_max = n_max > n_kept ? n_max : n_kept;
    loops->each = rpcrt__calloc(loops->n_max, sizeof(struct http_loop *));
    if (loops->each == NULL) {
        return no_memory(ret_error);
    }
    for (unsigned i = 0; i < HTTP_SHARDS; i++) {
        (void)pthread_mutex_init(&loops->shards[i].lock, NULL);
        rpcrt__idmap_init(&loops->shards[i].by_peer);
    }
    (void)pthread_mutex_init(&loops->lock, NULL);
    pthread_mutex_lock(&loops->lock);
    for (unsigned i = 0; i < n_kept && code == RPCRT_OK; i++) {
        struct http_loop *loop = find_closed(loops);

        code = loop != NULL ? http_loop_open(loop, ret_error)
                            : no_memory(ret_error);
    }
    pthread_mutex_unlock(&loops->lock);
    return code;
}

/* Return true if another loop would leave the program its file descriptors. The
 * kernel hands out the lowest free one, so its number tells how many are used. */
static bool
has_spare_files(const struct http_loops *loops)
{
    int fd = fcntl(loops->each[0]->wake, F_DUPFD_CLOEXEC, 0);
    struct rlimit files;

    if (fd < 0) {
        return false;
    }
    (void)close(fd);
    return getrlimit(RLIMIT_NOFILE, &files) != 0 ||
           (rlim_t)fd + FILES_KEPT < files.rlim_cur;
}

struct http_loop *
http_loops_grow(struct http_loops *loops)
{
    struct http_loop *loop = find_closed(loops);
    struct rpcrt__error ignored;

    RPCRT__HOLDS(&loops->lock);
    return loop != NULL && has_spare_files(loops) &&
                   http_loop_open(loop, &ignored) == RPCRT_OK
               ? loop
               : NULL;
}

/* Take a connection from a loop's queue. Returns NULL if that is empty. */
static struct http_conn *
take_queued(struct http_loop *loop)
{
    struct http_conn *conn;

    pthread_mutex_lock(&loop->lock);
    conn = RPCRT__TAKE(struct http_conn, ready, &loop->ready);
    pthread_mutex_unlock(&loop->lock);
    return conn;
}

/* Join the thread of the loop that ended last, which has nothing left to do. So
 * at most one such thread keeps its stack. */
static void
join_ended(struct http_loops *loops)
{
    if (loops->has_ended) {
        (void)pthread_join(loops->ended, NULL);
        loops->has_ended = false;
    }
}

void
http_loop_end(struct http_loop *loop, struct http_loop *to)
{
    struct http_loops *loops = loop->group;
    struct http_conn *conn;

    RPCRT__HOLDS(&loops->lock);
    /* Connections that haven't arrived yet are only in the queue. */
    while ((conn = RPCRT__TAKE(struct http_conn, node, &loop->conns)) != NULL ||
           (conn = take_queued(loop)) != NULL) {
        http_loop_move(conn, to);
    }
    http_loop_close(loop);
    join_ended(loops);
    loops->ended = loop->thread;
    loops->has_ended = true;
}

void
http_loops_stop(struct http_loops *loops)
{
    if (loops->each == NULL) {
        return;
    }
    pthread_mutex_lock(&loops->lock);
    loops->stopping = true;
    join_ended(loops);
    pthread_mutex_unlock(&loops->lock);
    for (unsigned i = 0; i < loops->n; i++) {
        struct http_loop *loop = loops->each[i];

        if (loop->is_open) {
            pthread_mutex_lock(&loop->lock);
            loop->stopping = true;
            http_loop_unlock_and_wake(loop, NULL);
            (void)pthread_join(loop->thread, NULL);
        }
    }
    /* Free them only now, because a running loop looks at the others. */
    for (unsigned i = 0; i < loops->n; i++) {
        struct http_loop *loop = loops->each[i];

        if (loop->is_open) {
            http_loop_close(loop);
        }
        (void)pthread_mutex_destroy(&loop->lock);
        (void)pthread_mutex_destroy(&loop->run);
        rpcrt__free(loop);
    }
    for (unsigned i = 0; i < HTTP_SHARDS; i++) {
        rpcrt__idmap_fini(&loops->shards[i].by_peer);
        (void)pthread_mutex_destroy(&loops->shards[i].lock);
    }
    (void)pthread_mutex_destroy(&loops->lock);
    rpcrt__free(loops->each);
    loops->each = NULL;
    loops->n = 0;
}
