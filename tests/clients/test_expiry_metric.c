/*
 * A daemon's metric of its certificate's expiry follows a renewal, without a signal.
 */
#include "support/daemon.h"
#include "support/probe.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Point `link` to a file of certs.sh. */
static void
point(const char *link, const char *name)
{
    char *target = realpath(bed_cert(name), NULL);

    (void)unlink(link);
    cr_assert(target != NULL && symlink(target, link) == 0);
    free(target);
}

static bool
has_expired(const char *socket_file)
{
    static char page[1 << 17];
    const char *at;

    daemon_metrics(socket_file, page, sizeof page);
    at = strstr(page, "\nrpcrt_certificate_expiry_timestamp_seconds{");
    cr_assert_not_null(at);
    return strtod(strchr(at, '}') + 1, NULL) < (double)time(NULL);
}

Test(expiry_metric, follows_a_renewal, .timeout = 120)
{
    char cert[96], key[96], admin[96];
    const char *const arguments[] = {"--no-auth",
                                     "--engine=memory",
                                     "--listen=tls+tcp://127.0.0.1:0",
                                     "--tls-cert",
                                     cert,
                                     "--tls-key",
                                     key,
                                     "--admin-listen",
                                     admin,
                                     NULL};
    const char *socket_file = admin + strlen("unix:");
    struct daemon kvd;

    DAEMON_FOLDER(folder);
    (void)snprintf(cert, sizeof cert, "%s/cert", folder);
    (void)snprintf(key, sizeof key, "%s/key", folder);
    (void)snprintf(admin, sizeof admin, "unix:%s/admin", folder);
    point(cert, "test/expired-server.pem");
    point(key, "test/expired-server.key");
    cr_assert(daemon_start(&kvd, "KVD", arguments, NULL));
    cr_expect(has_expired(socket_file));
    point(key, "server.key");
    point(cert, "server.pem");
    while (has_expired(socket_file)) {
        bed_sleep_ms(200);
    }
    cr_expect_eq(daemon_end(&kvd, SIGTERM), 0);
}
