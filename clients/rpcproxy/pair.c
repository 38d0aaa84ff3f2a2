/*
 * Data for a side whose socket has closed is discarded as if it had been
 * written. The other side notices the loss only when the close is forwarded.
 */
#include "rpcproxy/pair.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define READ_SIZE (64u << 10)
/* The most writes for one flow in a round, so that other flows aren't
 * starved. */
#define WRITES_MAX 64u
/* The types of TLS records that set up a connection. */
#define TLS_CHANGE_CIPHER_SPEC 20u
#define TLS_HANDSHAKE 22u
#define POLL_ERRORS (POLLERR | POLLHUP | POLLNVAL)

void
proxy_pair_init(struct proxy_pair *pair, const struct proxy_plan *plan,
                Proxy__V1__WayStats *counts, uint64_t seed, uint64_t number,
                int client_fd, int server_fd)
{
    struct proxy_position position = {.seed = seed, .connection = number};
    unsigned direction;

    *pair = (struct proxy_pair){.plan = plan, .connecting = true};
    pair->sides[PROXY_UP].fd = client_fd;
    pair->sides[PROXY_DOWN].fd = server_fd;
    for (direction = 0; direction < PROXY_DIRECTIONS; direction++) {
        position.direction = (enum proxy_direction)direction;
        proxy_flow_init(&pair->flows[direction], &position,
                        &plan->faults[direction], &counts[direction]);
    }
}

static void
side_close(struct proxy_side *side, bool reset)
{
    struct linger linger = {.l_onoff = 1, .l_linger = 0};

    if (side->fd < 0) {
        return;
    }
    if (reset) {
        (void)setsockopt(side->fd, SOL_SOCKET, SO_LINGER, &linger,
                         sizeof(linger));
    }
    (void)close(side->fd);
    side->fd = -1;
}

void
proxy_pair_fini(struct proxy_pair *pair, bool reset)
{
    unsigned direction;

    for (direction = 0; direction < PROXY_DIRECTIONS; direction++) {
        side_close(&pair->sides[direction], reset);
        proxy_flow_fini(&pair->flows[direction]);
    }
}

/* -- polling --------------------------------------------------------------- */

static struct proxy_flow *
flow_to(struct proxy_pair *pair, unsigned side)
{
    return &pair->flows[1 - side];
}

short
proxy_pair_events(const struct proxy_pair *pair, enum proxy_direction side,
                  int64_t now_ns)
{
    const struct proxy_flow *to = &pair->flows[1 - side];
    short events = 0;

    if (pair->sides[side].fd < 0) {
        return 0;
    }
    if (pair->connecting) {
        return side == PROXY_DOWN ? POLLOUT : 0;
    }
    if (proxy_flow_accepts_input(&pair->flows[side])) {
        events |= POLLIN;
    }
    if (proxy_flow_due_ns(to) <= now_ns) {
        events |= POLLOUT;
    }
    return events;
}

int64_t
proxy_pair_due_ns(const struct proxy_pair *pair, int64_t now_ns)
{
    int64_t first_ns = PROXY_NEVER;
    unsigned direction;

    for (direction = 0; direction < PROXY_DIRECTIONS && !pair->connecting;
         direction++) {
        int64_t due_ns = proxy_flow_due_ns(&pair->flows[direction]);
        bool waits = due_ns <= now_ns && pair->sides[1 - direction].fd >= 0;

        if (!waits && due_ns < first_ns) {
            first_ns = due_ns;
        }
    }
    return first_ns;
}

/* -- reading and writing --------------------------------------------------- */

/* Close a side after a socket error, and end its flow. Returns false if out of
 * memory. */
static bool
side_lose(struct proxy_pair *pair, unsigned side, int64_t now_ns)
{
    side_close(&pair->sides[side], false);
    pair->sides[side].reset = true;
    return proxy_flow_end(&pair->flows[side], now_ns);
}

/* Follow the client's TLS records. Returns true once one of them is data. */
static bool
records_reach_data(struct proxy_handshake *shake, const uint8_t *data,
                   size_t size)
{
    const uint8_t *head = shake->head;

    for (size_t i = 0; i < size; i++) {
        if (shake->n_read < sizeof(shake->head)) {
            shake->head[shake->n_read] = data[i];
        }
        if (head[0] != TLS_HANDSHAKE && head[0] != TLS_CHANGE_CIPHER_SPEC) {
            return true;
        }
        if (++shake->n_read ==
            sizeof(shake->head) + (size_t)(head[3] << 8 | head[4])) {
            shake->n_read = 0;
        }
    }
    return false;
}

/* Note the bytes that `side` has sent. Returns true if they belong to the
 * handshake. */
static bool
handshake_take(struct proxy_handshake *shake, unsigned side,
               const uint8_t *data, size_t size)
{
    if (side == PROXY_DOWN) {
        if (shake->stage == PROXY_HANDSHAKE_GREETED) {
            shake->stage = PROXY_HANDSHAKE_ANSWERED;
        }
    } else if (shake->stage == PROXY_HANDSHAKE_ANSWERED) {
        shake->stage = PROXY_HANDSHAKE_OVER;
    } else if (shake->stage == PROXY_HANDSHAKE_TLS &&
               records_reach_data(shake, data, size)) {
        shake->stage = PROXY_HANDSHAKE_GREETED;
    }
    return shake->stage != PROXY_HANDSHAKE_OVER;
}

