/*
 * The OTLP exporter, with the test as its collector. No time limit of the
 * exporter's ends unless a test is about it. tests/interop/otlp.sh checks the
 * encoding.
 */
#define _GNU_SOURCE /* memmem() */
#include "support/daemon.h"
#include "support/faulty_alloc.h"
#include "support/probe.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <limits.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <rpcrt/health.h>
#include <rpcrt/otlp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define NEVER_MS 3600000u
#define ACCEPTED "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"

struct collector {
    int listener;
    int fd;   /* of the request at hand */
    SSL *ssl; /* on fd, if the test sets `tls` */
    SSL_CTX *tls;
    unsigned port;
    char url[64];
    struct rpcrt_otlp *otlp;
    char request[16384];
    size_t size;
    char log[1024]; /* to be read after rpcrt_otlp_free() */
};

/* Keep the developer's OTEL_* variables out of the tests. */
static void
environment_clean(void)
{
    for (size_t i = 0; environ[i] != NULL;) {
        char name[128];

        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(environ[i], "="),
                       environ[i]);
        if (strncmp(name, "OTEL_", 5) == 0 && getenv(name) != NULL) {
            (void)unsetenv(name);
        } else {
            i++;
        }
    }
}

TestSuite(otlp, .init = environment_clean);

static void
log_keep(void *arg, enum rpcrt_log_level level, const char *line)
{
    struct collector *collector = arg;
    size_t length = strlen(collector->log);

    (void)snprintf(collector->log + length, sizeof collector->log - length,
                   "%s%s\n", level == RPCRT_LOG_WARNING ? "" : "?", line);
}

/* Take a port, which refuses connections until listen(). */
static void
port_take(struct collector *collector, const char *scheme, const char *path)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;

    *collector =
        (struct collector){.listener = socket(AF_INET, SOCK_STREAM, 0)};
    cr_assert_eq(bind(collector->listener, (void *)&address, size), 0);
    cr_assert_eq(getsockname(collector->listener, (void *)&address, &size), 0);
    collector->port = ntohs(address.sin_port);
    (void)snprintf(collector->url, sizeof collector->url, "%s://127.0.0.1:%u%s",
                   scheme, collector->port, path);
}

static void
exporter_start(struct collector *collector, struct rpcrt_otlp_options options)
{
    options.delay_ms += options.delay_ms == 0 ? 1 : 0;
    options.timeout_ms += options.timeout_ms == 0 ? NEVER_MS : 0;
    options.drain_timeout_ms += options.drain_timeout_ms == 0 ? NEVER_MS : 0;
    options.log = log_keep;
    options.log_arg = collector;
    cr_assert_eq(rpcrt_otlp_new(collector->url, &options, &collector->otlp),
                 RPCRT_OK, "%s", rpcrt_last_error());
}

static void
collector_bind(struct collector *collector, const char *path,
               struct rpcrt_otlp_options options)
{
    port_take(collector, "http", path);
    exporter_start(collector, options);
}

static void
collector_open(struct collector *collector, const char *path,
               struct rpcrt_otlp_options options)
{
    collector_bind(collector, path, options);
    cr_assert_eq(listen(collector->listener, 8), 0);
}

static void *
collector_close(void *arg)
{
    struct collector *collector = arg;

    rpcrt_otlp_free(collector->otlp);
    (void)close(collector->listener);
    return NULL;
}

static void
request_take(struct collector *collector)
{
    char *request = collector->request;
    size_t whole = SIZE_MAX;

    collector->fd = accept(collector->listener, NULL, NULL);
    cr_assert_geq(collector->fd, 0);
    if (collector->tls != NULL) {
        collector->ssl = SSL_new(collector->tls);
        (void)SSL_set_fd(collector->ssl, collector->fd);
        if (SSL_accept(collector->ssl) != 1) {
            return;
        }
    }
    for (collector->size = 0; collector->size < whole;) {
        size_t room = sizeof collector->request - 1 - collector->size;
        char *at = request + collector->size;
        ssize_t n = collector->ssl != NULL
                        ? SSL_read(collector->ssl, at, (int)room)
                        : read(collector->fd, at, room);
        const char *body, *length;

        cr_assert_gt(n, 0);
        collector->size += (size_t)n;
        request[collector->size] = '\0';
        body = strstr(request, "\r\n\r\n");
        length = strstr(request, "Content-Length: ");
        if (body != NULL && length != NULL) {
            whole =
                (size_t)(body + 4 - request) + strtoul(length + 16, NULL, 10);
        }
    }
    cr_assert_eq(collector->size, whole);
}

