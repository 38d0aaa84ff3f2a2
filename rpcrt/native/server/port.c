/*
 * Joins a server to the native protocol: fills in the server's two tables, and
 * passes the link's requests to their sessions.
 */
#include "native/server/port.h"

#include "core/random.h"
#include "native/server/session.h"

static struct rpcrt__native_session *
native_of(struct rpcrt__session *base)
{
    return RPCRT__ELEMENT(base, struct rpcrt__native_session, base);
}

static const struct rpcrt__native_session *
const_native_of(const struct rpcrt__session *base)
{
    return (const struct rpcrt__native_session *)(const void *)base;
}

/* -- the transport --------------------------------------------------------- */

static enum rpcrt_code
check(const char *address, bool tls, struct rpcrt__error *ret_error)
{
    return rpcrt__address_check(address, tls, true, ret_error);
}

static enum rpcrt_code
identity_new(const struct rpcrt_tls *tls, struct rpcrt__error *ret_error,
             void **ret_identity)
{
    struct rpcrt__tls_identity *identity;
    enum rpcrt_code code =
        rpcrt__tls_identity_new(tls, true, ret_error, &identity);

    if (code == RPCRT_OK) {
        *ret_identity = identity;
    }
    return code;
}

static bool
is_admin(void *context, const char *address)
{
    (void)context;
    (void)address;
    return false;
}

static void
disconnect(void *link, uint64_t peer)
{
    rpcrt__server_link_disconnect(link, (uint32_t)peer);
}

/* nng's threads serve the whole process. The server notices by itself when one of
 * them runs its handlers. */
static bool
is_own_thread(void *link)
{
    (void)link;
    return false;
}

static void
close_context(void *context)
{
    (void)context;
}

const struct rpcrt__server_transport rpcrt__native_server_transport = {
    .schemes = (const char *const[]){NULL},
    .check = check,
    .identity_new = identity_new,
    .identity_free = rpcrt__tls_identity_free,
    .identity_reread = rpcrt__tls_identity_reread,
    .identity_renew = rpcrt__tls_identity_renew,
    .identity_crl_ends_s = rpcrt__tls_identity_crl_ends_s,
    .identity_revokes = rpcrt__tls_identity_revokes,
    .listen = rpcrt__server_link_listen,
    .is_admin = is_admin,
    .unlisten = rpcrt__server_link_unlisten,
    .stop_accepting = rpcrt__server_link_stop_accepting,
    .adopt = rpcrt__server_link_adopt,
    .disconnect = disconnect,
    .is_own_thread = is_own_thread,
    .free = rpcrt__server_link_free,
    .close = close_context};

/* -- the link -------------------------------------------------------------- */

/* The number of nng contexts that are kept waiting for a request: several for
 * each I/O thread. If a request finds none, nng parks its connection and
 * delivers the request in a task. Under load, all later requests then take that
 * path, at twice the cost. */
#define RECEIVING_MIN 24u

static void
on_request(void *arg, unsigned slot, uint64_t peer, struct rpcrt__msg *msg)
{
    struct rpcrt__port *port = arg;
    struct rpcrt_server *server = port->server;
    struct rpcrt__session *base = rpcrt__server_session(server, peer);

    atomic_fetch_add(&server->counters.messages_received, 1);
    if (base == NULL) {
        rpcrt__msg_free(msg);
        rpcrt__server_link_forget(port->link, slot);
        return;
    }
    rpcrt__native_session_receive(native_of(base), slot, msg);
    rpcrt__session_unref(base);
}

static void
on_sent(void *sender, unsigned slot)
{
    (void)slot;
    rpcrt__native_session_sent(sender);
}

