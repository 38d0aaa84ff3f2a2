/*
 * A daemon's log: one line per event, in logfmt, written to a file descriptor:
 *
 *    time=2026-01-31T12:00:00.123Z level=info program=kvd msg="listening"
 *
 * Untrusted text is quoted and escaped, so lines can't be forged. Unlike
 * rpcrt_log_stderr(), this never waits: a line that can't be written at once is
 * dropped, and the number of dropped lines is logged when writing succeeds again.
 */
#ifndef SERVICES_COMMON_LOG_H
#define SERVICES_COMMON_LOG_H

#include <rpcrt/logging.h>
#include <stdatomic.h>

#define COMMON_LOG_LINE_SIZE 2048u

struct common_log {
    const char *program;
    int fd;
    /* Less severe lines are dropped. Change this with
     * common_log_set_level(). */
    _Atomic(enum rpcrt_log_level) level;
    bool journal; /* prefix lines with a syslog priority, such as "<3>" */
    struct rpcrt_logger calls; /* The logger for calls. common_log_calls() sets
                                  this and the following fields. */
    bool failures_only;
    void (*call_end)(void *arg, struct rpcrt_ctx *ctx,
                     const struct rpcrt_call_record *record);
};

/* Change the log level, at any time. Lines below the level then cost almost
 * nothing. */
void common_log_set_level(struct common_log *log, enum rpcrt_log_level level);

/* Log a message. Does nothing if `log` is NULL. Any thread may call this. */
void common_log_text(const struct common_log *log, enum rpcrt_log_level level,
                     const char *text);
void common_log_format(const struct common_log *log, enum rpcrt_log_level level,
                       const char *format, ...) RPCRT_PRINTF(3, 4);

/* Log a message. This is the `log` callback for struct rpcrt_server_options;
 * `arg` is the struct common_log. */
void common_log_line(void *arg, enum rpcrt_log_level level, const char *line);

/* Log `fields`, which are already in logfmt. `arg` is the struct common_log. */
void common_log_fields(void *arg, enum rpcrt_log_level level,
                       const char *fields);

/* Log a span. This is the callback for struct rpcrt_tracer; `arg` is the struct
 * common_log. */
void common_log_span(void *arg, const struct rpcrt_span *span);

/* Add an interceptor that logs the server's calls, including the client address
 * that a trusted proxy reports. Add it before other interceptors, so that calls
 * which they reject are logged too. `log` must not move afterwards. Returns the
 * result of rpcrt_server_add_interceptor(). */
enum rpcrt_code common_log_calls(struct common_log *log,
                                 struct rpcrt_server *server,
                                 bool failures_only);

/* Look up the level named "error", "warning", "info" or "debug". Returns false
 * for any other name. */
bool common_log_level_find(const char *name, enum rpcrt_log_level *ret_level);

#endif
