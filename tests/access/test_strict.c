/*
 * "Strict servers" in services/operating.md, setting by setting: what is more open than it
 * need be. Daemons refuse it, and with --strict=false only warn, except for plain text.
 */
#include "common/strict.h"
#include "common/tokens.h"
#include "petstore/staff_file.h"
#include "tests/support/daemon.h"
#include "tests/support/port.h"
#include "tests/support/probe.h"
#include "tests/support/tokens.h"

#include <criterion/criterion.h>
#include <arpa/inet.h>
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char folder[64];
static char path[4][96]; /* the log, and files of a test */

static void
start(void)
{
    static const char *const names[] = {"log", "tokens", "token", "secrets"};

    daemon_folder_make(folder);
    for (size_t i = 0; i < 4; i++) {
        (void)snprintf(path[i], sizeof path[i], "%s/%s", folder, names[i]);
    }
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

TestSuite(strict, .init = start, .fini = end, .timeout = 60);

static char lines[8192]; /* of the log */

static bool
is_logged(const char *text)
{
    FILE *file = fopen(path[0], "r");

    cr_assert_not_null(file);
    lines[fread(lines, 1, sizeof lines - 1, file)] = '\0';
    (void)fclose(file);
    return strstr(lines, text) != NULL;
}

static void
expect_logged(const char *text)
{
    cr_expect(is_logged(text), "%s", lines);
}

/* The daemon refuses these arguments, and with --strict=false only warns. They end
 * with room for that. If the error names --insecure-plaintext, only that helps. */
static void
expect_open(const char *variable, const char **arguments, const char *text)
{
    const struct daemon_options options = {.log = path[0]};
    struct daemon_result result;
    struct daemon daemon;
    size_t n = 0;

    daemon_run(variable, arguments, NULL, &result);
    cr_expect_eq(result.exit_code, 1, "%s", result.err);
    cr_expect_not_null(strstr(result.err, text), "%s", result.err);
    while (arguments[n] != NULL) {
        n++;
    }
    if (strstr(result.err, "D_STRICT=false permits it") == NULL) {
        cr_expect_not_null(
            strstr(result.err, "--insecure-plaintext permits it"), "%s",
            result.err);
        arguments[n] = "--strict=false";
        daemon_run(variable, arguments, NULL, &result);
        cr_expect_eq(result.exit_code, 1, "%s", result.err);
        cr_expect_not_null(strstr(result.err, text), "%s", result.err);
        arguments[n] = "--insecure-plaintext";
        cr_assert(daemon_start(&daemon, variable, arguments, &options));
        cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
        cr_expect_not(is_logged(text), "%s", lines);
        return;
    }
    arguments[n] = "--strict=false";
    cr_assert(daemon_start(&daemon, variable, arguments, &options));
    cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
    expect_logged("level=warning");
    expect_logged(text);
}

static void
tokens_write(mode_t mode)
{
    char text[256] = "";

    token_line("red", "secret", "operator", text, sizeof text);
    daemon_file_write(path[1], text);
    cr_assert_eq(chmod(path[1], mode), 0);
}

Test(strict, a_tokens_file_that_everybody_may_write_to)
{
    const char *arguments[] = {"--listen", "tcp://127.0.0.1:0",
                               "--engine", "memory",
                               "--tokens", path[1],
                               NULL,       NULL};

    tokens_write(0666);
    expect_open("KVD", arguments,
                "can edit it and so grant access; run chmod o-w");
}

Test(strict, files_that_sighup_finds_open)
{
    const struct daemon_options options = {.log = path[0]};
    const char *const arguments[] = {"--listen", "tcp://127.0.0.1:0",
                                     "--engine", "memory",
                                     "--tokens", path[1],
                                     NULL};
    struct daemon daemon;

    tokens_write(0600);
    cr_assert(daemon_start(&daemon, "KVD", arguments, &options));
    cr_assert_eq(chmod(path[1], 0666), 0);
    cr_assert_eq(kill(daemon.pid, SIGHUP), 0);
    while (!is_logged("SIGHUP: ")) {
        (void)usleep(1000);
    }
    expect_logged("all stays as it was");
    expect_logged("can edit it and so grant access");
    cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
}

/* What clients send. The name is one of this machine, but not known to be. */
Test(strict, clients_at_a_network_address_without_tls)
{
    const char *arguments[] = {"--listen", "tcp://LOCALHOST:0",
                               "--engine", "memory",
                               "--tokens", path[1],
                               NULL,       NULL};

    tokens_write(0600);
    expect_open("KVD", arguments, "can be read in transit; use tls+tcp://");
}

/* A socket without a file has no mode that could keep anybody out. */
Test(strict, an_abstract_socket_with_a_mode)
{
    char address[96];
    const char *arguments[] = {"--listen", address,     "--engine",
                               "memory",   "--no-auth", "--socket-mode",
                               "0600",     NULL,        NULL};

    (void)snprintf(address, sizeof address, "abstract://%s", folder);
    expect_open("KVD", arguments, "everybody on this machine may connect");
}

Test(strict, token_files_and_staff_passwords_that_everybody_may_read)
{
    const struct common_log log = {.program = "test", .fd = STDERR_FILENO};
    struct common_error error = {.text = ""};
    struct shop_staff *staff;
    char token[64];

    common_strict_begin(&log, true, false);
    for (unsigned mode = 0600; mode <= 0604; mode += 4) {
        enum rpcrt_code expected =
            mode == 0600 ? RPCRT_OK : RPCRT_FAILED_PRECONDITION;

        daemon_file_write(path[2], "ann secret-of-ann\n");
        cr_assert_eq(chmod(path[2], mode), 0);
        cr_expect_eq(shop_staff_open(path[2], &error, &staff), expected, "%s",
                     error.text);
        daemon_file_write(path[2], "secret\n");
        cr_expect_eq(common_token_read(path[2], token, sizeof token, &error),
                     expected, "%s", error.text);
        if (expected == RPCRT_OK) {
            shop_staff_close(staff);
        }
    }
    cr_expect_not_null(strstr(error.text, "everybody on this machine has"));
}

Test(strict, secrets_that_everybody_may_read)
{
    const char *const store[] = {"--listen", "tcp://127.0.0.1:0", "--engine",
                                 "memory",   "--no-auth",         NULL};
    struct daemon kvd;
    const char *arguments[] = {"--listen",
                               "tcp://127.0.0.1:0",
                               "--insecure-plaintext",
                               "--kv",
                               kvd.address,
                               "--tokens",
                               path[1],
                               "--secrets",
                               path[3],
                               NULL,
                               NULL};
    char text[256] = "";

    token_line("operator ann", "secret", "", text, sizeof text);
    daemon_file_write(path[1], text);
    daemon_file_write(path[3], "1 00112233445566778899aabbccddeeff"
                               "00112233445566778899aabbccddeeff"
                               "00112233445566778899aabbccddeeff\n");
    cr_assert_eq(chmod(path[3], 0644), 0);
    cr_assert(daemon_start(&kvd, "KVD", store, NULL));
    expect_open("PAYMENTD", arguments, "everybody on this machine has access");
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}

/* A port of loopback that is the test's own, for as long as the socket. */
static int
port_take(char *ret_port, size_t size)
{
    struct sockaddr_in own = {.sin_family = AF_INET,
                              .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof own;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    cr_assert_eq(bind(fd, (struct sockaddr *)&own, sizeof own), 0);
    cr_assert_eq(listen(fd, 1), 0);
    cr_assert_eq(getsockname(fd, (struct sockaddr *)&own, &length), 0);
    (void)snprintf(ret_port, size, "%u", ntohs(own.sin_port));
    return fd;
}

/* 0.0.0.0 leads to the test's own socket, and yet is no address of loopback. */
Test(strict, a_token_for_another_server_in_plain_text)
{
    char port[8];
    char origin[32];
    const char *arguments[] = {"--listen",
                               "tcp://127.0.0.1:0",
                               "--cache-of",
                               origin,
                               "--cache-token-file",
                               path[2],
                               "--no-auth",
                               NULL,
                               NULL};
    int fd = port_take(port, sizeof port);

    (void)snprintf(origin, sizeof origin, "tcp://0.0.0.0:%s", port);
    daemon_file_write(path[2], "secret\n");
    cr_assert_eq(chmod(path[2], 0600), 0);
    expect_open("KVD", arguments, "the token would be sent unencrypted");
    cr_assert_eq(close(fd), 0);
}

/* A name that is not known to be this machine's, and is: even if it is not refused,
 * nothing is open to a network. */
Test(strict, no_auth_at_a_network_address)
{
    const char *const arguments[] = {
        "--listen",  "tcp://LOCALHOST:0",    "--engine", "memory",
        "--no-auth", "--insecure-plaintext", NULL};
    struct daemon_result result;

    daemon_run("KVD", arguments, NULL, &result);
    cr_expect_eq(result.exit_code, 1);
    cr_expect_not_null(
        strstr(result.err,
               "--no-auth at tcp://LOCALHOST:0: any client on the network"),
        "%s", result.err);
}

/* They end before they connect, for the check, or for the token that is missing. */
Test(strict, card_numbers_to_payment_in_plain_text)
{
    static const char *const schemes[] = {
        "connect://", "tcp://", "dns:///grpc://", "ipc://nobody,tcp://"};
    char port[8];
    int fd = port_take(port, sizeof port);

    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        char payment[64];
        const char *arguments[] = {"--listen",
                                   "tcp://127.0.0.1:0",
                                   "--kv",
                                   "ipc://nobody",
                                   "--kv-token-file",
                                   "/missing",
                                   "--payment",
                                   payment,
                                   NULL,
                                   NULL};
        struct daemon_result result;

        (void)snprintf(payment, sizeof payment, "%s0.0.0.0:%s", schemes[i],
                       port);
        daemon_run("PETSTORED", arguments, NULL, &result);
        cr_expect_eq(result.exit_code, 2, "%s", result.err);
        cr_expect_not_null(strstr(result.err, "--payment-insecure-plaintext"),
                           "%s: %s", payment, result.err);
        arguments[8] = "--payment-insecure-plaintext";
        daemon_run("PETSTORED", arguments, NULL, &result);
        cr_expect_not_null(strstr(result.err, "/missing"), "%s", result.err);
    }
    cr_assert_eq(close(fd), 0);
}

/* Whether the log of a store with an origin, and perhaps another flag, says so. */
static bool
warns_of_proxy(const char *flag, const char *value)
{
    const char *const arguments[] = {"--listen",
                                     "http://127.0.0.1:0",
                                     "--engine",
                                     "memory",
                                     "--no-auth",
                                     "--http-origin",
                                     flag != NULL ? "https://shop.example"
                                                  : value,
                                     flag,
                                     value,
                                     NULL};
    const struct daemon_options options = {.log = path[0]};
    struct daemon daemon;

    (void)unlink(path[0]);
    cr_assert(daemon_start(&daemon, "KVD", arguments, &options));
    cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
    return is_logged("can read /rpc");
}

/* The server can't know a proxy that does not tell of its clients. It starts all the
 * same. */
Test(strict, methods_behind_a_proxy_that_nobody_has_named)
{
    cr_expect(warns_of_proxy(NULL, "https://shop.example"));
    cr_expect_not(warns_of_proxy(NULL, "http://localhost:3000"));
    cr_expect_not(warns_of_proxy("--trusted-proxy", "127.0.0.1"));
}

/* Starts end at the token that is missing, or before it. */
static void
peers_run(const char *address, const char *last, struct daemon_result *result)
{
    const char *const arguments[] = {"--listen",
                                     "tcp://127.0.0.1:0",
                                     "--kv",
                                     "ipc://nobody",
                                     "--kv-token-file",
                                     "/missing",
                                     "--payment",
                                     "ipc://nobody",
                                     "--model",
                                     "actors",
                                     "--peer-listen",
                                     address,
                                     last,
                                     NULL};

    daemon_run("PETSTORED", arguments, NULL, result);
    cr_expect_eq(result->exit_code, 1, "%s", result->err);
}

/* With --model actors one petstored sends them to another. */
Test(strict, card_numbers_that_petstored_send_each_other)
{
    static const char *const hidden[] = {"tcp://127.0.0.1:0", "ipc://peers",
                                         "tls+tcp://LOCALHOST:0"};
    static const char *const text = "--peer-listen tcp://LOCALHOST:0: other "
                                    "petstored send card numbers there as "
                                    "plain text";
    struct daemon_result result;

    peers_run("tcp://LOCALHOST:0", NULL, &result);
    cr_expect_not_null(strstr(result.err, text), "%s", result.err);
    cr_expect_not_null(strstr(result.err, "--peer-tls-cert"), "%s", result.err);
    cr_expect_null(strstr(result.err, "/missing"), "%s", result.err);
    peers_run("tcp://LOCALHOST:0", "--insecure-plaintext", &result);
    cr_expect_not_null(strstr(result.err, "/missing"), "%s", result.err);
    peers_run("tcp://LOCALHOST:0", "--payment-insecure-plaintext", &result);
    cr_expect_null(strstr(result.err, text), "%s", result.err);
    for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++) {
        peers_run(hidden[i], NULL, &result);
        cr_expect_not_null(strstr(result.err, "/missing"), "%s: %s", hidden[i],
                           result.err);
    }
}

