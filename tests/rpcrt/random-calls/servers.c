/*
 * Run and restart servers as a supervisor does. It keeps each listening socket open, so no other
 * program can get the port.
 */
#include "rpcrt/random-calls/servers.h"

#include "core/clock.h"
#include "support/probe.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <rpcrt/health.h>
#include <rpcrt/queue.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct supervisor {
    pthread_t thread;
    uint64_t random;      /* for restarts */
    uint64_t loop_random; /* for the loop, whose number of turns varies */
    char own_address[128], address[128];
    int listener;            /* -1 at a path */
    int server_fd, queue_fd; /* -1 if unused */
    bool is_adopting;
    struct rpcrt_server *server;
    struct rpcrt_health *health;
    bool is_healthy;
    struct service service;
};

static struct supervisor supervisors[SERVERS_MAX];
static struct rpcrt_server *backend;
static char backend_address[64];
static pthread_t finisher;
static atomic_bool serving, finishing;
static _Thread_local bool is_test_thread;

/* -- one server ------------------------------------------------------------ */

void
servers_check_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)level;
    REQUIRE(arg == setup.server.log_arg && strlen(line) > 0);
}

static enum rpcrt_code
count_begin(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (setup.keeps_places && strlen(rpcrt_ctx_method(ctx)) % 2 == 0) {
        rpcrt_ctx_keep_place(ctx);
    }
    ADD(history.n_intercepted, 1);
    return RPCRT_OK;
}

static void
count_end(void *arg, struct rpcrt_ctx *ctx,
          const struct rpcrt_call_record *record)
{
    (void)arg;
    (void)ctx;
    REQUIRE(record->method[0] == '/');
    /* A server in an event loop ends no call on one of the library's threads. */
    REQUIRE(is_test_thread || !setup.event_loop);
    ADD(history.n_intercepted, -1);
}

static void
add_service(struct rpcrt_server *server, struct service *service)
{
    static rpcrt_glue_fn *const handlers[N_KINDS] = {
        handler_serve, handler_serve, handler_serve, handler_serve,
        handler_serve, handler_serve, handler_serve, handler_serve};
    static rpcrt_glue_fn *const relays[N_KINDS] = {
        relay_serve, relay_serve, relay_serve, relay_serve,
        relay_serve, relay_serve, relay_serve, relay_serve};
    rpcrt_glue_fn *const *glue = service->backend != NULL ? relays : handlers;

    REQUIRE_OK(rpcrt_server_add(server, &planned_rpc, glue, glue, service));
}

static void
start_server(struct supervisor *self)
{
    static const struct rpcrt_server_interceptor counter = {
        .begin = count_begin, .end = count_end};

    REQUIRE_OK(rpcrt_server_new(&setup.server, &self->server));
    add_service(self->server, &self->service);
    for (enum kind kind = PLAIN; kind < UPLOAD; kind++) {
        REQUIRE_OK(rpcrt_server_set_running_calls_max(
            self->server, planned_rpc.methods[kind].path,
            setup.running_calls_max[kind]));
    }
    REQUIRE_OK(rpcrt_health_new(&self->health));
    REQUIRE_OK(rpcrt_health_serve(self->server, self->health));
    self->is_healthy = true;
    REQUIRE_OK(rpcrt_http_enable(self->server, &setup.http));
    if (setup.intercepts) {
        REQUIRE_OK(rpcrt_server_add_interceptor(self->server, &counter));
    }
    if (setup.event_loop) {
        REQUIRE_OK(rpcrt_server_fd(self->server, &self->server_fd));
    }
    REQUIRE_OK(
        rpcrt_server_listen(self->server, self->own_address,
                            setup.transport.tls ? &setup.server_tls : NULL));
    self->is_adopting = setup.adopts;
}

/* A connection that was cut in the backlog is no longer connected. */
static void
adopt_next(struct supervisor *self)
{
    int fd = accept(self->listener, NULL, NULL);
    enum rpcrt_code code =
        rpcrt_server_adopt(self->server, self->own_address, fd);

    REQUIRE(code == RPCRT_OK || code == RPCRT_INVALID_ARGUMENT);
    (void)close(fd);
}

