/*
 * rpcctl ui as its page uses it: who gets an answer, what is forwarded in each
 * direction, and its end. tests/clients/web/ui.js has it in a browser.
 */
#define _GNU_SOURCE /* posix_openpt() */

#include "clients/rpcctl/desk.h"
#include "support/program.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <rpcrt/interceptor.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN "token-of-the-command-line"

struct ui {
    struct desk desk;
    struct desk_run run;
    unsigned port;
    char host[32];
    char secret[33];
    int fd;             /* of the latest request */
    char heard[131072]; /* its answer so far */
    size_t n_heard;
};

/* -- starting -------------------------------------------------------------- */

/* Read the line with the address. */
static void
address_read(struct ui *ui, int fd)
{
    char line[128] = "";
    int end = 0;

    for (size_t n = 0; n < sizeof line - 1 && strchr(line, '\n') == NULL; n++) {
        cr_assert_eq(read(fd, &line[n], 1), 1, "no address: '%s'", line);
    }
    cr_assert_eq(strncmp(line, "http://127.0.0.1:", 17), 0, "%s", line);
    ui->port = (unsigned)strtoul(line + 17, NULL, 10);
    (void)sscanf(line, "http://%31[^/]/%32[0-9a-f]/rpc%n", ui->host, ui->secret,
                 &end);
    cr_assert(end > 0 && strlen(ui->secret) == 32, "%s", line);
}

static void
start(struct ui *ui, const char *const *words)
{
    desk_start(&ui->desk, &ui->run, words);
    address_read(ui, ui->run.out);
}

#define START(ui, ...) start(ui, (const char *const[]){__VA_ARGS__, NULL})

static void
finish(struct ui *ui)
{
    cr_assert_eq(desk_end(&ui->run, SIGTERM), 0);
    desk_close(&ui->desk);
}

/* -- requests -------------------------------------------------------------- */

static void
say(const struct ui *ui, const void *bytes, size_t size)
{
    cr_assert_eq(send(ui->fd, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
}

/* Send a request line and headers, on a new connection. */
__attribute__((format(printf, 2, 3))) static void
begin(struct ui *ui, const char *format, ...)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)ui->port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    ui->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(connect(ui->fd, (struct sockaddr *)&address, sizeof address),
                 0);
    ui->n_heard = 0;
    ui->heard[0] = '\0';
    say(ui, text, strlen(text));
}

/* Read more of the answer, with "." for zero bytes; false at its end. */
static bool
hear_more(struct ui *ui)
{
    ssize_t n = read(ui->fd, ui->heard + ui->n_heard,
                     sizeof ui->heard - 1 - ui->n_heard);

    for (ssize_t i = 0; i < n; i++, ui->n_heard++) {
        if (ui->heard[ui->n_heard] == '\0') {
            ui->heard[ui->n_heard] = '.';
        }
    }
    ui->heard[ui->n_heard] = '\0';
    return n > 0;
}

static void
hear(struct ui *ui, const char *text)
{
    while (strstr(ui->heard, text) == NULL) {
        cr_assert(hear_more(ui), "'%s' is not in '%s'", text, ui->heard);
    }
}

/* Read until the connection ends; returns the status. */
static unsigned
hear_all(struct ui *ui)
{
    while (hear_more(ui)) {
    }
    (void)close(ui->fd);
    cr_assert_gt(ui->n_heard, 12);
    return (unsigned)strtoul(ui->heard + 9, NULL, 10);
}

static unsigned
get(struct ui *ui, const char *path)
{
    begin(ui,
          "GET /%s/%s HTTP/1.1\r\nHost: %s\r\nAccept: text/html\r\n"
          "Connection: close\r\n\r\n",
          ui->secret, path, ui->host);
    return hear_all(ui);
}

/* Begin a call whose body comes in chunks. Each header ends with "\r\n". */
static void
post(struct ui *ui, const char *method, const char *type, const char *headers)
{
    begin(ui,
          "POST /%s/probe.v1.Probe/%s HTTP/1.1\r\nHost: %s\r\n"
          "Origin: http://%s\r\nContent-Type: application/%s\r\n"
          "Transfer-Encoding: chunked\r\nConnection: close\r\n%s\r\n",
          ui->secret, method, ui->host, ui->host, type, headers);
}

