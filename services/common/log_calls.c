/*
 * Log lines for the calls that a daemon serves, and for their spans.
 */
#include "common/log.h"

#include "common/client_address.h"
#include "common/log_failures.h"

#include <stdio.h>

/* The result of common_client_forwarded() for the call that this thread is
 * logging; "" if there is no address to log. */
static _Thread_local char client[COMMON_CLIENT_SIZE];

static void
call_line(void *arg, enum rpcrt_log_level level, const char *fields)
{
    const struct common_log *log = arg;
    char line[COMMON_LOG_LINE_SIZE];

    if (client[0] != '\0') {
        (void)snprintf(line, sizeof(line), "client=%s %s", client, fields);
        fields = line;
    }
    if (log->failures_only) {
        common_failures_log(arg, level, fields);
    } else {
        common_log_fields(arg, level, fields);
    }
}

static void
call_end(void *arg, struct rpcrt_ctx *ctx,
         const struct rpcrt_call_record *record)
{
    struct common_log *log = arg;

    if (!log->failures_only || record->code != RPCRT_OK) {
        client[0] = '\0';
        if (ctx != NULL) {
            common_client_forwarded(ctx, client);
        }
        log->call_end(&log->calls, ctx, record);
    }
}

static struct rpcrt_logger
logger_of(struct common_log *log)
{
    return (struct rpcrt_logger){
        .fn = common_log_fields, .arg = log, .level = log->level};
}

void
common_log_span(void *arg, const struct rpcrt_span *span)
{
    struct rpcrt_logger logger = logger_of(arg);

    rpcrt_logger_span(&logger, span);
}

enum rpcrt_code
common_log_calls(struct common_log *log, struct rpcrt_server *server,
                 bool failures_only)
{
    struct rpcrt_server_interceptor logger;

    log->calls = logger_of(log);
    log->calls.fn = call_line;
    log->failures_only = failures_only;
    logger = rpcrt_logger_server_logfmt(&log->calls, failures_only);
    log->call_end = logger.end;
    return rpcrt_server_add_logger(server, call_end, log);
}
