/*
 * A connection's life cycle: creation, opening, keepalive pings and closing.
 * connection.h has the state diagram.
 */
#include "client/connections/connection.h"
#include "client/calls/poll.h"
#include "client/connections/supplied.h"
#include "client/connections/transport.h"

#include "client/balancing/resolve.h"
#include "core/alloc.h"
#include "core/lock.h"
#include "core/wait.h"
#include "net/dial.h"
#include "tls/peer.h"
#include <string.h>

/* The bytes in flight that add one millisecond to the ping timeout. A ping
 * queues behind earlier messages, and proxies may buffer megabytes of those. */
#define RELAYED_BYTES_MS 50u
/* The fewest bytes that count as a transfer in progress. It exceeds the size of
 * a ping with all its framing. */
#define MOVING_SIZE_MIN 512u
/* The most times that the ping interval is doubled. */
#define PING_BACKOFFS_MAX 10u

/* -- keepalive ------------------------------------------------------------- */

/* Return true if the link has transferred data since the last check. On a slow
 * link a ping queues behind other messages, so a transfer in progress counts as
 * a sign of life. The ping's own few bytes don't, because the kernel accepts
 * them even for a hung process. */
static bool
is_moving(struct rpcrt__connection *connection)
{
    uint64_t moved = connection->transport->moved(connection->link);
    bool moving = moved >= connection->moved + MOVING_SIZE_MIN;

    connection->moved = moved;
    return moving;
}

static uint64_t
interval_ns(const struct rpcrt__connection *connection)
{
    uint32_t ms = connection->channel->options.keepalive_ms;

    return (ms == RPCRT_KEEPALIVE_SOON ? RPCRT_KEEPALIVE_SOON_MS : ms) *
               RPCRT__MS
           << connection->endpoint->n_ping_backoffs;
}

bool
rpcrt__connection_may_pause(const struct rpcrt__connection *connection)
{
    const struct rpcrt_channel_options *options = &connection->channel->options;

    return atomic_load(&connection->end.is_supplied_unix) &&
           options->keepalive_ms == RPCRT_DEFAULT_KEEPALIVE_MS &&
           options->keepalive_timeout_ms == RPCRT_DEFAULT_KEEPALIVE_TIMEOUT_MS;
}

uint64_t
rpcrt__connection_dial_deadline_ns(const struct rpcrt__connection *connection)
{
    return rpcrt__connection_may_pause(connection) &&
                   !connection->channel->has_connect_timeout
               ? RPCRT__NEVER
               : connection->endpoint->dial_deadline_ns;
}

/* gRPC servers close a connection that pings too often, or while it has no
 * call. So unless `pings_free` is set, pings need a call, and are at least
 * RPCRT_KEEPALIVE_OTHERS_MS apart. An interval that the program has set
 * replaces that minimum. */
uint64_t
rpcrt__connection_ping_ns(const struct rpcrt__connection *connection,
                          uint64_t now_ns)
{
    uint32_t ms = connection->channel->options.keepalive_ms;
    bool set = ms != RPCRT_DEFAULT_KEEPALIVE_MS && ms != RPCRT_KEEPALIVE_SOON;
    unsigned n_ping_backoffs = connection->endpoint->n_ping_backoffs;
    uint64_t keepalive_ns = interval_ns(connection);
    uint64_t due_ns = connection->received_ns + keepalive_ns;

    if (connection->pings_free) {
        return due_ns;
    }
    if (!set && connection->last_ping_ns != 0) {
        uint64_t next_ns =
            connection->last_ping_ns +
            (RPCRT_KEEPALIVE_OTHERS_MS * RPCRT__MS << n_ping_backoffs);

        due_ns = due_ns > next_ns ? due_ns : next_ns;
    }
    return due_ns <= now_ns && connection->n_calls == 0 ? now_ns + keepalive_ns
                                                        : due_ns;
}

static void
ping(struct rpcrt__connection *connection, uint64_t now_ns)
{
    connection->pinged_ns = now_ns;
    connection->last_ping_ns = now_ns;
    (void)is_moving(connection);
    connection->ping_due = true;
    rpcrt__connection_send(connection);
}

