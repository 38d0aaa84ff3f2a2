/*
 * rpcrt_log_stderr(). Stderr is a socket that keeps the bounds of each write().
 */
#define _GNU_SOURCE /* for strptime() */
#include "support/probe.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

TestSuite(log_stderr, .timeout = 60);

#define TIME_SIZE (sizeof "time=2026-01-31T12:00:00.123Z " - 1)

static int reader;
static char written[8192];

static void
capture(void)
{
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    cr_assert_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    (void)close(ends[1]);
    reader = ends[0];
}

/* Return the next write, without its time. */
static const char *
next_write(void)
{
    const ssize_t n = read(reader, written, sizeof written - 1);

    cr_assert_gt(n, (ssize_t)TIME_SIZE);
    written[n] = '\0';
    return written + TIME_SIZE;
}

static void
expect_line(enum rpcrt_log_level level, const char *line, const char *expected)
{
    rpcrt_log_stderr(NULL, level, line);
    const char *found = next_write();

    cr_expect_str_eq(found, expected);
}

static time_t
now_s(void)
{
    struct timespec now;

    cr_assert_eq(clock_gettime(CLOCK_REALTIME, &now), 0);
    return now.tv_sec;
}

Test(log_stderr, begins_with_the_time_in_utc, .init = capture)
{
    const time_t before = now_s();
    struct tm utc = {};

    cr_assert_eq(setenv("TZ", "EAST-9", 1), 0);
    tzset();
    expect_line(RPCRT_LOG_INFO, "up", "level=info up\n");
    const char *rest = strptime(written, "time=%Y-%m-%dT%H:%M:%S.", &utc);

    cr_assert_not_null(rest, "%s", written);
    cr_expect(strspn(rest, "0123456789") == 3 && rest[3] == 'Z', "%s", rest);
    cr_expect(before <= timegm(&utc) && timegm(&utc) <= now_s(), "%s", written);
}

Test(log_stderr, names_each_level, .init = capture)
{
    expect_line(RPCRT_LOG_ERROR, "a", "level=error a\n");
    expect_line(RPCRT_LOG_WARNING, "b", "level=warning b\n");
    expect_line(RPCRT_LOG_DEBUG, "", "level=debug \n");
}

/* A logger has already escaped its quotes, and must not be escaped twice. */
Test(log_stderr, escapes_only_control_characters, .init = capture)
{
    expect_line(RPCRT_LOG_INFO, "a\nb\x1b[2J\xe2\x80\xa8",
                "level=info a\\u000ab\\u001b[2J\\u2028\n");
    expect_line(RPCRT_LOG_INFO, "100%s msg=\"\\\"Zoë\\\"\"",
                "level=info 100%s msg=\"\\\"Zoë\\\"\"\n");
}

Test(log_stderr, cuts_a_long_line_between_characters, .init = capture)
{
    static const char *const pieces[] = {"🐕", "\n", "\x80"};
    static const char *const ends[] = {"🐕\n", "\\u000a\n", "\x80\n"};

    for (size_t i = 0; i < 3; i++) {
        for (size_t shift = 0; shift < 6; shift++) {
            char line[6000] = "";
            char *at = (char *)memset(line, 'x', shift) + shift;

            while (at < line + 5000) {
                at = stpcpy(at, pieces[i]);
            }
            rpcrt_log_stderr(NULL, RPCRT_LOG_INFO, line);
            (void)next_write();
            const size_t size = strlen(written);

            cr_expect(size > 4000 && size <= 4096, "%zu", size);
            cr_expect_str_eq(written + size - strlen(ends[i]), ends[i]);
        }
    }
}

static void *
log_many(void *)
{
    for (int i = 0; i < 200; i++) {
        rpcrt_log_stderr(NULL, RPCRT_LOG_INFO, "whole");
    }
    return NULL;
}

Test(log_stderr, keeps_the_lines_of_threads_apart, .init = capture)
{
    pthread_t threads[4];
    int n_whole = 0;

    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&threads[i], NULL, log_many, NULL), 0);
    }
    for (int i = 0; i < 4 * 200; i++) {
        n_whole += strcmp(next_write(), "level=info whole\n") == 0;
    }
    cr_assert_eq(n_whole, 4 * 200);
    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_join(threads[i], NULL), 0);
    }
}

Test(log_stderr, survives_a_reader_that_has_gone)
{
    int ends[2];
    sigset_t blocked;

    cr_assert_eq(pipe(ends), 0);
    cr_assert_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    (void)close(ends[0]);
    (void)signal(SIGPIPE, SIG_DFL);
    errno = EDOM;
    rpcrt_log_stderr(NULL, RPCRT_LOG_ERROR, "lost");
    const int errno_after = errno;

    cr_expect_eq(errno_after, EDOM);
    cr_assert_eq(pthread_sigmask(SIG_BLOCK, NULL, &blocked), 0);
    cr_expect_eq(sigismember(&blocked, SIGPIPE), 0);
}
