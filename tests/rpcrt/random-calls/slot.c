#include "rpcrt/random-calls/slot.h"

#include "core/clock.h"
#include "rpcrt/random-calls/upsets.h"
#include "support/sim/engine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

unsigned
slot_next_id(bool only_unary)
{
    /* Stop counting at the end, because the watchdog takes a new id as progress. */
    while (history_is_loading()) {
        unsigned id = ADD(history.last_id, 1) + 1;

        if (id > setup.n_calls) {
            break;
        }
        upsets_before_call(id);
        if (!only_unary || plan_call(id).unary) {
            return id;
        }
    }
    return 0;
}

static void
create_call(struct slot *slot, struct rpcrt_channel *channel)
{
    size_t size = N_KINDS * sizeof *slot->methods;

    slot->methods = memcpy(sim_alloc(size), planned_rpc.methods, size);
    REQUIRE_OK(rpcrt_call_new(channel, RPCRT_NO_DEADLINE, &slot->call));
    rpcrt_call_set_tag(slot->call, slot);
}

void
slot_free_call(struct slot *slot)
{
    rpcrt_call_free(slot->call);
    free(slot->methods);
    slot->call = NULL;
    slot->methods = NULL;
}

void
slot_prepare(struct slot *slot, struct rpcrt_channel *channel, unsigned id)
{
    struct plan plan = plan_call(id);
    uint32_t timeout_ms = RPCRT_NO_DEADLINE;
    char text[16];

    if (slot->call == NULL) {
        create_call(slot, channel);
    }
    slot->plan = plan;
    slot->method = &slot->methods[plan.kind];
    slot->request = plan_message(FOR_REQUEST, id, 0);
    slot->n_sent = slot->n_received = 0;
    slot->requests_ended = !plan.request_stream;
    slot->interrupt_at_ns = RPCRT__NEVER;
    if (plan.interruption == DEADLINE) {
        timeout_ms = 1 + plan.interruption_us / 1000;
    } else if (plan.interruption != UNINTERRUPTED) {
        slot->interrupt_at_ns = rpcrt__now_ns() + 1000 * plan.interruption_us;
    }
    rpcrt_call_set_timeout(slot->call, timeout_ms);
    rpcrt_call_set_wait_for_ready(slot->call, plan.waits_for_ready);
    (void)snprintf(text, sizeof text, "%u", id);
    REQUIRE_OK(rpcrt_call_set_metadata_text(slot->call, "id", text));
    history_start_call(&plan);
    slot->busy = true;
}

void
slot_open_stream(struct slot *slot)
{
    rpcrt_call_open(slot->call, slot->method,
                    slot->plan.request_stream ? NULL : &slot->request.base);
}

void
slot_send(struct slot *slot)
{
    if (slot->n_sent < slot->plan.n_requests) {
        Planned__Part request =
            plan_message(FOR_REQUEST, slot->plan.id, slot->n_sent++);

        slot->requests_ended = !rpcrt_call_send(slot->call, &request.base);
    } else {
        rpcrt_call_close_send(slot->call);
        slot->requests_ended = true;
    }
}

bool
slot_receive(struct slot *slot)
{
    const ProtobufCMessage *reply;

    if (!slot->plan.reply_stream || !rpcrt_call_next(slot->call, &reply)) {
        return false;
    }
    history_check_message(reply, FOR_REPLY, slot->plan.id, slot->n_received++);
    return true;
}

static void
check_header(const struct slot *slot)
{
    const char *header = rpcrt_call_header(slot->call, "id", NULL);
    unsigned long id = header != NULL ? strtoul(header, NULL, 10) : 0;

    if (id != (slot->plan.sets_header ? slot->plan.id : 0)) {
        history_fail(slot->plan.id, "the header is %s",
                     header != NULL ? header : "missing");
    }
}

void
slot_record(struct slot *slot, enum rpcrt_code code,
            const ProtobufCMessage *reply)
{
    const struct plan *plan = &slot->plan;
    struct record *record = &history.calls[plan->id];

    if (code == RPCRT_OK) {
        check_header(slot);
    }
    if (code == RPCRT_OK && !plan->reply_stream) {
        history_check_message(reply, FOR_REPLY, plan->id, 0);
    }
    /* A handler's error hides that a reply exceeded a harsh limit of the client. */
    if (code == plan->code && (code == RPCRT_OK || !setup.harsh) &&
        plan->reply_stream && slot->n_received != plan->n_replies) {
        history_fail(plan->id, "%s after only %u replies",
                     rpcrt_code_name(code), slot->n_received);
    }
    record->code = code;
    record->may_have_run = rpcrt_call_may_have_run(slot->call);
    record->after_restart = LOAD(history.n_restarts) > 0;
    (void)snprintf(record->message, sizeof record->message, "%s",
                   rpcrt_call_message(slot->call));
    history_end_call(plan);
}

void
slot_finish(struct slot *slot)
{
    const ProtobufCMessage *reply = NULL;
    enum rpcrt_code code =
        slot->plan.unary
            ? rpcrt_call_take(slot->call, &reply)
            : rpcrt_call_finish(slot->call,
                                slot->plan.reply_stream ? NULL : &reply);

    slot_record(slot, code, reply);
}

bool
slot_take_interruption(struct slot *slot)
{
    if (!slot->busy || rpcrt__now_ns() < slot->interrupt_at_ns) {
        return false;
    }
    slot->interrupt_at_ns = RPCRT__NEVER;
    history.calls[slot->plan.id].cancelled = true;
    return true;
}

void
slot_abandon(struct slot *slot)
{
    struct record *record = &history.calls[slot->plan.id];

    if (slot->busy) {
        record->cancelled = true;
        record->code = RPCRT_CANCELLED;
        record->may_have_run = true;
        history_end_call(&slot->plan);
        slot->busy = false;
    }
}
