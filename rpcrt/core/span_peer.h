/*
 * The server address of a client's span. It can't be a member of struct
 * rpcrt_span: programs pass spans of their own to rpcrt_otlp_span(), and those
 * compiled earlier would pass a shorter struct.
 */
#ifndef RPCRT_CORE_SPAN_PEER_H
#define RPCRT_CORE_SPAN_PEER_H

#include <rpcrt/trace.h>

/* Call the tracer's callback, and remember `peer` until the callback returns. */
void rpcrt__span_report(const struct rpcrt_tracer *tracer,
                        const struct rpcrt_span *span, const char *peer);

/* Return the peer of the span that this thread is reporting; NULL for any other
 * span, including a copy. */
const char *rpcrt__span_peer(const struct rpcrt_span *span);

#endif
