/*
 * memory_bytes_max caps what the calls of all connections hold, and slow clients
 * don't keep it from the others.
 */
#include "rpcrt/server/payload/valve.h"
#include "support/port.h"
#include "support/probe.h"

#include <netinet/in.h>
#include <rpcrt/health.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define BUDGET ((size_t)2 << 20)
#define PICTURE ((size_t)190000)
/* The fewest pictures that fill half of the budget. */
#define N_PICTURES 6u
/* The bytes that pass before a connection stalls: more than a native message. */
#define BEFORE_STALL 330000

#define BOTH_SCHEMES(name)                                                     \
    static void name(const char *scheme);                                      \
    Test(budget, name##_native, .timeout = 60)                                 \
    {                                                                          \
        name("tcp");                                                           \
    }                                                                          \
    Test(budget, name##_grpc, .timeout = 60)                                   \
    {                                                                          \
        name("grpc");                                                          \
    }                                                                          \
    static void name(const char *scheme)

/* -- a server with a budget, and two clients ------------------------------- */

struct fixture {
    struct probe probe;
    struct rpcrt_health *health;
    struct rpcrt_server *server;
    struct valve valve;
    struct rpcrt_channel *slow; /* goes through the valve */
    struct rpcrt_channel *other;
    atomic_uint logged_rejections; /* 0 or 1 */
    atomic_uint logged_evictions;
};

static struct rpcrt_health *next_health;
static uint32_t workers_max;

static void
add_services(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_health_serve(server, next_health), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
on_log(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct fixture *fixture = arg;

    if (level == RPCRT_LOG_WARNING && strstr(line, "memory_bytes_max")) {
        fixture->logged_rejections |= strstr(line, "calls rejected") != NULL;
        fixture->logged_evictions |= strstr(line, "calls ended") != NULL;
    }
}

static struct rpcrt_channel *
dial(const char *scheme, unsigned port)
{
    struct rpcrt_channel *channel;
    char address[64];

    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u", scheme, port);
    channel = bed_channel(address, NULL);
    CALL(call, channel);
    bed_echo(call, 1);
    return channel;
}

static void
fixture_open(struct fixture *fixture, const char *scheme)
{
    const struct rpcrt_server_options options = {.memory_bytes_max = BUDGET,
                                                 .workers_max = workers_max,
                                                 .log = on_log,
                                                 .log_arg = fixture};

    memset(fixture, 0, sizeof *fixture);
    cr_assert_eq(rpcrt_health_new(&fixture->health), RPCRT_OK);
    next_health = fixture->health;
    bed_before_listening = add_services;
    fixture->server =
        bed_serve(&fixture->probe,
                  port_keep(strcmp(scheme, "tcp") == 0 ? "tcp://127.0.0.1:0"
                                                       : "http://127.0.0.1:0"),
                  NULL, &options);
    valve_open(&fixture->valve,
               port_number(rpcrt_server_address(fixture->server, 0)));
    fixture->slow = dial(scheme, fixture->valve.port);
    valve_set_option(&fixture->valve, SOL_SOCKET, SO_SNDBUF, 32 << 10);
    fixture->other = dial(scheme, fixture->valve.server_port);
}

static struct rpcrt_server_stats
stats_of(const struct fixture *fixture)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(fixture->server, &stats);
    return stats;
}

/* Wait until the server counts from `least` to `most` bytes. */
static void
await_bytes(const struct fixture *fixture, size_t least, size_t most)
{
    for (unsigned ms = 0;; ms++) {
        uint64_t bytes = stats_of(fixture).memory_bytes;

        if (bytes >= least && bytes <= most) {
            return;
        }
        cr_assert_lt(ms, BED_TIMEOUT_MS / 2, "%zu bytes are counted",
                     (size_t)bytes);
        bed_sleep_ms(1);
    }
}

/* Disconnect the clients, and check that the whole budget is free again. */
static void
fixture_close(struct fixture *fixture)
{
    rpcrt_channel_free(fixture->slow);
    rpcrt_channel_free(fixture->other);
    valve_close(&fixture->valve);
    await_bytes(fixture, 0, 0);
    rpcrt_server_free(fixture->server);
    rpcrt_health_free(fixture->health);
}

#define FIXTURE(...) OPEN(fixture, __VA_ARGS__)

/* Start a call of the non-blocking Echo. */
static struct rpcrt_call *
start_echo(struct rpcrt_channel *channel, size_t size, size_t reply_size)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    request.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    request.reply_size = (uint32_t)reply_size;
    probe_echo_start(call, &request, NULL, NULL);
    return call;
}

/* Start a call whose handler waits for `go_on`, cancelled or not. */
static struct rpcrt_call *
start_waiting(struct rpcrt_channel *channel)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;

    request.ms = 60000;
    request.payload = (ProtobufCBinaryData){PICTURE, probe_pattern(0)};
    probe_wait_start(call, &request, NULL, NULL);
    return call;
}

