#include "net/sockets.h"

#include <errno.h>
#include <grp.h>
#include <netinet/in.h>
#include <pwd.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <unistd.h>

#define STREAM (SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK)
#define MODE_MAX 0777u
/* buffer for a passwd or group entry; fits a large group */
#define ENTRY_SIZE 16384u

/* Close a socket after a failed step, keeping that step's errno. Returns -1. */
static int
abandon(int fd)
{
    int error = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
    return -1;
}

int
rpcrt__tcp_listen(const struct addrinfo *info, bool v6_only)
{
    const int on = 1;
    int fd = socket(info->ai_family, STREAM, 0);

    if (fd < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (v6_only &&
         setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) != 0) ||
        bind(fd, info->ai_addr, info->ai_addrlen) != 0 ||
        listen(fd, SOMAXCONN) != 0) {
        return abandon(fd);
    }
    return fd;
}

bool
rpcrt__socket_prepare(const struct rpcrt__dial_options *options, int fd,
                      const struct sockaddr *peer, size_t peer_size,
                      struct rpcrt__error *ret_why)
{
    char scratch[RPCRT__ERRNO_SIZE];

    errno = 0;
    if (options == NULL || options->prepare == NULL ||
        options->prepare(options->prepare_arg, fd, peer, peer_size) == 0) {
        return true;
    }
    (void)rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                           "prepare_socket failed%s%s", errno != 0 ? ": " : "",
                           errno != 0 ? rpcrt__errno_text(errno, scratch) : "");
    errno = ECANCELED;
    return false;
}

/* -- Unix sockets ---------------------------------------------------------- */

const char *
rpcrt__unix_check(const char *name, bool abstract)
{
    struct sockaddr_un address;

    if (name[0] == '\0') {
        return abstract ? "the name is missing" : "the path is missing";
    }
    if (strlen(name) >= sizeof address.sun_path) {
        return abstract
                   ? "the name is longer than a socket's can be (107 bytes)"
                   : "the path is longer than a socket's can be (107 "
                     "bytes); use a shorter or a relative one";
    }
    return NULL;
}

/* Fill in the address, and return a new socket for it, or -1 with errno. An
 * abstract name isn't padded, as in gRPC, Go and systemd. */
static int
unix_socket(const char *name, bool abstract, struct sockaddr_un *ret_address,
            socklen_t *ret_size)
{
    size_t length = strlen(name);

    *ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
    *ret_size =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length + 1);
    if (length >= sizeof ret_address->sun_path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    memcpy(ret_address->sun_path + (abstract ? 1 : 0), name, length);
    return socket(AF_UNIX, STREAM, 0);
}

int
rpcrt__unix_connect_prepared(const char *name, bool abstract,
                             const struct rpcrt__dial_options *options,
                             struct rpcrt__error *ret_why)
{
    struct sockaddr_un address;
    const struct sockaddr *peer = (struct sockaddr *)&address;
    socklen_t size;
    int fd = unix_socket(name, abstract, &address, &size);

    return fd >= 0 && rpcrt__socket_prepare(options, fd, peer, size, ret_why) &&
                   connect(fd, peer, size) == 0
               ? fd
               : abandon(fd);
}

int
rpcrt__unix_connect(const char *name, bool abstract)
{
    return rpcrt__unix_connect_prepared(name, abstract, NULL, NULL);
}

bool
rpcrt__unix_explain_missing(const char *path, struct rpcrt__error *ret_why)
{
    if (access(path, F_OK) == 0 || errno != ENOENT) {
        return false;
    }
    (void)rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                           "no such file; does the server run%s?",
                           path[0] != '/' ? ", and in this folder" : "");
    return true;
}

/* Remove a socket file that nobody listens on. Returns false, with errno set, if this
 * user may not connect to it or remove it. */
static bool
remove_if_stale(const char *path)
{
    int fd = rpcrt__unix_connect(path, false);

    if (fd >= 0) {
        (void)close(fd);
    }
    return fd >= 0 || (errno == ECONNREFUSED && unlink(path) == 0) ||
           (errno != EACCES && errno != EPERM);
}

