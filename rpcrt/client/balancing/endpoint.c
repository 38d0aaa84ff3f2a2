/*
 * Each endpoint has a thread that dials its connections and frees lost ones,
 * because both may block. The thread starts on demand and exits when idle, so
 * an unused address costs nothing, and an unresponsive one delays no other.
 */
#include "client/balancing/balance.h"

#include "client/connections/connection.h"
#include "client/calls/poll.h"
#include "client/connections/transport.h"
#include "core/alloc.h"
#include "core/lock.h"
#include "core/random.h"
#include "core/seed.h"
#include "core/thread.h"
#include "core/wait.h"
#include "net/threads.h"
#include <stdio.h>
#include <string.h>

/* How long an endpoint's thread waits for more work before it exits. */
#define IDLE_TIMEOUT_NS (1000 * RPCRT__MS)
/* The most times that the connect timeout is doubled after a TLS handshake
 * times out. A busy server queues handshakes, and a client that gives up loses
 * its position. Other failures don't double the timeout, or a server's return
 * would be noticed late. */
#define DOUBLINGS_MAX 4u
/* The minimum time from a dial to a graceful GOAWAY. An earlier GOAWAY counts
 * as a rejection, and causes a backoff unless a call has completed. */
#define AGE_MIN_NS (10 * RPCRT__MS)

static void work(struct rpcrt__endpoint *endpoint);
static void *run(void *arg);

/* -- creation and removal -------------------------------------------------- */

struct rpcrt__endpoint *
rpcrt__endpoint_new(struct rpcrt_channel *channel, const char *address,
                    const char *server_name)
{
    struct rpcrt__endpoint *endpoint = rpcrt__calloc(1, sizeof *endpoint);

    if (endpoint == NULL) {
        return NULL;
    }
    if (!rpcrt__cond_init(&endpoint->work)) {
        rpcrt__free(endpoint);
        return NULL;
    }
    rpcrt__list_init(&endpoint->node);
    rpcrt__list_init(&endpoint->dead);
    endpoint->channel = channel;
    endpoint->number = ++channel->last_endpoint;
    endpoint->rank = rpcrt__random();
    if (rpcrt__address_needs_shared_threads(address)) {
        atomic_store(&channel->needs_shared_threads, true);
    }
    endpoint->address = rpcrt__strdup(address);
    if (server_name != NULL) {
        endpoint->server_name = rpcrt__strdup(server_name);
    }
    if (endpoint->address == NULL ||
        (server_name != NULL && endpoint->server_name == NULL)) {
        rpcrt__endpoint_free(endpoint);
        return NULL;
    }
    return endpoint;
}

void
rpcrt__endpoint_free(struct rpcrt__endpoint *endpoint)
{
    (void)pthread_cond_destroy(&endpoint->work);
    rpcrt__free(endpoint->server_name);
    rpcrt__free(endpoint->address);
    rpcrt__free(endpoint);
}

/* Wake the endpoint's thread, starting it if necessary. Returns false if it
 * can't be started. Dead connections then wait for a later thread, or for the
 * channel to close. [locked] */
static bool
wake(struct rpcrt__endpoint *endpoint)
{
    pthread_t thread;

    RPCRT__HOLDS(&endpoint->channel->lock);
    /* Start no thread for a closing channel: rpcrt__endpoint_join() does the
     * remaining work. */
    if (endpoint->running || endpoint->channel->closing) {
        pthread_cond_signal(&endpoint->work);
        return true;
    }
    rpcrt__channel_expect_threads(endpoint->channel);
    if (!rpcrt__thread_start(&thread, run, endpoint, RPCRT__THREAD_MANAGED)) {
        return false;
    }
    if (endpoint->started) {
        /* the old thread is exiting */
        (void)pthread_join(endpoint->thread, NULL);
    }
    endpoint->thread = thread;
    endpoint->started = true;
    endpoint->running = true;
    return true;
}

void
rpcrt__endpoint_join(struct rpcrt__endpoint *endpoint)
{
    if (endpoint->started) {
        (void)pthread_join(endpoint->thread, NULL);
        if (!endpoint->ended) {
            work(endpoint);
        }
    }
}

