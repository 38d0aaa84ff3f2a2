/*
 * The words in errors that other programs search for: see rpcrt/text/phrases.h. The
 * phrases that need TLS, HTTP, actors or a service are sent in the tests of those.
 */
#include "support/probe.h"

#include "text/phrases.h"
#include "text/service_phrases.h"
#include <string.h>

TestSuite(phrases, .timeout = 60);

/* Released programs and pages that are still open have these words. If this fails, restore
 * the constant. */
Test(phrases, that_cross_processes_keep_their_spelling)
{
    static const char *const pairs[][2] = {
        {RPCRT__SAYS_SESSION_FULL, "(session_calls_max)"},
        {RPCRT__SAYS_SERVER_FULL, "(server_calls_max)"},
        {RPCRT__SAYS_TIMED_OUT, "the deadline passed at the server"},
        {RPCRT__SAYS_CLIENT_TAKES, ", the client takes "},
        {RPCRT__SAYS_UNKNOWN_FIELD, "unknown field"},
        {RPCRT__SAYS_NO_METHOD, "the server has no method "},
        {RPCRT__SAYS_NO_TOKEN, "no token"},
        {RPCRT__SAYS_OTHER_ORIGIN, "pages of"},
        {RPCRT__SAYS_NOT_A_MEMBER, "processes of the system '"},
        {RPCRT__SAYS_NOT_THE_HOST, "another process has the receiver"},
        {RPCRT__SAYS_MAILBOX_IS_FULL,
         "the mailbox is full (mailbox_max, mailbox_bytes_max)"},
        {COMMON_SAYS_NO_ROOM, "no room"},
        {COMMON_SAYS_MAY_BE_DONE, "may have been done"},
        {KVS_SAYS_TOO_MANY_TO_DELETE, "to delete at once"},
        {KVS_SAYS_NO_LEADER, "this member does not lead"},
        {KVS_SAYS_COMMITTED_HERE, "is committed here"},
        {PAY_SAYS_NO_MERCHANT, "merchant: not the name of one"}};

    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        cr_expect_str_eq(pairs[i][0], pairs[i][1]);
    }
}

/* Expect an Echo of `size` bytes, with a reply of `reply_size`, to fail with `phrase`. */
static void
expect_phrase(struct rpcrt_channel *channel, size_t size, uint32_t reply_size,
              const char *phrase)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    CALL(call, channel);
    request.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    request.reply_size = reply_size;
    cr_expect_neq(probe_echo(call, &request, &reply), RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_call_message(call), phrase), "%s",
                       rpcrt_call_message(call));
}

Test(phrases, name_a_full_server)
{
    const struct rpcrt_server_options options = {.server_calls_max = 1};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    BED(bed, "inproc", &options, nullptr);
    CHANNEL(other, bed.address, nullptr);
    CALL(hanging, other);
    probe_hang_start(hanging, &request, nullptr, nullptr);
    bed_await(&bed.probe.n_hanging, 1);
    expect_phrase(bed.channel, 0, 0, RPCRT__SAYS_SERVER_FULL);
}

Test(phrases, name_the_end_whose_limit_a_message_exceeds)
{
    const struct rpcrt_server_options server = {.message_size_max = 100'000};
    const struct rpcrt_channel_options client = {.message_size_max = 50'000};

    BED(bed, "inproc", &server, nullptr);
    CHANNEL(strict, bed.address, &client);
    CHANNEL(frugal, bed.address,
            &(struct rpcrt_channel_options){.arena_size_max = 50'000});
    expect_phrase(bed.channel, 200'000, 0, RPCRT__SAYS_SERVER_TAKES);
    expect_phrase(strict, 0, 70'000, RPCRT__SAYS_CLIENT_TAKES);
    expect_phrase(strict, 0, 70'000, RPCRT__SAYS_MESSAGE_LIMIT);
    expect_phrase(frugal, 0, 70'000, RPCRT__SAYS_ARENA_LIMIT);
}

Test(phrases, name_a_missing_method)
{
    SERVER(server, nullptr);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://phrases", nullptr),
                 RPCRT_OK);
    CHANNEL(channel, "inproc://phrases", nullptr);
    expect_phrase(channel, 0, 0, RPCRT__SAYS_NO_METHOD "/probe.v1.Probe/");
}