/* Run one turn of the event loop. A server with threads has no descriptor, so this only waits. */
static void
turn_loop(struct supervisor *self, int timeout_ms)
{
    struct pollfd fds[] = {
        {.fd = self->server_fd, .events = POLLIN},
        {.fd = self->queue_fd, .events = POLLIN},
        {.fd = self->is_adopting ? self->listener : -1, .events = POLLIN}};

    (void)poll(fds, 3, timeout_ms);
    if (fds[2].revents != 0) {
        adopt_next(self);
    }
    if (fds[0].revents != 0) {
        rpcrt_server_dispatch_for(self->server,
                                  PICK(&self->loop_random, 0, 1, 1000));
    }
    if (fds[1].revents != 0) {
        relay_dispatch(self->service.queue, PICK(&self->loop_random, 1, 50));
    }
}

static void
stop_server(struct supervisor *self)
{
    bool doomed = self->service.doomed;
    unsigned timeout_ms =
        doomed ? PICK(&self->random, 0, 1, 20) : FULL_DRAIN_MS;
    enum rpcrt_code code = RPCRT_OK;
    struct rpcrt_server_stats stats;

    self->is_adopting = false;
    /* Keep a relay's loop turning, because only the loop can finish its calls. */
    if (setup.relays || (setup.event_loop && draw(&self->random, 2) == 0)) {
        REQUIRE_OK(rpcrt_server_drain_start(self->server, timeout_ms));
        while ((code = rpcrt_server_drain_result(self->server)) ==
               RPCRT_LATER) {
            turn_loop(self, -1);
        }
    } else if (!doomed || draw(&self->random, 2) == 0) {
        code = rpcrt_server_drain(self->server, timeout_ms);
    }
    REQUIRE(code == RPCRT_OK || doomed);
    rpcrt_server_get_stats(self->server, &stats);
    ADD(history.n_room_waits, stats.room_waits);
    rpcrt_server_free(self->server);
    rpcrt_health_free(self->health);
}

/* Be unhealthy now and then during the load, for a few turns of the loop. */
static void
change_health(struct supervisor *self)
{
    unsigned odds = self->is_healthy ? 40 : 8;
    bool is_healthy = !history_is_loading() ||
                      self->is_healthy != (draw(&self->loop_random, odds) == 0);

    if (is_healthy != self->is_healthy) {
        self->is_healthy = is_healthy;
        REQUIRE_OK(rpcrt_health_set(self->health, "",
                                    is_healthy ? RPCRT_HEALTH_SERVING
                                               : RPCRT_HEALTH_NOT_SERVING));
    }
}

/* Wait until a server without clients counts no call, connection or byte. */
static void
await_empty_gauges(struct supervisor *self)
{
    uint64_t end_ns = rpcrt__deadline_ns(rpcrt__now_ns(), BED_TIMEOUT_MS);
    struct rpcrt_server_stats stats;

    do {
        turn_loop(self, 1);
        rpcrt_server_get_stats(self->server, &stats);
        if (stats.calls_running == 0 && stats.calls_queued == 0 &&
            stats.workers_busy == 0 && stats.workers_stalled_ms == 0 &&
            stats.sessions == 0 && stats.memory_bytes == 0 &&
            stats.sessions_opened == stats.sessions_closed) {
            return;
        }
    } while (rpcrt__now_ns() < end_ns);
    history_fail(0,
                 "without clients, a server has %u running calls, %u queued "
                 "ones, %u busy workers, %u sessions and %llu bytes",
                 stats.calls_running, stats.calls_queued, stats.workers_busy,
                 stats.sessions, (unsigned long long)stats.memory_bytes);
}

/* Restart after a number of calls, not after a time, so that a slow machine does the same work. */
static void *
supervise(void *arg)
{
    struct supervisor *self = arg;

    is_test_thread = true;
    while (serving) {
        unsigned last_id =
            LOAD(history.last_id) + 1 + draw(&self->random, setup.n_calls / 3);
        bool restarts =
            setup.restarts != NO_RESTARTS && last_id <= setup.n_calls;

        self->service.doomed = restarts && setup.restarts == ANY_RESTARTS &&
                               draw(&self->random, 5) > 0;
        start_server(self);
        while (serving && !(restarts && LOAD(history.last_id) >= last_id)) {
            if (setup.changes_health) {
                change_health(self);
            }
            turn_loop(self, 2);
        }
        if (!serving && setup.clients_leave) {
            await_empty_gauges(self);
        }
        ADD(history.n_restarts, 1);
        stop_server(self);
    }
    return NULL;
}

