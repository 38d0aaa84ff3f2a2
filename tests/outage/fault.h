/*
 * Injects one fault beneath the services of this process: into a request to
 * the store, an allocation or a file operation. A sweep arms it for step 0, 1, 2
 * and so on, until a call has fewer steps.
 */
#ifndef TESTS_OUTAGE_FAULT_H
#define TESTS_OUTAGE_FAULT_H

#include "kv/store/engine.h"

enum fault {
    FAULT_ERROR,     /* a request fails with DATA_LOSS */
    FAULT_FULL,      /* a write fails with RESOURCE_EXHAUSTED */
    FAULT_LOST,      /* a write succeeds, but its answer is lost */
    FAULT_ABANDONED, /* a write succeeds, and waits for fault_release() to lose
                        its answer; meanwhile the client can leave */
    FAULT_CONFLICT,  /* a request waits for fault_release(); meanwhile another
                        call can overtake it */
    FAULT_MEMORY,    /* an allocation of a service or an engine fails */
    FAULT_DISK       /* a file operation or an LMDB call fails with EIO */
};

/* Return the operations of an engine in memory whose requests can fail. */
const struct kvs_engine_ops *fault_engine(void);

/* Keep the library's own allocations from failing; other suites fail those.
 * Call this before anything else uses the library. */
void fault_spare_library(void);

/* Keep this thread's allocations from failing. */
void fault_spare_thread(void);

/* Make the services' caches of records seem empty, as after a restart. A service
 * takes other paths then: a commit expects each cached record by itself. */
void fault_hide_caches(bool hide);

/* Let `n` steps pass, and strike the next one. */
void fault_arm(enum fault fault, unsigned n);

/* Fail the next allocation of an actor from a place in the code that hasn't failed yet. */
void fault_arm_new_place(void);

/* Return true if a request waits for fault_release(). */
bool fault_is_holding(void);

/* Complete the request that waits. */
void fault_release(void);

/* Release any request, and strike no more. Returns true if the fault has struck. */
bool fault_disarm(void);

/* Return the function that FAULT_DISK has failed, if storage must report that
 * failure, or NULL. */
const char *fault_vital_function(void);

const char *fault_name(enum fault fault);

#endif