uint64_t
rpcrt__connection_tick(struct rpcrt__connection *connection, uint64_t now_ns,
                       struct rpcrt__delivery *delivery)
{
    const struct rpcrt_channel_options *options = &connection->channel->options;
    uint64_t ping_ns = rpcrt__connection_ping_ns(connection, now_ns);
    struct rpcrt__transit transit = connection->protocol->transit(connection);
    uint64_t gap_due_ns =
        transit.gap_ns == 0
            ? RPCRT__NEVER
            : transit.gap_ns + RPCRT_STALL_TIMEOUT_MS * RPCRT__MS;
    uint64_t timeout_ns =
        (options->keepalive_timeout_ms + transit.n_bytes / RELAYED_BYTES_MS) *
        RPCRT__MS;
    struct rpcrt__error error;

    if (rpcrt__connection_may_pause(connection)) {
        return RPCRT__NEVER;
    }
    if (connection->received_ns >= connection->pinged_ns) {
        connection->pinged_ns = 0;
    }
    if (now_ns >= gap_due_ns) {
        (void)rpcrt__error_set(&error, RPCRT_UNAVAILABLE,
                               "protocol: a message is missing");
        rpcrt__connection_kill(connection, &error, delivery);
        return RPCRT__NEVER;
    }
    if (connection->pinged_ns == 0 && ping_ns > now_ns) {
        return ping_ns < gap_due_ns ? ping_ns : gap_due_ns;
    }
    if (connection->pinged_ns == 0) {
        ping(connection, now_ns);
    } else if (now_ns - connection->pinged_ns >= timeout_ns &&
               is_moving(connection)) {
        connection->pinged_ns = now_ns;
    } else if (now_ns - connection->pinged_ns >= timeout_ns) {
        (void)rpcrt__error_set(
            &error, RPCRT_UNAVAILABLE, "no sign of life for %llu ms",
            (unsigned long long)((now_ns - connection->received_ns) /
                                 RPCRT__MS));
        rpcrt__connection_kill(connection, &error, delivery);
        return RPCRT__NEVER;
    }
    /* The ping's reply doesn't wake the timer, so check again before the next
     * ping can be due. */
    return rpcrt__earlier(
        now_ns + interval_ns(connection),
        rpcrt__earlier(connection->pinged_ns + timeout_ns, gap_due_ns));
}

/* Record the server's ping policy: unlimited if `free`, otherwise double the
 * interval. A transport calls this while it delivers responses.
 * [locked] */
static void
on_pings(struct rpcrt__channel_end *end, bool free)
{
    struct rpcrt__connection *connection =
        RPCRT__ELEMENT(end, struct rpcrt__connection, end);
    struct rpcrt_channel *channel = connection->channel;
    uint64_t now_ns = rpcrt__now_ns();

    RPCRT__HOLDS(&channel->lock);
    if (free) {
        connection->pings_free = true;
        rpcrt__channel_wake(channel,
                            rpcrt__connection_ping_ns(connection, now_ns));
    } else if (connection->endpoint->n_ping_backoffs < PING_BACKOFFS_MAX) {
        connection->endpoint->n_ping_backoffs++;
    }
}

/* -- creation and freeing -------------------------------------------------- */

struct rpcrt__dial_options
rpcrt__channel_dial_options(const struct rpcrt_channel *channel,
                            const char *address)
{
    return (struct rpcrt__dial_options){
        .loopback_only =
            channel->options.plaintext_here && !rpcrt__address_is_tls(address),
        .prepare = channel->options.prepare_socket,
        .prepare_arg = channel->options.prepare_socket_arg,
        .connect = channel->options.connect_socket,
        .connect_arg = channel->options.connect_socket_arg,
        .proxy = channel->proxy};
}

static enum rpcrt_code
new_link(struct rpcrt__connection *connection, struct rpcrt__error *ret_error)
{
    const struct rpcrt_channel *channel = connection->channel;
    const char *address = connection->endpoint->address;
    enum rpcrt_code code =
        rpcrt__transport_find(address, ret_error, &connection->transport);

    if (code != RPCRT_OK) {
        return code;
    }
    if (connection->end.dial_options.connect != NULL &&
        !rpcrt__address_has_host(address)) {
        return rpcrt__error_set(
            ret_error, RPCRT_UNAVAILABLE,
            "connect %s: connect_socket needs an address with "
            "a host and a port, such as tcp://NAME:1",
            address);
    }
    return connection->protocol->init(
        connection, rpcrt__channel_identity(channel, address), ret_error);
}

