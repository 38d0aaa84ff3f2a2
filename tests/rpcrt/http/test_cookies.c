/*
 * Which calls get a request's cookies as metadata, and in what form.
 */
#define _GNU_SOURCE /* memmem() */
#include "http/shelf.server.h"
#include "rpcrt/http/ground.h"

#include <rpcrt/interceptor.h>
#include <stdio.h>
#include <string.h>

#define ECHO "/probe.v1.Probe/Echo"
#define COOKIE "Cookie: session=abc\r\n"

/* Reject a call with a message that quotes its cookies. A call with the header
 * "x-pass" goes on. */
static enum rpcrt_code
quote_cookies(void *arg, struct rpcrt_ctx *ctx)
{
    const char *cookies = rpcrt_ctx_metadata(ctx, "cookie", NULL);

    (void)arg;
    if (rpcrt_ctx_metadata(ctx, "x-pass", NULL) != NULL) {
        return rpcrt_ctx_set_header(ctx, "set-cookie", "a=b; Path=/", 11);
    }
    return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "[%.100s]",
                          cookies != NULL ? cookies : "none");
}

static enum rpcrt_code
look(void *self, struct rpcrt_ctx *ctx, const Shelf__V1__LookRequest *request,
     Shelf__V1__LookReply *reply)
{
    (void)self, (void)ctx, (void)request, (void)reply;
    return RPCRT_OK;
}

static void
prepare(struct rpcrt_server *server)
{
    static const struct shelf_service shelf = {.look = look};
    const struct rpcrt_server_interceptor quoting = {.begin = quote_cookies};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &quoting), RPCRT_OK);
    cr_assert_eq(shelf_serve(server, &shelf, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_offer_tools(server, NULL), RPCRT_OK);
}

static const char *const any_origin[] = {"*"};
static const struct ground_options with_cookies = {
    .http = {.origins = any_origin,
             .n_origins = 1,
             .explorer_websocket = true,
             .pass_cookies = true},
    .before = prepare};

/* POST JSON over HTTP/1.1, and expect a text in the response's body. */
static void
expect(const struct ground *ground, const char *path, const char *json,
       const char *headers, const char *text)
{
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_say(&visitor, "POST %s HTTP/1.1\r\nHost: localhost\r\n", path);
    cr_assert(visitor_send(&visitor, headers, strlen(headers)));
    visitor_say(
        &visitor,
        "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
        strlen(json), json);
    visitor_answer(&visitor, false, &answer);
    cr_assert_not_null(strstr(answer.body, text), "%.200s: %s", headers,
                       answer.body);
}

Test(http_cookies, are_dropped_by_default, .timeout = 60)
{
    const struct ground_options options = {.before = prepare};

    GROUND(ground, &options);
    expect(&ground, ECHO, "{}", COOKIE, "[none]");
}

Test(http_cookies, come_from_a_channel_only_if_it_passes_them, .timeout = 60)
{
    static const char *const schemes[] = {"grpc", "connect", "connect+h2"};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    GROUND(ground, &with_cookies);
    for (size_t i = 0; i < 2 * sizeof schemes / sizeof schemes[0]; i++) {
        const struct rpcrt_channel_options options = {.pass_cookies = i % 2};

        GROUND_CHANNEL(channel, &ground, schemes[i / 2], &options);
        CALL(call, channel);
        cr_assert_eq(rpcrt_call_set_metadata_text(call, "cookie", "a=1; b=2"),
                     RPCRT_OK);
        cr_expect_eq(probe_echo(call, &request, &reply), RPCRT_UNAUTHENTICATED);
        cr_expect_str_eq(rpcrt_call_message(call),
                         options.pass_cookies ? "[a=1; b=2]" : "[none]");
    }
}

/* Browsers send each cookie in a field of its own over HTTP/2. */
Test(http_cookies, arrive_as_one_value, .timeout = 60)
{
    static const char *const fields[] = {H2_POST(ECHO, "application/json"),
                                         "cookie",
                                         "",
                                         "cookie",
                                         "a=1",
                                         "x-other",
                                         "1",
                                         "cookie",
                                         "",
                                         "cookie",
                                         "b=2",
                                         NULL};
    struct answer answer;
    uint8_t block[500];

    GROUND(ground, &with_cookies);
    H2_VISITOR(visitor, &ground);
    cr_assert(h2_send(&visitor, H2_HEADERS, H2_END_HEADERS, 1, block,
                      h2_fields(block, fields)));
    cr_assert(h2_send(&visitor, H2_DATA, H2_END_STREAM, 1, "{}", 2));
    h2_expect(&visitor, 1, 401, &answer);
    cr_assert_not_null(strstr(answer.body, "[a=1; b=2]"), "%s", answer.body);
    expect(&ground, ECHO, "{}", "Cookie: a=caf\xc3\xa9\r\n" COOKIE,
           "[a=caf%C3%A9; session=abc]");
    expect(&ground, ECHO, "{}", "Cookie:\r\n", "[none]");
}

