/*
 * Creates and ends sessions. session.h draws their states.
 */
#include "server/sessions/session.h"

#include "core/alloc.h"

#include <string.h>

/* -- creation -------------------------------------------------------------- */

static void
note_peer(struct rpcrt__session *session, const struct rpcrt__peer_info *info)
{
    session->process_known = info->process != NULL;
    if (info->process != NULL) {
        session->process = *info->process;
    }
    session->is_unguarded_admin =
        info->admin_listener != NULL &&
        (info->certificate == NULL ||
         !atomic_load(&info->admin_listener->demands_certificate));
    session->is_adopted_unix = info->is_adopted_unix;
}

struct rpcrt__session *
rpcrt__session_new(struct rpcrt__port *port, uint64_t peer,
                   const struct rpcrt__peer_info *info)
{
    size_t size = port->protocol->session_size;
    size_t address_size = strnlen(info->address, RPCRT_ADDRESS_SIZE - 1);
    struct rpcrt__session *session = rpcrt__calloc(1, size + address_size + 1);

    if (session == NULL) {
        return NULL;
    }
    if (info->certificate != NULL) {
        session->certificate = rpcrt__certificate_new(info);
        if (session->certificate == NULL) {
            rpcrt__free(session);
            return NULL;
        }
        session->peer_name = session->certificate->name;
    }
    note_peer(session, info);
    session->server = port->server;
    session->port = port;
    session->protocol = port->protocol;
    session->peer = peer;
    session->address =
        memcpy((char *)session + size, info->address, address_size);
    atomic_init(&session->refs, 1);
    (void)pthread_mutex_init(&session->lock, NULL);
    (void)pthread_cond_init(&session->notified, NULL);
    rpcrt__list_init(&session->node);
    rpcrt__list_init(&session->certified);
    rpcrt__list_init(&session->waits_for.turn);
    rpcrt__list_init(&session->waits_for.worker);
    rpcrt__list_init(&session->live);
    rpcrt__list_init(&session->outbox);
    rpcrt__list_init(&session->pending_cancels);
    rpcrt__idmap_init(&session->calls);
    session->request_ms = RPCRT_STALL_TIMEOUT_MS;
    session->slowest_bytes_ms = RPCRT_SLOWEST_BYTES_MS;
    session->opened_ns = rpcrt__now_ns();
    session->received_ns = session->opened_ns;
    session->active_ns = session->opened_ns;
    session->check_ns = RPCRT__NEVER;
    session->alarm_ns = RPCRT__NEVER;
    session->protocol->init(session);
    return session;
}

/* -- closing --------------------------------------------------------------- */

/* How long a client has to read the reason and disconnect, before the server
 * closes the connection. If the server closed it at once, the reason could be
 * lost. */
#define CLOSING_MS 1000u

/* Log `why` and enter the CLOSING state, in which no requests are accepted.
 * `close_ns` is when the timer is to close the connection. */
static void
begin_closing(struct rpcrt__session *session, const char *why,
              uint64_t close_ns)
{
    struct rpcrt_server *server = session->server;

    rpcrt__server_log(server, RPCRT_LOG_WARNING,
                      "session cut: peer=%s reason=\"%s\"", session->address,
                      why);
    atomic_fetch_add(&server->counters.sessions_cut, 1);
    session->state = RPCRT__SESSION_CLOSING;
    session->is_cut = true;
    session->close_ns = close_ns;
}

void
rpcrt__session_abort(struct rpcrt__session *session, const char *why)
{
    RPCRT__HOLDS(&session->lock);
    if (session->state >= RPCRT__SESSION_CLOSING) {
        return; /* the connection is closed already, or will be soon */
    }
    begin_closing(session, why, RPCRT__NEVER);
    session->port->transport->disconnect(session->port->link, session->peer);
}

void
rpcrt__session_close_soon(struct rpcrt__session *session, const char *why)
{
    begin_closing(session, why, rpcrt__now_ns() + CLOSING_MS * RPCRT__MS);
    rpcrt__session_wake(session, session->close_ns);
}

/* Release all of the session's calls. They are cancelled, except for calls with
 * an idempotency key, whose result a retry may still need. */
static void
release_calls(struct rpcrt__session *session, struct rpcrt__deferred *deferred)
{
    const struct rpcrt__cut cut = {
        .code = session->is_cut ? RPCRT_UNAVAILABLE : RPCRT_CANCELLED,
        .text = session->is_cut ? "the server has closed the connection"
                                : RPCRT__CLIENT_LEFT,
        .is_lost = true};

    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        rpcrt__ctx_release(ctx, &cut, deferred);
    }
}

void
rpcrt__session_expel(struct rpcrt__session *session, const char *why,
                     const char *logged)
{
    struct rpcrt__deferred deferred;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->lock);
    if (session->state < RPCRT__SESSION_CLOSING) {
        rpcrt__session_close_soon(session, logged);
        session->protocol->expel(session, why);
        release_calls(session, &deferred);
        /* Leave the cancel callbacks to the timer: the calling thread may hold
         * one of the program's locks that they take. */
        rpcrt__list_move(&deferred.notify, &session->pending_cancels);
        rpcrt__session_wake(session, rpcrt__now_ns());
    }
    pthread_mutex_unlock(&session->lock);
    rpcrt__deferred_run(&deferred);
}

void
rpcrt__session_kill(struct rpcrt__session *session)
{
    struct rpcrt__deferred deferred;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->lock);
    session->state = RPCRT__SESSION_DEAD;
    rpcrt__session_stop_timers(session);
    rpcrt__session_set_held(session, 0, 0);
    if (rpcrt__has_budget(session->server)) {
        rpcrt__budget_sent(session, 1); /* return all that is left */
    }
    session->protocol->on_closed(session);
    rpcrt__list_move(&session->pending_cancels, &deferred.notify);
    release_calls(session, &deferred);
    rpcrt__room_repay(session); /* no tick follows */
    pthread_mutex_unlock(&session->lock);
    rpcrt__deferred_run(&deferred);
}

void
rpcrt__session_goaway(struct rpcrt__session *session,
                      struct rpcrt__deferred *deferred)
{
    pthread_mutex_lock(&session->lock);
    if (session->state == RPCRT__SESSION_UP) {
        if (session->protocol->go_away(session, RPCRT__SAYS_SHUTTING_DOWN)) {
            rpcrt__session_send(session, deferred);
        } else {
            rpcrt__session_abort(session, "no memory for a goaway");
        }
    }
    pthread_mutex_unlock(&session->lock);
}