/* Return the dial options for an endpoint. If the channel has resolved a name itself,
 * no_proxy has that name, and needn't have its IP addresses too. */
static struct rpcrt__dial_options
dial_options_of(const struct rpcrt__endpoint *endpoint)
{
    struct rpcrt__dial_options options =
        rpcrt__channel_dial_options(endpoint->channel, endpoint->address);
    const char *host = strstr(endpoint->address, "://");

    if (endpoint->server_name != NULL && host != NULL &&
        strstr(host, endpoint->server_name) == NULL) {
        options.proxy = NULL;
    }
    return options;
}

enum rpcrt_code
rpcrt__connection_new(struct rpcrt__endpoint *endpoint,
                      struct rpcrt__error *ret_error,
                      struct rpcrt__connection **ret_connection)
{
    struct rpcrt_channel *channel = endpoint->channel;
    const struct rpcrt__client_protocol *protocol =
        rpcrt__client_protocol_of(endpoint->address);
    struct rpcrt__connection *connection =
        rpcrt__calloc(1, protocol->connection_size);
    enum rpcrt_code code;

    if (connection == NULL || !rpcrt__cond_init(&connection->settled)) {
        rpcrt__free(connection);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "connect %s: no memory", endpoint->address);
    }
    connection->end = (struct rpcrt__channel_end){
        .on_pings = on_pings,
        .dial = rpcrt__dial,
        .dial_options = dial_options_of(endpoint),
        .keepalive_ms = channel->options.keepalive_ms,
        .keepalive_timeout_ms = channel->options.keepalive_timeout_ms,
        .connect_timeout_ms = channel->options.connect_timeout_ms};
    connection->channel = channel;
    connection->endpoint = endpoint;
    connection->protocol = protocol;
    rpcrt__supplied_wrap(connection);
    rpcrt__list_init(&connection->node);
    rpcrt__list_init(&connection->sending);
    rpcrt__list_init(&connection->set_aside);
    rpcrt__idmap_init(&connection->calls);
    code = new_link(connection, ret_error);
    if (code != RPCRT_OK) {
        rpcrt__connection_free(connection);
        return code;
    }
    *ret_connection = connection;
    return RPCRT_OK;
}

void
rpcrt__connection_free(struct rpcrt__connection *connection)
{
    if (connection->link != NULL) {
        connection->transport->free(connection->link);
    }
    connection->protocol->fini(connection);
    rpcrt_call_free(connection->health.watch);
    rpcrt__idmap_fini(&connection->calls);
    rpcrt__free(connection->cancels);
    (void)pthread_cond_destroy(&connection->settled);
    rpcrt__free(connection);
}

/* -- calls of a lost connection -------------------------------------------- */

/* Return the connection's error message without the address prefix: "reset" for
 * "connection to ADDRESS: reset". */
static const char *
reason_of(const struct rpcrt__connection *connection)
{
    const char *address = connection->endpoint->address;
    const char *why = strstr(connection->error.text, address);

    return why != NULL && strncmp(why + strlen(address), ": ", 2) == 0
               ? why + strlen(address) + 2
               : connection->error.text;
}

static void
fail_written(struct rpcrt__connection *connection, struct rpcrt_call *call,
             struct rpcrt__delivery *delivery)
{
    /* Until the link is down, its thread may still send a call that it holds. */
    bool unsent = call->attempt.is_held && connection->is_down;
    bool whole = call->attempt.out_sent == call->use.out_size && !unsent;

    call->attempt.refused = call->attempt.unsent = unsent;
    rpcrt__call_fail(call, RPCRT_UNAVAILABLE, RPCRT_ORIGIN_TRANSPORT, delivery,
                     "%s: connection lost: %s; %s",
                     connection->endpoint->address, reason_of(connection),
                     whole ? "the call may have been executed"
                           : "the call was not executed");
}

void
rpcrt__connection_detach_all(struct rpcrt__connection *connection,
                             struct rpcrt__delivery *delivery, bool early)
{
    struct rpcrt_channel *channel = connection->channel;
    struct rpcrt__list moved;

