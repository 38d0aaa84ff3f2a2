#include "client/retries/replay.h"

#include "client/calls/stream.h"
#include "core/lock.h"

#define SECOND_NS (1000 * RPCRT__MS)

void
rpcrt__replay_begin(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;

    rpcrt__list_init(&stream->replay.pieces);
    stream->replay.size = 0;
    stream->out.retain_sent = rpcrt__sends_stream(call);
}

void
rpcrt__replay_keep(struct rpcrt_call *call, struct rpcrt__piece *piece)
{
    struct rpcrt__replay *replay = &call->stream->replay;
    uint64_t size = (uint64_t)replay->size + piece->size + RPCRT__MESSAGE_COST;

    RPCRT__HOLDS(&call->channel->lock);
    rpcrt__list_append(&replay->pieces, &piece->node);
    if (size > RPCRT__REPLAY_BYTES) {
        rpcrt__replay_release(call);
        return;
    }
    if (replay->size == 0) {
        /* Round up to a whole second, so that many streams wake the timer only
         * once per second. */
        replay->due_s = (uint32_t)(rpcrt__now_ns() / SECOND_NS) + 1 +
                        RPCRT__REPLAY_MS / 1000;
        rpcrt__channel_wake(call->channel, replay->due_s * SECOND_NS);
    }
    replay->size = (uint32_t)size;
}

void
rpcrt__replay_release(struct rpcrt_call *call)
{
    struct rpcrt__call_stream *stream = call->stream;
    struct rpcrt__piece *piece;

    RPCRT__HOLDS(&call->channel->lock);
    while ((piece = RPCRT__TAKE(struct rpcrt__piece, node,
                                &stream->replay.pieces)) != NULL) {
        rpcrt__piece_free(piece);
    }
    stream->replay.size = 0;
    stream->out.retain_sent = false;
}

uint64_t
rpcrt__replay_tick(struct rpcrt_call *call, uint64_t now_ns)
{
    const struct rpcrt__replay *replay = &call->stream->replay;

    RPCRT__HOLDS(&call->channel->lock);
    if (replay->size > 0 && replay->due_s * SECOND_NS <= now_ns) {
        rpcrt__replay_release(call);
    }
    return replay->size > 0 ? replay->due_s * SECOND_NS : RPCRT__NEVER;
}

bool
rpcrt__replay_rewind(struct rpcrt_call *call)
{
    struct rpcrt__replay *replay = &call->stream->replay;
    struct rpcrt__outflow *out = &call->stream->out;
    size_t queued = 0;

    RPCRT__HOLDS(&call->channel->lock);
    if (!out->retain_sent) {
        rpcrt__call_note(call, "the stream was not sent again, because its "
                               "first messages were no longer buffered: open "
                               "it again");
        return false;
    }
    rpcrt__list_move(&out->pieces, &replay->pieces);
    rpcrt__list_move(&replay->pieces, &out->pieces);
    replay->size = 0;
    RPCRT__EACH(struct rpcrt__piece, piece, node, &out->pieces)
    {
        piece->done = 0;
        piece->started = false;
        queued += (size_t)piece->size + RPCRT__MESSAGE_COST;
    }
    /* Raise the limit so that the writable space stays the same. The program
     * may have just checked it, and an event callback must not block in
     * x_send(). */
    out->queued_max += queued - out->queued;
    out->queued = queued;
    out->high_rtt = false;
    out->window = 0; /* until the call has its next connection */
    out->end_sent = false;
    call->stream->allowance.has_asked = false;
    return true;
}

void
rpcrt__replay_shrink_queue(struct rpcrt__outflow *out, size_t writable)
{
    if (!out->high_rtt && !out->closed &&
        out->queued_max > RPCRT_STREAM_QUEUE) {
        size_t excess = out->queued_max - RPCRT_STREAM_QUEUE;
        size_t gain = rpcrt__outflow_writable(out) - writable;

        out->queued_max -= gain < excess ? gain : excess;
    }
}
