/*
 * Large messages: raising message_size_max is enough, in every protocol and kind
 * of call. Long status messages show that they were truncated.
 */
#include "rpcrt/http/host.h"
#include "server/server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MIB ((size_t)1 << 20)
/* Exceed the usual 64 MiB of a call and of a connection. */
#define LIMIT (65 * MIB)

static void
listen_native(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_server_listen(server, "inproc://large", NULL), RPCRT_OK);
}

/* -- calls ----------------------------------------------------------------- */

/* Leave these calls out under the sanitizers, where they take many seconds. */
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
static void
call_each_kind(struct rpcrt_channel *channel, size_t size)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};
    const Probe__V1__EchoReply *reply;
    const Probe__V1__SumReply *sum;

    CALL_OF(call, bed_call(channel, 3 * BED_TIMEOUT_MS));
    step.payload = (ProtobufCBinaryData){size, calloc(1, size)};
    cr_assert_not_null(step.payload.data);
    request.payload = step.payload;
    expect_ok(call, probe_echo(call, &request, &reply));
    cr_assert_eq(reply->payload.len, size);

    script.steps = steps;
    script.n_steps = 1;
    probe_pour_open(call, &script);
    expect_ok(call, probe_pour_finish(call));

    probe_sum_open(call);
    cr_assert(probe_sum_send(call, &step), "%s", rpcrt_call_message(call));
    expect_ok(call, probe_sum_finish(call, &sum));
    cr_assert_eq(sum->bytes, size);

    /* Send the second request while the first reply waits. */
    probe_chat_open(call);
    cr_assert(probe_chat_send(call, &step), "%s", rpcrt_call_message(call));
    cr_assert(probe_chat_send(call, &step), "%s", rpcrt_call_message(call));
    probe_chat_close_send(call);
    for (int i = 0; i < 2; i++) {
        cr_assert(probe_chat_next(call, &reply), "%s",
                  rpcrt_call_message(call));
        cr_assert_eq(reply->payload.len, size);
    }
    expect_ok(call, probe_chat_finish(call));
    free(step.payload.data);
}

static const struct rpcrt_channel_options large_channel = {.message_size_max =
                                                               LIMIT};
static const struct ground_options large_server = {
    .server = {.message_size_max = LIMIT},
    .http = {.gzip_size_min = UINT32_MAX}};

Test(large, messages_pass_natively, .timeout = 120)
{
    BED(bed, "ipc", &large_server.server, &large_channel);
    call_each_kind(bed.channel, LIMIT - 64);
}

Test(large, messages_pass_in_grpc, .timeout = 120)
{
    GROUND(ground, &large_server);
    GROUND_CHANNEL(channel, &ground, "grpc", &large_channel);
    call_each_kind(channel, LIMIT - 64);
}

/* The server's limit applies to the text, which has the payload in base64. */
Test(large, messages_pass_in_connect_json, .timeout = 120)
{
    GROUND(ground, &large_server);
    GROUND_CHANNEL(channel, &ground, "connect+h2", &large_channel);
    call_each_kind(channel, LIMIT / 4 * 3 - 64);
}
#endif

Test(large, messages_keep_to_limits_that_were_set, .timeout = 30)
{
    const struct rpcrt_channel_options small = {.message_size_max = LIMIT,
                                                .arena_size_max = 10000};
    const struct ground_options options = {
        .server = {.message_size_max = LIMIT}, .http = {.held_bytes_max = 100}};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct answer answer;

    GROUND(ground, &options);
    GROUND_CHANNEL(channel, &ground, "grpc", &small);
    CALL(call, channel);
    request.payload = (ProtobufCBinaryData){20000, probe_pattern(0)};
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                probe_echo(call, &request, &reply));
    cr_assert_not_null(
        strstr(rpcrt_call_message(call), "10000 bytes (arena_size_max)"));

    H2_VISITOR(visitor, &ground);
    h2_open(&visitor, 1, 0, "Echo", "application/proto");
    cr_assert(h2_send(&visitor, H2_DATA, 0, 1, probe_pattern(0), 200));
    h2_expect(&visitor, 1, 429, &answer);
    cr_assert_not_null(strstr(answer.body, "held_bytes_max"));
}

/* -- the server's limits --------------------------------------------------- */

