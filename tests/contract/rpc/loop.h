/*
 * A server and its client in one event loop, on the test's thread. The loop is
 * edge-triggered and has no timer, so a lost wake-up fails the test.
 */
#ifndef TESTS_CONTRACT_RPC_LOOP_H
#define TESTS_CONTRACT_RPC_LOOP_H

#include "support/probe.h"

#include <rpcrt/queue.h>

struct loop_plan {
    bool http;
    const struct probe_service *service; /* its handlers get the loop */
    struct rpcrt_server_options options;
    void (*before_listening)(struct rpcrt_server *server); /* or NULL */
};

struct loop {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_queue *queue;
    int epoll_fd;
    int budget_ms; /* of a dispatch; negative: no limit */
    /* gets each call that comes out of the queue; may be NULL */
    void (*on_call)(struct rpcrt_call *call);
};

void loop_open(struct loop *loop, const struct loop_plan *plan);
void loop_close(struct loop *loop);

/* Open a loop that is closed at the end of the block. */
#define LOOP(name, ...) OPEN(loop, name, &(struct loop_plan){__VA_ARGS__})

/* Wait for events. Then dispatch at most once, and empty the queue. */
void loop_turn(struct loop *loop);

#define LOOP_UNTIL(loop, condition)                                            \
    while (!(condition))                                                       \
    loop_turn(loop)

/* Run the loop until a call in its queue is readable, or has finished. */
void loop_await(struct loop *loop, struct rpcrt_call *call);

/* Run the loop until the server's drain is over, and return its result. */
enum rpcrt_code loop_await_drain(struct loop *loop);

/* Wait, without dispatching, until the server has received `n` calls. */
void loop_await_arrivals(struct loop *loop, unsigned n);

/* Define a test that runs natively and over gRPC. Its body gets `http`. */
#define EACH_PROTOCOL(suite, name)                                             \
    static void name##_body(bool http);                                        \
    Test(suite, name##_native, .timeout = 120)                                 \
    {                                                                          \
        name##_body(false);                                                    \
    }                                                                          \
    Test(suite, name##_grpc, .timeout = 120)                                   \
    {                                                                          \
        name##_body(true);                                                     \
    }                                                                          \
    static void name##_body(bool http)

#endif
