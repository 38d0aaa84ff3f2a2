#define _GNU_SOURCE /* for POLLRDHUP */
#include "net/dial.h"

#include "core/clock.h"
#include "net/descriptor.h"
#include "net/race.h"
#include "text/phrases.h"
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

/* The most closed sockets that one dial skips: a listener's longest backlog, by default. */
#define SKIPS_MAX 4096u
/* A new socketpair() or tunnel is closed at once if its server is down, so back off sooner. */
#define NEW_SKIPS_MAX 8u

/* Return true for a TCP socket that was connected before `time_ns`, and has got no data since. */
static bool
is_older(int fd, uint64_t time_ns)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_last_data_recv * RPCRT__MS > rpcrt__now_ns() - time_ns;
}

/* Return the program's next socket, or -1 with errno set. Skip those that the peer has
 * closed, which a device leaves in the program's backlog each time it dials again. */
static int
next_socket(const char *host, const char *port, int stop,
            const struct rpcrt__dial_options *options)
{
    uint64_t began_ns = rpcrt__now_ns();
    unsigned n_new = 0;
    ino_t skipped = 0;
    struct stat file;

    for (unsigned i = 0;; i++) {
        struct pollfd fds[] = {{.events = POLLRDHUP},
                               {.fd = stop, .events = POLLIN}};

        errno = 0;
        fds[0].fd = options->connect(options->connect_arg, host, port, stop);
        if (fds[0].fd < 0 || i >= SKIPS_MAX || poll(fds, 2, 0) != 1 ||
            (fds[0].revents & POLLRDHUP) == 0 ||
            (!is_older(fds[0].fd, began_ns) && ++n_new > NEW_SKIPS_MAX)) {
            return fds[0].fd;
        }
        /* Stop if the program returns duplicates of one socket. */
        if (fstat(fds[0].fd, &file) != 0 || file.st_ino == skipped) {
            return fds[0].fd;
        }
        skipped = file.st_ino;
        (void)close(fds[0].fd);
    }
}

static enum rpcrt_code
ask_program(const char *host, const char *port, int stop,
            const struct rpcrt__dial_options *options,
            struct rpcrt__error *ret_why, int *ret_fd)
{
    char scratch[RPCRT__ERRNO_SIZE];
    const char *why;
    int fd = next_socket(host, port, stop, options);

    if (fd < 0) {
        int error = errno;

        return rpcrt__error_set(
            ret_why, RPCRT_UNAVAILABLE, "connect_socket failed%s%s",
            error != 0 ? ": " : "",
            error != 0 ? rpcrt__errno_text(error, scratch) : "");
    }
    why = rpcrt__descriptor_check_connected(fd);
    if (why != NULL) {
        (void)close(fd);
        return rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                                "the descriptor from connect_socket %s", why);
    }
    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    ret_why->code = RPCRT_OK;
    *ret_fd = fd;
    return RPCRT_OK;
}

/* Connect to the first hop, which is the server or its proxy. */
static enum rpcrt_code
open_hop(const char *host, const char *port, int stop,
         const struct rpcrt__dial_options *options,
         struct rpcrt__error *ret_why, int *ret_fd)
{
    return (options->connect != NULL ? ask_program : rpcrt__race)(
        host, port, stop, options, ret_why, ret_fd);
}

enum rpcrt_code
rpcrt__dial(const char *host, const char *port, int stop,
            const struct rpcrt__dial_options *options,
            struct rpcrt__error *ret_why, int *ret_fd)
{
    const struct rpcrt__http_proxy *proxy = options->proxy;
    struct rpcrt__error why;
    int fd = -1;

    if (options->loopback_only &&
        rpcrt__dial_is_indirect(options, host, port)) {
        return rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE,
                                RPCRT__SAYS_PLAINTEXT_INDIRECT);
    }
    if (!rpcrt__http_proxy_applies(proxy, host, port)) {
        enum rpcrt_code code =
            open_hop(host, port, stop, options, ret_why, ret_fd);

        if (code == RPCRT_OK && options->is_supplied_unix != NULL) {
            atomic_store(options->is_supplied_unix,
                         rpcrt__descriptor_is_unix(*ret_fd));
        }
        return code;
    }
    if (proxy->fault != NULL) {
        return rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE, "https_proxy: %s",
                                proxy->fault);
    }
    if (open_hop(proxy->host, proxy->port, stop, options, &why, &fd) ==
        RPCRT_OK) {
        if (rpcrt__http_proxy_tunnel(proxy, fd, host, port, stop, &why) ==
            RPCRT_OK) {
            ret_why->code = RPCRT_OK;
            *ret_fd = fd;
            return RPCRT_OK;
        }
        (void)close(fd);
    }
    return rpcrt__error_set(ret_why, why.code, "proxy %s: %s", proxy->name,
                            why.text);
}
