#include "net/descriptor.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

int
rpcrt__descriptor_number(const char *text)
{
    size_t digits = strspn(text, "0123456789");
    int number = 0;

    if (digits == 0 || text[digits] != '\0') {
        return -1;
    }
    for (size_t i = 0; i < digits; i++) {
        if (number > (INT_MAX - 9) / 10) {
            return -1;
        }
        number = number * 10 + (text[i] - '0');
    }
    return number;
}

/* Return the reason why `fd` can't serve as a listener. If it can, return NULL
 * and set `*ret_bound`. */
static const char *
find_fault(int fd, struct sockaddr_storage *ret_bound)
{
    socklen_t size = sizeof *ret_bound;
    socklen_t int_size = sizeof(int);
    int type = 0;
    int listens = 0;

    if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &int_size) != 0) {
        return errno == EBADF ? "no such descriptor is open"
                              : "is not a socket";
    }
    if (type != SOCK_STREAM) {
        return "is a socket, but not of streams";
    }
    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &int_size) != 0 ||
        listens == 0) {
        return "is a socket that does not listen";
    }
    memset(ret_bound, 0, sizeof *ret_bound);
    return getsockname(fd, (struct sockaddr *)ret_bound, &size) == 0
               ? NULL
               : "has no address";
}

enum rpcrt_code
rpcrt__descriptor_copy(const char *address, int fd,
                       struct rpcrt__error *ret_error, int *ret_fd,
                       struct sockaddr_storage *ret_bound)
{
    struct sockaddr_storage bound;
    const char *fault = find_fault(fd, &bound);
    int copy = fault == NULL ? fcntl(fd, F_DUPFD_CLOEXEC, 3) : -1;

    if (copy < 0) {
        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE, "listen %s: %s", address,
            fault != NULL ? fault : "too many open files (ulimit -n)");
    }
    *ret_bound = bound;
    *ret_fd = copy;
    return RPCRT_OK;
}

const char *
rpcrt__descriptor_check_connected(int fd)
{
    struct sockaddr_storage peer;
    socklen_t peer_size = sizeof peer;
    int type = 0;
    socklen_t size = sizeof type;

    if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 ||
        type != SOCK_STREAM) {
        return "is not a stream socket";
    }
    return getpeername(fd, (struct sockaddr *)&peer, &peer_size) == 0
               ? NULL
               : "is not connected";
}

bool
rpcrt__descriptor_is_unix(int fd)
{
    struct sockaddr_storage own = {.ss_family = AF_UNSPEC};
    socklen_t size = sizeof own;

    return getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
           own.ss_family == AF_UNIX;
}

/* Set one of TCP's keepalive times, for which Linux takes 1 to 32,767 seconds. */
static void
set_seconds(int fd, int name, uint32_t ms)
{
    int seconds = ms / 1000 < INT16_MAX ? (int)(ms / 1000) + 1 : INT16_MAX;

    (void)setsockopt(fd, IPPROTO_TCP, name, &seconds, sizeof seconds);
}

void
rpcrt__descriptor_keep_alive(int fd, uint32_t idle_ms, uint32_t timeout_ms)
{
    const unsigned n_probes = 4;
    const int on = 1;

    set_seconds(fd, TCP_KEEPIDLE, idle_ms);
    set_seconds(fd, TCP_KEEPINTVL, timeout_ms / n_probes);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &n_probes, sizeof n_probes);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

bool
rpcrt__descriptor_tcp(const struct sockaddr_storage *bound, const char *scheme,
                      char ret_address[RPCRT_ADDRESS_SIZE])
{
    const struct sockaddr_in *v4 = (const void *)bound;
    const struct sockaddr_in6 *v6 = (const void *)bound;
    bool is_v6 = bound->ss_family == AF_INET6;
    char host[INET6_ADDRSTRLEN];

    if (inet_ntop(bound->ss_family,
                  is_v6 ? (const void *)&v6->sin6_addr
                        : (const void *)&v4->sin_addr,
                  host, sizeof host) == NULL) {
        return false; /* neither IPv4 nor IPv6 */
    }
    (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE,
                   is_v6 ? "%s[%s]:%u" : "%s%s:%u", scheme, host,
                   ntohs(is_v6 ? v6->sin6_port : v4->sin_port));
    return true;
}

bool
rpcrt__descriptor_unix(const struct sockaddr_storage *bound, bool http,
                       char ret_address[RPCRT_ADDRESS_SIZE])
{
    const struct sockaddr_un *un = (const void *)bound;
    bool abstract = un->sun_path[0] == '\0';
    const char *scheme = abstract ? "abstract://" : "ipc://";

    if (bound->ss_family != AF_UNIX) {
        return false;
    }
    if (http) {
        scheme = abstract                 ? "unix-abstract:"
                 : un->sun_path[0] == '/' ? "unix://"
                                          : "unix:";
    }
    (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE, "%s%.*s", scheme,
                   (int)sizeof un->sun_path - abstract,
                   un->sun_path + abstract);
    return true;
}
