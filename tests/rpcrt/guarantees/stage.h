/*
 * The setup for one cell of the table: servers, perhaps a proxy, a channel, and perhaps a crowd of
 * other calls on that channel.
 */
#ifndef TESTS_GUARANTEES_STAGE_H
#define TESTS_GUARANTEES_STAGE_H

#include "support/daemon.h"
#include "support/probe.h"
#include "support/notary.client.h"
#include "support/notary/notary.h"

#define STAGE_DELAY_MS 100u /* drain_delay_ms, with ROLLING */
#define STAGE_CROWD 100u
#define STAGE_TIMEOUT_MS 60000u /* only a hung call reaches it */

/* The way from a client to its servers. */
struct route {
    const char *dials;   /* the client's scheme */
    const char *listens; /* the servers' scheme */
    const char *proxy;   /* a kind of proxy.sh, or NULL */
};

/* What a claim asks for. */
enum stage_setup {
    ONE_SERVER = 0,
    TWO_SERVERS = 1 << 0,
    KEPT_SOCKET = 1 << 1,   /* the server inherits a socket that outlives it */
    HASTY_PROXY = 1 << 2,   /* the proxy waits only briefly for a reply */
    AGEING_PROXY = 1 << 3,  /* the proxy ends a connection after a few calls */
    SMALL_WINDOWS = 1 << 4, /* the channel's streams buffer 64 KiB each */
    MANY_USERS = 1 << 5,    /* each upload or peer has a channel of its own */
    ROLLING = 1 << 6, /* three servers take turns, and a proxy checks /readyz */
    CROWDED = 1 << 7,
    SLOW_LINK = 1 << 8, /* the client has 100 Mbit/s */
    SHORT_DEFAULTS =
        1 << 9 /* the timeouts that the manual leaves alone are short */
};

struct stage {
    const struct route *route;
    unsigned setup;
    char folder[64];
    struct notary_record *record;
    unsigned n_servers;
    char places[3][96];       /* the servers' addresses, without the scheme */
    struct daemon servers[3]; /* a pid is 0 after its server has ended */
    struct rpcrt_server *inproc;
    int kept_socket;
    struct daemon proxy;
    char proxy_log[96];
    struct proxy *slow_link;
    char address[384]; /* what a client dials */
    struct rpcrt_channel *channel;
    struct rpcrt_call *crowd[STAGE_CROWD];
    bool may_lose_crowd; /* the claim breaks connections on purpose */
    atomic_uint n_tasks;
};

void stage_open(struct stage *stage, const struct route *route, unsigned setup);
void stage_close(struct stage *stage);

/* Start server `i` at its address. */
void stage_start_server(struct stage *stage, unsigned i);

/* Open another user's channel. */
struct rpcrt_channel *stage_dial(const struct stage *stage);

/* Create a call on the stage's channel, and free it at the end of the block. */
#define STAGE_CALL(name, stage)                                                \
    CALL_OF(name, bed_call((stage)->channel, STAGE_TIMEOUT_MS))

/* Return a task with an id of its own: TASK(stage, HOLD). A TRANSFER also has pieces. */
#define TASK(stage, action) TRANSFER(stage, action, 0, 0)
#define TRANSFER(stage, action, n, size)                                       \
    stage_task(stage, NOTARY__ACTION__##action, n, size)
Notary__Task stage_task(struct stage *stage, Notary__Action action,
                        uint32_t n_pieces, uint32_t piece_size);

/* Return how often a task has run, on all servers together. */
unsigned stage_runs(const struct stage *stage, const Notary__Task *task);

/* Let the handlers of HOLD go on. */
void stage_release(struct stage *stage);

/* Wait for a handler to HOLD, and kill its server. With KEPT_SOCKET, start another. */
void stage_kill_holder(struct stage *stage);

/* Begin the first server's graceful shutdown, and wait until it has begun. */
void stage_shut_down(struct stage *stage);

/* Finish the crowd's calls, and check that the first server then stops in good order. */
void stage_await_exit(struct stage *stage);

#endif
