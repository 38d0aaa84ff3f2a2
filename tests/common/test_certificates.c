/*
 * Warnings before a certificate ends: when they begin, and that they do not fill the
 * log.
 */
#include "common/certificates.h"

#include "support/daemon.h"
#include "support/probe.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_S INT64_C(86400)

Test(certificates, are_due_when_a_third_of_their_life_is_left_or_two_weeks)
{
    cr_expect_eq(common_certificate_due(0, 365 * DAY_S), 351 * DAY_S);
    cr_expect_eq(common_certificate_due(0, 42 * DAY_S), 28 * DAY_S);
    cr_expect_eq(common_certificate_due(0, 3 * DAY_S), 2 * DAY_S);
}

static void
keep(void *arg, const struct common_certificate *one)
{
    struct common_certificate *kept = arg;

    if (!one->authority) {
        *kept = *one;
    }
}

/* How many lines of the log begin a warning, or tell of an end. */
static size_t
count(FILE *file, const char *word)
{
    static char text[16384];
    ssize_t n = pread(fileno(file), text, sizeof(text) - 1, 0);
    const char *at = text;
    size_t found = 0;

    text[n > 0 ? n : 0] = '\0';
    while ((at = strstr(at, word)) != NULL) {
        at++;
        found++;
    }
    return found;
}

Test(certificates, are_told_of_once_a_day_until_they_are_renewed)
{
    const struct rpcrt_tls tls = {.cert_file = bed_cert("server.pem")};
    struct common_certificate one = {.ends_s = 0};
    FILE *file = tmpfile();
    const struct common_log log = {
        .program = "prog", .fd = fileno(file), .level = RPCRT_LOG_INFO};
    int64_t now_s;

    common_certificates_track(&tls);
    common_certificates_track(&tls);
    common_certificates_each(keep, &one);
    cr_assert_str_eq(one.file, tls.cert_file);
    cr_expect_eq(common_certificates_first_due(one.due_s - 1), 0);
    cr_expect_eq(common_certificates_first_due(one.due_s), one.ends_s);
    common_certificates_log_due(&log, one.due_s - 1);
    cr_expect_eq(count(file, "the certificate in"), 0);
    for (now_s = one.due_s; now_s < one.due_s + 2 * DAY_S; now_s += 600) {
        common_certificates_log_due(&log, now_s);
    }
    cr_expect_eq(count(file, "level=warning"), 2);
    cr_expect_eq(count(file, "server.pem ends on 20"), 2);
    common_certificates_log_due(&log, one.ends_s);
    cr_expect_eq(count(file, "level=error"), 1);
    cr_expect_eq(count(file, "server.pem has ended on 20"), 1);
    common_certificates_reload(); /* with the same file: it is told anew */
    common_certificates_log_due(&log, one.ends_s);
    cr_expect_eq(count(file, "server.pem has ended on 20"), 2);
    (void)fclose(file);
}

static void *
track(void *file)
{
    common_certificates_track(&(struct rpcrt_tls){.cert_file = file});
    return NULL;
}

/* A pipe without data stands in for a disk that hangs. */
Test(certificates, are_reported_while_a_file_is_read, .timeout = 20)
{
    char path[128];
    pthread_t thread;
    int fd;

    DAEMON_FOLDER(folder);
    (void)snprintf(path, sizeof(path), "%s/server.pem", folder);
    cr_assert_eq(mkfifo(path, 0600), 0);
    cr_assert_eq(pthread_create(&thread, NULL, track, path), 0);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    cr_assert_geq(fd, 0);
    cr_expect_eq(common_certificates_first_due(0), 0);
    (void)close(fd);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}
