/*
 * A thread that waits for the only call of a link sends the request and reads
 * the response itself, without a change of threads. Meanwhile, and for a while
 * afterwards, the loop watches the socket for its end alone, as each response
 * would wake it, too.
 */
#include "transport/http/client/http_link.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

/* Wait for bytes, or for http_link_wake(). */
static bool
await(const struct http_link *link, int fd)
{
    struct pollfd files[] = {{.fd = fd, .events = POLLIN},
                             {.fd = link->wake_fd, .events = POLLIN}};
    uint64_t count;

    while (poll(files, 2, -1) < 0 && errno == EINTR) {
    }
    return files[1].revents == 0 ||
           read(link->wake_fd, &count, sizeof count) < 0;
}

bool
http_link_poll(void *arg)
{
    struct http_link *link = arg;
    struct http_conn *conn = http_loop_enter(link->port, link->peer);
    bool polls = false;
    int fd = -1;

    if (conn != NULL) {
        if (link->h2 && http_link_waits(link)) {
            http_conn_push(conn);
        }
        fd = conn->polled_ns != 0 && link->n_calls == 1 ? conn->fd : -1;
        http_loop_leave(conn->loop);
    }
    conn = fd >= 0 && await(link, fd) ? http_loop_enter(link->port, link->peer)
                                      : NULL;
    if (conn != NULL) {
        polls = http_conn_pull(conn);
        http_loop_leave(conn->loop);
    } else {
        http_loop_wake(link->port, link->peer, 0);
    }
    return polls;
}

void
http_link_wake(void *arg)
{
    const struct http_link *link = arg;
    const uint64_t one = 1;

    if (write(link->wake_fd, &one, sizeof one) < 0) {
        return; /* it is awake: the count is at its end */
    }
}
