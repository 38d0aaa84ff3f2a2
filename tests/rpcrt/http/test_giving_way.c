/*
 * A place is earned, over HTTP: requests that are held in the port count, and so do
 * connections that the server is done with.
 */
#include "rpcrt/http/ground.h"

#include <poll.h>
#include <rpcrt/auth.h>
#include <string.h>

TestSuite(http_giving_way, .timeout = 60);

#define POST(method)                                                           \
    "POST /probe.v1.Probe/" method " HTTP/1.1\r\nHost: localhost\r\n"          \
    "Content-Type: application/json\r\n"

static enum rpcrt_code
know_by_header(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (rpcrt_ctx_metadata(ctx, "key", NULL) != NULL) {
        rpcrt_ctx_keep_place(ctx);
    }
    return RPCRT_OK;
}

static void
ask_for_keys(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor check = {.begin =
                                                              know_by_header};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &check), RPCRT_OK);
}

static void
await_sessions(const struct ground *ground, unsigned n)
{
    struct rpcrt_server_stats stats;

    do {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(ground->server, &stats);
    } while (stats.sessions != n);
}

static void
await_place(const struct ground *ground)
{
    struct answer answer;

    do {
        VISITOR(late, ground);
        bed_sleep_ms(10);
        visitor_call(&late, "Echo", "{}");
        visitor_answer(&late, false, &answer);
    } while (answer.status == 503);
    cr_assert_eq(answer.status, 200);
}

/* Take what was on its way; returns how much. */
static size_t
read_to_end(struct visitor *visitor)
{
    size_t size = 0;

    while (visitor_hear(visitor, 1)) {
        size += visitor->to - visitor->from;
        visitor->from = visitor->to;
    }
    return size;
}

/* No timeout helps here. */
Test(http_giving_way, a_request_or_an_answer_that_does_not_go_on)
{
    static const char *const texts[] = {
        POST("Echo") "Expect: 100-continue\r\nContent-Length: 99\r\n\r\n{",
        POST("Echo") "Content-Length: 22\r\n\r\n{\"replySize\":30000000}"};
    static const struct ground_options options = {
        .server = {.sessions_max = 1, .arena_size_max = 256u << 20},
        .http = {.stall_timeout_ms = 600000}};

    for (size_t i = 0; i < 2; i++) {
        GROUND(ground, &options);
        VISITOR(stranger, &ground);
        visitor_say(&stranger, "%s", texts[i]);
        /* Until its request is read it is idle, and would only be asked to leave. */
        cr_assert(visitor_hear(&stranger, 1));
        await_sessions(&ground, 1);
        await_place(&ground);
        await_sessions(&ground, 0);
        cr_assert_lt(read_to_end(&stranger), 30000000);
    }
}

/* A proxy uses one connection for many clients. */
Test(http_giving_way, a_stream_that_has_not_earned_what_an_earlier_call_has)
{
    static const struct ground_options options = {.server = {.sessions_max = 1},
                                                  .before = ask_for_keys};
    static const char *const keys[] = {"Key: 1\r\n", ""};
    struct answer answer;

    GROUND(ground, &options);
    for (size_t i = 0; i < 2; i++) {
        await_sessions(&ground, 0);
        bed_await(&ground.probe.n_streaming, 0);
        VISITOR(proxy, &ground);
        visitor_say(&proxy,
                    POST("Echo") "Key: 1\r\nContent-Length: 2\r\n\r\n{}");
        visitor_expect(&proxy, 200, &answer);
        visitor_say(&proxy,
                    "POST /probe.v1.Probe/Sum HTTP/1.1\r\nHost: localhost\r\n"
                    "Content-Type: application/connect+json\r\n%s"
                    "Transfer-Encoding: chunked\r\n\r\n",
                    keys[i]);
        bed_await(&ground.probe.n_streaming, 1);
        VISITOR(late, &ground);
        visitor_call(&late, "Echo", "{}");
        visitor_expect(&late, i == 0 ? 503 : 200, &answer);
    }
}

/* They look idle, and can't leave when they are asked to; or they have had their last
 * answer, and don't close. There are more of them than the port takes. */
Test(http_giving_way, connections_that_do_not_leave)
{
    static const char *const texts[] = {
        POST("Echo"),
        POST("Echo") "Connection: close\r\nContent-Length: 2\r\n\r\n{}"};
    static const struct ground_options options = {
        .server = {.sessions_max = 1}, .http = {.headers_timeout_ms = 600000}};
    static struct visitor crowd[200];
    struct answer answer;

    for (size_t i = 0; i < 2; i++) {
        struct rpcrt_server_stats stats;

        GROUND(ground, &options);
        for (size_t n = 0; n < 200; n++) {
            visitor_come(&crowd[n], &ground);
            visitor_say(&crowd[n], "%s", texts[i]);
            if (i == 1) {
                visitor_expect(&crowd[n], 200, &answer);
                visitor_expect_end(&crowd[n]);
            }
            do {
                rpcrt_server_get_stats(ground.server, &stats);
            } while (stats.sessions_opened <= n);
        }
        await_place(&ground);
        for (size_t n = 0; n < 200; n++) {
            visitor_leave(&crowd[n]);
        }
    }
}

static void
send_blanks(struct visitor *visitor, size_t size)
{
    static char blanks[60000];

    memset(blanks, ' ', size);
    visitor_say(visitor, "%zx\r\n", size);
    cr_assert(visitor_send(visitor, blanks, size));
    visitor_say(visitor, "\r\n");
}

/* Without a length the port holds a body until it ends. Two are more than the server keeps;
 * the older one gets on meanwhile. */
Test(http_giving_way, a_stalled_body_and_not_a_slow_one)
{
    static const struct ground_options options = {
        .server = {.session_bytes_max = 100000},
        .http = {.stall_timeout_ms = 600000}};
    struct pollfd told = {.events = POLLIN};
    struct answer answer;

    GROUND(ground, &options);
    VISITOR(slow, &ground);
    VISITOR(stalled, &ground);
    visitor_say(&slow, POST("Echo") "Transfer-Encoding: chunked\r\n\r\n");
    send_blanks(&slow, 50000);
    visitor_say(&stalled, POST("Echo") "Transfer-Encoding: chunked\r\n\r\n");
    send_blanks(&stalled, 60000);
    told.fd = stalled.fd;
    for (unsigned i = 0; poll(&told, 1, 500) == 0; i++) {
        cr_assert_lt(i, 40);
        send_blanks(&slow, 1200);
        send_blanks(&stalled, 1);
    }
    visitor_expect(&stalled, 429, &answer);
    cr_assert_not_null(strstr(answer.body, "session_bytes_max"));
    visitor_say(&slow, "2\r\n{}\r\n0\r\n\r\n");
    visitor_expect(&slow, 200, &answer);
}
