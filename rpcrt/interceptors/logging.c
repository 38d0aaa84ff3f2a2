/*
 * The interceptors of rpcrt/logging.h: one line for each call.
 */
#include <rpcrt/logging.h>

#include "core/observer.h"
#include "text/logfmt.h"
#include <inttypes.h>
#include <string.h>

#define LINE_SIZE 1024u
/* The size of a logfmt line. It leaves space within 2 KiB for a program's
 * prefix, such as the time and the level. */
#define LOGFMT_SIZE 1920u

enum rpcrt_log_level
rpcrt_code_level(enum rpcrt_code code)
{
    switch (code) {
    case RPCRT_UNKNOWN:
    case RPCRT_INTERNAL:
    case RPCRT_DATA_LOSS:
        return RPCRT_LOG_ERROR;
    case RPCRT_RESOURCE_EXHAUSTED:
    case RPCRT_UNAVAILABLE:
    case RPCRT_UNAUTHENTICATED:
    case RPCRT_PERMISSION_DENIED:
        return RPCRT_LOG_WARNING;
    default:
        return RPCRT_LOG_INFO;
    }
}

static enum rpcrt_log_level
served_level(const struct rpcrt__outcome *outcome)
{
    return rpcrt__ended_by_shutdown(outcome->record.code, outcome->cause)
               ? RPCRT_LOG_INFO
               : rpcrt_code_level(outcome->record.code);
}

/* Return the outcome for a record from a program that wraps a logger. A refusal's
 * message is the library's own, and may end with a count of the lines left out. */
static struct rpcrt__outcome
outcome_of(struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    bool is_shutdown =
        ctx != NULL ? rpcrt__ctx_met_shutdown(ctx)
                    : record->message != NULL &&
                          strncmp(record->message, RPCRT__SAYS_SHUTTING_DOWN,
                                  strlen(RPCRT__SAYS_SHUTTING_DOWN)) == 0;

    return (struct rpcrt__outcome){.record = *record,
                                   .cause = is_shutdown ? RPCRT__CAUSE_SHUTDOWN
                                                        : RPCRT__CAUSE_OTHER,
                                   .ctx = ctx};
}

/* Return true if the logger's level excludes `level`. The load is atomic,
 * because a program may change the level while it serves. */
static bool
is_filtered(const struct rpcrt_logger *logger, enum rpcrt_log_level level)
{
    return level > __atomic_load_n(&logger->level, __ATOMIC_RELAXED);
}

static void
line_add_trace(struct rpcrt__logfmt *line, const struct rpcrt_trace *trace)
{
    char text[RPCRT_TRACEPARENT_SIZE];

    rpcrt_trace_format(trace, text);
    rpcrt__logfmt_add(line, " trace=%s", text);
}

static void
line_end(struct rpcrt__logfmt *line, const struct rpcrt_logger *logger,
         enum rpcrt_log_level level, enum rpcrt_code code, const char *message)
{
    if (code != RPCRT_OK) {
        rpcrt__logfmt_add_text(line, "msg", message);
    }
    logger->fn(logger->arg, level, line->text);
}

/* Add the caller's name if the program has set it with rpcrt_ctx_set_caller().
 * `ctx` is NULL for a refusal, or if a program logs a record without a call. */
static void
line_add_caller(struct rpcrt__logfmt *line, const struct rpcrt_ctx *ctx)
{
    const char *caller = ctx == NULL ? NULL : rpcrt_ctx_caller(ctx, NULL);

    if (caller != NULL && caller != rpcrt_ctx_peer_name(ctx)) {
        rpcrt__logfmt_add_text(line, "caller", caller);
    }
}

/* Return the call's id, generating it if the record has none. */
static const char *
call_id_of(struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    return record->call_id[0] != '\0' ? record->call_id
                                      : rpcrt_ctx_call_id(ctx);
}

static void
log_served(void *arg, const struct rpcrt__outcome *outcome)
{
    const struct rpcrt_call_record *record = &outcome->record;
    struct rpcrt_ctx *ctx = outcome->ctx;
    const struct rpcrt_logger *logger = arg;
    char text[LINE_SIZE];
    struct rpcrt__logfmt line = {.text = text, .size = sizeof text};
    struct rpcrt_trace trace;

    if (is_filtered(logger, served_level(outcome))) {
        return;
    }
    rpcrt__logfmt_add(
        &line,
        "served %s code=%s us=%" PRIu64 " in=%zu out=%zu peer=%s call_id=%s",
        record->method, rpcrt_code_name(record->code), record->duration_us,
        record->request_size, record->reply_size, record->peer,
        call_id_of(ctx, record));
    line_add_caller(&line, ctx);
    if (ctx != NULL && rpcrt_ctx_trace(ctx, &trace)) {
        line_add_trace(&line, &trace);
    }
    line_end(&line, logger, served_level(outcome), record->code,
             record->message);
}

static void
end_served(void *arg, struct rpcrt_ctx *ctx,
           const struct rpcrt_call_record *record)
{
    const struct rpcrt__outcome outcome = outcome_of(ctx, record);

    log_served(arg, &outcome);
}

