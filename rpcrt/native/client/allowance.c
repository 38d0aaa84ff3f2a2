#include "native/client/allowance.h"

#include "native/client/connection.h"

uint8_t *
rpcrt__allowance_ask(struct rpcrt__own_allowance *own, uint64_t call,
                     uint64_t cost, uint8_t *at, const uint8_t *end)
{
    if (own->has_asked) {
        return at;
    }
    if ((size_t)(end - at) < RPCRT__FRAME_SIZE + RPCRT__ROOM_SIZE) {
        return NULL;
    }
    own->has_asked = true;
    return rpcrt__put_room(at, RPCRT__FRAME_ASK, call, (uint32_t)cost);
}

void
rpcrt__allowance_on_grant(struct rpcrt__native_connection *connection,
                          const struct rpcrt__frame *frame)
{
    uint64_t id = rpcrt__get_u64(frame->payload);
    const struct rpcrt__own_allowance own = {
        .left = rpcrt__get_u32(frame->payload + 8)};
    struct rpcrt_call *call = rpcrt__connection_find(&connection->base, id);

    if (id == 0) {
        /* A request that the grant doesn't cover asks again. */
        connection->allowance.singles = own;
        rpcrt__list_move(&connection->base.set_aside,
                         &connection->base.sending);
    } else if (call != NULL && call->streaming) {
        call->stream->allowance = own;
        rpcrt__call_stream_schedule(call);
    }
}