/* Read once from a side into its flow. Returns false if out of memory. */
static bool
side_read(struct proxy_pair *pair, unsigned side, int64_t now_ns)
{
    struct proxy_flow *flow = &pair->flows[side];
    uint8_t data[READ_SIZE];
    ssize_t n;

    if (pair->sides[side].fd < 0 || !proxy_flow_accepts_input(flow)) {
        return true;
    }
    n = recv(pair->sides[side].fd, data, sizeof(data), MSG_DONTWAIT);
    if (n > 0) {
        flow->spared =
            handshake_take(&pair->handshake, side, data, (size_t)n) &&
            pair->plan->spare_handshake;
        return proxy_flow_take(flow, now_ns, data, (size_t)n);
    }
    if (n == 0) {
        return proxy_flow_end(flow, now_ns);
    }
    return errno == EAGAIN || errno == EINTR || side_lose(pair, side, now_ns);
}

/* Write the data that is due to a side. Returns false if out of memory. */
static bool
side_write(struct proxy_pair *pair, unsigned side, int64_t now_ns)
{
    struct proxy_flow *flow = flow_to(pair, side);
    const uint8_t *data;
    size_t size;
    unsigned i;

    for (i = 0; i < WRITES_MAX && proxy_flow_next(flow, now_ns, &data, &size);
         i++) {
        ssize_t n = (ssize_t)size;

        if (pair->sides[side].fd >= 0) {
            n = send(pair->sides[side].fd, data, size,
                     MSG_NOSIGNAL | MSG_DONTWAIT);
        }
        if (n < 0) {
            return errno == EAGAIN || errno == EINTR ||
                   side_lose(pair, side, now_ns);
        }
        proxy_flow_written(flow, now_ns, (size_t)n);
    }
    return true;
}

/* Forward the end of a drained flow to the other side, unless the half-open or
 * blackhole fault prevents it. */
static void
end_pass(struct proxy_pair *pair, unsigned direction)
{
    struct proxy_side *side = &pair->sides[direction];

    if (side->passed || pair->plan->half_open ||
        pair->plan->faults[direction].blackhole != 0 ||
        !proxy_flow_done(&pair->flows[direction])) {
        return;
    }
    side->passed = true;
    if (!side->reset && pair->sides[1 - direction].fd >= 0) {
        (void)shutdown(pair->sides[1 - direction].fd, SHUT_WR);
    }
}

/* Return true if both sides have ended while a fault keeps their closes from
 * being forwarded, so that the pair can be dropped. */
static bool
is_abandoned(const struct proxy_pair *pair)
{
    const Proxy__V1__WayFaults *faults = pair->plan->faults;

    return pair->flows[PROXY_UP].ended && pair->flows[PROXY_DOWN].ended &&
           (pair->plan->half_open || faults[PROXY_UP].blackhole != 0 ||
            faults[PROXY_DOWN].blackhole != 0);
}

static enum proxy_pair_state
settle(struct proxy_pair *pair)
{
    unsigned direction;
    bool over = true;

    for (direction = 0; direction < PROXY_DIRECTIONS; direction++) {
        if (proxy_flow_limit_reached(&pair->flows[direction])) {
            return pair->plan->faults[direction].close_by_reset != 0
                       ? PROXY_PAIR_RESET
                       : PROXY_PAIR_OVER;
        }
        end_pass(pair, direction);
        if (pair->sides[direction].passed && pair->sides[direction].reset) {
            return PROXY_PAIR_RESET;
        }
        over = over && pair->sides[direction].passed;
    }
    return over || is_abandoned(pair) ? PROXY_PAIR_OVER : PROXY_PAIR_OPEN;
}

enum proxy_pair_state
proxy_pair_serve(struct proxy_pair *pair, int64_t now_ns,
                 const short events[PROXY_DIRECTIONS])
{
    unsigned side;

    if (pair->connecting) {
        int error = 0;
        socklen_t size = sizeof(error);

        if (events[PROXY_DOWN] == 0) {
            return PROXY_PAIR_OPEN;
        }
        if (getsockopt(pair->sides[PROXY_DOWN].fd, SOL_SOCKET, SO_ERROR, &error,
                       &size) != 0 ||
            error != 0) {
            return PROXY_PAIR_UNREACHABLE;
        }
        pair->connecting = false;
    }
    for (side = 0; side < PROXY_DIRECTIONS; side++) {
        if ((events[side] & (POLLIN | POLL_ERRORS)) != 0 &&
            !side_read(pair, side, now_ns)) {
            return PROXY_PAIR_RESET;
        }
    }
    for (side = 0; side < PROXY_DIRECTIONS; side++) {
        if (!side_write(pair, side, now_ns)) {
            return PROXY_PAIR_RESET;
        }
    }
    return settle(pair);
}