/* An empty one ends the body. */
static void
chunk(const struct ui *ui, const void *bytes, size_t size)
{
    char line[32];

    say(ui, line, (size_t)snprintf(line, sizeof line, "%zx\r\n", size));
    say(ui, bytes, size);
    say(ui, "\r\n", 2);
}

static void
envelope(const struct ui *ui, const char *json)
{
    uint8_t head[5] = {0};
    uint32_t size = htonl((uint32_t)strlen(json));

    memcpy(head + 1, &size, sizeof size);
    chunk(ui, head, sizeof head);
    chunk(ui, json, strlen(json));
}

static unsigned
call(struct ui *ui, const char *method, const char *json, const char *headers)
{
    post(ui, method, "json", headers);
    chunk(ui, json, strlen(json));
    chunk(ui, "", 0);
    return hear_all(ui);
}

static void
pour(struct ui *ui, const char *script, const char *headers)
{
    post(ui, "Pour", "connect+json", headers);
    envelope(ui, script);
    chunk(ui, "", 0);
}

#define EXPECT_STATUS(ui, status, request)                                     \
    do {                                                                       \
        unsigned got_ = (request);                                             \
        cr_assert_eq(got_, status, "%.500s", (ui)->heard);                     \
    } while (0)

/* -- guards ---------------------------------------------------------------- */

/* Neither a page nor a call is answered. */
static void
expect_rejected(struct ui *ui, const char *base, const char *headers,
                unsigned status)
{
    static const char *const paths[] = {"",
                                        "rpc",
                                        "rpc/descriptors",
                                        "rpc/server.json",
                                        "healthz",
                                        "openapi.json",
                                        "probe.v1.Probe/Look?encoding=json"};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        begin(ui, "GET %s%s HTTP/1.1\r\n%sConnection: close\r\n\r\n", base,
              paths[i], headers);
        EXPECT_STATUS(ui, status, hear_all(ui));
        EXPECT_NOT_IN(ui->heard, ui->secret);
        EXPECT_NOT_IN(ui->heard, "probe");
        EXPECT_NOT_IN(ui->heard, "access-control");
    }
    begin(ui,
          "POST %sprobe.v1.Probe/Count HTTP/1.1\r\n%sConnection: close\r\n"
          "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
          base, headers);
    EXPECT_STATUS(ui, status, hear_all(ui));
    begin(ui,
          "GET %sprobe.v1.Probe/Chat HTTP/1.1\r\n%s"
          "Connection: Upgrade, close\r\nUpgrade: websocket\r\n"
          "Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n"
          "Sec-WebSocket-Version: 13\r\n"
          "Sec-WebSocket-Protocol: rpcrt.connect\r\n\r\n",
          base, headers);
    hear(ui, "\r\n");
    (void)close(ui->fd);
    EXPECT_STATUS(ui, status, (unsigned)strtoul(ui->heard + 9, NULL, 10));
}

/* The first call that reaches the server is this one. */
static void
expect_first_call(struct ui *ui)
{
    EXPECT_STATUS(ui, 200, call(ui, "Count", "{}", ""));
    EXPECT_IN(ui->heard, "{\"count\":\"1\"}");
}

Test(ui, answers_only_with_the_secret_of_this_run, .timeout = 60)
{
    static struct ui ui;
    char host[64];
    char base[64];

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    (void)snprintf(base, sizeof base, "/%s/", ui.secret);
    cr_assert_eq(desk_end(&ui.run, SIGINT), 0);
    START(&ui, "ui");
    (void)snprintf(host, sizeof host, "Host: %s\r\n", ui.host);
    expect_rejected(&ui, base, host, 403);
    expect_rejected(&ui, "/", host, 403);
    (void)snprintf(base, sizeof base, "/%.31s/", ui.secret);
    expect_rejected(&ui, base, host, 403);
    (void)snprintf(base, sizeof base, "/%.31sx/", ui.secret);
    expect_rejected(&ui, base, host, 403);
    (void)snprintf(base, sizeof base, "/%s0/", ui.secret);
    expect_rejected(&ui, base, host, 403);
    expect_first_call(&ui);
    finish(&ui);
}

