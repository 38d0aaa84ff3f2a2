/*
 * Polling: the thread that waits for a link's only call does the loop's work.
 *
 * That thread sends the request and reads the response itself, which saves a
 * thread switch. Meanwhile, and for a while afterwards, the loop watches the
 * socket only for a hang-up, because each response would otherwise wake the
 * loop too.
 */
#include "http/client/http_link.h"

#include "core/clock.h"
#include <errno.h>
#include <poll.h>
#include <unistd.h>

/* How long the loop leaves the socket to callers that poll. */
#define POLLED_MS 100u

/* Run the queued commands and send the output. Returns true if all of it was
 * sent and the connection is still up. Otherwise the loop sends the rest, or
 * closes the failed connection, since closing runs the callbacks of other
 * calls. */
static bool
push(struct http_link *link)
{
    struct http_conn *conn = link->conn;
    bool more;
    bool ok = conn->ops->write(conn, &more);

    more = more || http_buffer_size(&conn->out) >= HTTP_OUT_SIZE;
    if (ok && !http_conn_flush(conn)) {
        ok = http_h2_receive_rest(conn);
    }
    if (!ok) {
        http_loop_close_conn(link->loops, link->peer);
    } else if (link->hung_up || more || http_buffer_size(&conn->out) > 0) {
        http_loop_requeue(conn);
        ok = false;
    }
    return ok;
}

/* Stop the loop from reading the socket for POLLED_MS, if the link has exactly
 * one call. Otherwise leave the work to the loop. */
static void
claim_socket(struct http_link *link)
{
    if (link->n_calls != 1) {
        http_loop_requeue(link->conn);
        return;
    }
    link->polled_until_ns = rpcrt__now_ns() + POLLED_MS * RPCRT__MS;
    http_loop_tick_by(link->conn->loop, link->polled_until_ns);
    /* The loop still watches for a hang-up, so that the next call isn't sent to
     * a server that has closed. */
    http_conn_want(link->conn, EPOLLRDHUP);
}

/* Wait until the socket is readable. Returns false if http_link_wake() was
 * called. */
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
    struct http_conn *conn = http_loop_enter(link->loops, link->peer);
    bool polls = false;
    int fd = -1;

    if (conn != NULL) {
        if (link->h2 && http_link_has_commands(link) && push(link)) {
            claim_socket(link);
        }
        fd = link->polled_until_ns != 0 && link->n_calls == 1 ? conn->fd : -1;
        http_loop_leave(conn->loop);
    }
    conn = fd >= 0 && await(link, fd) ? http_loop_enter(link->loops, link->peer)
                                      : NULL;
    if (conn != NULL) {
        if (http_h2_receive(conn)) {
            polls = push(link);
        } else {
            http_loop_close_conn(link->loops, link->peer);
        }
        http_loop_leave(conn->loop);
    } else {
        http_loop_wake(link->loops, link->peer, RPCRT__WAKE_NO_FLAG);
    }
    return polls;
}

void
http_link_wake(void *arg)
{
    const struct http_link *link = arg;
    const uint64_t one = 1;

    if (write(link->wake_fd, &one, sizeof one) < 0) {
        return; /* the counter is full, so a wake-up is pending */
    }
}
