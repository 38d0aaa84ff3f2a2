/*
 * Keeps a channel's endpoints in step with the servers that its address
 * resolves to.
 */
#include "client/balancing/resolve.h"

#include "client/balancing/balance.h"
#include "client/balancing/health.h"
#include "core/alloc.h"
#include "core/lock.h"
#include "core/random.h"
#include "core/thread.h"
#include "core/wait.h"
#include "net/threads.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The time between lookups after a connection fails, or a lookup fails while
 * there are no endpoints, unless the regular period is shorter. */
#define PAUSE_MS 1000u

struct rpcrt__resolver {
    pthread_t thread;
    pthread_cond_t work;
    uint64_t period_ns;
    bool again;     /* resolve again after PAUSE_MS, not the full period */
    bool resolving; /* the thread is in a lookup, without the lock */
};

/* -- the endpoint list ----------------------------------------------------- */

static struct rpcrt__endpoint *
find(struct rpcrt__endpoint **endpoints, size_t n,
     const struct rpcrt__server *server)
{
    for (size_t i = 0; i < n; i++) {
        const char *name = endpoints[i]->server_name;

        if (strcmp(endpoints[i]->address, server->address) == 0 &&
            strcmp(name == NULL ? "" : name, server->server_name) == 0) {
            return endpoints[i];
        }
    }
    return NULL;
}

static bool
is_among(struct rpcrt__endpoint **endpoints, size_t n,
         const struct rpcrt__endpoint *endpoint)
{
    for (size_t i = 0; i < n; i++) {
        if (endpoints[i] == endpoint) {
            return true;
        }
    }
    return false;
}

/* Return a new array with an endpoint for each server, in order, reusing the
 * channel's existing endpoints. Returns NULL, having changed nothing, if out of
 * memory. */
static struct rpcrt__endpoint **
make_endpoints(struct rpcrt_channel *channel,
               const struct rpcrt__servers *servers)
{
    struct rpcrt__endpoint **made =
        rpcrt__calloc(servers->n, sizeof(struct rpcrt__endpoint *));
    bool ok = made != NULL;
    size_t n = 0;

    while (ok && n < servers->n) {
        const struct rpcrt__server *server = &servers->list[n];

        made[n] = find(channel->endpoints, channel->n_endpoints, server);
        if (made[n] == NULL) {
            made[n] = rpcrt__endpoint_new(
                channel, server->address,
                server->server_name[0] == '\0' ? NULL : server->server_name);
        }
        ok = made[n] != NULL;
        n += ok;
    }
    while (!ok && n > 0) {
        n--;
        if (!is_among(channel->endpoints, channel->n_endpoints, made[n])) {
            rpcrt__endpoint_free(made[n]);
        }
    }
    if (!ok) {
        rpcrt__free(made);
    }
    return ok ? made : NULL;
}

static int
by_rank(const void *a, const void *b)
{
    uint64_t first = (*(struct rpcrt__endpoint *const *)a)->rank;
    uint64_t second = (*(struct rpcrt__endpoint *const *)b)->rank;

    return (first > second) - (first < second);
}

static void
shuffle(struct rpcrt_channel *channel)
{
    /* Endpoints keep their ranks, so a lookup alone moves no calls. */
    qsort(channel->endpoints, channel->n_endpoints,
          sizeof(struct rpcrt__endpoint *), by_rank);
    channel->shuffled_by = getpid();
}

void
rpcrt__channel_shuffle_after_fork(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    if (channel->shuffled_by != 0 && channel->shuffled_by != getpid()) {
        for (size_t i = 0; i < channel->n_endpoints; i++) {
            channel->endpoints[i]->rank = rpcrt__random();
        }
        shuffle(channel);
    }
}

/* Replace the channel's endpoints with those for `servers`. Returns false,
 * leaving the list unchanged, if out of memory. [locked] */
static bool
replace_endpoints(struct rpcrt_channel *channel,
                  const struct rpcrt__servers *servers)
{
    struct rpcrt__endpoint **old = channel->endpoints;
    size_t n_old = channel->n_endpoints;
    struct rpcrt__endpoint **endpoints = make_endpoints(channel, servers);

    RPCRT__HOLDS(&channel->lock);
    if (endpoints == NULL) {
        return false;
    }
    channel->endpoints = endpoints;
    channel->n_endpoints = servers->n;
    if (channel->config != NULL && channel->config->shuffle) {
        shuffle(channel);
    }
    channel->needs_assign = true;
    for (size_t i = 0; i < servers->n; i++) {
        if (!is_among(old, n_old, endpoints[i])) {
            channel->n_unconnected++;
        }
    }
    for (size_t i = 0; i < n_old; i++) {
        if (!is_among(endpoints, servers->n, old[i])) {
            rpcrt__endpoint_remove(old[i]);
        }
    }
    if (n_old == 1 && servers->n > 1 && rpcrt__health_is_on(channel)) {
        rpcrt__channel_wake(channel,
                            rpcrt__now_ns()); /* to start the first Watch */
    }
    rpcrt__free(old);
    return true;
}

