/*
 * The option replace_zeros of channels and servers, for peers whose strings have U+0000.
 */
#define _GNU_SOURCE /* memmem() */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"
#include "support/lent.server.h"
#include "support/sample.pb-c.h"
#include "wire/protobuf/decode.h"

#include <string.h>

TestSuite(zeros, .timeout = 60);

#define FFFD "\xef\xbf\xbd"

static const struct rpcrt_channel_options replacing = {.replace_zeros = true};

/* Reply over gRPC with a nick of four bytes. */
static void
reply_with(struct visitor *client, const char nick[4])
{
    static const char *const headers[] = {":status", "200", "content-type",
                                          "application/grpc", NULL};
    static const char *const trailers[] = {"grpc-status", "0", NULL};
    uint8_t message[11] = {0, 0, 0, 0, 6, 2 << 3 | 2, 4};
    uint32_t stream = host_request(client);

    memcpy(message + 7, nick, 4);
    host_say(client, 0, stream, headers);
    cr_assert(h2_send(client, H2_DATA, 0, stream, message, sizeof message));
    host_say(client, H2_END_STREAM, stream, trailers);
}

Test(zeros, fail_a_call_by_default_and_name_the_option)
{
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    reply_with(&client, "a\0bc");
    host_expect(call, RPCRT_INTERNAL, "the channel's option replace_zeros");
}

Test(zeros, are_replaced_in_replies_and_streams)
{
    static const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__EchoReply *reply;

    HOST(host, &replacing);
    CALL_OF(call, host_ask(&host));
    GREETED_CLIENT(client, &host);
    reply_with(&client, "\0\xc3\xa9");
    expect_ok(call, probe_echo_take(call, &reply));
    cr_expect_str_eq(reply->nick, FFFD "\xc3\xa9" FFFD);
    probe_pour_open(call, &script);
    reply_with(&client, "a\0bc");
    cr_assert(probe_pour_next(call, &reply));
    cr_expect_str_eq(reply->nick, "a" FFFD "bc");
    expect_ok(call, probe_pour_finish(call));
}

Test(zeros, do_not_excuse_invalid_utf8)
{
    struct rpcrt_call *call;

    HOST(host, &replacing);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    reply_with(&client, "a\0b\xff");
    host_expect(call, RPCRT_INTERNAL, "invalid UTF-8 at byte 3");
}

Test(zeros, are_replaced_in_json_replies)
{
    const Probe__V1__EchoReply *reply;
    struct visitor client;

    HOST_AS(host, "connect", &replacing);
    CALL_OF(call, host_ask(&host));
    host_accept(&host, &client);
    cr_assert(hear_request(&client, HEAR_EMPTY));
    visitor_say(&client, "HTTP/1.1 200 x\r\ncontent-type: application/json\r\n"
                         "\r\n{\"called\": \"a\\u0000b\"}");
    visitor_leave(&client);
    expect_ok(call, probe_echo_take(call, &reply));
    cr_expect_str_eq(reply->nick, "a" FFFD "b");
}

static void
expect_replaced(ProtobufCMessage *message)
{
    const Sample__V1__Everything *all = (const void *)message;

    cr_expect_str_eq(all->names[0], FFFD);
    cr_expect_str_eq(all->by_name[0]->key, FFFD);
    cr_expect_str_eq(all->by_name[0]->value->key, FFFD);
    cr_expect(all->data.len == 1 && all->data.data[0] == 0);
    protobuf_c_message_free_unpacked(message, NULL);
}

Test(zeros, are_replaced_in_lists_and_maps_but_not_in_bytes)
{
    static const char json[] =
        "{\"data\": \"AA==\", \"names\": [\"\\u0000\"], "
        "\"byName\": {\"\\u0000\": {\"key\": \"\\u0000\"}}}";
    static const uint8_t bytes[] = "\x82\1\1\0"
                                   "\xda\1\1\0"
                                   "\xfa\1\x08\x0a\1\0\x12\3\x0a\1\0";
    const ProtobufCMessageDescriptor *type =
        &sample__v1__everything__descriptor;
    ProtobufCMessage *message;
    struct rpcrt__error why;

    cr_assert_eq(rpcrt__decode_replacing(type, bytes, sizeof bytes - 1, NULL,
                                         &message, &why),
                 RPCRT_OK, "%s", why.text);
    expect_replaced(message);
    cr_assert_eq(
        rpcrt_json_parse(json, sizeof json - 1, type, NULL,
                         &(struct rpcrt_json_options){.replace_zeros = true},
                         &message, NULL),
        RPCRT_OK);
    expect_replaced(message);
}

