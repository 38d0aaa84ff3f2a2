/*
 * Record what happens to each call of a round, and check it against the call's plan.
 */
#ifndef TESTS_RANDOM_CALLS_HISTORY_H
#define TESTS_RANDOM_CALLS_HISTORY_H

#include "rpcrt/random-calls/plan.h"

#include <stdatomic.h>

/* Access counters without ordering the threads, which would hide races from TSan. */
#define ADD(counter, n)                                                        \
    atomic_fetch_add_explicit(&(counter), n, memory_order_relaxed)
#define LOAD(counter) atomic_load_explicit(&(counter), memory_order_relaxed)

/* Fail the test from any thread. */
#define REQUIRE(condition)                                                     \
    ((condition) ? (void)0                                                     \
                 : history_fail(0, "%s:%d: %s; last error: %s", __FILE__,      \
                                __LINE__, #condition, rpcrt_last_error()))
#define REQUIRE_OK(code) REQUIRE((code) == RPCRT_OK)

struct record {
    atomic_uint n_starts, n_ends;
    atomic_uint n_runs;        /* of the handler */
    atomic_uint n_doomed_runs; /* on a server that stops without a full drain */
    atomic_bool cancelled;     /* by its client */
    /* The rest is set when the call ends. */
    enum rpcrt_code code;
    bool may_have_run;
    bool after_restart;
    char message[200];
};

struct history {
    struct record calls[CALLS_MAX + 1];
    atomic_uint last_id;
    atomic_uint n_restarts;
    atomic_ullong n_room_waits; /* of the servers that have stopped */
    atomic_ullong bytes;        /* the most that the servers can hold now */
    atomic_bool may_be_full;    /* that was once above their limit */
    atomic_uint n_messages;     /* that arrived at either end */
    atomic_int
        n_intercepted; /* calls whose interceptor has begun, but not ended */
};

extern struct history history;

/* Clear the history, print the round's settings, and begin to watch for a hang. */
void history_open(void);

/* Return true while calls of the load are left to start. */
bool history_is_loading(void);

/* Count a call and its bytes. */
void history_start_call(const struct plan *plan);
void history_end_call(const struct plan *plan);

/* Check every call. Return how many ended with the handler's planned result. */
unsigned history_close(void);

/* Check that a received message equals plan_message(). */
void history_check_message(const ProtobufCMessage *message,
                           enum purpose direction, unsigned id, unsigned index);

/* Print the reason, call `id` unless that is 0, and the command that repeats the round. Then abort. */
_Noreturn void history_fail(unsigned id, const char *format, ...)
    RPCRT_PRINTF(2, 3);

#endif
