/*
 * gRPC and Connect on Unix sockets.
 */
#include "rpcrt/http/ground.h"

#include "client/connections/transport.h"
#include "net/sockets.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static char folder[] = "/tmp/rpcrt-XXXXXX";
static struct probe probe;

/* What the latest call's interceptor saw; pid is 0 if it was unknown. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rpcrt_peer_process process;
static char peer[RPCRT_ADDRESS_SIZE];

static void
enter_folder(void)
{
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
remove_folder(void)
{
    cr_expect_eq(rmdir(folder), 0, "a socket file is left");
}

TestSuite(http_unix, .init = enter_folder, .fini = remove_folder);

static enum rpcrt_code
note_peer(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    pthread_mutex_lock(&lock);
    (void)snprintf(peer, sizeof peer, "%s", rpcrt_ctx_peer(ctx));
    if (!rpcrt_ctx_peer_process(ctx, &process)) {
        process.pid = 0;
    }
    pthread_mutex_unlock(&lock);
    return RPCRT_OK;
}

static void
enable(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.begin = note_peer};

    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &interceptor), RPCRT_OK);
}

static struct rpcrt_server *
serve(const char *address)
{
    bed_before_listening = enable;
    return bed_serve(&probe, address, NULL, NULL);
}

/* Call through `address`, and check who the server at `listener` saw. */
static void
expect_served(const char *address, const char *listener)
{
    CHANNEL(channel, address, NULL);
    CALL(call, channel);
    bed_echo(call, 300000);
    pthread_mutex_lock(&lock);
    cr_expect_str_eq(peer, listener);
    cr_expect(process.pid == getpid() && process.uid == geteuid() &&
                  process.gid == getegid(),
              "%s", address);
    process.pid = 0;
    pthread_mutex_unlock(&lock);
}

static void
expect_error(enum rpcrt_code code, enum rpcrt_code expected, const char *text)
{
    cr_expect_eq(code, expected, "%s: %s", text, rpcrt_code_name(code));
    cr_expect_not_null(strstr(rpcrt_last_error(), text), "'%s' is not in '%s'",
                       text, rpcrt_last_error());
}

Test(http_unix, serves_every_spelling_and_knows_the_caller, .timeout = 60)
{
    static const char *const protocols[] = {"", "connect+", "connect+proto+",
                                            "connect+h2+", "connect+proto+h2+"};
    char addresses[4][64] = {"unix:s"};

    (void)snprintf(addresses[1], sizeof addresses[1], "unix://%s/s", folder);
    (void)snprintf(addresses[2], sizeof addresses[2], "unix:%s/s", folder);
    (void)snprintf(addresses[3], sizeof addresses[3], "unix-abstract:%s",
                   folder);
    for (size_t i = 0; i < 4; i++) {
        SERVER_OF(server, serve(addresses[i]));
        cr_expect_str_eq(rpcrt_server_address(server, 0), addresses[i]);
        cr_expect_eq(access("s", F_OK) == 0, i < 3);
        for (size_t k = 0; k < sizeof protocols / sizeof protocols[0]; k++) {
            char address[300];

            (void)snprintf(address, sizeof address, "%s%s", protocols[k],
                           addresses[i]);
            expect_served(address, addresses[i]);
        }
    }
}

Test(http_unix, sockets_can_be_listed, .timeout = 30)
{
    SERVER_OF(server, serve("unix:s"));
    expect_served("unix:missing,s", "unix:s");
    expect_served("ipc://missing,unix:s", "unix:s");
}

/* A callback on an HTTP thread may wait for a native channel, but not for an HTTP one. */
Test(http_unix, a_host_called_unix_is_native)
{
    cr_expect_not(rpcrt__address_needs_shared_threads("tcp://unix:7000"));
    cr_expect_not(
        rpcrt__address_needs_shared_threads("tcp://a:1,kv-unix:7000"));
    cr_expect(rpcrt__address_needs_shared_threads("unix:s"));
    cr_expect(rpcrt__address_needs_shared_threads("ipc://a, unix-abstract:s"));
}

