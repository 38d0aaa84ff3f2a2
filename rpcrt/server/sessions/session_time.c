/*
 * A session's timeouts: call deadlines, keepalive, maximum age, and clients
 * that don't read or leave a gap in the sequence. Each session has one alarm in
 * its server's heap, so the timer visits only the sessions that are due.
 */
#include "server/sessions/session.h"

#include "core/random.h"
#include "server/calls/stream.h"

/* -- delayed messages ------------------------------------------------------ */

void
rpcrt__session_delay_send(struct rpcrt__session *session, uint64_t due_ns)
{
    struct rpcrt_server *server = session->server;

    if (!session->send_delayed) {
        session->send_delayed = true;
        rpcrt__session_ref(session);
        session->delayed_next = atomic_load(&server->delayed);
        while (!atomic_compare_exchange_weak(&server->delayed,
                                             &session->delayed_next, session)) {
        }
    }
    rpcrt__timer_set(&server->timer, due_ns);
}

void
rpcrt__sessions_send_delayed(struct rpcrt_server *server)
{
    struct rpcrt__session *session = atomic_exchange(&server->delayed, NULL);
    struct rpcrt__deferred deferred;

    rpcrt__deferred_init(&deferred);
    while (session != NULL) {
        struct rpcrt__session *next = session->delayed_next;

        pthread_mutex_lock(&session->lock);
        session->send_delayed = false;
        if (session->state == RPCRT__SESSION_UP) {
            rpcrt__session_send(session, &deferred);
        }
        pthread_mutex_unlock(&session->lock);
        rpcrt__session_unref(session);
        session = next;
    }
    rpcrt__deferred_run(&deferred);
}

/* -- maximum connection age ------------------------------------------------ */

static void
begin_age(struct rpcrt__session *session)
{
    uint64_t age_ns = session->server->options.connection_age_ms * RPCRT__MS;
    uint64_t spread_ns = age_ns / 5;

    session->age_due_ns = RPCRT__NEVER;
    if (age_ns > 0) {
        session->age_due_ns = session->opened_ns + age_ns - spread_ns / 2 +
                              rpcrt__random() % (spread_ns + 1);
    }
}

void
rpcrt__session_restart_grace(struct rpcrt__session *session)
{
    session->age_due_ns =
        rpcrt__now_ns() +
        session->server->options.connection_age_grace_ms * RPCRT__MS;
    rpcrt__session_wake(session, session->age_due_ns);
}

void
rpcrt__session_retire(struct rpcrt__session *session)
{
    if (!session->aged || session->ends_in_response) {
        session->aged = false;
        session->ends_in_response = false;
        session->age_due_ns = 0;
        rpcrt__session_wake(session, 0);
    }
}

/* Ask the client to reconnect once the session has reached its maximum age, and
 * abort the session after the grace period. Returns the time of the next
 * check. */
static uint64_t
check_age(struct rpcrt__session *session, uint64_t now_ns)
{
    const struct rpcrt_server_options *options = &session->server->options;

    if (now_ns < session->age_due_ns) {
        return session->age_due_ns;
    }
    /* Leave an idle HTTP/1.1 connection to its idle timeout. The client may be
     * sending a request, and couldn't tell whether a close came before it ran. */
    if (session->aged && session->ends_in_response && session->n_live == 0) {
        return RPCRT__NEVER;
    }
    if (session->aged) {
        rpcrt__session_abort(session, "its calls have outlived the connection");
        return RPCRT__NEVER;
    }
    if (!session->protocol->retire(session,
                                   "the connection has reached its age")) {
        rpcrt__session_abort(session, "no memory for a goaway");
        return RPCRT__NEVER;
    }
    session->aged = true;
    session->age_due_ns = now_ns + options->connection_age_grace_ms * RPCRT__MS;
    return session->age_due_ns;
}

/* -- deadlines and keepalive ----------------------------------------------- */

/* Fail and cancel the calls that have timed out. Returns the earliest timeout
 * of the remaining calls. */
static uint64_t
expire_calls(struct rpcrt__session *session, uint64_t now_ns,
             struct rpcrt__deferred *deferred)
{
    uint64_t next_ns = RPCRT__NEVER;
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    RPCRT__LIST_EACH(node, following, &session->live)
    {
        struct rpcrt_ctx *ctx = RPCRT__ELEMENT(node, struct rpcrt_ctx, live);

        if (rpcrt__ctx_due_ns(ctx) > now_ns) {
            if (rpcrt__ctx_due_ns(ctx) < next_ns) {
                next_ns = rpcrt__ctx_due_ns(ctx);
            }
            continue;
        }
        if (!rpcrt__ctx_abort(ctx, RPCRT_DEADLINE_EXCEEDED, RPCRT__TIMED_OUT,
                              deferred)) {
            rpcrt__session_abort(session, "no memory for a refusal");
            return RPCRT__NEVER;
        }
    }
    return next_ns;
}