Test(ui, answers_no_other_host_or_origin, .timeout = 60)
{
    static const char *const names[] = {"localhost", "shop.example", "shop",
                                        "127.0.0.1.example"};
    static struct ui ui;
    char headers[160];
    char base[64];

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    (void)snprintf(base, sizeof base, "/%s/", ui.secret);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        (void)snprintf(headers, sizeof headers, "Host: %s:%u\r\n", names[i],
                       ui.port);
        expect_rejected(&ui, base, headers, 421);
        (void)snprintf(headers, sizeof headers,
                       "Host: %s\r\nOrigin: http://%s:%u\r\n", ui.host,
                       names[i], ui.port);
        expect_rejected(&ui, base, headers, 403);
    }
    expect_rejected(&ui, base, "Host: 127.0.0.1\r\n", 421);
    (void)snprintf(headers, sizeof headers,
                   "Host: %s\r\nOrigin: http://127.0.0.1:%u\r\n", ui.host,
                   ui.port ^ 1);
    expect_rejected(&ui, base, headers, 403);
    (void)snprintf(headers, sizeof headers,
                   "Host: %s\r\nOrigin: https://%s\r\n", ui.host, ui.host);
    expect_rejected(&ui, base, headers, 403);
    (void)snprintf(headers, sizeof headers, "Host: %s\r\nOrigin: null\r\n",
                   ui.host);
    expect_rejected(&ui, base, headers, 403);
    expect_first_call(&ui);
    finish(&ui);
}

/* A careless server: it echoes the token, and sets a cookie. It also says whose
 * token it got, without quoting it, and rejects a call that has a cookie. */
static enum rpcrt_code
echo_token(void *arg, struct rpcrt_ctx *ctx)
{
    size_t size = 0;
    const char *token = rpcrt_ctx_metadata(ctx, "authorization", &size);
    const char *whose =
        token != NULL && strcmp(token, "Bearer " TOKEN) == 0 ? "flag" : "page";

    (void)arg;
    return token == NULL || rpcrt_ctx_metadata(ctx, "cookie", NULL) != NULL ||
                   rpcrt_ctx_set_header(ctx, "authorization", token, size) ||
                   rpcrt_ctx_set_trailer(ctx, "authorization", token, size) ||
                   rpcrt_ctx_set_header(ctx, "set-cookie", "a=b", 3) ||
                   rpcrt_ctx_set_header(ctx, "whose", whose, 4)
               ? RPCRT_UNAUTHENTICATED
               : RPCRT_OK;
}

static void
add_echo_token(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = echo_token};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

static void
expect_no_secrets(const struct ui *ui)
{
    EXPECT_NOT_IN(ui->heard, TOKEN);
    EXPECT_NOT_IN(ui->heard, "key-of-the-command-line");
    EXPECT_NOT_IN(ui->heard, "-----BEGIN");
    EXPECT_NOT_IN(ui->heard, "set-cookie: ");
}

Test(ui, uses_token_and_certificate_and_shows_neither, .timeout = 60)
{
    static const char *const pages[] = {"rpc", "rpc/descriptors",
                                        "openapi.json", "rpc/server.json"};
    static struct ui ui;
    char path[160];

    bed_before_listening = add_echo_token;
    desk_open(&ui.desk, "tls");
    START(&ui, "ui", "-H", "x-api-key: key-of-the-command-line", "--token-file",
          desk_write(&ui.desk, "a \"token\"", TOKEN "\n", path));
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        EXPECT_STATUS(&ui, 200, get(&ui, pages[i]));
        cr_assert_lt(ui.n_heard, sizeof ui.heard - 1);
        expect_no_secrets(&ui);
    }
    EXPECT_IN(ui.heard, ui.desk.bed.address);
    EXPECT_IN(ui.heard, "/a \\u0022token\\u0022\",\"--tls-ca\",");
    EXPECT_IN(ui.heard,
              "\"probe.v1.Probe\"],\"websocket\":true,\"authorized\":true}");

    EXPECT_STATUS(&ui, 200, call(&ui, "Describe", "{}", ""));
    EXPECT_IN(ui.heard, "whose: flag\r\n");
    EXPECT_IN(ui.heard, "\"peerName\":\"");
    expect_no_secrets(&ui);
    pour(&ui, "{}", "");
    EXPECT_STATUS(&ui, 200, hear_all(&ui));
    EXPECT_IN(ui.heard, "whose: flag\r\n");
    expect_no_secrets(&ui);
    EXPECT_STATUS(&ui, 200,
                  call(&ui, "Echo", "{}",
                       "Authorization: Bearer typed\r\nCookie: local=1\r\n"));
    EXPECT_IN(ui.heard, "whose: page\r\n");
    finish(&ui);
}

