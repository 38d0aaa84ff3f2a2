/*
 * rpcrt_http_set_error_writer() gives the errors of routes another body, and changes
 * nothing else.
 */
#include "rpcrt/http/ground.h"
#include "support/faulty_alloc.h"

#include <errno.h>
#include <string.h>

TestSuite(error_format, .timeout = 120);

#define METHOD(name) (&probe_rpc.methods[PROBE_METHOD_##name])
#define JSON "content-type: application/json\r\n"

static atomic_uint n_logged[RPCRT_UNAUTHENTICATED + 1];

/* The format that Triton's client reads. */
static void
write_text(void *, const struct rpcrt_http_error *error,
           struct rpcrt_http_error_body *body)
{
    rpcrt_http_error_format(body, "{\"error\": %s}", error->message_json);
}

/* Write every member, in several lines. Leave ABORTED alone. */
static void
write_all(void *arg, const struct rpcrt_http_error *error,
          struct rpcrt_http_error_body *body)
{
    if (error->code != RPCRT_ABORTED) {
        rpcrt_http_error_format(body, "[%s,\r\n%d,\n%u,", (const char *)arg,
                                error->code, error->http_status);
        rpcrt_http_error_format(body, "%s,%s]", error->message_json,
                                error->details_json);
    }
}

static enum rpcrt_code
check_caller(void *, struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_metadata(ctx, "x-stranger", NULL) != NULL
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "who?")
               : RPCRT_OK;
}

static void
count_call(void *, struct rpcrt_ctx *, const struct rpcrt_call_record *record)
{
    n_logged[record->code]++;
}

static void
use_text(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor guard = {.begin =
                                                              check_caller};

    cr_assert(
        rpcrt_http_add_route(server, METHOD(FAIL), "POST /v2/fail", "*",
                             NULL) == RPCRT_OK &&
            rpcrt_http_add_route(server, METHOD(POUR), "POST /v2/pour", "*",
                                 NULL) == RPCRT_OK &&
            rpcrt_http_add_route(server, METHOD(HANG), "POST /v2/hang", "*",
                                 NULL) == RPCRT_OK &&
            rpcrt_server_add_interceptor(server, &guard) == RPCRT_OK &&
            rpcrt_server_add_logger(server, count_call, NULL) == RPCRT_OK &&
            rpcrt_http_set_error_writer(server, write_text, NULL) == RPCRT_OK,
        "%s", rpcrt_last_error());
}

static void
use_all(struct rpcrt_server *server)
{
    static char arg[] = "true";

    use_text(server);
    cr_assert_eq(rpcrt_http_set_error_writer(server, write_all, arg), RPCRT_OK);
}

static void
send_request(struct visitor *visitor, const char *line, const char *headers,
             const char *body)
{
    visitor_say(visitor,
                "%s HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n"
                "%scontent-length: %zu\r\n\r\n%s",
                line, headers, strlen(body), body);
}

/* Expect a response with this status, whose body begins with `start`. */
static void
expect_error(const struct ground *ground, const char *line, const char *headers,
             const char *body, unsigned status, const char *start)
{
    struct answer answer;

    VISITOR(visitor, ground);
    send_request(&visitor, line, headers, body);
    visitor_expect(&visitor, status, &answer);
    cr_expect_eq(strncmp(answer.body, start, strlen(start)), 0, "%s: %s", line,
                 answer.body);
}

/* Return whether `text` is in what the server sends before it closes. */
static bool
hears(struct visitor *visitor, const char *text)
{
    errno = 0;
    while (visitor_hear(visitor, visitor->to - visitor->from + 1)) {
    }
    cr_assert_neq(errno, EAGAIN, "the connection stays open");
    for (size_t i = visitor->from; i + strlen(text) <= visitor->to; i++) {
        if (memcmp(visitor->bytes + i, text, strlen(text)) == 0) {
            return true;
        }
    }
    return false;
}

Test(error_format, keeps_a_handlers_message_as_text_and_its_code_in_the_log)
{
    GROUND(ground, &(struct ground_options){.before = use_text});
    expect_error(&ground, "POST /v2/fail", JSON,
                 "{\"code\":5,\"text\":\"no \\\"%s\\\"\\n\\\\\"}", 404,
                 "{\"error\": \"no \\\"%s\\\"\\n\\\\\"}");
    bed_await(&n_logged[RPCRT_NOT_FOUND], 1);
    cr_expect_eq(n_logged[RPCRT_OK], 0);
}

Test(error_format, covers_the_servers_own_errors)
{
    static const char start[] = "{\"error\": \"";
    char large[2000] = {};

    GROUND(ground, &(struct ground_options){.server.message_size_max = 1024,
                                            .before = use_text});
    memset(large, ' ', sizeof large - 1);
    expect_error(&ground, "POST /v2/fail", JSON, large, 413, start);
    expect_error(&ground, "POST /v2/fail", JSON, "{", 400, start);
    expect_error(&ground, "POST /v2/fail", "content-type: text/plain\r\n", "{}",
                 415, start);
    expect_error(&ground, "POST /v2/fail", "x-stranger: 1\r\n", "{}", 401,
                 start);
    expect_error(&ground, "POST /v2/hang", "connect-timeout-ms: 1\r\n", "{}",
                 504, start);
    expect_error(&ground, "PUT /v2/fail", JSON, "{}", 405, start);
    expect_error(&ground, "GET /v2/unknown", "", "", 404, start);
}

