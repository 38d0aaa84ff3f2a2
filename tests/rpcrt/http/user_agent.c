/*
 * Servers of others learn who calls, as their logs and proxies want to know: the
 * program, if it has said so in metadata, and then this library.
 */
#include "rpcrt/http/host.h"

#include <string.h>

static void
expect_agent(const char *scheme, const char *own, const char *agent)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call;
    struct frame frame;

    HOST_AS(host, scheme, NULL);
    call = bed_call(host.channel, BED_TIMEOUT_MS);
    if (own != NULL) {
        cr_assert_eq(rpcrt_call_set_metadata_text(call, "user-agent", own),
                     RPCRT_OK);
    }
    probe_echo_start(call, &request, NULL, NULL);
    GREETED_CLIENT(client, &host);
    do {
        cr_assert(h2_next(&client, &frame));
    } while (frame.type != H2_HEADERS);
    cr_assert_not_null(strstr(frame.fields, agent), "%s", frame.fields);
    rpcrt_call_free(call);
}

Test(http_user_agent, names_the_program_and_the_library, .timeout = 60)
{
    expect_agent("grpc", NULL,
                 "\nuser-agent: grpc-c-rpcrt/" RPCRT_VERSION_TEXT "\n");
    expect_agent("grpc", "shop/1.0",
                 "\nuser-agent: shop/1.0 grpc-c-rpcrt/" RPCRT_VERSION_TEXT
                 "\n");
    expect_agent("connect+h2", " shop/1.0",
                 "\nuser-agent: shop/1.0 connect-c-rpcrt/" RPCRT_VERSION_TEXT
                 "\n");
}
