/*
 * Makes large messages wait near session_bytes_max, as long as waiting helps.
 *
 * A message waits only for bytes of its own direction, so a handler may write
 * before it reads. One that has begun never waits. So the waits form no cycle.
 * Bytes that have stalled count as free: a message then goes ahead, and
 * stream_evict.c ends what has stalled.
 *
 *   who asks                         who is told when there is room
 *   x_reply(), rpcrt_ctx_writable()  the handler, or its callback
 *   a unary call with large replies  it is queued again, before its handler
 *   an HTTP/2 request's message      the transport, which has left it unread
 *   a native client, with ASK        the client, with GRANT
 *
 * A session with few bytes does none of this bookkeeping. All functions need the
 * session's lock, unless they say otherwise.
 */
#ifndef RPCRT_SERVER_ROOM_H
#define RPCRT_SERVER_ROOM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__ledger;
struct rpcrt__session;
struct rpcrt_ctx;

enum rpcrt__way { RPCRT__IN, RPCRT__OUT };

enum rpcrt__motion {
    RPCRT__MOVING,
    RPCRT__QUIET,  /* no progress for a second */
    RPCRT__STALLED /* none for five, and eviction can free them */
};

/* The bytes of all calls and reservations, by way and motion. */
struct rpcrt__held {
    size_t bytes[2][3];
};

/* Return true if a message of `size` bytes may go ahead under the limit `max`. Set
 * `has_backlog` if earlier messages of its stream still wait for their reader. */
bool rpcrt__held_admits(const struct rpcrt__held *held, size_t max,
                        enum rpcrt__way way, size_t size, bool has_backlog);

/* The bytes of one call in one way, or of one reservation. */
struct rpcrt__hold {
    size_t bytes;
    uint32_t position; /* counts the bytes that have moved, and wraps around */
    uint8_t n_quiet;   /* scans since `position` changed */
    uint8_t motion;    /* enum rpcrt__motion */
    bool is_overdue;   /* others have waited too long for it */
};

struct rpcrt__room {
    uint64_t scan_ns; /* when to look for progress; 0: nothing is counted */
    struct rpcrt__ledger *ledger; /* NULL until something is counted */
    uint32_t n_claims;        /* messages that wait, or have a reservation */
    uint32_t n_notices;       /* grants that the sender doesn't know of yet */
    size_t overdrawn;         /* replies that count on top of the limit */
    atomic_uint bulky;        /* a bit for each method that has had one */
    atomic_bool is_congested; /* HTTP: output waits for the connection */
    /* A native client may begin messages without asking until their total cost,
     * `begun`, reaches `allowed`. */
    bool has_asks;
    uint64_t begun;
    uint64_t allowed;
};

/* Free the ledger of a session that is being freed. [no lock] */
void rpcrt__room_clear(struct rpcrt__session *session);

/* Count a call's bytes again, and let those go ahead who now can. */
void rpcrt__room_count(struct rpcrt_ctx *ctx);

/* Return true if a message of `size` bytes may go ahead. Otherwise it gets in line,
 * and asking again succeeds once it has been told. `call` needn't be open. Set
 * `reserves` unless the message will be counted at once. */
bool rpcrt__room_ask(struct rpcrt__session *session, uint64_t call,
                     enum rpcrt__way way, size_t size, bool reserves);

/* Handle a native client's ASK. */
void rpcrt__room_on_ask(struct rpcrt__session *session, uint64_t call,
                        size_t size);

/* Take a message of `size` bytes, which has been counted, off its reservation. */
void rpcrt__room_use(struct rpcrt__session *session, uint64_t call,
                     enum rpcrt__way way, size_t size);

/* Note that the transport has buffered `size` more bytes of a reserved message. */
void rpcrt__room_fill(struct rpcrt__session *session, uint64_t call,
                      size_t size);

/* Drop the claims of a call. Returns true if it was waiting before its handler, so
 * that no thread or queue has it now. */
bool rpcrt__room_forget(struct rpcrt__session *session, uint64_t call);

/* Take the next grant of input that the sender must be told of. Returns false if
 * there is none. */
bool rpcrt__room_next_notice(struct rpcrt__session *session, uint64_t *ret_call,
                             size_t *ret_size);

/* Raise `allowed` if that is due, and return true then. */
bool rpcrt__room_renew(struct rpcrt__session *session);

/* Return the likely size of a call's next reply, if its method has had large ones
 * lately, or else 0. */
size_t rpcrt__room_guess(const struct rpcrt_ctx *ctx);

/* Return true if a unary call must start later, because its reply would probably
 * not fit. It is then queued again, and may be gone already. [no lock] */
bool rpcrt__room_parks(struct rpcrt_ctx *ctx);

/* Note a reply that is ready. If it lacks room only because others are still being
 * sent, try to raise the limit for it. */
void rpcrt__room_on_reply(struct rpcrt_ctx *ctx, size_t size);

/* Look for bytes that have stalled, and for messages that have waited too long.
 * Returns the time of the next scan. */
uint64_t rpcrt__room_tick(struct rpcrt__session *session, uint64_t now_ns);

#endif
