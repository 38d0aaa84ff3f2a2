/*
 * Decides the outcome of each call, and reports it to the observers: see chain.h.
 */
#include "server/sessions/session.h"

#include "core/test_hook.h"
#include "core/alloc.h"
#include "server/calls/stream.h"
#include "text/logfmt.h"

#include <stdio.h>
#include <string.h>

/* A reply up to this size counts as delivered when it is ready, like a write that
 * fits into a socket's buffer. Its report then precedes the client's next step. */
#define QUICK_SIZE_MAX (64u << 10)
/* It must also be a small part of session_bytes_max, to be sure of room there. */
#define QUICK_SHARE 128u
/* The most log lines a second about refusals with one status code. */
#define LINES_MAX 10u
/* The most refusals that wait for their log line or span. */
#define REFUSALS_MAX 1024u

/* A report that waits for the ender. */
struct late_report {
    struct rpcrt__task task;
    struct rpcrt__report report;
    /* Only a refusal uses the rest. */
    struct rpcrt_trace client_trace;
    char call_id[RPCRT__CALL_ID_SIZE];
    char peer[RPCRT_ADDRESS_SIZE];
};

/* -- records --------------------------------------------------------------- */

struct rpcrt_call_record
rpcrt__record_of(struct rpcrt_ctx *ctx, bool has_result)
{
    struct rpcrt_call_record record = {
        .method = ctx->served->method->path,
        .peer = ctx->session->address,
        .call_id = "",
        .duration_us = (rpcrt__now_ns() - ctx->input.started_ns) / 1000,
        .request_size = ctx->input.size,
        .n_requests = rpcrt__ctx_client_streams(ctx) ? 0 : 1};

    if (has_result) {
        record.code = ctx->result.code;
        record.message =
            record.code != RPCRT_OK && ctx->failure.log_text != NULL
                ? ctx->failure.log_text
                : ctx->result.text;
        record.reply_size = ctx->output.size;
        record.n_replies = ctx->output.bytes != NULL ? 1 : 0;
    }
    if (ctx->stream != NULL) {
        record.request_size += ctx->stream->received;
        record.reply_size += ctx->stream->sent;
        record.n_requests += ctx->stream->n_received;
        record.n_replies += ctx->stream->n_sent;
    }
    return record;
}

/* Return true if it is time for the program to end the call for a shutdown. The health
 * service doesn't wait for drain_delay_ms, and a handler that holds the event loop keeps
 * the drain from beginning. Unlike rpcrt_ctx_draining(), this handles no signals. */
static bool
is_time_to_end(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt_server *server = ctx->server;
    uint64_t delay_end_ns = atomic_load(&server->delay_end_ns);
    uint64_t now_ns = rpcrt__now_ns();

    return (delay_end_ns != 0 &&
            (ctx->served->is_health || now_ns >= delay_end_ns)) ||
           (rpcrt__event_loop_is_current(server) &&
            now_ns >= rpcrt__run_drain_ns(server));
}

/* A program ends its calls for a drain in its own words, from a handler, a callback or
 * any thread. So each UNAVAILABLE during a drain counts as the shutdown's. */
static enum rpcrt__error_cause
cause_of_result(const struct rpcrt_ctx *ctx)
{
    return ctx->result.code == RPCRT_UNAVAILABLE && is_time_to_end(ctx)
               ? RPCRT__CAUSE_SHUTDOWN
               : ctx->result.cause;
}

static void
note_cause(struct rpcrt_ctx *ctx, enum rpcrt__error_cause cause)
{
    if (cause == RPCRT__CAUSE_SHUTDOWN) {
        atomic_store(&ctx->met_shutdown, true);
    }
}

void
rpcrt__report_note_result(struct rpcrt_ctx *ctx)
{
    note_cause(ctx, cause_of_result(ctx));
}

bool
rpcrt__ctx_met_shutdown(const struct rpcrt_ctx *ctx)
{
    return atomic_load(&ctx->met_shutdown);
}

