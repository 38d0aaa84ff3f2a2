/*
 * A server that comes back at another address of its name is found there, whatever
 * protocol the channel speaks.
 */
#include "rpcrt/client/balance/names.h"
#include "support/port.h"
#include "support/probe.h"

#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void
enable(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
}

/* Calls fail until the channel has noticed. */
static void
expect_served(struct rpcrt_channel *channel)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    unsigned n = 0;

    CALL(call, channel);
    while (probe_echo(call, &request, &reply) != RPCRT_OK) {
        cr_assert_lt(n++, 20u, "%s", rpcrt_call_message(call));
        bed_sleep_ms(50);
    }
}

Test(moved, servers_are_found_by_their_name, .timeout = 60)
{
    static const char *const schemes[] = {"grpc", "connect", "connect+h2"};

    bed_before_listening = enable;
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        struct probe probe = {.next = NULL};
        struct rpcrt_channel *channel;
        struct rpcrt_server *server =
            bed_serve(&probe, port_keep("http://127.0.0.1:0"), NULL, NULL);
        const char *port = strrchr(rpcrt_server_address(server, 0), ':');
        char address[64];
        char moved[64];

        (void)snprintf(address, sizeof address, "%s://shop.test%s", schemes[i],
                       port);
        (void)snprintf(moved, sizeof moved, "http://127.0.0.2%s", port);
        atomic_store(&names_shop, 1u << 1);
        channel = bed_channel(address, NULL);
        expect_served(channel);
        rpcrt_server_free(server);
        atomic_store(&names_shop, 1u << 2);
        server = bed_serve(&probe, moved, NULL, NULL);
        expect_served(channel);
        rpcrt_channel_free(channel);
        rpcrt_server_free(server);
    }
}
