/*
 * Make the calls of a round from several threads, each in one of the library's three styles.
 */
#ifndef TESTS_RANDOM_CALLS_CLIENTS_H
#define TESTS_RANDOM_CALLS_CLIENTS_H

#include "rpcrt/random-calls/slot.h"

struct client {
    const char *target;
    struct rpcrt_channel *channel; /* shared by all clients */
    uint64_t random;
};

/* Make all calls, then check that the channel has recovered. Return it, for the caller to free. */
struct rpcrt_channel *clients_run(const char *target);

/* Create a channel with the round's settings. */
struct rpcrt_channel *client_new_channel(const struct client *client);

/* Make the slot's prepared call, and record its result. */
void client_call_blocking(struct slot *slot);

/* Run a client's thread. `arg` is its struct client. */
void *client_run_blocking(void *arg);
void *client_run_callbacks(void *arg);
void *client_run_queue(void *arg);
void *client_run_reloads(void *arg);

#endif