static enum rpcrt_code
open_port(struct rpcrt__port *port,
          const struct rpcrt__server_link_options *options,
          const struct rpcrt__server_link_events *events,
          struct rpcrt__error *ret_error)
{
    const struct rpcrt__rep_options rep = {
        .receiving_min = RECEIVING_MIN,
        .slots_max =
            options->sessions_max * 2 * RPCRT_CONTEXTS_MAX + RECEIVING_MIN,
        .message_size_max = RPCRT_TRANSPORT_MESSAGE_LARGE,
        .handshakes = options->handshakes,
        .on_request = on_request,
        .on_sent = on_sent};
    struct rpcrt__server_link *link;
    enum rpcrt_code code;

    /* Draw it only now: the children of an earlier fork() share the server, but
     * each has its own idempotency keys. */
    port->server->instance = rpcrt__random();
    code = rpcrt__server_link_new(&rep, events, port, ret_error, &link);
    if (code == RPCRT_OK) {
        port->link = link;
    }
    return code;
}

/* -- the protocol ---------------------------------------------------------- */

static void
init(struct rpcrt__session *base)
{
    rpcrt__native_session_init(native_of(base));
}

static void
fini(struct rpcrt__session *base)
{
    rpcrt__native_session_fini(native_of(base));
}

static void
send_output(struct rpcrt__session *base, struct rpcrt__deferred *deferred)
{
    rpcrt__native_session_send(native_of(base), deferred);
}

static void
send_and_unlock(struct rpcrt__session *base, bool more, bool is_between_tasks,
                struct rpcrt__deferred *deferred)
{
    (void)is_between_tasks;
    rpcrt__native_session_send_replies(native_of(base), more, deferred);
    pthread_mutex_unlock(&base->lock);
}

/* Leave the GRANT to the timer, because this thread may be composing a message. */
static void
announce_room(struct rpcrt__session *base)
{
    rpcrt__session_delay_send(base, 0);
}

/* The held messages are part of the sequence, so none may be skipped. */
static bool
drop_held(struct rpcrt__session *base)
{
    (void)base;
    return false;
}

static void
expel(struct rpcrt__session *base, const char *why)
{
    rpcrt__native_session_expel(native_of(base), why);
}

static void
on_closed(struct rpcrt__session *base)
{
    rpcrt__native_session_on_closed(native_of(base));
}

static bool
fail_call(struct rpcrt__session *base, const struct rpcrt__status *status)
{
    return rpcrt__native_session_fail_call(native_of(base), status);
}

static bool
ping(struct rpcrt__session *base, uint64_t now_ns)
{
    struct rpcrt__native_session *session = native_of(base);

    session->credits.rtt.probe_ns = now_ns;
    return rpcrt__native_session_control(session, RPCRT__FRAME_PING, 0, 0, 0,
                                         NULL, 0);
}

static bool
go_away(struct rpcrt__session *base, const char *why)
{
    return rpcrt__native_session_go_away(native_of(base), why);
}

static uint64_t
moved(const struct rpcrt__session *base)
{
    return rpcrt__server_link_moved(base->port->link, (uint32_t)base->peer);
}

static const struct rpcrt__rtt *
rtt(const struct rpcrt__session *base)
{
    return &const_native_of(base)->credits.rtt;
}

static struct rpcrt__stalls
stalls(const struct rpcrt__session *base)
{
    const struct rpcrt__native_session *session = const_native_of(base);
    bool is_sending = atomic_load(&session->n_sending) > 0;

    return (struct rpcrt__stalls){
        .unread_ns = is_sending ? atomic_load(&session->moved_ns) : 0,
        .gap_ns = session->gap_ns};
}

const struct rpcrt__server_protocol rpcrt__native_server_protocol = {
    .session_size = sizeof(struct rpcrt__native_session),
    .client_kib = 16,
    .explains_rejection = true,
    .open = open_port,
    .init = init,
    .fini = fini,
    .send = send_output,
    .send_and_unlock = send_and_unlock,
    .announce_room = announce_room,
    .drop_held = drop_held,
    .expel = expel,
    .on_closed = on_closed,
    .fail_call = fail_call,
    .ping = ping,
    .go_away = go_away,
    .retire = go_away,
    .moved = moved,
    .rtt = rtt,
    .stalls = stalls};
