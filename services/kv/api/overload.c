#include "kv/api/overload.h"

/* A run of wasted writes has at least this many, however large they are. */
#define RUN_MIN 4u
/* A timely write adds at least this part of its size to the window, because a store may
 * need most of the timeout at any load. */
#define CREEP 64u
/* An empty window that has rejected nothing for this long shows that a stall is over. */
#define CALM_MS 1000

void
kvs_overload_init(struct kvs_overload *overload)
{
    *overload = (struct kvs_overload){.lock = PTHREAD_MUTEX_INITIALIZER};
}

/* End lateness if the window has been large enough for a while. [lock] */
static void
recover(struct kvs_overload *overload, int64_t now_ms)
{
    if (kvs_overload_is_late(overload) &&
        (now_ms - overload->busy_ms > 2 * overload->timeout_ms ||
         (overload->admitted == 0 && now_ms - overload->busy_ms > CALM_MS))) {
        overload->wasted_patient = 0;
        atomic_store(&overload->is_late, false);
        atomic_store(&overload->wasted, 0);
    }
}

bool
kvs_overload_admit(struct kvs_overload *overload, struct kvs_ticket *ticket,
                   int64_t left_ms, int64_t now_ms)
{
    bool passes = true;

    (void)pthread_mutex_lock(&overload->lock);
    recover(overload, now_ms);
    if (kvs_overload_is_late(overload) && !ticket->is_admitted &&
        ticket->timeout_ms + ticket->spare_ms <= 2 * overload->patience_ms) {
        passes = overload->admitted < overload->window &&
                 2 * left_ms >= ticket->timeout_ms;
        if (passes) {
            overload->admitted += ticket->size;
            ticket->is_admitted = true;
            ticket->n_cuts = overload->n_cuts;
        } else {
            overload->busy_ms = now_ms;
            (void)atomic_fetch_add(&overload->n_rejected, 1);
        }
    }
    (void)pthread_mutex_unlock(&overload->lock);
    return passes;
}

/* Return what a write counts in a run. */
static size_t
weight_of(const struct kvs_ticket *ticket)
{
    return ticket->size < KVS_WINDOW_MIN / RUN_MIN ? ticket->size
                                                   : KVS_WINDOW_MIN / RUN_MIN;
}

/* [lock] */
static void
count_timely(struct kvs_overload *overload, const struct kvs_ticket *ticket,
             int64_t left_ms)
{
    size_t wasted = atomic_load(&overload->wasted);
    /* The unused part of the timeout's first three quarters, in parts of CREEP. */
    int64_t slack =
        CREEP * (4 * left_ms - ticket->timeout_ms) / (3 * ticket->timeout_ms);

    atomic_store(&overload->wasted,
                 wasted > weight_of(ticket) ? wasted - weight_of(ticket) : 0);
    overload->has_answered |= ticket->is_admitted;
    if (ticket->is_admitted && overload->window < SIZE_MAX / 2) {
        overload->window +=
            ticket->size / CREEP * (size_t)(slack > 1 ? slack : 1);
    }
}

/* [lock] */
static void
count_wasted(struct kvs_overload *overload, const struct kvs_ticket *ticket,
             int64_t now_ms)
{
    bool is_late = kvs_overload_is_late(overload);
    int64_t patience_ms = ticket->timeout_ms + ticket->spare_ms;
    size_t wasted = atomic_load(&overload->wasted);

    /* It takes a run of their own to bring patient writes under the window. */
    if (is_late && patience_ms > 2 * overload->patience_ms) {
        overload->wasted_patient += weight_of(ticket);
        if (overload->wasted_patient < KVS_WINDOW_MIN) {
            return;
        }
        overload->wasted_patient = 0;
    }
    if (patience_ms > overload->patience_ms || (!is_late && wasted == 0)) {
        overload->patience_ms = patience_ms;
        overload->timeout_ms = ticket->timeout_ms;
    }
    /* Only writes from after the last cut show whether that was enough. */
    if (is_late &&
        (!ticket->is_admitted || ticket->n_cuts != overload->n_cuts)) {
        return;
    }
    wasted += weight_of(ticket);
    if (wasted >= KVS_WINDOW_MIN) {
        /* The window may have outgrown what is in use. */
        size_t used = overload->admitted < overload->window ? overload->admitted
                                                            : overload->window;
        size_t kept = overload->has_answered ? used - used / 4 : used / 4;
        size_t window = is_late ? kept : atomic_load(&overload->carried);

        overload->window = window > KVS_WINDOW_MIN ? window : KVS_WINDOW_MIN;
        overload->n_cuts++;
        overload->has_answered = false;
        overload->busy_ms = now_ms;
        atomic_store(&overload->is_late, true);
        wasted = 0;
    }
    atomic_store(&overload->wasted, wasted);
}

void
kvs_overload_end(struct kvs_overload *overload, const struct kvs_ticket *ticket,
                 enum kvs_fate fate, int64_t left_ms, int64_t now_ms)
{
    (void)pthread_mutex_lock(&overload->lock);
    if (fate == KVS_ANSWERED) {
        count_timely(overload, ticket, left_ms);
    } else if (fate == KVS_UNANSWERED && 2 * left_ms <= ticket->timeout_ms) {
        count_wasted(overload, ticket, now_ms);
    }
    overload->admitted -= ticket->is_admitted ? ticket->size : 0;
    (void)pthread_mutex_unlock(&overload->lock);
}
