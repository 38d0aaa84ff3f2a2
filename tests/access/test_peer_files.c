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

/* `role` has four arguments, the last of which may be NULL. */
static bool
starts(const char *const role[], mode_t token_mode, const char *ca_file)
{
    const char *const arguments[] = {"--no-auth",
                                     "--data=store",
                                     "--listen=ipc://own.socket",
                                     "--peer-token-file=token",
                                     "--peer-tls-ca",
                                     ca_file,
                                     role[0],
                                     role[1],
                                     role[2],
                                     role[3],
                                     NULL};
    struct daemon daemon;
    char token[96];

    DAEMON_FOLDER(folder);
    (void)snprintf(token, sizeof token, "%s/token", folder);
    daemon_file_write(token, "secret\n");
    cr_assert_eq(chmod(token, token_mode), 0);
    if (!daemon_start(&daemon, "KVD", arguments,
                      &(struct daemon_options){.folder = folder})) {
        return false;
    }
    cr_expect_eq(daemon_end(&daemon, SIGTERM), 0);
    return true;
}

Test(peer_files, are_checked_before_a_primary_or_replica_starts, .timeout = 120)
{
    char port[64] = "tcp://127.0.0.1:0";
    char other[72];
    const char *const roles[][4] = {
        {"--role=primary", "--ack=async", "--replica", other},
        {"--role=replica", "--of", other}};
    char *ca_file = realpath(bed_cert("ca.pem"), NULL);
    int held = port_hold(port, sizeof port);

    cr_assert_geq(held, 0);
    (void)snprintf(other, sizeof other, "tls+%s", port);
    for (size_t i = 0; i < 2; i++) {
        const char *const *role = roles[i];

        cr_expect(starts(role, 0600, ca_file), "%s", role[0]);
        cr_expect_not(starts(role, 0644, ca_file), "%s", role[0]);
        cr_expect_not(starts(role, 0600, "missing.pem"), "%s", role[0]);
    }
    port_release(held);
    free(ca_file);
}
