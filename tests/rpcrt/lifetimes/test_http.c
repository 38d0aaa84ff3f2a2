/*
 * What the HTTP port and the span exporter copy, and what a page's request lends.
 */
#include "rpcrt/lifetimes/rig.h"

#include <netinet/in.h>
#include <rpcrt/otlp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(http, .timeout = 300);

#define SECRET "a-secret-of-20-bytes"
#define GET (&lent_rpc.methods[LENT_METHOD_GET])

/* Return the response to a request, in static memory. Without a body, it is a GET. */
static const char *
fetch(const char *address, const char *target, const char *headers,
      const char *body)
{
    static char response[8192];
    const char *host = strstr(address, "127.0.0.1:");
    struct sockaddr_in to = {.sin_family = AF_INET};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    size_t size = 0;
    ssize_t n;

    cr_assert(host != NULL && fd >= 0);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons((uint16_t)strtoul(strchr(host, ':') + 1, NULL, 10));
    cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    (void)dprintf(fd,
                  "%s %s HTTP/1.1\r\nhost: %.*s\r\nconnection: close\r\n"
                  "content-length: %zu\r\n%s\r\n%s",
                  *body != '\0' ? "POST" : "GET", target,
                  (int)strcspn(host, "/"), host, strlen(body), headers, body);
    while ((n = read(fd, response + size, sizeof response - 1 - size)) > 0) {
        size += (size_t)n;
    }
    response[size] = '\0';
    (void)close(fd);
    return response;
}

static void
expect_in(const char *response, const char *text)
{
    cr_expect_not_null(strstr(response, text), "no %s in %s", text, response);
}

/* -- pages ----------------------------------------------------------------- */

static void
answer_page(void *arg, struct rpcrt_http_request *request, enum rpcrt_code code,
            const ProtobufCMessage *reply)
{
    const char *text = code == RPCRT_OK
                           ? ((const lent_item *)(const void *)reply)->text
                           : "failed";

    (void)arg;
    rpcrt_http_set_header(request, brief("x-made"), brief("here"));
    spoil();
    rpcrt_http_answer(request, 200, brief("text/x-own"), brief(text),
                      strlen(text));
    spoil();
}

static void
serve_page(void *arg, struct rpcrt_http_request *request)
{
    rpcrt_http_set_header(request, "x-path", rpcrt_http_request_path(request));
    rpcrt_http_call(request, GET,
                    &BRIEF(ITEM(.text = brief(rpcrt_http_request_header(
                                    request, "x-text"))))
                         ->base,
                    answer_page, arg);
    spoil();
}

static void
write_error(void *, const struct rpcrt_http_error *error,
            struct rpcrt_http_error_body *body)
{
    rpcrt_http_error_format(body, "[%s,", brief(error->details_json));
    spoil();
    rpcrt_http_error_format(body, "%s]", error->message_json);
}

static void
append_metric(void *, struct rpcrt_http_metrics *page)
{
    rpcrt_http_metrics_format(page, "%s ", brief("own"));
    rpcrt_http_metrics_write(page, brief("7"), 1);
    spoil();
}

static void
add_pages(struct rpcrt_server *server)
{
    struct rpcrt_http_metrics_options metrics = {.append = append_metric};

    COPIES(rpcrt_http_set_secret(server, brief(SECRET)));
    COPIES(rpcrt_http_add_page(server, brief("/page"), RPCRT_HTTP_PUBLIC,
                               serve_page, NULL));
    COPIES(rpcrt_http_add_metrics(server, BRIEF(&metrics)));
    COPIES(rpcrt_http_add_route(server, GET, brief("GET /items/{text}"), NULL,
                                brief("text")));
    COPIES(rpcrt_http_set_error_writer(server, write_error, NULL));
}

Test(http, copies_pages_and_routes)
{
    const char *response;

    RIG(rig, "grpc", .before_listening = add_pages);
    response = fetch(rig.address, "/" SECRET "/page", "x-text: hello\r\n", "");
    expect_in(response, "x-path: /page\r\n");
    expect_in(response, "x-made: here\r\n");
    expect_in(response, "text/x-own");
    expect_in(response, "\r\n\r\nhello");
    expect_in(fetch(rig.address, "/" SECRET "/metrics", "", ""), "\nown 7\n");
    expect_in(fetch(rig.address, "/" SECRET "/items/cat", "", ""),
              "\r\n\r\n\"cat\"");
    expect_in(fetch(rig.address, "/" SECRET "/items/a/b", "", ""),
              "\r\n\r\n[[],\"no route has this path\"]");
}

