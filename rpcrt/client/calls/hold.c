/*
 * Keeps the list of channels with held calls. There is one list for the process,
 * so a thread that exits has nothing to clean up.
 */
#include "client/calls/hold.h"

#include "core/held.h"
#include "core/lock.h"
#include "core/thread.h"

/* The largest request to hold. A larger one gains little from sharing a system
 * call. */
#define HELD_SIZE_MAX (16u << 10)

uint64_t rpcrt__hold_ns = RPCRT__MS;

static rpcrt__timer_fn on_timer;

static struct {
    pthread_mutex_t lock;        /* taken after a channel's */
    struct rpcrt__list channels; /* each with a reference */
    uint64_t due_ns; /* set whenever the list gets a first channel */
    /* A channel's own timer would visit all its calls each time. */
    struct rpcrt__timer timer;
} held = {.lock = PTHREAD_MUTEX_INITIALIZER,
          .channels = {&held.channels, &held.channels},
          .timer = RPCRT__TIMER_STATIC(on_timer)};

/* The addresses of these are the values of `channel->holder`. */
static _Thread_local char this_thread;
static char any_thread;

static bool
is_held_by(const struct rpcrt_channel *channel, const char *holder)
{
    const char *found = atomic_load(&channel->holder);

    return found == holder || found == &any_thread || holder == &any_thread;
}

/* Remove and return a channel on which `holder` holds calls, or NULL. */
static struct rpcrt_channel *
take_channel(const char *holder)
{
    struct rpcrt_channel *taken = NULL;

    pthread_mutex_lock(&held.lock);
    RPCRT__EACH(struct rpcrt_channel, channel, held_node, &held.channels)
    {
        if (is_held_by(channel, holder)) {
            rpcrt__list_remove(&channel->held_node);
            atomic_store(&channel->holder, NULL);
            taken = channel;
            break;
        }
    }
    pthread_mutex_unlock(&held.lock);
    return taken;
}

static void
send_calls_of(const char *holder)
{
    struct rpcrt_channel *channel;

    if (rpcrt__forked) {
        return; /* the parent sends them */
    }
    while ((channel = take_channel(holder)) != NULL) {
        pthread_mutex_lock(&channel->lock);
        rpcrt__channel_send_now(channel);
        rpcrt__channel_send_and_unlock(channel);
        rpcrt__channel_unref(channel);
    }
}

static void
send_own_calls(void)
{
    send_calls_of(&this_thread);
}

/* Send all held calls, unless the batch that set the timer has left and a later
 * one is not yet due. */
static uint64_t
on_timer(void *arg, uint64_t now_ns)
{
    uint64_t due_ns;

    (void)arg;
    if (rpcrt__forked) {
        return RPCRT__NEVER;
    }
    pthread_mutex_lock(&held.lock);
    due_ns = held.due_ns;
    pthread_mutex_unlock(&held.lock);
    if (now_ns < due_ns) {
        return due_ns;
    }
    send_calls_of(&any_thread);
    return RPCRT__NEVER;
}

static void
add_channel(struct rpcrt_channel *channel, uint64_t now_ns)
{
    pthread_mutex_lock(&held.lock);
    if (rpcrt__list_empty(&held.channels)) {
        held.due_ns = now_ns + rpcrt__hold_ns;
        /* The open channel keeps the timer thread alive. */
        (void)rpcrt__timer_set(&held.timer, held.due_ns);
    }
    if (atomic_load(&channel->holder) == NULL) {
        rpcrt__channel_ref(channel);
        rpcrt__list_append(&held.channels, &channel->held_node);
        atomic_store(&channel->holder, &this_thread);
    } else {
        atomic_store(&channel->holder, &any_thread);
    }
    pthread_mutex_unlock(&held.lock);
}

bool
rpcrt__call_hold(struct rpcrt_call *call)
{
    struct rpcrt_channel *channel = call->channel;

    RPCRT__HOLDS(&channel->lock);
    if (call->state != RPCRT__CALL_SENDING ||
        call->use.out_size > HELD_SIZE_MAX || channel->needs_assign) {
        return false;
    }
    if (!is_held_by(channel, &this_thread)) {
        add_channel(channel, call->use.started_ns);
    }
    rpcrt__held_set(send_own_calls);
    return true;
}
