/*
 * Places that are kept: connections for whoever must always get in, and streams for
 * who has a token.
 */
#include "ground.h"

#include "rpcrt/native/transport/raw.h"

#include <rpcrt/auth.h>
#include <string.h>

static enum rpcrt_code
operators_only(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return !rpcrt_ctx_is_spare(ctx) ||
                   rpcrt_ctx_metadata(ctx, "operator", NULL) != NULL
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED, "kept");
}

static void
keep(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor check = {.begin =
                                                              operators_only};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &check), RPCRT_OK);
}

Test(places, of_a_server_are_kept_for_operators, .timeout = 60)
{
    static const struct rpcrt_server_options options = {.sessions_max = 1,
                                                        .sessions_spare = 1};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    atomic_uint done = 0;

    bed_before_listening = keep;
    BED(bed, "tcp", &options, NULL);
    CALL(busy, bed.channel);
    probe_hang_start(busy, &request, bed_done, &done);
    bed_await(&bed.probe.n_hanging, 1);
    CHANNEL(channel, bed.address, NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                probe_echo(call, &request, &reply));
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "operator", "yes"),
                 RPCRT_OK);
    expect_ok(call, probe_echo(call, &request, &reply));
}

/* What the log says of connections that were turned away. */
struct told {
    atomic_uint n_lines;
    atomic_uint n_connections;
};

static void
note(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct told *told = arg;

    (void)level;
    if (strstr(line, "turned away") != NULL) {
        const char *more = strstr(line, " more connections");

        atomic_fetch_add(&told->n_lines, 1);
        atomic_fetch_add(&told->n_connections,
                         more != NULL ? (unsigned)strtoul(line, NULL, 10) : 1);
    }
}

Test(places, that_are_taken_fill_no_log, .timeout = 60)
{
    static const char page[] = "GET / HTTP/1.1\r\nhost: localhost\r\n\r\n";
    struct told told = {0};
    const struct rpcrt_server_options options = {
        .sessions_max = 1, .log = note, .log_arg = &told};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    atomic_uint done = 0;

    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    BED(bed, "tcp", &options, NULL);
    CALL(busy, bed.channel);
    probe_hang_start(busy, &request, bed_done, &done);
    bed_await(&bed.probe.n_hanging, 1);
    for (unsigned i = 0; i < 50; i++) {
        int fd = raw_connect(bed.address);

        (void)send(fd, page, sizeof page - 1, MSG_NOSIGNAL);
        cr_assert(raw_ended(fd));
        (void)close(fd);
    }
    bed_await(&told.n_connections, 50);
    cr_assert_lt(atomic_load(&told.n_lines), 10);
}

Test(places, are_not_blamed_during_a_shutdown, .timeout = 60)
{
    struct told told = {0};
    const struct rpcrt_server_options options = {.log = note, .log_arg = &told};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    BED(bed, "tcp", &options, NULL);
    cr_assert_eq(rpcrt_server_drain(bed.server, BED_TIMEOUT_MS), RPCRT_OK);
    CHANNEL(channel, bed.address, NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, probe_echo(call, &request, &reply));
    cr_assert_eq(atomic_load(&told.n_lines), 0);
}

static enum rpcrt_code
anybody(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
        const void **ret_identity)
{
    (void)arg;
    (void)ctx;
    (void)token;
    (void)size;
    *ret_identity = "";
    return RPCRT_OK;
}

static void
ask(struct rpcrt_server *server)
{
    static const char *const open[] = {"/probe.v1.Probe/Sum", NULL};
    static struct rpcrt_auth auth = {.fn = anybody, .open = open};
    struct rpcrt_server_interceptor check = rpcrt_auth_server(&auth);

    cr_assert_eq(rpcrt_server_add_interceptor(server, &check), RPCRT_OK);
}

/* Of twelve places strangers may take three. */
Test(places, of_streams_are_left_for_who_has_a_token, .timeout = 60)
{
    static const struct rpcrt_server_options options = {.server_calls_max = 12};
    const Probe__V1__SumReply *sum;
    unsigned i;

    bed_before_listening = ask;
    BED(bed, "tcp", &options, NULL);
    CALL_ARRAY(calls, 8);
    for (i = 0; i < 3; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        probe_sum_open(calls[i]);
        bed_await(&bed.probe.n_streaming, i + 1);
    }
    calls[3] = bed_call(bed.channel, BED_TIMEOUT_MS);
    probe_sum_open(calls[3]);
    expect_code(calls[3], RPCRT_RESOURCE_EXHAUSTED,
                probe_sum_finish(calls[3], &sum));
    for (i = 4; i < 8; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
        cr_assert_eq(
            rpcrt_call_set_metadata_text(calls[i], "authorization", "Bearer x"),
            RPCRT_OK);
        probe_chat_open(calls[i]);
        bed_await(&bed.probe.n_streaming, i);
    }
    rpcrt_call_cancel(calls[0]);
    bed_await(&bed.probe.n_streaming, 6);
    do { /* a moment passes until it is counted no more */
        probe_sum_open(calls[3]);
        probe_sum_close_send(calls[3]);
    } while (probe_sum_finish(calls[3], &sum) == RPCRT_RESOURCE_EXHAUSTED);
    expect_ok(calls[3], rpcrt_call_code(calls[3]));
}
