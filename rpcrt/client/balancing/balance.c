/*
 * Endpoints are chosen by the channel's balancing option. Except for probe
 * calls, ejected and unhealthy endpoints are skipped while there are others.
 */
#include "client/balancing/balance.h"
#include "core/lock.h"

#include "client/connections/connection.h"
#include "client/balancing/eject.h"
#include "client/connections/transport.h"
#include "text/phrases.h"
#include <string.h>

/* -- choosing an endpoint -------------------------------------------------- */

/* Which connected endpoints qualify for a call. */
enum tier { HEALTHY, NOT_EJECTED, ANY };

static bool
qualifies(const struct rpcrt__endpoint *endpoint, const struct rpcrt_call *call,
          enum tier tier, uint64_t now_ns)
{
    /* A bound retry has only one server to go to, whatever its status. */
    return endpoint->current != NULL &&
           rpcrt__attempts_fit(call, endpoint->current) &&
           (tier != HEALTHY || call->attempts.bound != RPCRT__UNBOUND ||
            endpoint->current->health.state == RPCRT__HEALTHY) &&
           (tier == ANY || rpcrt__eject_admits(endpoint, now_ns));
}

/* Apply the balancing policy; this is the slow path of pick(). Returns NULL if
 * no connected endpoint is suitable. */
static struct rpcrt__endpoint *
choose(struct rpcrt_channel *channel, const struct rpcrt_call *call,
       enum tier tier)
{
    enum rpcrt_balancing how = channel->options.balancing;
    uint64_t now_ns = channel->n_ejected > 0 ? rpcrt__now_ns() : 0;
    struct rpcrt__endpoint *best = NULL;
    size_t at = how == RPCRT_PICK_FIRST ? 0 : channel->next_endpoint;

    for (size_t i = 0; i < channel->n_endpoints; i++, at++) {
        struct rpcrt__endpoint *endpoint;

        at = at < channel->n_endpoints ? at : 0;
        endpoint = channel->endpoints[at];
        if (!qualifies(endpoint, call, tier, now_ns)) {
            continue;
        }
        if (best == NULL || best->number == call->use.avoid ||
            (how == RPCRT_LEAST_IN_FLIGHT &&
             endpoint->number != call->use.avoid &&
             endpoint->n_calls < best->n_calls)) {
            best = endpoint;
        }
        if (how != RPCRT_LEAST_IN_FLIGHT && best->number != call->use.avoid) {
            break;
        }
    }
    if (how != RPCRT_PICK_FIRST && best != NULL) {
        channel->next_endpoint = at < channel->n_endpoints ? at + 1 : 1;
    }
    return best;
}

/* Return the endpoint for a call, or NULL if no connected endpoint is suitable. */
static inline struct rpcrt__endpoint *
pick(struct rpcrt_channel *channel, const struct rpcrt_call *call)
{
    struct rpcrt__endpoint *endpoint;

    if (channel->n_endpoints != 1 || channel->n_ejected != 0 ||
        call->attempts.bound != RPCRT__UNBOUND) {
        return choose(channel, call, HEALTHY);
    }
    endpoint = channel->endpoints[0];
    return endpoint->current != NULL ? endpoint : NULL;
}

/* Record the call's endpoint, for rpcrt_call_peer(). */
static void
set_peer(struct rpcrt_call *call, const struct rpcrt__endpoint *endpoint)
{
    call->use.endpoint = endpoint->number;
    if (call->peer_endpoint != endpoint->number) {
        call->peer_endpoint = endpoint->number;
        memcpy(call->peer, endpoint->address, strlen(endpoint->address) + 1);
    }
}

static uint32_t
request_size(const struct rpcrt_call *call)
{
    return call->use.out_size - call->use.out_metadata_size;
}

/* Return true if a call's metadata is too large for its connection,
 * which only a raised metadata_size_max permits. A retry's own
 * entries are written later, so assume their largest size. */
static bool
has_too_much_metadata(const struct rpcrt__connection *connection,
                      const struct rpcrt_call *call)
{
    size_t extra_size;

    if (call->channel->options.metadata_size_max ==
        connection->metadata_size_max) {
        return false;
    }
    extra_size =
        call->attempts.n == 1 ? call->attempts.extra_size : RPCRT__EXTRA_SIZE;
    return call->use.out_metadata_size + extra_size >
           connection->metadata_size_max;
}

/* Longer keys are cut, which keeps a reserved prefix. */
#define KEY_SIZE 64u