#define RUN(program, ...)                                                      \
    (daemon_run(program, (const char *[]){__VA_ARGS__, NULL}, "a password\n",  \
                &result),                                                      \
     result.exit_code)
#define EXPECT_SAID(text)                                                      \
    cr_expect_not_null(strstr(result.err, text), "%s", result.err)

Test(strict, a_misspelt_variable)
{
    struct daemon_result result;

    cr_assert_eq(setenv("KVD_TLS_CA_FILE", "ca.pem", 1), 0);
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine",
                     "memory", "--no-auth"),
                 2);
    EXPECT_SAID("unknown environment variable KVD_TLS_CA_FILE");
    EXPECT_SAID("KVD_STRICT=false");
}

/* The journal files a line without a priority under "info". */
Test(strict, a_usage_error_has_its_priority_in_the_journal)
{
    struct daemon kvd;
    struct stat log;
    char stream[64];

    daemon_file_write(path[0], "");
    cr_assert_eq(stat(path[0], &log), 0);
    (void)snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)log.st_dev,
                   (uintmax_t)log.st_ino);
    cr_assert_eq(setenv("JOURNAL_STREAM", stream, 1), 0);
    cr_assert_not(daemon_start(&kvd, "KVD",
                               (const char *[]){"--misspelt", NULL},
                               &(struct daemon_options){.log = path[0]}));
    expect_logged("<3>kvd: unknown argument");
}

