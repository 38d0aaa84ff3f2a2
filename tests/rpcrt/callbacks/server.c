/*
 * Reaches a server's callbacks: lets a client visit the server of hooks.c, and
 * gets its call into the situation.
 */
#include "hooks.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define BURST 8u

static struct rpcrt_channel *visitor;
static struct rpcrt_call *visit;
static int visitor_fd = -1; /* a pipe to its process, or a page's socket */
static pthread_t loop;
static atomic_bool loop_ends;

static bool
has(unsigned setup)
{
    return (trial.place->setup & setup) != 0;
}

/* -- the client ------------------------------------------------------------ */

static void
start_visit(uint32_t timeout_ms)
{
    if (visitor == NULL) {
        visitor = new_channel(own.address);
        visit = new_call(visitor);
        MUST(rpcrt_call_set_metadata_text(visit, "authorization", "Bearer x"));
    }
    rpcrt_call_set_timeout(visit, timeout_ms);
    if (has(ACTORS)) {
        turns_poke(visit);
    } else if (has(STREAM)) {
        plain_watch_open(visit, text("hi"));
    } else {
        plain_say_start(visit, text("hi"), NULL, NULL);
    }
}

/* Start the client in a process that can be killed. It reads its address from
 * visitor_fd. */
static void
fork_visitor(void)
{
    int ends[2];

    if (pipe(ends) != 0) {
        fail("pipe", strerror(errno));
    }
    if (fork_peer() == 0) {
        if (read(ends[0], own.address, sizeof own.address) ==
            sizeof own.address) {
            start_visit(RPCRT_NO_DEADLINE);
            (void)pause();
        }
        _exit(1);
    }
    (void)close(ends[0]);
    visitor_fd = ends[1];
}

static void
tell_visitor(const void *bytes, size_t size)
{
    if (write(visitor_fd, bytes, size) != (ssize_t)size) {
        fail("write", strerror(errno));
    }
}

static void
get_page(const char *path)
{
    char get[100];

    (void)snprintf(get, sizeof get,
                   "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path);
    visitor_fd = dial(strrchr(own.address, ':') + 1);
    tell_visitor(get, strlen(get));
}

/* Double the timeout until a call reaches the server before it expires. */
static void
visit_until_timeout(void)
{
    for (uint32_t ms = 50; is_armed() && sem_trywait(&call_waits) != 0;
         ms *= 2) {
        start_visit(ms);
        MUST(rpcrt_call_wait(visit, RPCRT_FOREVER));
        if (has(STREAM)) {
            (void)!plain_watch_finish(visit);
        } else {
            (void)!plain_say_take(visit, NULL);
        }
    }
}

/* Send bursts until two calls arrive together. */
static void
visit_in_bursts(void)
{
    visitor = new_channel(own.address);
    while (is_armed()) {
        struct rpcrt_call *calls[BURST];

        for (size_t i = 0; i < BURST; i++) {
            calls[i] = new_call(visitor);
            plain_say_start(calls[i], text("hi"), NULL, NULL);
        }
        for (size_t i = 0; i < BURST; i++) {
            MUST(rpcrt_call_wait(calls[i], RPCRT_FOREVER));
            rpcrt_call_free(calls[i]);
        }
    }
}

static void
read_full_stream(void)
{
    const Test__Callbacks__Text *reply;

    start_visit(RPCRT_NO_DEADLINE);
    take(&call_waits);
    while (plain_watch_next(visit, &reply)) {
    }
}

static void
on_grpc_metrics(void *arg, const char *piece, size_t size)
{
    (void)arg, (void)piece, (void)size;
    at(ON_GRPC_METRICS);
}

/* Make the server run the callback, or bring it to where the trouble will. */
static void
provoke(void)
{
    const enum hook hook = trial.place->hook;

    if (hook == ON_PAGE || hook == ON_PAGE_REPLY) {
        get_page("/page");
    } else if (hook == ON_OWN_METRICS) {
        get_page("/metrics");
    } else if (hook == ON_ROUTE_ERROR) {
        get_page("/say?unknown=1");
    } else if (hook == ON_PREFETCH) {
        visit_in_bursts();
    } else if (hook == ON_WRITABLE) {
        read_full_stream();
    } else if (hook == ON_GRPC_METRICS) {
        visitor = connected(own.address);
        rpcrt_metrics_print_grpc(own.metrics, on_grpc_metrics, NULL);
    } else if (hook == ON_METRICS) {
        rpcrt_metrics_print_workers(own.server, on_metrics, NULL);
    } else if (trial.situation == TIMEOUT) {
        visit_until_timeout();
    } else {
        if (visitor_fd >= 0) {
            tell_visitor(own.address, sizeof own.address);
        } else {
            start_visit(RPCRT_NO_DEADLINE);
        }
        if (is_in(LOST)) {
            take(&call_waits);
        }
    }
}

/* -- the server ------------------------------------------------------------ */

static void *
run_loop(void *arg)
{
    struct pollfd ready = {.events = POLLIN};

    MUST(rpcrt_server_fd(own.server, &ready.fd));
    while (!loop_ends) {
        (void)poll(&ready, 1, 20);
        (void)rpcrt_server_dispatch(own.server);
    }
    FREE(server, own.server);
    return arg;
}

static void
start_server(void)
{
    char tls_address[RPCRT_ADDRESS_SIZE];
    int fd;

    if (trial.place->hook == ON_CHILD_DONE) {
        own.upstream = connected(healthy(trial.route->own));
    }
    hooks_make_server();
    if (has(POLLED)) {
        MUST(rpcrt_server_fd(own.server, &fd));
    }
    if (has(ACTORS)) {
        own.store = has(DURABLE) ? new_channel(shared.store) : NULL;
        own.actors = turns_host(own.server, own.store, true);
    }
    if ((trial.action->uses & OWN_TLS) != 0) {
        listen_at(own.server, TLS, tls_address);
    }
    listen_at(own.server, trial.route->own, own.address);
    if (has(ACTORS)) {
        MUST(rpcrt_actors_start(own.actors, own.address));
    }
    if (has(POLLED) && pthread_create(&loop, NULL, run_loop, NULL) != 0) {
        fail("pthread_create", "no thread for the event loop");
    }
}

static void
shut_down(void)
{
    const enum hook hook = trial.place->hook;

    if (hook == ON_NOT_SERVING || hook == ON_SHUTDOWN || hook == ON_DRAIN) {
        (void)rpcrt_server_drain(own.server, 20);
    } else if (hook == ON_CTX_DRAIN) {
        (void)rpcrt_server_drain(own.server, UINT32_MAX);
    } else if (has(POLLED)) {
        loop_ends = true;
    } else {
        FREE(server, own.server);
    }
}

void
server_reach(void)
{
    const bool kills = is_in(BIT(KILLED) | BIT(KILLED_MEANWHILE));

    if (kills && trial.route->own != INPROC) {
        fork_visitor();
    }
    actions_prepare();
    start_server();
    arm();
    provoke();
    await_callback();
    kill_peer();
    trouble_has_begun();
    if (kills) {
        FREE(channel, visitor);
    } else if (trial.situation == CANCELLED) {
        rpcrt_call_cancel(visit);
    } else if (is_in(BIT(SHUTDOWN) | BIT(SHUTDOWN_MEANWHILE))) {
        shut_down();
    }
    await_action();
    if (has(POLLED)) {
        loop_ends = true;
        pthread_join(loop, NULL);
    }
    if (visitor_fd >= 0) {
        (void)close(visitor_fd);
    }
    FREE(call, visit);
    FREE(channel, visitor);
}
