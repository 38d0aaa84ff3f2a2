/*
 * A server with a test's own handlers for the probe's methods, in each of the ways that
 * a stream can be served, and a channel to it.
 */
#ifndef TESTS_CONTRACT_RPC_VENUE_H
#define TESTS_CONTRACT_RPC_VENUE_H

#include "support/probe.h"

#include <pthread.h>

enum venue_mode { VENUE_WORKERS, VENUE_NONBLOCKING, VENUE_LOOP };

struct venue_plan {
    bool http;
    enum venue_mode mode;
    const struct probe_service *service;
    struct rpcrt_server_options options;
    size_t stack_size; /* of the loop's thread; 0: the usual */
    bool loop_waits;   /* for venue_loop_start() */
    void (*before_listening)(struct rpcrt_server *server); /* or NULL */
};

struct venue {
    struct venue_plan plan;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    char address[RPCRT_ADDRESS_SIZE]; /* for channels */
    pthread_t loop;
    void *stack;
    atomic_bool closing;
};

void venue_open(struct venue *venue, const struct venue_plan *plan);
void venue_loop_start(struct venue *venue);
void venue_close(struct venue *venue);

/* One that is closed at the end of the block. */
#define VENUE(...) OPEN(venue, __VA_ARGS__)

#define VENUE_TEST(suite, name, way, ...)                                      \
    Test(suite, name##_##way, .timeout = 120)                                  \
    {                                                                          \
        name##_body((struct venue_plan){__VA_ARGS__});                         \
    }

/* A test that runs in each mode, natively and over HTTP; its body completes `plan`. */
#define EACH_VENUE(suite, name)                                                \
    static void name##_body(struct venue_plan plan);                           \
    VENUE_TEST(suite, name, on_workers, .mode = VENUE_WORKERS)                 \
    VENUE_TEST(suite, name, nonblocking, .mode = VENUE_NONBLOCKING)            \
    VENUE_TEST(suite, name, in_a_loop, .mode = VENUE_LOOP)                     \
    VENUE_TEST(suite, name, on_workers_grpc, .http = true)                     \
    VENUE_TEST(suite, name, nonblocking_grpc, .http = true,                    \
               .mode = VENUE_NONBLOCKING)                                      \
    VENUE_TEST(suite, name, in_a_loop_grpc, .http = true, .mode = VENUE_LOOP)  \
    static void name##_body(struct venue_plan plan)

#endif
