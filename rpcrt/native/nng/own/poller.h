/*
 * The transport's threads. They wait for file descriptors and timeouts, and
 * each handles one event at a time. Programs' callbacks run on them, so another
 * thread starts when all are busy, up to a limit. Under load, spare threads
 * stay out of epoll until the running ones fall behind.
 *
 * All but three threads end when idle. Sockets are edge-triggered, so a call needs
 * no epoll_ctl(). A connection whose events keep waking a second thread changes to
 * EPOLLONESHOT for a while.
 *
 * While events come less than 0.2 ms apart, only one thread waits in epoll, so that
 * an event doesn't wake a thread while another is about to take it. One spare thread
 * checks each millisecond. It joins in if events wait and a core is free, or if the
 * others have stopped taking events.
 *
 * In poller.c, "[locked]" means that the caller holds poller.lock.
 */
#ifndef RPCRT_NATIVE_NNG_OWN_POLLER_H
#define RPCRT_NATIVE_NNG_OWN_POLLER_H

#include "core/list.h"

#include <stdbool.h>
#include <stdint.h>

/* An event source: a file descriptor, a timeout or both. Its callbacks can run
 * on several threads at once. The functions below may be called under any lock,
 * except where noted. */
struct rpcrt__source {
    /* Called with the epoll events that occurred on `fd`. */
    void (*ready)(struct rpcrt__source *source, unsigned events);
    /* Called at the time set with rpcrt__source_time(); must not block. */
    void (*due)(struct rpcrt__source *source);
    int fd; /* -1 if the source has only a timeout */

    uint32_t id; /* for rpcrt__source_hold(); the poller owns this and the
                    fields below */
    bool added;
    unsigned n_holders;
    struct rpcrt__list timed;
    uint64_t due_ns;
};

/* Start the poller's first thread. Returns 0 or an nng error; after an error it
 * may be called again. */
int rpcrt__poller_init(void);

/* End the threads and close the descriptors before a fork(), while there are no
 * sources. Returns false, and keeps a thread, if that takes too long. */
bool rpcrt__poller_stop(void);

/* Return true if the program has closed our descriptors. Their numbers may be in
 * use again then, and nothing can wake the threads. */
bool rpcrt__poller_is_lost(void);

/* Register a source. Returns 0 or an nng error. Until the first
 * rpcrt__source_watch(), only an error or a hang-up is reported, and only
 * once. */
int rpcrt__source_add(struct rpcrt__source *source);

/* Unregister a source, and wait until no thread holds it or runs its callbacks.
 * So don't call this under a lock that they take. Does nothing if the source
 * isn't registered. */
void rpcrt__source_remove(struct rpcrt__source *source);

/* Set the epoll events to watch the source for; 0 for none. */
void rpcrt__source_watch(struct rpcrt__source *source, unsigned events);

/* Take the source's descriptor out of epoll. Closing it isn't enough while it has a
 * duplicate, in any process. The source keeps its timer. */
void rpcrt__source_unwatch(struct rpcrt__source *source);

/* Schedule one call of due() for `due_ns`, on the clock of rpcrt__now_ns(). If
 * a call is scheduled already, the earlier time applies. */
void rpcrt__source_time(struct rpcrt__source *source, uint64_t due_ns);

/* Return the source with this id, or NULL if it has been removed.
 * rpcrt__source_remove() waits until you call rpcrt__source_release(). */
struct rpcrt__source *rpcrt__source_hold(uint32_t id);
void rpcrt__source_release(struct rpcrt__source *source);

/* Signal an eventfd by adding 1 to its counter. */
void rpcrt__eventfd_raise(int fd);

#endif
