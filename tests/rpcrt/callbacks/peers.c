/*
 * Plain servers and channels, which the places call and the actions use.
 */
#include "actors/box.rpc.h"
#include "trial.h"

#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

struct shared shared;

static const char *const schemes[N_TRANSPORTS] = {[TCP] = "tcp",
                                                  [INPROC] = "inproc",
                                                  [TLS] = "tls+tcp",
                                                  [GRPC] = "grpc",
                                                  [CONNECT] = "connect"};

static struct rpcrt_server *inproc_backend, *doomed;
static struct rpcrt_ctx *parked;
static sem_t has_parked;
static pid_t peer;
static int held_ports[8]; /* their sockets */
static atomic_size_t n_held_ports;

static void
release_ports(void)
{
    while (n_held_ports > 0) {
        (void)close(held_ports[--n_held_ports]);
    }
}

void
peers_init(void)
{
    sem_init(&has_parked, 0, 0);
    release_ports(); /* The runner holds them too. */
}

void
peers_end(void)
{
    FREE(server, inproc_backend);
    release_ports();
}

bool
is_http(enum transport transport)
{
    return (BIT(transport) & HTTP) != 0;
}

/* -- addresses ------------------------------------------------------------- */

/* Let the kernel choose a port, and hold it until peers_end(). A channel that dials
 * after its server has gone then can't reach another program. support/port.h
 * explains this, but needs criterion. */
static unsigned
hold_port(void)
{
    struct sockaddr_in name = {.sin_family = AF_INET,
                               .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof name;
    const size_t i = n_held_ports++;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;

    if (i >= COUNT(held_ports)) {
        fail("held_ports", "is too small");
    }
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(fd, (struct sockaddr *)&name, size) != 0 ||
        getsockname(fd, (struct sockaddr *)&name, &size) != 0) {
        fail("bind", strerror(errno));
    }
    held_ports[i] = fd;
    return ntohs(name.sin_port);
}

void
new_address(enum transport transport, char ret_address[RPCRT_ADDRESS_SIZE])
{
    static atomic_uint n_names;

    if (transport == INPROC) {
        (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE, "inproc://%u",
                       n_names++);
    } else {
        (void)snprintf(ret_address, RPCRT_ADDRESS_SIZE, "%s://127.0.0.1:%u",
                       schemes[transport], hold_port());
    }
}

/* -- servers --------------------------------------------------------------- */

static void
finish_cancelled(void *ctx)
{
    rpcrt_ctx_finish(ctx, RPCRT_CANCELLED);
}

static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx, const Test__Callbacks__Text *request)
{
    (void)self;
    if (strcmp(request->text, "park") == 0) {
        parked = ctx;
        sem_post(&has_parked);
        return RPCRT_LATER;
    }
    if (strcmp(request->text, "hold") == 0) {
        rpcrt_ctx_on_cancel(ctx, finish_cancelled, ctx);
        return RPCRT_LATER;
    }
    MUST(rpcrt_ctx_set_header(ctx, "note", "x", 1));
    return rpcrt_ctx_set_trailer(ctx, "note", "x", 1);
}

static enum rpcrt_code
say(void *self, struct rpcrt_ctx *ctx, const Test__Callbacks__Text *request,
    Test__Callbacks__Text *reply)
{
    static char url[] = "type.googleapis.com/test.box.Label";
    static Google__Protobuf__Any label = GOOGLE__PROTOBUF__ANY__INIT;

    if (strcmp(request->text, "any") == 0) {
        reply->extra = rpcrt_ctx_alloc(ctx, sizeof label);
        if (reply->extra == NULL) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
        *reply->extra = label;
        reply->extra->type_url = url;
        reply->text = "any";
    }
    return watch(self, ctx, request);
}

struct rpcrt_ctx *
await_parked(void)
{
    take(&has_parked);
    return parked;
}

struct rpcrt_server *
plain_server(enum transport transport)
{
    static const struct plain_service service = {.say = say, .watch = watch};
    const struct rpcrt_server_options options = {.keepalive_ms = NEVER_MS,
                                                 .log = actions_log};
    struct rpcrt_server *server;

    MUST(rpcrt_server_new(&options, &server));
    MUST(plain_serve(server, &service, NULL));
    MUST(rpcrt_server_add_types(server, &actors_box_proto));
    MUST(rpcrt_server_set_blocking(server, "/test.callbacks.Plain/Say", false));
    if (is_http(transport)) {
        MUST(rpcrt_http_enable(server, NULL));
    }
    return server;
}

