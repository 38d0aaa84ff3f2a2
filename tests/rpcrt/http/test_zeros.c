/*
 * The channel's option replace_zeros, for servers whose strings have U+0000.
 */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"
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
