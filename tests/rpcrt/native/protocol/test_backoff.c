/*
 * A channel whose server is not there: it tries again with growing pauses, and
 * calls wait for it or fail at once, as they were told.
 */
#include "rpcrt/native/protocol/peer.h"
#include "rpcrt/native/transport/raw.h"

static const struct rpcrt_channel_options patient = {.backoff_ms_min = 100,
                                                     .backoff_ms_max = 400};

static void
hang_up(struct host *host, int fd)
{
    (void)host;
    (void)host_shake(fd);
}

Test(backoff, grows_while_a_call_waits, .timeout = 30)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    HOST(host, hang_up, NULL);
    CHANNEL(channel, host.address, &patient);
    CALL_OF(call, bed_call(channel, 2000));
    rpcrt_call_set_wait_for_ready(call, true);
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                probe_echo(call, &request, &reply));
    cr_assert_not(rpcrt_call_may_have_run(call));
    cr_assert_eq(rpcrt_call_origin(call), RPCRT_ORIGIN_LOCAL);
    cr_assert_not_null(strstr(rpcrt_call_message(call), host.address), "%s",
                       rpcrt_call_message(call));
    /* At 0, 100, 260, 517, 917, 1317, 1717 ms, a fifth earlier or later. */
    cr_assert_geq(atomic_load(&host.n_connections), 3u);
    cr_assert_leq(atomic_load(&host.n_connections), 9u);
}

Test(backoff, makes_other_calls_fail_at_once, .timeout = 30)
{
    /* Longer than the test may take. */
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 60000, .backoff_ms_max = 60000};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    HOST(host, hang_up, NULL);
    CHANNEL(channel, host.address, &options);
    CALL_OF(call, bed_call(channel, 0));
    for (unsigned i = 0; i < 100; i++) {
        expect_code(call, RPCRT_UNAVAILABLE,
                    probe_echo(call, &request, &reply));
        cr_assert_not(rpcrt_call_may_have_run(call));
        cr_assert_eq(rpcrt_call_origin(call), RPCRT_ORIGIN_TRANSPORT);
        cr_assert_not_null(strstr(rpcrt_call_message(call), host.address));
    }
    cr_assert_eq(atomic_load(&host.n_connections), 1u);
}

/* Answer the next message with a goaway, behind a HELLO if it is the first. */
static void
send_away(struct host *host, int fd, uint64_t seq)
{
    struct bytes message;
    struct bytes answer = {0};
    uint32_t request;

    if (host_receive(host, fd, &request, &message)) {
        put_header(&answer, 0, bytes_number(message.data + 8, 8), seq);
        bytes_free(&message);
        if (seq == 0) {
            nap_ms(30); /* it is far away */
            put_hello(&answer, 4, 1000);
        }
        put_frame(&answer, GOAWAY, 0, RPCRT_UNAVAILABLE, 0, "go away", 7);
        (void)host_reply(fd, request, &answer);
    }
}

static void
send_away_with_hello(struct host *host, int fd)
{
    if (host_shake(fd)) {
        send_away(host, fd, 0);
        host_hold(host, fd);
    }
}

Test(backoff, follows_a_goaway_that_comes_with_hello, .timeout = 30)
{
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 60000, .backoff_ms_max = 60000};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;

    HOST(host, send_away_with_hello, NULL);
    CHANNEL(channel, host.address, &options);
    CALL_OF(call, bed_call(channel, 0));
    for (unsigned i = 0; i < 3; i++) {
        expect_code(call, RPCRT_UNAVAILABLE,
                    probe_count(call, &request, &reply));
    }
    cr_assert_eq(atomic_load(&host.n_connections), 1u);
}

static void
send_away_after_hello(struct host *host, int fd)
{
    uint64_t session;

    if (host_hello(host, fd, &session)) {
        send_away(host, fd, 1);
    }
}

Test(backoff, goaways_cause_at_most_100_dials_a_second, .timeout = 30)
{
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 60000, .backoff_ms_max = 60000};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__CountReply *reply;
    int64_t began_ms = now_ms();

    HOST(host, send_away_after_hello, NULL);
    CHANNEL(channel, host.address, &options);
    CALL_OF(call, bed_call(channel, 0));
    for (unsigned i = 0; i < 100; i++) {
        expect_code(call, RPCRT_UNAVAILABLE,
                    probe_count(call, &request, &reply));
    }
    cr_assert_leq(atomic_load(&host.n_connections),
                  (now_ms() - began_ms) / 10 + 2);
}

EACH_TRANSPORT(backoff, ends_when_the_server_is_there, 30)
{
    struct rpcrt_channel_options options = {.backoff_ms_min = 1,
                                            .backoff_ms_max = 20};
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    const struct rpcrt_tls *tls = NULL;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    char address[RPCRT_ADDRESS_SIZE];
    struct rpcrt_call *calls[3];
    atomic_uint n_done = 0;

    if (strcmp(transport, "tls") == 0) {
        bed_tls(&server_tls, &client_tls);
        tls = &server_tls;
    }
    BED(bed, transport, NULL, &options);
    (void)snprintf(address, sizeof address, "%s", bed.address);
    rpcrt_server_free(bed.server);
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        rpcrt_call_set_wait_for_ready(calls[i], true);
        probe_echo_start(calls[i], &request, bed_done, &n_done);
    }
    nap_ms(100);
    cr_assert_eq(atomic_load(&n_done), 0u);
    bed.server = bed_serve(&bed.probe, address, tls, NULL);
    bed_await(&n_done, 3);
    for (unsigned i = 0; i < 3; i++) {
        expect_ok(calls[i], probe_echo_take(calls[i], &reply));
        rpcrt_call_free(calls[i]);
    }
}
