/*
 * Keeps the lines of the messages that wait for room: see room.h.
 */
#include "server/limits/room_parts.h"

#include "core/alloc.h"

/* -- who may go ------------------------------------------------------------ */

static struct rpcrt__claim *
head_of(const struct rpcrt__room *room, enum rpcrt__way way)
{
    return room->n_claims == 0 || rpcrt__list_empty(&room->lines->waiting[way])
               ? NULL
               : RPCRT__ELEMENT(room->lines->waiting[way].next,
                                struct rpcrt__claim, node);
}

static bool
is_behind(const struct rpcrt__room *room, enum rpcrt__way way, uint64_t ticket)
{
    return head_of(room, way) != NULL && head_of(room, way)->ticket < ticket;
}

static bool
may_go(const struct rpcrt__session *session, enum rpcrt__way way, size_t size,
       uint64_t ticket)
{
    const struct rpcrt__room *room = &session->room;
    const struct rpcrt__fill fill = rpcrt__room_fill(session);

    if (is_behind(room, way, ticket)) {
        return false;
    }
    return way == RPCRT__TURN
               ? reserved(room, way) == 0
               : rpcrt__fill_admits(&fill, way, size,
                                    is_behind(room, !way, ticket));
}

static bool
has_waiters(const struct rpcrt__room *room)
{
    return head_of(room, RPCRT__IN) != NULL ||
           head_of(room, RPCRT__OUT) != NULL;
}

bool
rpcrt__room_holds_worker(const struct rpcrt__room *room)
{
    return is_behind(room, RPCRT__OUT, HOLDS_WORKER + 1);
}

bool
rpcrt__room_is_tight(const struct rpcrt__session *session, size_t size)
{
    const struct rpcrt__fill fill = rpcrt__room_fill(session);

    return has_waiters(&session->room) ||
           size + fill.stalled >
               rpcrt__fill_left(&fill, rpcrt__fill_mark(&fill));
}

/* Return the bytes of a call's messages that wait for their reader. A closed
 * window counts too, because the next message would only wait for it. A stream with a
 * large request must queue one all the same, or eviction couldn't free the request. */
static size_t
backlog_of(const struct rpcrt__session *session, uint64_t call,
           enum rpcrt__way way)
{
    const struct rpcrt_ctx *ctx = rpcrt__session_find_call(session, call);

    if (ctx == NULL || ctx->stream == NULL || way == RPCRT__TURN) {
        return 0;
    }
    if (way == RPCRT__OUT) {
        return ctx->stream->out.queued + (ctx->stream->out.window <= 0 &&
                                          ctx->charged <= RPCRT__UNASKED_MAX);
    }
    return rpcrt__list_empty(&ctx->stream->in.pieces)
               ? 0
               : ctx->stream->in.buffered;
}

/* Return true if a new message needn't wait. */
static bool
goes_at_once(const struct rpcrt__session *session, uint64_t call,
             enum rpcrt__way way, size_t size)
{
    size_t backlog = backlog_of(session, call, way);

    if (way != RPCRT__TURN &&
        (backlog + size <= RPCRT__UNASKED_MAX || size > limit_of(session))) {
        return true; /* it is small, or no wait could help */
    }
    return backlog > 0 ? !rpcrt__room_is_tight(session, size)
                       : may_go(session, way, size, NEWCOMER);
}

/* -- claims ---------------------------------------------------------------- */

static uint64_t
key_of(uint64_t call, enum rpcrt__way way)
{
    return call * N_WAYS + way;
}

struct rpcrt__claim *
rpcrt__claim_find(const struct rpcrt__room *room, uint64_t call,
                  enum rpcrt__way way)
{
    struct rpcrt__idnode *node =
        room->n_claims > 0
            ? rpcrt__idmap_find(&room->lines->claims, key_of(call, way))
            : NULL;
    struct rpcrt__claim *claim =
        node == NULL ? NULL : RPCRT__ELEMENT(node, struct rpcrt__claim, by_key);

    /* A client may name any call, and the key of a huge id wraps around. */
    return claim != NULL && claim->call == call ? claim : NULL;
}

/* Returns NULL if out of memory. */
static struct rpcrt__lines *
lines_new(void)
{
    struct rpcrt__lines *lines = rpcrt__calloc(1, sizeof *lines);

    if (lines == NULL) {
        return NULL;
    }
    rpcrt__idmap_init(&lines->claims);
    for (unsigned way = 0; way < N_WAYS; way++) {
        rpcrt__list_init(&lines->waiting[way]);
    }
    for (unsigned state = 0; state < N_STATES; state++) {
        rpcrt__list_init(&lines->others[state]);
    }
    return lines;
}

struct rpcrt__claim *
rpcrt__claim_new(struct rpcrt__session *session, uint64_t call,
                 enum rpcrt__way way, size_t size)
{
    struct rpcrt__room *room = &session->room;
    struct rpcrt__claim *claim;

