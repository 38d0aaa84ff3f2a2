/* Wraps the system calls that can fail for lack of a resource. */
#define _GNU_SOURCE
#include "support/preload/fault/fault.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define WRAP(type, name, params, args, condition, failure)                     \
    EXPORTED type name params                                                  \
    {                                                                          \
        NEXT(name) return (condition) ? (failure) : next args;                 \
    }
#define CALL(name, params, args, kind)                                         \
    WRAP(int, name, params, args, fault_strikes(kind), -1)

typedef const char *text;
typedef void *(*routine)(void *);

WRAP(void *, mmap, (void *a, size_t n, int p, int f, int fd, off_t o),
     (a, n, p, f, fd, o), fault_strikes(MMAP), MAP_FAILED)
WRAP(int, pthread_create,
     (pthread_t * t, const pthread_attr_t *a, routine f, void *x), (t, a, f, x),
     fault_strikes(THREAD), errno)
CALL(socket, (int d, int t, int p), (d, t, p), SOCKET)
CALL(socketpair, (int d, int t, int p, int v[2]), (d, t, p, v), SOCKET)
CALL(accept, (int s, __SOCKADDR_ARG a, socklen_t *n), (s, a, n), ACCEPT)
CALL(accept4, (int s, __SOCKADDR_ARG a, socklen_t *n, int f), (s, a, n, f),
     ACCEPT)
CALL(connect, (int s, __CONST_SOCKADDR_ARG a, socklen_t n), (s, a, n), CONNECT)
CALL(bind, (int s, __CONST_SOCKADDR_ARG a, socklen_t n), (s, a, n), LISTEN)
CALL(listen, (int s, int n), (s, n), LISTEN)
/* Only adding needs memory. */
WRAP(int, epoll_ctl, (int e, int op, int fd, struct epoll_event *v),
     (e, op, fd, v), op == EPOLL_CTL_ADD && fault_strikes(EPOLL_ADD), -1)
CALL(epoll_create1, (int f), (f), NEW_FD)
CALL(eventfd, (unsigned n, int f), (n, f), NEW_FD)
CALL(timerfd_create, (int c, int f), (c, f), NEW_FD)
CALL(signalfd, (int fd, const sigset_t *s, int f), (fd, s, f), NEW_FD)
CALL(pipe, (int v[2]), (v), NEW_FD)
CALL(pipe2, (int v[2], int f), (v, f), NEW_FD)
CALL(dup, (int fd), (fd), NEW_FD)
WRAP(FILE *, fopen, (text p, text m), (p, m), fault_strikes(OPEN), NULL)
WRAP(FILE *, fopen64, (text p, text m), (p, m), fault_strikes(OPEN), NULL)
WRAP(DIR *, opendir, (text p), (p), fault_strikes(OPEN), NULL)
CALL(mkstemp, (char *p), (p), OPEN)
CALL(fsync, (int fd), (fd), SYNC)
CALL(fdatasync, (int fd), (fd), SYNC)
CALL(msync, (void *a, size_t n, int f), (a, n, f), SYNC)
CALL(rename, (text a, text b), (a, b), RENAME)
CALL(renameat, (int d, text a, int e, text b), (d, a, e, b), RENAME)
CALL(ftruncate, (int fd, off_t n), (fd, n), RESERVE)
WRAP(int, posix_fallocate, (int fd, off_t o, off_t n), (fd, o, n),
     fault_strikes(RESERVE), errno)
CALL(fallocate, (int fd, int m, off_t o, off_t n), (fd, m, o, n), RESERVE)
CALL(mkdir, (text p, mode_t m), (p, m), NAME)
CALL(link, (text a, text b), (a, b), NAME)
CALL(unlink, (text p), (p), NAME)
CALL(unlinkat, (int d, text p, int f), (d, p, f), NAME)
WRAP(int, poll, (struct pollfd * v, nfds_t n, int ms), (v, n, ms),
     ms != 0 && fault_strikes(WAIT), -1)
/* _FORTIFY_SOURCE calls this function if it knows the array's size. */
int __poll_chk(struct pollfd *v, nfds_t n, int ms, size_t size);
WRAP(int, __poll_chk, (struct pollfd * v, nfds_t n, int ms, size_t size),
     (v, n, ms, size), ms != 0 && fault_strikes(WAIT), -1)
WRAP(int, epoll_wait, (int e, struct epoll_event *v, int n, int ms),
     (e, v, n, ms), ms != 0 && fault_strikes(WAIT), -1)

