/*
 * Make calls of every kind through a completion queue. A call advances only when the queue returns
 * it, so a lost wake-up shows as a hang.
 */
#include "rpcrt/random-calls/clients.h"

#include "core/clock.h"

#include <poll.h>
#include <rpcrt/queue.h>

/* Every third slot uses the loop's own channel, which can be freed while its calls run. */
#define OWN_STRIDE 3

struct loop {
    struct client *client;
    struct rpcrt_channel *own_channel;
    struct rpcrt_queue *queue;
    bool polls;
    struct slot slots[SLOTS_MAX];
};

/* Start the round's next call, in place of any stream that the slot has open. */
static void
start_next(struct loop *loop, struct slot *slot)
{
    bool own = (slot - loop->slots) % OWN_STRIDE == 0;
    unsigned id = slot_next_id(false);

    if (id == 0) {
        return;
    }
    slot_abandon(slot);
    slot_prepare(slot, own ? loop->own_channel : loop->client->channel, id);
    if (slot->plan.unary) {
        rpcrt_call_start(slot->call, slot->method, &slot->request.base,
                         rpcrt_queue_done, loop->queue);
    } else {
        slot_open_stream(slot);
        REQUIRE_OK(rpcrt_queue_add_stream(loop->queue, slot->call));
    }
}

static void
interrupt(struct loop *loop, struct slot *slot)
{
    if (slot->plan.interruption == FREE) {
        slot_abandon(slot);
        slot_free_call(slot);
    } else if (slot->plan.interruption == REUSE && !slot->plan.unary) {
        start_next(loop, slot);
    } else {
        rpcrt_call_cancel(slot->call);
    }
}

/* Cancel the queue, free it, or free a channel, while calls run. */
static void
interrupt_many(struct loop *loop)
{
    switch (draw(&loop->client->random, 3)) {
    case 0:
        for (unsigned i = 0; i < setup.n_slots; i++) {
            history.calls[loop->slots[i].plan.id].cancelled = true;
        }
        rpcrt_queue_cancel(loop->queue);
        break;
    case 1:
        rpcrt_queue_free(loop->queue);
        REQUIRE_OK(rpcrt_queue_new(&loop->queue));
        for (unsigned i = 0; i < setup.n_slots; i++) {
            slot_abandon(&loop->slots[i]);
        }
        break;
    default:
        rpcrt_channel_free(loop->own_channel);
        loop->own_channel = client_new_channel(loop->client);
        for (unsigned i = 0; i < setup.n_slots; i += OWN_STRIDE) {
            slot_abandon(&loop->slots[i]);
            slot_free_call(&loop->slots[i]);
        }
    }
}

/* Interrupt the calls that are due, and fill the idle slots. Return false if all stay idle. */
static bool
tend(struct loop *loop, int *ret_timeout_ms)
{
    size_t n_busy = 0;

    *ret_timeout_ms = -1;
    for (unsigned i = 0; i < setup.n_slots; i++) {
        struct slot *slot = &loop->slots[i];

        if (slot_take_interruption(slot)) {
            interrupt(loop, slot);
        }
        if (!slot->busy) {
            start_next(loop, slot);
        }
        if (slot->busy && slot->interrupt_at_ns != RPCRT__NEVER) {
            *ret_timeout_ms = 1;
        }
        n_busy += slot->busy;
    }
    REQUIRE(rpcrt_queue_size(loop->queue) == n_busy);
    return n_busy > 0;
}

/* Return a ready call, or NULL. */
static struct rpcrt_call *
wait_for_call(const struct loop *loop, int timeout_ms)
{
    struct pollfd ready = {.events = POLLIN};
    struct rpcrt_call *call;

    if (loop->polls) {
        REQUIRE_OK(rpcrt_queue_fd(loop->queue, &ready.fd));
        return poll(&ready, 1, timeout_ms) > 0 ? rpcrt_queue_next(loop->queue)
                                               : NULL;
    }
    return rpcrt_queue_wait_any(loop->queue, timeout_ms, &call) == RPCRT_OK
               ? call
               : NULL;
}

static void
advance(struct loop *loop, struct slot *slot)
{
    if (!slot->busy) {
        history_fail(slot->plan.id, "the queue returned a finished call");
    }
    while (!slot->requests_ended && rpcrt_call_writable(slot->call) > 0) {
        slot_send(slot);
    }
    if (!slot->plan.unary &&
        (rpcrt_call_wait_next(slot->call, RPCRT_NO_WAIT) != RPCRT_OK ||
         slot_receive(slot))) {
        return;
    }
    slot_finish(slot);
    slot->busy = false;
    start_next(loop, slot);
    if (setup.interrupted_percent > 0 &&
        draw(&loop->client->random, 100) == 0) {
        interrupt_many(loop);
    }
}

void *
client_run_queue(void *arg)
{
    struct client *client = arg;
    struct loop loop = {.client = client,
                        .own_channel = client_new_channel(client),
                        .polls = draw(&client->random, 2) == 0};
    int timeout_ms;

    REQUIRE_OK(rpcrt_queue_new(&loop.queue));
    while (tend(&loop, &timeout_ms)) {
        struct rpcrt_call *call = wait_for_call(&loop, timeout_ms);
        unsigned batch = PICK(&client->random, 1, 3, 50);

        while (call != NULL) {
            advance(&loop, rpcrt_call_tag(call));
            call = --batch > 0 ? rpcrt_queue_next(loop.queue) : NULL;
        }
    }
    for (unsigned i = 0; i < setup.n_slots; i++) {
        slot_free_call(&loop.slots[i]);
    }
    rpcrt_queue_free(loop.queue);
    rpcrt_channel_free(loop.own_channel);
    return NULL;
}
