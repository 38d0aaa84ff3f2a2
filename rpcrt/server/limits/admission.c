/*
 * Admission control: see admission.h. Nothing is evicted or dropped while the
 * server is within its limits.
 */
#include "server/sessions/session.h"

#include "server/calls/stream.h"
#include <rpcrt/auth.h>
#include <sys/resource.h>

/* A client counts as slow after this long without progress. */
#define SLOW_MS 1000u
/* An unfinished request counts as stalled when it is this far behind the
 * minimum upload rate. */
#define STALLED_MS 5000u
/* File descriptors reserved for the program, and for connections that are
 * opening or closing. */
#define RESERVED_FDS 128u
/* How long we expect an evicted connection to take to close. */
#define CLOSING_MS 100u
/* The interval between summaries in the log. */
#define LOG_INTERVAL_MS 5000u

/* -- logging --------------------------------------------------------------- */

static const char *const shortages[RPCRT__N_SHORTAGES] = {
    [RPCRT__REJECTED] = "turned away",
    [RPCRT__EVICTED] = "closed to make room",
    [RPCRT__DROPPED] = "lost unfinished requests"};

void
rpcrt__admission_log(struct rpcrt_server *server, enum rpcrt__shortage kind,
                     const char *peer, const char *why)
{
    struct rpcrt__admission *admission = &server->admission;

    RPCRT__HOLDS(&server->lock);
    if (admission->logged[kind].due_ns != 0) {
        admission->logged[kind].n++;
        return;
    }
    admission->logged[kind].due_ns =
        rpcrt__now_ns() + LOG_INTERVAL_MS * RPCRT__MS;
    rpcrt__server_wake(server, admission->logged[kind].due_ns);
    rpcrt__server_log(server, RPCRT_LOG_WARNING,
                      "connection %s: peer=%s reason=\"%s\"", shortages[kind],
                      peer, why);
}

/* If a summary is due, log the number of suppressed events. Returns when the
 * next one is due. */
static uint64_t
log_summary(struct rpcrt_server *server, unsigned kind, uint64_t now_ns)
{
    uint64_t *due_ns = &server->admission.logged[kind].due_ns;
    unsigned *n = &server->admission.logged[kind].n;

    if (*due_ns != 0 && *due_ns <= now_ns) {
        if (*n > 0) {
            rpcrt__server_log(server, RPCRT_LOG_WARNING,
                              "%u more connections %s within %u s", *n,
                              shortages[kind], LOG_INTERVAL_MS / 1000);
        }
        *due_ns = *n > 0 ? now_ns + LOG_INTERVAL_MS * RPCRT__MS : 0;
        *n = 0;
    }
    return *due_ns != 0 ? *due_ns : RPCRT__NEVER;
}

/* -- protected sessions ---------------------------------------------------- */

/* Set a flag that is usually set already. Skipping the store keeps the cache
 * line shared between cores. */
static void
set_once(atomic_bool *flag)
{
    if (!atomic_load_explicit(flag, memory_order_relaxed)) {
        atomic_store(flag, true);
    }
}

void
rpcrt_ctx_keep_place(struct rpcrt_ctx *ctx)
{
    atomic_store_explicit(&ctx->authenticated, true, memory_order_relaxed);
    set_once(&ctx->session->authenticated);
    set_once(&ctx->server->admission.has_tokens);
}

uint64_t
rpcrt__session_active_ns(struct rpcrt__session *session)
{
    if (session->active_ns == RPCRT__ACTIVE_RECEIVED) {
        session->active_ns = session->received_ns;
    }
    return session->unfinished > 0 &&
                   session->unfinished_ns > session->active_ns
               ? session->unfinished_ns
               : session->active_ns;
}

/* Return true if the client is waiting for the server: a unary handler is
 * running, or a stream's handler is about to start. Until a handler starts,
 * ctx->steps still has REPLIED from the context's last use. */
static bool
is_being_served(const struct rpcrt_ctx *ctx)
{
    return !ctx->handled && (ctx->stream == NULL || (atomic_load(&ctx->steps) &
                                                     RPCRT__STEP_REPLIED) != 0);
}