/* -- the resolver thread --------------------------------------------------- */

/* Resolve the channel's address once, and update its endpoints and `last`, the
 * last usable result. [locked; unlocks meanwhile] */
static void
resolve_once(struct rpcrt_channel *channel, struct rpcrt__servers *last)
{
    const struct rpcrt__dial_options dial =
        rpcrt__channel_dial_options(channel, channel->address);
    struct rpcrt__error error = {.code = RPCRT_OK};
    struct rpcrt__delivery delivery;
    struct rpcrt__servers servers;

    RPCRT__HOLDS(&channel->lock);
    channel->resolver->again = false;
    channel->resolver->resolving = true;
    pthread_mutex_unlock(&channel->lock);
    rpcrt__servers_init(&servers);
    servers.previous = last;
    servers.dial = &dial;
    (void)rpcrt__target_resolve(channel->address,
                                rpcrt__channel_has_certificates(channel),
                                &error, &servers);
    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    channel->resolver->resolving = false;
    if (!channel->closing) {
        bool none = channel->n_endpoints == 0;
        bool awaited = channel->idle.awaits_lookup;

        channel->idle.awaits_lookup = false;
        if (servers.n > 0 && !replace_endpoints(channel, &servers)) {
            (void)rpcrt__error_set(&error, RPCRT_RESOURCE_EXHAUSTED,
                                   "%s: no memory", channel->address);
        }
        channel->resolve_error = error;
        if (error.code != RPCRT_OK) {
            channel->resolver->again = channel->resolver->again || none;
        }
        if (error.code != RPCRT_OK || awaited) {
            rpcrt__channel_fail_waiting(channel, &delivery);
        }
    }
    if (servers.n > 0) {
        rpcrt__servers_fini(last);
        *last = servers;
    } else {
        rpcrt__servers_fini(&servers);
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
    pthread_mutex_lock(&channel->lock);
}

/* Join and free the removed endpoints that have ended, or all of them if `all`
 * is set. [locked; unlocks meanwhile] */
static void
join_removed(struct rpcrt_channel *channel, bool all)
{
    struct rpcrt__list *node = channel->removed.next;

    RPCRT__HOLDS(&channel->lock);
    while (node != &channel->removed) {
        struct rpcrt__endpoint *endpoint =
            RPCRT__ELEMENT(node, struct rpcrt__endpoint, node);

        if (!all && !endpoint->ended) {
            node = node->next;
            continue;
        }
        rpcrt__list_remove(node);
        pthread_mutex_unlock(&channel->lock);
        rpcrt__endpoint_join(endpoint);
        rpcrt__endpoint_free(endpoint);
        pthread_mutex_lock(&channel->lock);
        node = channel->removed.next;
    }
}

/* Return when a dial has had no answer for PAUSE_MS while no server is connected.
 * The name may have a newer address by then. [locked] */
static uint64_t
stranded_ns(const struct rpcrt_channel *channel)
{
    uint64_t first_ns = RPCRT__NEVER;

    for (size_t i = 0; i < channel->n_endpoints; i++) {
        const struct rpcrt__endpoint *endpoint = channel->endpoints[i];

        if (endpoint->current != NULL) {
            return RPCRT__NEVER;
        }
        if (endpoint->wanted || endpoint->dialing != NULL) {
            first_ns = rpcrt__earlier(first_ns, endpoint->dial_began_ns +
                                                    PAUSE_MS * RPCRT__MS);
        }
    }
    return first_ns;
}

/* Wait until the next resolution is due, joining removed endpoints as they end.
 * An idle channel waits for its next call. [locked; unlocks meanwhile] */
static void
wait_for_next(struct rpcrt_channel *channel)
{
    struct rpcrt__resolver *resolver = channel->resolver;
    uint64_t began_ns = rpcrt__now_ns();
    uint64_t pause_ns = PAUSE_MS * RPCRT__MS;
    uint64_t soon_ns =
        began_ns +
        (resolver->period_ns < pause_ns ? resolver->period_ns : pause_ns);

    RPCRT__HOLDS(&channel->lock);
    for (;;) {
        uint64_t due_ns;

        join_removed(channel, false);
        if (channel->closing || channel->idle.awaits_lookup) {
            return;
        }
        due_ns = resolver->again ? soon_ns : began_ns + resolver->period_ns;
        due_ns =
            rpcrt__earlier(due_ns, rpcrt__later(soon_ns, stranded_ns(channel)));
        if (channel->idle.is_idle) {
            due_ns = RPCRT__NEVER;
        } else if (rpcrt__now_ns() >= due_ns) {
            return;
        }
        (void)rpcrt__cond_wait(&resolver->work, &channel->lock, due_ns);
    }
}

static void *
run(void *arg)
{
    struct rpcrt_channel *channel = arg;
    struct rpcrt__servers last;

    rpcrt__thread_name("rpcrt:resolve");
    rpcrt__servers_init(&last);
    pthread_mutex_lock(&channel->lock);
    while (!channel->closing) {
        resolve_once(channel, &last);
        wait_for_next(channel);
    }
    pthread_mutex_unlock(&channel->lock);
    rpcrt__servers_fini(&last);
    rpcrt__channel_unref(channel);
    return NULL;
}

void
rpcrt__channel_resolve_again(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    if (channel->resolver != NULL) {
        channel->resolver->again = true;
        pthread_cond_signal(&channel->resolver->work);
    }
}

void
rpcrt__channel_wake_resolver(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    if (channel->resolver != NULL) {
        pthread_cond_signal(&channel->resolver->work);
    }
}

/* -- start and stop -------------------------------------------------------- */

static enum rpcrt_code
start(struct rpcrt_channel *channel, enum rpcrt__target_kind kind,
      struct rpcrt__error *ret_error)
{
    struct rpcrt__resolver *resolver = rpcrt__calloc(1, sizeof *resolver);
    uint64_t ms = channel->options.resolve_ms;

    if (resolver == NULL || !rpcrt__cond_init(&resolver->work)) {
        rpcrt__free(resolver);
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "channel %s: no memory", channel->address);
    }
    if (ms == 0) {
        ms = kind == RPCRT__TARGET_FILE ? RPCRT_FILE_LOOK_MS
                                        : RPCRT_DEFAULT_RESOLVE_MS;
    }
    resolver->period_ns = ms * RPCRT__MS;
    channel->resolver = resolver;
    rpcrt__channel_ref(channel);
    rpcrt__channel_expect_threads(channel);
    if (!rpcrt__thread_start(&resolver->thread, run, channel,
                             RPCRT__THREAD_LINGERING)) {
        channel->resolver = NULL;
        (void)pthread_cond_destroy(&resolver->work);
        rpcrt__free(resolver);
        (void)atomic_fetch_sub(&channel->refs, 1);
        return rpcrt__thread_error(ret_error, "channel", channel->address);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__channel_resolve(struct rpcrt_channel *channel,
                       enum rpcrt__target_kind kind,
                       struct rpcrt__error *ret_error)
{
    struct rpcrt__servers servers;
    enum rpcrt_code code;

    if (kind != RPCRT__TARGET_FIXED) {
        return start(channel, kind, ret_error);
    }
    rpcrt__servers_init(&servers);
    code = rpcrt__target_resolve(channel->address,
                                 rpcrt__channel_has_certificates(channel),
                                 ret_error, &servers);
    pthread_mutex_lock(&channel->lock);
    if (code == RPCRT_OK && !replace_endpoints(channel, &servers)) {
        code = rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "channel %s: no memory", channel->address);
    }
    pthread_mutex_unlock(&channel->lock);
    rpcrt__servers_fini(&servers);
    return code;
}

void
rpcrt__channel_join(struct rpcrt_channel *channel)
{
    bool resolving = false;

    pthread_mutex_lock(&channel->lock);
    if (channel->resolver != NULL) {
        resolving = channel->resolver->resolving;
        if (resolving) {
            (void)pthread_detach(channel->resolver->thread);
        }
    }
    pthread_mutex_unlock(&channel->lock);
    if (channel->resolver != NULL && !resolving) {
        (void)pthread_join(channel->resolver->thread, NULL);
    }
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        rpcrt__endpoint_join(channel->endpoints[i]);
    }
    pthread_mutex_lock(&channel->lock);
    join_removed(channel, true);
    pthread_mutex_unlock(&channel->lock);
}

void
rpcrt__channel_free_endpoints(struct rpcrt_channel *channel)
{
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        rpcrt__endpoint_free(channel->endpoints[i]);
    }
    rpcrt__free(channel->endpoints);
    if (channel->resolver != NULL) {
        (void)pthread_cond_destroy(&channel->resolver->work);
        rpcrt__free(channel->resolver);
    }
}
