/*
 * One connection through the proxy: the client's socket, the server's socket,
 * and a flow for each direction. A pair owns all four. It reports which events
 * to poll for, and does the I/O that is possible without blocking.
 *
 *  client ==> flows[PROXY_UP] ====> server
 *  client <== flows[PROXY_DOWN] <== server
 */
#ifndef CLIENTS_RPCPROXY_PAIR_H
#define CLIENTS_RPCPROXY_PAIR_H

#include "rpcproxy/flow.h"

/* The faults that the proxy applies to all its connections. */
struct proxy_plan {
    Proxy__V1__WayFaults faults[PROXY_DIRECTIONS];
    bool half_open;       /* don't forward one side's close to the other side */
    bool spare_handshake; /* the latency starts after the handshake */
};

/* The progress of a handshake: first that of TLS, whose round trips vary, then
 * one round trip of data, which carries rpcrt's HELLO. */
struct proxy_handshake {
    enum {
        PROXY_HANDSHAKE_TLS,
        PROXY_HANDSHAKE_GREETED,  /* the client has sent data */
        PROXY_HANDSHAKE_ANSWERED, /* the server has answered it */
        PROXY_HANDSHAKE_OVER      /* the client has sent more */
    } stage;
    uint8_t head[5]; /* the header of the client's current TLS record */
    size_t n_read;   /* the bytes of that record so far */
};

/* One socket of a pair. sides[i] is the source of flows[i], so the client is
 * side PROXY_UP. */
struct proxy_side {
    int fd;      /* -1 once the socket is closed */
    bool passed; /* the end of this side's flow was forwarded to the other
                    side */
    bool reset;  /* the socket failed with an error */
};

struct proxy_pair {
    const struct proxy_plan *plan;
    bool connecting; /* the connection to the server is still being
                        established */
    struct proxy_handshake handshake;
    struct proxy_side sides[PROXY_DIRECTIONS];
    struct proxy_flow flows[PROXY_DIRECTIONS];
};

/* Initialise a pair, which takes ownership of both sockets. `server_fd` may
 * still be connecting. `plan` and `counts`, an array of PROXY_DIRECTIONS items,
 * must outlive the pair. */
void proxy_pair_init(struct proxy_pair *pair, const struct proxy_plan *plan,
                     Proxy__V1__WayStats *counts, uint64_t seed,
                     uint64_t number, int client_fd, int server_fd);

/* Close both sockets, with RST if `reset` is set, and free the flows. */
void proxy_pair_fini(struct proxy_pair *pair, bool reset);

/* Return the poll() events to wait for on one side's socket; 0: none. */
short proxy_pair_events(const struct proxy_pair *pair,
                        enum proxy_direction side, int64_t now_ns);

/* Return when the pair must be served even without a socket event, or
 * PROXY_NEVER. */
int64_t proxy_pair_due_ns(const struct proxy_pair *pair, int64_t now_ns);

enum proxy_pair_state {
    PROXY_PAIR_OPEN,
    PROXY_PAIR_OVER,       /* the caller must close the pair normally */
    PROXY_PAIR_RESET,      /* the caller must reset the pair */
    PROXY_PAIR_UNREACHABLE /* the server couldn't be reached; the caller must
                              reset the pair */
};

/* Read once from each ready side, write a limited amount without blocking, and
 * return the pair's state. `events` are the results of poll() for the two
 * sides. */
enum proxy_pair_state proxy_pair_serve(struct proxy_pair *pair, int64_t now_ns,
                                       const short events[PROXY_DIRECTIONS]);

#endif
