/*
 * Warnings before a certificate ends: when they begin, and that they do not fill the
 * log.
 */
#include "common/certificates.h"

#include "support/daemon.h"
#include "support/probe.h"

#include <criterion/criterion.h>
#include <rpcrt/alloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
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
report_and_alloc(void *n_reports, size_t size)
{
    *(unsigned *)n_reports += common_certificates_first_due(0) == 0;
    return malloc(size);
}

static void
free_block(void *arg, void *block)
{
    (void)arg;
    free(block);
}

/* The allocation for the file's text stands in for a disk that hangs. */
Test(certificates, are_reported_while_a_file_is_read, .timeout = 20)
{
    const struct rpcrt_tls tls = {.cert_file = bed_cert("server.pem")};
    unsigned n_reports = 0;

    rpcrt_set_allocator(
        &(struct rpcrt_allocator){report_and_alloc, free_block, &n_reports});
    common_certificates_track(&tls);
    rpcrt_set_allocator(NULL);
    cr_expect_gt(n_reports, 0);
}

static bool
answer(void *is_usable)
{
    return *(const bool *)is_usable;
}

/* Point `link` to a test certificate, and return the expiry that is reported then. */
static int64_t
renew(const char *link, const char *name, bool is_usable)
{
    struct common_certificate one = {.ends_s = 0};
    char *target = realpath(bed_cert(name), NULL);

    (void)unlink(link);
    cr_assert_eq(symlink(target, link), 0);
    free(target);
    common_certificates_track(&(struct rpcrt_tls){.cert_file = link});
    common_certificates_follow(answer, &is_usable, time(NULL) + 60);
    common_certificates_each(keep, &one);
    return one.ends_s;
}

Test(certificates, follow_a_renewal_only_if_it_can_be_used)
{
    char link[128];
    int64_t old_s;

    DAEMON_FOLDER(folder);
    (void)snprintf(link, sizeof(link), "%s/server.pem", folder);
    old_s = renew(link, "test/expired-server.pem", true);
    cr_assert_lt(old_s, time(NULL));
    cr_expect_eq(renew(link, "server.pem", false), old_s);
    cr_expect_eq(renew(link, "test/future-server.pem", true), old_s);
    cr_expect_gt(renew(link, "server.pem", true), time(NULL));
}
