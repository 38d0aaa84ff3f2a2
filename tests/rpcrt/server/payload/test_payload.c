/*
 * Large messages are sent from where they were packed. The allocator of these
 * tests overwrites freed memory, so a payload that is freed too early arrives wrong.
 */
#include "rpcrt/server/payload/valve.h"
#include "server/server.h"
#include "support/faulty_alloc.h"
#include "support/port.h"
#include "support/probe.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* More than the sockets of a stalled connection hold. */
#define LARGE ((size_t)3 << 20)
/* The bytes that pass before a connection stalls. */
#define BEFORE_STALL 100000

#define BOTH_SCHEMES(name)                                                     \
    static void name(const char *scheme);                                      \
    Test(payload, name##_native, .timeout = 60)                                \
    {                                                                          \
        name("tcp");                                                           \
    }                                                                          \
    Test(payload, name##_grpc, .timeout = 60)                                  \
    {                                                                          \
        name("grpc");                                                          \
    }                                                                          \
    static void name(const char *scheme)

/* -- the library's writes -------------------------------------------------- */

static atomic_size_t
    gathered; /* bytes sent by calls with more than two parts */
static atomic_size_t
    write_max; /* if not 0, such a call sends at most this much */

static atomic_bool overrates; /* sockets seem to have space for everything */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
ssize_t __real_sendmsg(int fd, const struct msghdr *message, int flags);
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags);
size_t __real_http_socket_space(int fd);
size_t __wrap_http_socket_space(int fd);

size_t
__wrap_http_socket_space(int fd)
{
    return overrates ? LARGE : __real_http_socket_space(fd);
}

ssize_t
__wrap_sendmsg(int fd, const struct msghdr *message, int flags)
{
    struct iovec parts[256];
    struct msghdr shorter = *message;
    size_t left = write_max > 0 ? write_max : SIZE_MAX;
    ssize_t n;

    if (message->msg_iovlen <= 2) {
        return __real_sendmsg(fd, message, flags);
    }
    for (size_t i = 0; i < (size_t)message->msg_iovlen; i++) {
        parts[i] = message->msg_iov[i];
        parts[i].iov_len = parts[i].iov_len < left ? parts[i].iov_len : left;
        left -= parts[i].iov_len;
    }
    shorter.msg_iov = parts;
    n = __real_sendmsg(fd, &shorter, flags);
    gathered += n > 0 ? (size_t)n : 0;
    return n;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* -- a channel and a server with a valve between them ---------------------- */

struct line {
    struct probe probe;
    struct rpcrt_server *server;
    struct valve valve;
    struct rpcrt_channel *channel;
    size_t idle_bytes; /* allocated after the first small call */
};

static struct rpcrt_http_options http_options;

static void
enable_http(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, &http_options), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

/* Wait until at most `size` more bytes are allocated than for the idle line. */
static void
await_memory(const struct line *line, size_t size)
{
    for (unsigned ms = 0; faulty_alloc_live_bytes() > line->idle_bytes + size;
         ms++) {
        cr_assert_lt(ms, BED_TIMEOUT_MS / 4, "%zu bytes are held",
                     faulty_alloc_live_bytes() - line->idle_bytes);
        bed_sleep_ms(1);
    }
}

static void
line_check(const struct line *line, size_t size)
{
    CALL(call, line->channel);
    bed_echo(call, size);
}

static void
line_open(struct line *line, const char *scheme, size_t session_bytes_max,
          const char *config)
{
    const struct rpcrt_server_options server = {
        .session_bytes_max = session_bytes_max,
        .loan_bytes_max = RPCRT_NO_LOANS};
    const struct rpcrt_channel_options channel = {.service_config = config};
    char address[64];

    memset(line, 0, sizeof *line);
    faulty_alloc_install();
    bed_before_listening = enable_http;
    line->server =
        bed_serve(&line->probe,
                  port_keep(strcmp(scheme, "tcp") == 0 ? "tcp://127.0.0.1:0"
                                                       : "http://127.0.0.1:0"),
                  NULL, &server);
    valve_open(&line->valve,
               port_number(rpcrt_server_address(line->server, 0)));
    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u", scheme,
                   line->valve.port);
    line->channel = bed_channel(address, &channel);
    line_check(line, 1);
    valve_set_option(&line->valve, SOL_SOCKET, SO_SNDBUF, 128 << 10);
    line->idle_bytes = faulty_alloc_live_bytes();
}

/* Close both ends, even if the valve is shut, and check that no payload leaks. */
static void
line_close(struct line *line)
{
    rpcrt_channel_free(line->channel);
    rpcrt_server_free(line->server);
    valve_close(&line->valve);
    line->idle_bytes = 0;
    await_memory(line, 30000);
}

#define LINE(...) OPEN(line, __VA_ARGS__)

static struct rpcrt_server_stats
stats_of(const struct line *line)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(line->server, &stats);
    return stats;
}