/* Open an upload whose handler waits for `go_on` after one message of `size`. */
static struct rpcrt_call *
start_upload(struct rpcrt_channel *channel, size_t size)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    step.stand = true;
    step.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    probe_sum_open(call);
    (void)!probe_sum_send(call, &step);
    return call;
}

/* Open a download whose request has `n_steps` equal steps. */
static struct rpcrt_call *
start_download(struct rpcrt_channel *channel, size_t n_steps,
               unsigned n_replies)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    step.n_replies = n_replies;
    step.reply_size = PICTURE;
    script.n_steps = n_steps;
    script.steps = calloc(n_steps, sizeof(Probe__V1__Step *));
    cr_assert_not_null(script.steps);
    for (size_t i = 0; i < n_steps; i++) {
        script.steps[i] = &step;
    }
    probe_pour_open(call, &script);
    free(script.steps);
    return call;
}

static enum rpcrt_code
finish(struct rpcrt_call *call)
{
    cr_assert_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK);
    return rpcrt_call_code(call);
}

/* Check that the budget has ended a call, with `text` in its message. */
static void
expect_exhausted(struct rpcrt_call *call, enum rpcrt_code code,
                 const char *text)
{
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED, code);
    cr_assert(strstr(rpcrt_call_message(call), "memory_bytes_max") &&
                  strstr(rpcrt_call_message(call), text),
              "%s", rpcrt_call_message(call));
}

static void
expect_rejected(struct rpcrt_call *call, const char *text)
{
    expect_exhausted(call, finish(call), text);
    cr_assert_not(rpcrt_call_may_have_run(call));
}

/* -- requests -------------------------------------------------------------- */

BOTH_SCHEMES(rejects_new_calls_and_finishes_accepted_ones)
{
    FIXTURE(fixture, scheme);
    CALL_ARRAY(accepted, N_PICTURES);
    for (unsigned i = 0; i < N_PICTURES; i++) {
        accepted[i] = start_waiting(i % 2 ? fixture.slow : fixture.other);
    }
    bed_await(&fixture.probe.n_waiting, N_PICTURES);
    await_bytes(&fixture, N_PICTURES * PICTURE, BUDGET);
    CALL_OF(surplus, start_waiting(fixture.other));
    expect_rejected(surplus, "calls fill");
    cr_assert_gt(stats_of(&fixture).calls_refused, 0);
    bed_await(&fixture.logged_rejections, 1);
    CALL_OF(small, start_echo(fixture.other, 1000, 0));
    expect_ok(small, finish(small));
    fixture.probe.go_on = true;
    for (unsigned i = 0; i < N_PICTURES; i++) {
        expect_ok(accepted[i], finish(accepted[i]));
    }
    cr_assert_eq(fixture.probe.n_waiting, N_PICTURES);
    await_bytes(&fixture, 0, 0);
}

/* The requests arrive interleaved, and together are four times the budget. */
BOTH_SCHEMES(completes_some_of_many_partly_received_requests)
{
    unsigned n_ok = 0;

    FIXTURE(fixture, scheme);
    CALL_ARRAY(calls, 16);
    for (unsigned i = 0; i < 16; i++) {
        calls[i] =
            start_echo(i % 2 ? fixture.slow : fixture.other, BUDGET / 4, 1);
    }
    for (unsigned i = 0; i < 16; i++) {
        if (finish(calls[i]) == RPCRT_OK) {
            n_ok++;
        } else {
            expect_rejected(calls[i], "calls fill");
        }
    }
    cr_assert_geq(n_ok, 2);
}

BOTH_SCHEMES(rejects_a_request_that_can_never_fit)
{
    FIXTURE(fixture, scheme);
    CALL_OF(large, start_echo(fixture.other, BUDGET, 1));
    expect_rejected(large, "can never fit");
    /* This request is small until it is unpacked. */
    CALL_OF(steps, start_download(fixture.other, 30000, 0));
    expect_exhausted(steps, probe_pour_finish(steps), "can never fit");
    cr_assert_not(rpcrt_call_may_have_run(steps));
    await_bytes(&fixture, 0, 0);
    CALL_OF(fitting, start_echo(fixture.other, BUDGET - 20000, 0));
    expect_ok(fitting, finish(fitting));
}