/* `dialed` is the address as clients write it. */
static void
listen_for(struct rpcrt_server *server, enum transport transport,
           const char *dialed)
{
    char address[RPCRT_ADDRESS_SIZE];

    (void)snprintf(address, sizeof address, "%s%s",
                   is_http(transport) ? "http" : schemes[transport],
                   strchr(dialed, ':'));
    MUST(rpcrt_server_listen(server, address,
                             transport == TLS ? &shared.server_tls : NULL));
}

void
listen_at(struct rpcrt_server *server, enum transport transport,
          char ret_address[RPCRT_ADDRESS_SIZE])
{
    new_address(transport, ret_address);
    listen_for(server, transport, ret_address);
}

const char *
healthy(enum transport transport)
{
    if (transport == INPROC && inproc_backend == NULL) {
        inproc_backend = plain_server(INPROC);
        listen_at(inproc_backend, INPROC, shared.backends[INPROC]);
    }
    return shared.backends[transport];
}

/* -- processes ------------------------------------------------------------- */

pid_t
fork_child(void)
{
    const pid_t parent = getpid();
    const pid_t pid = fork();

    if (pid < 0) {
        fail("fork", strerror(errno));
    }
    if (pid == 0 &&
        (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)) {
        _exit(1);
    }
    return pid;
}

pid_t
fork_server(enum transport transport, char ret_address[RPCRT_ADDRESS_SIZE])
{
    char ready = 0;
    int ends[2];
    pid_t pid;

    new_address(transport, ret_address);
    if (pipe(ends) != 0) {
        fail("pipe", strerror(errno));
    }
    pid = fork_child();
    if (pid == 0) {
        listen_for(plain_server(transport), transport, ret_address);
        if (write(ends[1], &ready, 1) == 1) {
            (void)pause();
        }
        _exit(1);
    }
    (void)close(ends[1]);
    if (read(ends[0], &ready, 1) != 1) {
        fail(schemes[transport], "the server didn't start");
    }
    (void)close(ends[0]);
    return pid;
}

pid_t
fork_peer(void)
{
    peer = fork_child();
    return peer;
}

void
kill_peer(void)
{
    if (peer > 0) {
        (void)kill(peer, SIGKILL);
        (void)waitpid(peer, NULL, 0);
        peer = 0;
    }
}

void
choose_server(void)
{
    const enum transport transport = trial.route->own;

    if (trial.situation == REFUSED) {
        new_address(transport, own.address);
    } else if (!is_in(BIT(KILLED) | BIT(KILLED_MEANWHILE))) {
        memcpy(own.address, healthy(transport), sizeof own.address);
    } else if (transport == INPROC) {
        doomed = plain_server(INPROC);
        listen_at(doomed, INPROC, own.address);
    } else {
        peer = fork_server(transport, own.address);
    }
}

struct rpcrt_server *
take_doomed_server(void)
{
    struct rpcrt_server *server = doomed;

    doomed = NULL;
    return server;
}

/* -- clients --------------------------------------------------------------- */

const Test__Callbacks__Text *
text(const char *words)
{
    static _Thread_local Test__Callbacks__Text message;

    message = (Test__Callbacks__Text)TEST__CALLBACKS__TEXT__INIT;
    message.text = words;
    return &message;
}

struct rpcrt_channel_options
channel_options(const char *address)
{
    return (struct rpcrt_channel_options){
        .tls = rpcrt_address_uses_tls(address) ? &shared.client_tls : NULL,
        .connect_timeout_ms = NEVER_MS,
        .keepalive_ms = NEVER_MS};
}

struct rpcrt_channel *
new_channel(const char *address)
{
    const struct rpcrt_channel_options options = channel_options(address);
    struct rpcrt_channel *channel;

    if (address[0] == '\0') {
        fail("a channel", "has no address");
    }
    MUST(rpcrt_channel_new(address, &options, &channel));
    return channel;
}

struct rpcrt_call *
new_call(struct rpcrt_channel *channel)
{
    struct rpcrt_call *call;

    MUST(rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &call));
    return call;
}

void
round_trip(struct rpcrt_channel *channel, unsigned codes)
{
    struct rpcrt_call *call = new_call(channel);
    const enum rpcrt_code code = plain_say(call, text("hi"), NULL);
    const char *message = rpcrt_call_message(call);

    if (code != RPCRT_OK && ((codes & BIT(code)) == 0 || message[0] == '\0')) {
        fail(rpcrt_code_name(code), message);
    }
    rpcrt_call_free(call);
}

struct rpcrt_channel *
connected(const char *address)
{
    struct rpcrt_channel *channel = new_channel(address);

    round_trip(channel, 0);
    return channel;
}

int
dial(const char *port)
{
    const struct sockaddr_in name = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (connect(fd, (const struct sockaddr *)&name, sizeof name) != 0) {
        fail("connect", strerror(errno));
    }
    return fd;
}