Test(http_cookies, are_dropped_for_other_origins, .timeout = 60)
{
    static const char *const own[] = {
        COOKIE "Origin: http://localhost\r\n",
        COOKIE "Sec-Fetch-Site: none\r\n",
        /* A proxy has replaced Host. */
        COOKIE
        "Origin: https://shop.example\r\nSec-Fetch-Site: same-origin\r\n"};
    static const char *const others[] = {
        COOKIE "Origin: https://other.example\r\n",
        COOKIE "Origin: http://localhost:8\r\n", COOKIE "Origin: null\r\n",
        COOKIE "Sec-Fetch-Site: cross-site\r\n",
        COOKIE "Origin: https://localhost\r\nSec-Fetch-Site: same-site\r\n"};

    GROUND(ground, &with_cookies);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        expect(&ground, ECHO, "{}", own[i], "[session=abc]");
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        expect(&ground, ECHO, "{}", others[i], "[none]");
    }
}

Test(http_cookies, count_towards_the_metadata_limit, .timeout = 60)
{
    const struct ground_options options = {.before = prepare};
    static char headers[9100];

    GROUND(ground, &with_cookies);
    GROUND(plain, &options);
    (void)snprintf(headers, sizeof headers, "Cookie: a=%08000d\r\n", 0);
    expect(&ground, ECHO, "{}", headers, "[a=000");
    (void)snprintf(headers, sizeof headers, "Cookie: a=%09000d\r\n", 0);
    expect(&ground, ECHO, "{}", headers, "delete some of this site's cookies");
    expect(&plain, ECHO, "{}", headers, "[none]");
}

Test(http_cookies, reach_tools_and_websockets, .timeout = 60)
{
    static const char tool[] =
        "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/call\",\"params\":{"
        "\"name\":\"shelf_look\",\"arguments\":{\"thing_id\":\"cup\"}}}";

    GROUND(ground, &with_cookies);
    expect(&ground, "/mcp", tool, COOKIE, "[session=abc]");
    expect(&ground, "/mcp", tool, COOKIE "Origin: https://other.example\r\n",
           "[none]");

    VISITOR(visitor, &ground);
    visitor_say(&visitor,
                "GET /probe.v1.Probe/Chat HTTP/1.1\r\nHost: localhost\r\n"
                "Origin: http://localhost\r\nConnection: Upgrade\r\n"
                "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                "Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n"
                "Sec-WebSocket-Protocol: rpcrt.connect\r\n" COOKIE "\r\n");
    while (visitor_hear(&visitor, visitor.to - visitor.from + 1)) {
        /* The call fails, and the server closes the connection. */
    }
    cr_assert_not_null(memmem(visitor.bytes + visitor.from,
                              visitor.to - visitor.from, "[session=abc]", 13));
}

Test(http_cookies, make_the_reply_to_a_get_private, .timeout = 60)
{
    struct answer answer;

    GROUND(ground, &with_cookies);
    VISITOR(visitor, &ground);
    visitor_say(&visitor,
                "GET /shelf.v1.Shelf/Look?encoding=json&message=%s HTTP/1.1\r\n"
                "Host: localhost\r\nX-Pass: 1\r\n" COOKIE "\r\n",
                "%7B%22thingId%22:%22cup%22%7D");
    visitor_expect(&visitor, 200, &answer);
    cr_assert_not_null(strstr(answer.head, "cache-control: private\n"), "%s",
                       answer.head);
    cr_assert_str_eq(answer_field(&answer, "set-cookie"), "a=b; Path=/");
    visitor_say(&visitor,
                "GET /shelf.v1.Shelf/Look?encoding=json&message=%s HTTP/1.1\r\n"
                "Host: localhost\r\n" COOKIE "\r\n",
                "%7B%22thingId%22:%22cup%22%7D");
    visitor_expect(&visitor, 401, &answer);
    cr_assert_not_null(strstr(answer.head, "cache-control: private\n"), "%s",
                       answer.head);
}
