/*
 * Spreads a group's connections over as many loops as their load needs.
 *
 * Each loop measures how much of the time its `run` lock is held, in periods of
 * 100 ms. That is wall time, because a callback that blocks delays the loop's other
 * connections as much as one that computes. At the end of a period:
 *
 *  - A saturated loop evens out its active connections with the least busy loop.
 *    If none is nearly idle, it starts one.
 *  - An added loop ends if an earlier one has had room for its load for 3 s.
 *
 * Between the two thresholds nothing moves. Pinned connections (conn.h) stay on the
 * first loop.
 */
#ifndef RPCRT_HTTP_SPREAD_H
#define RPCRT_HTTP_SPREAD_H

#include "core/clock.h"
#include <stdatomic.h>
#include <stdbool.h>

/* The longest that an added loop sleeps, so that it notices when it is idle. */
#define HTTP_SPREAD_SLEEP_NS (500 * RPCRT__MS)

struct http_loop;

/* A loop's load. The holder of `run` writes it, and other loops use the atomic
 * members. */
struct http_load {
    unsigned period;    /* the number of the current period */
    uint64_t start_ns;  /* when that began */
    uint64_t busy_ns;   /* the time for which `run` was held in it */
    bool has_run;       /* a connection has run in it */
    uint64_t needed_ns; /* when no earlier loop last had room for this load */
    atomic_ullong taken_ns; /* when `run` was taken; 0 while it is free */
    /* The last period's load, plus what other loops have passed on since then,
     * and when that figure last changed. */
    atomic_uint percent;
    atomic_ullong updated_ns;
};

/* Start measuring a loop that has just opened. */
void http_load_reset(struct http_load *load);

/* Record that `run` has been taken. */
static inline void
http_load_begin(struct http_load *load, uint64_t now_ns)
{
    atomic_store_explicit(&load->taken_ns, now_ns, memory_order_relaxed);
}

/* Record that `run` is about to be released. */
static inline void
http_load_end(struct http_load *load, uint64_t now_ns)
{
    load->busy_ns +=
        now_ns - atomic_load_explicit(&load->taken_ns, memory_order_relaxed);
    atomic_store_explicit(&load->taken_ns, 0, memory_order_relaxed);
}

/* Apply the rules above, if the loop's period is over. The loop's thread calls this
 * before it waits for events. Returns false if the loop has ended. */
bool http_spread(struct http_loop *loop, uint64_t now_ns);

#endif
