/*
 * The rule that decides whether a server is fit, at every level of the store.
 * It looks at the answers to requests, so it needs no list of causes.
 *
 * Requests are overdue once some have waited for KVS_UNANSWERED_MS and none was
 * answered. That ends with a quick answer, or when no request waits any more.
 * A late answer doesn't end it, or a slow server would lure its clients back.
 */
#ifndef KV_STORE_UNANSWERED_H
#define KV_STORE_UNANSWERED_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define KVS_UNANSWERED_MS 5000
/* The longest wait that counts as quick. */
#define KVS_QUICK_MS (KVS_UNANSWERED_MS / 2)
/* The interval between a server's own probes. */
#define KVS_PROBE_MS 1000

/* All zero is a valid state, in which nothing waits. */
struct kvs_unanswered {
    atomic_uint n_waiting;
    atomic_bool answered; /* since the previous tick */
    /* Only the caller of kvs_unanswered_tick() uses the next two fields. */
    int64_t ms; /* the time without an answer */
    bool overdue;
};

/* Record an answer to any request. Any thread may call this and the next two
 * functions. */
static inline void
kvs_unanswered_answer(struct kvs_unanswered *requests)
{
    /* Read first, so that the cores of a busy server share the cache line. */
    if (!atomic_load_explicit(&requests->answered, memory_order_relaxed)) {
        atomic_store(&requests->answered, true);
    }
}

/* Record that a request which should be quick begins to wait. */
static inline void
kvs_unanswered_enter(struct kvs_unanswered *requests)
{
    (void)atomic_fetch_add(&requests->n_waiting, 1);
}

/* Record that it waits no longer, with or without an answer. */
static inline void
kvs_unanswered_leave(struct kvs_unanswered *requests)
{
    (void)atomic_fetch_sub(&requests->n_waiting, 1);
}

/* Let `elapsed_ms` pass, and return true if the requests are overdue. Leave out
 * the time for which the process was paused. */
bool kvs_unanswered_tick(struct kvs_unanswered *requests, int64_t elapsed_ms);

#endif
