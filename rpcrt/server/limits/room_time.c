/*
 * Ends the waits that last too long, and finds stalled streams and peers that don't
 * read: see room.h. A session ticks once a second while it is near its limit.
 */
#include "server/limits/room_parts.h"

/* Count time in ticks, so that a pause of this process stalls nobody. */
#define TICK_NS (1000 * RPCRT__MS)
#define STALLED_TICKS 5u
/* A tick adds one of these to a claim's age, by the state of the link. */
enum link { BUSY = 1, IDLE = 6, JAMMED = 30 };
/* A link is busy if it receives so many bytes in a tick. */
#define BUSY_SIZE (256u << 10)
/* A peer reads if it takes this share of its debt within STALLED_TICKS. */
#define REPAID_SHARE 128u

void
rpcrt__room_keep_ticking(struct rpcrt__session *session)
{
    if (session->room.tick_ns == 0) {
        session->room.tick_ns = rpcrt__now_ns() + TICK_NS;
        rpcrt__session_set_alarm(session, session->room.tick_ns);
    }
}

/* -- peers that don't read ------------------------------------------------- */

/* Return the bytes that the peer must read to keep its loan. */
static size_t
instalment(const struct rpcrt__room *room)
{
    return RPCRT__UNASKED_MAX +
           (room->overdrawn + room->borrowed) / REPAID_SHARE;
}

bool
rpcrt__room_is_read(const struct rpcrt__room *room)
{
    return room->n_unread < STALLED_TICKS || room->sent >= instalment(room);
}

/* Rule 7. Without a loan, requests would have waited in line for AGE_MAX ticks, so
 * for that long they cost no reply. */
static void
check_reading(struct rpcrt__session *session, struct rpcrt__deferred *deferred)
{
    struct rpcrt__room *room = &session->room;

    rpcrt__room_repay(session);
    if (room->sent >= instalment(room) ||
        output_of(session) < instalment(room) ||
        session->bytes <= limit_of(session) / 4) {
        room->sent = 0;
        room->n_unread = 0;
    } else if (session->bytes > limit_of(session) && room->n_unread < AGE_MAX) {
        room->n_unread++;
    }
    if (!rpcrt__room_is_read(room)) {
        rpcrt__room_recall(session,
                           room->n_unread < AGE_MAX ? input_of(session) : 0,
                           deferred);
    }
}

/* -- messages that wait ---------------------------------------------------- */

/* Messages that have begun may be stuck in a proxy, behind those that wait there. */
static enum link
link_of(const struct rpcrt__session *session)
{
    size_t begun = 0;

    if (atomic_load(&session->room.is_congested) ||
        !rpcrt__list_empty(&session->outbox) ||
        session->room.arrived >= BUSY_SIZE) {
        return BUSY;
    }
    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        begun += ctx->unfinished > 0 ? bytes_of(ctx) : 0;
    }
    return session->protocol->waits_in_transit && begun > session->bytes / 2 &&
                   session->room.arrived < RPCRT__UNASKED_MAX
               ? JAMMED
               : IDLE;
}

/* Return true if the line has come closer to its room since the last tick. Only a new
 * low of the output counts, because small messages may refill it for ever. */
static bool
has_moved(struct rpcrt__session *session)
{
    struct rpcrt__lines *lines = session->room.lines;
    size_t output =
        output_of(session) > limit_of(session) ? output_of(session) : 0;
    bool has = lines->has_advanced ||
               (output > 0 &&
                (lines->least_output == 0 || output < lines->least_output));

    if (has) {
        lines->least_output = output;
    }
    lines->has_advanced = false;
    return has;
}

/* Return true if the session's finished replies hold workers that other calls wait
 * for. The overdraft must then take a reply from each worker, the reserve's too. */
