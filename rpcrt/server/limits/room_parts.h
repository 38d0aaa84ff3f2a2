/*
 * Shared by the files that implement room.h. All functions need the session's lock.
 *
 *   room.c        the lines of waiting messages: rules 1 to 3
 *   room_reply.c  how unary calls use the lines
 *   room_bytes.c  the accounts of bytes, with overdrafts and loans: rules 6 and 8
 *   room_time.c   the timers: rules 4, 5 and 7
 *   room_check.c  the check of the sums, for sanitizer builds
 */
#ifndef RPCRT_SERVER_LIMITS_ROOM_PARTS_H
#define RPCRT_SERVER_LIMITS_ROOM_PARTS_H

#include "server/sessions/session.h"
#include "server/calls/stream.h"

/* The age at which a claim has waited long enough. */
#define AGE_MAX 60u
#define N_WAYS 3u
/* The ticket of a finished reply, which goes before all others. */
#define HOLDS_WORKER 0u
#define NEWCOMER UINT64_MAX

enum state {
    IS_NEW,
    WAITS,     /* in the line of its way */
    KEEPS_OUT, /* of the line, until its reader has taken the earlier messages */
    IS_UNTOLD, /* granted, but its sender doesn't know yet */
    IS_GRANTED,
    N_STATES
};

/* A message's place in a line, and then its grant. */
struct rpcrt__claim {
    struct rpcrt__idnode by_key;
    struct rpcrt__list node;
    uint64_t call; /* 0: a native client's unary calls */
    enum rpcrt__way way;
    enum state state;
    size_t size;
    size_t reserved;
    uint64_t ticket; /* orders the claims of both directions */
    unsigned age;    /* since it was made, or granted */
};

struct rpcrt__lines {
    struct rpcrt__idmap claims;
    struct rpcrt__list waiting[N_WAYS];  /* by ticket */
    struct rpcrt__list others[N_STATES]; /* oldest first */
    size_t reserved[N_WAYS];
    uint64_t n_tickets;
    size_t least_output; /* since the line last advanced; 0: within the limit */
    bool has_advanced;   /* the oldest claim has got room since the last tick */
};

static inline size_t
limit_of(const struct rpcrt__session *session)
{
    return session->server->options.session_bytes_max;
}

static inline size_t
least(size_t a, size_t b)
{
    return a < b ? a : b;
}

static inline size_t
less(size_t a, size_t b)
{
    return a > b ? a - b : 0;
}

static inline size_t
reserved(const struct rpcrt__room *room, enum rpcrt__way way)
{
    return room->n_claims > 0 ? room->lines->reserved[way] : 0;
}

static inline bool
is_waiting(const struct rpcrt__claim *claim)
{
    return claim != NULL &&
           (claim->state == WAITS || claim->state == KEEPS_OUT);
}

static inline size_t
bytes_of(const struct rpcrt_ctx *ctx)
{
    return ctx->charged + (ctx->stream != NULL ? ctx->stream->charged : 0);
}

static inline size_t
output_of(const struct rpcrt__session *session)
{
    return session->room.queued + session->room.replies;
}

static inline size_t
input_of(const struct rpcrt__session *session)
{
    return less(session->bytes, output_of(session));
}

/* -- room.c ---------------------------------------------------------------- */

/* Returns NULL if the call has no such claim. */
struct rpcrt__claim *rpcrt__claim_find(const struct rpcrt__room *room,
                                       uint64_t call, enum rpcrt__way way);

/* Returns NULL if out of memory. */
struct rpcrt__claim *rpcrt__claim_new(struct rpcrt__session *session,
                                      uint64_t call, enum rpcrt__way way,
                                      size_t size);

/* Free a claim, which may be NULL. */
void rpcrt__claim_drop(struct rpcrt__session *session,
                       struct rpcrt__claim *claim);

/* Put a claim in line, or by rule 2 beside it. */
void rpcrt__claim_line_up(struct rpcrt__session *session,
                          struct rpcrt__claim *claim);

/* Put a finished reply in line, behind the other finished ones only: its memory is
 * spent, and it holds a worker. */
void rpcrt__claim_jump_line(struct rpcrt__session *session,
                            struct rpcrt__claim *claim);

/* Let a message go, and have its sender told. */
void rpcrt__claim_grant(struct rpcrt__session *session,
                        struct rpcrt__claim *claim);

/* Grant the claims that may go, and update `is_crowded`. */
void rpcrt__room_serve(struct rpcrt__session *session);

/* Return true if a finished reply waits on its worker. */
bool rpcrt__room_holds_worker(const struct rpcrt__room *room);

/* -- room_bytes.c ---------------------------------------------------------- */

struct rpcrt__fill rpcrt__room_fill(const struct rpcrt__session *session);

/* Count at most `bytes` of a call's bytes as free. */
void rpcrt__room_set_stalled(struct rpcrt_ctx *ctx, size_t bytes);

/* End the newest calls that have output, large ones first, until the loan is at most `kept` bytes. */
void rpcrt__room_recall(struct rpcrt__session *session, size_t kept,
                        struct rpcrt__deferred *deferred);

/* -- room_time.c ----------------------------------------------------------- */

void rpcrt__room_keep_ticking(struct rpcrt__session *session);

/* Return false while the peer may not borrow, by rule 7. */
bool rpcrt__room_is_read(const struct rpcrt__room *room);

#endif
