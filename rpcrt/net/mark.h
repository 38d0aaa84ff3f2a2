/*
 * Detects that the program has closed a descriptor of ours, even if its number is
 * in use again. A daemon may close all descriptors that it doesn't know.
 *
 * The mark is the signal of F_SETSIG, which has no effect without O_ASYNC. A status
 * flag won't do, because some programs set the flags of all their descriptors. Nor
 * will the inode: eventfds and timerfds share one, and CRIU may change its number.
 */
#ifndef RPCRT_NET_MARK_H
#define RPCRT_NET_MARK_H

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>

/* glibc has the plain names only with _GNU_SOURCE. */
#ifndef F_SETSIG
#define F_SETSIG __F_SETSIG
#define F_GETSIG __F_GETSIG
#endif

#define RPCRT__FDS_CLOSED "the program has closed rpcrt's file descriptors"
/* Programs don't choose this for their own descriptors, and ignore it by default. */
#define RPCRT__MARK_SIGNAL SIGURG

struct rpcrt__fd_mark {
    bool is_set;
    int fd;
};

/* Mark an eventfd or timerfd. If that fails, it never counts as
 * closed. */
static inline struct rpcrt__fd_mark
rpcrt__fd_mark(int fd)
{
    bool is_set = fcntl(fd, F_SETSIG, RPCRT__MARK_SIGNAL) == 0 &&
                  fcntl(fd, F_GETSIG) == RPCRT__MARK_SIGNAL;

    return (struct rpcrt__fd_mark){is_set, fd};
}

/* Return true if the marked descriptor has been closed. This changes nothing in
 * a file that has taken its number. */
static inline bool
rpcrt__fd_is_closed(const struct rpcrt__fd_mark *mark)
{
    int number;

    if (!mark->is_set) {
        return false;
    }
    number = fcntl(mark->fd, F_GETSIG);
    return number < 0 ? errno == EBADF : number != RPCRT__MARK_SIGNAL;
}

#endif