Test(strict, variables_that_are_empty_or_from_kubernetes)
{
    struct daemon_result result;

    cr_assert_eq(setenv("KVD_VERSION", "", 1), 0);
    cr_assert_eq(setenv("KVD_PRODUCTION_EU_CENTRAL_1_SHOP_STORE_READ_REPLICAS_"
                        "INTERNAL_SERVICE_HOST",
                        "127.0.0.1", 1),
                 0);
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine",
                     "memory", "--no-auth", "--check-files"),
                 0, "%s", result.err);
}

Test(strict, open_ports_for_peers)
{
    struct daemon_result result;

    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine", "raft",
                     "--data", path[2], "--no-auth", "--peer-listen",
                     "tcp://LOCALHOST:0", "--insecure-plaintext"),
                 1);
    EXPECT_SAID("--no-auth at tcp://LOCALHOST:0");
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine", "raft",
                     "--data", path[2], "--no-auth", "--peer-listen",
                     "tcp://LOCALHOST:0", "--strict=false"),
                 1);
    EXPECT_SAID("--insecure-plaintext permits it");
    cr_expect_eq(RUN("PAYMENTD", "--listen", "tls+tcp://127.0.0.1:0",
                     "--tls-ca", "/missing", "--kv", "ipc://nobody", "--tokens",
                     "/missing", "--secrets", "/missing", "--model", "actors",
                     "--peer-listen", "tcp://LOCALHOST:0"),
                 1);
    EXPECT_SAID("the actors' token would be sent unencrypted");
}