Test(http_unix, socket_file_gets_its_mode_and_group, .timeout = 30)
{
    gid_t gid = geteuid() == 0 ? 1 : getegid();
    char group[16];
    struct stat file;

    SERVER(server, NULL);
    enable(server);
    (void)snprintf(group, sizeof group, "%u", (unsigned)gid);
    cr_assert_eq(rpcrt_server_listen_ipc(server, "unix:s", 0620, NULL, group),
                 RPCRT_OK, "%s", rpcrt_last_error());
    cr_assert_eq(stat("s", &file), 0);
    cr_expect_eq(file.st_mode & 07777, 0620, "%o", file.st_mode);
    cr_expect_eq(file.st_gid, gid);
    expect_error(
        rpcrt_server_listen_ipc(server, "unix-abstract:s", 0600, NULL, NULL),
        RPCRT_INVALID_ARGUMENT, "have a socket file");
}

Test(http_unix, replaces_only_a_dead_servers_file, .timeout = 30)
{
    SERVER(second, NULL);
    enable(second);
    cr_assert_eq(close(rpcrt__unix_listen("s", false, 0)), 0);
    cr_assert_eq(access("s", F_OK), 0);
    SERVER_OF(server, serve("unix:s"));
    expect_error(rpcrt_server_listen(second, "unix:s", NULL), RPCRT_UNAVAILABLE,
                 "in use");
    expect_served("unix:s", "unix:s");

    cr_assert_eq(close(creat("notes", 0600)), 0);
    expect_error(rpcrt_server_listen(second, "unix:notes", NULL),
                 RPCRT_UNAVAILABLE, "not a socket");
    cr_expect_eq(unlink("notes"), 0);
}

Test(http_unix, leaves_the_file_of_a_successor, .timeout = 30)
{
    struct rpcrt_server *old = serve("unix:s");

    cr_assert_eq(unlink("s"), 0);
    SERVER_OF(successor, serve("unix:./s"));
    rpcrt_server_free(old);
    expect_served("unix:s", "unix:./s");
}

/* HTTP/1.1 dials again for a second call. The path that the server bound may lead
 * to another socket here, as when the server runs in a container. */
Test(http_unix, every_connection_goes_to_the_clients_path, .timeout = 30)
{
    SERVER_OF(server, serve("unix:s"));
    cr_assert_eq(rename("s", "moved"), 0);
    SERVER_OF(stranger, serve("unix:./s"));
    CHANNEL(channel, "connect+proto+unix:moved", NULL);
    CALL(first, channel);
    CALL(second, channel);
    probe_sum_open(first);
    bed_await(&probe.n_streaming, 1);
    bed_echo(second, 1);
    pthread_mutex_lock(&lock);
    cr_expect_str_eq(peer, "unix:s");
    pthread_mutex_unlock(&lock);
    cr_expect_eq(unlink("moved"), 0);
}

/* The socket and its file belong to the service manager. */
Test(http_unix, serves_an_inherited_socket, .timeout = 30)
{
    char path[64];
    char dialed[80];
    char address[32];

    (void)snprintf(path, sizeof path, "%s/s", folder);
    for (int abstract = 0; abstract < 2; abstract++) {
        int fd = rpcrt__unix_listen(path, abstract, 0);

        (void)snprintf(address, sizeof address, "http+fd://%d", fd);
        (void)snprintf(dialed, sizeof dialed, "%s%s",
                       abstract ? "unix-abstract:" : "unix://", path);
        for (int start = 0; start < 2; start++) {
            SERVER_OF(server, serve(address));
            cr_expect_str_eq(rpcrt_server_address(server, 0), dialed);
            expect_served(dialed, dialed);
        }
        cr_expect_eq(close(fd), 0);
    }
    cr_expect_eq(unlink(path), 0);
}

