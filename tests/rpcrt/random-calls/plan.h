/*
 * Derive each call of a round from its seed. A call's number decides what both ends do,
 * so each can check every byte from the other.
 */
#ifndef TESTS_RANDOM_CALLS_PLAN_H
#define TESTS_RANDOM_CALLS_PLAN_H

#include "rpcrt/random-calls/setup.h"
#include "support/planned.rpc.h"

#include <rpcrt/dynamic.h>

/* After the load, a small call of each kind gets this many tries. */
#define PROBE_TRIES_MAX 60u
#define CALLS_MAX (LOAD_CALLS_MAX + N_KINDS * PROBE_TRIES_MAX)

/* A client that can't free or reuse a running call cancels it instead. */
enum interruption { UNINTERRUPTED, DEADLINE, CANCEL, FREE, REUSE };

/* What both ends do in one call. */
struct plan {
    unsigned id; /* from 1 to setup.n_calls; higher ones are probes */
    enum kind kind;
    bool unary, request_stream, reply_stream;
    bool repeatable; /* the method has an idempotency_level */
    unsigned n_requests, n_replies;
    unsigned delay_ms;    /* in the handler */
    unsigned n_aborted;   /* attempts that the handler fails with ABORTED */
    enum rpcrt_code code; /* the result of the other attempts */
    enum interruption interruption;
    unsigned interruption_us; /* after the start */
    bool uses_events;         /* the handler never blocks */
    bool ends_early;          /* the handler reads only one request */
    bool sets_header;
    bool waits_for_ready;
};

/* Each purpose has its own random numbers, so that timing doesn't change a choice. */
enum purpose {
    FOR_SETUP,
    FOR_SERVER,
    FOR_CLIENT,
    FOR_UPSET,
    FOR_CALL,
    FOR_REQUEST,
    FOR_REPLY
};

/* Fill the payloads. Call this once, before any round. */
void plan_init(void);

struct plan plan_call(unsigned id);

/* Return the id of a probe: a small, undisturbed call after the load. */
unsigned plan_probe_id(enum kind kind, unsigned n_tries);

/* Return message `index` of call `id`. `direction` is FOR_REQUEST or FOR_REPLY. Its payload is static. */
Planned__Part plan_message(enum purpose direction, unsigned id, unsigned index);

/* Return the generator for the server, client or call with this number. */
uint64_t plan_random(enum purpose purpose, unsigned number);

unsigned plan_hash(const char *text);

/* Return a random number below `limit`. */
unsigned draw(uint64_t *random, unsigned limit);

/* Return one of the arguments, at random. */
#define PICK(random, ...)                                                      \
    ((const unsigned[]){__VA_ARGS__}[draw(                                     \
        random, sizeof((unsigned[]){__VA_ARGS__}) / sizeof(unsigned))])

#endif