/* A prefix that was cut short could be another store's. */
Test(strict, an_etcd_prefix_that_is_too_long)
{
    struct daemon_result result;
    char prefix[130];

    (void)snprintf(prefix, sizeof prefix, "%0129d", 0);
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--no-auth",
                     "--engine", "etcd", "--etcd", "unix:/missing",
                     "--etcd-prefix", prefix, "--check-files"),
                 2);
    EXPECT_SAID("--etcd-prefix: expected 1 to 128 bytes");
}

/* A store has password hashes and orders, so a link without a token isn't harmless. */
Test(strict, data_for_another_server_in_plain_text)
{
    char port[8];
    char origin[32];
    const char *arguments[] = {"--listen", "tcp://127.0.0.1:0", "--cache-of",
                               origin,     "--no-auth",         NULL,
                               NULL};
    struct daemon_result result;
    int fd = port_take(port, sizeof port);

    (void)snprintf(origin, sizeof origin, "tcp://0.0.0.0:%s", port);
    expect_open("KVD", arguments, "the data would be sent unencrypted");
    (void)snprintf(origin, sizeof origin, "grpc://0.0.0.0:%s", port);
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--no-auth",
                     "--engine", "etcd", "--etcd", origin),
                 1);
    EXPECT_SAID("the data would be sent unencrypted");
    cr_assert_eq(close(fd), 0);
}

