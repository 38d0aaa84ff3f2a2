#define _GNU_SOURCE /* environ, pipe2() */
#include "rpcrt/server/ctx/fixture.h"
#include "support/program.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <rpcrt/dynamic.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* -- texts ----------------------------------------------------------------- */

bool
header_next(const char **lines, struct header *ret_header)
{
    if (*lines == NULL || sscanf(*lines, "%63[^:]: %127[^\n]", ret_header->name,
                                 ret_header->value) != 2) {
        return false;
    }
    *lines = strchr(*lines, '\n') + 1;
    return true;
}

void
expect_matches(const char *label, const char *text, const char *patterns)
{
    while (*patterns != '\0') {
        bool absent = *patterns == '!';
        size_t size = strcspn(patterns, "|");
        char pattern[TEXT_SIZE] = "";

        append(pattern, "*%.*s*", (int)size - absent, patterns + absent);
        cr_expect((fnmatch(pattern, text, 0) != 0) == absent,
                  "%s: expected %.*s in:\n%s", label, (int)size, patterns,
                  text);
        patterns += size + (patterns[size] == '|');
    }
}

static void
add_bytes(struct peer *peer, const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        char c = bytes[i];

        if (c != '\r') {
            append(peer->seen, "%c",
                   c == '\n' || (c >= ' ' && c <= '~') ? c : '.');
        }
    }
}

static bool
streams(const struct peer *peer)
{
    return (peer->method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0;
}

/* -- the native protocol --------------------------------------------------- */

static void
start_native(struct peer *peer, const struct fixture *fixture,
             const char *headers)
{
    static const Scripted__Text request = SCRIPTED__TEXT__INIT;
    struct rpcrt_channel_options options = {.tls = NULL};
    struct rpcrt_tls server, tls;
    struct header header, previous = {.name = ""};

    if (fixture->options.socket == SOCKET_TLS) {
        bed_tls(&server, &tls);
        options.tls = &tls;
    }
    peer->channel =
        bed_channel(rpcrt_server_address(fixture->server, 0), &options);
    peer->call = bed_call(peer->channel, BED_TIMEOUT_MS);
    while (header_next(&headers, &header)) {
        expect_ok(peer->call, strcmp(header.name, previous.name) == 0
                                  ? rpcrt_call_add_metadata(
                                        peer->call, header.name, header.value,
                                        strlen(header.value))
                                  : rpcrt_call_set_metadata_text(
                                        peer->call, header.name, header.value));
        previous = header;
    }
    if (streams(peer)) {
        rpcrt_call_open(peer->call, peer->method, &request.base);
    } else {
        rpcrt_call_start(peer->call, peer->method, &request.base, NULL, NULL);
    }
}

static void
add_entry(void *seen, const char *key, const char *value, size_t size)
{
    append(seen, "\n%s: %.*s", key, (int)size, value);
}

static void
finish_native(struct peer *peer)
{
    const ProtobufCMessage *reply = NULL;
    const char *details;
    size_t size = 0;
    enum rpcrt_code code;

    while (streams(peer) && rpcrt_call_next(peer->call, &reply)) {
        append(peer->seen, "%s", ((const Scripted__Text *)reply)->text);
    }
    code = streams(peer) ? rpcrt_call_finish(peer->call, NULL)
                         : rpcrt_call_take(peer->call, &reply);
    if (!streams(peer) && code == RPCRT_OK) {
        append(peer->seen, "%s", ((const Scripted__Text *)reply)->text);
    }
    rpcrt_call_each_trailer(peer->call, add_entry, peer->seen);
    append(peer->seen, "\n%s %s\n", rpcrt_code_name(code),
           rpcrt_call_message(peer->call));
    details = rpcrt_call_details(peer->call, &size);
    add_bytes(peer, details, size);
}

/* -- curl ------------------------------------------------------------------ */

static void
add_url(char *command, const struct peer *peer, const struct fixture *fixture)
{
    const char *address = rpcrt_server_address(fixture->server, 0);

    if (fixture->options.socket == SOCKET_UNIX) {
        append(command, " --abstract-unix-socket %s", strchr(address, ':') + 1);
        address = "http://localhost";
    } else if (fixture->options.socket == SOCKET_TLS) {
        append(command, " --cacert '%s' --cert '%s' --key '%s'",
               bed_cert("ca.pem"), bed_cert("client.pem"),
               bed_cert("client.key"));
    }
    if (fixture->options.protocol == ROUTE) {
        append(command, " -X %s %s/v1%s", fixture_http_method(peer->method),
               address, strrchr(peer->method->path, '/'));
    } else {
        append(command, " %s%s", address, peer->method->path);
    }
}

static void
add_protocol(char *command, const struct peer *peer, enum protocol protocol)
{
    static const char *const types[] = {
        [GRPC] = "grpc", [GRPC_WEB] = "grpc-web", [CONNECT] = "connect"};
    bool grpc = protocol == GRPC || protocol == GRPC_WEB;

    append(command, grpc ? " -H grpc-timeout:%um" : " -H connect-timeout-ms:%u",
           BED_TIMEOUT_MS);
    if (protocol == CONNECT) {
        append(command, " -H connect-protocol-version:1");
    }
    if (grpc || (protocol == CONNECT && streams(peer))) {
        append(command, " -H content-type:application/%s+json --data-binary @-",
               types[protocol]);
    } else if (protocol != ROUTE) {
        append(command, " -H content-type:application/json -d {}");
    }
}

/* Run a command, with an empty message in an envelope as its input. */
static void
spawn(struct peer *peer, char *command)
{
    char *const arguments[] = {(char[]){"sh"}, (char[]){"-c"}, command, NULL};
    posix_spawn_file_actions_t actions;
    int in[2], out[2];

    cr_assert_eq(pipe2(in, O_CLOEXEC), 0);
    cr_assert_eq(pipe2(out, O_CLOEXEC), 0);
    cr_assert_eq(write(in[1], "\0\0\0\0\2{}", 7), 7);
    (void)close(in[1]);
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_adddup2(&actions, in[0], STDIN_FILENO);
    (void)posix_spawn_file_actions_adddup2(&actions, out[1], STDOUT_FILENO);
    cr_assert_eq(
        posix_spawnp(&peer->curl, "sh", &actions, NULL, arguments, environ), 0);
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)close(in[0]);
    (void)close(out[1]);
    peer->fd = out[0];
}

