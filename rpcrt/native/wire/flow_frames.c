#include "native/wire/flow_frames.h"

#include "native/wire/native.h"

/* Write a DATA frame's header, followed by the message's size if the message
 * starts here. Sets `*size` to the number of message bytes that fit. Returns
 * the position for those bytes, or NULL if too few fit. */
static uint8_t *
put_head(const struct rpcrt__piece *piece, uint64_t call, bool is_last,
         uint8_t *at, const uint8_t *end, uint32_t *size)
{
    uint32_t start = piece->started ? 0 : 4;
    uint32_t rest = piece->size - piece->done;
    unsigned flags = piece->started ? 0 : RPCRT__START;

    if (!rpcrt__fit((size_t)(end - at), RPCRT__FRAME_SIZE + start, rest,
                    size)) {
        return NULL;
    }
    if (*size == rest && is_last) {
        flags |= RPCRT__END;
    }
    at = rpcrt__put_frame(at, RPCRT__FRAME_DATA, (uint8_t)flags, 0, call,
                          start + *size);
    return start > 0 ? rpcrt__put_u32(at, piece->size) : at;
}

uint8_t *
rpcrt__outflow_put(struct rpcrt__outflow *flow, uint64_t call, bool with_end,
                   uint8_t *at, const uint8_t *end, struct rpcrt__gaps *gaps)
{
    bool end_due = with_end && flow->closed;
    struct rpcrt__piece *piece;
    uint32_t size;

    if (rpcrt__list_empty(&flow->pieces)) {
        if ((size_t)(end - at) < RPCRT__FRAME_SIZE) {
            return NULL;
        }
        flow->end_sent = true;
        return rpcrt__put_frame(at, RPCRT__FRAME_DATA, RPCRT__END, 0, call, 0);
    }
    piece = RPCRT__ELEMENT(flow->pieces.next, struct rpcrt__piece, node);
    end_due = end_due && piece->node.next == &flow->pieces;
    at = put_head(piece, call, end_due, at, end, &size);
    if (at == NULL) {
        return NULL;
    }
    if (!piece->started) {
        piece->started = true;
        flow->window -= (int64_t)rpcrt__piece_cost(piece);
    }
    rpcrt__put_payload(at, piece->bytes + piece->done, size, piece->share,
                       gaps);
    flow->end_sent = end_due && piece->done + size == piece->size;
    (void)rpcrt__outflow_next(flow);
    rpcrt__outflow_taken(flow, piece, size);
    return at + size;
}

uint8_t *
rpcrt__inflow_put_grant(struct rpcrt__inflow *flow, uint64_t call, uint8_t *at,
                        const uint8_t *end)
{
    if ((size_t)(end - at) < RPCRT__FRAME_SIZE + 4) {
        return NULL;
    }
    at = rpcrt__put_frame(at, RPCRT__FRAME_WINDOW, 0, 0, call, 4);
    return rpcrt__put_u32(at, rpcrt__inflow_grant(flow));
}
