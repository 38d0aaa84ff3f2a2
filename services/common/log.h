/*
 * The log of a daemon: one line an event on a file descriptor, in logfmt:
 *
 *   time=2026-01-31T12:00:00.123Z level=info program=kvd msg="listening"
 *
 * Text from outside is quoted and escaped, so no line can be forged. A
 * line that can't be written at once is left out; the next one that can be
 * says how many were.
 */
#ifndef SERVICES_COMMON_LOG_H
#define SERVICES_COMMON_LOG_H

#include <rpcrt/logging.h>
#include <stdatomic.h>

#define COMMON_LOG_LINE_SIZE 2048u

struct common_log {
    const char *program;
    int fd;
    _Atomic(enum rpcrt_log_level) level; /* less important lines are left
                                            out: see common_log_set_level() */
    bool journal; /* lines begin with their priority for it: "<3>" */
    struct rpcrt_logger calls; /* of common_log_calls(), and what writes them */
    bool failures_only;
    void (*call_end)(void *arg, struct rpcrt_ctx *ctx,
                     const struct rpcrt_call_record *record);
};

/* At any time. Lines that are left out cost next to nothing from then on. */
void common_log_set_level(struct common_log *log, enum rpcrt_log_level level);

/* Log a text; a NULL log is silent. Any thread. */
void common_log_text(const struct common_log *log, enum rpcrt_log_level level,
                     const char *text);
void common_log_format(const struct common_log *log, enum rpcrt_log_level level,
                       const char *format, ...) RPCRT_PRINTF(3, 4);

/* For struct rpcrt_server_options; arg is the log. */
void common_log_line(void *arg, enum rpcrt_log_level level, const char *line);

/* The same for lines that have keys of their own. */
void common_log_fields(void *arg, enum rpcrt_log_level level,
                       const char *fields);

/* For struct rpcrt_tracer. */
void common_log_span(void *arg, const struct rpcrt_span *span);

/* Log the calls of a server, with the address of a client that a trusted proxy tells, before it gets other interceptors: so also those
 * that these refuse. The log stays where it is. Returns what
 * rpcrt_server_add_interceptor() returns. */
RPCRT_MUST_CHECK enum rpcrt_code common_log_calls(struct common_log *log,
                                                  struct rpcrt_server *server,
                                                  bool failures_only);

/* "error", "warning", "info" or "debug"; false for other names. */
bool common_log_level_find(const char *name, enum rpcrt_log_level *ret_level);
const char *common_log_level_name(enum rpcrt_log_level level);

#endif