/* Start the report of a call. `bits` is from ctx->observed. */
static void
report_init(struct rpcrt__report *report, struct rpcrt_ctx *ctx,
            const struct rpcrt_call_record *record, unsigned bits)
{
    report->server = ctx->server;
    report->outcome = (struct rpcrt__outcome){
        .record = *record, .kind = rpcrt_ctx_kind(ctx), .ctx = ctx};
    report->begun = bits;
    report->n_observing = ctx->server->chain.n_items;
    report->logs = ctx->server->chain.has_loggers;
}

/* Return true if there may be one more log line about a refusal with `code`. If
 * so, `ret_n` is the number of those that were left out before it. */
static bool
take_quota(struct rpcrt_server *server, enum rpcrt_code code, unsigned *ret_n)
{
    struct rpcrt__log_quota *quota = &server->chain.quotas[code];
    uint64_t now_ns = rpcrt__now_ns();
    bool granted;

    pthread_mutex_lock(&server->pool_lock);
    if (now_ns >= quota->until_ns) {
        quota->until_ns = now_ns + 1000 * RPCRT__MS;
        quota->n_logged = 0;
    }
    granted = quota->n_logged < LINES_MAX;
    quota->n_logged += granted;
    *ret_n = quota->n_left_out;
    quota->n_left_out = granted ? 0 : quota->n_left_out + 1;
    pthread_mutex_unlock(&server->pool_lock);
    return granted;
}

/* Let a refusal's report reach the loggers only within the quota. */
static void
limit_rate(struct rpcrt__report *report)
{
    struct rpcrt_call_record *record = &report->outcome.record;
    unsigned n = 0;

    report->logs = report->logs && take_quota(report->server, record->code, &n);
    if (report->logs && n > 0) {
        (void)snprintf(report->message, sizeof report->message,
                       "%.440s (and %u more that were not logged)",
                       record->message, n);
        record->message = report->message;
    }
}

/* -- observers ------------------------------------------------------------- */

static const struct rpcrt__outcome *
outcome_for(struct rpcrt__report *report, const struct rpcrt__chain_item *item)
{
    report->outcome.has_begun =
        (report->begun >> (item - report->server->chain.items) & 1u) != 0;
    return &report->outcome;
}

void
rpcrt__report_count(struct rpcrt__report *report,
                    const struct rpcrt__chain_item *item)
{
    if (item->interceptor.observer != NULL &&
        item->interceptor.observer->count != NULL) {
        item->interceptor.observer->count(item->interceptor.arg,
                                          outcome_for(report, item));
    }
}

void
rpcrt__report_tell(struct rpcrt__report *report,
                   const struct rpcrt__chain_item *item)
{
    if (item->interceptor.observer != NULL &&
        item->interceptor.observer->trace != NULL) {
        item->interceptor.observer->trace(item->interceptor.arg,
                                          outcome_for(report, item));
    } else if (item->interceptor.observer != NULL &&
               item->interceptor.observer->log != NULL && report->logs) {
        item->interceptor.observer->log(item->interceptor.arg,
                                        &report->outcome);
    } else if (item->interceptor.observer != NULL &&
               item->interceptor.observer->logs && report->logs) {
        item->interceptor.end(item->interceptor.arg, report->outcome.ctx,
                              &report->outcome.record);
    }
}

void
rpcrt__report_message(struct rpcrt_ctx *ctx, bool is_reply)
{
    const struct rpcrt__server_chain *chain = &ctx->server->chain;

    for (unsigned i = 0; i < chain->n_items; i++) {
        const struct rpcrt__chain_item *item = &chain->items[i];

        if (item->interceptor.observer != NULL &&
            item->interceptor.observer->count_message != NULL) {
            item->interceptor.observer->count_message(item->interceptor.arg,
                                                      ctx, is_reply);
        }
    }
}

/* -- when the handler's result is ready ------------------------------------ */