/* Find a key in a call's metadata that its connection can't carry. */
static bool
find_refused_key(const struct rpcrt__connection *connection,
                 const struct rpcrt_call *call, char ret_key[KEY_SIZE])
{
    bool (*refuses)(const char *key) = connection->transport->refuses_key;
    struct rpcrt__entries entries = {call->use.out,
                                     call->use.out_metadata_size};
    struct rpcrt__metadata_entry entry;

    while (refuses != NULL && rpcrt__entries_next(&entries, &entry)) {
        size_t size = entry.key_size < KEY_SIZE ? entry.key_size : KEY_SIZE - 1;

        memcpy(ret_key, entry.key, size);
        ret_key[size] = '\0';
        if (!rpcrt__entry_is_parts(&entry) && refuses(ret_key)) {
            return true;
        }
    }
    return false;
}

/* Attach a call to a connection, and count it for the endpoint. Returns false,
 * leaving the call unattached, if out of memory. */
static bool
attach(struct rpcrt__connection *connection, struct rpcrt_call *call)
{
    struct rpcrt__endpoint *endpoint = connection->endpoint;

    set_peer(call, endpoint);
    if (!rpcrt__connection_add(connection, call)) {
        return false;
    }
    endpoint->calls++;
    endpoint->n_calls++;
    if (endpoint->ejected_ns != 0) {
        rpcrt__eject_begin_trial(endpoint, call);
    }
    if (connection->channel->options.eject_timeout_ms != 0) {
        call->attached_ns = rpcrt__now_ns();
    }
    return true;
}

static void
attach_or_fail(struct rpcrt__connection *connection, struct rpcrt_call *call,
               struct rpcrt__delivery *delivery)
{
    uint32_t size = request_size(call);
    char key[KEY_SIZE];

    if (size > connection->message_size_max) {
        set_peer(call, connection->endpoint);
        rpcrt__call_fail(
            call, RPCRT_RESOURCE_EXHAUSTED, RPCRT_ORIGIN_LOCAL, delivery,
            "%s: request of %u bytes" RPCRT__SAYS_SERVER_TAKES
            "%u (message_size_max)",
            call->method->path, size, connection->message_size_max);
    } else if (has_too_much_metadata(connection, call)) {
        set_peer(call, connection->endpoint);
        rpcrt__call_fail(
            call, RPCRT_RESOURCE_EXHAUSTED, RPCRT_ORIGIN_LOCAL, delivery,
            "%s: too much metadata for %s: native frames hold 8 KiB, and "
            "metadata_size_max applies only over HTTP",
            call->method->path, call->peer);
    } else if (find_refused_key(connection, call, key)) {
        set_peer(call, connection->endpoint);
        rpcrt__call_fail(call, RPCRT_INVALID_ARGUMENT, RPCRT_ORIGIN_LOCAL,
                         delivery,
                         "%s: the metadata %s can't be sent to %s: HTTP "
                         "reserves this key (man rpcrt_channel)",
                         call->method->path, key, call->peer);
    } else if (!attach(connection, call)) {
        rpcrt__call_fail(call, RPCRT_RESOURCE_EXHAUSTED, RPCRT_ORIGIN_LOCAL,
                         delivery, "%s: no memory", call->method->path);
    }
}

/* -- dialing --------------------------------------------------------------- */

/* A connection that awaits its first health status counts as connecting. */
static bool
is_connecting(const struct rpcrt__endpoint *endpoint)
{
    return endpoint->wanted || endpoint->dialing != NULL ||
           rpcrt__endpoint_health(endpoint) == RPCRT__HEALTH_PENDING;
}

/* `awaited` means that a call lacks a good connection. */
static uint64_t
dial(struct rpcrt_channel *channel, bool awaited, uint64_t now_ns)
{
    bool first_only = channel->options.balancing == RPCRT_PICK_FIRST;
    uint64_t next_ns = RPCRT__NEVER;

    if (channel->closing || channel->idle.awaits_lookup ||
        (!awaited && first_only)) {
        return next_ns;
    }
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        struct rpcrt__endpoint *endpoint = channel->endpoints[i];
        uint64_t next_turn_ns;

        if (endpoint->current != NULL && !is_connecting(endpoint)) {
            continue;
        }
        if (endpoint->retry_ns > now_ns) {
            next_ns =
                endpoint->retry_ns < next_ns ? endpoint->retry_ns : next_ns;
            continue;
        }
        if (!is_connecting(endpoint)) {
            rpcrt__endpoint_dial(endpoint, now_ns);
        }
        next_turn_ns =
            endpoint->dial_began_ns + RPCRT_DIAL_STAGGER_MS * RPCRT__MS;
        if (first_only && next_turn_ns > now_ns) {
            return i + 1 < channel->n_endpoints && next_turn_ns < next_ns
                       ? next_turn_ns
                       : next_ns;
        }
    }
    return awaited ? next_ns : RPCRT__NEVER;
}

uint64_t
rpcrt__channel_dial(struct rpcrt_channel *channel, uint64_t now_ns)
{
    return dial(channel, !rpcrt__list_empty(&channel->waiting), now_ns);
}

