/*
 * Observers: the library's own server interceptors for metrics, logs and spans.
 * A program's interceptor sees what the handler returned. An observer sees each
 * call's outcome as the client saw it, also if no handler ran.
 */
#ifndef RPCRT_CORE_OBSERVER_H
#define RPCRT_CORE_OBSERVER_H

#include "core/error.h"
#include "text/phrases.h"
#include <rpcrt/interceptor.h>
#include <rpcrt/trace.h>

/* The method's name in the record of a call to an unknown method. */
#define RPCRT__OTHER_METHOD "other"

/* Set `error` for a call that a graceful shutdown rejects or ends, and return its code. */
static inline enum rpcrt_code
rpcrt__error_shutdown(struct rpcrt__error *error)
{
    (void)rpcrt__error_set(error, RPCRT_UNAVAILABLE, RPCRT__SAYS_SHUTTING_DOWN);
    error->cause = RPCRT__CAUSE_SHUTDOWN;
    return error->code;
}

struct rpcrt__outcome {
    struct rpcrt_call_record record;
    enum rpcrt__error_cause cause;
    const char *kind; /* as from rpcrt_ctx_kind() */
    /* NULL for a refusal. The handler may still be running. */
    struct rpcrt_ctx *ctx;
    const struct rpcrt_trace *client_trace; /* of a refusal; may be NULL */
    bool has_begun;       /* this observer's begin() has seen the call */
    bool outlives_client; /* `returned` is still to come, if `has_begun` */
};

/* Any function but `end` may be NULL. */
struct rpcrt__observer {
    /* The interceptor's functions. A server calls `end` only with `logs`, and
     * without `log`. */
    enum rpcrt_code (*begin)(void *arg, struct rpcrt_ctx *ctx);
    void (*end)(void *arg, struct rpcrt_ctx *ctx,
                const struct rpcrt_call_record *record);
    bool logs;
    /* These three may run under a session's lock. */
    void (*count)(void *arg, const struct rpcrt__outcome *outcome);
    void (*count_message)(void *arg, struct rpcrt_ctx *ctx, bool is_reply);
    void (*returned)(void *arg, struct rpcrt_ctx *ctx);
    /* These two run the program's code, and so under no lock. */
    void (*log)(void *arg, const struct rpcrt__outcome *outcome);
    void (*trace)(void *arg, const struct rpcrt__outcome *outcome);
};

/* Return true if a shutdown has caused a call's result or its end. It is for a logger
 * that a program wraps, and that so gets no outcome. The handler may still be running. */
bool rpcrt__ctx_met_shutdown(const struct rpcrt_ctx *ctx);

/* Return true if a graceful shutdown has ended a call, which is no failure. */
static inline bool
rpcrt__ended_by_shutdown(enum rpcrt_code code, enum rpcrt__error_cause cause)
{
    return code == RPCRT_UNAVAILABLE && cause == RPCRT__CAUSE_SHUTDOWN;
}

/* Return a static observer as an interceptor. */
static inline struct rpcrt_server_interceptor
rpcrt__observer_interceptor(const struct rpcrt__observer *observer, void *arg)
{
    return (struct rpcrt_server_interceptor){.begin = observer->begin,
                                             .end = observer->end,
                                             .arg = arg,
                                             .observer = observer};
}

#endif