Test(http_unix, explains_bad_addresses, .timeout = 30)
{
    char longest[sizeof "unix:" + 108] = "unix:";
    const char *const rows[][2] = {{"unix:", "the path is missing"},
                                   {"unix-abstract:", "the name is missing"},
                                   {"unix://run/s", "unix:///ABSOLUTE-PATH"},
                                   {"unix:a\nb", "control character"},
                                   {longest, "(107 bytes)"}};
    struct rpcrt_channel *channel;

    SERVER(server, NULL);
    expect_error(rpcrt_server_listen(server, "unix:s", NULL),
                 RPCRT_INVALID_ARGUMENT, "rpcrt_http_enable");
    enable(server);
    memset(longest + 5, 'x', 108);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        expect_error(rpcrt_server_listen(server, rows[i][0], NULL),
                     RPCRT_INVALID_ARGUMENT, rows[i][1]);
        expect_error(rpcrt_channel_new(rows[i][0], NULL, &channel),
                     RPCRT_INVALID_ARGUMENT, rows[i][1]);
    }
    expect_error(rpcrt_server_listen(server, "connect+unix:s", NULL),
                 RPCRT_INVALID_ARGUMENT, "did you mean unix:s?");
    expect_error(rpcrt_server_listen(server, "https+unix:s", NULL),
                 RPCRT_INVALID_ARGUMENT,
                 "TLS is not available on Unix sockets");
    expect_error(rpcrt_channel_new("dns:///unix:s", NULL, &channel),
                 RPCRT_INVALID_ARGUMENT, "no host to look up");
    /* A host may be called "unix". */
    expect_error(rpcrt_channel_new("unix:7000", NULL, &channel),
                 RPCRT_INVALID_ARGUMENT, "did you mean tcp://unix:7000,");
    longest[5 + 107] = '\0';
    SERVER_OF(other, serve(longest));
    expect_served(longest, longest);
}

Test(http_unix, explains_failed_connections, .timeout = 30)
{
    static const char *const rows[][2] = {{"unix:missing", "no such file"},
                                          {"ipc://s", "(unix:PATH)"},
                                          {"unix:native", "(ipc://"}};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    SERVER_OF(server, serve("unix:s"));
    cr_assert_eq(rpcrt_server_listen(server, "ipc://native", NULL), RPCRT_OK);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        CHANNEL(channel, rows[i][0], NULL);
        CALL(call, channel);
        expect_code(call, RPCRT_UNAVAILABLE,
                    probe_echo(call, &request, &reply));
        cr_expect_not_null(strstr(rpcrt_call_message(call), rows[i][1]), "%s",
                           rpcrt_call_message(call));
    }
}