Test(large, limits_follow_and_totals_grow_by_one_message)
{
    static const struct {
        struct rpcrt_server_options given;
        size_t arena, session, streams, stalled, unfinished; /* in MiB */
    } rows[] = {{{.message_size_max = 0}, 64, 64, 0, 64, 1024},
                {{.message_size_max = 1}, 64, 64, 0, 64, 1024},
                {{.message_size_max = 24 * MIB}, 384, 64, 0, 64, 1024},
                {{.message_size_max = 100 * MIB}, 1600, 216, 0, 164, 1124},
                {{.clients_max = 1}, 64, 64, 1024, 64, 1024},
                {{.message_size_max = 100 * MIB, .clients_max = 1},
                 1600,
                 216,
                 1124,
                 164,
                 1124},
                {{.message_size_max = 100 * MIB,
                  .clients_max = 1,
                  .arena_size_max = MIB,
                  .session_bytes_max = 2 * MIB,
                  .server_bytes_max = 3 * MIB},
                 1,
                 2,
                 3,
                 2,
                 32}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        SERVER(server, &rows[i].given);
        cr_expect(
            server->options.arena_size_max == rows[i].arena * MIB &&
                server->options.session_bytes_max == rows[i].session * MIB &&
                server->options.server_bytes_max == rows[i].streams * MIB &&
                server->admission.stalled_bytes_max == rows[i].stalled * MIB &&
                server->admission.unfinished_bytes_max ==
                    rows[i].unfinished * MIB,
            "row %zu", i);
    }
}

static void
append_line(void *log, enum rpcrt_log_level level, const char *line)
{
    size_t length = strlen(log);

    if (level == RPCRT_LOG_INFO) {
        (void)snprintf((char *)log + length, RPCRT_TEXT_SIZE - length, "%s\n",
                       line);
    }
}

Test(large, limits_are_logged_once, .timeout = 30)
{
    char log[RPCRT_TEXT_SIZE] = "";
    struct ground_options options = {
        .server = {.log = append_line, .log_arg = log}};

    GROUND(usual, &options);
    options.server.message_size_max = 100000000;
    options.before = listen_native;
    GROUND(raised, &options);
    cr_assert_str_eq(
        log, "limits in bytes: message_size_max 100000000, arena_size_max "
             "1600000000, session_bytes_max 216777216, server_bytes_max 0 (no "
             "limit), all unfinished requests 1173741824; over HTTP, "
             "held_bytes_max defaults to 216777216\n");
}

/* -- status messages ------------------------------------------------------- */

/* Fill `text` with `length` bytes: up to three letters, then 4-byte characters. */
static void
fill_text(char *text, size_t length)
{
    memset(text, 'a', length % 4);
    for (size_t i = length % 4; i < length; i += 4) {
        memcpy(text + i, "\xf0\x9f\x98\x80", 5);
    }
}

/* Expect `message` to be `text` if that fits into `size` bytes, or else as many
 * whole characters as fit before "...". */
static void
expect_fitted(const char *message, const char *text, size_t size)
{
    size_t kept = strlen(text);

    if (kept < size) {
        cr_assert_str_eq(message, text);
        return;
    }
    while (kept + sizeof "..." > size) {
        kept -= 4;
    }
    cr_assert_eq(strncmp(message, text, kept), 0);
    cr_assert_str_eq(message + kept, "...");
}

Test(large, status_of_a_handler_shows_its_truncation, .timeout = 30)
{
    Probe__V1__FailRequest request = PROBE__V1__FAIL_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    char text[RPCRT_TEXT_SIZE + 4];

    BED(bed, "inproc", NULL, NULL);
    CALL(call, bed.channel);
    request.code = RPCRT_ABORTED;
    request.text = text;
    for (size_t length = RPCRT_TEXT_SIZE - 1; length < sizeof text; length++) {
        fill_text(text, length);
        expect_code(call, RPCRT_ABORTED, probe_fail(call, &request, &reply));
        expect_fitted(rpcrt_call_message(call), text, RPCRT_TEXT_SIZE);
    }
}

/* Respond with a text of `length` bytes between `before` and `after`, and expect
 * the call's message to end in that text, fitted into `size` bytes. */
static void
respond_with_text(const char *before, size_t length, const char *after,
                  size_t size)
{
    const Probe__V1__EchoReply *reply;
    char text[RPCRT_TEXT_SIZE + 4];
    const char *message;

    HOST_AS(host, "connect", NULL);
    CALL_OF(call, host_ask(&host));
    ACCEPTED_CLIENT(client, &host);
    fill_text(text, length);
    cr_assert(visitor_hear(&client, 1));
    visitor_say(&client,
                "HTTP/1.1 500 Error\r\ncontent-type: application/json\r\n"
                "content-length: %zu\r\n\r\n%s%s%s",
                strlen(before) + length + strlen(after), before, text, after);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_assert_neq(probe_echo_take(call, &reply), RPCRT_OK);
    message = strrchr(rpcrt_call_message(call), ' ');
    expect_fitted(message != NULL ? message + 1 : rpcrt_call_message(call),
                  text, size);
}

Test(large, status_of_another_server_shows_its_truncation, .timeout = 30)
{
    for (size_t i = 0; i < 5; i++) {
        respond_with_text("{\"code\":\"internal\",\"message\":\"",
                          RPCRT_TEXT_SIZE - 1 + i, "\"}", RPCRT_TEXT_SIZE);
        respond_with_text("", 203 + i, "", 204); /* a gateway's page */
    }
}