    if ((room->lines == NULL && (room->lines = lines_new()) == NULL) ||
        (claim = rpcrt__calloc(1, sizeof *claim)) == NULL) {
        return NULL;
    }
    *claim = (struct rpcrt__claim){
        .call = call, .way = way, .size = size, .ticket = NEWCOMER};
    rpcrt__list_init(&claim->node);
    rpcrt__idmap_add(&room->lines->claims, &claim->by_key, key_of(call, way));
    room->n_claims++;
    rpcrt__room_keep_ticking(session);
    return claim;
}

/* Move a claim to the end of its new state's list, and update the counts. */
static void
set_state(struct rpcrt__session *session, struct rpcrt__claim *claim,
          enum state state)
{
    struct rpcrt__room *room = &session->room;
    bool was_waiting = is_waiting(claim);

    room->n_notices -= claim->state == IS_UNTOLD;
    room->n_notices += state == IS_UNTOLD;
    claim->state = state;
    rpcrt__list_remove(&claim->node);
    rpcrt__list_append(state == WAITS ? &room->lines->waiting[claim->way]
                                      : &room->lines->others[state],
                       &claim->node);
    if (is_waiting(claim) && !was_waiting) {
        atomic_fetch_add(&session->server->n_room_waiters, 1);
        atomic_fetch_add(&session->server->counters.room_waits, 1);
    } else if (was_waiting && !is_waiting(claim)) {
        atomic_fetch_sub(&session->server->n_room_waiters, 1);
        if (claim->ticket == HOLDS_WORKER) {
            (void)pthread_cond_broadcast(&session->notified);
        }
    }
}

void
rpcrt__claim_drop(struct rpcrt__session *session, struct rpcrt__claim *claim)
{
    struct rpcrt__room *room = &session->room;

    if (claim != NULL) {
        set_state(session, claim, IS_NEW);
        room->lines->reserved[claim->way] -= claim->reserved;
        (void)rpcrt__idmap_remove(&room->lines->claims, claim->by_key.id);
        room->n_claims--;
        rpcrt__list_remove(&claim->node);
        rpcrt__free(claim);
    }
}

void
rpcrt__claim_line_up(struct rpcrt__session *session, struct rpcrt__claim *claim)
{
    claim->ticket = ++session->room.lines->n_tickets;
    set_state(session, claim,
              backlog_of(session, claim->call, claim->way) > 0 ? KEEPS_OUT
                                                               : WAITS);
}

void
rpcrt__claim_jump_line(struct rpcrt__session *session,
                       struct rpcrt__claim *claim)
{
    set_state(session, claim, WAITS);
    RPCRT__EACH(struct rpcrt__claim, next, node,
                &session->room.lines->waiting[RPCRT__OUT])
    {
        if (next->ticket != HOLDS_WORKER) {
            if (next != claim) {
                rpcrt__list_remove(&claim->node);
                rpcrt__list_append(&next->node, &claim->node);
            }
            break;
        }
    }
    claim->ticket = HOLDS_WORKER;
}

/* Keep room for a message, unless it goes by rule 5. */
static void
reserve(struct rpcrt__session *session, struct rpcrt__claim *claim,
        enum state state)
{
    claim->reserved = claim->age < AGE_MAX ? claim->size : 0;
    claim->age = 0;
    session->room.lines->reserved[claim->way] += claim->reserved;
    set_state(session, claim, state);
}

void
rpcrt__claim_grant(struct rpcrt__session *session, struct rpcrt__claim *claim)
{
    struct rpcrt_ctx *ctx = rpcrt__session_find_call(session, claim->call);

    reserve(session, claim, claim->way == RPCRT__OUT ? IS_GRANTED : IS_UNTOLD);
    if (claim->way != RPCRT__OUT) {
        session->protocol->announce_room(session);
    } else if (ctx->stream != NULL) {
        rpcrt__stream_writable(ctx->stream);
    } else if (claim->ticket != HOLDS_WORKER) {
        rpcrt__turns_enter_one(ctx);
    }
}

void
rpcrt__room_serve(struct rpcrt__session *session)
{
    const struct rpcrt__room *room = &session->room;

    for (bool any = room->n_claims > 0; any;) {
        any = false;
        for (unsigned way = 0; way < N_WAYS; way++) {
            struct rpcrt__claim *claim = head_of(room, way);

            if (claim != NULL &&
                may_go(session, way, claim->size, claim->ticket)) {
                room->lines->has_advanced |=
                    way != RPCRT__TURN && !is_behind(room, !way, claim->ticket);
                rpcrt__claim_grant(session, claim);
                any = true;
            }
        }
    }
    atomic_store_explicit(&session->is_crowded,
                          rpcrt__room_is_tight(session, limit_of(session) / 2),
                          memory_order_relaxed);
}

/* -- asking for room ------------------------------------------------------- */

bool
rpcrt__room_ask(struct rpcrt__session *session, uint64_t call,
                enum rpcrt__way way, size_t size, bool reserves)
{
    struct rpcrt__claim *claim = rpcrt__claim_find(&session->room, call, way);
    bool goes;

