/*
 * Start each unary call from the last one's callback, while the client's thread replaces the
 * channel, as in rpcrt/docs/async.md.
 */
#include "rpcrt/random-calls/clients.h"

#include <pthread.h>
#include <unistd.h>

#define N_CHAINS 3u

struct route {
    struct rpcrt_channel *channel;
    atomic_int n_pending; /* starts whose callback hasn't returned */
};

struct chain {
    struct slot slot;
    struct route *route; /* of the slot's call */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct route *current; /* guarded by the lock */
static atomic_bool wants_reload;
static atomic_uint n_chains; /* that haven't ended */

static rpcrt_done_fn on_done;

/* Start the chain's next call, and return its id. Leave the second half of the round to the other
 * clients, and return 0 then. */
static unsigned
start_next(struct chain *chain)
{
    struct slot *slot = &chain->slot;
    unsigned id =
        LOAD(history.last_id) < setup.n_calls / 2 ? slot_next_id(true) : 0;

    if (id == 0) {
        n_chains--;
        return 0;
    }
    pthread_mutex_lock(&lock);
    chain->route = current;
    ADD(current->n_pending, 1);
    slot_prepare(slot, current->channel, id);
    rpcrt_call_start(slot->call, slot->method, &slot->request.base, on_done,
                     chain);
    pthread_mutex_unlock(&lock);
    return id;
}

static void
on_done(struct rpcrt_call *call, void *arg)
{
    struct chain *chain = arg;
    struct route *route = chain->route;

    REQUIRE(call == chain->slot.call);
    pthread_mutex_lock(&lock);
    history.calls[chain->slot.plan.id].cancelled = route != current;
    pthread_mutex_unlock(&lock);
    slot_finish(&chain->slot);
    slot_free_call(&chain->slot);
    if (start_next(chain) % 4 == 1) {
        /* Linger, so that the free begins before the new call is sent. */
        wants_reload = true;
        (void)usleep(2000);
    }
    ADD(route->n_pending, -1);
}

static void
free_route(struct route *route)
{
    rpcrt_channel_free(route->channel);
    if (LOAD(route->n_pending) != 0) {
        history_fail(0, "a channel is freed, and %d callbacks are missing",
                     LOAD(route->n_pending));
    }
}

void *
client_run_reloads(void *arg)
{
    struct route routes[2] = {{.channel = client_new_channel(arg)}};
    struct chain chains[N_CHAINS] = {0};

    current = &routes[0];
    n_chains = N_CHAINS;
    for (unsigned i = 0; i < N_CHAINS; i++) {
        (void)start_next(&chains[i]);
    }
    while (n_chains > 0) {
        struct route *old = current;
        struct route *fresh = &routes[old == &routes[0]];

        if (!atomic_exchange(&wants_reload, false)) {
            (void)usleep(300);
            continue;
        }
        fresh->channel = client_new_channel(arg);
        pthread_mutex_lock(&lock);
        current = fresh;
        pthread_mutex_unlock(&lock);
        free_route(old);
    }
    free_route(current);
    current = NULL;
    return NULL;
}
