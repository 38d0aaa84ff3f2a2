/*
 * A store under a load that is drawn from a seed, with a simulated clock and the real window of
 * kv/api/overload.h. The disk takes the queued writes as one batch, and needs a sync's time and
 * a time for each byte. If it is a replica's, no write can be dropped from its queue, and the
 * primary fails those that aren't confirmed in time.
 */
#ifndef TESTS_KV_OVERLOAD_SIM_H
#define TESTS_KV_OVERLOAD_SIM_H

#include <stdbool.h>
#include <stdint.h>

enum loadsim_trouble {
    LOADSIM_STALL,
    LOADSIM_STALLS, /* three, soon after each other */
    LOADSIM_SPIKE,  /* more than the disk can take, for up to five timeouts */
    LOADSIM_FLOOD,  /* the same, until the end */
    LOADSIM_N_TROUBLES
};

/* Clients of one kind. All times are in milliseconds. */
struct loadsim_group {
    double from, until, timeout;
    double gap;         /* the mean time between the group's calls */
    double size;        /* the mean, in bytes */
    unsigned n_callers; /* who wait for their answers; 0 for an open loop */
    unsigned n_retries;
};

struct loadsim_load {
    uint64_t seed;
    double sync, per_byte;
    double slowing; /* added to `per_byte` during the trouble */
    double confirm; /* 0 if the disk is the server's own */
    double stall, stall_gap;
    unsigned n_stalls;
    double from, until, end;        /* of the trouble, and of the run */
    struct loadsim_group groups[3]; /* the usual ones, others, and the crowd */
};

struct loadsim_result {
    unsigned n_good;       /* acknowledged writes since the trouble began */
    unsigned n_good_after; /* those that were sent after it */
    unsigned n_good_last, n_failed_last; /* in the second half of the run */
    double busy_last; /* the disk's share of that half spent on good bytes */
    bool has_leaked;  /* the window isn't empty at the end */
};

struct loadsim_load loadsim_draw(enum loadsim_trouble trouble, uint64_t seed);
struct loadsim_result loadsim_run(const struct loadsim_load *load,
                                  bool has_window);

#endif
