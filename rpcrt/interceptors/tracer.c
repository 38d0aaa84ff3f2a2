/*
 * The interceptors that create and report the spans of rpcrt/trace.h.
 * core/trace.c formats the trace context as text, and the client and the server
 * transmit it.
 */
#include <rpcrt/trace.h>

#include "core/observer.h"
#include "core/span_peer.h"
#include <string.h>
#include <time.h>

static int64_t
now_us(void)
{
    struct timespec now = {0, 0};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Start a span under `parent`, or in a new trace if `parent` is NULL. A new
 * trace's random id decides whether it is sampled. */
static struct rpcrt_trace
span_begin(const struct rpcrt_tracer *tracer, const struct rpcrt_trace *parent)
{
    struct rpcrt_trace trace;
    uint64_t chance;

    rpcrt_trace_begin(parent, &trace);
    if (parent == NULL) {
        memcpy(&chance, trace.trace_id, sizeof chance);
        if (tracer->sample_one_in <= 1 || chance % tracer->sample_one_in == 0) {
            trace.flags |= RPCRT_TRACE_SAMPLED;
        }
    }
    return trace;
}

static bool
is_reported(const struct rpcrt_tracer *tracer, const struct rpcrt_trace *trace)
{
    return tracer->fn != NULL && (trace->flags & RPCRT_TRACE_SAMPLED) != 0;
}

/* -- servers --------------------------------------------------------------- */

static enum rpcrt_code
begin_served(void *arg, struct rpcrt_ctx *ctx)
{
    struct rpcrt_trace parent;
    struct rpcrt_trace own;

    own = span_begin(arg, rpcrt_ctx_trace(ctx, &parent) ? &parent : NULL);
    return rpcrt_ctx_set_trace(ctx, &own);
}

static void
report_served(const struct rpcrt_tracer *tracer,
              const struct rpcrt_trace *trace,
              const struct rpcrt_call_record *record)
{
    if (is_reported(tracer, trace)) {
        const struct rpcrt_span span = {
            .method = record->method,
            .server = true,
            .trace = *trace,
            .start_us = now_us() - (int64_t)record->duration_us,
            .duration_us = record->duration_us,
            .code = record->code,
            .message = record->message};

        tracer->fn(tracer->arg, &span);
    }
}

/* Only a program that wraps the interceptor calls this. */
static void
end_served(void *arg, struct rpcrt_ctx *ctx,
           const struct rpcrt_call_record *record)
{
    struct rpcrt_trace trace;

    if (rpcrt_ctx_trace(ctx, &trace)) {
        report_served(arg, &trace, record);
    }
}

/* Report a call's span, after starting one if the call never got that far. */
static void
trace_served(void *arg, const struct rpcrt__outcome *outcome)
{
    const struct rpcrt_trace *known = outcome->client_trace;
    struct rpcrt_trace trace;

    if (outcome->ctx != NULL && rpcrt_ctx_trace(outcome->ctx, &trace)) {
        known = &trace;
    }
    if (!outcome->has_begun || known == NULL) {
        trace = span_begin(arg, known);
    }
    report_served(arg, &trace, &outcome->record);
}

struct rpcrt_server_interceptor
rpcrt_tracer_server(struct rpcrt_tracer *tracer)
{
    static const struct rpcrt__observer observer = {
        .begin = begin_served, .end = end_served, .trace = trace_served};

    return rpcrt__observer_interceptor(&observer, tracer);
}

/* -- clients --------------------------------------------------------------- */

static enum rpcrt_code
begin_called(void *arg, struct rpcrt_call *call, const char *method)
{
    struct rpcrt_trace parent;
    struct rpcrt_trace own;

    (void)method;
    own = span_begin(arg, rpcrt_call_trace(call, &parent) ? &parent : NULL);
    rpcrt_call_set_span(call, &own);
    return RPCRT_OK;
}

static void
end_called(void *arg, struct rpcrt_call *call, const char *method)
{
    const struct rpcrt_tracer *tracer = arg;
    struct rpcrt_trace trace;

    if (rpcrt_call_span(call, &trace) && is_reported(tracer, &trace)) {
        struct rpcrt_span span = {.method = method,
                                  .trace = trace,
                                  .duration_us = rpcrt_call_duration_us(call),
                                  .code = rpcrt_call_code(call),
                                  .message = rpcrt_call_message(call)};

        span.start_us = now_us() - (int64_t)span.duration_us;
        rpcrt__span_set_peer(&span, call);
        tracer->fn(tracer->arg, &span);
    }
}

struct rpcrt_client_interceptor
rpcrt_tracer_client(struct rpcrt_tracer *tracer)
{
    return (struct rpcrt_client_interceptor){
        .begin = begin_called, .end = end_called, .arg = tracer};
}
