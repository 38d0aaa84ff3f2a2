/*
 * See depot.h.
 */
#include "rpcrt/server/bulk/depot.h"

#include "support/stream.h"

#include <poll.h>
#include <rpcrt/http.h>
#include <stdio.h>

/* -- handlers -------------------------------------------------------------- */

static enum rpcrt_code
fetch(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
      Probe__V1__EchoReply *reply)
{
    static uint8_t zeros[DEPOT_HUGE_SIZE];
    struct depot *depot = self;

    (void)ctx;
    depot->n_fetched += request->reply_size > 0;
    reply->payload = (ProtobufCBinaryData){
        request->reply_size,
        request->reply_size == DEPOT_HUGE_SIZE ? zeros : probe_pattern(0)};
    return probe_is_pattern(request->payload, 0) ? RPCRT_OK : RPCRT_DATA_LOSS;
}

static enum rpcrt_code
fetch_together(void *self, struct rpcrt_ctx *ctx,
               const Probe__V1__EchoRequest *request,
               Probe__V1__EchoReply *reply)
{
    struct depot *depot = self;
    unsigned place = depot->n_held++;

    while (!depot->goes_on && place >= depot->n_let_go) {
        bed_sleep_ms(1);
    }
    return fetch(self, ctx, request, reply);
}

static enum rpcrt_code
send_next(struct rpcrt_ctx *ctx, const Probe__V1__Step *step, uint32_t i)
{
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;

    reply.payload = (ProtobufCBinaryData){step->reply_size, probe_pattern(i)};
    return rpcrt_ctx_reply(ctx, &reply.base);
}

static enum rpcrt_code
send_all(struct rpcrt_ctx *ctx, const Probe__V1__Step *step)
{
    enum rpcrt_code code = RPCRT_OK;

    for (uint32_t i = 0; i < step->n_replies && code == RPCRT_OK; i++) {
        code = send_next(ctx, step, i);
    }
    return code;
}

static enum rpcrt_code
download(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *script)
{
    struct depot *depot = self;

    depot->n_fetched++;
    return send_all(ctx, script->steps[0]);
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    const Probe__V1__Step *step;
    enum rpcrt_code code;
    uint64_t i = 0;

    (void)self;
    while ((code = probe_chat_receive(ctx, &step)) == RPCRT_OK &&
           step != NULL && (code = send_all(ctx, step)) == RPCRT_OK) {
        if (!probe_is_pattern(step->payload, i++)) {
            return RPCRT_DATA_LOSS;
        }
    }
    return code;
}

struct progress {
    const Probe__V1__Step *step;
    uint32_t n_done;
};

static void
on_writable(struct rpcrt_ctx *ctx, void *arg)
{
    struct progress *progress = arg;
    enum rpcrt_code code = rpcrt_ctx_check(ctx);

    while (code == RPCRT_OK && progress->n_done < progress->step->n_replies) {
        if (rpcrt_ctx_writable(ctx) == 0) {
            return;
        }
        code = send_next(ctx, progress->step, progress->n_done++);
    }
    rpcrt_ctx_finish(ctx, code);
}

static void
on_readable(struct rpcrt_ctx *ctx, void *arg)
{
    struct progress *progress = arg;
    const Probe__V1__Step *step;
    enum rpcrt_code code;

    while ((code = probe_chat_later_take(ctx, &step)) == RPCRT_OK &&
           step != NULL) {
        if (!probe_is_pattern(step->payload, progress->n_done++)) {
            code = RPCRT_DATA_LOSS;
            break;
        }
    }
    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
go_on_by_events(struct rpcrt_ctx *ctx, rpcrt_ctx_event_fn *fn,
                const Probe__V1__Step *step)
{
    struct progress *progress = rpcrt_ctx_alloc(ctx, sizeof *progress);

    cr_assert_not_null(progress);
    *progress = (struct progress){.step = step};
    return rpcrt_ctx_on_event(ctx, fn, progress);
}

static enum rpcrt_code
download_by_events(void *self, struct rpcrt_ctx *ctx,
                   const Probe__V1__Script *script)
{
    (void)self;
    return go_on_by_events(ctx, on_writable, script->steps[0]);
}

static enum rpcrt_code
upload_by_events(void *self, struct rpcrt_ctx *ctx)
{
    (void)self;
    return go_on_by_events(ctx, on_readable, NULL);
}

/* -- the depot ------------------------------------------------------------- */

static void *
run_loop(void *arg)
{
    struct depot *depot = arg;

    while (!depot->is_closing) {
        (void)poll(&(struct pollfd){depot->server_fd, POLLIN, 0}, 1, 10);
        rpcrt_server_dispatch(depot->server);
    }
    rpcrt_server_free(depot->server);
    return NULL;
}

struct rpcrt_channel *
depot_dial(const struct depot *depot, const char *address)
{
    const struct rpcrt_channel_options options = {
        .message_size_max = depot->takes_huge ? DEPOT_HUGE_SIZE + 100 : 0};
    struct rpcrt_channel *channel;
    char dialed[128];

    (void)snprintf(dialed, sizeof dialed, "%s%s", depot->scheme,
                   strstr(address, "://"));
    channel = bed_channel(dialed, &options);
    if (depot->has_gzip) {
        cr_assert_eq(rpcrt_http_compress_requests(channel), RPCRT_OK);
    }
    return channel;
}

struct rpcrt_server_stats
depot_stats(const struct depot *depot)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(depot->server, &stats);
    return stats;
}

void
depot_open(struct depot *depot, const struct depot *plan)
{
    static const struct probe_service service = {.meet = fetch,
                                                 .hang = fetch_together,
                                                 .pour = download,
                                                 .chat = chat,
                                                 .trickle = download_by_events,
                                                 .chat_later =
                                                     upload_by_events};
    /* Only compress requests, because that takes most of the time. */
    static const struct rpcrt_http_options http = {.gzip_size_min = UINT32_MAX};
    bool is_native = strcmp(plan->scheme, "tcp") == 0;

    *depot = *plan;
    depot->server = bed_server(&plan->options);
    if (plan->has_event_loop) {
        cr_assert_eq(rpcrt_server_fd(depot->server, &depot->server_fd),
                     RPCRT_OK);
    }
    cr_assert_eq(probe_serve(depot->server, &service, depot), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable(depot->server, &http), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(depot->server,
                                     is_native ? "tcp://127.0.0.1:0"
                                               : "http://127.0.0.1:0",
                                     NULL),
                 RPCRT_OK);
    depot->channel = depot_dial(depot, rpcrt_server_address(depot->server, 0));
    if (plan->has_event_loop) {
        cr_assert_eq(pthread_create(&depot->loop, NULL, run_loop, depot), 0);
    }
}

void
depot_close(struct depot *depot)
{
    rpcrt_channel_free(depot->channel);
    depot->is_closing = true;
    if (depot->has_event_loop) {
        cr_assert_eq(pthread_join(depot->loop, NULL), 0);
    } else {
        rpcrt_server_free(depot->server);
    }
}
