/*
 * The order in which methods and clients take turns.
 */
#include "core/lanes.h"

#include <criterion/criterion.h>

static struct rpcrt__list queue;
static struct rpcrt__method_lane methods[2];
static struct rpcrt__list clients[2];
static struct rpcrt__lane_place places[10];

/* Queue calls, which are written as "Ax By": a method, then a client. */
static void
add(const char *calls)
{
    rpcrt__list_init(&queue);
    rpcrt__list_init(&clients[0]);
    rpcrt__list_init(&clients[1]);
    for (size_t i = 0; i == 0 || calls[3 * i - 1] == ' '; i++) {
        rpcrt__lanes_add(&queue, &methods[calls[3 * i] - 'A'],
                         &clients[calls[3 * i + 1] - 'x'], &places[i]);
    }
}

/* Start all calls that may, and compare their indexes with `expected`. */
static void
expect_order(bool only_idle, uint64_t now_ns, const char *expected)
{
    struct rpcrt__lane_place *place;
    char order[11] = "";

    for (size_t n = 0;
         (place = rpcrt__lanes_next(&queue, only_idle, now_ns)) != NULL; n++) {
        rpcrt__lanes_take(&queue, place);
        (void)rpcrt__lanes_start(place->lane, only_idle, now_ns);
        order[n] = (char)('0' + (place - places));
    }
    cr_assert_str_eq(order, expected);
}

Test(lanes, the_method_with_the_fewest_running_goes_next)
{
    add("Ax Ax Bx Bx Bx Bx");
    methods[0].n_running = 2;
    expect_order(false, 0, "230415");
}

Test(lanes, clients_go_round_robin)
{
    add("Ax Ax Ax Ax Ay Ay");
    expect_order(false, 0, "041523");
}

Test(lanes, a_removed_call_costs_its_client_no_turn)
{
    add("Ax Ax Ax Ax Ay Bx");
    rpcrt__lanes_remove(&places[0]);
    rpcrt__lanes_remove(&places[2]);
    rpcrt__lanes_remove(&places[5]);
    expect_order(false, 0, "143");
    cr_assert(rpcrt__list_empty(&clients[0]));
}

Test(lanes, a_stuck_method_counts_as_idle)
{
    add("Ax Ax Bx");
    methods[0].n_running = 31;
    expect_order(true, RPCRT__STUCK_NS - 1, "2");
    expect_order(true, RPCRT__STUCK_NS, "01");
}
