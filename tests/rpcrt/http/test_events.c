/*
 * Server-sent events when a call fails or memory runs out. routes/events.py has their
 * other rules.
 */
#define _GNU_SOURCE /* memmem() */
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

TestSuite(http_events, .timeout = 120);

#define FAILURE "id: end\nevent: error\ndata: {  \"error\": \"lost\" }\n\n"

static void
write_lines(void *, const struct rpcrt_http_error *error,
            struct rpcrt_http_error_body *body)
{
    rpcrt_http_error_format(body, "{\r\n\"error\": %s", error->message_json);
    rpcrt_http_error_format(body, "\n}");
}

static enum rpcrt_code
end_at_drain(void *, struct rpcrt_ctx *ctx)
{
    rpcrt_ctx_end_at_drain(ctx);
    return RPCRT_OK;
}

static void
add_route(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_add_route(server,
                                      &probe_rpc.methods[PROBE_METHOD_POUR],
                                      "POST /pour", "*", NULL),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_http_set_error_writer(server, write_lines, NULL),
                 RPCRT_OK);
}

static void
add_feed(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor feed = {.begin = end_at_drain};

    add_route(server);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &feed), RPCRT_OK);
}

static void
ask(struct visitor *visitor, const char *script)
{
    visitor_say(visitor,
                "POST /pour HTTP/1.1\r\nhost: localhost\r\n"
                "connection: close\r\naccept: text/event-stream\r\n"
                "content-length: %zu\r\n\r\n%s",
                strlen(script), script);
}

Test(http_events, end_with_the_programs_error_on_one_line)
{
    struct answer answer;

    GROUND(ground, &(struct ground_options){.before = add_route});
    VISITOR(visitor, &ground);
    ask(&visitor, "{\"steps\":[{\"nReplies\":1},"
                  "{\"stop\":true,\"code\":15,\"text\":\"lost\"}]}");
    visitor_expect(&visitor, 200, &answer);
    cr_expect_str_eq(answer.body, "data: {}\n\n" FAILURE);
}

/* Start a stream, which HTTP/2's window stops within its first message. Returns false
 * if the deadline comes before that message. */
static bool
begin_large(struct visitor *visitor, uint32_t timeout_ms)
{
    static const char script[] =
        "{\"steps\":[{\"nReplies\":100,\"replySize\":150000}]}";
    char timeout[16];
    const char *const fields[] = {H2_POST("/pour", "application/json"),
                                  "accept",
                                  "text/event-stream",
                                  "connect-timeout-ms",
                                  timeout,
                                  NULL};
    uint8_t block[256];
    struct frame frame;

    (void)snprintf(timeout, sizeof timeout, "%u", timeout_ms);
    cr_assert(
        h2_send(visitor, H2_HEADERS, H2_END_HEADERS, 1, block,
                h2_fields(block, fields)) &&
        h2_send(visitor, H2_DATA, H2_END_STREAM, 1, script, sizeof script - 1));
    do {
        cr_assert(h2_next(visitor, &frame));
    } while (frame.type != H2_DATA && frame.type != H2_RST_STREAM);
    return frame.type == H2_DATA && frame.size > 0 && frame.payload[0] == 'd';
}

/* Open the window, and return true if the response then ends properly. */
static bool
ends_whole(struct visitor *visitor, struct answer *ret_answer)
{
    static const uint8_t window[4] = {1, 0, 0, 0};

    return h2_send(visitor, H2_WINDOW_UPDATE, 0, 0, window, 4) &&
           h2_send(visitor, H2_WINDOW_UPDATE, 0, 1, window, 4) &&
           h2_answer(visitor, 1, ret_answer) && !ret_answer->reset;
}

Test(http_events, finish_a_partly_sent_message_of_a_feed_in_a_drain)
{
    struct answer answer;

    GROUND(ground, &(struct ground_options){.before = add_feed});
    H2_VISITOR(visitor, &ground);
    cr_assert(begin_large(&visitor, 600000));
    pthread_t drain = ground_drain(&ground);

    bed_await(&ground.probe.n_lost, 1);
    cr_assert(ends_whole(&visitor, &answer));
    cr_expect_gt(answer.size, 150000);
    (void)shutdown(visitor.fd, SHUT_RDWR);
    pthread_join(drain, NULL);
}

/* The rest of the message is dropped, so an error event would become a part of it. */
Test(http_events, break_off_at_a_deadline_within_a_message)
{
    bool began = false;

    for (uint32_t ms = 50; !began; ms *= 2) {
        struct answer answer;

        GROUND(ground, &(struct ground_options){.before = add_route});
        H2_VISITOR(visitor, &ground);
        began = begin_large(&visitor, ms);
        if (began) {
            bed_await(&ground.probe.n_lost, 1);
            cr_expect_not(ends_whole(&visitor, &answer));
        }
    }
}

static bool
has_heard(const struct visitor *visitor, const char *text)
{
    return visitor->to > 0 &&
           memmem(visitor->bytes, visitor->to, text, strlen(text)) != NULL;
}

/* Return whether allocation n of a request failed. A response that looks complete
 * must have a whole last event, and that must not claim success. */
static bool
fail_once(uint64_t n)
{
    bool failed;

    GROUND(ground, &(struct ground_options){.before = add_route});
    faulty_alloc_fail_at(n);
    VISITOR(visitor, &ground);
    ask(&visitor, "{\"steps\":[{\"nReplies\":3,\"replySize\":3000},"
                  "{\"stop\":true,\"code\":15,\"text\":\"lost\"}]}");
    errno = 0;
    while (visitor_hear(&visitor, visitor.to + 1)) {
    }
    cr_assert_neq(errno, EAGAIN, "the connection stays open");
    failed = faulty_alloc_failed();
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    cr_expect(failed || has_heard(&visitor, FAILURE));
    cr_expect_not(has_heard(&visitor, "[DONE]"));
    cr_expect(!has_heard(&visitor, "HTTP/1.1 200") ||
                  !has_heard(&visitor, "\r\n\r\n") ||
                  has_heard(&visitor, "cache-control: no-store"),
              "a cache may keep the stream: allocation %u", (unsigned)n);
    cr_expect(!has_heard(&visitor, "\r\n0\r\n\r\n") ||
                  has_heard(&visitor, " }\n\n\r\n0\r\n\r\n"),
              "allocation %u", (unsigned)n);
    return failed;
}

Test(http_events, end_whole_or_break_off_without_memory)
{
    uint64_t n = 0;

    faulty_alloc_install();
    for (; fail_once(n); n++) {
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    cr_assert_gt(n, 5);
    faulty_alloc_remove();
}
