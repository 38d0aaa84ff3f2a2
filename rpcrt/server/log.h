/*
 * A server's log.
 *
 * The log can block, but the timer, the I/O threads and the holders of locks must not.
 * So they pass their lines to a thread. They wait for it while it keeps up, so that a
 * line precedes whatever the server does next.
 */
#ifndef RPCRT_SERVER_LOG_H
#define RPCRT_SERVER_LOG_H

#include "core/list.h"
#include <pthread.h>
#include <rpcrt/server.h>
#include <stdbool.h>
#include <stdint.h>

struct rpcrt__served;

struct rpcrt__log {
    pthread_mutex_t lock; /* may be taken while any other lock is held */
    pthread_cond_t changed;
    struct rpcrt__list lines;
    size_t size; /* of those lines and the one being written, in bytes */
    uint64_t n_queued;
    uint64_t n_written; /* or dropped after they were queued */
    uint64_t n_dropped; /* since the last line that said so */
    uint64_t began_ns;  /* when the log got the line that it is writing, or 0 */
    uint64_t waited_ns; /* how long callers have waited in this period */
    uint64_t period_end_ns;
    pthread_t thread;
    bool has_thread;
    bool ending;
};

void rpcrt__log_init(struct rpcrt__log *log);

/* Wait for the queued lines, but only for a while. */
void rpcrt__log_flush(struct rpcrt__log *log);

/* End the thread. It writes the remaining lines for a while, and counts the rest. */
void rpcrt__log_fini(struct rpcrt__log *log);

/* Log like rpcrt__server_log_here() if `is_here`, or else like rpcrt__server_log(). */
void rpcrt__server_log_on(struct rpcrt_server *server, bool is_here,
                          enum rpcrt_log_level level, const char *format, ...)
    RPCRT_PRINTF(4, 5);

/* Pass a line to the server's log callback. Without a callback, errors go to stderr
 * and other levels are dropped. Any thread may call this, under any lock. */
#define rpcrt__server_log(server, ...)                                         \
    rpcrt__server_log_on(server, false, __VA_ARGS__)

/* Like rpcrt__server_log(), but write the line on this thread. Use this in the
 * functions that set up, drain or free a server: the program may fork or exit after
 * them. Don't hold a lock. */
#define rpcrt__server_log_here(server, ...)                                    \
    rpcrt__server_log_on(server, true, __VA_ARGS__)

/* The level of a warning that the programmer must see: without a callback, it goes to
 * stderr. */
#define RPCRT__LOG_NOTICED(server)                                             \
    ((server)->options.log != NULL ? RPCRT_LOG_WARNING : RPCRT_LOG_ERROR)
#define RPCRT__SERVER_WARN(server, ...)                                        \
    rpcrt__server_log(server, RPCRT__LOG_NOTICED(server), __VA_ARGS__)
#define RPCRT__SERVER_WARN_HERE(server, ...)                                   \
    rpcrt__server_log_here(server, RPCRT__LOG_NOTICED(server), __VA_ARGS__)

/* Warn, once, that the pool is too small. `served` has the most running calls.
 * Without a log callback, this goes to stderr. */
void rpcrt__server_log_full_pool(struct rpcrt_server *server,
                                 const struct rpcrt__served *served,
                                 unsigned n_running);

#endif
