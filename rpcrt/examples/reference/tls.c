/* Use mutual TLS at an address such as "tls+tcp://localhost:7000". */
#include <rpcrt/rpcrt.h>

enum rpcrt_code
listen_mutual(struct rpcrt_server *server, const char *address)
{
    const struct rpcrt_tls tls = {
        .ca_file = "ca.pem", /* clients need a certificate from this CA */
        .cert_file = "server.pem",
        .key_file = "server.key",
    };

    return rpcrt_server_listen(server, address, &tls);
}

enum rpcrt_code
open_mutual(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_tls tls = {
        .ca_file = "ca.pem",
        .cert_file = "client.pem",
        .key_file = "client.key",
    };
    const struct rpcrt_channel_options options = {.tls = &tls};

    return rpcrt_channel_new(address, &options, ret_channel);
}