static void
dial_now(struct rpcrt_channel *channel)
{
    uint64_t next_ns = rpcrt__channel_dial(channel, rpcrt__now_ns());

    if (next_ns != RPCRT__NEVER) {
        rpcrt__channel_wake(channel, next_ns);
    }
}

/* Return true if a new connection can be expected: an endpoint is dialing or
 * free to dial, or the first resolution, or the first after an idle time, is
 * still running. */
static bool
may_connect_soon(const struct rpcrt_channel *channel)
{
    uint64_t now_ns = rpcrt__now_ns();

    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];

        if (is_connecting(endpoint) ||
            (endpoint->current == NULL && endpoint->retry_ns <= now_ns)) {
            return true;
        }
    }
    return channel->idle.awaits_lookup ||
           (channel->n_endpoints == 0 &&
            channel->resolve_error.code == RPCRT_OK);
}

/* Return true if a call should wait for an endpoint that is connecting, rather
 * than take an unhealthy or ejected one. The timer ends that wait. */
static bool
expects_better(struct rpcrt_channel *channel, uint64_t now_ns)
{
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];
        uint64_t end_ns =
            (is_connecting(endpoint) ? endpoint->dial_began_ns : now_ns) +
            RPCRT__HEALTH_WAIT_NS;

        if (rpcrt__endpoint_health(endpoint) == RPCRT__HEALTH_PENDING) {
            return true;
        }
        if (endpoint->current == NULL && !endpoint->silent &&
            endpoint->retry_ns <= now_ns && end_ns > now_ns) {
            rpcrt__channel_wake(channel, end_ns);
            return true;
        }
    }
    return false;
}

/* Return the endpoint for a call that has found no healthy one, or NULL if it
 * must wait. An unhealthy server may still work, so it beats an ejected one. */
static struct rpcrt__endpoint *
fall_back(struct rpcrt_channel *channel, const struct rpcrt_call *call)
{
    uint64_t now_ns = rpcrt__now_ns();
    /* Keep half of the call's time for the server that is there. */
    uint64_t latest_ns = call->use.started_ns / 2 + call->use.deadline_ns / 2;
    struct rpcrt__endpoint *endpoint;

    (void)dial(channel, true, now_ns);
    if (now_ns < latest_ns && expects_better(channel, now_ns)) {
        if (call->use.deadline_ns != RPCRT__NEVER) {
            rpcrt__channel_wake(channel, latest_ns);
        }
        return NULL;
    }
    endpoint = choose(channel, call, NOT_EJECTED);
    return endpoint != NULL ? endpoint : choose(channel, call, ANY);
}

/* -- assigning calls ------------------------------------------------------- */

/* Fail a call because there is no connection for it, giving the endpoints' last
 * errors. */
static void
fail_unassigned(struct rpcrt_channel *channel, struct rpcrt_call *call,
                struct rpcrt__delivery *delivery)
{
    struct rpcrt__error why;
    enum rpcrt_code code;

    if (!rpcrt__channel_connect_error(channel, &why)) {
        (void)rpcrt__error_set(&why, RPCRT_UNAVAILABLE,
                               "%s: no connection to the server that may have "
                               "executed the call",
                               channel->address);
    }
    /* Report every connection error but RESOURCE_EXHAUSTED as UNAVAILABLE. */
    code = why.code == RPCRT_RESOURCE_EXHAUSTED ? why.code : RPCRT_UNAVAILABLE;
    rpcrt__call_fail(call, code, RPCRT_ORIGIN_TRANSPORT, delivery, "%s",
                     why.text);
}

/* Attach a call to a connection, if a suitable one exists. Returns true if the
 * call was attached or has failed, and false if it must wait. */
static bool
try_assign(struct rpcrt_channel *channel, struct rpcrt_call *call,
           struct rpcrt__delivery *delivery)
{
    struct rpcrt__endpoint *endpoint = pick(channel, call);

    if (endpoint == NULL && channel->n_unconnected < channel->n_endpoints) {
        endpoint = fall_back(channel, call);
    }
    if (endpoint == NULL && call->attempts.bound != RPCRT__UNBOUND &&
        !rpcrt__attempts_may_fit_later(call, may_connect_soon(channel))) {
        rpcrt__attempts_fail_bound(call, delivery);
        return true;
    }
    if (endpoint == NULL) {
        return false;
    }
    rpcrt__list_remove(&call->queue);
    attach_or_fail(endpoint->current, call, delivery);
    return true;
}

/* The limit on the total bytes of calls sent with the greeting. Even a slow link
 * must deliver them before the server stops waiting for that message. */
#define EARLY_SIZE_MAX (16u << 10)

/* Return true if a call may be sent before the server's greeting. The call must
 * have no side effects, so that it can be resent, and no server may have
 * executed it already. Metadata may hold a token, so a call with metadata needs
 * TLS to identify the server. */