void
rpcrt__endpoint_interrupt(struct rpcrt__endpoint *endpoint)
{
    if (endpoint->dialing != NULL) {
        endpoint->dialing->transport->disconnect(endpoint->dialing->link);
        pthread_cond_signal(&endpoint->dialing->settled);
    }
    if (endpoint->started) {
        (void)wake(endpoint);
    }
}

void
rpcrt__endpoint_remove(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    struct rpcrt__connection *current = endpoint->current;

    endpoint->removed = true;
    endpoint->wanted = false;
    if (endpoint->ejected_ns != 0) {
        channel->n_ejected--;
    }
    if (current != NULL) {
        (void)rpcrt__error_set(&current->error, RPCRT_UNAVAILABLE,
                               "%s is no longer an address of %s",
                               endpoint->address, channel->address);
        current->state = RPCRT__CONNECTION_DRAINING;
        rpcrt__channel_lost(channel, current);
    }
    channel->n_unconnected--;
    if (endpoint->started) {
        rpcrt__list_append(&channel->removed, &endpoint->node);
        rpcrt__endpoint_interrupt(endpoint);
    } else {
        rpcrt__endpoint_free(endpoint);
    }
}

/* -- statistics ------------------------------------------------------------ */

static enum rpcrt_endpoint_state
state_of(const struct rpcrt__endpoint *endpoint, uint64_t now_ns)
{
    if (endpoint->current != NULL) {
        return RPCRT_ENDPOINT_READY;
    }
    if (endpoint->wanted || endpoint->dialing != NULL) {
        return RPCRT_ENDPOINT_CONNECTING;
    }
    return endpoint->retry_ns > now_ns ? RPCRT_ENDPOINT_BACKOFF
                                       : RPCRT_ENDPOINT_IDLE;
}

static void
get_stats(const struct rpcrt__endpoint *endpoint, uint64_t now_ns,
          struct rpcrt_endpoint_stats *ret_stats)
{
    (void)snprintf(ret_stats->address, sizeof ret_stats->address, "%s",
                   endpoint->address);
    (void)snprintf(ret_stats->error, sizeof ret_stats->error, "%s",
                   endpoint->last_error.text);
    ret_stats->state = state_of(endpoint, now_ns);
    ret_stats->ejected = endpoint->ejected_ns != 0;
    ret_stats->unhealthy = rpcrt__endpoint_health(endpoint) == RPCRT__UNHEALTHY;
    ret_stats->calls_in_flight = endpoint->n_calls;
    ret_stats->calls = endpoint->calls;
    ret_stats->calls_failed = endpoint->calls_failed;
    ret_stats->connects = endpoint->connects;
    ret_stats->connects_failed = endpoint->connects_failed;
}

size_t
rpcrt_channel_get_stats(struct rpcrt_channel *channel,
                        struct rpcrt_channel_stats *ret_stats,
                        struct rpcrt_endpoint_stats *endpoints,
                        size_t n_endpoints)
{
    uint64_t now_ns = rpcrt__now_ns();
    size_t n = 0;

    if (rpcrt__forked) {
        *ret_stats = (struct rpcrt_channel_stats){.n_endpoints = 0};
        return 0;
    }
    pthread_mutex_lock(&channel->lock);
    while (n < n_endpoints && n < channel->n_endpoints) {
        get_stats(channel->endpoints[n], now_ns, &endpoints[n]);
        n++;
    }
    ret_stats->n_endpoints = channel->n_endpoints;
    ret_stats->calls_waiting = 0;
    RPCRT__EACH(struct rpcrt_call, call, queue, &channel->waiting)
    {
        ret_stats->calls_waiting++;
    }
    (void)snprintf(ret_stats->resolve_error, sizeof ret_stats->resolve_error,
                   "%s", channel->resolve_error.text);
    pthread_mutex_unlock(&channel->lock);
    return n;
}

/* -- the endpoint's thread ------------------------------------------------- */

uint64_t
rpcrt__channel_backoff_ns(const struct rpcrt_channel *channel,
                          unsigned n_failures)
{
    const struct rpcrt_channel_options *options = &channel->options;
    uint64_t ms = options->backoff_ms_min;
    uint64_t max_ms = options->backoff_ms_max;
    uint64_t spread;

    for (unsigned i = 1; i < n_failures && ms < max_ms; i++) {
        ms = ms * 8 / 5 + 1;
    }
    if (ms > max_ms) {
        ms = max_ms;
    }
    spread = ms * RPCRT__MS * 2 / 5;
    return ms * RPCRT__MS - spread / 2 +
           (spread > 0 ? rpcrt__random() % spread : 0);
}