static bool
must_free_workers(const struct rpcrt__session *session)
{
    struct rpcrt_server *server = session->server;
    struct rpcrt__executor_stats pool;

    if (!rpcrt__room_holds_worker(&session->room)) {
        return false;
    }
    pool = rpcrt__executor_stats(server->executor);
    if (pool.n_waiting > 0 && pool.n_busy > server->options.workers_max &&
        server->has_reserve && server->overdraft.max > 0) {
        rpcrt__overdraft_set(server,
                             server->options.workers_max + RPCRT__RESERVE_MAX);
    }
    return pool.n_waiting > 0;
}

/* Rule 5, and the end of unused grants. Returns true if a message has waited too
 * long for bytes. */
static bool
age_claims(struct rpcrt__session *session)
{
    struct rpcrt__lines *lines = session->room.lines;
    enum link age = link_of(session);
    bool frees_workers = must_free_workers(session);
    bool is_moving = has_moved(session) && age == BUSY;
    bool is_overdue = false;

    RPCRT__EACH(struct rpcrt__claim, claim, node, &lines->others[IS_GRANTED])
    {
        if ((claim->age += age) >= AGE_MAX) {
            rpcrt__claim_drop(session, claim);
        }
    }
    for (unsigned way = 0; way < N_WAYS; way++) {
        RPCRT__EACH(struct rpcrt__claim, claim, node, &lines->waiting[way])
        {
            if (frees_workers && claim->ticket == HOLDS_WORKER &&
                claim->age > 0) {
                claim->age = AGE_MAX;
                rpcrt__claim_grant(session, claim);
            } else if (is_moving && way != RPCRT__TURN) {
                claim->age = BUSY;
            } else if ((claim->age += age) >= AGE_MAX) {
                is_overdue = is_overdue || way != RPCRT__TURN;
                rpcrt__claim_grant(session, claim);
            }
        }
    }
    RPCRT__EACH(struct rpcrt__claim, claim, node, &lines->others[KEEPS_OUT])
    {
        if (!rpcrt__room_is_tight(session, claim->size)) {
            rpcrt__claim_grant(session, claim);
        }
    }
    return is_overdue && age != JAMMED;
}

/* -- the tick -------------------------------------------------------------- */

/* Return true if a stream's output waits for the connection or in line, and so not for
 * its reader. */
static bool
is_held_up(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt__room *room = &ctx->session->room;
    const struct rpcrt__claim *claim =
        rpcrt__claim_find(room, ctx->by_id.id, RPCRT__OUT);

    return !rpcrt__list_empty(&ctx->outbox) ||
           (atomic_load(&room->is_congested) && ctx->stream->out.queued > 0) ||
           (claim != NULL && claim->state == WAITS);
}

uint64_t
rpcrt__room_tick(struct rpcrt__session *session, uint64_t now_ns,
                 struct rpcrt__deferred *deferred)
{
    struct rpcrt__room *room = &session->room;
    bool is_overdue;
    bool goes_on;

    if (room->tick_ns == 0 || now_ns < room->tick_ns) {
        return room->tick_ns == 0 ? RPCRT__NEVER : room->tick_ns;
    }
    check_reading(session, deferred);
    is_overdue = room->n_claims > 0 && age_claims(session);
    goes_on = room->n_claims > 0 || session->bytes > limit_of(session) / 4;
    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        struct rpcrt__stall *stall = &ctx->stall;

        if (!goes_on || !rpcrt__stream_is_quiet(ctx, room->n_moves) ||
            is_held_up(ctx)) {
            stall->n_quiet = 0;
        } else if (stall->n_quiet < STALLED_TICKS) {
            stall->n_quiet++;
        }
        stall->is_overdue = goes_on && (is_overdue || stall->is_overdue);
        rpcrt__room_set_stalled(
            ctx, is_overdue || stall->n_quiet == STALLED_TICKS ? SIZE_MAX
                 : stall->is_overdue                           ? stall->bytes
                                                               : 0);
    }
    room->n_moves = session->n_moves;
    room->arrived = 0;
    room->tick_ns = goes_on ? now_ns + TICK_NS : 0;
    rpcrt__room_serve(session);
    rpcrt__room_check(session);
    return goes_on ? room->tick_ns : RPCRT__NEVER;
}
