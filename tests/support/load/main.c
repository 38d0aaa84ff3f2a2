/*
 * Runs one load, with a client that keeps reading: see load.h. Prints how many
 * calls have failed, by how many KiB the server has grown at its peak, and how
 * often the ticker has waited for room.
 */
#include "support/load/load.h"

#include "rpcproxy/proxy.h"
#include "support/load.client.h"
#include <poll.h>
#include <pthread.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHANNELS_MAX 8u
#define TIMEOUT_MS 200000

static struct rpcrt_channel *channels[CHANNELS_MAX];
static atomic_uint n_failed;
static unsigned n_late_ticks;
static sem_t ended;
static pthread_barrier_t audience;

/* -- settings -------------------------------------------------------------- */

void
load_die(const char *what)
{
    (void)fprintf(stderr, "load: false: %s; %s\n", what, rpcrt_last_error());
    _exit(2);
}

static const char *
setting(const char *name)
{
    const char *value = getenv(name);

    MUST(value != NULL);
    return value;
}

unsigned
load_number(const char *name)
{
    return (unsigned)strtoul(setting(name), NULL, 10);
}

bool
load_is(const char *name, const char *value)
{
    return strcmp(setting(name), value) == 0;
}

Load__Piece
load_piece(const char *name)
{
    static uint8_t zeros[RPCRT_DEFAULT_MESSAGE_SIZE_MAX];
    Load__Piece piece = LOAD__PIECE__INIT;

    piece.data = (ProtobufCBinaryData){load_number(name), zeros};
    return piece;
}

/* -- calls ----------------------------------------------------------------- */

