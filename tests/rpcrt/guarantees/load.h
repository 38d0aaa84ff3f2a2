/*
 * Concurrent calls of the unmarked method. Each must succeed, get its own reply, and run once.
 */
#ifndef TESTS_GUARANTEES_LOAD_H
#define TESTS_GUARANTEES_LOAD_H

#include "stage.h"

#define LOAD_CALLS 16u

struct load {
    struct stage *stage;
    struct rpcrt_call *calls[LOAD_CALLS];
    Notary__Task tasks[LOAD_CALLS];
};

/* Start LOAD_CALLS calls, and check the last ones at the end of the block. */
#define LOAD(...) OPEN(load, __VA_ARGS__)
void load_open(struct load *load, struct stage *stage);
void load_close(struct load *load);

/* Check each call and start another in its place, `n_rounds` times. */
void load_run(struct load *load, unsigned n_rounds);

#endif
