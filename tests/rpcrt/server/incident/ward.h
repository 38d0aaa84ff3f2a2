/*
 * A server whose backend hangs, with the library's logger, metrics and tracer, and
 * a client that reaches it through a relay.
 */
#ifndef TESTS_INCIDENT_WARD_H
#define TESTS_INCIDENT_WARD_H

#include "rpcrt/server/incident/relay.h"
#include "support/probe.h"

#include <rpcrt/health.h>

#define AWAIT(condition)                                                       \
    for (unsigned ms = 0; !(condition); ms++, bed_sleep_ms(1))                 \
    cr_assert(ms < BED_TIMEOUT_MS, "never true: %s", #condition)

/* Define a test that runs natively and over gRPC. */
#define EACH_PROTOCOL(suite, name)                                             \
    static void suite##_##name(struct ward_plan plan);                         \
    Test(suite, name##_native, .timeout = 120)                                 \
    {                                                                          \
        suite##_##name((struct ward_plan){.scheme = "tcp"});                   \
    }                                                                          \
    Test(suite, name##_grpc, .timeout = 120)                                   \
    {                                                                          \
        suite##_##name((struct ward_plan){.scheme = "grpc"});                  \
    }                                                                          \
    static void suite##_##name(struct ward_plan plan)

/* All take an EchoRequest, and reply with `reply_size` bytes. */
enum ward_method {
    HANG,    /* blocks until ward_release() */
    PAY,     /* the same, as a `once` method */
    POLL,    /* the same in rpcrt_ctx_wait_ms() */
    QUICK,   /* returns at once, on a worker */
    INLINE,  /* returns at once, on the receiving thread */
    BREAK,   /* fails with INTERNAL */
    FORWARD, /* calls HANG as its child */
    TICK,    /* streams three replies, and then blocks like HANG */
    MISSING  /* the server doesn't have it */
};
extern const struct rpcrt_method ward_methods[MISSING + 1];

#define WARD_SECRET "table ledger is locked"
#define WARD_SIZE_MAX (24u << 20)
#define WARD_CALLS_MAX 256u

struct ward_plan {
    const char *scheme; /* "tcp", "grpc" or "connect" */
    struct rpcrt_server_options options;
    uint32_t hang_max;            /* the limit of HANG, PAY and POLL */
    rpcrt_call_logger_fn *on_end; /* NULL: it writes the lines "own:" */
    void (*before_health)(struct rpcrt_server *server);    /* or NULL */
    void (*before_listening)(struct rpcrt_server *server); /* or NULL */
};

struct ward {
    struct rpcrt_server *server;
    struct rpcrt_metrics *metrics;
    struct rpcrt_health *health;
    struct relay relay;
    struct rpcrt_channel *relayed; /* has connected */
    struct rpcrt_channel *direct;
    atomic_uint n_blocked; /* handlers that wait for ward_release() */
    atomic_uint n_done;    /* calls of ward_start() that have ended */
    struct rpcrt_call *calls[WARD_CALLS_MAX];
    unsigned n_calls;
};
extern struct ward ward;

void ward_open(const struct ward_plan *plan);

/* Release the handlers, and check that no call is left. */
void ward_close(void);

/* Let the blocked handlers return, and wait for that. Later ones block again. */
void ward_release(void);

struct ward_call {
    enum ward_method method;
    struct rpcrt_channel *channel; /* NULL: the direct one */
    uint32_t timeout_ms;           /* 0: BED_TIMEOUT_MS times 3 */
    uint32_t size;
    uint32_t reply_size;
    const char *header[2]; /* a key and its value, or NULL */
};

/* Start a call, which the ward frees. */
#define START(...) ward_start(&(struct ward_call){__VA_ARGS__})
struct rpcrt_call *ward_start(const struct ward_call *what);

/* Wait for a call's end, and return its code. */
enum rpcrt_code ward_finish(struct rpcrt_call *call);
#define RUN(...) ward_finish(START(__VA_ARGS__))

struct rpcrt_server_stats ward_stats(void);

/* Return the sum of the samples of the metrics whose line has both texts. */
unsigned ward_metric(const char *name, const char *labels);

/* Return rpcrt_server_calls_total for a method and a code. */
unsigned ward_counted(enum ward_method method, enum rpcrt_code code);

/* Return how many lines have all three texts. A line begins with "call:" for the
 * logger, "span:" for the tracer, "own:" for the program's interceptor,
 * or "log:". */
unsigned ward_lines(const char *start, const char *one, const char *other);

/* Return the HTTP status of a GET. */
unsigned ward_get(const char *path);

#endif