static bool
may_send_early(const struct rpcrt_call *call,
               const struct rpcrt__connection *connection)
{
    return (call->method->flags & RPCRT_METHOD_NO_SIDE_EFFECTS) != 0 &&
           !rpcrt__sends_stream(call) &&
           call->attempts.bound == RPCRT__UNBOUND &&
           !call->attempts.may_have_run &&
           !has_too_much_metadata(connection, call) &&
           (call->use.n_out_metadata == 0 ||
            rpcrt__address_is_tls(connection->endpoint->address));
}

void
rpcrt__channel_assign_early(struct rpcrt__connection *connection)
{
    struct rpcrt_channel *channel = connection->channel;
    size_t left = EARLY_SIZE_MAX;

    if (channel->n_endpoints != 1 ||
        channel->endpoints[0] != connection->endpoint) {
        return;
    }
    RPCRT__EACH(struct rpcrt_call, call, queue, &channel->waiting)
    {
        if (call->use.out_size > left || !may_send_early(call, connection)) {
            continue;
        }
        left -= call->use.out_size;
        rpcrt__list_remove(&call->queue);
        if (!attach(connection, call)) {
            rpcrt__list_append(&channel->waiting, &call->queue);
            return;
        }
    }
}

void
rpcrt__channel_assign(struct rpcrt_call *call, struct rpcrt__delivery *delivery)
{
    struct rpcrt_channel *channel = call->channel;

    RPCRT__HOLDS(&channel->lock);
    if (channel->closing) {
        rpcrt__call_fail(call, RPCRT_CANCELLED, RPCRT_ORIGIN_LOCAL, delivery,
                         "%s: the channel was closed", channel->address);
        return;
    }
    if (try_assign(channel, call, delivery)) {
        if (channel->n_unconnected > 0 &&
            channel->options.balancing != RPCRT_PICK_FIRST) {
            dial_now(channel);
        }
    } else if (!rpcrt__waits_for_ready(call) && !may_connect_soon(channel)) {
        fail_unassigned(channel, call, delivery);
    } else {
        rpcrt__list_append(&channel->waiting, &call->queue);
        dial_now(channel);
        if (!rpcrt__waits_for_ready(call) && !may_connect_soon(channel)) {
            /* Dialing failed at once, because no thread could be started. */
            rpcrt__list_remove(&call->queue);
            fail_unassigned(channel, call, delivery);
        }
    }
}

void
rpcrt__channel_assign_waiting(struct rpcrt_channel *channel,
                              struct rpcrt__delivery *delivery)
{
    struct rpcrt__list pending;

    channel->needs_assign = false;
    if (rpcrt__list_empty(&channel->waiting) || channel->closing) {
        return;
    }
    rpcrt__list_init(&pending);
    rpcrt__list_move(&channel->waiting, &pending);
    RPCRT__EACH(struct rpcrt_call, call, queue, &pending)
    {
        if (!try_assign(channel, call, delivery)) {
            rpcrt__list_remove(&call->queue);
            rpcrt__list_append(&channel->waiting, &call->queue);
        }
    }
    dial_now(channel);
}

/* -- connection errors ----------------------------------------------------- */

bool
rpcrt__channel_connect_error(const struct rpcrt_channel *channel,
                             struct rpcrt__error *ret_why)
{
    struct rpcrt__error so_far = channel->resolve_error;

    *ret_why = so_far;
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];
        const struct rpcrt__error *error = &endpoint->last_error;

        if (endpoint->current != NULL) {
            return false;
        }
        if (error->text[0] == '\0') {
            continue;
        }
        if (so_far.text[0] == '\0') {
            *ret_why = *error;
        } else {
            (void)rpcrt__error_set(
                ret_why,
                so_far.code == error->code ? error->code : RPCRT_UNAVAILABLE,
                "%s; %s", so_far.text, error->text);
        }
        so_far = *ret_why;
    }
    if (ret_why->text[0] == '\0') {
        (void)rpcrt__error_set(ret_why, RPCRT_UNAVAILABLE, "%s",
                               channel->n_endpoints == 0 ||
                                       channel->idle.awaits_lookup
                                   ? "the name is still being looked up"
                                   : "still connecting");
    }
    return true;
}

void
rpcrt__channel_fail_waiting(struct rpcrt_channel *channel,
                            struct rpcrt__delivery *delivery)
{

    rpcrt__channel_assign_waiting(channel, delivery);
    if (may_connect_soon(channel)) {
        return;
    }
    RPCRT__EACH(struct rpcrt_call, call, queue, &channel->waiting)
    {
        if (!rpcrt__waits_for_ready(call)) {
            fail_unassigned(channel, call, delivery);
        }
    }
}
