/*
 * A request whose time is up doesn't reach its handler, and counts as timed out.
 */
#include "rpcrt/http/ground.h"

#include <rpcrt/metrics.h>
#include <stdio.h>
#include <string.h>

#define KIB 1024u

static struct rpcrt_metrics *metrics;

static void
add_metrics(struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor interceptor;

    cr_assert_eq(rpcrt_metrics_new(&metrics), RPCRT_OK);
    interceptor = rpcrt_metrics_server(metrics);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

static void
free_metrics(void)
{
    rpcrt_metrics_free(metrics);
}

static const struct ground_options options = {
    .before = add_metrics, .server.session_bytes_max = (size_t)1024 * KIB};

TestSuite(http_no_time, .fini = free_metrics, .timeout = 60);

static void
find_line(void *wanted, const char *text, size_t size)
{
    char *line = wanted;

    if (size >= strlen(line) && memcmp(text, line, strlen(line)) == 0) {
        line[0] = '\0';
    }
}

/* Wait until `n` calls of Count have been counted with `code`, though none has
 * opened or run. */
static void
await_refused(struct ground *ground, const char *code, unsigned n)
{
    char line[200];

    (void)snprintf(line, sizeof line,
                   "rpcrt_server_calls_total{method=\"/probe.v1.Probe/Count\","
                   "code=\"%s\"} %u",
                   code, n);
    for (unsigned ms = 0; line[0] != '\0'; ms++, bed_sleep_ms(1)) {
        cr_assert_lt(ms, BED_TIMEOUT_MS, "missing: %s", line);
        rpcrt_metrics_print(metrics, find_line, line);
    }
    cr_expect_eq(ground->probe.n_counted, 0);
}

static void
open_call(struct visitor *visitor, uint32_t stream, const char *type,
          const char *timeout)
{
    const char *const fields[] = {
        H2_POST("/probe.v1.Probe/Count", type),
        strstr(type, "grpc") != NULL ? "grpc-timeout" : "connect-timeout-ms",
        timeout, NULL};
    uint8_t block[300];

    cr_assert(h2_send(visitor, H2_HEADERS, H2_END_HEADERS, stream, block,
                      h2_fields(block, fields)));
}

/* Make a call on `stream`, and then let a timeout of 5 ms pass that an earlier
 * stream has. */
static void
let_time_pass(struct visitor *visitor, uint32_t stream)
{
    struct answer answer;

    h2_call(visitor, stream, "Echo", "{}");
    h2_expect(visitor, stream, 200, &answer);
    bed_sleep_ms(6);
}

static void
expect_timeout(struct visitor *visitor, uint32_t stream)
{
    struct answer answer;

    h2_expect(visitor, stream, 200, &answer);
    cr_expect_str_eq(answer_field(&answer, "grpc-status"), "4");
    cr_expect_not_null(answer_field(&answer, "rpcrt-not-executed"));
}

/* gRPC's own clients send "1n" once their deadline has passed. */
Test(http_no_time, a_timeout_of_zero_is_refused)
{
    static const char *const timeouts[] = {"0m", "0H", "1n"};
    struct answer answer;

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    for (uint32_t i = 0; i < 3; i++) {
        open_call(&visitor, 2 * i + 1, "application/grpc", timeouts[i]);
        cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 2 * i + 1,
                          "\0\0\0\0\0", 5));
        expect_timeout(&visitor, 2 * i + 1);
    }
    open_call(&visitor, 7, "application/json", "0");
    cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 7, "{}", 2));
    h2_expect(&visitor, 7, 504, &answer);
    cr_expect_not_null(strstr(answer.body, "deadline_exceeded"));
    await_refused(&ground, "DEADLINE_EXCEEDED", 4);
}

/* DEADLINE_EXCEEDED would hide the client's mistake. */
Test(http_no_time, a_malformed_timeout_is_an_invalid_argument)
{
    struct answer answer;

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    open_call(&visitor, 1, "application/grpc", "5s");
    cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 1, "\0\0\0\0\0", 5));
    h2_expect(&visitor, 1, 200, &answer);
    cr_expect_str_eq(answer_field(&answer, "grpc-status"), "3");
    cr_expect_not_null(strstr(answer.head, "grpc-timeout is not a time: 5s"));
    open_call(&visitor, 3, "application/json", "1.5");
    cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 3, "{}", 2));
    h2_expect(&visitor, 3, 400, &answer);
    cr_expect_not_null(strstr(answer.body, "number of milliseconds: 1.5"));
    cr_expect_eq(ground.probe.n_counted, 0);
}

Test(http_no_time, a_timeout_counts_from_the_headers)
{
    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    open_call(&visitor, 1, "application/grpc", "5m");
    let_time_pass(&visitor, 3);
    cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 1, "\0\0\0\0\0", 5));
    expect_timeout(&visitor, 1);
    await_refused(&ground, "DEADLINE_EXCEEDED", 1);
}

Test(http_no_time, a_client_that_resets_at_its_deadline_has_timed_out)
{
    static const uint8_t cancel[] = {0, 0, 0, 8};

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    open_call(&visitor, 1, "application/grpc", "5m");
    open_call(&visitor, 3, "application/grpc", "1H");
    let_time_pass(&visitor, 5);
    cr_assert(h2_send(&visitor, H2_RST_STREAM, 0, 1, cancel, sizeof cancel));
    cr_assert(h2_send(&visitor, H2_RST_STREAM, 0, 3, cancel, sizeof cancel));
    await_refused(&ground, "DEADLINE_EXCEEDED", 1);
    await_refused(&ground, "CANCELLED", 1);
}

/* Nine requests that never arrive take the connection's room, for at least a second. */
Test(http_no_time, a_wait_for_room_uses_up_the_timeout)
{
    static const uint8_t large[] = {0, 0, 1, 0x80, 0, 0};
    /* An envelope of 48 KiB, and the tag and length of the payload in it. */
    static const uint8_t start[] = {0, 0, 0, 0xc0, 4, 0x0a, 0x80, 0x80, 3};
    static const uint8_t zeros[16 * KIB];
    struct rpcrt_server_stats stats;

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    for (uint32_t stream = 1; stream < 19; stream += 2) {
        h2_open(&visitor, stream, 0, "Echo", "application/grpc");
        cr_assert(h2_send(&visitor, H2_DATA, 0, stream, large, sizeof large));
    }
    open_call(&visitor, 19, "application/grpc", "50m");
    cr_assert(h2_send(&visitor, H2_DATA, 0, 19, start, sizeof start));
    for (unsigned i = 1; i <= 3; i++) {
        cr_assert(h2_send(&visitor, H2_DATA, i == 3 ? H2_END_STREAM : 0, 19,
                          zeros, sizeof zeros));
    }
    expect_timeout(&visitor, 19);
    await_refused(&ground, "DEADLINE_EXCEEDED", 1);
    rpcrt_server_get_stats(ground.server, &stats);
    cr_expect_eq(stats.room_waits, 1);
    cr_expect_eq(stats.calls_started, 9);
}
