/* Serve echo.proto in this process, and call it through the library. `make check` runs this. */
#include "echo.client.h"
#include "echo.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static enum rpcrt_code
repeat(void *, struct rpcrt_ctx *, const Echo__Line *request, Echo__Line *reply)
{
    reply->text = request->text;
    return RPCRT_OK;
}

int
main(void)
{
    static const struct echo_service service = {.repeat = repeat};
    Echo__Line request = ECHO__LINE__INIT;
    const Echo__Line *reply;
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    request.text = "hello";
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        echo_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "inproc://echo", nullptr) != RPCRT_OK ||
        rpcrt_channel_new("inproc://echo", nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 30000, &call) != RPCRT_OK) {
        fprintf(stderr, "echo_test: %s\n", rpcrt_last_error());
    } else if (echo_repeat(call, &request, &reply) != RPCRT_OK) {
        fprintf(stderr, "echo_test: %s\n", rpcrt_call_message(call));
    } else {
        failed = strcmp(reply->text, request.text) != 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
