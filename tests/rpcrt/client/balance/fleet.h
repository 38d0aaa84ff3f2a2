/*
 * Several servers of one service in the test's process, and a channel to all of
 * them. Each counts the calls that it gets, and fails them when told to.
 */
#ifndef TESTS_BALANCE_FLEET_H
#define TESTS_BALANCE_FLEET_H

#include "support/probe.h"
#include <rpcrt/health.h>
#include <stdbool.h>

#define FLEET_MAX 4u

struct ship {
    struct rpcrt_server *server; /* NULL: it is down */
    struct rpcrt_health *health; /* freed with the server; may be NULL */
    char address[RPCRT_ADDRESS_SIZE];
    atomic_uint n_calls;   /* of Count */
    atomic_uint n_hanging; /* of Hang and the streams, now */
    atomic_bool failing;   /* Count ends UNAVAILABLE */
    atomic_bool shedding;  /* Count sets the trailer do-not-eject */
    atomic_bool broken;    /* Count ends INTERNAL */
    atomic_bool stuck;     /* Count never replies */
    atomic_bool released;  /* Wait replies */
};

struct fleet {
    struct ship ships[FLEET_MAX];
    unsigned n;
    void (*equip)(
        struct ship *ship); /* runs before a server listens; may be NULL */
    struct rpcrt_server_options server_options;
    char list[FLEET_MAX * RPCRT_ADDRESS_SIZE]; /* of all addresses */
    struct rpcrt_channel *channel;             /* NULL: none */
    struct rpcrt_call *call;                   /* on it */
};

/* Start n servers, without a channel; options may be NULL. */
void fleet_open(struct fleet *fleet, unsigned n,
                const struct rpcrt_server_options *server_options);
void fleet_close(struct fleet *fleet);
#define FLEET(...) OPEN(fleet, __VA_ARGS__)

/* Make the channel and the call; NULL is every default. */
void fleet_dial(struct fleet *fleet, const char *address,
                const struct rpcrt_channel_options *options);

/* Dial all servers with the default options, and make a first call, which the
 * ships don't count. A channel that waits RPCRT_DIAL_STAGGER_MS for an address
 * dials the next too, so start again if a busy machine was that slow. */
void fleet_dial_first(struct fleet *fleet);

/* Stop a server at once, and start it again where it was. */
void fleet_sink(struct fleet *fleet, unsigned number);
void fleet_raise(struct fleet *fleet, unsigned number);

/* Make n calls of Count, one after the other; how many ended OK. */
unsigned fleet_count(struct fleet *fleet, unsigned n);

/* The counts so far, which begin again at 0. */
unsigned fleet_calls(struct fleet *fleet, unsigned ship);

/* Start a call of Hang; n_done counts its end. */
struct rpcrt_call *fleet_hang(struct fleet *fleet, atomic_uint *n_done);

/* Send a message in a stream of Chat and take the answer. */
bool fleet_chat(struct rpcrt_call *call);

/* What the channel says of an address; fails the test if it has none. */
struct rpcrt_endpoint_stats fleet_stats(struct fleet *fleet,
                                        const char *address);

/* Wait until so many endpoints of the channel are in a state; makes calls of
 * Count meanwhile if `calling`. */
void fleet_await(struct fleet *fleet, unsigned n,
                 enum rpcrt_endpoint_state state, bool calling);

/* A listener that takes connections and never answers. */
struct silence {
    int fd;
    char address[64];
};
void silence_open(struct silence *silence);
void silence_close(struct silence *silence);
#define SILENCE(name) OPEN(silence, name)

int64_t now_ms(void);

/* Wait until a condition holds, or fail the test. */
#define AWAIT(condition)                                                       \
    for (int64_t end_ms = now_ms() + BED_TIMEOUT_MS; !(condition);             \
         bed_sleep_ms(1))                                                      \
    cr_assert_lt(now_ms(), end_ms, "never true: %s", #condition)

#endif
