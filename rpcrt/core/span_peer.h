/*
 * The server address of a client's span. It is kept outside struct rpcrt_span:
 * programs pass spans of their own to rpcrt_otlp_span(), so a new member there
 * needs a new RPCRT_ABI.
 */
#ifndef RPCRT_CORE_SPAN_PEER_H
#define RPCRT_CORE_SPAN_PEER_H

#include <rpcrt/trace.h>

struct rpcrt__span_peer {
    const char *address; /* as rpcrt_call_peer() returns it */
    /* The DNS name that resolved to `address`, or "". */
    char name[RPCRT_ADDRESS_SIZE];
};

/* Get the server of a call that has ended. The client implements this. */
void rpcrt__span_peer_get(const struct rpcrt_call *call,
                          struct rpcrt__span_peer *ret_peer);

/* Call the tracer's callback, and remember `peer` until the callback returns. */
void rpcrt__span_report(const struct rpcrt_tracer *tracer,
                        const struct rpcrt_span *span,
                        const struct rpcrt__span_peer *peer);

/* Return the peer of the span that this thread is reporting; NULL for any other
 * span, including a copy. */
const struct rpcrt__span_peer *rpcrt__span_peer(const struct rpcrt_span *span);

#endif
