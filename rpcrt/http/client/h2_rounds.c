/*
 * Round-robin scheduling for request bodies; see h2_rounds.h.
 */
#include "http/client/h2_rounds.h"

/* The bytes that a stream may send in a round: the largest DATA frame. */
#define SHARE_SIZE (16u << 10)

bool
http_rounds_admit(struct http_rounds *rounds, struct http_share *share,
                  int32_t stream, size_t size)
{
    if (share->round != rounds->number) {
        share->round = rounds->number;
        share->sent = 0;
    }
    if (share->sent >= SHARE_SIZE) {
        share->stream = stream;
        rpcrt__list_remove(&share->node);
        rpcrt__list_append(&rounds->deferred, &share->node);
        return false;
    }
    share->sent += (uint32_t)size;
    rounds->sent += size;
    return true;
}

/* Return true if the deferred streams may send again. */
static bool
is_over(const struct http_rounds *rounds, nghttp2_session *session,
        uint32_t n_streams)
{
    if (rpcrt__list_empty(&rounds->deferred)) {
        return false;
    }
    /* Bound the round, because new calls could prolong it for ever. A stream's
     * last frame can take it to almost two shares. */
    if (rounds->sent >= UINT64_C(2) * SHARE_SIZE * n_streams) {
        return true;
    }
    /* Without a window, nghttp2 wants to write nothing even if streams have data. */
    return nghttp2_session_want_write(session) == 0 &&
           nghttp2_session_get_remote_window_size(session) > 0;
}

/* Resume the deferred streams. Returns false if out of memory. */
static bool
start_round(struct http_rounds *rounds, nghttp2_session *session)
{
    rounds->number++;
    rounds->sent = 0;
    RPCRT__EACH(struct http_share, share, node, &rounds->deferred)
    {
        rpcrt__list_remove(&share->node);
        if (nghttp2_session_resume_data(session, share->stream) ==
            NGHTTP2_ERR_NOMEM) {
            return false;
        }
    }
    return true;
}

bool
http_rounds_send(struct http_rounds *rounds, nghttp2_session *session,
                 uint32_t n_streams)
{
    while (nghttp2_session_send(session) == 0) {
        if (!is_over(rounds, session, n_streams)) {
            return true;
        }
        if (!start_round(rounds, session)) {
            return false;
        }
    }
    return false;
}
