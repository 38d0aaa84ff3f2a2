/*
 * kvd without a standard input, and with a log that nobody reads: it serves, it
 * says later what is missing, and no signal but those that ask for it ends it.
 */
#include "support/daemon.h"
#include "support/dial.h"

#include "kv/v1/kv.client.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* A pipe that has room for nothing; returns the end that can read it. */
static int
full_pipe(const char *path)
{
    static const char filling[4096];
    int fd;

    cr_assert_eq(mkfifo(path, 0600), 0);
    fd = open(path, O_RDWR | O_NONBLOCK);
    cr_assert_geq(fd, 0);
    while (write(fd, filling, sizeof(filling)) > 0) {
    }
    return fd;
}

static void
empty_pipe(int fd)
{
    char bytes[4096];

    while (read(fd, bytes, sizeof(bytes)) > 0) {
    }
}

/* Read what is written from now on, until a text is there. */
static void
log_await(int fd, const char *text)
{
    static char log[65536];
    static size_t size;
    ssize_t n;

    (void)fcntl(fd, F_SETFL, 0);
    while (strstr(log, text) == NULL) {
        n = read(fd, log + size, sizeof(log) - 1 - size);
        cr_assert_gt(n, 0);
        size += (size_t)n;
    }
}

static void
put(const char *address)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = (ProtobufCBinaryData){1, (uint8_t *)(char[]){"k"}};
    DIAL(call, address, NULL, 20000);
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
}

static void
expect_dev_null(const struct daemon *daemon, int fd)
{
    char path[64];
    char target[64] = "";

    (void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)daemon->pid, fd);
    (void)!readlink(path, target, sizeof(target) - 1);
    cr_assert_str_eq(target, "/dev/null");
}

Test(kvd, serves_whatever_becomes_of_its_standard_files, .timeout = 60)
{
    struct daemon daemon;
    char data[128];
    char log[128];
    const char *const arguments[] = {"--data",    data,
                                     "--no-auth", "--log-calls",
                                     "--listen",  "tcp://127.0.0.1:0",
                                     NULL};
    const struct daemon_options options = {.log = log};
    int status;
    int fd;

    DAEMON_FOLDER(folder);
    (void)snprintf(data, sizeof(data), "%s/data", folder);
    (void)snprintf(log, sizeof(log), "%s/log", folder);
    fd = full_pipe(log);
    (void)close(STDIN_FILENO);
    cr_assert(daemon_start(&daemon, "KVD", arguments, &options));
    expect_dev_null(&daemon, STDIN_FILENO);
    put(daemon.address);
    empty_pipe(fd);
    cr_assert_eq(kill(daemon.pid, SIGHUP), 0);
    log_await(fd, "lines are missing here");
    log_await(fd, "SIGHUP");
    put(daemon.address);
    status = daemon_end(&daemon, SIGTERM);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%d", status);
    (void)close(fd);
}
