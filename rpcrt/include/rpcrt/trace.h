/*
 * Distributed tracing: follow related calls through all services. Traces use
 * W3C Trace Context, in the metadata "traceparent" and "tracestate". Client and
 * server interceptors report a span for each call.
 *
 * A call with a parent (rpcrt_call_set_parent()) continues its parent's trace,
 * even without an interceptor.
 */
#ifndef RPCRT_TRACE_H
#define RPCRT_TRACE_H

#include <rpcrt/interceptor.h>
#include <rpcrt/limits.h>

RPCRT_BEGIN_DECLS

/* Bits of a trace's flags. RPCRT_TRACE_RANDOM means that the last seven bytes
 * of the trace_id are random; it is propagated. */
#define RPCRT_TRACE_SAMPLED 1u
#define RPCRT_TRACE_RANDOM 2u
/* The size of "traceparent" with its zero byte, and the maximum for
 * "tracestate". */
#define RPCRT_TRACEPARENT_SIZE 56u
#define RPCRT_TRACESTATE_SIZE 513u

struct rpcrt_trace {
    uint8_t trace_id[16];
    uint8_t span_id[8];   /* the current span */
    uint8_t parent_id[8]; /* the parent span; all zero for a root span, or if
                             unknown */
    uint8_t flags;
    const char *state; /* data added by other systems, or NULL. Entries that
                          don't fit in RPCRT_TRACESTATE_SIZE are dropped */
};

/** Parse a traceparent. The state is set to NULL. Returns false if the text is
 * malformed; it then counts as absent. */
RPCRT_API bool rpcrt_trace_parse(const char *traceparent,
                                 struct rpcrt_trace *ret_trace);

/** Format a traceparent that makes its receiver a child of this span. */
RPCRT_API void rpcrt_trace_format(const struct rpcrt_trace *trace,
                                  char ret_text[RPCRT_TRACEPARENT_SIZE]);

/** Begin a child span of parent. If parent is NULL, begin the root span of a
 * new trace, with no flags set. */
RPCRT_API void rpcrt_trace_begin(const struct rpcrt_trace *parent,
                                 struct rpcrt_trace *ret_trace);

/** Get the span of a call that is being served. That is the span from
 * rpcrt_ctx_set_trace(), or otherwise the caller's. Returns false if there is
 * none. The state lives as long as the call. */
RPCRT_API bool rpcrt_ctx_trace(const struct rpcrt_ctx *ctx,
                               struct rpcrt_trace *ret_trace);

/** Give a call that is being served its own span, in an interceptor. Calls that
 * are made on its behalf become children of that span. The trace is copied.
 * Returns OK or RESOURCE_EXHAUSTED. */
RPCRT_API enum rpcrt_code rpcrt_ctx_set_trace(struct rpcrt_ctx *ctx,
                                              const struct rpcrt_trace *trace);

/** Make the next calls children of a span. This overrides the span of their
 * parent call. The trace is copied; NULL undoes the setting. Returns OK, or
 * RESOURCE_EXHAUSTED if out of memory. */
RPCRT_API enum rpcrt_code rpcrt_call_set_trace(struct rpcrt_call *call,
                                               const struct rpcrt_trace *trace);

/** Get the parent span of a call. That is the span from rpcrt_call_set_trace(),
 * or otherwise the span of the parent call, until that has replied. Returns
 * false if there is none. */
RPCRT_API bool rpcrt_call_trace(const struct rpcrt_call *call,
                                struct rpcrt_trace *ret_trace);

/** Give a starting call its own span, in an interceptor's begin. The state must
 * stay valid until the request is sent. */
RPCRT_API void rpcrt_call_set_span(struct rpcrt_call *call,
                                   const struct rpcrt_trace *trace);

/** Get the span of the last call. Returns false if there is none. The state is
 * NULL. */
RPCRT_API bool rpcrt_call_span(const struct rpcrt_call *call,
                               struct rpcrt_trace *ret_trace);

/* -- reporting ------------------------------------------------------------- */

/** A span: one call, as seen from one side. */
struct rpcrt_span {
    const char *method; /* "/kv.v1.Kv/Put" */
    bool server;        /* false: the client's side */
    struct rpcrt_trace trace;
    int64_t start_us; /* since 1970 */
    uint64_t duration_us;
    enum rpcrt_code code;
    const char *message;
    /* In a client's span: the server, as rpcrt_call_peer() returns it, and the DNS
     * name that resolved to it. Each is "" if there is none. */
    char peer[RPCRT_ADDRESS_SIZE];
    char peer_name[RPCRT_ADDRESS_SIZE];
};

/** A callback that receives each finished span of a sampled trace. It must not
 * block. */
typedef void rpcrt_span_fn(void *arg, const struct rpcrt_span *span);

struct rpcrt_tracer {
    rpcrt_span_fn *fn; /* NULL: spans are propagated, but not reported */
    void *arg;
    uint32_t sample_one_in; /* sample one in N of the traces that begin here; 0:
                               all */
};

/** Return a tracing interceptor for a server or a channel. It gives each call a
 * span. It continues the call's trace, or begins one if there is none. The
 * tracer must outlive the server or channel. */
RPCRT_API struct rpcrt_server_interceptor
rpcrt_tracer_server(struct rpcrt_tracer *tracer);
RPCRT_API struct rpcrt_client_interceptor
rpcrt_tracer_client(struct rpcrt_tracer *tracer);

RPCRT_END_DECLS

#endif