/* nginx sends "Host: localhost" to a socket, over HTTP/1.0 by default. */
Test(http_unix, hides_local_pages_from_forwarded_requests, .timeout = 30)
{
    static const struct {
        const char *head;
        bool local;
    } rows[] = {
        {"HTTP/1.1\r\nHost: localhost\r\n", true},
        {"HTTP/1.0\r\n", true},
        {"HTTP/1.0\r\nHost: localhost\r\n", false},
        {"HTTP/1.1\r\nHost: shop.example\r\n", false},
        {"HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 192.0.2.1\r\n",
         false},
    };

    SERVER_OF(server, serve("unix:s"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct visitor visitor;
        struct answer answer;

        visitor_init(&visitor, rpcrt__unix_connect("s", false));
        cr_assert_eq(fcntl(visitor.fd, F_SETFL, 0), 0);
        visitor_say(&visitor, "GET /rpc %s\r\n", rows[i].head);
        visitor_expect(&visitor, rows[i].local ? 200 : 404, &answer);
        cr_expect_eq(strstr(answer.body, "curl --unix-socket s ") != NULL &&
                         strstr(answer.body, " http://localhost/") != NULL,
                     rows[i].local, "%s", answer.body);
        visitor_leave(&visitor);
    }
}

/* -- the authority --------------------------------------------------------- */

/* Play a proxy that knows no host, and check the Host that the client sends. */
static void
expect_authority(const char *authority, const char *sent)
{
    const struct rpcrt_channel_options options = {.authority = authority};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    int listener = rpcrt__unix_listen("proxy", false, 0);
    struct visitor proxy;
    char head[1024] = "";
    char line[128];

    cr_assert_eq(fcntl(listener, F_SETFL, 0), 0);
    CHANNEL(channel, "connect+unix:proxy", &options);
    CALL(call, channel);
    probe_echo_start(call, &request, NULL, NULL);
    visitor_init(&proxy, accept(listener, NULL, NULL));
    for (size_t n = 0; strstr(head, "\r\n\r\n") == NULL; n++) {
        cr_assert(n < sizeof head - 1 && recv(proxy.fd, head + n, 1, 0) == 1);
    }
    (void)snprintf(line, sizeof line, "ost: %s\r\n", sent);
    cr_expect_not_null(strstr(head, line), "%s", head);
    visitor_say(&proxy, "HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n");
    expect_code(call, RPCRT_UNIMPLEMENTED, probe_echo_take(call, &reply));
    (void)snprintf(line, sizeof line, "another authority than %s", sent);
    cr_expect_not_null(strstr(rpcrt_call_message(call), line), "%s",
                       rpcrt_call_message(call));
    visitor_leave(&proxy);
    cr_expect(close(listener) == 0 && unlink("proxy") == 0);
}

Test(http_unix, authority_is_localhost_unless_it_is_set, .timeout = 30)
{
    expect_authority(NULL, "localhost");
    expect_authority("shop.example:8080", "shop.example:8080");
}

Test(http_unix, authority_can_not_add_a_header, .timeout = 30)
{
    static const char *const bad[] = {"", "a\r\nx: y", "a b", "http://a"};
    struct rpcrt_channel *channel;

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const struct rpcrt_channel_options options = {.authority = bad[i]};

        expect_error(rpcrt_channel_new("unix:s", &options, &channel),
                     RPCRT_INVALID_ARGUMENT, "the authority must be");
    }
}

static void
count_authority_warning(void *arg, enum rpcrt_log_level level, const char *line)
{
    if (level == RPCRT_LOG_WARNING && strstr(line, "unix:s: ") != NULL &&
        strstr(line, ":authority") != NULL) {
        atomic_fetch_add((atomic_uint *)arg, 1);
    }
}

/* Expect a protocol error, for the stream or the whole connection. */
static void
expect_malformed(const char *path, const char *authority)
{
    const char *const fields[] = {":method",    "GET",     ":scheme",
                                  "http",       ":path",   path,
                                  ":authority", authority, NULL};
    CLOSED_BY(visitor_leave) struct visitor visitor;
    struct answer answer;
    uint8_t block[200];

    visitor_init(&visitor, rpcrt__unix_connect("s", false));
    cr_assert_eq(fcntl(visitor.fd, F_SETFL, 0), 0);
    h2_greet(&visitor);
    cr_assert(h2_send(&visitor, H2_HEADERS, H2_END_HEADERS | H2_END_STREAM, 1,
                      block, h2_fields(block, fields)));
    cr_expect(!h2_answer(&visitor, 1, &answer) || answer.reset);
}

Test(http_unix, a_path_as_the_authority_is_logged_once, .timeout = 30)
{
    atomic_uint n_warnings = 0;
    const struct rpcrt_server_options options = {.log = count_authority_warning,
                                                 .log_arg = &n_warnings};

    bed_before_listening = enable;
    SERVER_OF(server, bed_serve(&probe, "unix:s", NULL, &options));
    expect_malformed("", "localhost");
    cr_expect_eq(atomic_load(&n_warnings), 0);
    for (unsigned i = 0; i < 2; i++) {
        expect_malformed("/", "/run/plugin.sock");
        cr_expect_eq(atomic_load(&n_warnings), 1);
    }
}
