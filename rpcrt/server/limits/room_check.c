/*
 * Adds up a session's calls and claims, and compares the result with the running sums of
 * room.h. A wrong sum would otherwise show much later, as a call that waits for ever.
 */
#include "server/limits/room_parts.h"

#ifdef RPCRT__ROOM_IS_CHECKED
#include <stdio.h>
#include <stdlib.h>

static void
expect(const char *name, size_t sum, size_t shares)
{
    if (sum != shares) {
        (void)fprintf(stderr, "a session's %s is %zu, but its shares are %zu\n",
                      name, sum, shares);
        abort();
    }
}

static void
check_calls(const struct rpcrt__session *session)
{
    size_t bytes = 0;
    size_t replies = 0;
    size_t queued = 0;
    size_t stalled = 0;

    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        bytes += bytes_of(ctx);
        replies += rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_CHARGED)
                       ? ctx->charged
                       : 0;
        queued += ctx->stream != NULL ? ctx->stream->queued : 0;
        stalled += ctx->stall.bytes;
    }
    expect("bytes", session->bytes, bytes);
    expect("room.replies", session->room.replies, replies);
    expect("room.queued", session->room.queued, queued);
    expect("room.stalled", session->room.stalled, stalled);
}

/* Add what a list's claims have reserved to `sums`, and return their number. */
static size_t
add_claims(const struct rpcrt__list *list, size_t sums[N_WAYS])
{
    size_t n = 0;

    RPCRT__EACH(struct rpcrt__claim, claim, node, list)
    {
        sums[claim->way] += claim->reserved;
        n++;
    }
    return n;
}

static void
check_claims(const struct rpcrt__room *room)
{
    size_t sums[N_WAYS] = {0};
    size_t n_claims = 0;

    for (unsigned way = 0; way < N_WAYS; way++) {
        n_claims += add_claims(&room->lines->waiting[way], sums);
    }
    for (unsigned state = IS_NEW; state < N_STATES; state++) {
        size_t n = add_claims(&room->lines->others[state], sums);

        if (state == IS_UNTOLD) {
            expect("room.n_notices", room->n_notices, n);
        }
        n_claims += n;
    }
    expect("room.n_claims", room->n_claims, n_claims);
    for (unsigned way = 0; way < N_WAYS; way++) {
        expect("reserved room", room->lines->reserved[way], sums[way]);
    }
}

void
rpcrt__room_check(const struct rpcrt__session *session)
{
    check_calls(session);
    if (session->room.lines != NULL) {
        check_claims(&session->room);
    }
}
#endif