/* -- servers --------------------------------------------------------------- */

static atomic_uint n_warnings;

static void
count_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    n_warnings += level == RPCRT_LOG_WARNING &&
                  strstr(line, "option replace_zeros") != NULL;
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Test__Lent__Item *request,
     Test__Lent__Item *reply)
{
    (void)self;
    reply->text = rpcrt_ctx_format(ctx, "%s", request->text);
    return RPCRT_OK;
}

static enum rpcrt_code
echo_first(void *self, struct rpcrt_ctx *ctx, Test__Lent__Item *reply)
{
    const Test__Lent__Item *request;
    enum rpcrt_code code = lent_upload_receive(ctx, &request);

    return code == RPCRT_OK ? echo(self, ctx, request, reply) : code;
}

static void
serve_echo(struct rpcrt_server *server)
{
    static const struct lent_service service = {.get = echo,
                                                .upload = echo_first};

    cr_assert_eq(lent_serve(server, &service, NULL), RPCRT_OK);
}

/* Send "a\0b" as JSON, as protobuf and in a stream. Each response must have `text`. */
static void
expect_for_zeros(const struct ground *ground, const char *text)
{
    static const struct {
        const char *method, *type, *body;
        size_t size;
    } requests[] = {{"Get", "json", "{\"text\":\"a\\u0000b\"}", 19},
                    {"Get", "proto", "\x12\3a\0b", 5},
                    {"Upload", "connect+proto", "\0\0\0\0\5\x12\3a\0b", 10}};
    struct answer answer;

    for (size_t i = 0; i < 3; i++) {
        VISITOR(visitor, ground);
        visitor_say(
            &visitor,
            "POST /test.lent.Lent/%s HTTP/1.1\r\nHost: localhost\r\n"
            "content-type: application/%s\r\ncontent-length: %zu\r\n\r\n",
            requests[i].method, requests[i].type, requests[i].size);
        cr_assert(visitor_send(&visitor, requests[i].body, requests[i].size));
        visitor_answer(&visitor, false, &answer);
        cr_expect_not_null(memmem(answer.body, answer.size, text, strlen(text)),
                           "%zu: %s", i, answer.body);
    }
}

Test(zeros, are_rejected_by_a_server_which_logs_the_remedy_once)
{
    {
        GROUND(ground,
               &(struct ground_options){.server = {.log = count_warning},
                                        .before = serve_echo});
        expect_for_zeros(&ground, "invalid_argument");
    }
    cr_expect_eq(n_warnings, 1);
}

/* The second request fails too, with a message that has the words of the first. */
Test(zeros, in_json_get_the_remedy_and_other_errors_do_not)
{
    static const char *const bodies[] = {"{\"text\":\"\\u0000\"}",
                                         "{\"U+0000 in a string\":1}"};
    struct answer answer;

    for (size_t i = 0; i < 2; i++) {
        GROUND(ground,
               &(struct ground_options){.server = {.log = count_warning},
                                        .before = serve_echo});
        VISITOR(visitor, &ground);
        visitor_say(
            &visitor,
            "POST /test.lent.Lent/Get HTTP/1.1\r\nHost: localhost\r\n"
            "content-type: application/json\r\ncontent-length: %zu\r\n\r\n%s",
            strlen(bodies[i]), bodies[i]);
        visitor_expect(&visitor, 400, &answer);
    }
    cr_expect_eq(n_warnings, 1);
}

Test(zeros, are_replaced_by_a_server_on_request)
{
    GROUND(ground, &(struct ground_options){.server = {.replace_zeros = true},
                                            .before = serve_echo});
    expect_for_zeros(&ground, "a" FFFD "b");
}
