/*
 * Retries by a service config, and calls that are executed once: a
 * server that fails now and then, and its client, in one program. See
 * rpcrt/docs/retries.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/retry.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static const char config[] =
    "{ \"methodConfig\": [ {"
    "    \"name\": [ { \"service\": \"hello.Hello\", \"method\": \"Greet\" } ],"
    "    \"timeout\": \"2s\","
    "    \"retryPolicy\": {"
    "      \"maxAttempts\": 4, \"backoffMultiplier\": 2,"
    "      \"initialBackoff\": \"0.01s\", \"maxBackoff\": \"1s\","
    "      \"retryableStatusCodes\": [ \"UNAVAILABLE\" ] } } ],"
    "  \"retryThrottling\": { \"maxTokens\": 10, \"tokenRatio\": 0.1 } }";

/* Tired twice; the third attempt of a call goes well. */
static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    const char *before =
        rpcrt_ctx_metadata(ctx, RPCRT_PREVIOUS_ATTEMPTS, nullptr);

    if (before == nullptr || before[0] < '2') {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "tired");
    }
    reply->text = "Hello at last!";
    return RPCRT_OK;
}

static enum rpcrt_code
admit(void *self, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    int *guests = self; /* calls of this program come one after the other */

    reply->text = rpcrt_ctx_alloc(ctx, 300);
    if (reply->text == nullptr) {
        return rpcrt_ctx_no_memory(ctx);
    }
    (*guests)++;
    snprintf(reply->text, 300, "%s is guest %d", request->name, *guests);
    return RPCRT_OK;
}

/* An interceptor that knows users by their API key. */
static enum rpcrt_code
know_user(void *, struct rpcrt_ctx *ctx)
{
    const char *key = rpcrt_ctx_metadata(ctx, "x-api-key", nullptr);
    const char *user = nullptr; /* then the call is refused */

    if (key != nullptr && strcmp(key, "7f3a") == 0) {
        user = "Ada";
    } else if (key != nullptr && strcmp(key, "b05d") == 0) {
        user = "Ben";
    }
    return rpcrt_ctx_set_caller(ctx, user);
}

static void
admit_twice(struct rpcrt_call *call, Hello__GreetRequest *request)
{
    const Hello__GreetReply *reply;
    enum rpcrt_code code;
    int i;

    code = rpcrt_call_set_metadata_text(call, RPCRT_IDEMPOTENCY_KEY, "seat 42");
    if (code != RPCRT_OK) {
        return;
    }
    for (i = 0; i < 2; i++) {
        if (hello_admit(call, request, &reply) == RPCRT_OK) {
            puts(reply->text);
        }
    }
    request->name = "Mallory";
    if (hello_admit(call, request, &reply) != RPCRT_OK) {
        puts(rpcrt_call_message(call));
    }
    request->name = "Ben"; /* has the same seat, and an API key of his own */
    if (rpcrt_call_set_metadata_text(call, "x-api-key", "b05d") == RPCRT_OK &&
        hello_admit(call, request, &reply) == RPCRT_OK) {
        puts(reply->text);
    }
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet,
                                                 .admit = admit};
    const struct rpcrt_server_interceptor users = {.begin = know_user};
    struct rpcrt_channel_options options = {.service_config = config};
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int guests = 0, failed = 1;

    request.name = "Ada";
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, &guests) != RPCRT_OK ||
        rpcrt_server_add_interceptor(server, &users) != RPCRT_OK ||
        rpcrt_server_listen(server, "inproc://retries", nullptr) != RPCRT_OK ||
        rpcrt_channel_new("inproc://retries", &options, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK ||
        rpcrt_call_set_metadata_text(call, "x-api-key", "7f3a") != RPCRT_OK) {
        fprintf(stderr, "retries: %s\n", rpcrt_last_error());
    } else if (hello_greet(call, &request, &reply) != RPCRT_OK) {
        fprintf(stderr, "retries: %s\n", rpcrt_call_message(call));
    } else {
        printf("%s (attempt %d)\n", reply->text,
               (int)rpcrt_call_attempts(call));
        admit_twice(call, &request);
        failed = 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