int
rpcrt__unix_listen(const char *name, bool abstract, mode_t mode)
{
    struct sockaddr_un address;
    socklen_t size;
    int fd = unix_socket(name, abstract, &address, &size);
    bool bound;
    int error;

    if (fd < 0) {
        return -1;
    }
    /* bind() creates the file with the socket's mode, less the umask. chmod() alone comes too late:
     * a connect() may pass the permission check before it, and finish after listen(). */
    if (!abstract && mode != 0) {
        (void)fchmod(fd, mode);
    }
    bound = bind(fd, (struct sockaddr *)&address, size) == 0;
    if (!bound && !abstract && errno == EADDRINUSE) {
        bound = remove_if_stale(name) &&
                bind(fd, (struct sockaddr *)&address, size) == 0;
    }
    if (bound && (abstract || mode == 0 || chmod(name, mode) == 0) &&
        listen(fd, SOMAXCONN) == 0) {
        return fd;
    }
    error = errno;
    if (bound && !abstract) {
        (void)unlink(name);
    }
    errno = error;
    return abandon(fd);
}

/* -- socket files ---------------------------------------------------------- */

enum rpcrt_code
rpcrt__socket_path_check(const char *path, const char *address,
                         struct rpcrt__error *ret_error)
{
    struct stat file;

    if (lstat(path, &file) == 0 && !S_ISSOCK(file.st_mode)) {
        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE,
            "listen %s: that file exists, and is not a socket", address);
    }
    return RPCRT_OK;
}

void
rpcrt__socket_path_note(const char *path, struct rpcrt__socket_path *ret_file)
{
    struct stat file;

    if (lstat(path, &file) == 0) {
        *ret_file = (struct rpcrt__socket_path){realpath(path, NULL),
                                                file.st_dev, file.st_ino};
    }
}

void
rpcrt__socket_path_remove(struct rpcrt__socket_path *file)
{
    struct stat now;

    if (file->path != NULL && lstat(file->path, &now) == 0 &&
        now.st_dev == file->device && now.st_ino == file->inode) {
        (void)unlink(file->path);
    }
    free(file->path);
    file->path = NULL;
}

/* Parse a numeric user or group id. Returns false if the text isn't one;
 * (id_t)-1 isn't valid. */
static bool
read_id(const char *text, id_t *ret_id)
{
    size_t digits = strspn(text, "0123456789");
    unsigned long long id = digits > 0 ? strtoull(text, NULL, 10) : 0;

    if (digits == 0 || digits > 10 || text[digits] != '\0' || id >= (id_t)-1) {
        return false;
    }
    *ret_id = (id_t)id;
    return true;
}

static bool
find_user(const char *name, id_t *ret_id)
{
    struct passwd entry;
    struct passwd *found = NULL;
    char text[ENTRY_SIZE];

    if (getpwnam_r(name, &entry, text, sizeof text, &found) != 0 ||
        found == NULL) {
        return read_id(name, ret_id);
    }
    *ret_id = found->pw_uid;
    return true;
}

static bool
find_group(const char *name, id_t *ret_id)
{
    struct group entry;
    struct group *found = NULL;
    char text[ENTRY_SIZE];

    if (getgrnam_r(name, &entry, text, sizeof text, &found) != 0 ||
        found == NULL) {
        return read_id(name, ret_id);
    }
    *ret_id = found->gr_gid;
    return true;
}

enum rpcrt_code
rpcrt__socket_access_find(unsigned mode, const char *owner, const char *group,
                          struct rpcrt__error *ret_error,
                          struct rpcrt__socket_access *ret_access)
{
    id_t uid = (id_t)-1;
    id_t gid = (id_t)-1;

    if (mode == 0 || mode > MODE_MAX) {
        return rpcrt__error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "socket file: mode 0%o is not between 01 and 0777", mode);
    }
    if (owner != NULL && !find_user(owner, &uid)) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "socket file: no user '%s'", owner);
    }
    if (group != NULL && !find_group(group, &gid)) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "socket file: no group '%s'", group);
    }
    *ret_access = (struct rpcrt__socket_access){
        .mode = (mode_t)mode, .uid = uid, .gid = gid};
    return RPCRT_OK;
}

/* Set the owner last: a process that has given the file away may not change its
 * mode. */
int
rpcrt__socket_access_apply(const struct rpcrt__socket_access *access,
                           const char *path)
{
    if ((access->gid != (gid_t)-1 &&
         lchown(path, (uid_t)-1, access->gid) != 0) ||
        chmod(path, access->mode) != 0 ||
        (access->uid != (uid_t)-1 &&
         lchown(path, access->uid, (gid_t)-1) != 0)) {
        return errno;
    }
    return 0;
}
