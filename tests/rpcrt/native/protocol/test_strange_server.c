/*
 * Servers that take less than they could, and those that fall silent: the
 * connection is used as it is, or noticed to be lost.
 */
#include "rpcrt/native/protocol/lies.h"
#include "rpcrt/native/transport/raw.h"

#include <stdio.h>
#include <string.h>

/* A server that takes two requests at once gets no third. */
struct few {
    atomic_uint n_requests;
    atomic_bool answering;
};

static void
take_two_contexts(struct host *host, int fd)
{
    struct exchange exchange = {.seq = 1};
    struct few *few = host->arg;
    struct bytes messages[2];
    struct bytes reply = {0};
    uint32_t requests[2];

    if (!host_shake(fd) ||
        !host_receive(host, fd, &requests[0], &messages[0])) {
        return;
    }
    exchange.session = bytes_number(messages[0].data + 8, 8);
    bytes_free(&messages[0]);
    put_header(&reply, 0, exchange.session, 0);
    put_hello(&reply, 2, 4u << 20);
    (void)host_reply(fd, requests[0], &reply);
    for (unsigned i = 0; i < 2; i++) {
        if (!host_receive(host, fd, &requests[i], &messages[i])) {
            return;
        }
        atomic_fetch_add(&few->n_requests, 1);
    }
    while (!atomic_load(&few->answering) && !atomic_load(&host->ending)) {
        struct pollfd poller = {.fd = fd, .events = POLLIN};

        if (poll(&poller, 1, 5) == 1) {
            atomic_fetch_add(&few->n_requests, 1);
            break;
        }
    }
    for (unsigned i = 0; i < 2; i++) {
        (void)lie_answer(fd, requests[i], &messages[i], &exchange, NULL);
        bytes_free(&messages[i]);
    }
    host_hold(host, fd);
}

Test(strange_server, may_take_fewer_contexts, .timeout = 60)
{
    static uint8_t payload[300000];
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct few few = {.n_requests = 0};
    atomic_uint n_done = 0;

    HOST(host, take_two_contexts, &few);
    CHANNEL(channel, host.address, NULL);
    request.payload.data = payload;
    request.payload.len = sizeof payload;
    CALL_ARRAY(calls, 6);
    for (unsigned i = 0; i < 6; i++) {
        calls[i] = bed_call(channel, 0);
        probe_echo_start(calls[i], &request, bed_done, &n_done);
    }
    bed_await(&few.n_requests, 2);
    nap_ms(50);
    cr_assert_eq(atomic_load(&few.n_requests), 2u);
    atomic_store(&few.answering, true);
    while (atomic_load(&n_done) == 0) {
        nap_ms(1);
    }
}

/* The argument of lie_next(). */
struct next_lie {
    _Atomic(const struct draft *) draft;
};

/* A server may grant a window before it learns that the call has ended. */
Test(strange_server, may_grant_a_window_to_a_call_that_has_ended, .timeout = 60)
{
    static const struct draft late =
        FRAMES(FRAME(DATA, START | END, 0, 0, REPLY),
               FRAME(WINDOW, 0, 0, 0, "\1\0\0\0"));
    struct next_lie next = {&late};

    HOST(host, lie_next, &next);
    CHANNEL(channel, host.address, NULL);
    CALL(call, channel);
    expect_tofu(call, "nothing");
    expect_tofu(call, "a late window");
    cr_expect_eq(host.n_connections, 1);
}

static char last_line[1024];

static void
keep_line(void *, enum rpcrt_log_level, const char *line)
{
    (void)snprintf(last_line, sizeof last_line, "%s", line);
}

/* The call succeeds, so the log may be the only place where anyone sees it. */
Test(strange_server, that_takes_bad_text_leaves_a_warning_in_the_log,
     .timeout = 60)
{
    struct rpcrt_logger logger = {.fn = keep_line, .level = RPCRT_LOG_INFO};
    const struct rpcrt_client_interceptor called = rpcrt_logger_client(&logger);
    Probe__V1__FailRequest request = PROBE__V1__FAIL_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct next_lie next = {NULL};

    HOST(host, lie_next, &next);
    CHANNEL(channel, host.address, NULL);
    cr_assert_eq(rpcrt_channel_add_interceptor(channel, &called), RPCRT_OK);
    CALL(call, channel);
    expect_ok(call, probe_fail(call, &request, &reply));
    cr_expect_null(strstr(last_line, "msg="), "%s", last_line);
    request.text = "caf\xe9";
    expect_ok(call, probe_fail(call, &request, &reply));
    cr_expect_not_null(strstr(last_line, "request.text"), "%s", last_line);
}

