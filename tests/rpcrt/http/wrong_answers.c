/*
 * Servers, and whatever stands before them, that answer what a call did not ask
 * for: that call fails, with a code and a text that tell what came, and no
 * other.
 */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"
#include "support/stream.h"

#include <stdio.h>
#include <string.h>

#define BYTES(text) text, sizeof(text) - 1

/* -- pages in the place of replies ----------------------------------------- */

#define OF_TYPE(type) "HTTP/1.1 200 OK\r\ncontent-type: " type "\r\n\r\n"
#define STATUS(status) "HTTP/1.1 " status " x\r\n\r\n"

static void
expect_answer(const char *scheme, const char *answer, enum rpcrt_code code,
              const char *text)
{
    struct rpcrt_call *call;
    struct visitor client;

    HOST_AS(host, scheme, NULL);
    call = host_ask(&host);
    host_accept(&host, &client);
    cr_assert(hear_request(&client, "\r\n\r\n"));
    visitor_say(&client, "%s", answer);
    visitor_leave(&client);
    host_expect(call, code, text);
}

Test(http_wrong_answers, a_page_is_no_reply, .timeout = 60)
{
    static const struct {
        const char *answer;
        enum rpcrt_code code;
        const char *text;
    } cases[] = {
        {OF_TYPE("text/html") "{}", RPCRT_UNKNOWN, "content type text/html"},
        {OF_TYPE("application/jsonp") "{}", RPCRT_INTERNAL, "jsonp"},
        {OF_TYPE("application/proto"), RPCRT_INTERNAL, "application/proto"},
        {OF_TYPE("Application/JSON;charset=UTF-8") "{}", RPCRT_OK, NULL},
        {OF_TYPE("application/json; charset=latin1") "{}", RPCRT_INTERNAL,
         "charset UTF-8"},
        {"HTTP/1.1 503 x\r\ncontent-type: application/json; charset=latin1"
         "\r\n\r\n{}",
         RPCRT_UNAVAILABLE, NULL},
        {"HTTP/1.1 200 OK\r\n\r\n{}", RPCRT_OK, NULL},
        {"HTTP/1.1 200 OK\r\ncontent-encoding: br\r\n\r\n{}", RPCRT_INTERNAL,
         "not asked for: br"},
        {"HTTP/1.1 200 OK\r\ncontent-encoding: gzip\r\n\r\n{}", RPCRT_INTERNAL,
         "damaged"},
        {"HTTP/1.1 302 x\r\nlocation: https://login.example/?to=me\r\n\r\n",
         RPCRT_UNKNOWN, "HTTP status 302 to https://login.example/"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        expect_answer("connect", cases[i].answer, cases[i].code, cases[i].text);
    }
    expect_answer("connect+proto", OF_TYPE("image/jpeg"), RPCRT_UNKNOWN,
                  "content type image/jpeg");
    expect_answer("connect+proto", OF_TYPE("application/proto; charset=latin1"),
                  RPCRT_OK, NULL);
}

Test(http_wrong_answers, a_proxys_headers_fail_no_call, .timeout = 60)
{
    static char answer[10000];
    struct rpcrt_call *call;
    struct visitor client;

    (void)snprintf(answer, sizeof answer,
                   "HTTP/1.1 200 OK\r\nsec-a-bin: !\r\nvia: %09000d\r\n\r\n{}",
                   0);
    HOST_AS(host, "connect", NULL);
    call = host_ask(&host);
    host_accept(&host, &client);
    cr_assert(hear_request(&client, "\r\n\r\n"));
    cr_assert(visitor_send(&client, answer, strlen(answer)));
    visitor_leave(&client);
    host_expect(call, RPCRT_OK, NULL);
}

Test(http_wrong_answers, too_many_headers_are_named, .timeout = 60)
{
    char answer[4096] = "HTTP/1.1 200 OK\r\n";
    size_t size = strlen(answer);

    for (unsigned i = 0; i < 200; i++) {
        size += (size_t)snprintf(answer + size, sizeof answer - size,
                                 "x-%u: y\r\n", i);
    }
    (void)snprintf(answer + size, sizeof answer - size, "\r\n{}");
    expect_answer("connect", answer, RPCRT_RESOURCE_EXHAUSTED,
                  "the headers exceed the limit");
}

/* Gateways have errors of their own: the HTTP status tells the code, and people
 * get the text that was written for them. */
Test(http_wrong_answers, errors_of_gateways_are_read, .timeout = 60)
{
    static const struct {
        const char *answer;
        enum rpcrt_code code;
        const char *text;
    } cases[] = {
        {STATUS("429") "{\"code\":\"foobar\",\"message\":\"oops\"}",
         RPCRT_UNAVAILABLE, "oops"},
        {STATUS("401") "{\"message\":\"oops\"}", RPCRT_UNAUTHENTICATED, "oops"},
        {STATUS("503") "{\"code\":14,\"message\":\"oops\",\"details\":[]}",
         RPCRT_UNAVAILABLE, "oops"},
        {STATUS("403") "{\"error\":{\"code\":403,\"message\":\"oops\"}}",
         RPCRT_PERMISSION_DENIED, "oops"},
        {STATUS("401") "{\"error\":\"x\",\"error_description\":\"oops\"}",
         RPCRT_UNAUTHENTICATED, "oops"},
        {STATUS("502") "{\"error\":\"oops\"}", RPCRT_UNAVAILABLE, "oops"},
        {STATUS("503") "{\"code\":\"Busy\"}", RPCRT_UNAVAILABLE,
         "HTTP status 503: {\"code\":\"Busy\"}"},
        {STATUS("503") "{\"code\": 14}", RPCRT_UNAVAILABLE,
         "HTTP status 503: {\"code\": 14}"},
        {STATUS("503") "{\"code\":\"unknown\",\"message\":\"oops\"}",
         RPCRT_UNKNOWN, "oops"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpcrt_call *call;
        struct visitor client;

        HOST_AS(host, "connect", NULL);
        call = host_ask(&host);
        host_accept(&host, &client);
        cr_assert(hear_request(&client, HEAR_EMPTY));
        visitor_say(&client, "%s", cases[i].answer);
        visitor_leave(&client);
        cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
        cr_assert_str_eq(rpcrt_call_message(call), cases[i].text);
        host_expect(call, cases[i].code, NULL);
    }
}

/* -- calls beside it ------------------------------------------------------- */

/* A client stream gets exactly one reply. */
Test(http_wrong_answers, one_of_connect_ends_one_call, .timeout = 60)
{
#define STREAM OF_TYPE("application/connect+json")
    static const struct {
        const char *answer;
        size_t size;
        enum rpcrt_code code;
    } cases[] = {
        {BYTES(STREAM "\0\0\0\0\2{}\0\0\0\0\2{}\2\0\0\0\2{}"),
         RPCRT_UNIMPLEMENTED},
        {BYTES(STREAM "\2\0\0\0\2{}"), RPCRT_UNIMPLEMENTED},
        {BYTES(STREAM "\0\0\0\0\2{}"), RPCRT_INTERNAL},
        {BYTES(OF_TYPE("text/html") "<html>"), RPCRT_UNKNOWN},
        {BYTES(OF_TYPE("application/json") "{}"), RPCRT_UNKNOWN},
    };
    const Probe__V1__SumReply *reply;
    struct rpcrt_call *beside;

    HOST_AS(host, "connect", NULL);
    beside = host_ask(&host);
    ACCEPTED_CLIENT(slow, &host);
    cr_assert(hear_request(&slow, HEAR_EMPTY));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CALL(call, host.channel);
        struct visitor client;

        probe_sum_open(call);
        rpcrt_call_close_send(call);
        host_accept(&host, &client);
        cr_assert(hear_request(&client, HEAR_CHUNKS));
        cr_assert(visitor_send(&client, cases[i].answer, cases[i].size));
        visitor_leave(&client);
        expect_code(call, cases[i].code, probe_sum_finish(call, &reply));
    }
    visitor_say(&slow, "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}");
    host_expect(beside, RPCRT_OK, NULL);
}

/* HEADERS, what stands in DATA, and the trailers; without the latter the
 * headers are all. */
struct grpc_answer {
    const char *status;
    const char *headers[6];
    const char *body;
    size_t size;
    const char *trailers[3];
    enum rpcrt_code code;
    const char *text;
};

static void
say_answer(struct visitor *client, uint32_t stream,
           const struct grpc_answer *answer)
{
    const char *fields[9] = {":status", answer->status};

    memcpy(fields + 2, answer->headers, sizeof answer->headers);
    host_say(client, 0, stream, fields);
    cr_assert(h2_send(client, H2_DATA, 0, stream, answer->body, answer->size));
    host_say(client, H2_END_STREAM, stream, answer->trailers);
}

/* Let the client have 100 calls at a time. */
static void
allow_many(struct visitor *client)
{
    cr_assert(h2_send(client, H2_SETTINGS, 0, 0, "\0\3\0\0\0\144", 6));
}

#define GRPC {"content-type", "application/grpc"}
#define GRPC_WITH(code)                                                        \
    {"content-type", "application/grpc", "grpc-status", code}
#define PAGE {"content-type", "text/html"}
#define ENDS(code) {"grpc-status", code}

Test(http_wrong_answers, one_of_grpc_ends_one_call, .timeout = 60)
{
    static const struct grpc_answer cases[] = {
        {"200", GRPC, BYTES("\0\0\0\0\0\0\0\0\0\0"), ENDS("0"),
         RPCRT_UNIMPLEMENTED, "more than one"},
        {"200", GRPC, BYTES(""), ENDS("0"), RPCRT_UNIMPLEMENTED, "without a"},
        {"200", GRPC, BYTES("\0\0\0\0\2\n"), ENDS("0"), RPCRT_INTERNAL,
         "within a message"},
        {"200", GRPC, BYTES("\0\0\0"), ENDS("0"), RPCRT_INTERNAL,
         "within a message"},
        {"200",
         {"content-type", "application/grpc-web"},
         BYTES("\0\0\0\0\0"),
         ENDS("0"),
         RPCRT_UNKNOWN,
         "application/grpc-web"},
        {"503", GRPC_WITH("8"), BYTES("full"), ENDS("0"),
         RPCRT_RESOURCE_EXHAUSTED, NULL},
        {"503", GRPC, BYTES("full"), ENDS("8"), RPCRT_RESOURCE_EXHAUSTED, NULL},
        {"503", GRPC, BYTES("\0\0\0\0\0"), ENDS("0"), RPCRT_UNAVAILABLE, "503"},
        {"503", GRPC_WITH("0"), BYTES("full"), ENDS("0"), RPCRT_UNAVAILABLE,
         "503"},
        {"403", PAGE, BYTES("<html>"), ENDS("0"), RPCRT_PERMISSION_DENIED,
         "text/html"},
    };
    struct rpcrt_call *beside;
    uint32_t slow;

    HOST(host, NULL);
    beside = host_ask(&host);
    GREETED_CLIENT(client, &host);
    allow_many(&client);
    slow = host_request(&client);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpcrt_call *call = host_ask(&host);

        say_answer(&client, host_request(&client), &cases[i]);
        host_expect(call, cases[i].code, cases[i].text);
    }
    host_answer(&client, slow, "0");
    host_expect(beside, RPCRT_OK, NULL);
}

/* By the codes of HTTP/2 that say why. */
Test(http_wrong_answers, a_stream_that_is_broken_off_ends_one_call,
     .timeout = 60)
{
    static const struct {
        uint8_t why[4];
        enum rpcrt_code code;
    } cases[] = {{{0, 0, 0, 0}, RPCRT_INTERNAL},
                 {{0, 0, 0, 8}, RPCRT_CANCELLED},
                 {{0, 0, 0, 11}, RPCRT_RESOURCE_EXHAUSTED},
                 {{0, 0, 0, 12}, RPCRT_PERMISSION_DENIED}};
    struct rpcrt_call *beside;
    uint32_t slow;

    HOST(host, NULL);
    beside = host_ask(&host);
    GREETED_CLIENT(client, &host);
    allow_many(&client);
    slow = host_request(&client);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpcrt_call *call = host_ask(&host);

        cr_assert(h2_send(&client, H2_RST_STREAM, 0, host_request(&client),
                          cases[i].why, sizeof cases[i].why));
        host_expect(call, cases[i].code, NULL);
    }
    host_answer(&client, slow, "0");
    host_expect(beside, RPCRT_OK, NULL);
}
