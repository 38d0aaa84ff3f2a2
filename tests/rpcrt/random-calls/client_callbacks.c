/*
 * Make unary calls with completion callbacks. Odd slots start their next call in the callback.
 * Even slots are cancelled and freed from the client's thread.
 */
#include "rpcrt/random-calls/clients.h"

#include <unistd.h>

static void
finish(struct rpcrt_call *call, void *arg)
{
    struct slot *slot = arg;

    REQUIRE(call == slot->call);
    slot_finish(slot);
    slot->busy = false;
}

static void
finish_and_chain(struct rpcrt_call *call, void *arg)
{
    struct slot *slot = arg;
    unsigned id = slot->plan.id % 4 > 0 ? slot_next_id(true) : 0;

    slot_finish(slot);
    if (id == 0) {
        slot->busy = false;
        return;
    }
    slot_prepare(slot, NULL, id);
    rpcrt_call_start(call, slot->method, &slot->request.base, finish_and_chain,
                     slot);
}

static void
interrupt(struct slot *slot)
{
    if (slot->plan.interruption == FREE) {
        slot_free_call(slot);
        REQUIRE(!slot->busy); /* rpcrt_call_free() waits for the callback */
    } else {
        rpcrt_call_cancel(slot->call);
    }
}

/* Interrupt the slot's call, or start its next one. Return false when it has no more work. */
static bool
tend(struct slot *slot, struct rpcrt_channel *channel, bool chains)
{
    unsigned id;

    if (!chains && slot_take_interruption(slot)) {
        interrupt(slot);
    }
    if (slot->busy) {
        return true;
    }
    id = slot_next_id(true);
    if (id == 0) {
        return false;
    }
    slot_prepare(slot, channel, id);
    rpcrt_call_start(slot->call, slot->method, &slot->request.base,
                     chains ? finish_and_chain : finish, slot);
    return true;
}

void *
client_run_callbacks(void *arg)
{
    const struct client *client = arg;
    struct slot slots[SLOTS_MAX] = {0};
    bool working = true;

    while (working) {
        working = false;
        for (unsigned i = 0; i < setup.n_slots; i++) {
            working |= tend(&slots[i], client->channel, i % 2 == 1);
        }
        (void)usleep(300);
    }
    for (unsigned i = 0; i < setup.n_slots; i++) {
        slot_free_call(&slots[i]);
    }
    return NULL;
}
