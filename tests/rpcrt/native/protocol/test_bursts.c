/*
 * More calls at once than a connection takes. At the default limit they wait in the
 * channel. At a limit that was set, they are refused, and the connection survives.
 */
#include "rpcrt/native/protocol/ground.h"

#include "server/server.h"
#include "core/busy.h"
#include "support/port.h"
#include <stdio.h>
#include <string.h>

/* Start a call that lasts until the test sets `go_on`. */
static struct rpcrt_call *
start_waiting(struct rpcrt_channel *channel, atomic_uint *n_done)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    struct rpcrt_call *call = bed_call(channel, 4 * BED_TIMEOUT_MS);

    request.ms = 4 * BED_TIMEOUT_MS;
    probe_wait_start(call, &request, bed_done, n_done);
    return call;
}

static void
chat(struct rpcrt_call *stream)
{
    const Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;

    cr_assert(probe_chat_send(stream, &step));
    cr_assert(probe_chat_next(stream, &reply), "%s",
              rpcrt_call_message(stream));
}

Test(bursts, wait_in_the_channel_at_the_default_limit, .timeout = 120)
{
    enum { N = 2 * RPCRT_DEFAULT_SESSION_CALLS_MAX };
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_server_stats stats;
    atomic_uint n_done = 0;

    BED(bed, "tcp", NULL, NULL);
    CALL(stream, bed.channel);
    CALL_OF(late, bed_call(bed.channel, 50));
    CALL_ARRAY(calls, N);
    probe_chat_open(stream);
    chat(stream);
    for (unsigned i = 0; i < N; i++) {
        calls[i] = start_waiting(bed.channel, &n_done);
    }
    expect_code(late, RPCRT_DEADLINE_EXCEEDED,
                probe_echo(late, &request, &reply));
    cr_assert_not(rpcrt_call_may_have_run(late));
    cr_assert_not_null(strstr(rpcrt_call_message(late), "session_calls_max"));
    chat(stream);
    atomic_store(&bed.probe.go_on, true);
    bed_await(&n_done, N);
    for (unsigned i = 0; i < N; i++) {
        expect_ok(calls[i], rpcrt_call_code(calls[i]));
    }
    rpcrt_server_get_stats(bed.server, &stats);
    cr_assert_eq(stats.calls_refused, 0);
}

static void
lower_the_default(struct rpcrt_server *server)
{
    server->options.session_calls_max = 2;
}

/* Such a call might wait for ever. */
Test(bursts, are_refused_if_streams_have_all_places, .timeout = 60)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    bed_before_listening = lower_the_default;
    BED(bed, "tcp", NULL, NULL);
    CALL_ARRAY(streams, 2);
    CALL(call, bed.channel);
    for (unsigned i = 0; i < 2; i++) {
        streams[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        probe_chat_open(streams[i]);
        chat(streams[i]);
    }
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                probe_echo(call, &request, &reply));
    rpcrt_call_cancel(streams[0]);
    expect_ok(call, probe_echo(call, &request, &reply));
}

Test(bursts, move_to_another_server_if_they_only_waited, .timeout = 60)
{
    struct probe first = {.n_counted = 0};
    atomic_uint n_done = 0;
    char list[2 * RPCRT_ADDRESS_SIZE];

    BED(second, "tcp", NULL, NULL);
    bed_before_listening = lower_the_default;
    SERVER_OF(server,
              bed_serve(&first, port_keep("tcp://127.0.0.1:0"), NULL, NULL));
    (void)snprintf(list, sizeof list, "%s", rpcrt_server_address(server, 0));
    (void)snprintf(list + strlen(list), RPCRT_ADDRESS_SIZE, ",%s",
                   second.address);
    CHANNEL(channel, list, NULL);
    CALL_ARRAY(calls, 5);
    for (unsigned i = 0; i < 5; i++) {
        calls[i] = start_waiting(channel, &n_done);
    }
    while (atomic_load(&first.n_waiting) +
               atomic_load(&second.probe.n_waiting) <
           2) {
        nap_ms(1);
    }
    atomic_store(&second.probe.go_on, true);
    cr_expect_eq(rpcrt_server_drain(server, 0), RPCRT_DEADLINE_EXCEEDED);
    bed_await(&n_done, 5);
    atomic_store(&first.go_on, true);
    for (unsigned i = 2; i < 5; i++) {
        expect_ok(calls[i], rpcrt_call_code(calls[i]));
    }
}

/* A client may send all its calls at once, and read only afterwards. Their
 * refusals are four times as large as the server's queue for them. */
Test(bursts, beyond_a_limit_are_each_refused_with_the_reason, .timeout = 120)
{
    enum { PER_MESSAGE = 8000, N = 6 * PER_MESSAGE };
    const struct rpcrt_server_options options = {.session_calls_max = 1};
    uint64_t call = 0;

    BED(bed, "tcp", &options, NULL);
    PEER(peer, bed.address, 16);
    while (call < N) {
        BYTES_OF(message, peer_message(&peer, 1));

        for (unsigned i = 0; i < PER_MESSAGE; i++) {
            put_call(&message, ++call, HANG, 0, NULL, 0);
        }
        cr_assert(peer_send(&peer, &message));
    }
    for (call = 2; call <= N;) {
        BYTES_OF(credit, peer_message(&peer, 1));
        BYTES(message);
        struct frame frame;

        cr_assert(peer_receive(&peer, PEER_PATIENCE_MS, &message));
        for (size_t at = HEADER_SIZE; next_frame(&message, &at, &frame);) {
            cr_assert_eq(frame.type, STATUS);
            cr_assert(frame.call == call++ && frame.flags == REFUSED &&
                      frame.aux == 0);
            cr_assert_arr_eq(frame.payload + frame.size -
                                 RPCRT__BUSY_DETAILS_SIZE - 19,
                             "(session_calls_max)", 19);
        }
        cr_assert(peer_send(&peer, &credit));
    }
}