/* The HTTP port buffers such a body before it opens a call. */
Test(budget, rejects_a_chunked_body_that_outgrows_it, .timeout = 60)
{
    static const char head[] = "POST /probe.v1.Probe/Echo HTTP/1.1\r\n"
                               "host: localhost\r\n"
                               "content-type: application/proto\r\n"
                               "transfer-encoding: chunked\r\n\r\n300000\r\n";
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char status[13] = "";

    FIXTURE(fixture, "grpc");
    address.sin_port = htons(fixture.valve.server_port);
    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_gt(send(fd, head, strlen(head), MSG_NOSIGNAL), 0);
    cr_assert_gt(send(fd, probe_pattern(0), BUDGET, MSG_NOSIGNAL), 0);
    await_bytes(&fixture, BUDGET, BUDGET);
    cr_assert_gt(send(fd, "x", 1, MSG_NOSIGNAL), 0);
    cr_assert_eq(recv(fd, status, 12, MSG_WAITALL), 12);
    cr_assert_str_eq(status, "HTTP/1.1 429");
    await_bytes(&fixture, 0, 0);
    (void)close(fd);
}

/* -- replies and streams --------------------------------------------------- */

BOTH_SCHEMES(starts_only_health_checks_while_unread_replies_fill_it)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    enum rpcrt_health_status status;

    workers_max = 1;
    FIXTURE(fixture, scheme);
    CALL(check, fixture.other);
    CALL(queued, fixture.other);
    CALL_OF(running, start_waiting(fixture.other));
    bed_await(&fixture.probe.n_waiting, 1);
    probe_count_start(queued, &request, NULL, NULL);
    while (stats_of(&fixture).calls_queued == 0) {
        bed_sleep_ms(1);
    }
    valve_limit(&fixture.valve, TO_CLIENT, BEFORE_STALL);
    CALL_OF(unread, start_echo(fixture.slow, 0, 2 * BUDGET - 100));
    await_bytes(&fixture, 2 * BUDGET, SIZE_MAX);
    fixture.probe.go_on = true;
    expect_ok(running, finish(running));
    expect_rejected(queued, "calls fill");
    cr_assert_eq(fixture.probe.n_counted, 0);
    expect_ok(check, rpcrt_health_check(check, "", &status));
    valve_release(&fixture.valve);
    expect_ok(unread, finish(unread));
}

BOTH_SCHEMES(lets_streams_carry_more_than_it_holds)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;
    const Probe__V1__SumReply *sum;

    FIXTURE(fixture, scheme);
    CALL_OF(download, start_download(fixture.other, 1, 20));
    CALL(upload, fixture.other);
    probe_sum_open(upload);
    step.payload = (ProtobufCBinaryData){PICTURE, probe_pattern(0)};
    for (unsigned i = 0; i < 20; i++) {
        cr_assert(probe_sum_send(upload, &step));
        cr_assert(probe_pour_next(download, &reply));
    }
    cr_assert_not(probe_pour_next(download, &reply));
    expect_ok(download, probe_pour_finish(download));
    expect_ok(upload, probe_sum_finish(upload, &sum));
    await_bytes(&fixture, 0, 0);
}

BOTH_SCHEMES(finishes_accepted_streams_that_outgrow_it)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__SumReply *sum;

    FIXTURE(fixture, scheme);
    CALL_ARRAY(uploads, 3);
    step.stand = true;
    step.payload = (ProtobufCBinaryData){BUDGET / 2, probe_pattern(0)};
    for (unsigned i = 0; i < 3; i++) {
        uploads[i] = bed_call(fixture.other, 0);
        probe_sum_open(uploads[i]);
    }
    bed_await(&fixture.probe.n_streaming, 3);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert(probe_sum_send(uploads[i], &step));
    }
    bed_await(&fixture.probe.n_standing, 3);
    await_bytes(&fixture, BUDGET + 1, SIZE_MAX);
    fixture.probe.go_on = true;
    for (unsigned i = 0; i < 3; i++) {
        expect_ok(uploads[i], probe_sum_finish(uploads[i], &sum));
    }
}

/* -- slow clients ---------------------------------------------------------- */

/* Return true if the other client can send `size` bytes. */
static bool
is_served(const struct fixture *fixture, size_t size)
{
    CALL_OF(call, start_echo(fixture->other, size, 1));
    if (finish(call) != RPCRT_OK) {
        expect_rejected(call, "calls fill");
    }
    return rpcrt_call_code(call) == RPCRT_OK;
}

