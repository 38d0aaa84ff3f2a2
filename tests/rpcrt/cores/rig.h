/*
 * A server and its callers in the test's process. A sleep on an I/O thread stands
 * for work on one of the simulated machine's cores.
 */
#ifndef TESTS_CORES_RIG_H
#define TESTS_CORES_RIG_H

#include "rpcrt/cores/machine.h"
#include "support/probe.h"
#include "support/threads.h"
#include <pthread.h>

#define AWAIT(condition)                                                       \
    for (unsigned ms = 0; !(condition); ms += 5, bed_sleep_ms(5))              \
    cr_assert(ms < 2 * BED_TIMEOUT_MS, "never true: %s", #condition)

#define RIG_CALLERS_MAX 32u

/* Work that takes 2 ms, and counts how many threads do it at once. */
struct work {
    atomic_uint n_running;
    atomic_uint peak;
};
void work_do(struct work *work);

struct rig_plan {
    const char *scheme; /* "tcp", or a channel's scheme for HTTP */
    unsigned n_callers; /* each has a channel of its own */
    uint32_t threads;   /* the server's HTTP option */
    bool server_works;  /* in the non-blocking method Echo */
    bool client_works;  /* in an interceptor's end */
};

struct caller {
    struct rig *rig;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    pthread_t thread;
    bool runs;
};

struct rig {
    struct rig_plan plan;
    struct probe probe;
    struct rpcrt_server *server;
    char address[64];
    struct caller callers[RIG_CALLERS_MAX];
    struct work work;
    atomic_bool stops;
    atomic_uint n_failed;
};

/* Start the server, and connect the callers in their order. */
void rig_open(struct rig *rig, struct rig_plan plan);
void rig_close(struct rig *rig);
#define RIG(name, address_scheme, ...)                                         \
    OPEN(                                                                      \
        rig, name,                                                             \
        (struct rig_plan){.scheme = address_scheme, .n_callers = __VA_ARGS__})

/* Run `fn` with a caller on a thread, until `rig->stops`. */
void rig_start_one(struct rig *rig, unsigned i, void *(*fn)(void *caller));
void rig_start(struct rig *rig, void *(*fn)(void *caller));
/* Join those threads, and check that no call has failed. */
void rig_stop(struct rig *rig);

/* Make blocking calls to Echo. `arg` is a caller. */
void *call_blocking(void *arg);

#endif
