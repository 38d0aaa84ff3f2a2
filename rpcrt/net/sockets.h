/*
 * Opens listening sockets and connects to Unix sockets, for both transports.
 * All sockets are non-blocking and closed on exec.
 */
#ifndef RPCRT_NET_SOCKETS_H
#define RPCRT_NET_SOCKETS_H

#include "core/error.h"
#include "net/dial.h"
#include <netdb.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <sys/un.h>

/* Listen on the first address in `info`. With `v6_only`, "[::]" leaves IPv4 to
 * another socket. Returns the socket, or -1 with errno. */
int rpcrt__tcp_listen(const struct addrinfo *info, bool v6_only);

/* Pass a new socket to the program's callback, if `options` isn't NULL and has
 * one. If that fails, explain it in `ret_why`, set errno to ECANCELED and return
 * false. */
bool rpcrt__socket_prepare(const struct rpcrt__dial_options *options, int fd,
                           const struct sockaddr *peer, size_t peer_size,
                           struct rpcrt__error *ret_why);

/* -- Unix sockets ---------------------------------------------------------- */

/* Return what is wrong with a socket's path or abstract name, or NULL. */
const char *rpcrt__unix_check(const char *name, bool abstract);

/* Connect without blocking. Returns the socket, or -1 with errno; EAGAIN means
 * that the server's backlog is full. */
int rpcrt__unix_connect(const char *name, bool abstract);

/* Connect likewise, after rpcrt__socket_prepare(). */
int rpcrt__unix_connect_prepared(const char *name, bool abstract,
                                 const struct rpcrt__dial_options *options,
                                 struct rpcrt__error *ret_why);

/* If the socket file `path` doesn't exist, explain that in `ret_why` and return
 * true. Use this after a failed connect. */
bool rpcrt__unix_explain_missing(const char *path,
                                 struct rpcrt__error *ret_why);

/* Listen on a Unix socket, replacing a stale socket file that a dead server has
 * left. The file gets `mode` before any client can connect; 0 leaves the mode
 * to the umask. Returns the socket, or -1 with errno. */
int rpcrt__unix_listen(const char *name, bool abstract, mode_t mode);

/* -- socket files ---------------------------------------------------------- */

/* Return UNAVAILABLE if `path` exists and isn't a socket. Call this before
 * listening, because connect() can't distinguish such a file from a stale
 * socket. */
enum rpcrt_code rpcrt__socket_path_check(const char *path, const char *address,
                                         struct rpcrt__error *ret_error);

/* Identifies a socket file, even after the process has changed directory. */
struct rpcrt__socket_path {
    char *path; /* absolute path; NULL if there is no file */
    dev_t device;
    ino_t inode;
};

/* Record the identity of a socket file that was just created. If out of memory,
 * the file will never be removed. */
void rpcrt__socket_path_note(const char *path,
                             struct rpcrt__socket_path *ret_file);

/* Remove the file, unless another server has replaced it. Call this before
 * closing the socket, which keeps the inode number from being reused. */
void rpcrt__socket_path_remove(struct rpcrt__socket_path *file);

/* The permissions of a socket file. */
struct rpcrt__socket_access {
    mode_t mode;
    uid_t uid; /* (uid_t)-1: unchanged */
    gid_t gid; /* (gid_t)-1: unchanged */
};

/* Check the mode, and look up the owner and group by name or number. Either may
 * be NULL. Returns INVALID_ARGUMENT with a message that names the bad value. */
enum rpcrt_code
rpcrt__socket_access_find(unsigned mode, const char *owner, const char *group,
                          struct rpcrt__error *ret_error,
                          struct rpcrt__socket_access *ret_access);

/* Return the mode to listen with until rpcrt__socket_access_apply() has run.
 * It admits only the owner, and is never 0, which would mean the umask. */
static inline mode_t
rpcrt__socket_access_first_mode(const struct rpcrt__socket_access *access)
{
    return (access->mode & S_IRWXU) | S_IRUSR;
}

/* Set the file's group, mode and owner. Returns an errno, or 0. */
int rpcrt__socket_access_apply(const struct rpcrt__socket_access *access,
                               const char *path);

#endif