/* -- silence --------------------------------------------------------------- */

static void
hold_calls(struct host *host, int fd)
{
    uint64_t session;

    if (host_hello(host, fd, &session)) {
        host_hold(host, fd);
    }
}

/* Answer with numbers that leave a hole for ever. */
static void
leave_a_gap(struct host *host, int fd)
{
    struct exchange exchange = {.seq = 2};
    struct bytes message;
    struct bytes reply = {0};
    uint32_t request;
    bool alive = host_hello(host, fd, &exchange.session);

    while (alive && host_receive(host, fd, &request, &message)) {
        bytes_free(&message);
        put_header(&reply, 0, exchange.session, exchange.seq++);
        alive = host_reply(fd, request, &reply);
    }
}

/* Announce a reply, and never send it. */
static void
stop_in_a_reply(struct host *host, int fd)
{
    const uint8_t head[12] = {0, 0, 0, 0, 0, 4, 0, 0, 0x80};
    struct bytes message;
    uint32_t request;
    uint64_t session;

    if (host_hello(host, fd, &session) &&
        host_receive(host, fd, &request, &message)) {
        bytes_free(&message);
        (void)send(fd, head, sizeof head, MSG_NOSIGNAL);
        host_hold(host, fd);
    }
}

static void
expect_lost(void (*script)(struct host *host, int fd))
{
    static const struct rpcrt_channel_options options = {
        .keepalive_ms = 50, .keepalive_timeout_ms = 50};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    HOST(host, script, NULL);
    CHANNEL(channel, host.address, &options);
    CALL_OF(call, bed_call(channel, 0));
    expect_code(call, RPCRT_UNAVAILABLE, probe_echo(call, &request, &reply));
    cr_assert(rpcrt_call_may_have_run(call));
}

/* The next attempt is due on the same thread that finds the first one lost, and
 * nothing else ever wakes it. */
Test(strange_server, that_falls_silent_is_asked_again_in_time, .timeout = 20)
{
    static const struct rpcrt_retry_policy twice = {
        .attempts_max = 2,
        .backoff_ms_min = 1,
        .codes = 1u << RPCRT_UNAVAILABLE};
    static const struct rpcrt_channel_options options = {
        .keepalive_ms = 50, .keepalive_timeout_ms = 50};
    struct rpcrt_method echo = probe_rpc.methods[PROBE_METHOD_ECHO];
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const ProtobufCMessage *reply;

    echo.flags |= RPCRT_METHOD_IDEMPOTENT;
    echo.retry = &twice;
    HOST(host, hold_calls, NULL);
    CHANNEL(channel, host.address, &options);
    CALL_OF(call, bed_call(channel, 0));
    expect_code(call, RPCRT_UNAVAILABLE,
                rpcrt_call_unary(call, &echo, &request.base, &reply));
    cr_assert_eq(rpcrt_call_attempts(call), 2u);
}

Test(strange_server, that_falls_silent_is_noticed, .timeout = 60)
{
    expect_lost(hold_calls);
    expect_lost(leave_a_gap);
    expect_lost(stop_in_a_reply);
}

/* The connection comes up for a call that is gone: it is looked after as well.
 * Nothing tells the program; the server sees a ping. */
struct late {
    atomic_bool gone; /* the call */
    atomic_bool pinged;
};

static void
wait_for_ping(struct host *host, int fd)
{
    struct late *late = host->arg;
    struct bytes message;
    struct frame frame;
    uint32_t request;
    uint64_t session;

    while (!atomic_load(&late->gone)) {
        nap_ms(1);
    }
    if (!host_hello(host, fd, &session)) {
        return;
    }
    while (host_receive(host, fd, &request, &message)) {
        if (find_frame(&message, PING, 0, &frame)) {
            atomic_store(&late->pinged, true);
        }
        bytes_free(&message);
    }
}

Test(strange_server, is_pinged_even_without_calls, .timeout = 60)
{
    static const struct rpcrt_channel_options options = {
        .keepalive_ms = 20, .keepalive_timeout_ms = 5000};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct late late = {.gone = false};
    struct rpcrt_call *call;
    atomic_uint n_done = 0;
    int64_t end = now_ms() + PEER_PATIENCE_MS;

    HOST(host, wait_for_ping, &late);
    CHANNEL(channel, host.address, &options);
    call = bed_call(channel, 0);
    probe_echo_start(call, &request, bed_done, &n_done);
    bed_await(&host.n_connections, 1);
    rpcrt_call_free(call);
    atomic_store(&late.gone, true);
    while (!atomic_load(&late.pinged) && now_ms() < end) {
        nap_ms(1);
    }
    cr_assert(atomic_load(&late.pinged));
}
