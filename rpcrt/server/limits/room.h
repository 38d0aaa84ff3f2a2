/*
 * Makes a message wait, or else borrow, where session_bytes_max would make a call fail.
 *
 * 1. A message goes at once if it is small, or if it fits under the mark and nobody
 *    waits.
 * 2. Otherwise it waits until its stream's reader has taken the earlier ones, and then in
 *    one line, for room up to a step above the mark.
 * 3. Above that is room for what can't wait, and for the first message of a direction
 *    that holds next to nothing, so that no direction blocks the other. That message
 *    may borrow, if it is a reply or replies have borrowed. Requests leave room for
 *    a reply.
 * 4. Streams that haven't moved for 5 s count as free, and stream_evict.c ends them.
 * 5. A message goes anyway after 10 s: after 60 s while the link is busy, after 2 s if
 *    HTTP requests that have begun fill the room and don't arrive, and after 1 s if it
 *    holds a worker while calls wait for one. On a busy link, the 60 s start again
 *    while the line advances or the output above the limit shrinks.
 * 6. Output that can wait no longer, and doesn't fit, borrows from the server. So does
 *    input that only output keeps out. It fails only if nothing is left to lend.
 * 7. A peer that doesn't read for 5 s loses its loan, and with it its newest output. It keeps
 *    what fits into the overdraft by then, and for 60 s as much as its requests hold.
 * 8. All loans are recalled when a limit of the whole server would reject a call
 *    while another session has a loan. That call goes on.
 *
 * A step is an eighth of the limit. By default the mark is the limit itself, and the two
 * steps above it come out of the server's overdraft. With a set limit, or without
 * overdraft left, the mark is two steps below the limit. Only real bytes count, and
 * those that have been granted. Unlike a loan, an overdraft is never recalled.
 * tests/rpcrt/native/credits/test_room.c searches for deadlocks.
 *
 *   who asks                         who is told when there is room
 *   x_reply(), rpcrt_ctx_writable()  the handler, or its callback
 *   a unary call behind large        it is queued again, before its handler
 *     replies of its method
 *   a finished unary reply           its worker, which waits at the head of the line
 *   an HTTP/2 request's message      the transport, which has left it unread
 *   a native client, with ASK        the client, with GRANT
 *
 * All functions need the session's lock, unless they say otherwise.
 */
#ifndef RPCRT_SERVER_LIMITS_ROOM_H
#define RPCRT_SERVER_LIMITS_ROOM_H

#include "core/asan.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__deferred;
struct rpcrt__lines;
struct rpcrt__session;
struct rpcrt_ctx;
struct rpcrt_server;

enum rpcrt__way {
    RPCRT__IN,
    RPCRT__OUT,
    RPCRT__TURN /* not bytes, but a right that one call has at a time */
};

/* Bytes that a server lets its sessions hold above their limits, all together. */
struct rpcrt__fund {
    atomic_size_t max; /* never falls */
    atomic_size_t used;
};

/* How full a session is. */
struct rpcrt__fill {
    size_t limit; /* session_bytes_max */
    size_t
        ceiling; /* the limit, and the overdraft that other sessions have left */
    size_t held[2]; /* by way, with what is granted */
    size_t stalled; /* the part of `held` that counts as free */
    size_t loan;    /* what it has borrowed above the ceiling, and still may */
    size_t largest; /* message_size_max */
};

static inline size_t
rpcrt__fill_step(const struct rpcrt__fill *fill)
{
    return fill->limit / 8;
}

static inline size_t
rpcrt__fill_mark(const struct rpcrt__fill *fill)
{
    size_t mark = fill->ceiling - 2 * rpcrt__fill_step(fill);

    return mark < fill->limit ? mark : fill->limit;
}

/* Return the bytes that are left below `level`. */
static inline size_t
rpcrt__fill_left(const struct rpcrt__fill *fill, size_t level)
{
    size_t used =
        fill->held[RPCRT__IN] + fill->held[RPCRT__OUT] - fill->stalled;

    return level > used ? level - used : 0;
}

