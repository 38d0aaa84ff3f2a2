/*
 * Detects that the program has closed a descriptor of ours, even if its number is
 * in use again. A daemon may close all descriptors that it doesn't know.
 *
 * Eventfds and timerfds share one inode, so that doesn't tell ours from the
 * program's. Ours therefore get O_APPEND, which has no effect on them.
 */
#ifndef RPCRT_TRANSPORT_MARK_H
#define RPCRT_TRANSPORT_MARK_H

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>

#define RPCRT__FDS_CLOSED "the program has closed rpcrt's file descriptors"

struct rpcrt__fd_mark {
    bool is_set;
    int fd;
    dev_t device;
    ino_t inode;
};

/* Mark a non-blocking eventfd or timerfd. If that fails, it never counts as
 * closed. */
static inline struct rpcrt__fd_mark
rpcrt__fd_mark(int fd)
{
    struct stat file;

    if (fstat(fd, &file) != 0 ||
        fcntl(fd, F_SETFL, O_NONBLOCK | O_APPEND) != 0 ||
        (fcntl(fd, F_GETFL) & O_APPEND) == 0) {
        return (struct rpcrt__fd_mark){.is_set = false};
    }
    return (struct rpcrt__fd_mark){true, fd, file.st_dev, file.st_ino};
}

/* Return true if the marked descriptor has been closed. This changes nothing in
 * a file that has taken its number. */
static inline bool
rpcrt__fd_is_closed(const struct rpcrt__fd_mark *mark)
{
    struct stat file;
    int flags;

    if (!mark->is_set) {
        return false;
    }
    flags = fcntl(mark->fd, F_GETFL);
    if (flags < 0) {
        return errno == EBADF;
    }
    return (flags & O_APPEND) == 0 ||
           (fstat(mark->fd, &file) == 0 &&
            (file.st_dev != mark->device || file.st_ino != mark->inode));
}

#endif
