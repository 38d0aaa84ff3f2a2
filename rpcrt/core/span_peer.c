#include "core/span_peer.h"

static _Thread_local struct report {
    const struct rpcrt_span *span;
    const struct rpcrt__span_peer *peer;
} current;

void
rpcrt__span_report(const struct rpcrt_tracer *tracer,
                   const struct rpcrt_span *span,
                   const struct rpcrt__span_peer *peer)
{
    /* The callback may start a call that fails at once, and reports a span. */
    struct report outer = current;

    current = (struct report){.span = span, .peer = peer};
    tracer->fn(tracer->arg, span);
    current = outer;
}

const struct rpcrt__span_peer *
rpcrt__span_peer(const struct rpcrt_span *span)
{
    return span == current.span ? current.peer : NULL;
}
