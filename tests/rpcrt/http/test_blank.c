/*
 * Servers of gRPC write texts as they are, and some end with a blank.
 */
#include "rpcrt/http/host.h"

Test(http_blank, a_text_that_ends_with_a_blank_keeps_its_code, .timeout = 60)
{
    static const char *const trailers[] = {
        ":status",          "200",           "content-type",
        "application/grpc", "grpc-status",   "5",
        "grpc-message",     "no such pet: ", NULL};
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    host_say(&client, H2_END_STREAM, host_request(&client), trailers);
    host_expect(call, RPCRT_NOT_FOUND, "no such pet:");
}
