#include "rpcrt/supplied/ways.h"

#include <stdio.h>

const struct rpcrt_tls *server_tls, *client_tls;

static void
enable_http(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
}

const struct way *
way_begin(const struct way *way)
{
    static struct rpcrt_tls server, client;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    bed_before_listening = enable_http;
    if (way->tls) {
        bed_use_openssl(way->openssl);
        bed_tls(&server, &client);
        server_tls = &server;
        client_tls = &client;
    }
    return way;
}

struct rpcrt_server *
way_serve(const struct way *way, struct probe *probe,
          const struct rpcrt_tls *tls)
{
    char address[32];

    (void)snprintf(address, sizeof address, "%s://127.0.0.1:0", way->server);
    return bed_serve(probe, address, tls, NULL);
}

const char *
way_address(const struct way *way, const struct rpcrt_server *server,
            const char *host)
{
    static char address[128];

    (void)snprintf(address, sizeof address, "%s://%s%s", way->client, host,
                   strrchr(rpcrt_server_address(server, 0), ':'));
    return address;
}

const Probe__V1__DescribeReply *
describe(struct rpcrt_call *call)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__DescribeReply *reply;

    expect_ok(call, probe_describe(call, &request, &reply));
    return reply;
}

const char *
failure_of(struct rpcrt_call *call, enum rpcrt_code code)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    expect_code(call, code, probe_echo(call, &request, &reply));
    return rpcrt_call_message(call);
}
