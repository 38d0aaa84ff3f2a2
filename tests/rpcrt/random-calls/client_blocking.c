/*
 * Make one blocking call at a time, and cancel some from another thread.
 */
#include "rpcrt/random-calls/clients.h"

#include "core/clock.h"

#include <pthread.h>
#include <unistd.h>

static void *
cancel_later(void *arg)
{
    const struct slot *slot = arg;

    (void)usleep(slot->plan.interruption_us);
    history.calls[slot->plan.id].cancelled = true;
    rpcrt_call_cancel(slot->call);
    return NULL;
}

void
client_call_blocking(struct slot *slot)
{
    if (slot->plan.unary) {
        const ProtobufCMessage *reply = NULL;
        enum rpcrt_code code = rpcrt_call_unary(slot->call, slot->method,
                                                &slot->request.base, &reply);

        slot_record(slot, code, reply);
        return;
    }
    slot_open_stream(slot);
    while (!slot->requests_ended) {
        slot_send(slot);
        /* Read between sends, or both ends would wait for flow control. */
        if (!slot->requests_ended && slot->n_received < slot->plan.n_replies) {
            (void)slot_receive(slot);
        }
    }
    while (slot_receive(slot)) {
    }
    slot_finish(slot);
}

void *
client_run_blocking(void *arg)
{
    const struct client *client = arg;
    struct slot slot = {0};
    unsigned id;

    while ((id = slot_next_id(false)) != 0) {
        pthread_t thread;

        slot_prepare(&slot, client->channel, id);
        if (slot.interrupt_at_ns == RPCRT__NEVER) {
            client_call_blocking(&slot);
        } else {
            REQUIRE(pthread_create(&thread, NULL, cancel_later, &slot) == 0);
            client_call_blocking(&slot);
            (void)pthread_join(thread, NULL);
        }
    }
    slot_free_call(&slot);
    return NULL;
}