static void
respond(const struct collector *collector, const char *response)
{
    cr_assert_eq(send(collector->fd, response, strlen(response), MSG_NOSIGNAL),
                 (ssize_t)strlen(response));
    (void)close(collector->fd);
}

static unsigned
count(const struct collector *collector, const char *text)
{
    const char *end = collector->request + collector->size;
    const char *at = collector->request;
    unsigned n = 0;

    while ((at = memmem(at, (size_t)(end - at), text, strlen(text))) != NULL) {
        at++;
        n++;
    }
    return n;
}

static void
spans_add(const struct collector *collector, unsigned n)
{
    struct rpcrt_span span = {.method = "/kv.v1.Kv/Put",
                              .code = RPCRT_NOT_FOUND,
                              .message = "no key secret"};

    rpcrt_trace_begin(NULL, &span.trace);
    span.trace.state = "vendor=secret";
    while (n-- > 0) {
        rpcrt_otlp_span(collector->otlp, &span);
    }
}

/* Wait until no span is pending. */
static void
expect_stats(const struct collector *collector, uint64_t sent, uint64_t dropped)
{
    struct rpcrt_otlp_stats stats;

    do {
        bed_sleep_ms(1);
        rpcrt_otlp_get_stats(collector->otlp, &stats);
    } while (stats.pending > 0);
    cr_assert_eq(stats.sent, sent, "%u sent", (unsigned)stats.sent);
    cr_assert_eq(stats.dropped, dropped, "%u dropped", (unsigned)stats.dropped);
}

#define OPTIONS(...) ((struct rpcrt_otlp_options){__VA_ARGS__})
#define EXPECT_LOG(collector, part)                                            \
    cr_assert_not_null(strstr((collector).log, part), "%s", (collector).log)

Test(otlp, sends_the_last_spans_in_one_batch_without_secrets, .timeout = 60)
{
    struct collector collector;
    pthread_t closer;

    collector_open(&collector, "/",
                   OPTIONS(.service = "shop", .delay_ms = NEVER_MS));
    spans_add(&collector, 3);
    cr_assert_eq(pthread_create(&closer, NULL, collector_close, &collector), 0);
    request_take(&collector);
    respond(&collector, ACCEPTED);
    (void)pthread_join(closer, NULL);
    cr_assert_eq(count(&collector, "POST /v1/traces HTTP/1.1\r\n"), 1);
    cr_assert_eq(count(&collector, "shop"), 1);
    cr_assert_eq(count(&collector, "rpc.method"), 3);
    cr_assert_eq(count(&collector, "error.type"), 3);
    cr_assert_eq(count(&collector, "secret"), 0);
    cr_assert_str_eq(collector.log, "");
}

Test(otlp, marks_only_a_servers_own_faults_as_its_errors, .timeout = 60)
{
    struct rpcrt_span span = {.method = "/a.B/C", .server = true};
    struct collector collector;

    collector_open(&collector, "", OPTIONS(0));
    for (unsigned own = 0; own <= 1; own++) {
        span.code = own ? RPCRT_INTERNAL : RPCRT_NOT_FOUND;
        rpcrt_otlp_span(collector.otlp, &span);
        request_take(&collector);
        respond(&collector, ACCEPTED);
        cr_assert_eq(count(&collector, "error.type"), own);
    }
    (void)collector_close(&collector);
}

