/*
 * A channel's and the span exporter's way through an HTTP proxy.
 * tests/interop/http_proxy.py has a real proxy, and the tools.
 */
#include "rpcrt/client/supplied/ways.h"
#include "support/tunnel.h"
#include "net/http_proxy.h"
#include "text/phrases.h"

#include <rpcrt/otlp.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(proxy, .timeout = 120);

#define CREDENTIALS "ada:open%20s%40me"
#define BASIC "YWRhOm9wZW4gc0BtZQ=="

static const struct way native = {.client = "tcp", .server = "tcp"};

static const char *
url_with_password(const struct tunnel *tunnel)
{
    static char url[128];

    (void)snprintf(url, sizeof url, "http://%s@%s/", CREDENTIALS,
                   tunnel->authority);
    return url;
}

/* -- calls ----------------------------------------------------------------- */

EACH_WAY(proxy, resolves_the_name_and_gets_the_credentials)
{
    struct probe probe = {.next = NULL};
    char head[256], by_dns[160];

    TUNNEL(tunnel,
           "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 200 Established\nVia: x\n\n");
    SERVER_OF(server, way_serve(way, &probe, server_tls));
    const char *address = way_address(way, server, "shop.invalid");
    const char *target = strstr(address, "shop");
    (void)snprintf(
        head, sizeof head,
        "CONNECT %s HTTP/1.1\r\nHost: %s\r\nProxy-Authorization: Basic " BASIC
        "\r\n\r\n",
        target, target);
    (void)snprintf(by_dns, sizeof by_dns, "dns:///%s", address);
    for (unsigned i = 0; i < 2; i++) {
        CHANNEL(channel, i == 0 ? address : by_dns,
                &(struct rpcrt_channel_options){
                    .tls = client_tls, .proxy = url_with_password(&tunnel)});
        CALL(call, channel);
        bed_echo(call, 300000);
        cr_expect_str_eq(tunnel_head(&tunnel), head);
    }
}

/* The server's certificate is valid for the proxy's address, and for localhost. */
EACH_TLS_WAY(proxy, leaves_tls_to_verify_the_target)
{
    struct probe probe = {.next = NULL};
    struct rpcrt_tls tls = *client_tls;

    tls.server_name = NULL;
    TUNNEL(tunnel, NULL);
    const struct rpcrt_channel_options options = {.tls = &tls,
                                                  .proxy = tunnel.url};
    SERVER_OF(server, way_serve(way, &probe, server_tls));
    CHANNEL(right, way_address(way, server, "localhost"), &options);
    CALL(accepted, right);
    bed_echo(accepted, 10);
    expect_in(tunnel_head(&tunnel), "CONNECT localhost:");
    CHANNEL(wrong, way_address(way, server, "shop.invalid"), &options);
    CALL(rejected, wrong);
    expect_in(failure_of(rejected, RPCRT_UNAVAILABLE), "certificate");
}

EACH_WAY(proxy, refusal_has_the_status_and_no_password)
{
    static const char *const cases[][2] = {
        {"HTTP/1.1 407 " BASIC "\r\n\r\n", "status 407: it rejects the user"},
        {"HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno", "status 403"},
        {"SSH-2.0-" BASIC "\r\n", "not HTTP"},
        {"HTTP/1.1 2x0\r\n\r\n", "not HTTP"}};
    struct probe probe = {.next = NULL};

    SERVER_OF(server, way_serve(way, &probe, server_tls));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        TUNNEL(tunnel, cases[i][0]);
        CHANNEL(channel, way_address(way, server, "shop.invalid"),
                &(struct rpcrt_channel_options){
                    .tls = client_tls, .proxy = url_with_password(&tunnel)});
        CALL(call, channel);
        const char *message = failure_of(call, RPCRT_UNAVAILABLE);
        expect_in(message, cases[i][1]);
        expect_in(message, tunnel.authority);
        cr_expect(strstr(message, "open") == NULL &&
                      strstr(message, BASIC) == NULL,
                  "%s", message);
    }
}

Test(proxy, that_is_silent_holds_up_no_deadline_or_close)
{
    struct probe probe = {.next = NULL};

    TUNNEL(tunnel, "");
    /* An HTTP port waits for its client's first bytes. */
    (void)way_begin(&native);
    SERVER_OF(silent, bed_serve(&probe, "http://127.0.0.1:0", NULL, NULL));
    CHANNEL(channel, way_address(&native, silent, "shop.invalid"),
            &(struct rpcrt_channel_options){.proxy = tunnel.url,
                                            .connect_timeout_ms = 3600000});
    CALL_OF(call, bed_call(channel, 100));
    (void)failure_of(call, RPCRT_DEADLINE_EXCEEDED);
}

