#include "rpcrt/client/supplied/ways.h"

#include "support/tunnel.h"
#include <netinet/in.h>
#include <stdio.h>
#include <unistd.h>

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

void
loopback_pair(int ret_ends[2])
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof own;
    char port[8];

    cr_assert(bind(listener, (struct sockaddr *)&own, size) == 0 &&
              listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&own, &size) == 0);
    (void)snprintf(port, sizeof port, "%u", ntohs(own.sin_port));
    ret_ends[0] = tunnel_dial(port);
    ret_ends[1] = accept(listener, NULL, NULL);
    (void)close(listener);
}
