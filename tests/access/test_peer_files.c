/*
 * A primary or replica doesn't start if it can't call its group. A primary would miss that it was
 * replaced, and take writes beside its successor.
 */
#include "tests/support/daemon.h"
#include "tests/support/port.h"
#include "tests/support/probe.h"

#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define PRIMARY "--role=primary", "--ack=async"
#define REPLICA "--role=replica"
#define TOKEN "--no-auth", "--peer-token-file=token"

/* Expect kvd to start with these flags, or else to refuse with `refusal`. */
#define EXPECT_START(token_mode, refusal, ...)                                 \
    expect_start(token_mode, refusal,                                          \
                 (const char *const[]){"--data=store",                         \
                                       "--listen=ipc://own.socket",            \
                                       __VA_ARGS__, NULL})

static void
expect_start(mode_t token_mode, const char *refusal,
             const char *const arguments[])
{
    struct daemon daemon;
    char path[96];
    char log[96];
    bool has_started;

    DAEMON_FOLDER(folder);
    (void)snprintf(path, sizeof path, "%s/tokens", folder);
    daemon_file_write(
        path,
        "shop 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef "
        "operator\n");
    (void)snprintf(path, sizeof path, "%s/token", folder);
    if (S_ISFIFO(token_mode)) {
        cr_assert_eq(mkfifo(path, 0600), 0);
    } else {
        daemon_file_write(path, "secret\n");
        cr_assert_eq(chmod(path, token_mode), 0);
    }
    (void)snprintf(log, sizeof log, "%s/log", folder);
    has_started =
        daemon_start(&daemon, "KVD", arguments,
                     &(struct daemon_options){.folder = folder, .log = log});
    cr_expect_eq(has_started, refusal == NULL, "%s %s", arguments[2],
                 arguments[3]);
    if (has_started) {
        cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
    } else if (refusal != NULL) {
        cr_expect_eq(daemon_lines_count(log, refusal), 1, "%s", refusal);
    }
}

TestSuite(peer_files, .timeout = 120);

Test(peer_files, a_token_that_all_can_read)
{
    static const char refusal[] = "KVD_STRICT=false permits it";

    EXPECT_START(0644, refusal, PRIMARY, "--replica=ipc://other", TOKEN);
    EXPECT_START(0644, refusal, REPLICA, "--of=ipc://other", TOKEN);
}

Test(peer_files, a_token_in_a_pipe)
{
    static const char refusal[] = "--peer-token-file token is a pipe";

    EXPECT_START(S_IFIFO, refusal, PRIMARY, "--replica=ipc://other", TOKEN);
    EXPECT_START(S_IFIFO, refusal, REPLICA, "--of=ipc://other", TOKEN);
    EXPECT_START(S_IFIFO, refusal, "--engine=raft",
                 "--peer-listen=ipc://peer.socket", TOKEN);
    /* A single server never reads it. */
    EXPECT_START(S_IFIFO, NULL, TOKEN);
}

Test(peer_files, a_primary_without_a_token)
{
    EXPECT_START(0600, "--peer-token-file FILE is required", PRIMARY,
                 "--replica=ipc://other", "--tokens=tokens");
    EXPECT_START(0600, NULL, PRIMARY, "--replica=ipc://other",
                 "--tokens=tokens", "--peer-token-file=token");
    EXPECT_START(0600, NULL, PRIMARY, "--replica=ipc://other", "--no-auth");
}

Test(peer_files, a_primary_without_a_replica)
{
    static const char refusal[] = "requires --replica ADDRESS";

    EXPECT_START(0600, refusal, PRIMARY, TOKEN);
    EXPECT_START(0600, refusal, "--role=primary", "--ack=all", TOKEN);
}

Test(peer_files, certificates_for_each_address)
{
    static const char refusal[] = "-tls-ca FILE is missing";
    char port[64] = "tcp://127.0.0.1:0";
    char other[72];
    char both[96];
    char *ca_file = realpath(bed_cert("ca.pem"), NULL);
    int held = port_hold(port, sizeof port);

    cr_assert_geq(held, 0);
    (void)snprintf(other, sizeof other, "tls+%s", port);
    (void)snprintf(both, sizeof both, "ipc://other,%s", other);
    EXPECT_START(0600, NULL, PRIMARY, "--replica", other, TOKEN,
                 "--peer-tls-ca", ca_file);
    EXPECT_START(0600, NULL, REPLICA, "--of", both, TOKEN, "--peer-tls-ca",
                 ca_file);
    EXPECT_START(0600, "missing.pem", PRIMARY, "--replica", other, TOKEN,
                 "--peer-tls-ca=missing.pem");
    EXPECT_START(0600, "missing.pem", REPLICA, "--of", other, TOKEN,
                 "--peer-tls-ca=missing.pem");
    EXPECT_START(0600, refusal, PRIMARY, "--replica=ipc://other", "--replica",
                 other, TOKEN);
    EXPECT_START(0600, refusal, REPLICA, "--of", both, TOKEN);
    EXPECT_START(0600, refusal, PRIMARY, "--replica", other,
                 "--replica=ipc://other", TOKEN);
    (void)snprintf(both, sizeof both, "%s,ipc://other", other);
    EXPECT_START(0600, refusal, REPLICA, "--of", both, TOKEN);
    port_release(held);
    free(ca_file);
}

Test(peer_files, a_list_with_an_empty_address)
{
    EXPECT_START(0600, NULL, REPLICA, "--of=ipc://other,", TOKEN);
    EXPECT_START(0600, NULL, REPLICA, "--of=ipc://other,,ipc://third", TOKEN);
}

Test(peer_files, fail_the_check_before_a_reload_too)
{
    EXPECT_START(S_IFIFO, "is read for each connection", REPLICA,
                 "--of=ipc://other", TOKEN, "--check-files");
    EXPECT_START(0644, "KVD_STRICT=false permits it", REPLICA,
                 "--of=ipc://other", TOKEN, "--check-files");
}
