/*
 * Each line is written with a single write(), so that the lines of several
 * programs don't interleave.
 */
#include "common/log.h"

#include "text/log_head.h"

#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct line {
    char bytes[COMMON_LOG_LINE_SIZE];
    struct rpcrt__logfmt logfmt; /* Writes to `bytes`, leaving the last byte for
                                    the newline. */
};

/* Guards `n_lost`, the number of dropped lines not yet reported, and `torn`. It
 * also serialises writes, because a successful poll() covers only one line. */
static pthread_mutex_t writing = PTHREAD_MUTEX_INITIALIZER;
static unsigned long long n_lost;
static bool torn; /* the last line was only partly written */

bool
common_log_level_find(const char *name, enum rpcrt_log_level *ret_level)
{
    for (unsigned level = RPCRT_LOG_ERROR; level <= RPCRT_LOG_DEBUG; level++) {
        if (strcmp(name, rpcrt__log_level_name(level)) == 0) {
            *ret_level = (enum rpcrt_log_level)level;
            return true;
        }
    }
    return false;
}

static void
line_begin(struct line *line, const struct common_log *log,
           enum rpcrt_log_level level)
{
    line->logfmt = (struct rpcrt__logfmt){.text = line->bytes,
                                          .size = sizeof(line->bytes) - 1};
    if (log->journal) {
        /* syslog(3) priority of each level */
        static const char priorities[] = "3467";

        rpcrt__logfmt_add(&line->logfmt, "<%c>", priorities[level]);
    }
    rpcrt__log_head_add(&line->logfmt, level);
    rpcrt__logfmt_add(&line->logfmt, " program=%s", log->program);
}

/* Write a line if that won't block, because a service must never wait for the
 * reader of its log. Returns true if the whole line was written. */
static bool
line_write(const struct line *line, const struct common_log *log)
{
    struct pollfd writable = {.fd = log->fd, .events = POLLOUT};
    ssize_t n;

    if (poll(&writable, 1, 0) != 1 || (writable.revents & POLLOUT) == 0) {
        return false;
    }
    if (torn && write(log->fd, "\n", 1) != 1) {
        return false;
    }
    n = write(log->fd, line->bytes, line->logfmt.length);
    torn = n > 0 && (size_t)n < line->logfmt.length;
    return n == (ssize_t)line->logfmt.length;
}

/* Try to log how many lines were dropped, and reset the count on success. */
static void
report_lost(const struct common_log *log)
{
    struct line line;

    line_begin(&line, log, RPCRT_LOG_WARNING);
    rpcrt__logfmt_add(
        &line.logfmt,
        " msg=\"%llu lines are missing here: the log could not be "
        "written\"\n",
        n_lost);
    if (line_write(&line, log)) {
        n_lost = 0;
    }
}

static void
line_end(struct line *line, const struct common_log *log)
{
    line->bytes[line->logfmt.length++] = '\n';
    (void)pthread_mutex_lock(&writing);
    if (n_lost > 0) {
        report_lost(log);
    }
    if (n_lost > 0 || !line_write(line, log)) {
        n_lost++;
    }
    (void)pthread_mutex_unlock(&writing);
}

void
common_log_text(const struct common_log *log, enum rpcrt_log_level level,
                const char *text)
{
    struct line line;

    if (log == NULL || level > log->level) {
        return;
    }
    line_begin(&line, log, level);
    rpcrt__logfmt_add_text(&line.logfmt, "msg", text);
    line_end(&line, log);
}

void
common_log_format(const struct common_log *log, enum rpcrt_log_level level,
                  const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    common_log_text(log, level, text);
}

void
common_log_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    common_log_text(arg, level, line);
}

void
common_log_fields(void *arg, enum rpcrt_log_level level, const char *fields)
{
    const struct common_log *log = arg;
    struct line line;

    if (level > log->level) {
        return;
    }
    line_begin(&line, log, level);
    rpcrt__logfmt_add(&line.logfmt, " %s", fields);
    line_end(&line, log);
}

void
common_log_set_level(struct common_log *log, enum rpcrt_log_level level)
{
    log->level = level;
    __atomic_store_n(&log->calls.level, level, __ATOMIC_RELAXED);
}
