/*
 * Round-robin scheduling for the request bodies of an HTTP/2 connection.
 *
 * From 1.65 on, nghttp2's client sends all of the oldest stream's data first, and
 * has no setting against that. A large request would then delay every later call.
 * So each stream may send one frame's worth of bytes in a round, and is deferred
 * until the next.
 */
#ifndef RPCRT_HTTP_CLIENT_H2_ROUNDS_H
#define RPCRT_HTTP_CLIENT_H2_ROUNDS_H

#include "core/list.h"
#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <stdint.h>

/* A connection's current round. */
struct http_rounds {
    uint64_t number;
    uint64_t sent;               /* bytes of all streams in this round */
    struct rpcrt__list deferred; /* the shares that are used up */
};

/* A stream's share of a round. */
struct http_share {
    struct rpcrt__list node; /* in rounds->deferred */
    uint64_t round;          /* the round that `sent` belongs to */
    uint32_t sent;
    int32_t stream;
};

static inline void
http_rounds_init(struct http_rounds *rounds)
{
    *rounds = (struct http_rounds){.number = 0};
    rpcrt__list_init(&rounds->deferred);
}

static inline void
http_share_init(struct http_share *share)
{
    *share = (struct http_share){.round = 0};
    rpcrt__list_init(&share->node);
}

static inline void
http_share_fini(struct http_share *share)
{
    rpcrt__list_remove(&share->node);
}

/* Count a DATA frame of `size` bytes against a stream's share. Returns false if the
 * share is used up. The caller must then defer the stream in nghttp2, and
 * http_rounds_send() resumes it. */
bool http_rounds_admit(struct http_rounds *rounds, struct http_share *share,
                       int32_t stream, size_t size);

/* Send frames, round after round, until there are none, or the socket or the
 * connection's window is full. Returns false if the connection must close. */
bool http_rounds_send(struct http_rounds *rounds, nghttp2_session *session,
                      uint32_t n_streams);

#endif
