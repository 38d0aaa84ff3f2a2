/*
 * The address for probes and metrics is no way around the main address's access control.
 */
#include "rpcrt/http/ground.h"
#include "support/daemon.h"

#include <rpcrt/health.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

TestSuite(probes, .timeout = 60);

static struct rpcrt_health *health;
static atomic_uint n_calls, n_failed;

static void
page(void *arg, struct rpcrt_http_request *request)
{
    (void)arg;
    rpcrt_http_answer(request, 200, "text/plain", "a page", 6);
}

static void
count(void *arg, struct rpcrt_ctx *, const struct rpcrt_call_record *record)
{
    (void)arg;
    n_failed += record->code != RPCRT_OK;
    n_calls++;
}

static void
add_pages(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_health_new(&health), RPCRT_OK);
    cr_assert_eq(rpcrt_health_serve(server, health), RPCRT_OK);
    cr_assert_eq(
        rpcrt_http_add_page(server, "/metrics", RPCRT_HTTP_LOCAL, page, NULL),
        RPCRT_OK);
    cr_assert_eq(
        rpcrt_http_add_page(server, "/data", RPCRT_HTTP_PUBLIC, page, NULL),
        RPCRT_OK);
}

static void
mark(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_allow_local_pages(server, "http://127.0.0.1:0"),
                 RPCRT_OK);
}

/* Listen on a marked address, and return it. */
static const char *
listen_marked(const struct ground *ground, const char *address,
              const struct rpcrt_tls *tls)
{
    cr_assert_eq(rpcrt_http_allow_local_pages(ground->server, address),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(ground->server, address, tls), RPCRT_OK,
                 "%s", rpcrt_last_error());
    return rpcrt_server_address(ground->server, 1);
}

static void
expect_page(const struct ground *ground, const char *path, unsigned status)
{
    struct answer answer;

    VISITOR(visitor, ground);
    visitor_say(&visitor, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path);
    visitor_answer(&visitor, false, &answer);
    cr_expect_eq(answer.status, status, "%s: %u", path, answer.status);
}

static void
expect_call(const char *address, const struct rpcrt_tls *tls,
            enum rpcrt_code code)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    CHANNEL(channel, address, &(struct rpcrt_channel_options){.tls = tls});
    CALL(call, channel);
    expect_code(call, code, probe_echo(call, &request, NULL));
}

Test(probes, have_an_address_with_nothing_but_health_and_metrics)
{
    {
        bed_watch_calls(count, NULL);
        GROUND(ground, &(struct ground_options){.before = add_pages});
        const char *address =
            listen_marked(&ground, "http://127.0.0.1:0", NULL);

        expect_page(&ground, "/data", 200);
        ground.port = (uint16_t)strtoul(strrchr(address, ':') + 1, NULL, 10);
        expect_page(&ground, "/readyz", 200);
        bed_await(&n_calls, 1);
        cr_expect_eq(n_failed, 0, "a good probe is no failed call");
        expect_page(&ground, "/healthz", 200);
        expect_page(&ground, "/metrics", 200);
        expect_page(&ground, "/data", 404);
        expect_page(&ground, "/rpc", 404);
        expect_page(&ground, "/openapi.json", 404);
        expect_call(address, NULL, RPCRT_PERMISSION_DENIED);
        expect_call(ground.address, NULL, RPCRT_OK);
    }
    rpcrt_health_free(health);
}

Test(probes, may_share_the_only_address)
{
    static struct probe probe;

    bed_before_listening = mark;
    SERVER_OF(server, bed_serve(&probe, "http://127.0.0.1:0", NULL, NULL));
    expect_call(rpcrt_server_address(server, 0), NULL, RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    expect_call(rpcrt_server_address(server, 0), NULL, RPCRT_PERMISSION_DENIED);
}

Test(probes, may_share_an_address_that_demands_a_certificate)
{
    struct rpcrt_tls server, client;
    const char *address;

    bed_tls(&server, &client);
    GROUND(ground, NULL);
    address = listen_marked(&ground, "https://127.0.0.1:0", &server);
    expect_call(address, &client, RPCRT_OK);
    server.client_cert_optional = true;
    cr_assert_eq(rpcrt_server_replace_tls(ground.server, address, &server),
                 RPCRT_OK);
    expect_call(address, &client, RPCRT_PERMISSION_DENIED);
}

Test(probes, need_their_mark_before_the_server_listens)
{
    GROUND(ground, NULL);
    cr_expect_eq(rpcrt_http_allow_local_pages(ground.server, ground.address),
                 RPCRT_FAILED_PRECONDITION);
}

Test(probes, may_share_a_unix_socket)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct visitor visitor;
    struct answer answer;
    char address[128];

    DAEMON_FOLDER(folder);
    GROUND(ground, NULL);
    (void)snprintf(to.sun_path, sizeof to.sun_path, "%s/admin", folder);
    (void)snprintf(address, sizeof address, "unix:%s", to.sun_path);
    (void)listen_marked(&ground, address, NULL);
    cr_assert_eq(connect(fd, (const void *)&to, sizeof to), 0);
    visitor_init(&visitor, fd);
    visitor_call(&visitor, "Echo", "{}");
    visitor_expect(&visitor, 200, &answer);
    visitor_leave(&visitor);
}

static void
expect_sendable(void *arg, const char *key, const char *value, size_t size)
{
    (void)arg, (void)value, (void)size;
    cr_expect_not(rpcrt_http_drops_metadata(key), "%s", key);
}

static enum rpcrt_code
check_metadata(void *arg, struct rpcrt_ctx *ctx)
{
    rpcrt_ctx_each_metadata(ctx, expect_sendable, arg);
    n_calls++;
    return RPCRT_OK;
}

static void
add_gateway(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor gateway = {.begin =
                                                                check_metadata};

    add_pages(server);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &gateway), RPCRT_OK);
}

/* A gateway's health service may ask its backend, with all of the metadata. */
Test(probes, have_only_metadata_that_a_gateway_can_pass_on)
{
    {
        GROUND(ground, &(struct ground_options){.before = add_gateway});
        expect_page(&ground, "/readyz", 200);
        cr_expect_eq(n_calls, 1);
    }
    rpcrt_health_free(health);
}

static enum rpcrt_code
offer_download(void *, struct rpcrt_ctx *ctx)
{
    n_calls++;
    return rpcrt_ctx_set_header(ctx, "content-disposition", "attachment", 10);
}

static void
add_downloads(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor offer = {.begin =
                                                              offer_download};

    add_pages(server);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &offer), RPCRT_OK);
}

/* The header describes the call's reply, which is not the probe's body. */
Test(probes, get_no_reserved_header_of_the_health_call)
{
    struct answer answer;

    {
        GROUND(ground, &(struct ground_options){.before = add_downloads});
        VISITOR(visitor, &ground);
        visitor_say(&visitor,
                    "GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n");
        visitor_expect(&visitor, 200, &answer);
        cr_expect_eq(n_calls, 1);
        cr_expect_null(answer_field(&answer, "content-disposition"));
    }
    rpcrt_health_free(health);
}