static void
set_current(struct rpcrt__endpoint *endpoint,
            struct rpcrt__connection *connection)
{
    if (connection == NULL) {
        endpoint->channel->n_unconnected++;
    } else {
        endpoint->channel->n_unconnected--;
    }
    endpoint->current = connection;
}

/* Unset the current connection, which is dead or draining. The next dial needs
 * no backoff if this connection completed a call, was retired gracefully after
 * AGE_MIN_NS, or lasted longer than `backoff_ms_max`. */
static void
lose_current(struct rpcrt__endpoint *endpoint)
{
    const struct rpcrt__connection *connection = endpoint->current;
    uint64_t now_ns = rpcrt__now_ns();

    set_current(endpoint, NULL);
    endpoint->last_error = connection->error;
    if (connection->useful ||
        (connection->retired &&
         now_ns - endpoint->dial_began_ns >= AGE_MIN_NS) ||
        now_ns - connection->up_ns >
            endpoint->channel->options.backoff_ms_max * RPCRT__MS) {
        endpoint->n_failures = 0;
    } else {
        endpoint->n_failures++;
        endpoint->retry_ns =
            now_ns +
            rpcrt__channel_backoff_ns(endpoint->channel, endpoint->n_failures);
    }
    if (!endpoint->removed) {
        rpcrt__channel_resolve_again(endpoint->channel);
    }
}

void
rpcrt__channel_lost(struct rpcrt_channel *channel,
                    struct rpcrt__connection *connection)
{
    struct rpcrt__endpoint *endpoint = connection->endpoint;

    RPCRT__HOLDS(&channel->lock);
    rpcrt__health_stop(connection);
    if (endpoint->current == connection) {
        lose_current(endpoint);
    }
    rpcrt__list_move(&connection->set_aside, &connection->sending);
    connection->protocol->recall(connection);
    RPCRT__EACH(struct rpcrt_call, call, queue, &connection->sending)
    {
        if (!call->attempt.written) {
            rpcrt__connection_detach(connection, call);
            rpcrt__list_append(&channel->waiting, &call->queue);
        }
    }
    if (connection->state == RPCRT__CONNECTION_DRAINING &&
        connection->n_calls == 0) {
        connection->state = RPCRT__CONNECTION_DEAD;
        connection->transport->disconnect(connection->link);
    }
    if (connection->state == RPCRT__CONNECTION_DEAD &&
        connection != endpoint->dialing) {
        rpcrt__list_remove(&connection->node);
        rpcrt__list_append(&endpoint->dead, &connection->node);
    }
    channel->needs_assign = true;
    if (!rpcrt__list_empty(&endpoint->dead)) {
        (void)wake(endpoint);
    }
}

/* Record a failed dial, and start the backoff. [locked] */
static void
connect_failed(struct rpcrt__endpoint *endpoint,
               const struct rpcrt__error *error)
{
    RPCRT__HOLDS(&endpoint->channel->lock);
    endpoint->last_error = *error;
    endpoint->connects_failed++;
    if (endpoint->n_doublings < DOUBLINGS_MAX &&
        error->cause == RPCRT__CAUSE_NO_HANDSHAKE) {
        endpoint->n_doublings++;
    }
    endpoint->n_failures++;
    endpoint->retry_ns =
        rpcrt__now_ns() +
        rpcrt__channel_backoff_ns(endpoint->channel, endpoint->n_failures);
    endpoint->silent =
        rpcrt__now_ns() - endpoint->dial_began_ns >= RPCRT__HEALTH_WAIT_NS;
    rpcrt__channel_resolve_again(endpoint->channel);
}

/* [locked] */
static void
connect_succeeded(struct rpcrt__endpoint *endpoint,
                  struct rpcrt__connection *connection)
{
    struct rpcrt_channel *channel = endpoint->channel;

