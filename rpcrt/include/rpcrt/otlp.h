/*
 * OpenTelemetry: export spans to a collector with OTLP over HTTP. Link with
 * rpcrt-http. The exporter is the callback of the tracing interceptors in
 * trace.h:
 *
 *   struct rpcrt_otlp_options options = {.service = "shop"};
 *   code = rpcrt_otlp_new("http://127.0.0.1:4318", &options, &otlp);
 *   tracer = rpcrt_otlp_tracer(otlp);
 *   interceptor = rpcrt_tracer_server(&tracer);
 *
 * A span carries its ids, method, side, times and status code, and a client's
 * span also the server's address. Error messages, metadata (including
 * "tracestate") and message fields are never sent.
 *
 * An exporter reads OpenTelemetry's environment variables, such as
 * OTEL_SERVICE_NAME and OTEL_SDK_DISABLED; opentelemetry.md lists them. The URL
 * and the options that you set take precedence.
 *
 * Calls never wait for the collector: they add their spans to a queue, and the
 * exporter's thread sends them in batches. Spans that don't fit in the queue,
 * or can't be delivered, are dropped and counted.
 */
#ifndef RPCRT_OTLP_H
#define RPCRT_OTLP_H

#include <rpcrt/trace.h>

RPCRT_BEGIN_DECLS

/* The defaults of the options. */
#define RPCRT_OTLP_QUEUE_SIZE (512u << 10)
#define RPCRT_OTLP_DELAY_MS 1000u
#define RPCRT_OTLP_TIMEOUT_MS 10000u
#define RPCRT_OTLP_DRAIN_TIMEOUT_MS 2000u

/* The longest pause that a collector's Retry-After can cause. */
#define RPCRT_OTLP_RETRY_AFTER_MS_MAX 3600000u

/** An exporter. Any thread may use it. */
struct rpcrt_otlp;

/** Exporter options. Zero selects the value from the environment, or otherwise
 * the default. */
struct rpcrt_otlp_options {
    const char *service; /* the service.name; NULL: see default_service */
    uint32_t queue_size; /* bytes, from 1 KiB to 16 MiB. A span takes about
                            200. A batch takes as much memory again */
    uint32_t delay_ms;   /* how long a span may wait for others to join it */
    uint32_t timeout_ms; /* for one batch, including its retries */
    uint32_t drain_timeout_ms; /* how long rpcrt_otlp_free() may send */
    rpcrt_log_fn *log; /* warned of dropped spans, at most once a minute and at
                          the end, on the exporter's thread; and of ignored
                          or rounded variables, in rpcrt_otlp_new(). NULL: only
                          the latter are reported, on stderr */
    void *log_arg;
    const char *default_service; /* the service.name if neither service nor the
                                    environment has one; NULL: "unknown_service" */
};

/** Numbers of spans. Each span is in exactly one of them. */
struct rpcrt_otlp_stats {
    uint64_t sent;    /* accepted by the collector */
    uint64_t dropped; /* the queue was full, the collector rejected them, or
                         their time ran out */
    uint64_t pending; /* queued, or being sent */
};

/**
 * Create an exporter and start its thread. The collector need not be up yet.
 * If your program forks, call this afterwards.
 *
 * url      "http://HOST:PORT" or "https://HOST:PORT", with a path if that is not
 *          /v1/traces; or "env" for the endpoint in the environment
 * options  may be NULL
 * Returns  OK, INVALID_ARGUMENT, RESOURCE_EXHAUSTED, or FAILED_PRECONDITION if
 *          an https:// URL finds no trusted CAs; see rpcrt_last_error().
 */
RPCRT_API RPCRT_MUST_CHECK enum rpcrt_code
rpcrt_otlp_new(const char *url, const struct rpcrt_otlp_options *options,
               struct rpcrt_otlp **ret_otlp);

/** Send the pending spans, without retries and for at most drain_timeout_ms,
 * then free the exporter. Free the servers and channels that use it first. */
RPCRT_API void rpcrt_otlp_free(struct rpcrt_otlp *otlp);

/** Return a tracer that reports to the exporter, and samples as
 * OTEL_TRACES_SAMPLER says. To override the variable, set sample_one_in. If the
 * environment disables the export, fn is NULL.
 *
 * A ratio applies to the traces that begin here: even with "traceidratio", a
 * caller's decision is followed. */
RPCRT_API struct rpcrt_tracer rpcrt_otlp_tracer(struct rpcrt_otlp *otlp);

/** Queue a span. Use this as the fn of a struct rpcrt_tracer, with an exporter
 * as its arg. It does no I/O and allocates nothing. */
RPCRT_API void rpcrt_otlp_span(void *otlp, const struct rpcrt_span *span);

/** Get the numbers of spans so far. */
RPCRT_API void rpcrt_otlp_get_stats(struct rpcrt_otlp *otlp,
                                    struct rpcrt_otlp_stats *ret_stats);

/* The functions behind rpcrt_otlp_new() and rpcrt_otlp_get_stats(): see api.h. */
RPCRT_API RPCRT_MUST_CHECK enum rpcrt_code
rpcrt_otlp_new_sized(const char *url, const struct rpcrt_otlp_options *options,
                     size_t options_size, struct rpcrt_otlp **ret_otlp);

RPCRT_API void rpcrt_otlp_get_stats_sized(struct rpcrt_otlp *otlp,
                                          struct rpcrt_otlp_stats *ret_stats,
                                          size_t stats_size);

#ifndef RPCRT_NO_INLINE
RPCRT_WRAPPER(RPCRT_MUST_CHECK enum rpcrt_code, rpcrt_otlp_new,
              (const char *url, const struct rpcrt_otlp_options *options,
               struct rpcrt_otlp **ret_otlp),
              (url, options, ret_otlp))
{
    return rpcrt_otlp_new_sized(url, options, sizeof(*options), ret_otlp);
}

RPCRT_WRAPPER(void, rpcrt_otlp_get_stats,
              (struct rpcrt_otlp * otlp, struct rpcrt_otlp_stats *ret_stats),
              (otlp, ret_stats))
{
    rpcrt_otlp_get_stats_sized(otlp, ret_stats, sizeof(*ret_stats));
}

#define rpcrt_otlp_new rpcrt_otlp_new_inline
#define rpcrt_otlp_get_stats rpcrt_otlp_get_stats_inline
#endif

RPCRT_END_DECLS

#endif