/* Return true if the session must not be evicted. Each stream has to be
 * authenticated itself, because a proxy carries many clients on one connection.
 * An unfinished request hasn't been authenticated yet, so for it we trust the
 * session's earlier calls. */
static bool
is_protected(struct rpcrt__session *session)
{
    struct rpcrt__list *node;

    if (session->unfinished > 0 && atomic_load(&session->authenticated)) {
        return true;
    }
    for (node = session->live.next; node != &session->live; node = node->next) {
        const struct rpcrt_ctx *ctx =
            RPCRT__ELEMENT(node, struct rpcrt_ctx, live);

        if (atomic_load(&ctx->authenticated) || is_being_served(ctx)) {
            return true;
        }
    }
    return false;
}

/* Return true if the session has no call but its channel's health check. */
static bool
is_idle(const struct rpcrt__session *session)
{
    const struct rpcrt__stream *stream =
        session->n_live == 1
            ? RPCRT__ELEMENT(session->live.next, struct rpcrt_ctx, live)->stream
            : NULL;

    return session->unfinished == 0 &&
           (session->n_live == 0 ||
            (stream != NULL && stream->is_channel_watch));
}

/* -- eviction -------------------------------------------------------------- */

/* Eviction order: the lowest rank goes first. A session is anonymous until it
 * has had an authenticated call. */
enum rank {
    CLOSING,
    IDLE_ANONYMOUS,
    SLOW_ANONYMOUS,
    IDLE,
    ACTIVE, /* not slow, or authenticated; evictable only if the server uses
               tokens, or the session is in the draining quota */
    PROTECTED
};

struct victim {
    struct rpcrt__session *session; /* NULL if all are protected */
    enum rank rank;
    uint64_t since_ns;
};

/* Rank a session for eviction. [session's lock] */
typedef struct victim rank_fn(struct rpcrt__session *session, uint64_t now_ns);

static struct victim
rank_any(struct rpcrt__session *session, uint64_t now_ns)
{
    uint64_t since_ns = rpcrt__session_active_ns(session);
    bool slow = since_ns + SLOW_MS * RPCRT__MS <= now_ns &&
                !atomic_load(&session->authenticated);
    enum rank rank = PROTECTED;

    if (session->state >= RPCRT__SESSION_CLOSING) {
        rank = CLOSING;
    } else if (session->state == RPCRT__SESSION_UP && is_idle(session)) {
        rank = slow ? IDLE_ANONYMOUS : IDLE;
    } else if (is_protected(session)) {
        rank = PROTECTED;
    } else if (slow) {
        rank = SLOW_ANONYMOUS;
    } else if (atomic_load(&session->server->admission.has_tokens) ||
               atomic_load(&session->quota) == RPCRT__QUOTA_DRAINING) {
        rank = ACTIVE;
    }
    return (struct victim){session, rank, since_ns};
}

/* Rank a session like rank_any(), but protect every session that is neither
 * idle nor closing. */
static struct victim
rank_idle_only(struct rpcrt__session *session, uint64_t now_ns)
{
    struct victim victim = rank_any(session, now_ns);

    if (victim.rank == SLOW_ANONYMOUS || victim.rank == ACTIVE) {
        victim.rank = PROTECTED;
    }
    return victim;
}

#define QUOTA(name) (1u << RPCRT__QUOTA_##name)
#define ANY_QUOTA (QUOTA(REGULAR) | QUOTA(SPARE) | QUOTA(DRAINING))

/* Find the session to evict among those in `quotas`, a mask of QUOTA() bits:
 * the one with the lowest rank, and then the longest without progress. The
 * session is returned locked. */