Test(error_format, covers_overload)
{
    GROUND(ground, &(struct ground_options){.server.server_calls_max = 1,
                                            .before = use_text});
    VISITOR(hanging, &ground);
    send_request(&hanging, "POST /v2/hang", JSON, "{}");
    bed_await(&ground.probe.n_hanging, 1);
    expect_error(&ground, "POST /v2/fail", JSON, "{}", 429, "{\"error\": \"");
}

Test(error_format, covers_a_drain)
{
    GROUND(ground, &(struct ground_options){.before = use_text});
    VISITOR(late, &ground);
    cr_assert_eq(rpcrt_server_drain(ground.server, BED_TIMEOUT_MS), RPCRT_OK);
    send_request(&late, "POST /v2/fail", JSON, "{}");
    cr_expect(hears(&late, "HTTP/1.1 503"));
    cr_expect(hears(&late, "\r\n\r\n{\"error\": \""));
}

Test(error_format, leaves_connect_and_protobuf_alone)
{
    GROUND(ground, &(struct ground_options){.before = use_text});
    expect_error(&ground, "POST /probe.v1.Probe/Fail", JSON, "{\"code\":5}",
                 404, "{\"code\":\"not_found\"");
    expect_error(&ground, "POST /other.Service/Method", JSON, "{}", 404,
                 "{\"code\":\"unimplemented\"");
    expect_error(&ground, "POST /v2/fail", "accept: application/x-protobuf\r\n",
                 "{\"code\":5}", 404, "\x08\x05");
    cr_expect_eq(rpcrt_http_set_error_writer(ground.server, NULL, NULL),
                 RPCRT_FAILED_PRECONDITION);
}

Test(error_format, needs_http)
{
    struct rpcrt_server *server = bed_server(NULL);

    cr_expect_eq(rpcrt_http_set_error_writer(server, write_text, NULL),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(rpcrt_last_error(), "after rpcrt_http_enable()"));
    rpcrt_server_free(server);
}

/* The details are a google.rpc.Status with one Any, of the type "a/b". */
#define WITH_DETAILS "{\"code\":5,\"text\":\"x\",\"details\":\"GgUKA2EvYg==\"}"
#define ALL "[true,  5, 404,\"x\",[{\"@type\":\"a/b\",\"value\":\"\"}]]"

Test(error_format, gets_every_member_and_may_write_nothing)
{
    GROUND(ground, &(struct ground_options){.before = use_all});
    expect_error(&ground, "POST /v2/fail", JSON, WITH_DETAILS, 404, ALL);
    expect_error(&ground, "POST /v2/fail", JSON, "{\"code\":10}", 409,
                 "{\"error\":{\"code\":409,");
}

Test(error_format, is_one_line_in_the_middle_of_a_stream)
{
    GROUND(ground, &(struct ground_options){.before = use_all});
    VISITOR(visitor, &ground);
    send_request(&visitor, "POST /v2/pour", "accept: application/x-ndjson\r\n",
                 "{\"steps\":[{\"nReplies\":1},"
                 "{\"stop\":true,\"code\":15,\"text\":\"lost\"}]}");
    cr_expect(hears(&visitor, "[true,  15, 500,\"lost\",[]]\n"));
    cr_expect(hears(&visitor, "HTTP/1.1 200"));
}

Test(error_format, takes_googles_format_out_of_openapi)
{
    GROUND(ground, &(struct ground_options){.before = use_text});
    VISITOR(visitor, &ground);
    send_request(&visitor, "GET /openapi.json", "", "");
    cr_expect(hears(&visitor, "the server's own format"));
    cr_expect_not(hears(&visitor, "INVALID_ARGUMENT, DEADLINE_EXCEEDED"));
}

/* Return whether allocation n of a request failed. A long message makes each buffer
 * grow. */
static bool
fail_once(uint64_t n)
{
    char body[1024] = "{\"code\":5,\"text\":\"";
    bool failed;

    GROUND(ground, &(struct ground_options){.before = use_all});
    memcpy((char *)memset(body + strlen(body), 'x', 900) + 900, "\"}", 3);
    faulty_alloc_fail_at(n);
    VISITOR(visitor, &ground);
    send_request(&visitor, "POST /v2/fail", JSON, body);
    cr_expect_eq(hears(&visitor, "[true,"), hears(&visitor, "]]"),
                 "half a body");
    failed = faulty_alloc_failed();
    faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
    return failed;
}

Test(error_format, is_whole_or_missing_without_memory)
{
    uint64_t n = 0;

    faulty_alloc_install();
    for (; fail_once(n); n++) {
        cr_assert_eq(faulty_alloc_live(), 0);
    }
    cr_assert_gt(n, 5);
    faulty_alloc_remove();
}
