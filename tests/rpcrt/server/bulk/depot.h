/*
 * A server with handlers of every style that move large messages, and peers that use
 * them, each on a thread of its own.
 */
#ifndef TESTS_BULK_DEPOT_H
#define TESTS_BULK_DEPOT_H

#include "support/probe.h"

#include <pthread.h>

#define DEPOT_PEERS_MAX 64u
/* A reply of this size has only zeros. */
#define DEPOT_HUGE_SIZE (34u << 20)

#define AWAIT(condition)                                                       \
    for (unsigned ms = 0; !(condition); ms++, bed_sleep_ms(1))                 \
    cr_assert(ms < BED_TIMEOUT_MS, "never true: %s", #condition)

/* Define a test for each protocol. Its body gets the client's `scheme`. */
#define TEST_ON(name, suffix, scheme)                                          \
    Test(bulk, name##_##suffix, .timeout = 240)                                \
    {                                                                          \
        name(scheme);                                                          \
    }
#define NATIVE_AND_GRPC(name)                                                  \
    static void name(const char *scheme);                                      \
    TEST_ON(name, native, "tcp")                                               \
    TEST_ON(name, grpc, "grpc") static void name(const char *scheme)
#define EACH_PROTOCOL(name)                                                    \
    static void name(const char *scheme);                                      \
    TEST_ON(name, json, "connect+h2") NATIVE_AND_GRPC(name)

struct depot {
    const char *scheme; /* the client's, such as "grpc" */
    struct rpcrt_server_options options;
    bool has_event_loop;
    bool has_gzip;
    bool takes_huge; /* its channels accept DEPOT_HUGE_SIZE */
    /* The fields below are the depot's own. */
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    int server_fd;
    pthread_t loop;
    atomic_bool is_closing;
    atomic_uint n_held; /* handlers that have waited for `goes_on` */
    atomic_bool goes_on;
    atomic_uint n_let_go;  /* the first so many of them go on anyway */
    atomic_uint n_fetched; /* unary replies with a payload, and downloads */
};

/* Open a depot, and close it at the end of the block: DEPOT(depot, .scheme = "tcp"). */
#define DEPOT(name, ...) OPEN(depot, name, &(struct depot){__VA_ARGS__})
void depot_open(struct depot *depot, const struct depot *plan);
void depot_close(struct depot *depot);

/* Open a channel to `address`, which is the depot's or a proxy's. */
struct rpcrt_channel *depot_dial(const struct depot *depot,
                                 const char *address);

struct rpcrt_server_stats depot_stats(const struct depot *depot);

enum job {
    FETCH,          /* a unary call with a large reply */
    FETCH_TOGETHER, /* its handler waits for `goes_on` */
    STORE,          /* a unary call with a large request */
    STORE_TOGETHER, /* its handler waits for `goes_on` */
    DOWNLOAD,
    UPLOAD,
    DOWNLOAD_BY_EVENTS, /* the server uses rpcrt_ctx_on_event() */
    UPLOAD_BY_EVENTS,
    WRITE_FIRST /* the handler sends all its replies before it reads on */
};

struct crowd {
    struct rpcrt_channel *channel;
    enum job job;
    unsigned n_peers;
    uint32_t size;
    uint32_t n_messages; /* of each stream */
    uint32_t pause_ms;   /* that a download's reader takes for each */
    /* The fields below are the crowd's own. */
    pthread_t threads[DEPOT_PEERS_MAX];
    atomic_bool
        is_leaving; /* downloads end early, and connections may be lost */
    atomic_uint n_read;
    atomic_uint n_exhausted; /* any other failure fails the test */
};

void crowd_start(struct crowd *crowd);

/* Wait for the peers, and return how many got RESOURCE_EXHAUSTED. */
unsigned crowd_finish(struct crowd *crowd);

#define RUN_CROWD(...) crowd_run(&(struct crowd){__VA_ARGS__})
unsigned crowd_run(struct crowd *crowd);

/* Start a crowd, and wait until the server has its calls. */
void queue_up(const struct depot *depot, struct crowd *crowd);

/* A crowd behind a link of its own. */
struct far_crowd {
    struct proxy *proxy;
    struct crowd crowd;
};

/* Start the link, and return a channel through it. */
struct rpcrt_channel *dial_far(const struct depot *depot,
                               struct far_crowd *far);

/* Stop or resume the way from the server to the crowd. */
void set_link(const struct far_crowd *far, bool is_down);

/* Bring the link back, and return how many calls have failed. */
unsigned deliver_replies(struct far_crowd *far);

#endif