static struct victim
pick_victim(struct rpcrt_server *server, unsigned quotas, rank_fn *rank_of)
{
    uint64_t now_ns = rpcrt__now_ns();
    struct victim best;
    struct rpcrt__list *node;

    RPCRT__HOLDS(&server->lock);
    for (;;) {
        best = (struct victim){.rank = PROTECTED};
        for (node = server->sessions.next; node != &server->sessions;
             node = node->next) {
            struct rpcrt__session *session =
                RPCRT__ELEMENT(node, struct rpcrt__session, node);
            struct victim next;

            if ((quotas & 1u << atomic_load(&session->quota)) == 0) {
                continue;
            }
            pthread_mutex_lock(&session->lock);
            next = rank_of(session, now_ns);
            pthread_mutex_unlock(&session->lock);
            if (next.rank < best.rank ||
                (next.rank == best.rank && next.since_ns < best.since_ns)) {
                best = next;
            }
        }
        if (best.session == NULL) {
            return best;
        }
        pthread_mutex_lock(&best.session->lock);
        /* Rank the session again, because a call may have arrived since the
         * scan. */
        best = rank_of(best.session, now_ns);
        if (best.rank != PROTECTED) {
            return best;
        }
        pthread_mutex_unlock(&best.session->lock);
    }
}

void
rpcrt__admission_assign(struct rpcrt__session *session, enum rpcrt__quota quota)
{
    unsigned *n = session->server->admission.n;

    RPCRT__HOLDS(&session->server->lock);
    /* The count for RPCRT__QUOTA_NONE is never read, so it may wrap. */
    n[atomic_exchange(&session->quota, quota)]--;
    n[quota]++;
    if (quota == RPCRT__QUOTA_REGULAR || quota == RPCRT__QUOTA_SPARE) {
        atomic_store(&session->spare, quota == RPCRT__QUOTA_SPARE);
    }
}

/* Close a session at once. [server's lock, session's lock] */
static void
evict(struct rpcrt__session *session, const char *why)
{
    rpcrt__admission_assign(session, RPCRT__QUOTA_NONE);
    if (session->state < RPCRT__SESSION_CLOSING) {
        rpcrt__admission_log(session->server, RPCRT__EVICTED, session->address,
                             why);
    }
    session->server->admission.close_ns = rpcrt__now_ns();
    session->state = RPCRT__SESSION_CLOSING;
    session->close_ns = RPCRT__NEVER;
    session->port->transport->disconnect(session->port->link, session->peer);
}

/* Evict one session at once. Returns false if all are protected. */
static bool
evict_one(struct rpcrt_server *server, unsigned quotas, const char *why)
{
    struct rpcrt__session *session =
        pick_victim(server, quotas, rank_any).session;

    if (session != NULL) {
        evict(session, why);
        pthread_mutex_unlock(&session->lock);
    }
    return session != NULL;
}

/* Free one slot in `quotas` by evicting a session. An idle victim is asked to
 * leave instead of being closed, so that a call in transit isn't lost. Returns
 * false if all sessions in `quotas`, or in a full draining quota, are
 * protected. */
static bool
evict_from(struct rpcrt_server *server, unsigned quotas, rank_fn *rank_of,
           const char *why)
{
    struct victim victim;

    if (server->admission.n[RPCRT__QUOTA_DRAINING] >=
            RPCRT__REJECTED_SESSIONS_MAX &&
        !evict_one(server, QUOTA(DRAINING), why)) {
        return false;
    }
    victim = pick_victim(server, quotas, rank_of);
    if (victim.session == NULL) {
        return false;
    }
    if (victim.rank != IDLE_ANONYMOUS && victim.rank != IDLE) {
        evict(victim.session, why);
    } else {
        rpcrt__admission_assign(victim.session, RPCRT__QUOTA_DRAINING);
        rpcrt__session_retire(victim.session);
    }
    pthread_mutex_unlock(&victim.session->lock);
    return true;
}

#define WHY_FULL "all connections are taken (sessions_max)"
#define WHY_NO_FD "file descriptors are running out (ulimit -n)"

/* Return true if the process is close to its file descriptor limit. We read the
 * limit each time, because the program may change it. */
