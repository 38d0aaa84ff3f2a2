/*
 * Call mutual_tls.c with the certificate of "billing". See rpcrt/docs/tls.md.
 */
#include "hello.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
open_channel(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_tls tls = {.cert_file = "billing.pem",
                                  .key_file = "billing.key",
                                  .ca_file = "ca.pem"};
    const struct rpcrt_channel_options options = {.tls = &tls};

    return rpcrt_channel_new(address, &options, ret_channel);
}

int
main(int argc, char **argv)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    if (argc != 2) {
        fputs("usage: mutual_tls_client ADDRESS\n", stderr);
        return 2;
    }
    if (open_channel(argv[1], &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK) {
        fprintf(stderr, "mutual_tls_client: %s\n", rpcrt_last_error());
    } else if (hello_greet(call, &request, &reply) != RPCRT_OK) {
        fprintf(stderr, "mutual_tls_client: %s\n", rpcrt_call_message(call));
    } else {
        failed = puts(reply->text) < 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