/* Return the reason for closing the session if the peer has stalled it for too
 * long. Otherwise return NULL, and lower `*next_ns` to the next timeout. */
static const char *
find_stall(const struct rpcrt__session *session, uint64_t now_ns,
           uint64_t *next_ns)
{
    const struct rpcrt__stalls stalls = session->protocol->stalls(session);
    const struct {
        uint64_t since_ns; /* start of the timeout; 0: not running */
        uint64_t timeout_ms;
        const char *why;
    } clocks[] = {
        {session->state == RPCRT__SESSION_NEW ? session->opened_ns : 0,
         RPCRT_HELLO_TIMEOUT_MS, "no HELLO in time"},
        {stalls.unread_ns, RPCRT_STALL_TIMEOUT_MS, "the peer does not read"},
        {stalls.gap_ns, RPCRT_STALL_TIMEOUT_MS, "a message is missing"},
        {session->pinged_ns, session->server->options.keepalive_timeout_ms,
         "no sign of life"},
    };

    for (size_t i = 0; i < sizeof clocks / sizeof clocks[0]; i++) {
        uint64_t due_ns = clocks[i].since_ns + clocks[i].timeout_ms * RPCRT__MS;

        if (clocks[i].since_ns == 0) {
            continue;
        }
        if (due_ns <= now_ns) {
            return clocks[i].why;
        }
        if (due_ns < *next_ns) {
            *next_ns = due_ns;
        }
    }
    return NULL;
}

/* The bytes that a connection must transfer to count as alive. This is more
 * than a ping needs, with all its overhead. */
#define MOVING_SIZE_MIN 512u

/* Return true if the connection has transferred at least MOVING_SIZE_MIN bytes
 * since the last check. A large message takes long on a slow link, so its parts
 * count as signs of life. */
static bool
is_moving(struct rpcrt__session *session)
{
    uint64_t moved = session->protocol->moved(session);
    bool moving = moved >= session->moved + MOVING_SIZE_MIN;

    session->moved = moved;
    return moving;
}

/* Ping a peer that has been silent for keepalive_ms, and extend the ping's
 * timeout while data is flowing. Returns the time of the next check. */
static uint64_t
keep_alive(struct rpcrt__session *session, uint64_t now_ns,
           struct rpcrt__deferred *deferred)
{
    uint64_t interval_ns = session->server->options.keepalive_ms * RPCRT__MS;
    uint64_t due_ns = session->received_ns + interval_ns;
    uint64_t timeout_ns =
        session->server->options.keepalive_timeout_ms * RPCRT__MS;

    if (session->received_ns >= session->pinged_ns) {
        session->pinged_ns = 0;
    }
    if (now_ns < due_ns) {
        return due_ns;
    }
    if (session->pinged_ns == 0) {
        session->pinged_ns = now_ns;
        (void)is_moving(session);
        if (!session->protocol->ping(session, now_ns)) {
            rpcrt__session_abort(session, "no memory for a ping");
        }
        rpcrt__session_send(session, deferred);
    } else if (now_ns - session->pinged_ns >= timeout_ns &&
               is_moving(session)) {
        session->pinged_ns = now_ns;
    }
    /* The ping's reply doesn't wake the timer, so check again before the next
     * ping can be due. find_stall() handles the timeout. */
    return now_ns + interval_ns;
}

/* Return true if the peer may be silent for any time, as in a debugger. It can't dial
 * again, and the kernel reports its end. */
static bool
may_pause(const struct rpcrt__session *session)
{
    return session->is_adopted_unix &&
           rpcrt__has_default_keepalive(session->server);
}

/* Check the session's deadlines, keepalive, age and stalls, or close a CLOSING
 * session that is due. Returns the time of the next check. */
static uint64_t
run_checks(struct rpcrt__session *session, uint64_t now_ns,
           struct rpcrt__deferred *deferred)
{
    uint64_t next_ns;
    const char *why;

    if (session->state == RPCRT__SESSION_CLOSING) {
        if (now_ns < session->close_ns) {
            return session->close_ns;
        }
        session->port->transport->disconnect(session->port->link,
                                             session->peer);
        return RPCRT__NEVER;
    }
    /* Resolve session->active_ns before a ping is sent, so that the response
     * doesn't count as activity. */
    (void)rpcrt__session_active_ns(session);
    next_ns = expire_calls(session, now_ns, deferred);
    if (session->state == RPCRT__SESSION_UP) {
        if (!may_pause(session)) {
            next_ns =
                rpcrt__earlier(next_ns, keep_alive(session, now_ns, deferred));
        }
        next_ns = rpcrt__earlier(next_ns, check_age(session, now_ns));
    }
    why = may_pause(session) ? NULL : find_stall(session, now_ns, &next_ns);
    if (why != NULL) {
        rpcrt__session_abort(session, why);
    }
    rpcrt__session_send(session, deferred);
    return next_ns;
}