/* OpenTelemetry's conventions prescribe both names. */
Test(otlp, names_an_unknown_method_by_the_conventions, .timeout = 60)
{
    const struct rpcrt_span span = {
        .method = "other", .server = true, .code = RPCRT_UNIMPLEMENTED};
    struct collector collector;

    collector_open(&collector, "", OPTIONS(0));
    rpcrt_otlp_span(collector.otlp, &span);
    request_take(&collector);
    respond(&collector, ACCEPTED);
    cr_assert_eq(count(&collector, "rpc.method\x12\x08\n\x06_OTHER"), 1);
    cr_assert_eq(count(&collector, "\x2a\x05rpcrt"), 1); /* field 5: the name */
    (void)collector_close(&collector);
}

Test(otlp, cuts_long_names_and_keeps_a_path, .timeout = 60)
{
    static char name[2000];
    struct rpcrt_span span = {.method = name,
                              .code = RPCRT_FAILED_PRECONDITION};
    struct collector collector;

    for (size_t i = 0; i + 2 < sizeof name; i += 2) {
        memcpy(name + i, "é", 3);
    }
    collector_open(&collector, "/otlp?a=b", OPTIONS(.service = name));
    rpcrt_otlp_span(collector.otlp, &span);
    request_take(&collector);
    respond(&collector, ACCEPTED);
    cr_assert_eq(count(&collector, "POST /otlp?a=b HTTP/1.1\r\n"), 1);
    cr_assert_eq(count(&collector, "é"), 3 * 127);
    cr_assert_eq(count(&collector, "\xa9\xc3"), 3 * 126); /* none is split */
    (void)collector_close(&collector);
}

/* This thread is the collector, so a span that waited for it would wait for ever. */
Test(otlp, never_waits_for_a_slow_collector, .timeout = 60)
{
    struct rpcrt_otlp_stats stats;
    struct collector collector;
    unsigned n;

    collector_open(&collector, "", OPTIONS(.queue_size = 4096));
    spans_add(&collector, 1);
    request_take(&collector);
    spans_add(&collector, 1000);
    rpcrt_otlp_get_stats(collector.otlp, &stats);
    cr_assert_eq(stats.pending + stats.dropped, 1001);
    respond(&collector, ACCEPTED);
    request_take(&collector);
    n = count(&collector, "rpc.method");
    cr_assert(n >= 4096 / 250 && n < 4096 / 150, "%u", n);
    respond(&collector, ACCEPTED);
    expect_stats(&collector, 1 + n, 1000 - n);
    (void)collector_close(&collector);
    EXPECT_LOG(collector, ": the queue was full\n");
}

Test(otlp, sends_a_half_full_queue_at_once, .timeout = 60)
{
    struct collector collector;

    collector_open(&collector, "",
                   OPTIONS(.queue_size = 1024, .delay_ms = NEVER_MS));
    spans_add(&collector, 3); /* of about 200 bytes each */
    request_take(&collector);
    respond(&collector, ACCEPTED);
    expect_stats(&collector, 3, 0);
    (void)collector_close(&collector);
}

