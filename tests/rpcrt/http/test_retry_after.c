/*
 * HTTP's Retry-After: a server sends it, and a channel obeys it.
 */
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"

#include "core/clock.h"
#include <rpcrt/details.h>
#include <rpcrt/interceptor.h>
#include <rpcrt/retry.h>
#include <string.h>

TestSuite(http_retry_after, .timeout = 60);

/* Reject each method in its own way. */
static enum rpcrt_code
reject(void *arg, struct rpcrt_ctx *ctx)
{
    const char *method = strrchr(rpcrt_ctx_method(ctx), '/') + 1;
    enum rpcrt_code code =
        rpcrt_ctx_refuse_retry_after(ctx, RPCRT_UNAVAILABLE, 2001, "busy");
    enum rpcrt_code set = RPCRT_OK;

    (void)arg;
    if (strcmp(method, "Look") == 0) {
        set = rpcrt_ctx_push_back(ctx, 5000);
    } else if (strcmp(method, "Count") == 0) {
        set = rpcrt_ctx_push_back(ctx, -1);
    } else if (strcmp(method, "Meet") == 0) {
        set = rpcrt_ctx_set_header(ctx, "retry-after", "9", 1);
    }
    return set == RPCRT_OK ? code : set;
}

static void
add_reject(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor rejects = {.begin = reject};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &rejects), RPCRT_OK);
}

Test(http_retry_after, a_server_sends_it)
{
    static const char *const cases[][2] = {
        {"Echo", "3"}, {"Look", "5"}, {"Count", "none"}, {"Meet", "9"}};
    const struct ground_options options = {.before = add_reject};

    GROUND(ground, &options);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct answer answer;
        const char *value;

        VISITOR(client, &ground);
        visitor_call(&client, cases[i][0], "{}");
        visitor_expect(&client, 503, &answer);
        value = answer_field(&answer, "retry-after");
        cr_expect_str_eq(value != NULL ? value : "none", cases[i][1]);
    }
}

/* Answer a call with 429, and return the milliseconds until its retry. */
static uint64_t
pause_ms(const char *scheme, const char *value)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    static const struct rpcrt_channel_options options = {
        .service_config = "{\"methodConfig\":[{\"name\":[{}],\"retryPolicy\":{"
                          "\"maxAttempts\":2,\"initialBackoff\":\"0.001s\","
                          "\"maxBackoff\":\"1s\",\"backoffMultiplier\":2,"
                          "\"retryableStatusCodes\":[\"UNAVAILABLE\"]}}]}"};
    const char *const fields[] = {
        ":status", "429",  "retry-after",
        value,     "date", "Sun, 06 Nov 1994 08:49:37 GMT",
        NULL};
    uint64_t start_ns = rpcrt__now_ns();

    HOST_AS(host, scheme, &options);
    CALL(call, host.channel);
    probe_look_start(call, &request, NULL, NULL);
    if (strcmp(scheme, "connect") == 0) {
        ACCEPTED_CLIENT(client, &host);
        cr_assert(hear_request(&client, HEAR_EMPTY));
        visitor_say(&client,
                    "HTTP/1.1 429 Slow\r\nRetry-After: %s\r\n"
                    "Connection: close\r\nContent-Length: 0\r\n\r\n",
                    value);
        ACCEPTED_CLIENT(again, &host);
        cr_assert(hear_request(&again, HEAR_EMPTY));
    } else {
        GREETED_CLIENT(client, &host);
        host_say(&client, H2_END_STREAM, host_request(&client), fields);
        (void)host_request(&client);
    }
    return (rpcrt__now_ns() - start_ns) / RPCRT__MS;
}

Test(http_retry_after, a_channel_obeys_seconds)
{
    cr_expect_geq(pause_ms("connect", "1"), 1000);
}

Test(http_retry_after, a_channel_obeys_a_date)
{
    cr_expect_geq(pause_ms("grpc", "Sun, 06 Nov 1994 08:49:38 GMT"), 1000);
}

Test(http_retry_after, one_beyond_the_timeout_prevents_no_retry)
{
    cr_expect_lt(pause_ms("grpc", "3600"), BED_TIMEOUT_MS);
}