/* Decide whether the first message in the line of `way` may go: rules 2 and 3.
 * `is_behind` says that a message of the other way has waited longer. */
static inline bool
rpcrt__fill_admits(const struct rpcrt__fill *fill, enum rpcrt__way way,
                   size_t size, bool is_behind)
{
    size_t step = rpcrt__fill_step(fill);
    size_t roof = fill->ceiling + fill->loan;
    size_t reply = fill->largest < 3 * step ? fill->largest : 3 * step;

    if (fill->held[way] <= step / 4) {
        /* A grant doesn't reserve a loan, so a request rather waits. */
        bool borrows =
            way == RPCRT__OUT || (fill->held[RPCRT__OUT] > fill->ceiling &&
                                  fill->held[way] + size <= fill->limit);

        return size <= rpcrt__fill_left(fill, borrows ? roof : fill->ceiling);
    }
    /* A call keeps its request until it has replied. */
    if (way == RPCRT__IN &&
        fill->held[way] + size + reply > roof + fill->stalled) {
        return false;
    }
    return !is_behind &&
           size <= rpcrt__fill_left(fill, rpcrt__fill_mark(fill) + step);
}

/* A call's part of rules 4 and 5. */
struct rpcrt__stall {
    size_t bytes;    /* that count as free */
    uint8_t n_quiet; /* ticks without a move */
    bool is_overdue; /* by rule 5, so moving doesn't help */
};

/* Any file may read this, but only room*.c and their headers write it. */
struct rpcrt__room {
    uint64_t tick_ns;           /* 0: the session is far from its limit */
    uint64_t n_moves;           /* session->n_moves at the last tick */
    struct rpcrt__lines *lines; /* NULL until the first claim */
    uint32_t n_claims;          /* messages that wait, or have a grant */
    uint32_t n_notices;         /* grants that the sender doesn't know of yet */
    /* These five are parts of session->bytes. */
    size_t queued;    /* streams' output */
    size_t replies;   /* single replies */
    size_t stalled;   /* what counts as free */
    size_t overdrawn; /* what is above the limit, out of server->overdraft */
    size_t borrowed;  /* what is above that, out of server->loans */
    size_t arrived;   /* bytes received since the last tick */
    /* A method that has no large message waiting, or NULL: see room_reply.c. */
    const struct rpcrt__served *small_method;
    uint32_t sent;    /* output that has left since `n_unread` was 0 */
    uint8_t n_unread; /* ticks above the limit in which too little has left */
    atomic_bool is_congested; /* HTTP: output waits for the connection */
    /* A native client may begin messages without asking until their total cost,
     * `begun`, reaches `allowed`. */
    bool has_asks;
    uint64_t begun;
    uint64_t allowed;
    size_t allowance; /* the most that the last renewal could give */
};

/* -- what the session reports ---------------------------------------------- */

static inline void
rpcrt__room_set_asks(struct rpcrt__room *room, bool has_asks)
{
    room->has_asks = has_asks;
}

/* [no lock] */
static inline void
rpcrt__room_set_congested(struct rpcrt__room *room, bool is_congested)
{
    atomic_store_explicit(&room->is_congested, is_congested,
                          memory_order_relaxed);
}

static inline void
rpcrt__room_note_begun(struct rpcrt__room *room, uint64_t cost)
{
    room->begun += cost;
}

static inline void
rpcrt__room_note_arrived(struct rpcrt__room *room, size_t size)
{
    room->arrived += size;
}

static inline void
rpcrt__room_note_sent(struct rpcrt__room *room, size_t size)
{
    room->sent += (uint32_t)size;
}

static inline void
rpcrt__room_note_large_output(struct rpcrt__room *room)
{
    room->small_method = NULL;
}

static inline void
rpcrt__room_add_reply(struct rpcrt__room *room, size_t size)
{
    room->replies += size;
}

static inline void
rpcrt__room_remove_reply(struct rpcrt__room *room, size_t size)
{
    room->replies -= size;
}