Test(otlp, counts_by_the_response, .timeout = 60)
{
    static const struct {
        const char *response;
        unsigned dropped;
    } cases[] = {
        {"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n", 3},
        {"HTTP/1.1 500 Oops\r\nContent-Length: 2\r\n\r\nno", 3},
        {"HTTP/1.1 301 Moved\r\nLocation: /x\r\nContent-Length: 0\r\n\r\n", 3},
        {"HTTP/1.1 204 No Content\r\n\r\n", 0},
        {"HTTP/1.1 100 Continue\r\n\r\n" ACCEPTED, 0},
        {"HTTP/1.0 200 OK\r\n\r\n{}", 0},
        /* partial_success { rejected_spans: 2 }, and more than were sent */
        {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
         "2\r\n\n\2\r\n2\r\n\b\2\r\n0\r\n\r\n",
         2},
        {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n\n\2\b\177", 3}};
    struct collector collector;
    unsigned dropped = 0;

    collector_open(&collector, "",
                   OPTIONS(.queue_size = 1024, .delay_ms = NEVER_MS));
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        spans_add(&collector, 3);
        request_take(&collector);
        respond(&collector, cases[i].response);
        dropped += cases[i].dropped;
        expect_stats(&collector, 3 * (i + 1) - dropped, dropped);
    }
    (void)collector_close(&collector);
    EXPECT_LOG(collector, "otlp: dropped 3 spans for 127.0.0.1:");
    EXPECT_LOG(collector, ": HTTP status 400\notlp: dropped 11 spans for ");
    EXPECT_LOG(collector, ": rejected by the collector\n");
}

static double
now_s(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

Test(otlp, retries_a_batch_no_sooner_than_asked, .timeout = 60)
{
    struct collector collector;
    double asked_s;

    collector_open(&collector, "", OPTIONS(0));
    spans_add(&collector, 1);
    request_take(&collector);
    asked_s = now_s();
    respond(&collector, "HTTP/1.1 503 Busy\r\nRETRY-AFTER: 1\r\n"
                        "Content-Length: 0\r\n\r\n");
    request_take(&collector);
    cr_assert_geq(now_s() - asked_s, 0.999);
    respond(&collector, "HTTP/1.1 200 OK\r\nContent-Le");
    request_take(&collector);
    cr_assert_eq(count(&collector, "rpc.method"), 1);
    respond(&collector, ACCEPTED);
    expect_stats(&collector, 1, 0);
    (void)collector_close(&collector);
}

#define THROTTLED(retry_after)                                                 \
    "HTTP/1.1 429 Slow down\r\nRetry-After: " retry_after                      \
    "\r\nContent-Length: 0\r\n\r\n"

/* A pause outlasts its batch, and shutdown doesn't wait for it. */
Test(otlp, sends_nothing_during_a_long_pause, .timeout = 60)
{
    static const char *const responses[] = {
        THROTTLED("1200"), THROTTLED("Mon, 01 Jan 2001 00:20:00 GMT\r\n"
                                     "Date: Mon, 01 Jan 2001 00:00:00 GMT")};
    struct collector collector;

    for (size_t i = 0; i < 2; i++) {
        collector_open(&collector, "",
                       OPTIONS(.timeout_ms = 600000, .drain_timeout_ms = 600000,
                               .queue_size = 1024));
        spans_add(&collector, 1);
        request_take(&collector);
        respond(&collector, responses[i]);
        expect_stats(&collector, 0, 1);
        spans_add(&collector, 3); /* enough to be due at once */
        rpcrt_otlp_free(collector.otlp);
        cr_assert_eq(
            poll(&(struct pollfd){collector.listener, POLLIN, 0}, 1, 0), 0);
        (void)close(collector.listener);
        EXPECT_LOG(collector, ": HTTP status 429\n");
        EXPECT_LOG(collector, ": Retry-After had not passed at shutdown\n");
    }
}

Test(otlp, sends_the_next_batch_after_a_short_pause, .timeout = 60)
{
    struct collector collector;
    pthread_t closer;
    double asked_s;

    collector_open(&collector, "", OPTIONS(0));
    spans_add(&collector, 1);
    request_take(&collector);
    spans_add(&collector, 2);
    cr_assert_eq(pthread_create(&closer, NULL, collector_close, &collector), 0);
    asked_s = now_s();
    respond(&collector, THROTTLED("1"));
    do { /* the first batch is retried if the closer is very late */
        request_take(&collector);
        cr_assert_geq(now_s() - asked_s, 0.999);
        respond(&collector, ACCEPTED);
    } while (count(&collector, "rpc.method") != 2);
    (void)pthread_join(closer, NULL);
}

Test(otlp, logs_the_collectors_messages, .timeout = 60)
{
    static char response[8192];
    struct collector collector;

    /* partial_success { error_message: 5000 bytes, rejected_spans: 2 } */
    (void)snprintf(
        response, sizeof response,
        "HTTP/1.0 200 OK\r\n\r\n\n\215\47\22\210\47too old%4993s\b\2", "");
    collector_open(&collector, "",
                   OPTIONS(.queue_size = 1024, .delay_ms = NEVER_MS));
    spans_add(&collector, 3);
    request_take(&collector);
    respond(&collector, response);
    expect_stats(&collector, 1, 2);
    spans_add(&collector, 3);
    request_take(&collector);
    respond(&collector, "HTTP/1.0 200 OK\r\n\r\n\n\11\22\7upgrade");
    expect_stats(&collector, 4, 2);
    spans_add(&collector, 3);
    request_take(&collector);
    respond(&collector, "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n"
                        "This page is long enough to be more than a plain OK, "
                        "though it has no tags.");
    expect_stats(&collector, 4, 5);
    (void)collector_close(&collector);
    EXPECT_LOG(collector, ": rejected by the collector: too old...\n");
    EXPECT_LOG(collector, ": upgrade\n");
    EXPECT_LOG(collector, ": the response is a web page");
}

Test(otlp, stops_reading_an_endless_response, .timeout = 60)
{
    static const char zeros[65536];
    struct collector collector;

    collector_open(&collector, "", OPTIONS(0));
    spans_add(&collector, 1);
    request_take(&collector);
    cr_assert_eq(send(collector.fd, "HTTP/1.0 200 OK\r\n\r\n", 19, 0), 19);
    while (send(collector.fd, zeros, sizeof zeros, MSG_NOSIGNAL) > 0) {
    }
    (void)close(collector.fd);
    expect_stats(&collector, 0, 1);
    (void)collector_close(&collector);
    EXPECT_LOG(collector, ": the response is too large to read\n");
}

Test(otlp, splits_the_queue_into_batches, .timeout = 60)
{
    struct collector collector;

    cr_assert_eq(setenv("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "2", 1), 0);
    collector_open(&collector, "", OPTIONS(.delay_ms = NEVER_MS));
    spans_add(&collector, 2);
    request_take(&collector);
    spans_add(&collector, 5);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(count(&collector, "rpc.method"), 2);
        respond(&collector, ACCEPTED);
        request_take(&collector);
    }
    cr_assert_eq(count(&collector, "rpc.method"), 1);
    respond(&collector, ACCEPTED);
    expect_stats(&collector, 7, 0);
    (void)collector_close(&collector);
}

Test(otlp, can_be_turned_off, .timeout = 60)
{
    static const char *const cases[][2] = {
        {"OTEL_SDK_DISABLED", "True"},
        {"OTEL_TRACES_EXPORTER", "none"},
        {"OTEL_TRACES_SAMPLER", "always_off"}};
    struct collector collector;

    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(setenv(cases[i][0], cases[i][1], 1), 0);
        port_take(&collector, "http", "");
        cr_assert_eq(setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.url, 1),
                     0);
        (void)snprintf(collector.url, sizeof collector.url, "env");
        exporter_start(&collector, OPTIONS(.timeout_ms = 1));
        cr_assert(rpcrt_otlp_tracer(collector.otlp).fn == NULL);
        spans_add(&collector, 1);
        expect_stats(&collector, 0, 0);
        (void)collector_close(&collector);
        EXPECT_LOG(collector, cases[i][0]);
        cr_assert_null(strchr(collector.log, '?'), "not a warning");
        environment_clean();
    }
}

/* Start an exporter to an https:// collector, with `ca` as the variable for the CA's
 * file. */
static void
start_over_tls(struct collector *collector, const char *ca)
{
    struct rpcrt_tls files = {.cert_file = bed_cert("server.pem"),
                              .key_file = bed_cert("server.key")};

    (void)signal(SIGPIPE, SIG_IGN);
    cr_assert_eq(setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=a%20secret", 1), 0);
    port_take(collector, "https", "");
    cr_assert_eq(listen(collector->listener, 8), 0);
    collector->tls = SSL_CTX_new(TLS_server_method());
    (void)SSL_CTX_use_certificate_chain_file(collector->tls, files.cert_file);
    (void)SSL_CTX_use_PrivateKey_file(collector->tls, files.key_file,
                                      SSL_FILETYPE_PEM);
    cr_assert_eq(setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", ca, 1), 0);
    exporter_start(collector, OPTIONS(.delay_ms = NEVER_MS));
}

/* Export a span, whose header only a trusted collector gets, and close. */
static void
export_over_tls(struct collector *collector, bool trusted)
{
    pthread_t closer;

    spans_add(collector, 1);
    cr_assert_eq(pthread_create(&closer, NULL, collector_close, collector), 0);
    request_take(collector);
    cr_assert_eq(count(collector, "\r\nkey: a secret\r\n"), trusted);
    if (trusted) {
        (void)SSL_write(collector->ssl, ACCEPTED, (int)strlen(ACCEPTED));
    }
    (void)pthread_join(closer, NULL);
    SSL_free(collector->ssl);
    SSL_CTX_free(collector->tls);
    (void)close(collector->fd);
}

Test(otlp, sends_headers_only_to_a_trusted_https_collector, .timeout = 60)
{
    struct collector collector;

    cr_assert_eq(setenv("SSL_CERT_FILE", bed_cert("client.pem"), 1), 0);
    start_over_tls(&collector, bed_cert("ca.pem"));
    export_over_tls(&collector, true);
    cr_assert_str_eq(collector.log, "");
    start_over_tls(&collector, "missing.pem");
    export_over_tls(&collector, false);
    EXPECT_LOG(collector, "CERTIFICATE: ");
    EXPECT_LOG(collector, "missing.pem");
    EXPECT_LOG(collector, "otlp: dropped 1 span for ");
}

static void
link_certificate(const char *name, const char *path)
{
    char whole[PATH_MAX];

    cr_assert_not_null(realpath(bed_cert(name), whole));
    (void)unlink(path);
    cr_assert_eq(symlink(whole, path), 0);
}

Test(otlp, follows_the_systems_cas, .timeout = 60)
{
    struct collector collector;
    char bundle[80];

    DAEMON_FOLDER(folder);
    (void)snprintf(bundle, sizeof bundle, "%s/bundle.pem", folder);
    cr_assert_eq(setenv("SSL_CERT_FILE", bundle, 1), 0);
    link_certificate("test/other-ca.pem", bundle);
    start_over_tls(&collector, "");
    link_certificate("ca.pem", bundle);
    export_over_tls(&collector, true);
}

/* A relative path keeps its meaning after chdir(). */
Test(otlp, follows_the_ca_file_of_the_environment, .timeout = 60)
{
    char path[80], relative[PATH_MAX + 80], *to = relative;
    struct collector collector;
    char here[PATH_MAX];

    DAEMON_FOLDER(folder);
    (void)snprintf(path, sizeof path, "%s/ca.pem", folder);
    cr_assert_not_null(getcwd(here, sizeof here));
    for (const char *at = here; (at = strchr(at, '/')) != NULL; at++) {
        to = stpcpy(to, "../");
    }
    (void)stpcpy(to, path + 1);
    link_certificate("test/other-ca.pem", path);
    start_over_tls(&collector, relative);
    link_certificate("ca.pem", path);
    cr_assert_eq(chdir("rpcrt"), 0);
    export_over_tls(&collector, true);
}

Test(otlp, keeps_its_cas_if_their_file_goes, .timeout = 60)
{
    struct collector collector;
    char path[80];

    DAEMON_FOLDER(folder);
    (void)snprintf(path, sizeof path, "%s/ca.pem", folder);
    link_certificate("ca.pem", path);
    start_over_tls(&collector, path);
    cr_assert_eq(unlink(path), 0);
    export_over_tls(&collector, true);
    EXPECT_LOG(collector, "keeps its old TLS files");
}

static void
report_copy(void *otlp, const struct rpcrt_span *span)
{
    struct rpcrt_span copy = *span;

    rpcrt_otlp_span(otlp, &copy);
}

Test(otlp, names_the_server_in_a_clients_span, .timeout = 60)
{
    struct rpcrt_tracer tracer = {.fn = report_copy};
    struct rpcrt_client_interceptor tracing = rpcrt_tracer_client(&tracer);
    struct collector collector;
    char port[32], named[64];
    unsigned long number;
    pthread_t closer;

    collector_open(&collector, "", OPTIONS(.delay_ms = NEVER_MS));
    tracer.arg = collector.otlp;
    {
        BED(bed, "tcp", NULL, NULL);
        cr_assert_eq(rpcrt_channel_add_interceptor(bed.channel, &tracing),
                     RPCRT_OK);
        CALL(call, bed.channel);
        bed_echo(call, 1);
        number = strtoul(strrchr(rpcrt_call_peer(call), ':') + 1, NULL, 10);
        (void)snprintf(named, sizeof named, "dns:///localhost:%lu", number);
        CHANNEL(channel, named, NULL);
        cr_assert_eq(rpcrt_channel_add_interceptor(channel, &tracing),
                     RPCRT_OK);
        CALL(resolved, channel);
        bed_echo(resolved, 1);
    }
    cr_assert_eq(pthread_create(&closer, NULL, collector_close, &collector), 0);
    request_take(&collector);
    respond(&collector, ACCEPTED);
    (void)pthread_join(closer, NULL);
    cr_assert_eq(count(&collector, "rpc.method"), 2);
    cr_assert_eq(count(&collector, "server.address\22\13\n\11localhost"), 1);
    cr_assert_eq(count(&collector, "network.peer.address\22\13\n\11"
                                   "127.0.0.1"),
                 1);
    cr_assert_eq(count(&collector, "server.address\22\13\n\11"
                                   "127.0.0.1"),
                 1);
    (void)snprintf(port, sizeof port, "server.port\22%c\30%c",
                   number < 16384 ? 3 : 4, (int)(number & 0x7f) | 0x80);
    cr_assert_eq(count(&collector, port), 2);
}

Test(otlp, names_no_server_without_a_single_host, .timeout = 60)
{
    static const struct rpcrt_span spans[] = {
        {.method = "/a.B/C", .peer = "inproc://shop"},
        {.method = "/a.B/C", .peer = "tcp://127.0.0.1:1,tcp://127.0.0.1:2"}};
    struct collector collector;

    collector_open(&collector, "", OPTIONS(0));
    for (size_t i = 0; i < sizeof spans / sizeof spans[0]; i++) {
        rpcrt_otlp_span(collector.otlp, &spans[i]);
        request_take(&collector);
        respond(&collector, ACCEPTED);
        cr_expect_eq(count(&collector, "rpc.method"), 1);
        cr_expect_eq(count(&collector, "server.address"), 0);
    }
    (void)collector_close(&collector);
}

/* Make kvd serve one call with up to two more flags, and check whether it exports. */
static void
expect_kvd_export(struct collector *collector, const char *flag,
                  const char *other_flag, bool exports)
{
    const char *const arguments[] = {"--listen=tcp://127.0.0.1:0",
                                     "--engine=memory",
                                     "--no-auth",
                                     flag,
                                     other_flag,
                                     NULL};
    enum rpcrt_health_status status;
    struct daemon kvd;

    cr_assert(daemon_start(&kvd, "KVD", arguments, NULL));
    {
        CHANNEL(channel, kvd.address, NULL);
        CALL(call, channel);
        expect_ok(call, rpcrt_health_check(call, "", &status));
    }
    if (exports) {
        request_take(collector);
        respond(collector, ACCEPTED);
    }
    cr_assert_eq(daemon_end(&kvd, SIGTERM), 0);
    cr_assert_eq(poll(&(struct pollfd){collector->listener, POLLIN, 0}, 1, 0),
                 0);
}

Test(otlp, a_service_reads_the_variables_only_with_its_flag, .timeout = 60)
{
    struct collector collector;

    port_take(&collector, "http", "/base");
    cr_assert_eq(listen(collector.listener, 8), 0);
    cr_assert_eq(setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.url, 1), 0);
    cr_assert_eq(setenv("OTEL_SERVICE_NAME", "stock", 1), 0);
    cr_assert_eq(setenv("OTEL_BSP_SCHEDULE_DELAY", "0", 1), 0);
    expect_kvd_export(&collector, "--trace-one-in=1", NULL, false);
    cr_assert_eq(setenv("OTEL_TRACES_SAMPLER", "parentbased_always_off", 1), 0);
    expect_kvd_export(&collector, "--trace-to=env", NULL, false);
    expect_kvd_export(&collector, "--trace-to=env", "--trace-one-in=1", true);
    cr_assert_eq(count(&collector, "POST /base/v1/traces "), 1);
    cr_assert_eq(count(&collector, "stock"), 1);
    (void)close(collector.listener);
}

Test(otlp, drops_spans_when_their_time_is_up, .timeout = 60)
{
    struct collector collector;

    collector_bind(&collector, "/key", OPTIONS(.timeout_ms = 20));
    spans_add(&collector, 1);
    expect_stats(&collector, 0, 1);
    cr_assert_eq(listen(collector.listener, 8), 0); /* and never answers */
    spans_add(&collector, 1);
    expect_stats(&collector, 0, 2);
    (void)collector_close(&collector);
    EXPECT_LOG(collector, "otlp: dropped 1 span for 127.0.0.1:");
    cr_assert_null(strstr(collector.log, "/key"));
}

Test(otlp, ends_while_the_collector_is_silent_or_away, .timeout = 60)
{
    struct collector collector;

    collector_open(&collector, "", OPTIONS(.drain_timeout_ms = 1));
    spans_add(&collector, 1);
    request_take(&collector);
    spans_add(&collector, 1);
    (void)collector_close(&collector);
    (void)close(collector.fd);
    EXPECT_LOG(collector, ": no time left at shutdown\n");
    EXPECT_LOG(collector, ": no response in time\n");

    collector_bind(&collector, "", OPTIONS(0));
    spans_add(&collector, 1);
    (void)collector_close(&collector);
    EXPECT_LOG(collector, ": connection refused\n");
}

/* An exporter without spans connects to nothing. */
Test(otlp, checks_its_arguments, .timeout = 60)
{
    static const char *const good[] = {"http://localhost", "http://[::1]:4318/",
                                       "http://127.0.0.1:65535/a/b?c=d"};
    static const char *const bad[] = {NULL,
                                      "",
                                      "localhost:4318",
                                      "grpc://localhost",
                                      "http://",
                                      "http://:1",
                                      "http://localhost:",
                                      "http://localhost:0",
                                      "http://localhost:65536",
                                      "http://localhost:1x",
                                      "http://[::1",
                                      "http://[::1]1",
                                      "http://a:secret@localhost",
                                      "http://localhost/a secret",
                                      "http://localhost/\r\nsecret: 1"};
    struct rpcrt_otlp *otlp;

    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        cr_assert_eq(rpcrt_otlp_new(good[i], NULL, &otlp), RPCRT_OK, "%zu", i);
        rpcrt_otlp_free(otlp);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_assert_eq(rpcrt_otlp_new(bad[i], NULL, &otlp),
                     RPCRT_INVALID_ARGUMENT, "%zu", i);
        cr_assert_not_null(strstr(rpcrt_last_error(), "http://"));
        cr_assert_null(strstr(rpcrt_last_error(), "secret"));
    }
    cr_assert_eq(rpcrt_otlp_new(good[0], &OPTIONS(.queue_size = 1023), &otlp),
                 RPCRT_INVALID_ARGUMENT);
    rpcrt_otlp_free(NULL);
}

Test(otlp, loses_no_memory_when_there_is_none, .timeout = 60)
{
    struct rpcrt_otlp *otlp;
    enum rpcrt_code code;
    uint64_t n = 0;

    faulty_alloc_install();
    do {
        cr_assert_eq(faulty_alloc_live(), 0);
        faulty_alloc_fail_at(n++);
        code = rpcrt_otlp_new("http://localhost", NULL, &otlp);
        cr_assert_eq(code, faulty_alloc_failed() ? RPCRT_RESOURCE_EXHAUSTED
                                                 : RPCRT_OK);
    } while (code != RPCRT_OK);
    rpcrt_otlp_free(otlp);
    cr_assert_gt(n, 1);
    cr_assert_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}
