#include "rpcproxy/socket.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* -- addresses ------------------------------------------------------------- */

#define SCHEME "tcp://"
#define HOST_SIZE 256u
#define BACKLOG 128
/* The size of the socket receive buffer. It is small, so that the kernel
 * doesn't hide backpressure by buffering data for a slow peer. */
#define RECEIVE_SIZE 65536

/* Split tcp://HOST:PORT or tcp://[HOST]:PORT into host and port. Returns false
 * if the address is malformed. */
static bool
address_split(const char *address, char ret_host[HOST_SIZE],
              const char **ret_port)
{
    const char *host = address + strlen(SCHEME);
    const char *colon = strrchr(address, ':');
    size_t size;

    if (strncmp(address, SCHEME, strlen(SCHEME)) != 0 || colon <= host) {
        return false;
    }
    size = (size_t)(colon - host);
    if (host[0] == '[' && host[size - 1] == ']') {
        host++;
        size -= 2;
    }
    if (size == 0 || size >= HOST_SIZE || colon[1] == '\0') {
        return false;
    }
    memcpy(ret_host, host, size);
    ret_host[size] = '\0';
    *ret_port = colon + 1;
    return true;
}

/* Set `ret_target` to the Unix socket at `path`. Returns INVALID_ARGUMENT if
 * the path is empty or too long. */
static enum rpcrt_code
path_find(const char *path, struct proxy_error *ret_error,
          struct proxy_target *ret_target)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (path[0] == '\0' || strlen(path) >= sizeof(address.sun_path)) {
        return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                               "%s: expected the path of a socket", path);
    }
    memcpy(address.sun_path, path, strlen(path));
    memcpy(ret_target->addresses, &address, sizeof(address));
    ret_target->sizes[0] = sizeof(address);
    return RPCRT_OK;
}

enum rpcrt_code
proxy_target_find(const char *address, int flags, struct proxy_error *ret_error,
                  struct proxy_target *ret_target)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_NUMERICSERV | flags};
    struct addrinfo *found = NULL;
    const struct addrinfo *at;
    char host[HOST_SIZE];
    const char *port;
    int rc;

    memset(ret_target, 0, sizeof(*ret_target));
    if (strncmp(address, PROXY_IPC, strlen(PROXY_IPC)) == 0) {
        return path_find(address + strlen(PROXY_IPC), ret_error, ret_target);
    }
    if (!address_split(address, host, &port)) {
        return proxy_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                               "%s: expected tcp://HOST:PORT or ipc://PATH",
                               address);
    }
    rc = getaddrinfo(host, port, &hints, &found);
    if (rc != 0) {
        return proxy_error_set(ret_error, RPCRT_UNAVAILABLE, "%s: %s", address,
                               gai_strerror(rc));
    }
    for (at = found; at != NULL; at = at->ai_next) {
        unsigned i = at->ai_family == found->ai_family ? 0 : 1;

        if (ret_target->sizes[i] == 0) {
            memcpy(&ret_target->addresses[i], at->ai_addr, at->ai_addrlen);
            ret_target->sizes[i] = at->ai_addrlen;
        }
    }
    freeaddrinfo(found);
    return RPCRT_OK;
}

/* Format the actual address of a socket that was told to listen on `requested`.
 * Returns false on failure. */
static bool
address_print(int fd, const char *requested, char *text, size_t size)
{
    struct sockaddr_storage own;
    socklen_t own_size = sizeof(own);
    char host[HOST_SIZE];
    char port[16];
    bool v6;

    if (strncmp(requested, PROXY_IPC, strlen(PROXY_IPC)) == 0) {
        return snprintf(text, size, "%s", requested) < (int)size;
    }
    if (getsockname(fd, (struct sockaddr *)&own, &own_size) != 0 ||
        getnameinfo((struct sockaddr *)&own, own_size, host, sizeof(host), port,
                    sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
        return false;
    }
    v6 = own.ss_family == AF_INET6;
    return snprintf(text, size, SCHEME "%s%s%s:%s", v6 ? "[" : "", host,
                    v6 ? "]" : "", port) < (int)size;
}

/* -- sockets --------------------------------------------------------------- */

/* Make a socket non-blocking and close-on-exec, limit its receive buffer, and
 * disable Nagle's algorithm. */
static void
socket_prepare(int fd)
{
    int on = 1;
    int size = RECEIVE_SIZE;

    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

int
proxy_socket_connect(const struct proxy_target *target)
{
    unsigned i;

    for (i = 0; i < 2 && target->sizes[i] > 0; i++) {
        const struct sockaddr *address = (const void *)&target->addresses[i];
        int fd = socket(address->sa_family, SOCK_STREAM, 0);
        int error = 0;
        socklen_t size = sizeof(error);

        if (fd < 0) {
            continue;
        }
        socket_prepare(fd);
        if (connect(fd, address, target->sizes[i]) != 0 &&
            errno != EINPROGRESS) {
            error = errno;
        } else {
            (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
        }
        if (error == 0) {
            return fd;
        }
        (void)close(fd);
        errno = error;
    }
    return -1;
}

/* Remove a stale Unix socket file, which a killed program may have left. The
 * file is kept if a process still listens on it. */
static void
path_clear(const struct proxy_target *own)
{
    const struct sockaddr_un *address = (const void *)own->addresses;
    struct stat status;
    int fd;

    if (address->sun_family != AF_UNIX ||
        stat(address->sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) {
        return;
    }
    fd = proxy_socket_connect(own);
    if (fd >= 0) {
        (void)close(fd);
    } else if (errno == ECONNREFUSED) {
        (void)unlink(address->sun_path);
    }
}

enum rpcrt_code
proxy_socket_listen(const char *address, struct proxy_error *ret_error,
                    int *ret_fd, char *ret_address, size_t size)
{
    struct proxy_target own;
    enum rpcrt_code code =
        proxy_target_find(address, AI_PASSIVE, ret_error, &own);
    int on = 1;
    int fd;

    if (code != RPCRT_OK) {
        return code;
    }
    fd = socket(own.addresses[0].ss_family, SOCK_STREAM, 0);
    if (fd < 0) {
        return proxy_error_set(ret_error, RPCRT_UNAVAILABLE,
                               "can't listen on %s: %s", address,
                               strerror(errno));
    }
    socket_prepare(fd);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    path_clear(&own);
    if (bind(fd, (struct sockaddr *)own.addresses, own.sizes[0]) != 0 ||
        listen(fd, BACKLOG) != 0 ||
        !address_print(fd, address, ret_address, size)) {
        code =
            proxy_error_set(ret_error, RPCRT_UNAVAILABLE,
                            "can't listen on %s: %s", address, strerror(errno));
        (void)close(fd);
        return code;
    }
    *ret_fd = fd;
    return RPCRT_OK;
}

int
proxy_socket_accept(int listen_fd)
{
    int fd = accept(listen_fd, NULL, NULL);

    if (fd >= 0) {
        socket_prepare(fd);
    }
    return fd;
}
