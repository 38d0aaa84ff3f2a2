/*
 * Event loops: the threads that run the client's and the server's connections
 * (conn.h).
 *
 * A connection belongs to one loop, and only the holder of the loop's `run`
 * lock touches it. Other threads look it up by its peer id, under the loop's
 * `lock`, to set flags and queue it to run. A loop never holds `lock` while it
 * runs a connection's callbacks.
 */
#ifndef RPCRT_HTTP_LOOP_H
#define RPCRT_HTTP_LOOP_H

#include "core/error.h"
#include "core/idmap.h"
#include "core/list.h"
#include "http/buffer.h"
#include "http/gather.h"
#include "http/library.h"
#include <stdatomic.h>

/* The most bytes of one read. HTTP/2 can afford more, because its windows limit
 * the input that has to be buffered. */
#define HTTP_READ_SIZE (64u << 10)
#define HTTP_H2_READ_SIZE (256u << 10)

/* The callback for a file descriptor that a loop watches. */
struct http_source {
    void (*ready)(struct http_source *source, unsigned events);
};

/* A group of loops that start and stop together, and share one sequence of peer
 * ids. */
struct http_loops {
    void (*free_idle)(
        struct rpcrt__list *node); /* frees an object from a loop's `idle`
                                      list */
    struct http_loop *each;
    unsigned n;
    atomic_uint last_peer;
};

struct http_loop {
    struct http_loops *group;
    uint64_t number;
    int epoll;
    int wake; /* eventfd that wakes the loop */
    struct http_source woken;
    pthread_mutex_t run; /* held by the thread that does the loop's work */
    pthread_t thread;
    atomic_uintptr_t thread_id; /* 0 unless `thread` is running */
    bool started;
    struct rpcrt__list conns;
    struct rpcrt__list dead; /* closed connections, freed once no pending epoll
                                event can refer to them */
    /* Memory that the loop's connections share: a pool of objects for future
     * requests, and spare buffers that are only needed while sending. */
    struct rpcrt__list idle;
    unsigned n_idle;
    struct http_buffer spare_out;
    struct http_buffer spare_body;
    struct http_gzip *spare_gzip;
    struct http_gather gather;
    time_t date_s;           /* the time in `date` */
    char date[80];           /* the value of the Date header */
    uint64_t tick_ns;        /* next check of timeouts */
    uint64_t sleep_until_ns; /* when the sleeping thread wakes by itself */
    /* The read buffer, for the holder of `run`. It isn't on the stack, which
     * may be small, nor thread-local, which would cost every thread of the
     * program. */
    uint8_t bytes[HTTP_H2_READ_SIZE];

    pthread_mutex_t lock; /* guards the fields below */
    struct rpcrt__idmap by_peer;
    struct rpcrt__list ready; /* connections queued to run */
    bool stopping;
};

/* Start `n` loops, each on its own thread. Returns RESOURCE_EXHAUSTED if
 * memory, file descriptors or threads run out. */
RPCRT_MUST_CHECK enum rpcrt_code
http_loops_start(struct http_loops *loops, unsigned n,
                 struct rpcrt__error *ret_error);
/* Stop the loops and close all their connections. Call this even if
 * http_loops_start() failed. */
void http_loops_stop(struct http_loops *loops);

/* Return a number other than 0 that identifies this thread. This library has no
 * thread-local variables: after dlopen(), glibc would allocate them at a thread's
 * first use, and end the process if that failed. */
static inline uintptr_t
http_thread_id(void)
{
    return (uintptr_t)pthread_self();
}

static inline bool
http_loop_is_current(const struct http_loop *loop)
{
    return atomic_load(&loop->thread_id) == http_thread_id();
}

/* Watch `fd` for epoll events, which are passed to `source`. Returns false if
 * epoll_ctl() fails. */
RPCRT_MUST_CHECK bool http_loop_watch(struct http_loop *loop,
                                      struct http_source *source, int fd,
                                      unsigned events);

/* -- functions for the holder of `run` ------------------------------------- */

struct http_conn;

/* Make the loop check its connections' timeouts at `due_ns`, unless an earlier
 * check is scheduled. */
void http_loop_tick_by(struct http_loop *loop, uint64_t due_ns);
/* Queue a connection to run again after the others. It must have a peer id. */
void http_loop_requeue(struct http_conn *conn);
/* Unregister a connection. The loop frees it once no pending epoll event can
 * refer to it. */
void http_loop_remove(struct http_conn *conn);

/* -- functions for any thread ---------------------------------------------- */

/* Assign a peer id to a new connection, and queue it. Its loop then watches and
 * starts it. */
void http_loop_add(struct http_conn *conn);

/* Find a connection by its peer id, and return it with its loop's `lock` held.
 * Returns NULL, with nothing locked, if the connection is gone. */
struct http_conn *http_loop_lock(struct http_loops *loops, uint64_t peer);
/* Queue a connection to run, and release its loop's `lock`. */
void http_loop_unlock(struct http_conn *conn);

/* Ask a connection's loop to close it. Does nothing if the connection is gone.
 * `loops` is a struct http_loops. */
void http_loop_close_conn(void *loops, uint64_t peer);
/* Add `flag`, which may be 0, to a connection's `wake_flags`, and make its loop
 * run it. Does nothing if the connection is gone. */
void http_loop_wake(void *loops, uint64_t peer, enum rpcrt__wake_flag flag);

/* Try to take the `run` lock of a connection's loop, to do the loop's work on
 * this thread. Returns the connection, or NULL if it is gone or the loop is
 * busy. This never waits, because the loop may be in a callback that waits for
 * this thread. */
struct http_conn *http_loop_enter(struct http_loops *loops, uint64_t peer);
/* Release `run` after http_loop_enter(), and wake the loop if it has new
 * work. */
void http_loop_leave(struct http_loop *loop);

#endif
