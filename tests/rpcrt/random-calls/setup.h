/*
 * Draw a round's configuration from its seed: every option of the servers, their HTTP ports and
 * the channels, and the shape of the load.
 *
 * A gentle round draws only options that are meant to fail no call, so each failure needs a cause.
 * A harsh round also draws small limits and timeouts, and breaks connections.
 */
#ifndef TESTS_RANDOM_CALLS_SETUP_H
#define TESTS_RANDOM_CALLS_SETUP_H

#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>

#define SERVERS_MAX 3u
#define CLIENTS_MAX 4u
#define SLOTS_MAX 24u
#define LOAD_CALLS_MAX 500u
#define PAYLOAD_SIZE_MAX (3u << 20)
/* Outlast the watchdog, so that it reports a stuck drain. */
#define FULL_DRAIN_MS 3600000u
/* Out of a round's reach. */
#define HELD_BYTES_MAX (1u << 30)

/* The methods of planned.proto. */
enum kind {
    PLAIN,
    NONBLOCKING,
    IDEMPOTENT,
    SAFE,
    ONCE,
    UPLOAD,
    DOWNLOAD,
    DUPLEX,
    N_KINDS
};

/* A kind of address. Both prefixes are followed by a path, or else by a port and a descriptor. */
struct transport {
    const char *client_prefix;
    const char *server_prefix;
    bool by_path;
    bool tls;
    bool http1; /* has no bidirectional streams */
};

enum restarts { NO_RESTARTS, GRACEFUL_RESTARTS, ANY_RESTARTS };
enum policy { NO_POLICY, RETRIES, HEDGES };

struct setup {
    struct transport transport;
    unsigned seed;
    bool harsh;
    const char *folder; /* for sockets and the file of addresses */

    struct rpcrt_server_options server;
    struct rpcrt_http_options http;
    struct rpcrt_channel_options channel;
    struct rpcrt_tls server_tls, client_tls;
    unsigned running_calls_max[N_KINDS]; /* of each unary method; 0: no limit */
    enum policy policy;
    unsigned socket_buffer; /* 0: the kernel's default */
    bool event_loop; /* the servers' handlers run in the test's own loop */
    bool adopts;     /* the test accepts their connections */
    bool has_proxy;  /* run_round() then sets channel.proxy */
    bool has_default_limit; /* a gentle round's session_bytes_max */
    bool relays;            /* those handlers pass each call on to a backend */
    bool grpc_backend, gzip_replies, gzip_requests, intercepts, counts_memory;
    bool
        keeps_places; /* some calls keep their connection from being replaced */

    unsigned n_calls, n_servers, n_clients;
    unsigned n_slots;       /* concurrent calls of an asynchronous client */
    enum kind favourite;    /* gets most calls; N_KINDS: none does */
    unsigned payload_max;   /* bytes */
    unsigned large_percent; /* of the messages */
    unsigned interrupted_percent; /* of the calls */
    bool fills_room;    /* large unary calls take most of the default limit */
    bool clients_leave; /* before the servers shut down */
    bool reloads;       /* a further client keeps replacing its channel */

    enum restarts restarts;
    unsigned cut_interval;  /* calls between broken connections; 0: none */
    unsigned dial_interval; /* dials between failed ones; 0: none */
    bool changes_health, changes_addresses, pauses, suspends;
};

/* The current round. Only setup_draw() writes it. */
extern struct setup setup;

void setup_draw(const struct transport *transport, unsigned seed,
                const char *folder);

/* Return the draws that aren't 0, in the form that SET takes. */
const char *setup_describe(void);

/* Return true if setup_draw() makes a draw with this name, such as "server.workers_max". */
bool setup_draws(const char *name);

#endif