    RPCRT__HOLDS(&endpoint->channel->lock);
    set_current(endpoint, connection);
    connection->up_ns = rpcrt__now_ns();
    endpoint->connects++;
    endpoint->n_doublings = 0;
    endpoint->retry_ns = 0;
    endpoint->silent = false;
    rpcrt__health_begin(connection);
    rpcrt__list_append(&channel->connections, &connection->node);
    channel->needs_assign = true;
    rpcrt__channel_wake(
        channel, rpcrt__connection_ping_ns(connection, connection->up_ns));
    if (channel->idle.is_idle) {
        rpcrt__channel_wake(channel, connection->up_ns); /* to close it again */
    }
}

/* Create and open a connection. `*ret_connection` may be set even on failure,
 * and must then be freed. [locked; unlocks meanwhile] */
static enum rpcrt_code
dial(struct rpcrt__endpoint *endpoint, struct rpcrt__error *ret_error,
     struct rpcrt__connection **ret_connection)
{
    struct rpcrt_channel *channel = endpoint->channel;
    uint64_t timeout_ms = (uint64_t)channel->options.connect_timeout_ms
                          << endpoint->n_doublings;
    struct rpcrt__connection *connection;
    enum rpcrt_code code =
        rpcrt__connection_new(endpoint, ret_error, &connection);

    RPCRT__HOLDS(&channel->lock);
    if (code != RPCRT_OK) {
        return code;
    }
    *ret_connection = connection;
    endpoint->n_connections++;
    endpoint->dialing = connection;
    endpoint->dial_timeout_ms =
        timeout_ms < UINT32_MAX ? (uint32_t)timeout_ms : UINT32_MAX;
    endpoint->dial_deadline_ns =
        rpcrt__deadline_ns(rpcrt__now_ns(), endpoint->dial_timeout_ms);
    rpcrt__channel_wake(channel, endpoint->dial_deadline_ns);
    pthread_mutex_unlock(&channel->lock);
    code = rpcrt__connection_open(connection, ret_error);
    pthread_mutex_lock(&channel->lock);
    endpoint->dialing = NULL;
    if (code == RPCRT_OK && connection->state != RPCRT__CONNECTION_UP) {
        /* The connection opened, but was lost or began to drain before the lock
         * was taken again. */
        *ret_error = connection->error;
        code = ret_error->code;
    }
    return code;
}

/* Make one connection attempt, and then assign or fail the waiting calls.
 * [locked; unlocks meanwhile] */