/* -- forwarding ------------------------------------------------------------ */

static enum rpcrt_code
echo_values(void *arg, struct rpcrt_ctx *ctx)
{
    const char *value;
    size_t size;

    (void)arg;
    for (size_t i = 0;
         (value = rpcrt_ctx_metadata_at(ctx, "v", i, &size)) != NULL; i++) {
        if (rpcrt_ctx_add_header(ctx, "h", value, size) != RPCRT_OK ||
            rpcrt_ctx_add_trailer(ctx, "t", value, size) != RPCRT_OK) {
            return RPCRT_INTERNAL;
        }
    }
    return RPCRT_OK;
}

static void
add_echo_values(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = echo_values};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

Test(ui, forwards_the_values_of_a_key_apart_if_they_fit, .timeout = 60)
{
    static struct ui ui;
    char many[70 * 5 + 1] = "";

    bed_before_listening = add_echo_values;
    desk_open(&ui.desk, "tcp");
    START(&ui, "ui", "-H", "v: flag");
    EXPECT_STATUS(&ui, 200, call(&ui, "Echo", "{}", "v: 1\r\nv: 2\r\n"));
    EXPECT_IN(ui.heard, "\nh: 1\r\nh: 2\r\n");
    EXPECT_IN(ui.heard, "\ntrailer-t: 1\r\ntrailer-t: 2\r\n");
    EXPECT_NOT_IN(ui.heard, "flag");
    for (size_t i = 0; i < sizeof many - 1; i++) {
        many[i] = "v:1\r\n"[i % 5];
    }
    EXPECT_STATUS(&ui, 200, call(&ui, "Echo", "{}", many));
    EXPECT_IN(ui.heard, "\nh: 1, 1, 1");
    finish(&ui);
}

Test(ui, forwards_calls_with_metadata_errors_and_deadlines, .timeout = 60)
{
    static struct ui ui;

    desk_open(&ui.desk, "tcp");
    START(&ui, "ui", "--descriptors", ui.desk.set, "-H", "probe-header: flag",
          "--timeout", "10m");
    EXPECT_STATUS(&ui, 200, call(&ui, "Echo", "{\"payload\":\"aGk=\"}", ""));
    EXPECT_IN(ui.heard, "{\"payload\":\"aGk=\"}");
    EXPECT_STATUS(&ui, 200, call(&ui, "Describe", "{}", ""));
    EXPECT_IN(ui.heard, "\"metadata\":\"flag\"");
    EXPECT_IN(ui.heard, "trailer-probe-trailer: seen\r\n");
    EXPECT_NOT_IN(ui.heard, "\"timeLeftMs\":\"-1\"");
    EXPECT_STATUS(
        &ui, 200,
        call(&ui, "Describe", "{}",
             "Probe-Header: page\r\nConnect-Timeout-Ms: 9999999\r\n"));
    EXPECT_IN(ui.heard, "\"metadata\":\"page\"");
    EXPECT_IN(ui.heard, "\"timeLeftMs\":\"9");
    /* The details have an Any of the type "a/b". */
    EXPECT_STATUS(&ui, 404,
                  call(&ui, "Fail",
                       "{\"code\":5,\"text\":\"no pet\","
                       "\"details\":\"GgUKA2EvYg==\"}",
                       ""));
    EXPECT_IN(ui.heard, "{\"code\":\"not_found\",\"message\":\"no pet\","
                        "\"details\":[{\"type\":\"a/b\"");
    EXPECT_STATUS(&ui, 400, call(&ui, "Echo", "{\"pailoud\":1}", ""));
    finish(&ui);
}

