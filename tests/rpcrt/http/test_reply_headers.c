/*
 * The headers of a handler that HTTP reserves in requests, such as cache-control.
 */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"

#include <rpcrt/interceptor.h>
#include <string.h>

/* Set the header and the trailer that the request's "x-name" names. */
static enum rpcrt_code
set_named(void *, struct rpcrt_ctx *ctx)
{
    const char *name = rpcrt_ctx_metadata(ctx, "x-name", NULL);
    enum rpcrt_code header = rpcrt_ctx_set_header(ctx, name, "no-store", 8);
    enum rpcrt_code trailer = rpcrt_ctx_set_trailer(ctx, name, "late", 4);

    return header == trailer ? header : RPCRT_INTERNAL;
}

static void
add_interceptor(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor sets = {.begin = set_named};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &sets), RPCRT_OK);
}

static const char *const origins[] = {"https://shop.example"};
static const struct ground_options options = {
    .before = add_interceptor, .http = {.origins = origins, .n_origins = 1}};

static enum rpcrt_code
call_with(struct rpcrt_call *call, const char *name)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    expect_ok(call, rpcrt_call_set_metadata_text(call, "x-name", name));
    return probe_echo(call, &request, NULL);
}

static void
check_scheme(const char *scheme)
{
    static const char *const sent[] = {"cache-control", "content-disposition",
                                       "cookie", "sec-a", "via"};
    static const char *const dropped[] = {"accept-encoding",
                                          "content-digest",
                                          "content-encoding",
                                          "content-length",
                                          "content-type",
                                          "connection",
                                          "date",
                                          "keep-alive",
                                          "proxy-connection",
                                          "te",
                                          "trailer",
                                          "transfer-encoding",
                                          "upgrade",
                                          "connect-a",
                                          "grpc-status",
                                          "rpcrt-a"};

    GROUND(ground, &options);
    GROUND_CHANNEL(channel, &ground, scheme, NULL);
    CALL(call, channel);
    for (size_t i = 0; i < sizeof sent / sizeof sent[0]; i++) {
        expect_ok(call, call_with(call, sent[i]));
        cr_expect_str_eq(rpcrt_call_header(call, sent[i], NULL), "no-store");
        cr_expect_str_eq(rpcrt_call_trailer(call, sent[i], NULL), "late");
        cr_expect_null(rpcrt_call_header(call, "date", NULL));
    }
    /* A handler that sets these for its route serves gRPC too. */
    for (size_t i = 0; i < sizeof dropped / sizeof dropped[0]; i++) {
        expect_ok(call, call_with(call, dropped[i]));
        cr_expect_null(rpcrt_call_header(call, dropped[i], NULL));
        cr_expect_null(rpcrt_call_trailer(call, dropped[i], NULL));
    }
}

Test(http_reply_headers, arrive_unless_the_protocol_has_its_own, .timeout = 60)
{
    check_scheme("grpc");
    check_scheme("connect");
    check_scheme("connect+proto+h2");
}

Test(http_reply_headers, let_a_cache_keep_a_get_safely, .timeout = 60)
{
    static const char *const cases[][2] = {
        {"", "no-store"}, {"Authorization: Bearer t\r\n", "no-store, private"}};
    struct answer answer;

    GROUND(ground, &options);
    VISITOR(visitor, &ground);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        visitor_say(&visitor,
                    "GET /probe.v1.Probe/Look?encoding=json&message={} "
                    "HTTP/1.1\r\nHost: localhost\r\nX-Name: cache-control\r\n"
                    "%s\r\n",
                    cases[i][0]);
        visitor_expect(&visitor, 200, &answer);
        cr_expect_str_eq(answer_field(&answer, "cache-control"), cases[i][1]);
        cr_expect_null(strstr(strstr(answer.head, "no-store") + 1, "no-store"));
        cr_expect_str_eq(answer_field(&answer, "vary"), "origin");
    }
}

/* A gateway that copies all headers would pass them on with another body. */
Test(http_reply_headers, about_the_body_stay_in_the_channel, .timeout = 60)
{
    struct rpcrt_call *call;

    HOST_AS(host, "connect", NULL);
    call = host_ask(&host);
    ACCEPTED_CLIENT(client, &host);
    cr_assert(hear_request(&client, "\r\n\r\n"));
    visitor_say(&client,
                "HTTP/1.1 200 OK\r\ncontent-length: 2\r\nvia: a\r\n"
                "content-digest: b\r\naccept-encoding: gzip\r\n\r\n{}");
    expect_ok(call, rpcrt_call_wait(call, BED_TIMEOUT_MS));
    cr_expect_not_null(rpcrt_call_header(call, "via", NULL));
    cr_expect_null(rpcrt_call_header(call, "content-digest", NULL));
    cr_expect_null(rpcrt_call_header(call, "accept-encoding", NULL));
    rpcrt_call_free(call);
}