static void
end_called(void *arg, struct rpcrt_call *call, const char *method)
{
    const struct rpcrt_logger *logger = arg;
    enum rpcrt_code code = rpcrt_call_code(call);
    const char *message = rpcrt_call_message(call);
    char text[LINE_SIZE];
    struct rpcrt__logfmt line = {.text = text, .size = sizeof text};

    if (is_filtered(logger, rpcrt_code_level(code))) {
        return;
    }
    rpcrt__logfmt_add(&line, "called %s code=%s us=%" PRIu64 " peer=%s", method,
                      rpcrt_code_name(code), rpcrt_call_duration_us(call),
                      rpcrt_call_peer(call));
    /* A successful call's message may carry a warning. Without one, it is the code's
     * own string. */
    if (code == RPCRT_OK && message[0] != '\0' &&
        message != rpcrt_code_text(code)) {
        rpcrt__logfmt_add_text(&line, "msg", message);
    }
    line_end(&line, logger, rpcrt_code_level(code), code, message);
}

struct rpcrt_server_interceptor
rpcrt_logger_server(struct rpcrt_logger *logger)
{
    static const struct rpcrt__observer plain = {
        .end = end_served, .logs = true, .log = log_served};

    return rpcrt__observer_interceptor(&plain, logger);
}

/* -- logfmt ---------------------------------------------------------------- */

static void
log_in_logfmt(void *arg, const struct rpcrt__outcome *outcome)
{
    const struct rpcrt_call_record *record = &outcome->record;
    struct rpcrt_ctx *ctx = outcome->ctx;
    const struct rpcrt_logger *logger = arg;
    char text[LOGFMT_SIZE];
    struct rpcrt__logfmt line = {.text = text, .size = sizeof text};

    if (is_filtered(logger, served_level(outcome))) {
        return;
    }
    rpcrt__logfmt_add_text(&line, "call_id", call_id_of(ctx, record));
    rpcrt__logfmt_add_text(&line, "method", record->method);
    rpcrt__logfmt_add_text(&line, "peer", record->peer);
    rpcrt__logfmt_add(&line, " code=%s us=%" PRIu64 " in=%zu out=%zu",
                      rpcrt_code_name(record->code), record->duration_us,
                      record->request_size, record->reply_size);
    line_add_caller(&line, ctx);
    line_end(&line, logger, served_level(outcome), record->code,
             record->message);
}

static void
end_in_logfmt(void *arg, struct rpcrt_ctx *ctx,
              const struct rpcrt_call_record *record)
{
    const struct rpcrt__outcome outcome = outcome_of(ctx, record);

    log_in_logfmt(arg, &outcome);
}

static void
log_failed(void *arg, const struct rpcrt__outcome *outcome)
{
    if (outcome->record.code != RPCRT_OK) {
        log_in_logfmt(arg, outcome);
    }
}

static void
end_failed(void *arg, struct rpcrt_ctx *ctx,
           const struct rpcrt_call_record *record)
{
    if (record->code != RPCRT_OK) {
        end_in_logfmt(arg, ctx, record);
    }
}

struct rpcrt_server_interceptor
rpcrt_logger_server_logfmt(struct rpcrt_logger *logger, bool failures_only)
{
    static const struct rpcrt__observer all = {
        .end = end_in_logfmt, .logs = true, .log = log_in_logfmt};
    static const struct rpcrt__observer failed = {
        .end = end_failed, .logs = true, .log = log_failed};

    return rpcrt__observer_interceptor(failures_only ? &failed : &all, logger);
}

/* -- clients --------------------------------------------------------------- */

struct rpcrt_client_interceptor
rpcrt_logger_client(struct rpcrt_logger *logger)
{
    return (struct rpcrt_client_interceptor){.end = end_called, .arg = logger};
}

/* -- spans ----------------------------------------------------------------- */

void
rpcrt_logger_span(void *logger, const struct rpcrt_span *span)
{
    static const uint8_t none[sizeof span->trace.parent_id];
    const struct rpcrt_logger *to = logger;
    const uint8_t *parent = span->trace.parent_id;
    char text[LINE_SIZE];
    struct rpcrt__logfmt line = {.text = text, .size = sizeof text};

    if (is_filtered(to, RPCRT_LOG_INFO)) {
        return;
    }
    rpcrt__logfmt_add_text(&line, "span", span->method);
    rpcrt__logfmt_add(&line, " side=%s", span->server ? "server" : "client");
    line_add_trace(&line, &span->trace);
    if (memcmp(parent, none, sizeof none) != 0) {
        rpcrt__logfmt_add(&line, " parent=");
        for (size_t i = 0; i < sizeof none; i++) {
            rpcrt__logfmt_add(&line, "%02x", parent[i]);
        }
    }
    rpcrt__logfmt_add(&line, " start_us=%" PRId64 " us=%" PRIu64 " code=%s",
                      span->start_us, span->duration_us,
                      rpcrt_code_name(span->code));
    if (span->code != RPCRT_OK) {
        rpcrt__logfmt_add_text(&line, "msg", span->message);
    }
    to->fn(to->arg, RPCRT_LOG_INFO, line.text);
}