/* Return true if a call's output has nothing to wait for. */
static bool
is_quick(struct rpcrt_ctx *ctx)
{
    size_t size = ctx->output.size;

    if (ctx->stream != NULL) {
        pthread_mutex_lock(&ctx->session->lock);
        size += ctx->stream->out.queued;
        pthread_mutex_unlock(&ctx->session->lock);
    }
    return size == 0 ||
           (size <= QUICK_SIZE_MAX &&
            size <= ctx->server->options.session_bytes_max / QUICK_SHARE &&
            !rpcrt__session_is_crowded(ctx->session));
}

/* Log a handler's own error that the call's line doesn't have, because the client
 * had left. It may be the only word on why the handler took so long. */
static void
log_late_error(struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    char text[RPCRT_TEXT_SIZE];
    struct rpcrt__logfmt line = {.text = text, .size = sizeof text};
    unsigned n;

    if (record->code == RPCRT_OK || record->code == RPCRT_CANCELLED ||
        record->code == RPCRT_DEADLINE_EXCEEDED || ctx->handling.refused ||
        ctx->failure.origin != RPCRT_ORIGIN_HANDLER ||
        rpcrt__ended_by_shutdown(record->code, cause_of_result(ctx)) ||
        !ctx->server->chain.has_loggers ||
        !take_quota(ctx->server, RPCRT_OK, &n)) {
        return;
    }
    rpcrt__logfmt_add(&line, "%s %s call_id=%s", record->method,
                      rpcrt_code_name(record->code), rpcrt_ctx_call_id(ctx));
    rpcrt__logfmt_add_text(&line, "reason", record->message);
    rpcrt__server_log(ctx->server, RPCRT_LOG_WARNING,
                      "handler failed after its call had ended: %s", text);
}

/* Tell the observers that a handler has outlived its client. */
static void
note_late_return(struct rpcrt_ctx *ctx, unsigned bits)
{
    const struct rpcrt__server_chain *chain = &ctx->server->chain;

    for (unsigned i = 0; i < chain->n_items; i++) {
        const struct rpcrt__chain_item *item = &chain->items[i];

        if ((bits >> i & 1u) != 0 &&
            item->interceptor.observer->returned != NULL) {
            item->interceptor.observer->returned(item->interceptor.arg, ctx);
        }
    }
}

void
rpcrt__report_returned(struct rpcrt_ctx *ctx,
                       const struct rpcrt_call_record *record,
                       struct rpcrt__report *ret_report)
{
    bool decides = is_quick(ctx);
    unsigned bits = atomic_fetch_or(&ctx->observed,
                                    RPCRT__OBSERVED_RETURN |
                                        (decides ? RPCRT__OBSERVED_END : 0));

    if ((bits & RPCRT__OBSERVED_END) != 0) {
        note_late_return(ctx, bits);
        log_late_error(ctx, record);
        return;
    }
    if (!decides) {
        return;
    }
    report_init(ret_report, ctx, record, bits);
    ret_report->outcome.cause = cause_of_result(ctx);
    if (ctx->handling.is_rejected) {
        ret_report->n_observing = ctx->handling.n_intercepted;
    }
    if (ctx->handling.is_shed) {
        limit_rate(ret_report);
    } else if (ctx->input.started_ns + record->duration_us * 1000 >=
               ctx->parent.deadline_ns) {
        /* The timer is late, but the client's wasn't. */
        ret_report->outcome.record.code = RPCRT_DEADLINE_EXCEEDED;
        ret_report->outcome.record.message =
            record->code == RPCRT_OK ? RPCRT__TIMED_OUT : record->message;
    }
}

/* -- reports from other threads -------------------------------------------- */

static void
tell_late(struct rpcrt__task *task)
{
    struct late_report *late = RPCRT__ELEMENT(task, struct late_report, task);
    struct rpcrt_server *server = late->report.server;
    struct rpcrt_ctx *ctx = late->report.outcome.ctx;

    if (ctx != NULL && !server->options.lazy_call_ids) {
        late->report.outcome.record.call_id = rpcrt_ctx_call_id(ctx);
    }
    for (unsigned i = server->chain.n_items; i-- > 0;) {
        rpcrt__report_tell(&late->report, &server->chain.items[i]);
    }
    rpcrt__free(late);
    if (ctx != NULL) {
        rpcrt__ctx_reported(ctx);
    } else {
        atomic_fetch_sub(&server->chain.n_refusals, 1);
    }
}

