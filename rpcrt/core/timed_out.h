/*
 * When a server counts a call as timed out.
 */
#ifndef RPCRT_CORE_TIMED_OUT_H
#define RPCRT_CORE_TIMED_OUT_H

#include "core/clock.h"
#include "text/phrases.h"
#include <stdbool.h>

#define RPCRT__TIMED_OUT RPCRT__SAYS_TIMED_OUT

/* A client that gives up within this part of its timeout before the deadline, but
 * no more than RPCRT__SLACK_MAX_NS, has timed out. Its timer started before ours, and
 * gRPC's cancellation carries no reason. */
#define RPCRT__SLACK_SHARE 4u
#define RPCRT__SLACK_MAX_NS (500 * RPCRT__MS)

/* Return true if a client that gives up its call now has timed out. */
static inline bool
rpcrt__is_nearly_due(uint64_t started_ns, uint64_t deadline_ns)
{
    uint64_t slack_ns = rpcrt__earlier(
        (deadline_ns - started_ns) / RPCRT__SLACK_SHARE, RPCRT__SLACK_MAX_NS);

    return deadline_ns != RPCRT__NEVER &&
           rpcrt__now_ns() + slack_ns >= deadline_ns;
}

#endif