/* -- all servers ----------------------------------------------------------- */

static int
open_listener(unsigned *ret_port)
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof own;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int buffer = (int)setup.socket_buffer;

    if (buffer > 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer);
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
    }
    REQUIRE(bind(fd, (struct sockaddr *)&own, size) == 0);
    REQUIRE(listen(fd, SOMAXCONN) == 0);
    REQUIRE(getsockname(fd, (struct sockaddr *)&own, &size) == 0);
    *ret_port = ntohs(own.sin_port);
    return fd;
}

static void
start_backend(void)
{
    static struct service service;
    const struct rpcrt_server_options options = {
        .session_bytes_max = HELD_BYTES_MAX,
        .log = servers_check_line,
        .log_arg = setup.server.log_arg};
    const struct rpcrt_http_options http = {.held_bytes_max = HELD_BYTES_MAX};
    const char *address =
        setup.grpc_backend ? "http://127.0.0.1:0" : "tcp://127.0.0.1:0";

    backend = bed_server(&options);
    add_service(backend, &service);
    REQUIRE_OK(rpcrt_http_enable(backend, &http));
    REQUIRE_OK(rpcrt_server_listen(backend, address, NULL));
    (void)snprintf(backend_address, sizeof backend_address, "%s%s",
                   setup.grpc_backend ? "grpc" : "tcp",
                   strstr(rpcrt_server_address(backend, 0), "://"));
}

static void
choose_addresses(struct supervisor *self, unsigned number)
{
    char own_place[100], place[100];
    unsigned port;

    if (setup.transport.by_path) {
        (void)snprintf(place, sizeof place, "%s/server-%u", setup.folder,
                       number);
        memcpy(own_place, place, sizeof place);
    } else {
        self->listener = open_listener(&port);
        (void)snprintf(own_place, sizeof own_place, "%d", self->listener);
        (void)snprintf(place, sizeof place, "127.0.0.1:%u", port);
    }
    (void)snprintf(self->own_address, sizeof self->own_address, "%s%s",
                   setup.transport.server_prefix, own_place);
    if (setup.adopts) {
        (void)snprintf(
            self->own_address, sizeof self->own_address, "%.*sadopt://far",
            (int)(strlen(setup.transport.server_prefix) - strlen("fd://")),
            setup.transport.server_prefix);
    }
    (void)snprintf(self->address, sizeof self->address, "%s%s",
                   setup.transport.client_prefix, place);
}

static void
start_supervisor(unsigned number)
{
    struct supervisor *self = &supervisors[number];

    *self =
        (struct supervisor){.listener = -1, .server_fd = -1, .queue_fd = -1};
    self->random = self->loop_random = plan_random(FOR_SERVER, number);
    choose_addresses(self, number);
    if (setup.relays) {
        self->service.backend = bed_channel(backend_address, NULL);
        self->service.queue = bed_queue();
        REQUIRE_OK(rpcrt_queue_fd(self->service.queue, &self->queue_fd));
    }
    REQUIRE(pthread_create(&self->thread, NULL, supervise, self) == 0);
}

static void *
finish_deferred(void *arg)
{
    is_test_thread = true;
    while (finishing) {
        handler_finish_due();
        bed_sleep_ms(1);
    }
    return arg;
}

void
servers_start(void)
{
    serving = true;
    finishing = true;
    REQUIRE(pthread_create(&finisher, NULL, finish_deferred, NULL) == 0);
    if (setup.relays) {
        start_backend();
    }
    for (unsigned i = 0; i < setup.n_servers; i++) {
        start_supervisor(i);
    }
}

const char *
servers_address(unsigned number)
{
    return supervisors[number].address;
}

void
servers_stop(void)
{
    serving = false;
    for (unsigned i = 0; i < setup.n_servers; i++) {
        (void)pthread_join(supervisors[i].thread, NULL);
        rpcrt_queue_free(supervisors[i].service.queue);
        rpcrt_channel_free(supervisors[i].service.backend);
        if (supervisors[i].listener >= 0) {
            (void)close(supervisors[i].listener);
        }
    }
    rpcrt_server_free(backend);
    backend = NULL;
    finishing = false;
    (void)pthread_join(finisher, NULL);
}
