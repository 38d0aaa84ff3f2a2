#include "common/log_slow.h"

#include <stdio.h>
#include <string.h>

#define LINE_SIZE 1920u

static void
line_write(void *log, enum rpcrt_log_level level, const char *fields)
{
    char line[LINE_SIZE];

    (void)level;
    (void)snprintf(line, sizeof(line), "%s msg=\"slow\"", fields);
    common_log_fields(log, RPCRT_LOG_WARNING, line);
}

static void
end(void *arg, struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    const struct common_slow *slow = arg;

    if (record->code == RPCRT_OK && record->duration_us / 1000 >= slow->ms &&
        strcmp(rpcrt_ctx_kind(ctx), "unary") == 0) {
        slow->line.end(slow->line.arg, ctx, record);
    }
}

enum rpcrt_code
common_slow_log(struct common_slow *slow, struct common_log *log,
                struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor interceptor = {.end = end,
                                                         .arg = slow};

    if (slow->ms == 0) {
        return RPCRT_OK;
    }
    slow->logger = (struct rpcrt_logger){
        .fn = line_write, .arg = log, .level = RPCRT_LOG_DEBUG};
    slow->line = rpcrt_logger_server_logfmt(&slow->logger, false);
    return rpcrt_server_add_interceptor(server, &interceptor);
}
