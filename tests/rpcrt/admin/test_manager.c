/*
 * A daemon under a service manager: when it is ready, that it is alive, and what
 * it reads anew.
 */
#include "tests/support/daemon.h"
#include "tests/support/probe.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kv/v1/kv.client.h"

/* SHA-256 of "password" and of "secret". */
#define PASSWORD                                                               \
    "5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8"
#define SECRET                                                                 \
    "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"

static struct manager {
    char folder[64];
    char tokens[96];
    char level[96];
    char log[96];
    int fd; /* where it is told */
    struct daemon kvd;
} manager;

/* Wait until the manager is told something that begins like this. */
static void
expect_told(const char *beginning)
{
    char text[128];

    do {
        ssize_t size = recv(manager.fd, text, sizeof text - 1, 0);

        cr_assert_gt(size, 0, "%s was not told", beginning);
        text[size] = '\0';
    } while (strncmp(text, beginning, strlen(beginning)) != 0);
}

static void
start(void)
{
    const char *const arguments[] = {
        "--listen",         "tcp://127.0.0.1:0", "--engine",
        "memory",           "--tokens",          manager.tokens,
        "--log-level-file", manager.level,       NULL};
    const struct daemon_options options = {.log = manager.log};
    const struct timeval patience = {.tv_sec = 20};
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    daemon_folder_make(manager.folder);
    (void)snprintf(manager.tokens, sizeof manager.tokens, "%s/tokens",
                   manager.folder);
    (void)snprintf(manager.level, sizeof manager.level, "%s/level",
                   manager.folder);
    (void)snprintf(manager.log, sizeof manager.log, "%s/log", manager.folder);
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/notify",
                   manager.folder);
    daemon_file_write(manager.tokens, "red " PASSWORD "\n");
    daemon_file_write(manager.level, "error\n");
    manager.fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    cr_assert_eq(
        bind(manager.fd, (const struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(setsockopt(manager.fd, SOL_SOCKET, SO_RCVTIMEO, &patience,
                            sizeof patience),
                 0);
    cr_assert_eq(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
    cr_assert_eq(setenv("WATCHDOG_USEC", "400000", 1), 0);
    cr_assert(daemon_start(&manager.kvd, "KVD", arguments, &options));
    expect_told("READY=1");
}

static void
end(void)
{
    int status = daemon_end(&manager.kvd, SIGTERM);

    expect_told("STOPPING=1");
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%d", status);
    (void)close(manager.fd);
    daemon_folder_remove(manager.folder);
}

TestSuite(manager, .init = start, .fini = end, .timeout = 60);

/* How a call with a token ends that asks for a revision, 0 being the last. */
static enum rpcrt_code
ask(struct rpcrt_channel *channel, const char *token, uint64_t revision)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    char text[64];
    enum rpcrt_code code;

    CALL(call, channel);
    (void)snprintf(text, sizeof text, "Bearer %s", token);
    request.key.data = (uint8_t *)text;
    request.key.len = 1;
    request.revision = revision;
    cr_assert_eq(
        rpcrt_call_set_metadata(call, "authorization", text, strlen(text)),
        RPCRT_OK);
    code = kv_range(call, &request, &reply);
    return code;
}

static enum rpcrt_code
call_with(struct rpcrt_channel *channel, const char *token)
{
    return ask(channel, token, 0);
}

static void
reload(void)
{
    cr_assert_eq(kill(manager.kvd.pid, SIGHUP), 0);
    expect_told("RELOADING=1\nMONOTONIC_USEC=");
    expect_told("READY=1");
}

static bool
is_logged(const char *text)
{
    char log[8192] = "";
    FILE *file = fopen(manager.log, "r");

    cr_assert_not_null(file);
    (void)fread(log, 1, sizeof log - 1, file);
    (void)fclose(file);
    return strstr(log, text) != NULL;
}

Test(manager, is_told_again_and_again_that_the_server_answers)
{
    expect_told("WATCHDOG=1");
    expect_told("WATCHDOG=1");
    expect_told("WATCHDOG=1");
}

/* The connection stays: no call is lost. */
Test(manager, has_tokens_and_log_level_read_anew)
{
    CHANNEL(channel, manager.kvd.address, NULL);
    cr_expect_eq(call_with(channel, "password"), RPCRT_OK);
    cr_expect_eq(call_with(channel, "secret"), RPCRT_UNAUTHENTICATED);
    cr_expect_eq(ask(channel, "password", 99), RPCRT_OUT_OF_RANGE);

    daemon_file_write(manager.tokens, "red " SECRET "\n");
    daemon_file_write(manager.level, "quiet\n");
    reload();
    cr_expect_eq(call_with(channel, "password"), RPCRT_OK, "all or nothing");
    cr_expect(is_logged("SIGHUP: all stays as it was"));
    cr_expect(is_logged("/level: expected error, warning"));

    daemon_file_write(manager.level, "info\n");
    reload();
    cr_expect_eq(call_with(channel, "password"), RPCRT_UNAUTHENTICATED);
    cr_expect_eq(call_with(channel, "secret"), RPCRT_OK);
    cr_expect(is_logged("SIGHUP: read anew: tokens, log level (info)"));
    cr_expect(is_logged("code=UNAUTHENTICATED"), "refused at the door");
    cr_expect_not(is_logged("code=OUT_OF_RANGE"), "it is no error");
    cr_expect_eq(ask(channel, "secret", 99), RPCRT_OUT_OF_RANGE);
    cr_expect(is_logged("code=OUT_OF_RANGE"));
}