/* -- alarms ---------------------------------------------------------------- */

/* Alarms are rounded up to a multiple of this, so that alarms that are close
 * together share one wake-up. */
#define GRAIN_NS RPCRT__MS

static void
move_alarm(struct rpcrt__session *session, uint64_t due_ns)
{
    struct rpcrt_server *server = session->server;
    bool is_first;

    RPCRT__HOLDS(&session->lock);
    session->alarm_ns = due_ns;
    pthread_mutex_lock(&server->alarm_lock);
    rpcrt__heap_set(&server->alarms, &session->alarm, due_ns);
    is_first = server->alarms.first == &session->alarm;
    pthread_mutex_unlock(&server->alarm_lock);
    if (is_first) {
        rpcrt__timer_set(&server->timer, due_ns);
    }
}

void
rpcrt__session_set_alarm(struct rpcrt__session *session, uint64_t due_ns)
{
    if (due_ns != RPCRT__NEVER) {
        due_ns += (GRAIN_NS - due_ns % GRAIN_NS) % GRAIN_NS;
    }
    if (due_ns < session->alarm_ns && session->state != RPCRT__SESSION_DEAD) {
        move_alarm(session, due_ns);
    }
}

void
rpcrt__session_wake(struct rpcrt__session *session, uint64_t due_ns)
{
    session->check_ns = rpcrt__earlier(session->check_ns, due_ns);
    rpcrt__session_set_alarm(session, due_ns);
}

void
rpcrt__session_start_timers(struct rpcrt__session *session)
{
    /* The first ping may be due before the HELLO timeout. */
    uint64_t first_ms = rpcrt__earlier(RPCRT_HELLO_TIMEOUT_MS,
                                       session->server->options.keepalive_ms);

    pthread_mutex_lock(&session->lock);
    begin_age(session);
    rpcrt__session_wake(
        session, rpcrt__earlier(session->opened_ns + first_ms * RPCRT__MS,
                                session->age_due_ns));
    pthread_mutex_unlock(&session->lock);
}

void
rpcrt__session_stop_timers(struct rpcrt__session *session)
{
    move_alarm(session, RPCRT__NEVER);
}

static void
tick(struct rpcrt__session *session, uint64_t now_ns)
{
    struct rpcrt__deferred deferred;
    uint64_t next_ns;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->lock);
    if (session->state != RPCRT__SESSION_DEAD) {
        session->alarm_ns = RPCRT__NEVER;
        rpcrt__list_move(&session->pending_cancels, &deferred.notify);
        rpcrt__streams_tick(session, now_ns);
        if (session->check_ns <= now_ns) {
            session->check_ns = RPCRT__NEVER;
            next_ns = run_checks(session, now_ns, &deferred);
            session->check_ns = rpcrt__earlier(session->check_ns, next_ns);
        }
        next_ns = rpcrt__earlier(session->check_ns,
                                 rpcrt__heap_due_ns(&session->timers));
        next_ns = rpcrt__earlier(next_ns,
                                 rpcrt__room_tick(session, now_ns, &deferred));
        rpcrt__session_set_alarm(session,
                                 next_ns > now_ns ? next_ns : now_ns + 1);
    }
    pthread_mutex_unlock(&session->lock);
    rpcrt__deferred_run(&deferred);
}

/* Taking a reference here is safe, because a session leaves the heap before the
 * server drops its own reference. */
uint64_t
rpcrt__sessions_tick(struct rpcrt_server *server, uint64_t now_ns)
{
    struct rpcrt__heapnode *node;
    uint64_t next_ns;

    pthread_mutex_lock(&server->alarm_lock);
    while ((node = rpcrt__heap_take(&server->alarms, now_ns)) != NULL) {
        struct rpcrt__session *session =
            RPCRT__ELEMENT(node, struct rpcrt__session, alarm);

        rpcrt__session_ref(session);
        pthread_mutex_unlock(&server->alarm_lock);
        tick(session, now_ns);
        rpcrt__session_unref(session);
        pthread_mutex_lock(&server->alarm_lock);
    }
    next_ns = rpcrt__heap_due_ns(&server->alarms);
    pthread_mutex_unlock(&server->alarm_lock);
    return next_ns;
}