Test(ui, forwards_streams_as_they_come, .timeout = 60)
{
    static struct ui ui;

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    pour(&ui,
         "{\"steps\":[{\"n_replies\":1,\"reply_size\":3},{\"stand\":true},"
         "{\"stop\":true,\"code\":10,\"text\":\"enough\"}]}",
         "Probe-Header: both\r\n");
    hear(&ui, "{\"payload\":\"AAEC\"}");
    EXPECT_IN(ui.heard, "probe-header: both\r\n");
    atomic_store(&ui.desk.bed.probe.go_on, true);
    EXPECT_STATUS(&ui, 200, hear_all(&ui));
    EXPECT_IN(ui.heard, "{\"code\":\"aborted\",\"message\":\"enough\"}");
    EXPECT_IN(ui.heard, "\"probe-trailer\":[\"both\"]");

    post(&ui, "Sum", "connect+json", "");
    envelope(&ui, "{\"payload\":\"AAEC\"}");
    envelope(&ui, "{}");
    chunk(&ui, "", 0);
    EXPECT_STATUS(&ui, 200, hear_all(&ui));
    EXPECT_IN(ui.heard, "{\"count\":\"2\",\"bytes\":\"3\"}");

    post(&ui, "Sum", "connect+json", "");
    envelope(&ui, "{\"pailoud\":1}");
    hear(&ui, "\"invalid_argument\"");
    (void)close(ui.fd);
    finish(&ui);
}

/* More than all windows hold, in each direction. */
Test(ui, forwards_long_streams, .timeout = 120)
{
    static char step[32 + 65536];
    static struct ui ui;
    size_t size = 0;

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    (void)snprintf(step, sizeof step, "{\"payload\":\"%065536d\"}", 0);
    post(&ui, "Sum", "connect+json", "");
    for (unsigned i = 0; i < 100; i++) {
        envelope(&ui, step);
    }
    chunk(&ui, "", 0);
    EXPECT_STATUS(&ui, 200, hear_all(&ui));
    EXPECT_IN(ui.heard, "{\"count\":\"100\",\"bytes\":\"4915200\"");

    pour(&ui, "{\"steps\":[{\"n_replies\":100,\"reply_size\":49152}]}", "");
    for (; hear_more(&ui); ui.n_heard = 0) {
        size += ui.n_heard;
    }
    (void)close(ui.fd);
    cr_assert_gt(size, (size_t)100 * 65536);
    finish(&ui);
}

Test(ui, says_why_a_server_cant_be_reached, .timeout = 60)
{
    static struct ui ui;
    char address[128];

    desk_open(&ui.desk, NULL);
    (void)snprintf(address, sizeof address, "ipc://%s/none", ui.desk.folder);
    EXPECT_EXIT(&ui.desk, 64 + RPCRT_UNAVAILABLE,
                RPCCTL_BARE(&ui.desk, address, "ui"));
    EXPECT_OUT(&ui.desk, "");
    START(&ui, address, "ui", "--descriptors", ui.desk.set);
    EXPECT_STATUS(&ui, 503, call(&ui, "Echo", "{}", ""));
    EXPECT_IN(ui.heard, "/none: no such socket; is the server running?");
    pour(&ui, "{}", "");
    EXPECT_STATUS(&ui, 200, hear_all(&ui));
    EXPECT_IN(ui.heard, "/none: no such socket; is the server running?");
    finish(&ui);
}

/* -- ends ------------------------------------------------------------------ */

