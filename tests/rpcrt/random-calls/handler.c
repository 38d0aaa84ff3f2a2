/*
 * Answer each call as its plan says: blocking, from events, or later from another thread.
 */
#include "rpcrt/random-calls/servers.h"

#include "core/clock.h"
#include "support/probe.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* One run of the handler. It lives in the call's arena. */
struct run {
    struct service *service;
    struct rpcrt_ctx *ctx;
    struct plan plan;
    Planned__Part *reply;
    unsigned n_received, n_sent;
    bool requests_ended;
    enum rpcrt_code code;
    uint64_t due_ns;
    struct run *next; /* in `deferred` */
};

static pthread_mutex_t deferred_lock = PTHREAD_MUTEX_INITIALIZER;
static struct run *deferred;

/* -- limits ---------------------------------------------------------------- */

/* Add `change` to a number of handlers, and check it against a limit unless that is 0. */
static void
count(const struct run *run, atomic_uint *counter, int change, unsigned limit,
      const char *limit_name)
{
    unsigned n = ADD(*counter, (unsigned)change) + (unsigned)change;

    /* A backend has no limits. */
    if (limit != 0 && n > limit && !setup.relays) {
        history_fail(run->plan.id, "%u handlers run, above %s", n, limit_name);
    }
}

static void
count_running(const struct run *run, int change)
{
    enum kind kind = run->plan.kind;

    count(run, &run->service->n_running[kind], change,
          setup.running_calls_max[kind], "the method's limit");
    if (kind != NONBLOCKING || setup.running_calls_max[kind] != 0) {
        count(run, &run->service->n_pooled, change,
              setup.server.running_calls_max, "running_calls_max");
    }
}

/* -- unary calls ----------------------------------------------------------- */

static void
defer(struct run *run)
{
    pthread_mutex_lock(&deferred_lock);
    run->next = deferred;
    deferred = run;
    pthread_mutex_unlock(&deferred_lock);
}

void
handler_finish_due(void)
{
    struct run *run, *next;

    pthread_mutex_lock(&deferred_lock);
    run = deferred;
    deferred = NULL;
    pthread_mutex_unlock(&deferred_lock);
    for (; run != NULL; run = next) {
        next = run->next;
        if (run->due_ns <= rpcrt__now_ns()) {
            count_running(run, -1);
            rpcrt_ctx_finish(run->ctx, run->code);
        } else {
            defer(run);
        }
    }
}

static enum rpcrt_code
serve_unary(struct run *run)
{
    *run->reply = plan_message(FOR_REPLY, run->plan.id, 0);
    count_running(run, 1);
    if (!run->plan.uses_events && run->plan.delay_ms > 0) {
        count(run, &run->service->n_blocking, 1, setup.server.workers_max,
              "workers_max");
        bed_sleep_ms(run->plan.delay_ms);
        ADD(run->service->n_blocking, -1u);
    }
    if (!run->plan.uses_events || run->plan.delay_ms == 0) {
        count_running(run, -1);
        return run->code;
    }
    run->due_ns = rpcrt__deadline_ns(rpcrt__now_ns(), run->plan.delay_ms);
    defer(run);
    return RPCRT_LATER;
}

/* -- streams --------------------------------------------------------------- */

static enum rpcrt_code
send_reply(struct run *run)
{
    Planned__Part reply = plan_message(FOR_REPLY, run->plan.id, run->n_sent);

    if (run->plan.uses_events && rpcrt_ctx_writable(run->ctx) == 0) {
        enum rpcrt_code code = rpcrt_ctx_check(run->ctx);

        return code == RPCRT_OK ? RPCRT_LATER : code;
    }
    run->n_sent++;
    return rpcrt_ctx_reply(run->ctx, &reply.base);
}