Test(proxy, gets_no_control_characters)
{
    static const char *const addresses[] = {
        "tcp://a\r\nX:80", "grpc://a\r\nX:80", "grpc://a\177b:80",
        "dns:///grpc://a\001b:80", "connect://a\033b:80"};

    (void)way_begin(&native);
    TUNNEL(tunnel, NULL);
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        struct rpcrt_channel *made = NULL;

        if (rpcrt_channel_new(
                addresses[i],
                &(struct rpcrt_channel_options){.proxy = tunnel.url},
                &made) != RPCRT_INVALID_ARGUMENT) {
            CHANNEL_OF(channel, made);
            CALL(call, channel);
            (void)failure_of(call, RPCRT_UNAVAILABLE);
        }
    }
    cr_expect_str_empty(tunnel_head(&tunnel));
}

Test(proxy, is_refused_by_plaintext_here)
{
    struct probe probe = {.next = NULL};
    struct rpcrt_tls unused, tls;
    char list[128];
    struct rpcrt_channel *made;

    TUNNEL(tunnel, NULL);
    struct rpcrt_channel_options options = {.proxy = tunnel.url,
                                            .plaintext_here = true};
    expect_error(rpcrt_channel_new("tcp://127.0.0.1:1", &options, &made),
                 RPCRT_INVALID_ARGUMENT, RPCRT__SAYS_PLAINTEXT_INDIRECT);

    /* Now only the first address lacks TLS. */
    bed_tls(&unused, &tls);
    options.tls = &tls;
    SERVER_OF(server, bed_serve(&probe, "tcp://127.0.0.1:0", NULL, NULL));
    (void)snprintf(list, sizeof list, "%s,tls+%s",
                   rpcrt_server_address(server, 0),
                   rpcrt_server_address(server, 0));
    options.tls_if_needed = true;
    CHANNEL(channel, list, &options);
    CALL(call, channel);
    (void)failure_of(call, RPCRT_UNAVAILABLE);
}

static char warning[RPCRT_TEXT_SIZE];
static atomic_uint n_warnings;

static void
note_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg, (void)level;
    if (n_warnings == 0) {
        (void)snprintf(warning, sizeof warning, "%s", line);
        n_warnings = 1;
    }
}

/* The collector here has no such path, so its status shows that the spans have arrived. */
Test(proxy, carries_spans)
{
    static const struct way http = {.client = "http"};
    struct probe probe = {.next = NULL};
    struct rpcrt_otlp *otlp;

    TUNNEL(tunnel, NULL);
    (void)way_begin(&http);
    SERVER_OF(collector, bed_serve(&probe, "http://127.0.0.1:0", NULL, NULL));
    cr_assert_eq(rpcrt_otlp_new(way_address(&http, collector, "localhost"),
                                &(struct rpcrt_otlp_options){
                                    .delay_ms = 1,
                                    .log = note_warning,
                                    .proxy = url_with_password(&tunnel)},
                                &otlp),
                 RPCRT_OK, "%s", rpcrt_last_error());
    {
        struct rpcrt_tracer tracer = {
            .fn = rpcrt_otlp_span, .arg = otlp, .sample_one_in = 1};
        const struct rpcrt_client_interceptor tracing =
            rpcrt_tracer_client(&tracer);

        SERVER_OF(server, bed_serve(&probe, "inproc://traced", NULL, NULL));
        CHANNEL(channel, "inproc://traced", NULL);
        cr_assert_eq(rpcrt_channel_add_interceptor(channel, &tracing),
                     RPCRT_OK);
        CALL(call, channel);
        bed_echo(call, 10);
    }
    bed_await(&n_warnings, 1);
    expect_in(warning, "404");
    expect_in(tunnel_head(&tunnel), BASIC);
    rpcrt_otlp_free(otlp);
}

/* -- the URL and the environment ------------------------------------------- */