/* Set a stream's `*share` of `queued`. */
static inline void
rpcrt__room_set_queued(struct rpcrt__room *room, size_t *share, size_t size)
{
    room->queued += size - *share;
    *share = size;
}

/* -- checking the sums ----------------------------------------------------- */

/* The most calls and claims that are walked after every change. A larger session is
 * checked only at its ticks and its end, or the time would be quadratic. */
#define RPCRT__ROOM_WALK_MAX 64u

/* In a sanitizer's build, abort unless each sum equals the shares of the session's calls
 * and claims. */
#if defined(RPCRT__ASAN) || defined(__SANITIZE_THREAD__)
#define RPCRT__ROOM_IS_CHECKED 1
void rpcrt__room_check(const struct rpcrt__session *session);
#else
#define rpcrt__room_check(session) ((void)(session))
#endif

/* -- waiting and borrowing ------------------------------------------------- */

/* Return the loan, and then the overdraft, as far as the session doesn't use them. */
void rpcrt__room_repay(struct rpcrt__session *session);

/* Free the claims of a session that is being freed. [no lock] */
void rpcrt__room_clear(struct rpcrt__session *session);

/* Note that a call's bytes have changed, and let those go who now can. */
void rpcrt__room_count(struct rpcrt_ctx *ctx);

/* Return true if a large message of `size` bytes might have to wait. */
bool rpcrt__room_is_tight(const struct rpcrt__session *session, size_t size);

/* Return true if a message of `size` bytes may go. Otherwise it gets in line, and
 * asking again succeeds once it has been told. `call` needn't be open. Set
 * `reserves` unless the message will be counted at once. */
bool rpcrt__room_ask(struct rpcrt__session *session, uint64_t call,
                     enum rpcrt__way way, size_t size, bool reserves);

/* Handle a native client's ASK. */
void rpcrt__room_on_ask(struct rpcrt__session *session, uint64_t call,
                        size_t size);

/* Give up the grant of a message that has been counted, or won't be sent. */
void rpcrt__room_use(struct rpcrt__session *session, uint64_t call,
                     enum rpcrt__way way);

/* Drop the claims of a call. Returns true if its output was waiting. For a unary
 * call that isn't handled, that means that no thread or queue has it now. */
bool rpcrt__room_forget(struct rpcrt__session *session, uint64_t call);

/* Take the next grant of input that the sender must be told of. Returns false if
 * there is none. */
bool rpcrt__room_next_notice(struct rpcrt__session *session, uint64_t *ret_call,
                             size_t *ret_size);

/* Renew `allowed` if that is due, and return true then. */
bool rpcrt__room_renew(struct rpcrt__session *session);

/* Return the size of a message that a stream's method has waiting for this connection,
 * as a guess for the stream's next one. Returns 0 if there is none to go by. */
size_t rpcrt__room_message_ahead(const struct rpcrt_ctx *ctx);

/* Return true if a unary call must start later. It is then queued again, and may be
 * gone already. [no lock] */
bool rpcrt__room_parks(struct rpcrt_ctx *ctx);

/* Wait on this worker until the finished reply of a handled call has room. Returns false
 * if the call has ended meanwhile, and is gone. [lock dropped while waiting] */
bool rpcrt__room_await_reply(struct rpcrt_ctx *ctx);

/* Try to raise the session's limit so that `more` bytes fit. */
bool rpcrt__room_overdraw(struct rpcrt__session *session, enum rpcrt__way way,
                          size_t more);

/* Apply rules 4, 5 and 7. Returns the time of the next tick. */
uint64_t rpcrt__room_tick(struct rpcrt__session *session, uint64_t now_ns,
                          struct rpcrt__deferred *deferred);

/* Rule 8: ask this before a limit of the whole server rejects a call of `session`.
 * Returns true if loans are being recalled instead. */
bool rpcrt__loans_give_way(const struct rpcrt__session *session);

/* Recall all loans, if that has been asked for. [no lock] */
void rpcrt__loans_tick(struct rpcrt_server *server);

#endif
