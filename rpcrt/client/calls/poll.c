#include "client/calls/poll.h"

#include "client/channel.h"
#include "core/lock.h"
#include <errno.h>

static bool
is_mine(const struct rpcrt__poller *poller)
{
    return poller->thread == (uintptr_t)pthread_self();
}

void
rpcrt__poll_offer(struct rpcrt__poller *poller)
{
    struct rpcrt_channel *channel = poller->call->channel;

    RPCRT__HOLDS(&channel->lock);
    poller->thread = (uintptr_t)pthread_self();
    channel->polling.offered = poller;
}

void
rpcrt__poll_withdraw(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    channel->polling.offered = NULL;
}

/* Replace one entry `from` of the polling threads with `to`, if there is one.
 * [locked] */
static void
replace_thread(struct rpcrt__polling *polling, uintptr_t from, uintptr_t to)
{
    for (unsigned i = 0; i < RPCRT__POLLING_THREADS; i++) {
        if (atomic_load(&polling->threads[i]) == from) {
            atomic_store_explicit(&polling->threads[i], to,
                                  memory_order_relaxed);
            return;
        }
    }
}

bool
rpcrt__poll_claim(struct rpcrt__connection *connection)
{
    struct rpcrt__polling *polling = &connection->channel->polling;
    struct rpcrt__poller *poller = polling->offered;

    RPCRT__HOLDS(&connection->channel->lock);
    if (poller == NULL || !is_mine(poller) || poller->connection != NULL ||
        poller->call->connection != connection || connection->n_calls != 1 ||
        connection->polled) {
        return false;
    }
    connection->polled = true;
    poller->connection = connection;
    rpcrt__list_prepend(&polling->pollers, &poller->node);
    replace_thread(polling, 0, poller->thread);
    atomic_store_explicit(&poller->call->waiter, poller->thread,
                          memory_order_relaxed);
    return true;
}

/* Give up a claim. A coroutine may do so on another thread than it claimed on.
 * [locked] */
static void
release(struct rpcrt__poller *poller)
{
    struct rpcrt__connection *connection = poller->connection;

    RPCRT__HOLDS(&connection->channel->lock);
    atomic_store_explicit(&poller->call->waiter, 0, memory_order_relaxed);
    replace_thread(&connection->channel->polling, poller->thread, 0);
    rpcrt__list_remove(&poller->node);
    connection->polled = false;
    pthread_cond_signal(&connection->settled);
}

bool
rpcrt__poll_is_mine(const struct rpcrt_channel *channel)
{
    for (unsigned i = 0; i < RPCRT__POLLING_THREADS; i++) {
        if (atomic_load(&channel->polling.threads[i]) ==
            (uintptr_t)pthread_self()) {
            return true;
        }
    }
    return false;
}

/* -- polling --------------------------------------------------------------- */

static void
poll_link(struct rpcrt__poller *poller)
{
    const struct rpcrt__connection *connection = poller->connection;
    struct rpcrt_call *call = poller->call;
    int found = RPCRT__AWAKE;
    bool polled = false;

    call->poller = poller;
    if (!atomic_compare_exchange_strong(&call->blocked, &found, RPCRT__POLLS)) {
        connection->protocol->skip_poll(connection);
        return;
    }
    while (atomic_load(&call->blocked) == RPCRT__POLLS) {
        polled = true;
        if (!connection->transport->poll(connection->link)) {
            break;
        }
    }
    if (!polled) {
        connection->protocol->skip_poll(connection);
    }
    found = RPCRT__POLLS;
    if (!atomic_compare_exchange_strong(&call->blocked, &found, RPCRT__AWAKE) &&
        !poller->ended) {
        /* Another thread ended the call. Wait for its sem_post(), after which
         * it no longer uses this poller. */
        while (sem_wait(&call->over) != 0 && errno == EINTR) {
        }
    }
}

void
rpcrt__poll(struct rpcrt__poller *poller)
{
    if (poller->connection != NULL) {
        struct rpcrt_channel *channel = poller->connection->channel;

        poll_link(poller);
        pthread_mutex_lock(&channel->lock);
        release(poller);
        pthread_mutex_unlock(&channel->lock);
    }
}

void
rpcrt__poll_await_end(struct rpcrt__connection *connection)
{
    RPCRT__HOLDS(&connection->channel->lock);
    while (connection->polled) {
        (void)pthread_cond_wait(&connection->settled,
                                &connection->channel->lock);
    }
}

/* -- ending calls ---------------------------------------------------------- */

void
rpcrt__poll_end(struct rpcrt_call *call)
{
    if (is_mine(call->poller)) {
        call->poller->ended = true;
    } else {
        const struct rpcrt__connection *connection = call->poller->connection;

        connection->transport->wake(connection->link);
        (void)sem_post(&call->over);
    }
}

/* Return this thread's latest poller that has a claim, or NULL. [locked] */
static struct rpcrt__poller *
find_mine(struct rpcrt_channel *channel)
{
    RPCRT__EACH(struct rpcrt__poller, poller, node, &channel->polling.pollers)
    {
        if (is_mine(poller)) {
            return poller;
        }
    }
    return NULL;
}

void
rpcrt__poll_defer_others(struct rpcrt_channel *channel,
                         struct rpcrt__delivery *delivery)
{
    struct rpcrt__poller *poller = find_mine(channel);
    struct rpcrt__list *own;
    struct rpcrt__list *node;

    RPCRT__HOLDS(&channel->lock);
    if (poller == NULL) {
        return;
    }
    delivery->runs_callbacks = false;
    own = &poller->call->queue;
    for (node = delivery->ended.next; node != &delivery->ended && node != own;
         node = node->next) {
    }
    if (node == own) {
        rpcrt__list_remove(own);
    }
    if (!rpcrt__list_empty(&delivery->ended)) {
        rpcrt__channel_deliver_later(channel, delivery);
    }
    if (node == own) {
        rpcrt__list_append(&delivery->ended, own);
    }
}