/* Wait until the server has seen `n` calls, and rejected at least `n_refused`. */
static void
await_calls(const struct line *line, uint64_t n, uint64_t n_refused)
{
    for (unsigned ms = 0;; ms++) {
        struct rpcrt_server_stats stats = stats_of(line);

        if (stats.calls_started + stats.calls_refused >= n &&
            stats.calls_refused >= n_refused) {
            return;
        }
        cr_assert_lt(ms, BED_TIMEOUT_MS / 4);
        bed_sleep_ms(1);
    }
}

static void
start(struct rpcrt_call *call, size_t size)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    request.payload = (ProtobufCBinaryData){size, probe_pattern(7)};
    probe_look_start(call, &request, NULL, NULL);
}

/* Wait for a started call, check any reply, and return the call's code. */
static enum rpcrt_code
finish(struct rpcrt_call *call, size_t size)
{
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;

    cr_assert_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK);
    code = probe_look_take(call, &reply);
    cr_assert(code != RPCRT_OK || (reply->payload.len == size &&
                                   probe_is_pattern(reply->payload, 7)));
    return code;
}

/* Start a large call, and wait until its request or its reply is stuck. */
static void
stall(struct line *line, enum valve_way way, struct rpcrt_call *call)
{
    valve_limit(&line->valve, way, BEFORE_STALL);
    start(call, LARGE);
    bed_await(&line->valve.stalled, 1);
}

/* Echo `n` messages through a stream, sending all before reading any. */
static void
chat(const struct line *line, unsigned n, size_t size)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;

    CALL(call, line->channel);
    probe_chat_open(call);
    for (unsigned i = 0; i < n; i++) {
        step.payload = (ProtobufCBinaryData){size, probe_pattern(i)};
        cr_assert(probe_chat_send(call, &step));
    }
    for (unsigned i = 0; i < n; i++) {
        cr_assert(probe_chat_next(call, &reply), "%s",
                  rpcrt_call_message(call));
        cr_assert(reply->payload.len == size &&
                  probe_is_pattern(reply->payload, i));
    }
    probe_chat_close_send(call);
    cr_assert_not(probe_chat_next(call, &reply));
    expect_ok(call, probe_chat_finish(call));
}

/* -- sending --------------------------------------------------------------- */

/* A message is copied if it meets another write, so this allows many tries. */
BOTH_SCHEMES(is_not_copied_by_either_side)
{
    const size_t size = 80000;

    LINE(line, scheme, 0, NULL);
    for (unsigned streams = 0; streams < 2; streams++) {
        unsigned n = 0;

        do {
            cr_assert_lt(n++, 100, "streams: %u", streams);
            gathered = 0;
            if (streams) {
                chat(&line, 1, size);
            } else {
                line_check(&line, size);
            }
        } while (gathered < 2 * size);
    }
}

BOTH_SCHEMES(arrives_whole_wherever_a_write_ends)
{
    LINE(line, scheme, 0, NULL);
    for (size_t size = 1; size < 200000; size += size / 2 + 1) {
        write_max = size;
        line_check(&line, 140000);
        chat(&line, 4, 33000 + size / 2);
    }
}

/* -- stalled connections --------------------------------------------------- */

/* The calls end, and their replies are freed, long before the last one is sent. */
BOTH_SCHEMES(arrives_whole_after_a_stall)
{
    for (enum valve_way way = TO_SERVER; way <= TO_CLIENT; way++) {
        LINE(line, scheme, 0, NULL);
        CALL_ARRAY(calls, 12);

        valve_limit(&line.valve, way, BEFORE_STALL);
        for (unsigned i = 0; i < 12; i++) {
            calls[i] = bed_call(line.channel, BED_TIMEOUT_MS);
            start(calls[i], 150000);
        }
        bed_await(&line.valve.stalled, 1);
        await_calls(&line, way == TO_CLIENT ? 9 : 0, 0);
        valve_release(&line.valve);
        for (unsigned i = 0; i < 12; i++) {
            expect_ok(calls[i], finish(calls[i], 150000));
        }
    }
}

BOTH_SCHEMES(counts_towards_session_bytes_max_while_stalled)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    LINE(line, scheme, LARGE + 1000, NULL);
    CALL(first, line.channel);
    CALL(second, line.channel);
    request.reply_size = LARGE;
    valve_limit(&line.valve, TO_CLIENT, BEFORE_STALL);
    probe_look_start(first, &request, NULL, NULL);
    bed_await(&line.valve.stalled, 1);
    start(second, 2000);
    await_calls(&line, 0, 1);
    valve_release(&line.valve);
    expect_code(second, RPCRT_RESOURCE_EXHAUSTED, finish(second, 0));
    cr_assert_not_null(strstr(rpcrt_call_message(second), "session_bytes_max"));
    cr_assert_eq(rpcrt_call_wait(first, BED_TIMEOUT_MS), RPCRT_OK);
    line_check(&line, LARGE);
}

