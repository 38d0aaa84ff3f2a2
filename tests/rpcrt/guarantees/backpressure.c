/*
 * Backpressure: a slow reader blocks its own sender, and no other call.
 *
 * No event says that a sender has stalled, so these claims wait until it has been still for a
 * while. A busy machine can end that wait early, which makes a claim weaker but never fails it.
 */
#include "table.h"
#include "transfer.h"

#include "support/stream.h"

#define PIECE 32768u
#define MIB (1048576u / PIECE)
#define ENDLESS                                                                \
    (128 * MIB) /* more than all windows and socket buffers on the way */
#define DOZENS                                                                 \
    56u /* their full windows stay below the server's limit for a connection */
#define THOUSAND 1000u

struct streams {
    unsigned n;
    Notary__Task task; /* all have its size */
    struct rpcrt_call *calls[THOUSAND];
    struct rpcrt_channel *channels[THOUSAND]; /* with MANY_USERS */
    uint32_t n_sent[THOUSAND];
};

#define UNREAD(...) OPEN_AS(streams, open_unread, close_streams, __VA_ARGS__)
#define STALLED(...) OPEN_AS(streams, open_stalled, close_streams, __VA_ARGS__)

/* Open `n` downloads, and let them fill their windows. */
static void
open_unread(struct streams *streams, struct stage *stage, unsigned n,
            uint32_t n_pieces)
{
    *streams = (struct streams){
        .n = n, .task = TRANSFER(stage, RETURN, n_pieces, PIECE)};
    for (unsigned i = 0; i < n; i++) {
        streams->calls[i] = bed_call(stage->channel, 2 * STAGE_TIMEOUT_MS);
        notary_download_open(streams->calls[i], &streams->task);
    }
    for (unsigned i = 0; i < n; i++) {
        cr_assert_eq(rpcrt_call_wait_next(streams->calls[i], STAGE_TIMEOUT_MS),
                     RPCRT_OK, "stream %u gets nothing", i);
    }
    (void)await_standstill(&stage->record->n_sent);
}

/* Open `n` uploads whose handlers don't read, and fill their windows. */
static void
open_stalled(struct streams *streams, struct stage *stage, unsigned n,
             uint32_t n_pieces)
{
    unsigned still_ms = 0;

    *streams = (struct streams){.n = n};
    for (unsigned i = 0; i < n; i++) {
        struct rpcrt_channel *channel = stage->channel;

        if (stage->setup & MANY_USERS) {
            channel = streams->channels[i] = stage_dial(stage);
        }
        streams->task = TRANSFER(stage, HOLD, n_pieces, PIECE);
        streams->calls[i] = bed_call(channel, 2 * STAGE_TIMEOUT_MS);
        transfer_begin_upload(streams->calls[i], &streams->task);
    }
    bed_await(&stage->record->n_held, n);
    while (still_ms++ < 300) {
        for (unsigned i = 0; i < n; i++) {
            while (streams->n_sent[i] < n_pieces &&
                   rpcrt_call_writable(streams->calls[i]) > 0 &&
                   transfer_send(streams->calls[i], &streams->task,
                                 streams->n_sent[i])) {
                streams->n_sent[i]++;
                still_ms = 0;
            }
        }
        bed_sleep_ms(1);
    }
}

static void
close_streams(struct streams *streams)
{
    for (unsigned i = 0; i < streams->n; i++) {
        rpcrt_call_free(streams->calls[i]);
        rpcrt_channel_free(streams->channels[i]);
    }
}

static void
expect_small_call(struct stage *stage)
{
    Notary__Task task = TASK(stage, RETURN);
    const Notary__Receipt *receipt;
    STAGE_CALL(call, stage);

    expect_ok(call, notary_unmarked(call, &task, &receipt));
}

/* Move more than a connection's spare window in each direction, between two small calls. */
static void
expect_service(struct stage *stage)
{
    Notary__Task task = TRANSFER(stage, RETURN, 16 * MIB, PIECE);
    STAGE_CALL(call, stage);

    expect_small_call(stage);
    transfer_begin_upload(call, &task);
    transfer_finish_upload(call, &task, 0);
    notary_download_open(call, &task);
    transfer_read(call, &task);
    expect_ok(call, transfer_end(call));
    expect_small_call(stage);
}

void
slow_reader_blocks_the_handler(struct stage *stage)
{
    UNREAD(one, stage, 1, ENDLESS);

    cr_assert_lt(stage->record->n_sent, ENDLESS);
    one.task.n_pieces = (uint32_t)stage->record->n_sent + 1;
    transfer_read(one.calls[0], &one.task);
}

void
slow_handler_blocks_the_sender(struct stage *stage)
{
    STALLED(one, stage, 1, ENDLESS);

    cr_assert_lt(one.n_sent[0], ENDLESS);
    stage_release(stage);
    one.task.n_pieces = one.n_sent[0] + MIB;
    transfer_finish_upload(one.calls[0], &one.task, one.n_sent[0]);
}

void
unread_streams_block_no_call(struct stage *stage)
{
    UNREAD(many, stage, DOZENS, 2 * MIB);

    expect_service(stage);
    for (unsigned i = 0; i < many.n; i++) {
        transfer_read(many.calls[i], &many.task);
        expect_ok(many.calls[i], transfer_end(many.calls[i]));
    }
}

void
stalled_uploads_block_no_call(struct stage *stage)
{
    STALLED(many, stage, DOZENS, 3 * MIB / 2);

    expect_service(stage);
    stage_release(stage);
    for (unsigned i = 0; i < many.n; i++) {
        transfer_finish_upload(many.calls[i], &many.task, many.n_sent[i]);
    }
}

void
stalled_uploads_block_no_other_user(struct stage *stage)
{
    stalled_uploads_block_no_call(stage);
}

/* Check only the neighbours here and below: at its limit, the server may end the streams. */
void
thousand_unread_block_no_call(struct stage *stage)
{
    UNREAD(many, stage, THOUSAND, 6);

    expect_service(stage);
}

void
thousand_stalled_block_no_call(struct stage *stage)
{
    STALLED(many, stage, THOUSAND, 6);

    expect_service(stage);
}
