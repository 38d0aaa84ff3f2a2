/*
 * The order in which a gate admits those that wait for a slot.
 */
#include "actor/gate.h"

#include <criterion/criterion.h>

static const struct rpcrt__ticket *resumed;

static void
resume(struct rpcrt__ticket *ticket)
{
    resumed = ticket;
}

Test(gate, admits_a_hurried_ticket_first_and_the_others_in_turn)
{
    static const size_t order[] = {0, 3, 1, 2};
    static struct rpcrt__ticket tickets[4];
    static struct rpcrt__list admitted;
    static struct rpcrt__gate gate;

    rpcrt__list_init(&admitted);
    rpcrt__gate_init(&gate, 1, &admitted);
    for (size_t i = 0; i < 4; i++) {
        rpcrt__ticket_init(&tickets[i], resume);
        cr_assert_eq(rpcrt__gate_pass(&gate, &tickets[i]), i == 0);
    }
    rpcrt__ticket_hurry(&tickets[3]);
    for (size_t i = 1; i < 4; i++) {
        rpcrt__ticket_drop(&tickets[order[i - 1]]);
        rpcrt__gates_resume(&admitted);
        cr_assert_eq(resumed, &tickets[order[i]]);
    }
}
