/*
 * Simulates one method's callers, workers and clock around the real core/lanes.c. A seed gives
 * the same load and result everywhere. Times are in ms.
 */
#ifndef TESTS_LANES_LANE_SIM_H
#define TESTS_LANES_LANE_SIM_H

#include <stdbool.h>
#include <stdint.h>

#define SIM_GROUPS 4u
#define SIM_TIMEOUT_MS 2000u  /* the usual one */
#define SIM_TROUBLE_MS 6000u  /* a hiccup or spike begins, for up to 8 s */
#define SIM_SETTLED_MS 40000u /* it should be forgotten */
#define SIM_END_MS 80000u

enum sim_family {
    SIM_FLOOD,      /* independent arrivals above the capacity */
    SIM_NEIGHBOURS, /* other callers beside such a flood */
    SIM_CLOSED,     /* callers that wait for their replies, and trouble */
    SIM_OPEN,       /* independent arrivals below the capacity, and trouble */
    SIM_HUNG,       /* a backend hangs, but some calls don't need it */
    SIM_BURST,      /* a batch that just fits its deadline, or just doesn't */
    SIM_CACHE,      /* like SIM_HUNG, but it only stalls or is too slow */
    SIM_MIX,        /* any callers */
    SIM_FAMILIES
};

enum sim_backend { SIM_SLEEPS, SIM_SHARES_CPUS, SIM_QUEUES };
enum sim_spread { SIM_FIXED, SIM_NARROW, SIM_WIDE, SIM_TAIL, SIM_BIMODAL };
enum sim_work { SIM_WORKS, SIM_HITS, SIM_HANGS };

/* A class of callers. */
struct sim_group {
    unsigned per_ks;  /* independent arrivals in 1,000 s */
    unsigned at_once; /* calls at `from_ms` */
    bool loops;       /* each call is followed by another */
    unsigned think_ms, n_retries;
    unsigned timeout_ms; /* 0: none */
    unsigned first_client, n_clients;
    unsigned from_ms, until_ms;
    enum sim_work work;
    /* Each independent arrival is a batch, with so many calls of the next group around it. */
    unsigned n_before, n_after;
};

struct sim_load {
    uint64_t seed;
    enum sim_family family;
    unsigned n_workers;
    bool grows;          /* the pool has a reserve, of seven times as many */
    unsigned handler_ms; /* the mean in a full pool */
    enum sim_backend backend;
    enum sim_spread spread;
    bool leaves;      /* handlers return at their deadline */
    unsigned lag_ms;  /* a hung one does so up to this much later */
    unsigned trip_ms; /* a reply must be this early to reach its caller */
    unsigned hiccup_ms, hiccup_percent; /* the backend's speed meanwhile */
    struct sim_group groups[SIM_GROUPS];
};

/* A call and its retries count once. */
struct sim_count {
    unsigned good, failed;
};

struct sim_result {
    struct sim_count all[SIM_GROUPS], settled[SIM_GROUPS];
    unsigned n_timeouts; /* of attempts */
    unsigned last_failure_ms;
    uint64_t order; /* a hash of the calls that have started */
    bool ends_late;
};

struct sim_load lane_sim_draw(uint64_t seed);
struct sim_result lane_sim_run(const struct sim_load *load, bool plain_order);

#endif