Test(http, copies_origins)
{
    const char *origins[] = {brief("https://shop.test")};
    struct rpcrt_http_options options = {
        .origins = brief_bytes(origins, sizeof origins), .n_origins = 1};
    struct rpcrt_server *server;

    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    COPIES(rpcrt_http_enable(server, BRIEF(&options)));
    COPIES(lent_serve(server, &rig_service, NULL));
    COPIES(rpcrt_http_add_route(server, GET, "GET /items", NULL, NULL));
    COPIES(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
    expect_in(fetch(rpcrt_server_address(server, 0), "/items",
                    "origin: https://shop.test\r\n", ""),
              "allow-origin: https://shop.test\r\n");
    rpcrt_server_free(server);
}

static void
offer_tools(struct rpcrt_server *server)
{
    const struct rpcrt_http_tools tools = {.name = brief("the name"),
                                           .version = brief("the version"),
                                           .instructions = brief("the advice")};

    COPIES(rpcrt_http_offer_tools(server, brief_bytes(&tools, sizeof tools)));
}

Test(http, copies_the_texts_of_tools)
{
    const char *response;

    RIG(rig, "grpc", .before_listening = offer_tools);
    response = fetch(rig.address, "/mcp", "content-type: application/json\r\n",
                     "{\"jsonrpc\": \"2.0\", \"id\": 1, \"method\": "
                     "\"initialize\", \"params\": {\"protocolVersion\": "
                     "\"2025-06-18\"}}");
    expect_in(response, "the name");
    expect_in(response, "the version");
    expect_in(response, "the advice");
}

/* Only an address that is allowed serves local pages through a proxy. */
Test(http, copies_the_address_of_local_pages)
{
    static const char proxied[] = "x-forwarded-for: 192.0.2.1\r\n";

    for (int allows = 0; allows < 2; allows++) {
        SERVER(server, NULL);
        COPIES(rpcrt_http_enable(server, NULL));
        COPIES(lent_serve(server, &rig_service, NULL));
        COPIES(rpcrt_http_allow_local_pages(
            server, brief(allows ? "http://127.0.0.1:0" : "http://[::1]:0")));
        COPIES(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
        expect_in(fetch(rpcrt_server_address(server, 0), "/rpc", proxied, ""),
                  allows ? " 200 " : " 404 ");
    }
}

/* -- the exporter ---------------------------------------------------------- */

/* Read what the exporter sends to `listener`, until it has `text`. */
static bool
receives(int listener, const char *text)
{
    static char request[16384];
    int fd = accept(listener, NULL, NULL);
    size_t size = 0;
    bool found = false;
    ssize_t n;

    while (!found &&
           (n = read(fd, request + size, sizeof request - size)) > 0) {
        size += (size_t)n;
        for (size_t i = 0; i + strlen(text) <= size && !found; i++) {
            found = memcmp(request + i, text, strlen(text)) == 0;
        }
    }
    found = found && strstr(request, "POST /own ") == request;
    (void)dprintf(fd, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
    (void)close(fd);
    return found;
}

/* Pass a span on in memory that is then overwritten. */
static void
export_briefly(void *otlp, const struct rpcrt_span *span)
{
    struct rpcrt_span copy = *span;

    copy.method = brief(span->method);
    rpcrt_otlp_span(otlp, BRIEF(&copy));
    spoil();
}

Test(http, copies_the_exporters_settings_and_spans)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct rpcrt_otlp_options options = {.service = brief("shop")};
    struct rpcrt_tracer tracer = {.fn = export_briefly, .sample_one_in = 1};
    struct rpcrt_client_interceptor tracing = rpcrt_tracer_client(&tracer);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof at;
    struct rpcrt_otlp *otlp;
    const lent_item *reply;
    char url[64];

    cr_assert(bind(listener, (struct sockaddr *)&at, size) == 0 &&
              listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&at, &size) == 0);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%u/own",
                   ntohs(at.sin_port));
    COPIES(rpcrt_otlp_new(brief(url), BRIEF(&options), &otlp));
    tracer.arg = otlp;
    {
        RIG(rig, "tcp", .self = NULL);
        COPIES(rpcrt_channel_add_interceptor(rig.channel, &tracing));
        CALL(call, rig.channel);
        expect_ok(call, lent_get(call, ITEM(.size = 0), &reply));
    }
    cr_expect(receives(listener, "test.lent.Lent/Get"));
    (void)close(listener);
    rpcrt_otlp_free(otlp);
}
