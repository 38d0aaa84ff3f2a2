#include "rpcrt/http/host.h"
#include "support/port.h"

#include <netinet/in.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

void
host_open(struct host *host, const struct rpcrt_channel_options *options)
{
    host_open_as(host, "grpc", options);
}

void
host_open_as(struct host *host, const char *scheme,
             const struct rpcrt_channel_options *options)
{
    const struct timeval patience = {.tv_sec = BED_TIMEOUT_MS / 1000};
    /* Hold the port on ::1 too, for tests that dial localhost. */
    const uint16_t port = port_number(port_refusing());
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;

    host->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_geq(host->fd, 0);
    port_share(host->fd);
    (void)setsockopt(host->fd, SOL_SOCKET, SO_RCVTIMEO, &patience,
                     sizeof patience);
    cr_assert_eq(
        bind(host->fd, (const struct sockaddr *)(const void *)&address, size),
        0);
    cr_assert_eq(listen(host->fd, 16), 0);
    (void)snprintf(host->address, sizeof host->address, "%s://127.0.0.1:%u",
                   scheme, port);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(host->address, options, &host->channel),
                 RPCRT_OK, "%s", rpcrt_last_error());
}

struct rpcrt_call *
host_ask(const struct host *host)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call = bed_call(host->channel, BED_TIMEOUT_MS);

    probe_echo_start(call, &request, NULL, NULL);
    return call;
}

void
host_expect(struct rpcrt_call *call, enum rpcrt_code code, const char *text)
{
    const Probe__V1__EchoReply *reply;

    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_code(call, code, probe_echo_take(call, &reply));
    cr_assert(text == NULL || strstr(rpcrt_call_message(call), text) != NULL,
              "%s", rpcrt_call_message(call));
    rpcrt_call_free(call);
}

void
host_close(struct host *host)
{
    rpcrt_channel_free(host->channel);
    (void)close(host->fd);
}

void
host_accept(const struct host *host, struct visitor *ret_client)
{
    int fd = accept(host->fd, NULL, NULL);

    cr_assert_geq(fd, 0, "the channel does not connect");
    visitor_init(ret_client, fd);
}

void
host_greet(const struct host *host, struct visitor *ret_client)
{
    static const uint8_t one_call[] = {
        0, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 0, 0, 0, 1};
    nghttp2_hd_inflater *fields;

    host_accept(host, ret_client);
    cr_assert_eq(nghttp2_hd_inflate_new(&fields), 0);
    ret_client->fields = fields;
    cr_assert(visitor_hear(ret_client, NGHTTP2_CLIENT_MAGIC_LEN));
    cr_assert_eq(memcmp(ret_client->bytes, NGHTTP2_CLIENT_MAGIC,
                        NGHTTP2_CLIENT_MAGIC_LEN),
                 0);
    ret_client->from += NGHTTP2_CLIENT_MAGIC_LEN;
    cr_assert(
        h2_send(ret_client, H2_SETTINGS, 0, 0, one_call, sizeof one_call));
}

uint32_t
host_request(struct visitor *client)
{
    struct frame frame;
    uint32_t stream = 0;

    do {
        cr_assert(h2_next(client, &frame), "no request came");
        if (frame.type == H2_HEADERS) {
            stream = frame.stream;
        }
    } while (stream == 0 || frame.stream != stream || frame.type > H2_HEADERS ||
             (frame.flags & H2_END_STREAM) == 0);
    return stream;
}

void
host_say(struct visitor *client, unsigned flags, uint32_t stream,
         const char *const *fields)
{
    uint8_t block[16384];

    cr_assert(h2_send(client, H2_HEADERS, H2_END_HEADERS | flags, stream, block,
                      h2_fields(block, fields)));
}

void
host_answer(struct visitor *client, uint32_t stream, const char *status)
{
    static const char *const headers[] = {":status", "200", "content-type",
                                          "application/grpc", NULL};
    const char *const trailers[] = {"grpc-status", status, NULL};

    host_say(client, 0, stream, headers);
    cr_assert(h2_send(client, H2_DATA, 0, stream, "\0\0\0\0", 5));
    host_say(client, H2_END_STREAM, stream, trailers);
}

void
host_end(struct visitor *client)
{
    cr_assert_eq(shutdown(client->fd, SHUT_WR), 0);
    while (visitor_hear(client, client->to - client->from + 1)) {
    }
    visitor_leave(client);
}