/* Call a method whose request leads through `depth` more types to `field`. */
static void
call_nested(const char *far, unsigned depth, const char *field,
            struct daemon_result *ret_result)
{
    char command[400];
    char name[96];
    FILE *file;

    (void)snprintf(name, sizeof name, "%s/nested.proto", folder);
    file = fopen(name, "we");
    cr_assert_not_null(file);
    (void)fputs(
        "syntax = 'proto3'; import public 'rpcrt/v1/options.proto'; service S "
        "{ rpc Do(M0) returns (M0); }\n",
        file);
    for (unsigned i = 0; i < depth; i++) {
        (void)fprintf(file, "message M%u { M%u next = 1; }\n", i, i + 1);
    }
    (void)fprintf(file, "message M%u { %s; }\n", depth, field);
    cr_assert_eq(fclose(file), 0);
    (void)snprintf(command, sizeof command,
                   "protoc -Iidl -I/usr/include -I%s --include_imports "
                   "-o%s/nested.binpb %s",
                   folder, folder, name);
    cr_assert_eq(system(command), 0);
    (void)snprintf(name, sizeof name, "%s/nested.binpb", folder);
    daemon_run(
        "RPCCTL",
        (const char *[]){far, "--descriptors", name, "call", "Do", "{}", NULL},
        NULL, ret_result);
}

static void
expect_nested_fields_to_stay(const char *far, const char *refusal)
{
    struct daemon_result result;

    call_nested(far, 2, "string pin = 1 [(rpcrt.v1.sensitive) = true]",
                &result);
    EXPECT_SAID(refusal);
    call_nested(far, 2, "M0 first = 1", &result);
    EXPECT_SAID("UNIMPLEMENTED");
    /* rpcctl searches at most 4096 types, and assumes a secret in the rest. */
    call_nested(far, 4096, "string pin = 1", &result);
    EXPECT_SAID(refusal);
}

/* The key of Load is a sensitive field. `far` and `near` lead to one store, which wants a token. */
static void
expect_sensitive_fields_to_stay(const char *far, const char *near,
                                const char *refusal)
{
    struct daemon_result result;

    cr_expect_neq(RUN("RPCCTL", far, "call", "Load", "key=secret"), 0);
    EXPECT_SAID(refusal);
    cr_expect_neq(RUN("RPCCTL", far, "load", "Load", "key=secret"), 0);
    EXPECT_SAID(refusal);

    (void)RUN("RPCCTL", far, "call", "Put", "key=a");
    EXPECT_SAID("UNAUTHENTICATED");
    (void)RUN("RPCCTL", far, "--insecure-plaintext", "call", "Load",
              "key=secret");
    EXPECT_SAID("UNAUTHENTICATED");
    (void)RUN("RPCCTL", near, "call", "Load", "key=secret");
    EXPECT_SAID("UNAUTHENTICATED");
    cr_expect_eq(RUN("RPCCTL", far, "describe", "Load"), 0, "%s", result.err);
}