static bool
low_on_fds(struct rpcrt_server *server)
{
    struct rpcrt__admission *admission = &server->admission;
    rlim_t n = admission->n[RPCRT__QUOTA_REGULAR];
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 ||
        n + RESERVED_FDS < files.rlim_cur || n < files.rlim_cur / 2) {
        return false;
    }
    if (!admission->files_logged) {
        admission->files_logged = true;
        rpcrt__server_log(
            server, RPCRT_LOG_WARNING,
            "the process may open only %lu files: from %lu connections on, "
            "new ones replace idle ones; raise ulimit -n to %u",
            (unsigned long)files.rlim_cur, (unsigned long)n,
            server->options.sessions_max + RESERVED_FDS);
    }
    return true;
}

/* Return true if the regular quota has a free slot, if necessary after an
 * eviction. */
static bool
free_regular_slot(struct rpcrt_server *server)
{
    if (server->admission.n[RPCRT__QUOTA_REGULAR] >=
        server->options.sessions_max) {
        return evict_from(server, QUOTA(REGULAR), rank_any, WHY_FULL);
    }
    /* We are below sessions_max, so evicting is optional. Without tokens we
     * can't tell good clients from bad ones, and evict only idle ones. */
    if (low_on_fds(server)) {
        (void)evict_from(server, QUOTA(REGULAR),
                         atomic_load(&server->admission.has_tokens)
                             ? rank_any
                             : rank_idle_only,
                         WHY_NO_FD);
    }
    return true;
}

enum rpcrt__quota
rpcrt__admission_pick(struct rpcrt_server *server)
{
    if (free_regular_slot(server)) {
        return RPCRT__QUOTA_REGULAR;
    }
    return server->admission.n[RPCRT__QUOTA_SPARE] <
                       server->options.sessions_spare ||
                   evict_from(server, QUOTA(SPARE), rank_any, WHY_FULL)
               ? RPCRT__QUOTA_SPARE
               : RPCRT__QUOTA_NONE;
}

bool
rpcrt__admission_free_fd(struct rpcrt_server *server)
{
    return rpcrt__now_ns() <
               server->admission.close_ns + CLOSING_MS * RPCRT__MS ||
           evict_one(server, QUOTA(DRAINING), WHY_NO_FD) ||
           evict_one(server, ANY_QUOTA, WHY_NO_FD);
}

/* Besides testing for a spare session, this promotes it to the regular quota if
 * that quota has a free slot. */
bool
rpcrt_ctx_is_spare(const struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;

    if (!atomic_load(&session->spare)) {
        return false;
    }
    pthread_mutex_lock(&ctx->server->lock);
    if (atomic_load(&session->quota) == RPCRT__QUOTA_SPARE &&
        free_regular_slot(ctx->server)) {
        rpcrt__admission_assign(session, RPCRT__QUOTA_REGULAR);
    }
    pthread_mutex_unlock(&ctx->server->lock);
    return atomic_load(&session->spare);
}

/* -- unfinished requests --------------------------------------------------- */

/* Which unfinished requests to drop, by how far the server is over its
 * limits. */
enum excess { NONE, STALLED, ANONYMOUS, ALL };

static enum excess
excess_of(struct rpcrt_server *server)
{
    struct rpcrt__admission *admission = &server->admission;
    size_t bytes = atomic_load(&admission->unfinished_bytes);
    unsigned n = atomic_load(&admission->n_unfinished);
    unsigned calls_max = server->options.server_calls_max;

    if (bytes > admission->unfinished_bytes_max) {
        return ALL;
    }
    if (n > calls_max / 2 && atomic_load(&admission->has_tokens)) {
        return ANONYMOUS;
    }
    return bytes > admission->stalled_bytes_max || n > calls_max / 4 ? STALLED
                                                                     : NONE;
}

/* Update the byte counts, and wake the server's timer if they have grown and
 * exceed a limit. Each new byte advances unfinished_ns by the time that it
 * takes at the minimum upload rate. So unfinished_ns lags behind the clock only
 * for a slow client. */