/* The port frames little more than its socket accepts. Any excess counts. */
Test(payload, counts_towards_held_bytes_max_if_too_much_was_framed,
     .timeout = 60)
{
    http_options.held_bytes_max = 50000;
    for (unsigned i = 0; i < 2; i++) {
        LINE(line, "grpc", 0, NULL);
        CALL(first, line.channel);
        CALL(second, line.channel);
        CALL(marker, line.channel);
        overrates = i == 1;
        valve_set_option(&line.valve, SOL_SOCKET, SO_SNDBUF, 64 << 10);
        stall(&line, TO_CLIENT, first);
        start(second, 10);
        probe_chat_open(marker);
        bed_await(&line.probe.n_streaming, 1);
        valve_release(&line.valve);
        expect_code(second, overrates ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK,
                    finish(second, 10));
        expect_ok(first, finish(first, LARGE));
    }
}

/* Such a socket refuses bytes long before its buffer is full. */
Test(payload, is_not_framed_beyond_the_limit_for_unsent_bytes)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    cr_assert_eq(setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){1000},
                            sizeof(int)),
                 0);
    cr_expect_eq(__real_http_socket_space(fd), 1000);
    (void)close(fd);
}

/* An ended call no longer counts, so its reply must not stay either. */
BOTH_SCHEMES(is_freed_by_a_cancel_while_stalled)
{
    LINE(line, scheme, 0, NULL);
    {
        CALL(call, line.channel);
        stall(&line, TO_CLIENT, call);
    }
    await_memory(&line, LARGE / 4);
    valve_release(&line.valve);
    line_check(&line, 200000);
}

/* The client's cancellation doesn't get through, so the server acts by itself. */
BOTH_SCHEMES(is_freed_by_the_deadline_while_stalled)
{
    bool seen = false;

    for (uint32_t ms = 200; !seen; ms *= 2) {
        LINE(line, scheme, 0, NULL);
        {
            CALL_OF(call, bed_call(line.channel, ms));
            valve_limit(&line.valve, TO_CLIENT, BEFORE_STALL);
            start(call, LARGE);
            while (!seen && rpcrt_call_wait(call, 1) != RPCRT_OK) {
                seen = line.valve.stalled;
            }
            valve_limit(&line.valve, TO_SERVER, 0);
            expect_code(call, RPCRT_DEADLINE_EXCEEDED, finish(call, 0));
        }
        if (seen) {
            await_memory(&line, LARGE / 4);
            valve_release(&line.valve);
            line_check(&line, 200000);
        }
    }
}

BOTH_SCHEMES(lets_a_cancelled_call_be_reused_while_stalled)
{
    LINE(line, scheme, 0, NULL);
    CALL(call, line.channel);
    stall(&line, TO_SERVER, call);
    rpcrt_call_cancel(call);
    expect_code(call, RPCRT_CANCELLED, finish(call, 0));
    start(call, LARGE - 1);
    valve_release(&line.valve);
    expect_ok(call, finish(call, LARGE - 1));
}

#define POLICY(text)                                                           \
    "{\"methodConfig\": [{\"name\": [{}], \"waitForReady\": true, " text "}]}"

BOTH_SCHEMES(is_retried_after_a_cut)
{
    for (enum valve_way way = TO_SERVER; way <= TO_CLIENT; way++) {
        LINE(line, scheme, 0,
             POLICY("\"retryPolicy\": {\"maxAttempts\": 3, \"initialBackoff\": "
                    "\"0.001s\", "
                    "\"maxBackoff\": \"1s\", \"backoffMultiplier\": 2, "
                    "\"retryableStatusCodes\": [\"UNAVAILABLE\"]}"));
        CALL(call, line.channel);
        stall(&line, way, call);
        valve_cut(&line.valve);
        expect_ok(call, finish(call, LARGE));
        cr_assert_gt(rpcrt_call_attempts(call), 1);
    }
}

BOTH_SCHEMES(is_shared_by_hedged_attempts)
{
    LINE(line, scheme, 0,
         POLICY("\"hedgingPolicy\": {\"maxAttempts\": 3, \"hedgingDelay\": "
                "\"0s\"}"));
    CALL(call, line.channel);
    stall(&line, TO_SERVER, call);
    valve_release(&line.valve);
    expect_ok(call, finish(call, LARGE));
    cr_assert_gt(rpcrt_call_attempts(call), 1);
}

static void *
drain(void *server)
{
    (void)rpcrt_server_drain(server, BED_TIMEOUT_MS);
    return NULL;
}

BOTH_SCHEMES(is_delivered_by_a_graceful_shutdown)
{
    pthread_t thread;

    LINE(line, scheme, 0, NULL);
    CALL(call, line.channel);
    stall(&line, TO_CLIENT, call);
    cr_assert_eq(pthread_create(&thread, NULL, drain, line.server), 0);
    while (!line.server->draining) {
        bed_sleep_ms(1);
    }
    valve_release(&line.valve);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    expect_ok(call, finish(call, LARGE));
}

BOTH_SCHEMES(is_freed_by_a_shutdown_while_stalled)
{
    for (enum valve_way way = TO_SERVER; way <= TO_CLIENT; way++) {
        LINE(line, scheme, 0, NULL);
        CALL(call, line.channel);
        stall(&line, way, call);
        (void)rpcrt_server_drain(line.server, 1);
    }
}