/* 0.0.0.0 leads to the test's own server, and yet is no address of loopback. */
Test(strict, secrets_that_a_tool_would_send_in_plain_text)
{
    static const char refusal[] = "need TLS, or --insecure-plaintext";
    const char *const arguments[] = {"--listen", "tcp://127.0.0.1:0",
                                     "--engine", "memory",
                                     "--tokens", path[1],
                                     NULL};
    struct daemon_result result;
    struct daemon kvd;
    char far[64];

    tokens_write(0600);
    daemon_file_write(path[2], "secret\n");
    cr_assert(daemon_start(&kvd, "KVD", arguments, NULL));
    (void)snprintf(far, sizeof far, "tcp://0.0.0.0%s",
                   strrchr(kvd.address, ':'));
    cr_expect_neq(RUN("KVCTL", "--address", far, "--token-file", path[2], "put",
                      "a", "1"),
                  0);
    EXPECT_SAID(refusal);
    cr_expect_neq(RUN("KVCTL", "--address", far, "--token-file", path[2],
                      "--proxy", "http://127.0.0.1:1", "put", "a", "1"),
                  0);
    EXPECT_SAID(refusal);
    cr_expect_neq(
        RUN("RPCCTL", far, "-H", "Authorization: Bearer secret", "ls"), 0);
    EXPECT_SAID(refusal);
    cr_expect_neq(RUN("RPCCTL", far, "-H", "cookie: secret", "ls"), 0);
    EXPECT_SAID(refusal);
    cr_expect_neq(RUN("RPCCTL", far, "ui"), 0);
    EXPECT_SAID(refusal);
    cr_expect_neq(
        RUN("PAYCTL", "--address", far, "balance", "4111111111111111"), 0);
    EXPECT_SAID(refusal);
    cr_expect_neq(RUN("PETCTL", "--address", far, "--session-file", path[3],
                      "login", "ann"),
                  0);
    EXPECT_SAID(refusal);
    expect_sensitive_fields_to_stay(far, kvd.address, refusal);
    expect_nested_fields_to_stay(far, refusal);

    /* These send no secret, or may. */
    (void)RUN("PETCTL", "--address", far, "list");
    cr_expect_null(strstr(result.err, refusal), "%s", result.err);
    (void)RUN("PETCTL", "--address", far, "export");
    cr_expect_null(strstr(result.err, refusal), "%s", result.err);
    cr_expect_eq(RUN("RPCCTL", far, "ls"), 0, "%s", result.err);
    cr_expect_eq(RUN("KVCTL", "--address", far, "--token-file", path[2],
                     "--insecure-plaintext", "put", "a", "1"),
                 0, "%s", result.err);
    cr_assert_eq(setenv("KVCTL_INSECURE_PLAINTEXT", "true", 1), 0);
    cr_expect_eq(RUN("KVCTL", "--address", far, "--token-file", path[2], "put",
                     "a", "1"),
                 0, "%s", result.err);
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}

/* As a unit's ExecReload does: with the flags of a running server, and without its sockets. */
static int
files_check(const char *key, struct daemon_result *ret_result)
{
    const char *const arguments[] = {"--check-files",
                                     "--listen",
                                     "tls+fd://kvd",
                                     "--listen",
                                     "https://127.0.0.1:0",
                                     "--tls-cert",
                                     bed_cert("server.pem"),
                                     "--tls-key",
                                     bed_cert(key),
                                     "--data",
                                     path[3],
                                     "--tokens",
                                     path[1],
                                     "--peer-token-file",
                                     path[2],
                                     "--engine",
                                     "raft",
                                     "--peer-listen",
                                     "tcp://127.0.0.1:0",
                                     NULL};

    daemon_run("KVD", arguments, NULL, ret_result);
    return ret_result->exit_code;
}

Test(strict, files_that_would_fail_a_reload)
{
    struct daemon_result result;

    tokens_write(0600);
    daemon_file_write(path[2], "secret\n");
    cr_expect_eq(files_check("server.key", &result), 0, "%s", result.err);
    cr_expect_neq(access(path[3], F_OK), 0, "the store was opened");
    cr_expect_eq(files_check("client.key", &result), 1);
    cr_assert_eq(chmod(path[2], 0644), 0);
    cr_expect_eq(files_check("server.key", &result), 1);
    EXPECT_SAID(path[2]);
    daemon_file_write(path[1], "a slip\n");
    cr_expect_eq(files_check("server.key", &result), 1);
    EXPECT_SAID(path[1]);
}