static void
account_unfinished(struct rpcrt__session *session, size_t before, size_t after)
{
    struct rpcrt_server *server = session->server;
    bool begins = session->unfinished == 0;
    enum excess excess;
    uint64_t now_ns;

    RPCRT__HOLDS(&session->lock);
    session->unfinished += after - before;
    atomic_fetch_add(&server->admission.unfinished_bytes, after - before);
    if (after <= before) {
        return;
    }
    now_ns = rpcrt__now_ns();
    session->unfinished_ns =
        begins ? now_ns
               : rpcrt__earlier(now_ns, session->unfinished_ns +
                                            (after - before) * RPCRT__MS /
                                                session->slowest_bytes_ms);
    excess = excess_of(server);
    if (excess != NONE) {
        rpcrt__server_wake(server, now_ns + (excess == STALLED ? SLOW_MS : 1) *
                                                RPCRT__MS);
    }
}

void
rpcrt__ctx_set_unfinished(struct rpcrt_ctx *ctx, size_t bytes)
{
    size_t before = ctx->unfinished;

    if ((bytes > 0) != (before > 0)) {
        atomic_fetch_add(&ctx->server->admission.n_unfinished,
                         bytes > 0 ? 1u : -1u);
    }
    ctx->unfinished = bytes;
    account_unfinished(ctx->session, before, bytes);
}

void
rpcrt__session_set_held(struct rpcrt__session *session, size_t held,
                        size_t bodies)
{
    size_t held_before = session->held;
    size_t bodies_before = session->bodies;

    session->held = held;
    session->bodies = bodies;
    account_unfinished(session, held_before, held);
    if (bodies != bodies_before && rpcrt__has_budget(session->server)) {
        rpcrt__budget_bodies(session, bodies_before);
    }
}

static struct victim
rank_unfinished(struct rpcrt__session *session, uint64_t now_ns)
{
    enum excess excess = excess_of(session->server);
    bool stalled = session->unfinished_ns + STALLED_MS * RPCRT__MS <= now_ns;
    bool anonymous = !atomic_load(&session->authenticated);
    enum excess needed = !anonymous ? ALL : stalled ? STALLED : ANONYMOUS;

    return (struct victim){session,
                           session->unfinished == 0 || excess < needed
                               ? PROTECTED
                           : anonymous ? SLOW_ANONYMOUS
                                       : ACTIVE,
                           session->unfinished_ns};
}

/* Reject the session's unfinished requests, and let its other calls continue.
 * If we can't notify the client, evict the session. [session's lock] */
static void
drop_unfinished(struct rpcrt__session *session,
                struct rpcrt__deferred *deferred)
{
    bool notified;
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    rpcrt__admission_log(session->server, RPCRT__DROPPED, session->address,
                         RPCRT__TOO_MUCH_UNFINISHED);
    notified = session->held == 0 || session->protocol->drop_held(session);
    rpcrt__session_set_held(session, 0, 0);
    RPCRT__LIST_EACH(node, following, &session->live)
    {
        struct rpcrt_ctx *ctx = RPCRT__ELEMENT(node, struct rpcrt_ctx, live);

        if (ctx->unfinished > 0 &&
            !rpcrt__ctx_abort(ctx, RPCRT_RESOURCE_EXHAUSTED,
                              RPCRT__TOO_MUCH_UNFINISHED, deferred)) {
            notified = false;
        }
    }
    if (notified) {
        rpcrt__session_send(session, deferred);
    } else {
        evict(session, RPCRT__TOO_MUCH_UNFINISHED);
    }
}

uint64_t
rpcrt__admission_tick(struct rpcrt_server *server, uint64_t now_ns,
                      struct rpcrt__deferred *deferred)
{
    uint64_t next_ns = RPCRT__NEVER;

    while (excess_of(server) != NONE) {
        struct rpcrt__session *session =
            pick_victim(server, ANY_QUOTA, rank_unfinished).session;

        if (session == NULL) {
            next_ns = now_ns + SLOW_MS * RPCRT__MS;
            break;
        }
        drop_unfinished(session, deferred);
        pthread_mutex_unlock(&session->lock);
    }
    for (unsigned kind = 0; kind < RPCRT__N_SHORTAGES; kind++) {
        next_ns = rpcrt__earlier(next_ns, log_summary(server, kind, now_ns));
    }
    return next_ns;
}
