#include "actor/gate.h"

static void
admit(struct rpcrt__gate *gate)
{
    while (gate->n_taken < gate->n_slots &&
           !rpcrt__list_empty(&gate->waiting)) {
        struct rpcrt__ticket *ticket =
            RPCRT__TAKE(struct rpcrt__ticket, node, &gate->waiting);

        gate->n_taken++;
        ticket->has_slot = true;
        rpcrt__list_append(gate->admitted, &ticket->node);
    }
}

void
rpcrt__gate_init(struct rpcrt__gate *gate, uint32_t n_slots,
                 struct rpcrt__list *admitted)
{
    *gate = (struct rpcrt__gate){.admitted = admitted, .n_slots = n_slots};
    rpcrt__list_init(&gate->waiting);
}

void
rpcrt__gate_resize(struct rpcrt__gate *gate, uint32_t n_slots)
{
    gate->n_slots = n_slots;
    admit(gate);
}

bool
rpcrt__gate_pass(struct rpcrt__gate *gate, struct rpcrt__ticket *ticket)
{
    if (ticket->gate != gate) {
        rpcrt__ticket_drop(ticket);
        ticket->gate = gate;
        if (gate != NULL && gate->n_taken < gate->n_slots) {
            gate->n_taken++;
            ticket->has_slot = true;
        } else if (gate != NULL) {
            rpcrt__list_append(&gate->waiting, &ticket->node);
        }
    }
    return gate == NULL || ticket->has_slot;
}

void
rpcrt__gate_leave(struct rpcrt__gate *gate)
{
    if (gate != NULL) {
        gate->n_taken--;
        admit(gate);
    }
}

void
rpcrt__gates_resume(struct rpcrt__list *admitted)
{
    struct rpcrt__ticket *ticket;

    while ((ticket = RPCRT__TAKE(struct rpcrt__ticket, node, admitted)) !=
           NULL) {
        ticket->resume(ticket);
    }
}

void
rpcrt__ticket_init(struct rpcrt__ticket *ticket,
                   void (*resume)(struct rpcrt__ticket *ticket))
{
    *ticket = (struct rpcrt__ticket){.resume = resume};
    rpcrt__list_init(&ticket->node);
}

void
rpcrt__ticket_drop(struct rpcrt__ticket *ticket)
{
    rpcrt__gate_leave(rpcrt__ticket_detach(ticket));
}

void
rpcrt__ticket_hurry(struct rpcrt__ticket *ticket)
{
    if (ticket->gate != NULL && !ticket->has_slot) {
        rpcrt__list_remove(&ticket->node);
        rpcrt__list_prepend(&ticket->gate->waiting, &ticket->node);
    }
}

struct rpcrt__gate *
rpcrt__ticket_detach(struct rpcrt__ticket *ticket)
{
    struct rpcrt__gate *gate = ticket->has_slot ? ticket->gate : NULL;

    rpcrt__list_remove(&ticket->node);
    ticket->gate = NULL;
    ticket->has_slot = false;
    return gate;
}
