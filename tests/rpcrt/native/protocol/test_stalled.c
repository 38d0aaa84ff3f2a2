/*
 * Which clients the server takes for stalled. The real timeout is 30 s, so these
 * tests reach into the session.
 */
#include "rpcrt/native/protocol/peer.h"
#include "server/sessions/session.h"

static atomic_bool misses_a_message;

static enum rpcrt_code
inspect_and_shorten(void *, struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;

    pthread_mutex_lock(&session->lock);
    misses_a_message = session->protocol->stalls(session).gap_ns != 0;
    session->request_ms = 10;
    pthread_mutex_unlock(&session->lock);
    return RPCRT_ABORTED;
}

static void
add_inspector(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor inspector = {.begin =
                                                           inspect_and_shorten};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &inspector), RPCRT_OK);
}

/* Send a call with none of its request's `size` bytes, and return its code. */
static enum rpcrt_code
call_without_bytes(struct peer *peer, uint64_t call, uint32_t size)
{
    struct bytes request = peer_message(peer, 1);
    BYTES(reply);
    struct frame frame;

    if (size == 0) {
        put_call(&request, call, HANG, 0, NULL, 0);
    } else {
        put_call_part(&request, call, HANG, size, NULL, 0);
    }
    cr_assert(peer_send(peer, &request));
    cr_assert(peer_await(peer, STATUS, call, &reply, &frame));
    return (enum rpcrt_code)frame.payload[0];
}

/* Otherwise each idle connection would be cut. */
Test(stalled, is_no_client_whose_messages_have_all_arrived, .timeout = 60)
{
    bed_before_listening = add_inspector;
    BED(bed, "tcp", NULL, NULL);
    PEER(peer, bed.address, 4);
    cr_assert_eq(call_without_bytes(&peer, 1, 0), RPCRT_ABORTED);
    cr_expect_not(misses_a_message);
}

/* The call has no deadline, and would keep its memory for ever. */
Test(stalled, is_a_request_that_stops_after_its_first_frame, .timeout = 60)
{
    bed_before_listening = add_inspector;
    BED(bed, "tcp", NULL, NULL);
    PEER(peer, bed.address, 4);
    cr_assert_eq(call_without_bytes(&peer, 1, 0), RPCRT_ABORTED);
    cr_expect_eq(call_without_bytes(&peer, 2, 100), RPCRT_DEADLINE_EXCEEDED);
}