EXPORTED int
close(int fd)
{
    NEXT(close)
    if (fd >= 0) {
        fault_note_close();
    }
    return next(fd);
}

#define OPENER(name, params, ...)                                              \
    EXPORTED int name params                                                   \
    {                                                                          \
        va_list rest;                                                          \
        va_start(rest, flags);                                                 \
        mode_t mode = __OPEN_NEEDS_MODE(flags) ? va_arg(rest, mode_t) : 0;     \
        va_end(rest);                                                          \
        NEXT(name)                                                             \
        return fault_strikes(OPEN) ? -1 : next(__VA_ARGS__, flags, mode);      \
    }
OPENER(open, (text path, int flags, ...), path)
OPENER(open64, (text path, int flags, ...), path)
OPENER(openat, (int dir, text path, int flags, ...), dir, path)

/* Return how many of `size` bytes to transfer, or -1. Only files and sockets
 * fail, because an eventfd or a pipe doesn't in real life. */
static ssize_t
allowed(int fd, enum kind on_file, enum kind on_socket, size_t size)
{
    struct stat about;

    if ((!fault_watches(on_file) && !fault_watches(on_socket)) ||
        fstat(fd, &about) != 0 ||
        !((S_ISREG(about.st_mode) && fault_strikes(on_file)) ||
          (S_ISSOCK(about.st_mode) && fault_strikes(on_socket)))) {
        return (ssize_t)size;
    }
    if (!fault_is_short()) {
        return -1;
    }
    /* A file with O_DIRECT takes only whole blocks. */
    if (fcntl(fd, F_GETFL) & O_DIRECT) {
        return (ssize_t)(size >= 8192 ? size / 8192 * 4096 : size);
    }
    return (ssize_t)((size + 1) / 2);
}

#define MOVE(name, params, args, on_file, on_socket)                           \
    EXPORTED ssize_t name params                                               \
    {                                                                          \
        ssize_t left = allowed(fd, on_file, on_socket, n);                     \
        n = (size_t)left;                                                      \
        NEXT(name) return left < 0 ? -1 : next args;                           \
    }
MOVE(write, (int fd, const void *p, size_t n), (fd, p, n), FILE_WRITE, SEND)
MOVE(pwrite, (int fd, const void *p, size_t n, off_t o), (fd, p, n, o),
     FILE_WRITE, SEND)
MOVE(send, (int fd, const void *p, size_t n, int f), (fd, p, n, f), FILE_WRITE,
     SEND)
MOVE(read, (int fd, void *p, size_t n), (fd, p, n), FILE_READ, RECV)
MOVE(pread, (int fd, void *p, size_t n, off_t o), (fd, p, n, o), FILE_READ,
     RECV)
MOVE(recv, (int fd, void *p, size_t n, int f), (fd, p, n, f), FILE_READ, RECV)

/* A short transfer of several parts is half of the first part. */
#define MOVE_PARTS(name, params, args, parts, on_file, on_socket, cut)         \
    EXPORTED ssize_t name params                                               \
    {                                                                          \
        struct iovec first = (parts)[0];                                       \
        ssize_t left = allowed(fd, on_file, on_socket, first.iov_len);         \
        NEXT(name)                                                             \
        if (left >= 0 && (size_t)left < first.iov_len) {                       \
            first.iov_len = (size_t)left;                                      \
            return cut;                                                        \
        }                                                                      \
        return left < 0 ? -1 : next args;                                      \
    }
#define ONE_PART (&(struct msghdr){.msg_iov = &first, .msg_iovlen = 1})
MOVE_PARTS(writev, (int fd, const struct iovec *v, int n), (fd, v, n), v,
           FILE_WRITE, SEND, next(fd, &first, 1))
MOVE_PARTS(pwritev, (int fd, const struct iovec *v, int n, off_t o),
           (fd, v, n, o), v, FILE_WRITE, SEND, next(fd, &first, 1, o))
MOVE_PARTS(readv, (int fd, const struct iovec *v, int n), (fd, v, n), v,
           FILE_READ, RECV, next(fd, &first, 1))
MOVE_PARTS(sendmsg, (int fd, const struct msghdr *m, int f), (fd, m, f),
           m->msg_iov, FILE_WRITE, SEND, next(fd, ONE_PART, f))
MOVE_PARTS(recvmsg, (int fd, struct msghdr *m, int f), (fd, m, f), m->msg_iov,
           FILE_READ, RECV, next(fd, ONE_PART, f))