/* Three servers share the seconds that this takes. */
BOTH_SCHEMES(is_taken_back_from_slow_clients)
{
    const size_t most = BUDGET / 8 * 5;
    const Probe__V1__SumReply *sum;

    FIXTURE(sending, scheme);
    FIXTURE(reading, scheme);
    FIXTURE(streaming, scheme);
    struct fixture *all[] = {&sending, &reading, &streaming};

    CALL_OF(idle, start_upload(sending.slow, 0));
    bed_await(&sending.probe.n_standing, 1);
    valve_limit(&sending.valve, TO_SERVER, BEFORE_STALL);
    valve_limit(&reading.valve, TO_CLIENT, BEFORE_STALL);
    /* The first holds less than half, and the last isn't stalled. */
    CALL_OF(request, start_echo(sending.slow, BUDGET - most, 1));
    CALL_OF(reply, start_echo(reading.slow, 0, 2 * BUDGET - 100));
    CALL_OF(upload, start_upload(streaming.slow, most));
    bed_await(&reading.valve.stalled, 1);
    bed_await(&streaming.probe.n_standing, 1);
    for (unsigned i = 0; i < 3; i++) {
        await_bytes(all[i], BUDGET - most, SIZE_MAX);
    }
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_not(is_served(all[i], most));
    }
    for (unsigned i = 0; i < 3; i++) {
        bed_await(&all[i]->logged_evictions, 1);
        await_bytes(all[i], 0, BUDGET / 4);
        cr_assert(is_served(all[i], most));
        valve_release(&all[i]->valve);
    }
    expect_rejected(request, "the client is slow");
    sending.probe.go_on = true;
    expect_ok(idle, probe_sum_finish(idle, &sum));
    cr_assert_neq(finish(reply), RPCRT_OK);
    expect_exhausted(upload, probe_sum_finish(upload, &sum),
                     "the client is slow");
}

/* Two clients stall, and either holds enough for the rejected call. */
BOTH_SCHEMES(is_taken_back_from_no_more_clients_than_needed)
{
    const size_t share = BUDGET / 8 * 3;
    struct rpcrt_channel *channels[2];
    struct rpcrt_call *calls[2];
    struct valve valves[2];
    unsigned n_evicted = 0;

    FIXTURE(fixture, scheme);
    for (unsigned i = 0; i < 2; i++) {
        valve_open(&valves[i], fixture.valve.server_port);
        channels[i] = dial(scheme, valves[i].port);
        valve_limit(&valves[i], TO_SERVER, BEFORE_STALL);
        calls[i] = start_echo(channels[i], share, 1);
        await_bytes(&fixture, (i + 1) * share, SIZE_MAX);
    }
    cr_assert_not(is_served(&fixture, BUDGET / 2));
    bed_await(&fixture.logged_evictions, 1);
    for (unsigned i = 0; i < 2; i++) {
        valve_release(&valves[i]);
        n_evicted += finish(calls[i]) != RPCRT_OK;
        rpcrt_call_free(calls[i]);
        rpcrt_channel_free(channels[i]);
        valve_close(&valves[i]);
    }
    cr_assert_eq(n_evicted, 1);
}

/* -- returning memory ------------------------------------------------------ */

BOTH_SCHEMES(is_free_again_after_cancels_errors_and_disconnects)
{
    Probe__V1__FailRequest failing = PROBE__V1__FAIL_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    FIXTURE(fixture, scheme);
    CALL(failed, fixture.other);
    failing.code = RPCRT_ABORTED;
    expect_code(failed, RPCRT_ABORTED, probe_fail(failed, &failing, &reply));
    CALL_OF(upload, start_upload(fixture.other, PICTURE));
    CALL_OF(waiting, start_waiting(fixture.other));
    bed_await(&fixture.probe.n_standing, 1);
    bed_await(&fixture.probe.n_waiting, 1);
    CALL_OF(download, start_download(fixture.other, 1, 1000));
    cr_assert(probe_pour_next(download, &reply));
    rpcrt_call_cancel(waiting);
    rpcrt_call_cancel(upload);
    rpcrt_call_cancel(download);
    /* A cancelled handler keeps its request until it returns. */
    bed_await(&fixture.probe.n_streaming, 0);
    await_bytes(&fixture, PICTURE, PICTURE + 20000);
    fixture.probe.go_on = true;
    await_bytes(&fixture, 0, 0);
    for (enum valve_way way = TO_SERVER; way <= TO_CLIENT; way++) {
        FIXTURE(cut, scheme);
        valve_limit(&cut.valve, way, BEFORE_STALL);
        CALL_OF(call, start_echo(cut.slow, BUDGET / 8 * 7, 0));
        bed_await(&cut.valve.stalled, 1);
        await_bytes(&cut, PICTURE, SIZE_MAX);
        valve_cut(&cut.valve);
        await_bytes(&cut, 0, 0);
    }
}
