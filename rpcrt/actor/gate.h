/*
 * A gate bounds work that the library starts itself. It has a number of slots,
 * and a queue of those that wait for one. Functions need the system's lock.
 *
 * A ticket that gets a slot after waiting is resumed just before the lock is
 * released, so that leaving a gate never calls back into its user.
 */
#ifndef RPCRT_ACTOR_GATE_H
#define RPCRT_ACTOR_GATE_H

#include "core/list.h"
#include <stdint.h>

struct rpcrt__gate {
    struct rpcrt__list waiting;
    struct rpcrt__list *admitted; /* tickets to resume, shared by all gates */
    uint32_t n_taken;
    uint32_t n_slots;
};

/* A place in a gate's queue, or one of its slots. */
struct rpcrt__ticket {
    struct rpcrt__list node;
    struct rpcrt__gate *gate; /* NULL: at no gate */
    bool has_slot;
    void (*resume)(struct rpcrt__ticket *ticket);
};

void rpcrt__gate_init(struct rpcrt__gate *gate, uint32_t n_slots,
                      struct rpcrt__list *admitted);

/* Change the number of slots. Those that are taken stay so. */
void rpcrt__gate_resize(struct rpcrt__gate *gate, uint32_t n_slots);

/* Return true if `ticket` has a slot of `gate`, or can take one now. Otherwise
 * it waits there. It first leaves any other gate. A NULL gate lets it pass. */
bool rpcrt__gate_pass(struct rpcrt__gate *gate, struct rpcrt__ticket *ticket);

/* Free a slot from rpcrt__ticket_detach(). NULL does nothing. */
void rpcrt__gate_leave(struct rpcrt__gate *gate);

/* Resume the tickets in `admitted`, until there are none. */
void rpcrt__gates_resume(struct rpcrt__list *admitted);

void rpcrt__ticket_init(struct rpcrt__ticket *ticket,
                        void (*resume)(struct rpcrt__ticket *ticket));

/* Give up a ticket's slot or its place in the queue, if it has either. */
void rpcrt__ticket_drop(struct rpcrt__ticket *ticket);

/* Move a ticket to the front of its queue, if it waits in one. */
void rpcrt__ticket_hurry(struct rpcrt__ticket *ticket);

/* Take a slot from its ticket, for work that outlasts the ticket's owner.
 * Returns the slot's gate, or NULL if the ticket had no slot. */
struct rpcrt__gate *rpcrt__ticket_detach(struct rpcrt__ticket *ticket);

#endif
