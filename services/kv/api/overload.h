/*
 * Keeps an overloaded store acknowledging writes. Otherwise each batch outgrows the last,
 * until the store finishes its writes only after their clients have given up.
 *
 * Nothing is rejected until the store has wasted a run of writes in that way. It is then
 * late, and has a window: a limit on the bytes of clients' writes in the engine, and so on
 * a batch, a cluster's proposals and the lag of confirming replicas. The window begins at
 * what the store last carried in time, so that the usual load fits after a stall. It grows
 * while writes need less than three quarters of their timeout, creeps up from there, and loses
 * a quarter at each further run of wasted writes, or three if it has had no timely write since
 * the last cut. The store stays late until it has rejected nothing for two timeouts, or for a
 * second if the window is empty. Writes without a deadline always pass, as do those with over
 * twice the timeout of the wasted ones.
 *
 * The caller supplies the time. Any thread may call these functions.
 */
#ifndef KV_API_OVERLOAD_H
#define KV_API_OVERLOAD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The smallest window, and the bytes of a run of wasted writes. */
#define KVS_WINDOW_MIN ((size_t)64 << 10)

struct kvs_overload {
    atomic_size_t load;    /* bytes in the engine, late or not */
    atomic_size_t carried; /* the `load` of the last timely write */
    atomic_bool is_late;
    atomic_size_t wasted; /* bytes, less those of the timely writes since */
    atomic_ullong n_rejected;
    pthread_mutex_t lock; /* guards the rest, and changes of the last three */
    int64_t timeout_ms;   /* the longest of the wasted writes */
    int64_t patience_ms;  /* the same, with its `spare_ms` */
    int64_t busy_ms; /* when a write was last rejected, or the window cut */
    size_t
        wasted_patient; /* bytes of wasted writes that the window doesn't cover */
    size_t window;
    size_t admitted; /* bytes in the window */
    unsigned n_cuts;
    bool has_answered; /* a write in the window, since the last cut */
};

/* A write's part. Set the first three members, and zero the rest. */
struct kvs_ticket {
    int64_t timeout_ms; /* the time left when it arrived; above 0 */
    int64_t spare_ms;   /* how much the caller's own timeout exceeds that */
    size_t size;
    size_t load;      /* the store's when it arrived, with its own size */
    bool is_admitted; /* it counts against the window */
    unsigned n_cuts;  /* before it was admitted */
};

enum kvs_fate {
    KVS_ANSWERED,
    KVS_UNANSWERED, /* the engine has worked on it, but its client got no result */
    KVS_DROPPED     /* it has cost nothing */
};

void kvs_overload_init(struct kvs_overload *overload);

static inline bool
kvs_overload_is_late(const struct kvs_overload *overload)
{
    return atomic_load_explicit(&overload->is_late, memory_order_relaxed);
}

/* Call this first for each write. */
static inline void
kvs_overload_enter(struct kvs_overload *overload, struct kvs_ticket *ticket)
{
    ticket->load =
        atomic_fetch_add(&overload->load, ticket->size) + ticket->size;
}

/* Call this last for each write, even a rejected one. */
static inline void
kvs_overload_leave(struct kvs_overload *overload,
                   const struct kvs_ticket *ticket, enum kvs_fate fate)
{
    (void)atomic_fetch_sub(&overload->load, ticket->size);
    if (fate == KVS_ANSWERED) {
        atomic_store_explicit(&overload->carried, ticket->load,
                              memory_order_relaxed);
    }
}

/* Return false if a write must be rejected. Ask when it arrives, and again before it leaves a
 * queue for a log, because the store may have become late meanwhile. */
bool kvs_overload_admit(struct kvs_overload *overload,
                        struct kvs_ticket *ticket, int64_t left_ms,
                        int64_t now_ms);

/* Return true if kvs_overload_end() would ignore this write's answer. */
static inline bool
kvs_overload_ignores(const struct kvs_overload *overload,
                     const struct kvs_ticket *ticket)
{
    return !ticket->is_admitted &&
           atomic_load_explicit(&overload->wasted, memory_order_relaxed) == 0;
}

/* Count a write that has left the engine. */
void kvs_overload_end(struct kvs_overload *overload,
                      const struct kvs_ticket *ticket, enum kvs_fate fate,
                      int64_t left_ms, int64_t now_ms);

#endif