    RPCRT__HOLDS(&session->lock);
    if (claim != NULL) {
        return !is_waiting(claim);
    }
    goes = goes_at_once(session, call, way, size);
    if ((goes && !reserves) ||
        (claim = rpcrt__claim_new(session, call, way, size)) == NULL) {
        return true;
    }
    if (goes) {
        reserve(session, claim, IS_GRANTED);
    } else {
        rpcrt__claim_line_up(session, claim);
    }
    rpcrt__room_serve(session);
    return !is_waiting(claim);
}

void
rpcrt__room_on_ask(struct rpcrt__session *session, uint64_t call, size_t size)
{
    struct rpcrt__claim *claim;

    if (call != 0 && rpcrt__session_find_call(session, call) == NULL) {
        return;
    }
    rpcrt__claim_drop(session,
                      rpcrt__claim_find(&session->room, call, RPCRT__IN));
    claim =
        rpcrt__claim_new(session, call, RPCRT__IN,
                         size > RPCRT__UNASKED_MAX ? size : RPCRT__UNASKED_MAX);
    if (claim == NULL) {
        rpcrt__session_abort(session, "no memory for a grant");
    } else if (goes_at_once(session, call, RPCRT__IN, size)) {
        rpcrt__claim_grant(session, claim);
    } else {
        rpcrt__claim_line_up(session, claim);
    }
    rpcrt__room_serve(session);
}

void
rpcrt__room_use(struct rpcrt__session *session, uint64_t call,
                enum rpcrt__way way)
{
    struct rpcrt__room *room = &session->room;
    struct rpcrt__claim *claim = rpcrt__claim_find(room, call, way);

    if (room->n_claims == 0) {
        return;
    }
    /* An ASK needs its GRANT, even if an ALLOW has let the message begin. */
    if (claim != NULL && (way == RPCRT__OUT || claim->state == IS_GRANTED)) {
        rpcrt__claim_drop(session, claim);
    }
    if (way == RPCRT__IN) {
        rpcrt__claim_drop(session, rpcrt__claim_find(room, call, RPCRT__TURN));
    }
    rpcrt__room_serve(session);
}

bool
rpcrt__room_forget(struct rpcrt__session *session, uint64_t call)
{
    struct rpcrt__room *room = &session->room;
    bool was_waiting = is_waiting(rpcrt__claim_find(room, call, RPCRT__OUT));

    for (unsigned way = 0; way < N_WAYS; way++) {
        rpcrt__claim_drop(session, rpcrt__claim_find(room, call, way));
    }
    rpcrt__room_serve(session);
    return was_waiting;
}

static void
drop_all(struct rpcrt__session *session, struct rpcrt__list *claims)
{
    RPCRT__EACH(struct rpcrt__claim, claim, node, claims)
    {
        rpcrt__claim_drop(session, claim);
    }
}

void
rpcrt__room_clear(struct rpcrt__session *session)
{
    struct rpcrt__lines *lines = session->room.lines;

    rpcrt__room_check(session);
    if (lines == NULL) {
        return;
    }
    for (unsigned way = 0; way < N_WAYS; way++) {
        drop_all(session, &lines->waiting[way]);
    }
    for (unsigned state = KEEPS_OUT; state < N_STATES; state++) {
        drop_all(session, &lines->others[state]);
    }
    rpcrt__idmap_fini(&lines->claims);
    rpcrt__free(lines);
}

bool
rpcrt__room_next_notice(struct rpcrt__session *session, uint64_t *ret_call,
                        size_t *ret_size)
{
    struct rpcrt__room *room = &session->room;
    struct rpcrt__claim *claim;

    if (room->n_notices == 0) {
        return false;
    }
    claim = RPCRT__ELEMENT(room->lines->others[IS_UNTOLD].next,
                           struct rpcrt__claim, node);
    set_state(session, claim, IS_GRANTED);
    *ret_call = claim->call;
    *ret_size = claim->size;
    return true;
}

/* An allowance isn't reserved, and grants may fill the line before the client uses it. So
 * it must fit above the line, beside half a step for small messages. */
static size_t
allowance_max(const struct rpcrt__fill *fill)
{
    size_t step = rpcrt__fill_step(fill);
    size_t above = fill->ceiling - rpcrt__fill_mark(fill) - step;

    return least(above - step / 2, 2 * step);
}

bool
rpcrt__room_renew(struct rpcrt__session *session)
{
    struct rpcrt__room *room = &session->room;
    struct rpcrt__fill fill;

    if (room->allowed > room->begun + room->allowance / 2 ||
        has_waiters(room)) {
        return false;
    }
    fill = rpcrt__room_fill(session);
    room->allowance = allowance_max(&fill);
    room->allowed =
        room->begun + least(room->allowance,
                            rpcrt__fill_left(&fill, rpcrt__fill_mark(&fill)));
    return true;
}