static void
on_end(struct rpcrt_call *call, void *unused)
{
    (void)unused;
    if (rpcrt_call_code(call) != RPCRT_OK &&
        rpcrt_call_code(call) != RPCRT_CANCELLED && n_failed++ == 0) {
        (void)fprintf(stderr, "%s\n", rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    MUST(sem_post(&ended) == 0);
}

static void *
run_stream(void *call)
{
    const Load__Piece request = load_piece("request");
    bool (*next)(struct rpcrt_call *, const Load__Piece **) = load_chat_next;
    unsigned n_left = load_number("pieces");
    const Load__Piece *piece;

    if (load_is("handler", "download")) {
        load_download_open(call, &request);
        next = load_download_next;
    } else if (load_is("handler", "feed")) {
        load_feed_open(call, &request);
        next = load_feed_next;
    } else if (load_is("handler", "broadcast")) {
        load_broadcast_open(call, &request);
        next = load_broadcast_next;
    } else {
        load_chat_open(call);
    }
    while (n_left > 0 &&
           (next != load_chat_next || load_chat_send(call, &request)) &&
           next(call, &piece)) {
        n_left -= piece->data.len == load_number("reply");
        (void)poll(NULL, 0, (int)load_number("read_ms"));
    }
    if (next == load_broadcast_next) {
        (void)pthread_barrier_wait(&audience);
        rpcrt_call_cancel(call);
    }
    MUST(rpcrt_call_finish(call, NULL) > RPCRT_CANCELLED || n_left == 0);
    on_end(call, NULL);
    return NULL;
}

/* Start `n` calls at once, and wait for them. */
static void
run_batch(unsigned n)
{
    const Load__Piece request = load_piece("request");
    pthread_t threads[LOAD_CALLS_MAX];
    unsigned n_threads = 0;

    MUST(n <= LOAD_CALLS_MAX);
    for (unsigned i = 0; i < n; i++) {
        struct rpcrt_call *call;

        MUST(rpcrt_call_new(channels[i % load_number("connections")],
                            TIMEOUT_MS, &call) == RPCRT_OK);
        if (load_is("handler", "block")) {
            load_block_start(call, &request, on_end, NULL);
        } else if (load_is("handler", "quick")) {
            load_quick_start(call, &request, on_end, NULL);
        } else if (load_is("handler", "later")) {
            load_later_start(call, &request, on_end, NULL);
        } else {
            MUST(pthread_create(&threads[n_threads++], NULL, run_stream,
                                call) == 0);
        }
    }
    for (unsigned i = 0; i < n; i++) {
        MUST(sem_wait(&ended) == 0);
        MUST(i >= n_threads || pthread_join(threads[i], NULL) == 0);
    }
}

static void *
read_ticks(void *call)
{
    const Load__Piece *piece;

    while (load_feed_next(call, &piece)) {
        n_late_ticks += piece->data.len > 0;
    }
    return NULL;
}

static void
run_beside_ticker(unsigned n)
{
    const Load__Piece empty = LOAD__PIECE__INIT;
    const Load__Piece *piece;
    struct rpcrt_call *call;
    pthread_t thread;

    MUST(rpcrt_call_new(channels[0], TIMEOUT_MS, &call) == RPCRT_OK);
    load_feed_open(call, &empty);
    MUST(load_feed_next(call, &piece));
    MUST(pthread_create(&thread, NULL, read_ticks, call) == 0);
    run_batch(n);
    rpcrt_call_cancel(call);
    MUST(pthread_join(thread, NULL) == 0);
    MUST(load_feed_finish(call) == RPCRT_CANCELLED);
    rpcrt_call_free(call);
}

static void
run_client(int port)
{
    unsigned n_channels = load_number("connections");
    char target[RPCRT_ADDRESS_SIZE];
    char address[RPCRT_ADDRESS_SIZE];
    struct proxy_options line = {.listen = "tcp://127.0.0.1:0",
                                 .target = target};
    struct proxy_error error;
    struct proxy *proxy = NULL;

    (void)snprintf(target, sizeof target, "tcp://127.0.0.1:%d", port);
    line.plan.faults[PROXY_UP].bytes_per_s = load_number("speed");
    line.plan.faults[PROXY_DOWN] = line.plan.faults[PROXY_UP];
    MUST(load_is("speed", "0") ||
         proxy_start(&line, &error, &proxy) == RPCRT_OK);
    (void)snprintf(address, sizeof address, "%s%s", setting("scheme"),
                   strchr(proxy != NULL ? proxy_address(proxy) : target, ':'));
    MUST(n_channels <= CHANNELS_MAX && sem_init(&ended, 0, 0) == 0);
    MUST(pthread_barrier_init(&audience, NULL, load_number("calls")) == 0);
    MUST(rpcrt_http_enable_clients() == RPCRT_OK);
    for (unsigned i = 0; i < n_channels; i++) {
        MUST(rpcrt_channel_new(address, NULL, &channels[i]) == RPCRT_OK);
    }
    run_batch(load_number("warm_calls"));
    (load_is("ticker", "True") ? run_beside_ticker
                               : run_batch)(load_number("calls"));
    for (unsigned i = 0; i < n_channels; i++) {
        rpcrt_channel_free(channels[i]);
    }
    if (proxy != NULL) {
        proxy_stop(proxy);
    }
}

/* -- the server's process -------------------------------------------------- */

static long
peak_kib(pid_t process)
{
    char text[256];
    FILE *file;
    long kib;

    (void)snprintf(text, sizeof text, "/proc/%d/status", process);
    MUST((file = fopen(text, "r")) != NULL);
    do {
        MUST(fgets(text, sizeof text, file) != NULL);
    } while (sscanf(text, "VmHWM: %ld", &kib) != 1);
    (void)fclose(file);
    return kib;
}

int
main(void)
{
    long idle_kib;
    pid_t server;
    int ends[2];
    int status;
    int port;

    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    MUST((server = fork()) >= 0);
    (void)close(ends[server != 0]);
    if (server == 0) {
        load_run_server(ends[1]);
        return 0;
    }
    MUST(read(ends[0], &port, sizeof port) == sizeof port);
    idle_kib = peak_kib(server);
    run_client(port);
    (void)printf("%u %ld %u\n", n_failed, peak_kib(server) - idle_kib,
                 n_late_ticks);
    (void)close(ends[0]);
    MUST(waitpid(server, &status, 0) == server && status == 0);
    return 0;
}
