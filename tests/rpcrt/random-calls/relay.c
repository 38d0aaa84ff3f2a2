/*
 * Pass calls on to a backend from one event loop, as event-loop.md describes.
 */
#include "rpcrt/random-calls/servers.h"

#include <rpcrt/queue.h>
#include <string.h>

/* One call that is being passed on. It lives in the incoming call's arena. */
struct relay {
    struct rpcrt_ctx *ctx;
    struct rpcrt_call *call;
    struct plan plan;
    Planned__Part *reply;
    bool requests_ended, has_header;
};

static void
forward_header(struct relay *relay)
{
    const char *id = rpcrt_call_header(relay->call, "id", NULL);

    if (id != NULL && !relay->has_header) {
        relay->has_header =
            rpcrt_ctx_set_header(relay->ctx, "id", id, strlen(id)) == RPCRT_OK;
    }
}

/* Forward requests while the backend has room. Return OK unless the incoming call has failed. */
static enum rpcrt_code
forward_requests(struct relay *relay)
{
    enum rpcrt_code code = rpcrt_ctx_check(relay->ctx);

    while (code == RPCRT_OK && !relay->requests_ended &&
           rpcrt_call_writable(relay->call) > 0) {
        const ProtobufCMessage *request;

        code = rpcrt_ctx_take(relay->ctx, &request);
        if (code == RPCRT_OK &&
            (request == NULL || !rpcrt_call_send(relay->call, request))) {
            rpcrt_call_close_send(relay->call);
            relay->requests_ended = true;
        }
    }
    return code == RPCRT_LATER ? RPCRT_OK : code;
}

static enum rpcrt_code
forward_result(struct relay *relay)
{
    const ProtobufCMessage *reply = NULL;
    enum rpcrt_code code =
        relay->plan.unary
            ? rpcrt_call_take(relay->call, &reply)
            : rpcrt_call_finish(relay->call,
                                relay->plan.reply_stream ? NULL : &reply);

    forward_header(relay);
    if (code == RPCRT_OK && reply != NULL) {
        *relay->reply = *(const Planned__Part *)reply;
    }
    return code;
}

/* Forward what is ready in both directions. Return LATER while the stream goes on. */
static enum rpcrt_code
forward_stream(struct relay *relay)
{
    const ProtobufCMessage *reply;
    enum rpcrt_code code = forward_requests(relay);

    if (code != RPCRT_OK) {
        return code;
    }
    if ((relay->plan.reply_stream && rpcrt_ctx_writable(relay->ctx) == 0) ||
        rpcrt_call_wait_next(relay->call, RPCRT_NO_WAIT) != RPCRT_OK) {
        return RPCRT_LATER;
    }
    if (!relay->plan.reply_stream || !rpcrt_call_next(relay->call, &reply)) {
        return forward_result(relay);
    }
    forward_header(relay);
    code = rpcrt_ctx_reply(relay->ctx, reply);
    return code == RPCRT_OK ? RPCRT_LATER : code;
}

static void
advance(struct rpcrt_ctx *ctx, void *arg)
{
    struct relay *relay = arg;
    struct rpcrt_call *call = relay->call;
    enum rpcrt_code code =
        relay->plan.unary ? forward_result(relay) : forward_stream(relay);

    if (code != RPCRT_LATER) {
        /* Finish first, because the reply borrows the call's memory. */
        rpcrt_ctx_finish(ctx, code);
        rpcrt_call_free(call);
    }
}

void
relay_dispatch(struct rpcrt_queue *queue, unsigned limit)
{
    struct rpcrt_call *call;

    while (limit-- > 0 && (call = rpcrt_queue_next(queue)) != NULL) {
        struct relay *relay = rpcrt_call_tag(call);

        advance(relay->ctx, relay);
    }
}

enum rpcrt_code
relay_serve(const void *table, void *self, struct rpcrt_ctx *ctx,
            const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    const struct service *service = self;
    struct plan plan = handler_identify(service, ctx);
    const struct rpcrt_method *method = &planned_rpc.methods[plan.kind];
    struct relay *relay = rpcrt_ctx_alloc(ctx, sizeof *relay);
    struct rpcrt_call *call;

    (void)table;
    if (relay == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    REQUIRE_OK(rpcrt_call_new(service->backend, RPCRT_NO_DEADLINE, &call));
    *relay = (struct relay){.ctx = ctx,
                            .call = call,
                            .plan = plan,
                            .reply = (Planned__Part *)reply,
                            .requests_ended = !plan.request_stream};
    REQUIRE_OK(rpcrt_call_set_metadata_text(
        call, "id", rpcrt_ctx_metadata(ctx, "id", NULL)));
    rpcrt_call_set_wait_for_ready(call, true);
    rpcrt_call_set_tag(call, relay);
    rpcrt_call_set_parent(call, ctx);
    if (plan.unary) {
        rpcrt_call_start(call, method, request, rpcrt_queue_done,
                         service->queue);
        return RPCRT_LATER;
    }
    rpcrt_call_open(call, method, request);
    REQUIRE_OK(rpcrt_queue_add_stream(service->queue, call));
    return rpcrt_ctx_on_event(ctx, advance, relay);
}
