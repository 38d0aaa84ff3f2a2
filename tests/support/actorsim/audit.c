/*
 * The rules of the shop. The audit sees what customers see: the outcomes of their orders, and their
 * balances. All other state and all other messages are the student's own design.
 */
#define _GNU_SOURCE /* vasprintf() */

#include "tests/support/actorsim/inner.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static unsigned
orders_end(const struct shop_world *world)
{
    return SHOP_FIRST_ORDER + world->n_orders;
}

/* Return the orders that involve a pet or an account, with their own pets and accounts. */
static uint32_t
involved_with(const struct shop_world *world, unsigned actor)
{
    uint32_t actors = SHOP_BIT(actor);
    unsigned i;

    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        const struct shop_order *order = &world->actors[i].order;

        if (order->pet == actor || order->account == actor) {
            actors |=
                SHOP_BIT(i) | SHOP_BIT(order->pet) | SHOP_BIT(order->account);
        }
    }
    return actors;
}

void
shop_fail(struct shop_world *world, unsigned actor, const char *format, ...)
{
    va_list args;

    if (world->fault != NULL) {
        return;
    }
    va_start(args, format);
    if (vasprintf(&world->fault, format, args) < 0) {
        abort();
    }
    va_end(args);
    /* An order's trouble often begins with a rival for its pet. */
    world->suspects = involved_with(
        world, shop_is_order(actor) ? world->actors[actor].order.pet : actor);
}

/* End the day with a violation of safety, unless it has a fault already. */
#define UNSAFE(world, ...)                                                     \
    ((world)->is_unsafe |= (world)->fault == NULL,                             \
     shop_fail(world, __VA_ARGS__))

static double
balance_of(const struct shop_actor *account)
{
    return json_number_value(json_object_get(account->state, "balance"));
}

void
shop_audit_state(struct shop_world *world, unsigned actor)
{
    const struct shop_actor *account = &world->actors[actor];

    if (actor >= SHOP_FIRST_ACCOUNT && balance_of(account) < 0) {
        UNSAFE(world, actor, "an account is overdrawn: %s has %.15g",
               account->name, balance_of(account));
    }
}

static void
sale_check(struct shop_world *world, unsigned actor)
{
    const struct shop_actor *buyer = &world->actors[actor];
    unsigned i;

    if (buyer->order.must_cancel) {
        UNSAFE(world, actor,
               "a Cancel is ignored: %s says Sold, but it got Cancel "
               "before it had sent an outcome",
               buyer->name);
    }
    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        const struct shop_actor *rival = &world->actors[i];

        if (i != actor && rival->order.pet == buyer->order.pet &&
            rival->order.outcome == SHOP_SOLD) {
            UNSAFE(world, actor, "a pet is sold twice: %s, by %s and by %s",
                   world->actors[buyer->order.pet].name, rival->name,
                   buyer->name);
        }
    }
}

void
shop_audit_outcome(struct shop_world *world, unsigned actor,
                   enum shop_outcome outcome)
{
    struct shop_order *order = &world->actors[actor].order;
    const char *name = world->actors[actor].name;

    if (order->outcome != SHOP_OPEN) {
        if (order->outcome != outcome) {
            UNSAFE(world, actor,
                   "an order changes its mind: %s said %s, and then %s", name,
                   shop_outcome_name(order->outcome),
                   shop_outcome_name(outcome));
        }
        return;
    }
    order->outcome = outcome;
    order->outcome_ms = world->now_ms;
    world->counts->sold += outcome == SHOP_SOLD;
    world->counts->refused += outcome == SHOP_REFUSED;
    world->counts->cancelled += outcome == SHOP_CANCELLED;
    if (outcome == SHOP_SOLD) {
        sale_check(world, actor);
    } else if (outcome == SHOP_CANCELLED && !order->heard_cancel) {
        UNSAFE(world, actor,
               "an order gives up: %s says Cancelled, but it got no Cancel",
               name);
    }
}

static void
progress_check(struct shop_world *world, unsigned busy)
{
    unsigned i;

    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        if (world->actors[i].order.outcome != SHOP_OPEN) {
            continue;
        }
        shop_fail(world, i,
                  "an order never finishes: %s has sent its customer no "
                  "outcome, %s",
                  world->actors[i].name,
                  busy == SHOP_ACTORS
                      ? "and no message or timer is left to wake it"
                      : "though the network has long been working");
    }
    if (busy != SHOP_ACTORS) {
        shop_fail(world, busy,
                  "the shop never comes to rest: all orders have an outcome, "
                  "but %s still gets messages or sets its timer",
                  world->actors[busy].name);
    }
}

static void
money_check(struct shop_world *world, unsigned actor)
{
    const struct shop_actor *account = &world->actors[actor];
    unsigned spent = 0;
    double expected;
    unsigned i;

    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        const struct shop_order *order = &world->actors[i].order;

        if (order->account == actor && order->outcome == SHOP_SOLD) {
            spent += world->actors[order->pet].amount;
        }
    }
    expected = (double)account->amount - spent;
    if (balance_of(account) != expected) {
        UNSAFE(world, actor,
               "%s: %s began with %u and has bought pets for %u, but it "
               "has %.15g",
               balance_of(account) < expected ? "money is taken without a sale"
                                              : "an account has too much money",
               account->name, account->amount, spent, balance_of(account));
    }
}

/* Return whether `rival` may have held a pet or money when `order` was refused. An order that its
 * customer cancels counts, too, except at closing time: by then it has given everything back. */
static bool
competes(const struct shop_order *rival, const struct shop_order *order)
{
    return rival != order && rival->placed_ms < order->outcome_ms &&
           (rival->outcome == SHOP_SOLD ||
            (rival->cancels && order->account != SHOP_CLOSING_ACCOUNT));
}

/* Demand a reason for a refusal, or a shop could pass by selling nothing. */
static void
refusal_check(struct shop_world *world, unsigned actor)
{
    const struct shop_order *order = &world->actors[actor].order;
    const struct shop_actor *pet = &world->actors[order->pet];
    const struct shop_actor *account = &world->actors[order->account];
    unsigned needed = pet->amount;
    unsigned i;

    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        const struct shop_order *rival = &world->actors[i].order;

        if (!competes(rival, order)) {
            continue;
        }
        if (rival->pet == order->pet) {
            return;
        }
        if (rival->account == order->account) {
            needed += world->actors[rival->pet].amount;
        }
    }
    if (needed <= account->amount) {
        UNSAFE(world, actor,
               "an order is refused without a reason: %s says Refused, but "
               "no other order had bought %s, and %s could pay %u",
               world->actors[actor].name, pet->name, account->name,
               pet->amount);
    }
}

void
shop_audit_books(struct shop_world *world, unsigned busy)
{
    unsigned i;

    progress_check(world, busy);
    for (i = SHOP_FIRST_ACCOUNT; i < SHOP_ACTORS; i++) {
        money_check(world, i);
    }
    for (i = SHOP_FIRST_ORDER; i < orders_end(world); i++) {
        if (world->actors[i].order.outcome == SHOP_REFUSED) {
            refusal_check(world, i);
        }
    }
}