static void
start_curl(struct peer *peer, const struct fixture *fixture,
           const struct peer_options *options)
{
    char command[TEXT_SIZE] = "exec curl -q -s -N -D - -m 60 --noproxy '*'";
    const char *headers = options->headers;
    struct header header;

    append(command, options->http2 ? " --http2-prior-knowledge" : " --http1.1");
    while (header_next(&headers, &header)) {
        append(command, " -H '%s: %s'", header.name, header.value);
    }
    add_protocol(command, peer, fixture->options.protocol);
    add_url(command, peer, fixture);
    spawn(peer, command);
}

/* Read curl's output up to its end, or until it has `text`, which may be NULL. */
static void
read_curl(struct peer *peer, const char *text)
{
    while (text == NULL || strstr(peer->seen, text) == NULL) {
        char bytes[512];
        ssize_t n = read(peer->fd, bytes, sizeof bytes);

        if (n <= 0) {
            return;
        }
        add_bytes(peer, bytes, (size_t)n);
    }
}

/* -- any protocol ---------------------------------------------------------- */

void
peer_open(struct peer *peer, const struct fixture *fixture,
          const struct peer_options *options)
{
    *peer = (struct peer){.method = &scripted_rpc.methods[options->method]};
    if (fixture->options.protocol == NATIVE) {
        start_native(peer, fixture, options->headers);
    } else {
        start_curl(peer, fixture, options);
    }
}

void
peer_await_headers(struct peer *peer)
{
    if (peer->call == NULL) {
        read_curl(peer, "\n\n");
    } else if (peer->seen[0] == '\0') {
        expect_ok(peer->call,
                  rpcrt_call_wait_headers(peer->call, BED_TIMEOUT_MS));
        rpcrt_call_each_header(peer->call, add_entry, peer->seen);
        append(peer->seen, "\n\n");
    }
}

void
peer_await_end(struct peer *peer)
{
    peer_await_headers(peer);
    if (peer->call != NULL) {
        finish_native(peer);
        return;
    }
    read_curl(peer, NULL);
    append(peer->seen, program_wait(peer->curl) == 0 ? "<end>" : "<broken>");
    peer->curl = 0;
}

void
peer_close(struct peer *peer)
{
    if (peer->call != NULL) {
        rpcrt_call_free(peer->call);
        rpcrt_channel_free(peer->channel);
        return;
    }
    if (peer->curl != 0) {
        (void)kill(peer->curl, SIGKILL);
        (void)program_wait(peer->curl);
    }
    (void)close(peer->fd);
}