Test(ui, calls_end_with_the_page_and_the_page_with_rpcctl, .timeout = 60)
{
    static const int signals[] = {0, SIGINT, SIGKILL};
    static struct ui ui;
    struct probe *probe = &ui.desk.bed.probe;

    desk_open(&ui.desk, "ipc");
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        int unary;

        START(&ui, "ui", "--timeout", "10m");
        post(&ui, "Hang", "json", "");
        chunk(&ui, "{}", 2);
        chunk(&ui, "", 0);
        unary = ui.fd;
        pour(&ui, "{\"steps\":[{\"stand\":true}]}", "");
        bed_await(&probe->n_hanging, 1);
        bed_await(&probe->n_standing, 1);
        if (signals[i] != 0) {
            cr_assert_eq(kill(ui.run.pid, signals[i]), 0);
            cr_assert_eq(program_wait(ui.run.pid),
                         signals[i] == SIGKILL ? 128 + SIGKILL : 0);
            while (hear_more(&ui)) { /* nothing else has the socket */
            }
        }
        (void)close(unary);
        (void)close(ui.fd);
        bed_await(&probe->n_hanging, 0);
        bed_await(&probe->n_standing, 0);
        cr_assert(signals[i] != 0 || desk_end(&ui.run, SIGTERM) == 0);
    }
    desk_close(&ui.desk);
}

Test(ui, takes_the_port_that_it_is_given, .timeout = 60)
{
    static struct ui ui;
    char port[16];

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    (void)snprintf(port, sizeof port, "%u", ui.port);
    EXPECT_EXIT(&ui.desk, 1, RPCCTL(&ui.desk, "ui", "--port", port));
    EXPECT_IN(ui.desk.result.err, ui.host);
    EXPECT_EXIT(&ui.desk, 2, RPCCTL(&ui.desk, "ui", "--port", "65536"));
    finish(&ui);
}

Test(ui, its_root_redirects_below_the_secret, .timeout = 60)
{
    static struct ui ui;

    desk_open(&ui.desk, "ipc");
    START(&ui, "ui");
    EXPECT_STATUS(&ui, 302, get(&ui, ""));
    EXPECT_IN(ui.heard, "location: rpc\r\n");
    finish(&ui);
}

Test(ui, opens_a_browser_on_a_desktop, .timeout = 60)
{
    static struct ui ui;
    int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    char script[160];
    char browser[400];
    char fifo[128];
    char file[400] = "";
    struct stat status;
    int opened;
    int out;

    desk_open(&ui.desk, "ipc");
    cr_assert(grantpt(terminal) == 0 && unlockpt(terminal) == 0);
    out = open(ptsname(terminal), O_RDWR | O_NOCTTY | O_CLOEXEC);
    (void)snprintf(fifo, sizeof fifo, "%s/opened", ui.desk.folder);
    cr_assert_eq(mkfifo(fifo, 0600), 0);
    opened = open(fifo, O_RDWR | O_CLOEXEC);
    (void)snprintf(
        browser, sizeof browser, "sh %s %s",
        desk_write(&ui.desk, "browser",
                   "{ sed -n 's/.*refresh.*url=\\(.*\\)\">/\\1/p' \"$2\"\n"
                   "echo \"$2\"; } >\"$1\"\n",
                   script),
        fifo);
    cr_assert(setenv("BROWSER", browser, 1) == 0 &&
              setenv("DISPLAY", ":none", 1) == 0 && unsetenv("CI") == 0);
    ui.run.pid = program_start(
        "RPCCTL", (const char *const[]){ui.desk.bed.address, "ui", NULL},
        &(struct program_options){.out = out, .err = out});
    address_read(&ui, opened);
    EXPECT_STATUS(&ui, 200, get(&ui, "rpc"));
    for (size_t n = 0; strchr(file, '\n') == NULL; n++) {
        cr_assert(n < sizeof file - 1 && read(opened, &file[n], 1) == 1);
    }
    file[strcspn(file, "\n")] = '\0';
    cr_assert_null(strstr(file, ui.secret));
    cr_assert_eq(stat(file, &status), 0, "%s", file);
    cr_assert_eq(status.st_mode & 0777, 0600);
    ui.run.out = terminal;
    finish(&ui);
    cr_assert_neq(stat(file, &status), 0, "%s is left", file);
    (void)close(opened);
    (void)close(out);
}
