/*
 * Derive everything that a round does from its seed. A call's number decides what both ends do,
 * so each can check every byte from the other.
 */
#ifndef TESTS_RANDOM_CALLS_PLAN_H
#define TESTS_RANDOM_CALLS_PLAN_H

#include "support/planned.rpc.h"

#include <rpcrt/dynamic.h>
#include <rpcrt/rpcrt.h>

#define SERVERS_MAX 2u
#define CLIENTS_MAX 4u
#define SLOTS_MAX 24u
#define CALLS_MAX 1000u
#define MESSAGE_SIZE_MAX (8u << 20)

/* A kind of address. */
struct transport {
    const char *client_scheme;
    const char *server_scheme;
    bool tls;
    bool http1; /* has no bidirectional streams */
};

enum restarts { NO_RESTARTS, GRACEFUL_RESTARTS, ANY_RESTARTS };
enum policy { NO_POLICY, RETRIES, HEDGES, N_POLICIES };

/* The settings of a round. A size or limit of 0 selects the default. */
struct setup {
    struct transport transport;
    unsigned seed;
    unsigned n_calls, n_servers, n_clients;
    unsigned n_slots;       /* concurrent calls of an asynchronous client */
    unsigned large_percent; /* of the messages */
    unsigned interrupted_percent; /* of the calls */
    unsigned socket_buffer, stream_window, streams_max, connection_age_ms;
    unsigned workers_max, running_calls_max; /* the latter per unary method */
    enum restarts restarts;
    enum policy policy;
    bool event_loop; /* the servers' handlers run in the test's own loop */
    bool relays;     /* those handlers pass each call on to a backend */
    bool grpc_backend, gzip_replies, gzip_requests, intercepts, counts_memory;
};

/* The methods of planned.proto. */
enum kind {
    PLAIN,
    NONBLOCKING,
    IDEMPOTENT,
    ONCE,
    UPLOAD,
    DOWNLOAD,
    DUPLEX,
    N_KINDS
};

/* A client that can't free or reuse a running call cancels it instead. */
enum interruption { UNINTERRUPTED, DEADLINE, CANCEL, FREE, REUSE };

/* What both ends do in one call. */
struct plan {
    unsigned id; /* from 1 to setup.n_calls */
    enum kind kind;
    bool unary, request_stream, reply_stream;
    unsigned n_requests, n_replies;
    unsigned delay_ms;    /* in the handler */
    unsigned n_aborted;   /* attempts that the handler fails with ABORTED */
    enum rpcrt_code code; /* the result of the other attempts */
    enum interruption interruption;
    unsigned interruption_us; /* after the start */
    bool uses_events;         /* the handler never blocks */
    bool ends_early;          /* the handler reads only one request */
    bool sets_header;
};

/* Each purpose has its own random numbers, so that timing doesn't change a choice. */
enum purpose {
    FOR_SETUP,
    FOR_SERVER,
    FOR_CLIENT,
    FOR_CALL,
    FOR_REQUEST,
    FOR_REPLY
};

/* The current round. Only plan_round() writes it. */
extern struct setup setup;

void plan_round(const struct transport *transport, unsigned seed);
struct plan plan_call(unsigned id);

/* Return message `index` of call `id`. `direction` is FOR_REQUEST or FOR_REPLY. Its payload is static. */
Planned__Part plan_message(enum purpose direction, unsigned id, unsigned index);

/* Return the generator for the server, client or call with this number. */
uint64_t plan_random(enum purpose purpose, unsigned number);

/* Return a random number below `limit`. */
unsigned draw(uint64_t *random, unsigned limit);

/* Return one of the arguments, at random. */
#define PICK(random, ...)                                                      \
    ((const unsigned[]){__VA_ARGS__}[draw(                                     \
        random, sizeof((unsigned[]){__VA_ARGS__}) / sizeof(unsigned))])

#endif
