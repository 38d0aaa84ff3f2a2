/*
 * Builds the chain of chain.h, and runs it around a call's handler.
 */
#include "server/sessions/session.h"

#include "core/test_hook.h"
#include <rpcrt/logging.h>
#include <string.h>

/* -- building -------------------------------------------------------------- */

static enum rpcrt_code
add(struct rpcrt_server *server, const struct rpcrt__chain_item *item)
{
    struct rpcrt__server_chain *chain = &server->chain;
    const struct rpcrt__observer *observer = item->interceptor.observer;

    if (server->listening) {
        return rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                           "server: add interceptors before it listens");
    }
    if (chain->n_items == RPCRT_INTERCEPTORS_MAX) {
        return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                           "server: more than %u interceptors",
                           RPCRT_INTERCEPTORS_MAX);
    }
    if (item->interceptor.begin == NULL &&
        chain->n_watching == chain->n_items) {
        chain->n_watching++;
    }
    chain->items[chain->n_items++] = *item;
    chain->has_status_hooks |= item->on_status != NULL;
    chain->has_message_hooks |= item->on_message != NULL;
    chain->shows_call_ids |=
        observer != NULL ? observer->logs : item->interceptor.end != NULL;
    if (observer != NULL) {
        chain->has_observers = true;
        chain->has_loggers |= observer->logs;
        chain->has_tracers |= observer->trace != NULL;
        chain->counts_messages |= observer->count_message != NULL;
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_server_add_interceptor(struct rpcrt_server *server,
                             const struct rpcrt_server_interceptor *interceptor)
{
    const struct rpcrt__observer *observer = interceptor->observer;
    struct rpcrt__chain_item item = {.interceptor = *interceptor};

    /* A program may copy an observer, and replace a function with its own. */
    if (observer != NULL && (observer->begin != interceptor->begin ||
                             observer->end != interceptor->end)) {
        item.interceptor.observer = NULL;
    }
    return add(server, &item);
}

enum rpcrt_code
rpcrt_server_on_status(struct rpcrt_server *server, rpcrt_status_fn *fn,
                       void *arg)
{
    const struct rpcrt__chain_item item = {.interceptor.arg = arg,
                                           .on_status = fn};

    return add(server, &item);
}

enum rpcrt_code
rpcrt_server_on_message(struct rpcrt_server *server,
                        rpcrt_server_message_fn *fn, void *arg)
{
    const struct rpcrt__chain_item item = {.interceptor.arg = arg,
                                           .on_message = fn};

    return add(server, &item);
}

enum rpcrt_code
rpcrt_server_add_logger(struct rpcrt_server *server, rpcrt_call_logger_fn *fn,
                        void *arg)
{
    static const struct rpcrt__observer logger = {.logs = true};
    const struct rpcrt__chain_item item = {
        .interceptor = {.end = fn, .arg = arg, .observer = &logger}};

    return add(server, &item);
}

void *
rpcrt_ctx_slot(struct rpcrt_ctx *ctx, const void *key, size_t size)
{
    return rpcrt__slots_get(&ctx->handling.slots, &ctx->arena, key, size);
}

/* -- running --------------------------------------------------------------- */

/* Mark observer `i` as begun. Returns false if it has seen the call's end already,
 * which a handler can outlive. */
static bool
claim_begin(struct rpcrt_ctx *ctx, unsigned i)
{
    unsigned bits = atomic_load_explicit(&ctx->observed, memory_order_relaxed);

    while (
        (bits & RPCRT__OBSERVED_END) == 0 &&
        !atomic_compare_exchange_weak(&ctx->observed, &bits, bits | 1u << i)) {
    }
    return (bits & RPCRT__OBSERVED_END) == 0;
}

enum rpcrt_code
rpcrt__chain_begin(struct rpcrt_ctx *ctx)
{
    const struct rpcrt__server_chain *chain = &ctx->server->chain;

    for (; ctx->handling.n_intercepted < chain->n_items;
         ctx->handling.n_intercepted++) {
        const struct rpcrt__chain_item *item =
            &chain->items[ctx->handling.n_intercepted];
        enum rpcrt_code code;

        if (item->interceptor.begin == NULL ||
            (item->interceptor.observer != NULL &&
             !claim_begin(ctx, ctx->handling.n_intercepted))) {
            continue;
        }
        code = item->interceptor.begin(item->interceptor.arg, ctx);
        code = code != RPCRT_OK ? code : ctx->handling.stated;
        /* A probe has no token. It skips the rest of the chain, which may rely on
         * the caller's identity. */
        if (code == RPCRT_UNAUTHENTICATED && ctx->input.is_probe) {
            ctx->result = (struct rpcrt__error){.code = RPCRT_OK};
            ctx->handling.stated = RPCRT_OK;
            break;
        }
        if (code != RPCRT_OK) {
            ctx->handling.refused = ctx->handling.is_rejected = true;
            return code == RPCRT_LATER ? RPCRT_INTERNAL : code;
        }
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__chain_message(struct rpcrt_ctx *ctx, const ProtobufCMessage *message,
                     bool is_reply)
{
    unsigned n = ctx->handling.n_intercepted;
    enum rpcrt_code code = RPCRT_OK;

    if (is_reply && rpcrt__has_test_hook()) {
        rpcrt__test_on_message(ctx->served->method->path, message,
                               message != ctx->handling.reply);
    }
    for (unsigned i = 0; i < n && code == RPCRT_OK; i++) {
        const struct rpcrt__chain_item *item =
            &ctx->server->chain.items[is_reply ? n - 1 - i : i];

        if (item->on_message != NULL) {
            rpcrt__failed_here = NULL;
            code = item->on_message(item->interceptor.arg, ctx, message,
                                    ctx->served->file, is_reply);
            if (code == RPCRT_OK && rpcrt__failed_here == ctx) {
                code = ctx->handling.stated;
            }
        }
    }
    return (unsigned)code <= RPCRT_UNAUTHENTICATED
               ? code
               : rpcrt_ctx_fail(ctx, RPCRT_INTERNAL,
                                "%s: a message hook returned %d, which is not "
                                "a status code",
                                ctx->served->method->path, (int)code);
}

/* Return how many items see the end of a call. Leading ones without begin() only
 * watch, so they also see calls that never reached the chain. */
static unsigned
n_ending(const struct rpcrt_ctx *ctx)
{
    unsigned n_watching = ctx->server->chain.n_watching;

    return ctx->handling.n_intercepted > n_watching
               ? ctx->handling.n_intercepted
               : n_watching;
}

static void
run_status_hook(struct rpcrt_ctx *ctx, const struct rpcrt__chain_item *item)
{
    struct rpcrt__error before;
    const char *log_text = ctx->failure.log_text;
    enum rpcrt_code code;

    before.code = ctx->result.code;
    before.cause = ctx->result.cause;
    memcpy(before.text, ctx->result.text, strlen(ctx->result.text) + 1);
    code =
        item->on_status(item->interceptor.arg, ctx, before.code, before.text);
    if (code <= RPCRT_OK || code > RPCRT_UNAUTHENTICATED) {
        /* A failed call has no reply to go with an OK. */
        code = before.code != RPCRT_OK ? before.code : ctx->handling.stated;
    }
    if (code != ctx->result.code) {
        (void)rpcrt_ctx_fail(ctx, code, "%s", "");
    }
    /* Keep the cause of a hidden error for the log. */
    ctx->result.cause = before.cause;
    if (before.code != RPCRT_OK && ctx->failure.log_text == NULL &&
        strcmp(before.text, ctx->result.text) != 0) {
        rpcrt_ctx_set_log_text(ctx, log_text != NULL ? log_text : before.text);
    }
}

void
rpcrt__chain_status(struct rpcrt_ctx *ctx)
{
    for (unsigned i = n_ending(ctx); i-- > 0;) {
        if (ctx->server->chain.items[i].on_status != NULL) {
            run_status_hook(ctx, &ctx->server->chain.items[i]);
        }
    }
}

void
rpcrt__chain_end(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt_call_record record = rpcrt__record_of(ctx, true);
    unsigned n = n_ending(ctx);
    struct rpcrt__report report;

    if (server->chain.shows_call_ids && !server->options.lazy_call_ids) {
        record.call_id = rpcrt_ctx_call_id(ctx);
    }
    rpcrt__report_note_result(ctx);
    report.n_observing = 0;
    if (server->chain.has_observers) {
        rpcrt__report_returned(ctx, &record, &report);
    }
    ctx->handling.is_sealed = true;
    for (unsigned i = server->chain.n_items; i-- > 0;) {
        const struct rpcrt__chain_item *item = &server->chain.items[i];

        if (item->interceptor.observer != NULL && i < report.n_observing) {
            rpcrt__report_count(&report, item);
            rpcrt__report_tell(&report, item);
        } else if (item->interceptor.observer == NULL && i < n &&
                   item->interceptor.end != NULL) {
            item->interceptor.end(item->interceptor.arg, ctx, &record);
        }
    }
    ctx->handling.is_sealed = false;
}

void
rpcrt__chain_warn_sealed(struct rpcrt_ctx *ctx, const char *function,
                         enum rpcrt__logged misuse)
{
    struct rpcrt_server *server = ctx->server;

    if ((atomic_fetch_or(&server->logged, misuse) & misuse) == 0) {
        RPCRT__SERVER_WARN(
            server,
            "%s: %s comes too late in an interceptor's end, because the status "
            "is complete: use rpcrt_server_on_status()",
            ctx->served->method->path, function);
    }
}
