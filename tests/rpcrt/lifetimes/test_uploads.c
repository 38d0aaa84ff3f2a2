/*
 * An upload's single reply may point into its first message.
 */
#include "rpcrt/lifetimes/rig.h"

#include "server/server.h"

TestSuite(uploads, .timeout = 300);

constexpr unsigned N_PIECES = 5;

static atomic_uint n_taken;

/* Point the reply at the first message, and stop at the last without asking for more. */
static enum rpcrt_code
gather(struct rpcrt_ctx *ctx, lent_item *reply,
       enum rpcrt_code (*next)(struct rpcrt_ctx *, const lent_item **))
{
    const lent_item *piece;
    enum rpcrt_code code;

    while ((code = next(ctx, &piece)) == RPCRT_OK && piece != nullptr) {
        if (reply->size++ == 0) {
            reply->text = piece->text;
        }
        n_taken++;
        if (strcmp(piece->order, "last") == 0) {
            break;
        }
    }
    return code;
}

static enum rpcrt_code
blocking(void *, struct rpcrt_ctx *ctx, lent_item *reply)
{
    return gather(ctx, reply, lent_upload_receive);
}

static void
on_event(struct rpcrt_ctx *ctx, void *reply)
{
    enum rpcrt_code code = gather(ctx, reply, lent_upload_take);

    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
by_events(void *, struct rpcrt_ctx *ctx, lent_item *reply)
{
    return rpcrt_ctx_on_event(ctx, on_event, reply);
}

static const struct lent_service styles[] = {{.upload = blocking},
                                             {.upload = by_events}};

/* Begin an upload, and wait until its handler has the first message. */
static void
begin(struct rpcrt_call *call, size_t size)
{
    unsigned n_before = n_taken;

    lent_upload_open(call);
    cr_assert(lent_upload_send(call, ITEM(.text = text_of(size))), "%s",
              rpcrt_call_message(call));
    bed_await(&n_taken, n_before + 1);
}

static void
complete(struct rpcrt_call *call, size_t size, const char *last_order)
{
    const lent_item *reply;
    static uint8_t noise[1 << 20]; /* which gzip can only halve */
    uint32_t state = 1;

    for (size_t i = 0; i < size && i < sizeof noise; i++) {
        state = state * 1664525 + 1013904223;
        noise[i] = (uint8_t)(state >> 28);
    }
    for (unsigned i = 1; i <= N_PIECES; i++) {
        const lent_item *piece =
            ITEM(.text = "a later piece",
                 .data = {size < sizeof noise ? size : sizeof noise, noise},
                 .order = i == N_PIECES ? last_order : "");

        cr_assert(lent_upload_send(call, piece), "%s",
                  rpcrt_call_message(call));
    }
    expect_ok(call, lent_upload_finish(call, &reply));
    cr_expect_eq(reply->size, N_PIECES + 1);
    expect_text(reply->text, text_of(size), "the first message");
}

BOTH_WAYS(uploads, keep_their_first_message)
{
    for (unsigned style = 0; style < 2; style++) {
        RIG(rig, scheme, .service = &styles[style]);
        CALL(call, rig.channel);
        for (unsigned i = 0; i < 2 * N_SIZES; i++) {
            begin(call, sizes[i / 2]);
            complete(call, sizes[i / 2], i % 2 == 0 ? "last" : "");
        }
    }
}

static size_t
counted(const struct rig *rig)
{
    struct rpcrt_server_stats stats;

    rpcrt_server_get_stats(rig->server, &stats);
    return (size_t)stats.memory_bytes;
}

/* Together, the first messages exceed both the budget and the connection's limit. The
 * later ones are compressed over gRPC, so that the HTTP port must buffer them. */
BOTH_WAYS(uploads, are_not_held_up_by_first_messages)
{
    constexpr size_t size = 1'000'000;
    constexpr unsigned n_calls = 4;
    const struct rpcrt_server_options options = {
        .memory_bytes_max = 7 * size / 2,
        .session_bytes_max = 7 * size / 2,
        .arena_size_max = 3 * size / 2};

    RIG(rig, scheme, .service = &styles[1], .server = &options);
    CALL_ARRAY(calls, n_calls);
    if (strcmp(scheme, "grpc") == 0) {
        COPIES(rpcrt_http_compress_requests(rig.channel));
    }
    for (unsigned i = 0; i < n_calls; i++) {
        calls[i] = bed_call(rig.channel, RPCRT_NO_DEADLINE);
        lent_upload_open(calls[i]);
    }
    while (rig.server->n_calls < n_calls || rig.server->n_streams > 0) {
        bed_sleep_ms(1);
    }
    for (unsigned i = 0; i < n_calls; i++) {
        cr_assert(lent_upload_send(calls[i], ITEM(.text = text_of(size))));
        bed_await(&n_taken, i + 1);
    }
    cr_expect_geq(counted(&rig), n_calls * size);
    for (unsigned i = 0; i < n_calls; i++) {
        complete(calls[i], size, "");
    }
    while (counted(&rig) > 0) {
        bed_sleep_ms(1);
    }
    cr_expect_eq(rig.server->budget.first_bytes, 0);
}