/* The server has read the pipe at its start, and the writer is gone. */
Test(strict, a_check_waits_for_no_named_pipe)
{
    struct daemon_result result;

    tokens_write(0600);
    cr_assert_eq(mkfifo(path[2], 0600), 0);
    cr_assert_eq(setenv("KVD_TLS_KEY", path[2], 1), 0);
    cr_expect_eq(RUN("KVD", "--listen", "tls+tcp://127.0.0.1:0", "--engine",
                     "memory", "--tokens", path[1], "--tls-cert",
                     bed_cert("server.pem"), "--peer-tls-ca", path[2],
                     "--check-files"),
                 0, "%s", result.err);
    cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine",
                     "memory", "--tokens", path[2], "--check-files"),
                 1);
    EXPECT_SAID("is a pipe");
    cr_expect_eq(files_check("server.key", &result), 1);
    EXPECT_SAID("is a pipe");
}

Test(strict, a_check_waits_for_no_named_pipe_in_any_spelling)
{
    static const char *const last[] = {"--check-files=1", "--no-auth"};
    struct daemon_result result;

    cr_assert_eq(mkfifo(path[2], 0600), 0);
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(setenv("KVD_CHECK_FILES", i == 0 ? "false" : "true", 1),
                     0);
        cr_expect_eq(RUN("KVD", "--listen", "tcp://127.0.0.1:0", "--engine",
                         "memory", "--no-auth", "--peer-tls-ca", path[2],
                         last[i]),
                     0, "%s", result.err);
    }
}

#define CHECK(...)                                                             \
    RUN("KVD", "--listen", "tls+tcp://127.0.0.1:0", "--no-auth", "--tls-cert", \
        bed_cert("server.pem"), "--tls-key", bed_cert("server.key"),           \
        __VA_ARGS__, "--check-files")

Test(strict, a_check_leaves_out_each_tls_file_in_a_named_pipe)
{
    static const char *const flags[] = {"ca", "cert", "key", "crl"};
    struct daemon_result result;
    char origin[64] = "tcp://127.0.0.1:0";
    int held = port_hold(origin, sizeof origin);
    char flag[128];

    cr_assert_geq(held, 0);
    cr_assert_eq(mkfifo(path[2], 0600), 0);
    for (size_t i = 0; i < 4; i++) {
        (void)snprintf(flag, sizeof flag, "--tls-%s=%s", flags[i], path[2]);
        cr_expect_eq(CHECK(flag, "--engine", "memory"), 0, "%s: %s", flag,
                     result.err);
    }
    (void)snprintf(flag, sizeof flag, "--cache-of=tls+%s", origin);
    cr_expect_eq(CHECK(flag, "--cache-tls-ca", path[2]), 0, "%s", result.err);
    port_release(held);
}

/* As from a shell's <(...), which runs again for the check. */
Test(strict, a_check_reads_a_pipe_without_a_name)
{
    struct daemon_result result;
    char name[32];
    int ends[2];

    cr_assert_eq(pipe(ends), 0);
    cr_assert(write(ends[1], "no CA", 5) == 5 && close(ends[1]) == 0);
    (void)snprintf(name, sizeof name, "/dev/fd/%d", ends[0]);
    cr_expect_eq(CHECK("--engine", "memory", "--tls-ca", name), 1, "%s",
                 result.err);
    cr_expect_not_null(strstr(result.err, "not in PEM format"), "%s",
                       result.err);
    cr_assert_eq(close(ends[0]), 0);
}

Test(strict, a_check_reports_wrong_flags_beside_a_named_pipe)
{
    struct daemon_result result;

    cr_assert_eq(mkfifo(path[2], 0600), 0);
    cr_expect_eq(RUN("KVD", "--tls-ca", path[2], "--check-files=perhaps"), 2);
    EXPECT_SAID("--check-files");
    cr_expect_eq(RUN("KVD", "--check-files", "--no-auth", path[2]), 2);
    EXPECT_SAID("unknown argument");
}

Test(strict, a_start_reads_named_pipes)
{
    char tokens[128];
    const char *const arguments[] = {"--listen",   "tls+tcp://127.0.0.1:0",
                                     "--engine",   "memory",
                                     "--tokens",   tokens,
                                     "--tls-cert", path[2],
                                     NULL};
    struct daemon kvd;

    tokens_write(0600);
    (void)snprintf(tokens, sizeof tokens, "%s.pipe", path[1]);
    daemon_pipe_fill(tokens, path[1]);
    daemon_pipe_fill(path[2], bed_cert("server.pem"));
    daemon_pipe_fill(path[3], bed_cert("server.key"));
    cr_assert_eq(setenv("KVD_TLS_KEY", path[3], 1), 0);
    cr_assert(daemon_start(&kvd, "KVD", arguments, NULL));
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}

