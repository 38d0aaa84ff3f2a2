/*
 * What the tracer needs from the client.
 */
#ifndef RPCRT_CORE_SPAN_PEER_H
#define RPCRT_CORE_SPAN_PEER_H

#include <rpcrt/trace.h>

/* Set a span's empty `peer` and `peer_name` from a call that has ended. */
void rpcrt__span_set_peer(struct rpcrt_span *span,
                          const struct rpcrt_call *call);

#endif