    rpcrt__list_init(&moved);
    RPCRT__EACH(struct rpcrt_call, call, live, &channel->calls)
    {
        if (call->connection != connection) {
            continue;
        }
        if (call->attempt.written && (!early || call->attempt.reply_open ||
                                      call->attempt.headers_received)) {
            fail_written(connection, call, delivery);
        } else {
            rpcrt__connection_detach(connection, call);
            rpcrt__list_append(&moved, &call->queue);
        }
    }
    rpcrt__list_move(&channel->waiting, &moved);
    rpcrt__list_move(&moved, &channel->waiting);
}

/* -- opening --------------------------------------------------------------- */

enum rpcrt_code
rpcrt__connection_open(struct rpcrt__connection *connection,
                       struct rpcrt__error *ret_error)
{
    struct rpcrt_channel *channel = connection->channel;
    const char *address = connection->endpoint->address;
    enum rpcrt_code code;

    if (rpcrt__address_is_tls(address)) {
        rpcrt__channel_follow_files(channel);
    }
    code = connection->transport->dial(connection->link, ret_error);
    if (code != RPCRT_OK && ret_error->cause == RPCRT__CAUSE_NO_HANDSHAKE) {
        (void)rpcrt__error_set(
            ret_error, code, "connect %s: " RPCRT__NO_HANDSHAKE " within %u ms",
            address, connection->endpoint->dial_timeout_ms);
        ret_error->cause = RPCRT__CAUSE_NO_HANDSHAKE;
    }
    if (code != RPCRT_OK) {
        return code;
    }
    pthread_mutex_lock(&channel->lock);
    /* The handshake may have used the revocation lists from before a reload. */
    rpcrt__connection_check_revoked(connection);
    if (connection->state == RPCRT__CONNECTION_DIALING) {
        connection->state = RPCRT__CONNECTION_GREETING;
        connection->received_ns = rpcrt__now_ns();
        connection->protocol->greet(connection);
    }
    if (connection->state == RPCRT__CONNECTION_UP) {
        code = RPCRT_OK;
    } else if (connection->error.code != RPCRT_OK) {
        code = connection->error.code == RPCRT_RESOURCE_EXHAUSTED
                   ? RPCRT_RESOURCE_EXHAUSTED
                   : RPCRT_UNAVAILABLE;
        code = rpcrt__error_set(ret_error, code, "connect %s: %s", address,
                                reason_of(connection));
    } else {
        code = rpcrt__error_set(ret_error, RPCRT_UNAVAILABLE,
                                "connect %s: the server did not answer within "
                                "%u ms",
                                address, connection->endpoint->dial_timeout_ms);
    }
    pthread_mutex_unlock(&channel->lock);
    return code;
}

/* -- closing --------------------------------------------------------------- */

void
rpcrt__connection_kill(struct rpcrt__connection *connection,
                       const struct rpcrt__error *why,
                       struct rpcrt__delivery *delivery)
{
    struct rpcrt_channel *channel = connection->channel;
    bool greeted = connection->state != RPCRT__CONNECTION_GREETING;

    if (connection->state == RPCRT__CONNECTION_DEAD) {
        return;
    }
    /* Keep an earlier GOAWAY's reason, which says more than the disconnect that
     * follows it. */
    if (connection->error.code == RPCRT_OK) {
        connection->error = *why;
    }
    connection->state = RPCRT__CONNECTION_DEAD;
    rpcrt__connection_detach_all(connection, delivery, !greeted);
    connection->transport->disconnect(connection->link);
    pthread_cond_signal(&connection->settled);
    rpcrt__channel_lost(channel, connection);
}

void
rpcrt__connection_check_revoked(struct rpcrt__connection *connection)
{
    static const struct rpcrt__error why = {.code = RPCRT_UNAVAILABLE,
                                            .text = RPCRT__REVOKED("server")};
    struct rpcrt_channel *channel = connection->channel;
    struct rpcrt__delivery delivery;

    RPCRT__HOLDS(&channel->lock);
    if (channel->tls.crl_file != NULL &&
        connection->transport->is_revoked(connection->link)) {
        rpcrt__delivery_init(&delivery);
        connection->error = why; /* overrides an earlier GOAWAY's reason */
        rpcrt__connection_kill(connection, &why, &delivery);
        rpcrt__channel_deliver_later(channel, &delivery);
    }
}
