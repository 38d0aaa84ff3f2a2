/*
 * Call with the token in $TOKEN, and fall back on the one in $NEW_TOKEN, which stands for
 * a request to your identity provider. See rpcrt/docs/authentication.md.
 */
#include "hello.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

static const char *
get_bearer(bool renew)
{
    static char bearer[1024];
    const char *token = getenv(renew ? "NEW_TOKEN" : "TOKEN");

    snprintf(bearer, sizeof(bearer), "Bearer %s",
             token != nullptr ? token : "");
    return bearer;
}

/* Call with the current token, and once more if that has expired. */
static enum rpcrt_code
greet_with_token(struct rpcrt_call *call, const Hello__GreetRequest *request,
                 const Hello__GreetReply **ret_reply)
{
    enum rpcrt_code code = RPCRT_UNAUTHENTICATED;

    for (int i = 0; i < 2 && code == RPCRT_UNAUTHENTICATED; i++) {
        code = rpcrt_call_set_metadata_text(call, "authorization",
                                            get_bearer(i > 0));
        if (code == RPCRT_OK) {
            code = hello_greet(call, request, ret_reply);
        }
    }
    return code;
}

int
main(int argc, char **argv)
{
    const Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    if (argc != 2) {
        fputs("usage: TOKEN=OLD NEW_TOKEN=NEW renew_token ADDRESS\n", stderr);
        return 2;
    }
    if (rpcrt_channel_new(argv[1], nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK) {
        fprintf(stderr, "renew_token: %s\n", rpcrt_last_error());
    } else if (greet_with_token(call, &request, &reply) != RPCRT_OK) {
        fprintf(stderr, "renew_token: %s\n", rpcrt_call_message(call));
    } else {
        puts(reply->text);
        failed = 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