Test(proxy, in_the_environment_counts_only_on_request)
{
    struct probe probe = {.next = NULL};
    const struct rpcrt_channel_options options = {.proxy = "env"};

    TUNNEL(tunnel, NULL);
    cr_assert(unsetenv("https_proxy") == 0 && unsetenv("no_proxy") == 0 &&
              unsetenv("NO_PROXY") == 0 &&
              setenv("HTTPS_PROXY", tunnel.url, 1) == 0);
    SERVER_OF(server, bed_serve(&probe, "tcp://127.0.0.1:0", NULL, NULL));
    /* 0.0.0.0 reaches this machine, and is no loopback address. */
    CHANNEL(unasked, way_address(&native, server, "0.0.0.0"), NULL);
    CALL(first, unasked);
    bed_echo(first, 10);
    CHANNEL(loopback, way_address(&native, server, "127.0.0.1"), &options);
    CALL(second, loopback);
    bed_echo(second, 10);
    cr_expect_str_empty(tunnel_head(&tunnel));
    CHANNEL(asked, way_address(&native, server, "shop.invalid"), &options);
    CALL(third, asked);
    bed_echo(third, 10);
}

Test(proxy, follows_no_proxy)
{
    static const struct {
        const char *list, *host;
        bool applies;
    } cases[] = {{"", "shop.example", true},
                 {"", "localhost", false},
                 {"", "a.LOCALHOST.", false},
                 {"", "127.9.9.9", false},
                 {"", "::1", false},
                 {"", "::ffff:127.0.0.1", false},
                 {"*", "shop.example", false},
                 {"example", "shop.example", false},
                 {"a, .Example ,b", "shop.example", false},
                 {"*.example", "shop.example", false},
                 {"example", "counterexample", true},
                 {"shop.example:443", "shop.example", false},
                 {"shop.example:80", "shop.example", true},
                 {"10.0.0.0/9", "10.127.0.1", false},
                 {"10.0.0.0/9", "10.128.0.1", true},
                 {"10.0.0.0/", "10.0.0.0", true},
                 {"fd00::/8", "fd12::1", false},
                 {"[fd12::1]:443", "fd12:0::1", false},
                 {"fd12::1", "fd12::2", true},
                 {",,", "shop.example", true}};

    cr_assert(setenv("https_proxy", "proxy.invalid:3128", 1) == 0 &&
              unsetenv("NO_PROXY") == 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct rpcrt__http_proxy *proxy;
        struct rpcrt__error error;

        cr_assert_eq(setenv("no_proxy", cases[i].list, 1), 0);
        cr_assert_eq(rpcrt__http_proxy_new("env", &error, &proxy), RPCRT_OK);
        cr_expect_eq(rpcrt__http_proxy_applies(proxy, cases[i].host, "443"),
                     cases[i].applies, "%s with \"%s\"", cases[i].host,
                     cases[i].list);
        rpcrt__http_proxy_free(proxy);
    }
}

Test(proxy, with_a_bad_url_is_rejected_without_its_password)
{
    static const char *const urls[] = {"socks5://ada:sesame@proxy:1080",
                                       "https://ada:sesame@proxy",
                                       "http://ada:sesame@",
                                       "http://ada:sesame@proxy:99999",
                                       "http://ada:sesame",
                                       "http://ada:sesame@proxy:1/path"};

    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
        struct rpcrt_channel *made;

        expect_error(
            rpcrt_channel_new("tcp://shop.invalid:1",
                              &(struct rpcrt_channel_options){.proxy = urls[i]},
                              &made),
            RPCRT_INVALID_ARGUMENT, "http://");
        cr_expect_null(strstr(rpcrt_last_error(), "sesame"), "%s",
                       rpcrt_last_error());
    }
}

Test(proxy, that_is_unusable_stops_only_channels_that_need_it)
{
    const struct rpcrt_channel_options options = {.proxy = "env"};
    struct probe probe = {.next = NULL};

    cr_assert(setenv("https_proxy", "socks5://proxy.invalid:1080", 1) == 0 &&
              unsetenv("no_proxy") == 0 && unsetenv("NO_PROXY") == 0);
    SERVER_OF(server, bed_serve(&probe, "tcp://127.0.0.1:0", NULL, NULL));
    CHANNEL(near, rpcrt_server_address(server, 0), &options);
    CALL(direct, near);
    bed_echo(direct, 10);
    CHANNEL(far, "tcp://shop.invalid:1", &options);
    CALL(proxied, far);
    expect_in(failure_of(proxied, RPCRT_UNAVAILABLE),
              "https_proxy: only a proxy with http://");
}
