/*
 * A client that checks at startup whether its server is there.
 * See rpcrt/docs/addresses.md.
 *
 *   ./check_server ADDRESS
 *
 * Link with rpcrt-admin. When you adapt it:
 *
 *   - If the server may still be starting, first call
 *     rpcrt_call_set_wait_for_ready(call, true). The check then waits for a
 *     connection until the call's deadline.
 *   - If the server requires tokens, the check needs one too, unless the server
 *     has opened the health service to any client.
 *   - If the channel has several addresses, the check reaches only one server.
 *   - Over HTTP, a proxy's or web server's status 404 also becomes
 *     UNIMPLEMENTED. If your server has a health service, treat that code as an
 *     error.
 */
#include <rpcrt/health.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static bool
check_server(struct rpcrt_call *call)
{
    enum rpcrt_health_status status;
    enum rpcrt_code code = rpcrt_health_check(call, "", &status);

    if (code == RPCRT_UNIMPLEMENTED) {
        return true; /* It has replied, but has no health service. */
    }
    if (code != RPCRT_OK) {
        fprintf(stderr, "check_server: %s\n", rpcrt_call_message(call));
        return false;
    }
    if (status != RPCRT_HEALTH_SERVING) {
        fprintf(stderr, "check_server: the server is not serving\n");
        return false;
    }
    return true;
}

int
main(int argc, char **argv)
{
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    if (argc != 2) {
        fprintf(stderr, "usage: check_server ADDRESS\n");
        return 2;
    }
    if (rpcrt_channel_new(argv[1], nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK) {
        fprintf(stderr, "check_server: %s\n", rpcrt_last_error());
    } else if (check_server(call)) {
        failed = puts("the server is there") < 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
