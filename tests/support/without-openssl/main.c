/*
 * Checks a librpcrt-http that was built with HTTPS=no.
 *   without-openssl FOLDER CA_FILE
 * FOLDER must be an absolute path. The program writes a file there.
 */
#include "bench/echo.client.h"
#include "bench/echo.server.h"

#include <err.h>
#include <rpcrt/http.h>
#include <rpcrt/otlp.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

#define TIMEOUT_MS 60000u

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Bench__EchoRequest *request,
     Bench__EchoReply *reply)
{
    (void)self;
    (void)ctx;
    reply->payload = request->payload;
    return RPCRT_OK;
}

static void
succeeds(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        errx(1, "%s", rpcrt_last_error());
    }
}

static void
names_the_setting(const char *what, enum rpcrt_code code)
{
    if (code == RPCRT_OK) {
        errx(1, "%s succeeds", what);
    }
    if (strstr(rpcrt_last_error(), "HTTPS=no") == NULL ||
        strstr(rpcrt_last_error(), what) == NULL) {
        errx(1, "%s fails with: %s", what, rpcrt_last_error());
    }
}

static void
ends_with(enum rpcrt_code code, const char *address,
          const struct rpcrt_channel_options *options)
{
    const Bench__EchoRequest request = BENCH__ECHO_REQUEST__INIT;
    const Bench__EchoReply *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    succeeds(rpcrt_channel_new(address, options, &channel));
    succeeds(rpcrt_call_new(channel, TIMEOUT_MS, &call));
    if (echo_worker(call, &request, &reply) != code) {
        errx(1, "%s: %s", address, rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

/* Check a protocol without TLS and with it. `host` starts with "://". */
static void
check_scheme(const char *scheme, const char *host,
             const struct rpcrt_channel_options *with_tls)
{
    char address[RPCRT_ADDRESS_SIZE];
    struct rpcrt_channel *channel;

    (void)snprintf(address, sizeof address, "%s%s", scheme, host);
    ends_with(RPCRT_OK, address, NULL);
    (void)snprintf(address, sizeof address, "%ss%s", scheme, host);
    names_the_setting(address, rpcrt_channel_new(address, NULL, &channel));
    names_the_setting(address, rpcrt_channel_new(address, with_tls, &channel));
}

static void
write_list(const char *address, const char *scheme, const char *host)
{
    FILE *list = fopen(address + strlen("file://"), "we");

    if (list == NULL || fprintf(list, "%s%s\n", scheme, host) < 0 ||
        fclose(list) != 0) {
        err(1, "%s", address);
    }
}

/* A list of servers may have certificates for its tls+tcp:// lines, and those are dialled. The
 * server at `host` speaks no TLS, so that handshake fails. */
static void
check_list(const char *folder, const char *host,
           const struct rpcrt_channel_options *with_tls)
{
    char address[RPCRT_ADDRESS_SIZE];

    (void)snprintf(address, sizeof address, "file://%s/servers", folder);
    write_list(address, "grpc", host);
    ends_with(RPCRT_OK, address, with_tls);
    write_list(address, "tls+tcp", host);
    ends_with(RPCRT_UNAVAILABLE, address, with_tls);
}

int
main(int argc, char **argv)
{
    static const struct echo_service service = {.worker = echo};
    struct rpcrt_tls tls = {.ca_file = NULL};
    const struct rpcrt_channel_options with_tls = {.tls = &tls};
    char url[RPCRT_ADDRESS_SIZE];
    struct rpcrt_server *server;
    struct rpcrt_otlp *otlp;
    const char *host;

    if (argc != 3) {
        errx(2, "usage: without-openssl FOLDER CA_FILE");
    }
    tls.ca_file = argv[2];
    succeeds(rpcrt_server_new(NULL, &server));
    succeeds(echo_serve(server, &service, NULL));
    succeeds(rpcrt_http_enable(server, NULL));
    succeeds(rpcrt_http_enable_clients());
    names_the_setting("https://",
                      rpcrt_server_listen(server, "https://127.0.0.1:0", &tls));
    succeeds(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
    host = strstr(rpcrt_server_address(server, 0), "://");
    check_scheme("grpc", host, &with_tls);
    check_scheme("connect", host, &with_tls);
    check_list(argv[1], host, &with_tls);
    names_the_setting("rpcrt_tls_use_openssl", rpcrt_tls_use_openssl());
    (void)snprintf(url, sizeof url, "https%s/v1/traces", host);
    names_the_setting("", rpcrt_otlp_new(url, NULL, &otlp));
    rpcrt_server_free(server);
    return 0;
}