static enum rpcrt_code
receive_request(struct run *run)
{
    const ProtobufCMessage *request;
    enum rpcrt_code code = run->plan.uses_events
                               ? rpcrt_ctx_take(run->ctx, &request)
                               : rpcrt_ctx_receive(run->ctx, &request);

    if (code != RPCRT_OK) {
        return code;
    }
    if (request != NULL) {
        history_check_message(request, FOR_REQUEST, run->plan.id,
                              run->n_received++);
    } else if (run->n_received != run->plan.n_requests) {
        history_fail(run->plan.id, "a clean end after %u requests",
                     run->n_received);
    }
    run->requests_ended = request == NULL || run->plan.ends_early;
    return RPCRT_OK;
}

/* Send one reply for each request, and the rest after the last. Return LATER to wait for an event. */
static enum rpcrt_code
advance_stream(struct run *run)
{
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK) {
        if (run->plan.reply_stream && run->n_sent < run->plan.n_replies &&
            (run->requests_ended || run->n_sent < run->n_received)) {
            code = send_reply(run);
        } else if (!run->requests_ended) {
            code = receive_request(run);
        } else {
            if (!run->plan.reply_stream) {
                *run->reply = plan_message(FOR_REPLY, run->plan.id, 0);
            }
            return run->code;
        }
    }
    return code;
}

static void
on_event(struct rpcrt_ctx *ctx, void *run)
{
    enum rpcrt_code code =
        rpcrt_ctx_timer_pending(ctx) ? RPCRT_LATER : advance_stream(run);

    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
serve_stream(struct run *run)
{
    enum rpcrt_code code =
        run->plan.sets_header ? rpcrt_ctx_send_headers(run->ctx) : RPCRT_OK;

    if (code != RPCRT_OK) {
        REQUIRE(setup.harsh);
        return code;
    }
    if (!run->plan.uses_events) {
        bed_sleep_ms(run->plan.delay_ms);
        return advance_stream(run);
    }
    if (run->plan.delay_ms > 0) {
        rpcrt_ctx_wake_in(run->ctx, (int)run->plan.delay_ms);
    }
    return rpcrt_ctx_on_event(run->ctx, on_event, run);
}

/* -- every call ------------------------------------------------------------ */

struct plan
handler_identify(const struct service *service, struct rpcrt_ctx *ctx)
{
    const char *text = rpcrt_ctx_metadata(ctx, "id", NULL);
    unsigned id = text != NULL ? (unsigned)strtoul(text, NULL, 10) : 0;
    struct plan plan = plan_call(id);

    REQUIRE(id > 0 && id <= CALLS_MAX);
    REQUIRE(strcmp(rpcrt_ctx_method(ctx),
                   planned_rpc.methods[plan.kind].path) == 0);
    ADD(history.calls[id].n_doomed_runs, service->doomed);
    return plan;
}

enum rpcrt_code
handler_serve(const void *table, void *self, struct rpcrt_ctx *ctx,
              const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    struct plan plan = handler_identify(self, ctx);
    unsigned attempt = ADD(history.calls[plan.id].n_runs, 1);
    struct run *run = rpcrt_ctx_alloc(ctx, sizeof *run);

    (void)table;
    if (run == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    *run = (struct run){.service = self,
                        .ctx = ctx,
                        .plan = plan,
                        .reply = (Planned__Part *)reply,
                        .requests_ended = !plan.request_stream,
                        .code = attempt < plan.n_aborted ? RPCRT_ABORTED
                                                         : plan.code};
    if (!plan.request_stream) {
        history_check_message(request, FOR_REQUEST, plan.id, 0);
    }
    if (setup.gzip_replies && plan.id % 3 == 0) {
        rpcrt_http_compress(ctx);
    }
    if (plan.sets_header) {
        const char *id = rpcrt_ctx_metadata(ctx, "id", NULL);

        if (rpcrt_ctx_set_header(ctx, "id", id, strlen(id)) != RPCRT_OK) {
            return rpcrt_ctx_no_memory(ctx);
        }
    }
    return plan.unary ? serve_unary(run) : serve_stream(run);
}
