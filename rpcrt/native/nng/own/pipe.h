/*
 * A connection, as an nng pipe. The thread that reads a message carries it
 * through nng's protocol up to the program's callback, and normally also writes
 * the messages that the callback sends.
 *
 *   GREETING --greetings exchanged--> OPEN --error or close--> CLOSED
 *      +--------------error, timeout or abort-------------------^
 *
 * The endpoint owns a pipe until nng takes it; nng then closes and frees it. An
 * open pipe is read by one of the poller's threads, or by a caller to which it
 * is lent (rpcrt__nng_lend()).
 */
#ifndef RPCRT_NATIVE_NNG_OWN_PIPE_H
#define RPCRT_NATIVE_NNG_OWN_PIPE_H

#include "native/nng/own/poller.h"
#include "native/nng/own/framer.h"

#include <nng/private.h>

struct rpcrt__pipe;

/* The callback for the end of the greetings; `rv` is 0 or an nng error. It is
 * called once, unless the pipe is freed first, without any lock, on a thread
 * that holds the pipe's source. */
typedef void rpcrt__greeted_fn(void *arg, struct rpcrt__pipe *pipe, int rv);

struct rpcrt__pipe {
    struct rpcrt__source source;
    struct rpcrt__list node; /* the endpoint uses this, `created_ns` and
                                `reap` */
    uint64_t created_ns;
    nni_reap_node reap;
    bool in_process; /* an inproc:// connection */
    bool may_wait;   /* its greetings have no time limit */

    pthread_mutex_t next; /* held by a thread that must get `lock` next: see
                             yield_lock() */
    pthread_mutex_t lock; /* guards all fields below */
    struct rpcrt__framer framer;
    rpcrt__greeted_fn *greeted; /* set until the greetings have ended */
    void *greeted_arg;
    int abort_error; /* the nng error with which to abort the greetings, or 0 */
    unsigned watched; /* the epoll events that are armed */
    bool timed; /* a tick (a periodic check for a stuck reader) is scheduled */
    bool used;  /* the pipe was read, lent or polled since the last tick */

    nni_aio *receiving;
    bool unread;       /* the framer may have a message to read */
    bool reading;      /* a thread is reading and delivering messages */
    unsigned reader;   /* generation of the current reader; an older reader must
                          stop */
    unsigned n_single; /* how many more read passes use EPOLLONESHOT */
    bool read_queued;
    nni_task read_task;

    nni_aio *sending;
    bool writing; /* a thread is writing, or `write_task` is queued */
    nni_task write_task;

    bool lent;       /* a caller waits on the socket, instead of the poller */
    unsigned polled; /* the events that this caller is waiting for; 0: not
                        waiting */
    int wake_fd;     /* the eventfd that wakes the waiting caller */
};

extern const nni_sp_pipe_ops rpcrt__pipe_ops;

/* Create a pipe for the non-blocking socket `fd`. Takes ownership of `fd` even
 * on failure. Returns 0 or an nng error. */
int rpcrt__pipe_new(int fd, const struct rpcrt__framer_options *options,
                    struct rpcrt__pipe **ret_pipe);

/* Start exchanging greetings on the poller's threads, which call `greeted` at
 * the end. */
void rpcrt__pipe_greet(struct rpcrt__pipe *pipe, rpcrt__greeted_fn *greeted,
                       void *arg);

/* Make the greetings fail with the nng error `rv`, unless they have ended. */
void rpcrt__pipe_abort_greeting(struct rpcrt__pipe *pipe, int rv);

/* Close and free a pipe, after waiting for the threads that are using it. */
void rpcrt__pipe_free(void *arg);

#endif