/* Count an outcome. Returns a copy of its report for tell_later(), or NULL if
 * nobody else wants it, or if out of memory. */
static struct late_report *
count_now(struct rpcrt__report *report, bool may_tell)
{
    const struct rpcrt__server_chain *chain = &report->server->chain;
    struct late_report *late = NULL;

    for (unsigned i = 0; i < chain->n_items; i++) {
        rpcrt__report_count(report, &chain->items[i]);
    }
    if (may_tell && (report->logs || chain->has_tracers)) {
        late = rpcrt__calloc(1, sizeof *late);
    }
    if (late != NULL) {
        memcpy(&late->report, report, offsetof(struct rpcrt__report, message));
        (void)snprintf(late->report.message, sizeof late->report.message, "%s",
                       report->outcome.record.message);
        late->report.outcome.record.message = late->report.message;
    }
    return late;
}

static void
tell_later(struct late_report *late)
{
    struct rpcrt__list tasks;

    late->task.run = tell_late;
    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &late->task.node);
    rpcrt__ender_submit(late->report.server, &tasks);
}

void
rpcrt__report_released(struct rpcrt_ctx *ctx, const struct rpcrt__cut *cut)
{
    unsigned bits = atomic_load_explicit(&ctx->observed, memory_order_relaxed);
    struct rpcrt_call_record record;
    struct rpcrt__report report;
    struct late_report *late;

    if ((bits & RPCRT__OBSERVED_END) == 0) {
        bits = atomic_fetch_or(&ctx->observed, RPCRT__OBSERVED_END);
    }
    if ((bits & RPCRT__OBSERVED_END) != 0) {
        return;
    }
    record = rpcrt__record_of(ctx, cut == NULL);
    if (cut != NULL) {
        record.code = cut->code;
        record.message = cut->text;
    }
    report_init(&report, ctx, &record, bits);
    report.outcome.cause = cut != NULL ? cut->cause : cause_of_result(ctx);
    note_cause(ctx, report.outcome.cause);
    report.outcome.outlives_client = (bits & RPCRT__OBSERVED_RETURN) == 0;
    late = count_now(&report, true);
    if (late != NULL) {
        ctx->is_reporting = true;
        tell_later(late);
    }
}

void
rpcrt__server_refused(struct rpcrt_server *server,
                      const struct rpcrt__refusal *refusal)
{
    const struct rpcrt_method *method = refusal->method;
    bool has_room = atomic_load(&server->chain.n_refusals) < REFUSALS_MAX;
    struct rpcrt__report report;
    struct late_report *late;

    atomic_fetch_add(&server->counters.calls_refused, 1);
    if (refusal->why->code == RPCRT_UNIMPLEMENTED) {
        rpcrt__note_unimplemented(refusal->why->text);
    }
    if (!server->chain.has_observers) {
        return;
    }
    report.server = server;
    report.outcome = (struct rpcrt__outcome){
        .record = {.method =
                       method != NULL ? method->path : RPCRT__OTHER_METHOD,
                   .peer = refusal->peer,
                   .code = refusal->why->code,
                   .message = refusal->why->text},
        .cause = refusal->why->cause,
        .kind = rpcrt__kind_of(method != NULL ? method->flags : 0)};
    report.begun = 0;
    report.logs = server->chain.has_loggers;
    limit_rate(&report);
    late = count_now(&report, has_room);
    if (late == NULL) {
        return;
    }
    rpcrt__call_id_make(refusal->call_id, late->call_id);
    (void)snprintf(late->peer, sizeof late->peer, "%s", refusal->peer);
    late->report.outcome.record.call_id = late->call_id;
    late->report.outcome.record.peer = late->peer;
    if (refusal->traceparent != NULL &&
        rpcrt_trace_parse(refusal->traceparent, &late->client_trace)) {
        late->report.outcome.client_trace = &late->client_trace;
    }
    atomic_fetch_add(&server->chain.n_refusals, 1);
    tell_later(late);
}