static void
connect_once(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    struct rpcrt__connection *connection = NULL;
    struct rpcrt__delivery delivery;
    struct rpcrt__error error = {.code = RPCRT_OK};
    enum rpcrt_code code;

    RPCRT__HOLDS(&channel->lock);
    rpcrt__delivery_init(&delivery);
    endpoint->wanted = false;
    code = dial(endpoint, &error, &connection);
    if (connection != NULL &&
        (code != RPCRT_OK || channel->closing || endpoint->removed)) {
        connection->state = RPCRT__CONNECTION_DEAD; /* freed below */
        rpcrt__connection_detach_all(connection, &delivery, true);
        channel->needs_assign = true;
    }
    if (!channel->closing && !endpoint->removed) {
        if (code == RPCRT_OK) {
            connect_succeeded(endpoint, connection);
            connection = NULL;
        } else {
            connect_failed(endpoint, &error);
            rpcrt__channel_fail_waiting(channel, &delivery);
        }
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
    if (connection != NULL) {
        rpcrt__connection_free(connection);
    }
    pthread_mutex_lock(&channel->lock);
    endpoint->n_connections -= connection != NULL;
}

/* Return true if a dial must not begin yet, because its handshake would lack
 * random numbers or certificates. [locked] */
static bool
is_tls_unready(const struct rpcrt__endpoint *endpoint)
{
    struct rpcrt__error why;

    return rpcrt__address_is_tls(endpoint->address) &&
           (rpcrt__random_check("TLS", &why) != RPCRT_OK ||
            rpcrt__channel_lacks_identity(endpoint->channel));
}

/* Take a step towards a TLS dial: sleep a while for the kernel's seed, load the
 * certificates, or fail. The dial stays wanted for as long as calls wait, so
 * only their deadlines limit the wait. [locked; unlocks meanwhile] */
static void
prepare_tls(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    struct rpcrt__delivery delivery;
    struct rpcrt__error why;
    struct rpcrt__error error;
    enum rpcrt_code code = rpcrt__random_check("TLS", &why);
    bool unseeded = code == RPCRT_UNAVAILABLE;

    RPCRT__HOLDS(&channel->lock);
    if (code == RPCRT_OK) {
        pthread_mutex_unlock(&channel->lock);
        code = rpcrt__channel_load_identities(channel, &why);
        pthread_mutex_lock(&channel->lock);
    }
    if (code == RPCRT_OK || channel->closing || endpoint->removed) {
        return;
    }
    (void)rpcrt__error_set(&error, code, "connect %s: %s", endpoint->address,
                           why.text);
    endpoint->wanted = unseeded && !rpcrt__list_empty(&channel->waiting);
    endpoint->last_error = error;
    if (endpoint->wanted) {
        (void)rpcrt__cond_wait(&endpoint->work, &channel->lock,
                               rpcrt__seed_request());
    } else if (!unseeded) {
        rpcrt__delivery_init(&delivery);
        connect_failed(endpoint, &error);
        rpcrt__channel_fail_waiting(channel, &delivery);
        rpcrt__channel_flush_and_unlock(channel, &delivery);
        pthread_mutex_lock(&channel->lock);
    }
}

/* Free lost connections. [locked; unlocks meanwhile] */
static void
clean_up(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    struct rpcrt__connection *connection;

    RPCRT__HOLDS(&channel->lock);
    while ((connection = RPCRT__TAKE(struct rpcrt__connection, node,
                                     &endpoint->dead)) != NULL) {
        rpcrt__poll_await_end(connection);
        pthread_mutex_unlock(&channel->lock);
        rpcrt__connection_free(connection);
        pthread_mutex_lock(&channel->lock);
        endpoint->n_connections--;
    }
}

/* Dial and free connections until the endpoint has ended, or has been idle for
 * IDLE_TIMEOUT_NS. */
static void
work(struct rpcrt__endpoint *endpoint)
{
    struct rpcrt_channel *channel = endpoint->channel;
    bool timed_out = false;

    pthread_mutex_lock(&channel->lock);
    while (!endpoint->ended) {
        bool over;

        clean_up(endpoint);
        over = channel->closing || endpoint->removed;
        if (over && endpoint->n_connections == 0) {
            endpoint->ended = true;
            rpcrt__channel_wake_resolver(channel);
        } else if (!over && endpoint->wanted && is_tls_unready(endpoint)) {
            prepare_tls(endpoint);
        } else if (!over && endpoint->wanted) {
            connect_once(endpoint);
        } else if (!rpcrt__list_empty(&endpoint->dead)) {
            continue;
        } else if (timed_out && !over) {
            break;
        } else {
            timed_out = !rpcrt__cond_wait(
                &endpoint->work, &channel->lock,
                over ? RPCRT__NEVER : rpcrt__now_ns() + IDLE_TIMEOUT_NS);
        }
    }
    endpoint->running = false;
    pthread_mutex_unlock(&channel->lock);
}

static void *
run(void *arg)
{
    rpcrt__thread_name("rpcrt:connect");
    work(arg);
    return NULL;
}

void
rpcrt__endpoint_dial(struct rpcrt__endpoint *endpoint, uint64_t now_ns)
{
    struct rpcrt__error error;

    if (!wake(endpoint)) {
        (void)rpcrt__thread_error(&error, "connect", endpoint->address);
        connect_failed(endpoint, &error);
        return;
    }
    endpoint->wanted = true;
    endpoint->dial_began_ns = now_ns;
    rpcrt__channel_wake_resolver(endpoint->channel); /* to time the dial */
}

uint64_t
rpcrt__endpoint_tick(struct rpcrt__endpoint *endpoint, uint64_t now_ns)
{
    uint64_t due_ns;

    if (endpoint->dialing == NULL) {
        return RPCRT__NEVER;
    }
    due_ns = rpcrt__connection_dial_deadline_ns(endpoint->dialing);
    if (now_ns >= due_ns) {
        endpoint->dialing->transport->disconnect(endpoint->dialing->link);
        return RPCRT__NEVER;
    }
    return due_ns;
}
