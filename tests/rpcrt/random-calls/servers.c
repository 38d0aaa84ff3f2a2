/*
 * Run and restart servers as a supervisor does. It keeps each listening socket open, so no other
 * program can get the port.
 */
#include "rpcrt/random-calls/servers.h"

#include "support/probe.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/queue.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Keep memory limits out of reach, so that RESOURCE_EXHAUSTED is always a fault. */
#define HELD_BYTES_MAX (1u << 30)
/* Outlast the watchdog, so that it reports a stuck drain. */
#define FULL_DRAIN_MS 3600000u

struct supervisor {
    pthread_t thread;
    const struct rpcrt_tls *tls;
    uint64_t random;      /* for restarts */
    uint64_t loop_random; /* for the loop, whose number of turns varies */
    int listener;
    int server_fd, queue_fd; /* -1 if unused */
    struct rpcrt_server *server;
    struct service service;
};

static struct supervisor supervisors[SERVERS_MAX];
static struct rpcrt_server *backend;
static char backend_address[64];
static pthread_t finisher;
static atomic_bool serving, finishing;
static _Thread_local bool is_test_thread;

/* -- one server ------------------------------------------------------------ */

/* Drop the log, because cancels and restarts cause warnings. */
static void
drop_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

/* Check that a server in an event loop logs no call on one of the library's threads. */
static void
check_thread(void *arg, const struct rpcrt_call_record *record)
{
    (void)arg;
    (void)record;
    REQUIRE(is_test_thread || !setup.event_loop);
}

static void
add_service(struct rpcrt_server *server, struct service *service)
{
    static rpcrt_glue_fn *const handlers[N_KINDS] = {
        handler_serve, handler_serve, handler_serve, handler_serve,
        handler_serve, handler_serve, handler_serve};
    static rpcrt_glue_fn *const relays[N_KINDS] = {
        relay_serve, relay_serve, relay_serve, relay_serve,
        relay_serve, relay_serve, relay_serve};
    rpcrt_glue_fn *const *glue = service->backend != NULL ? relays : handlers;

    REQUIRE_OK(rpcrt_server_add(server, &planned_rpc, glue, glue, service));
}

static void
start_server(struct supervisor *self)
{
    const struct rpcrt_server_options options = {
        .message_size_max = MESSAGE_SIZE_MAX,
        .session_bytes_max = HELD_BYTES_MAX,
        .stream_window = setup.stream_window,
        .workers_max = setup.workers_max,
        .connection_age_ms = setup.connection_age_ms,
        .connection_age_grace_ms = FULL_DRAIN_MS,
        .log = drop_line,
        .call_log = check_thread};
    const struct rpcrt_http_options http = {.held_bytes_max = HELD_BYTES_MAX,
                                            .streams_max = setup.streams_max};
    char address[32];

    (void)snprintf(address, sizeof address, "%s://%d",
                   setup.transport.server_scheme, self->listener);
    REQUIRE_OK(rpcrt_server_new(&options, &self->server));
    add_service(self->server, &self->service);
    for (enum kind kind = PLAIN; kind <= ONCE; kind++) {
        REQUIRE_OK(rpcrt_server_set_running_calls_max(
            self->server, planned_rpc.methods[kind].path,
            kind != NONBLOCKING ? setup.running_calls_max : 0));
    }
    REQUIRE_OK(rpcrt_http_enable(self->server, &http));
    if (setup.event_loop) {
        REQUIRE_OK(rpcrt_server_fd(self->server, &self->server_fd));
    }
    REQUIRE_OK(rpcrt_server_listen(self->server, address, self->tls));
}

/* Run one turn of the event loop. A server with threads has no descriptor, so this only waits. */
static void
turn_loop(struct supervisor *self, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = self->server_fd, .events = POLLIN},
                           {.fd = self->queue_fd, .events = POLLIN}};

    (void)poll(fds, 2, timeout_ms);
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
    rpcrt_server_free(self->server);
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
            turn_loop(self, 2);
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
        .session_bytes_max = HELD_BYTES_MAX, .log = drop_line};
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

/* Start a supervisor, and return its port. */
static unsigned
start_supervisor(unsigned number, const struct rpcrt_tls *tls)
{
    struct supervisor *self = &supervisors[number];
    unsigned port;

    *self = (struct supervisor){.tls = tls, .server_fd = -1, .queue_fd = -1};
    self->random = self->loop_random = plan_random(FOR_SERVER, number);
    self->listener = open_listener(&port);
    if (setup.relays) {
        self->service.backend = bed_channel(backend_address, NULL);
        self->service.queue = bed_queue();
        REQUIRE_OK(rpcrt_queue_fd(self->service.queue, &self->queue_fd));
    }
    REQUIRE(pthread_create(&self->thread, NULL, supervise, self) == 0);
    return port;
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

const char *
servers_start(const struct rpcrt_tls *tls)
{
    static char addresses[SERVERS_MAX * 64];
    size_t used = 0;

    serving = true;
    finishing = true;
    REQUIRE(pthread_create(&finisher, NULL, finish_deferred, NULL) == 0);
    if (setup.relays) {
        start_backend();
    }
    for (unsigned i = 0; i < setup.n_servers; i++) {
        used += (size_t)snprintf(addresses + used, sizeof addresses - used,
                                 "%s%s://127.0.0.1:%u", i > 0 ? "," : "",
                                 setup.transport.client_scheme,
                                 start_supervisor(i, tls));
    }
    return addresses;
}

void
servers_stop(void)
{
    serving = false;
    for (unsigned i = 0; i < setup.n_servers; i++) {
        (void)pthread_join(supervisors[i].thread, NULL);
        rpcrt_queue_free(supervisors[i].service.queue);
        rpcrt_channel_free(supervisors[i].service.backend);
        (void)close(supervisors[i].listener);
    }
    rpcrt_server_free(backend);
    backend = NULL;
    finishing = false;
    (void)pthread_join(finisher, NULL);
}