/* A reload that waited for a writer would also keep the server from ending. */
Test(strict, a_reload_waits_for_no_named_pipe)
{
    const char *const arguments[] = {
        "--listen",     "tcp://127.0.0.1:0",  "--tokens", path[1], "--cache-of",
        "ipc://nobody", "--cache-token-file", path[2],    NULL};

    for (size_t i = 1; i <= 2; i++) {
        struct daemon kvd;

        tokens_write(0600);
        daemon_file_write(path[2], "secret\n");
        cr_assert(daemon_start(&kvd, "KVD", arguments,
                               &(struct daemon_options){.log = path[0]}));
        cr_assert_eq(unlink(path[i]), 0);
        cr_assert_eq(mkfifo(path[i], 0600), 0);
        cr_assert_eq(kill(kvd.pid, SIGHUP), 0);
        while (!is_logged("is a pipe")) {
            (void)usleep(10000);
        }
        cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
        cr_assert_eq(unlink(path[i]), 0);
        cr_assert_eq(unlink(path[0]), 0);
    }
}

/* And take it away. */
static void
folder_empty(const char *data)
{
    DIR *entries = opendir(data);
    const struct dirent *entry;
    char file[400];

    cr_assert_not_null(entries);
    while ((entry = readdir(entries)) != NULL) {
        (void)snprintf(file, sizeof file, "%s/%s", data, entry->d_name);
        (void)unlink(file);
    }
    (void)closedir(entries);
    cr_assert_eq(rmdir(data), 0);
}

Test(strict, a_folder_of_data_that_everybody_may_write_to)
{
    const char *arguments[] = {"--listen", "tcp://127.0.0.1:0", "--data",
                               path[2],    "--no-auth",         NULL,
                               NULL};

    cr_assert_eq(mkdir(path[2], 0700), 0);
    cr_assert_eq(chmod(path[2], 0777), 0);
    expect_open("KVD", arguments,
                "every user of this machine can write to this");
    folder_empty(path[2]);
}

/* The store never writes through a link that somebody has put where its files are to
 * be; the folder itself may be one. */
Test(strict, no_link_of_others_leads_a_store_elsewhere)
{
    static const char *const names[] = {"kvd.lock", "data.mdb", "lock.mdb"};
    char data[160];
    char link[256];
    const char *const arguments[] = {"--listen", "tcp://127.0.0.1:0", "--data",
                                     data,       "--no-auth",         NULL};
    struct daemon_result result;
    struct daemon daemon;

    cr_assert_eq(mkdir(path[2], 0700), 0);
    (void)snprintf(data, sizeof data, "%s-link", path[2]);
    cr_assert_eq(symlink(path[2], data), 0);
    for (size_t i = 0; i < 3; i++) {
        char text[32] = "";
        FILE *file;

        daemon_file_write(path[3], "precious");
        (void)snprintf(link, sizeof link, "%s/%s", path[2], names[i]);
        cr_assert_eq(symlink(path[3], link), 0);
        daemon_run("KVD", arguments, NULL, &result);
        cr_expect_eq(result.exit_code, 1, "%s", names[i]);
        cr_expect_not_null(strstr(result.err, names[i]), "%s", result.err);
        file = fopen(path[3], "r");
        cr_assert_not_null(file);
        (void)fread(text, 1, sizeof text - 1, file);
        (void)fclose(file);
        cr_expect_str_eq(text, "precious");
        cr_assert_eq(unlink(link), 0);
    }
    /* A store that its operator has moved goes on, if they permit it. */
    cr_assert(daemon_start(&daemon, "KVD", arguments, NULL));
    cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
    (void)snprintf(link, sizeof link, "%s/data.mdb", path[2]);
    cr_assert_eq(rename(link, path[3]), 0);
    cr_assert_eq(symlink(path[3], link), 0);
    cr_assert_eq(setenv("KVD_STRICT", "false", 1), 0);
    cr_assert(daemon_start(&daemon, "KVD", arguments, NULL));
    daemon_expect_no_core(&daemon);
    folder_empty(path[2]);
    cr_assert_eq(unlink(data), 0);
}
