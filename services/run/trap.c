/*
 * Drops the payment service's reply to a purchase, or kills the shop that waits
 * for it.
 */
#include "run/launcher.h"

#include "common/ids.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

/* How long after triggering the trap a purchase counts as over, even if its end
 * wasn't logged. */
#define PURCHASE_MS 15000

struct rund_link *
rund_payment_link(struct rund *rund)
{
    return rund_link_find(rund, "petstored", "paymentd");
}

static void
arm(struct rund_trap *trap, struct rund_link *link)
{
    rund_link_hold(link, true);
    trap->sprung = false;
}

void
rund_trap_set(struct rund *rund, unsigned kinds, bool on)
{
    struct rund_link *link = rund_payment_link(rund);

    if (link == NULL) {
        return;
    }
    rund->trap.kinds = (rund->trap.kinds & ~kinds) | (on ? kinds : 0);
    if (on) {
        arm(&rund->trap, link);
    } else if (rund->trap.kinds == 0) {
        rund_link_hold(link, false);
    }
}

/* Trigger the trap, now that the payment service has handled the call in
 * `trace`. Drops the reply, and for RUND_TRAP_KILL also kills the shop. */
static void
spring(struct rund *rund, struct rund_link *link, const char *trace)
{
    struct rund_trap *trap = &rund->trap;

    if ((trap->kinds & RUND_TRAP_KILL) != 0) {
        struct rund_process *shop = rund_process_find(rund, "petstored");

        if (shop != NULL) {
            (void)rund_process_signal(shop, SIGKILL);
        }
        trap->kinds &= ~(unsigned)RUND_TRAP_KILL;
    }
    rund_link_reset(link);
    rund_link_hold(link, false);
    trap->sprung = true;
    trap->sprung_ms = common_monotonic_ms();
    (void)snprintf(trap->trace, sizeof(trap->trace), "%s", trace);
}

/* Return true if `method` charges a card or places a hold on it. */
static bool
is_payment(const char *method)
{
    return strcmp(method, "/payment.v1.Direct/Charge") == 0 ||
           strcmp(method, "/payment.v1.Payment/Authorize") == 0;
}

void
rund_trap_on_event(struct rund *rund, const struct rund_event *event)
{
    struct rund_trap *trap = &rund->trap;
    struct rund_link *link = rund_payment_link(rund);

    if (trap->kinds == 0 || link == NULL || event->is_step ||
        !event->call.served) {
        return;
    }
    if (!trap->sprung && is_payment(event->call.method)) {
        spring(rund, link, event->call.trace);
    } else if (trap->sprung && strcmp(event->process, "petstored") == 0 &&
               strcmp(event->call.trace, trap->trace) == 0) {
        arm(trap, link);
    }
}

void
rund_trap_poll(struct rund *rund)
{
    struct rund_trap *trap = &rund->trap;
    struct rund_link *link = rund_payment_link(rund);
    const struct rund_process *shop = rund_process_find(rund, "petstored");

    if (trap->kinds == 0 || link == NULL || !trap->sprung) {
        return;
    }
    if ((shop != NULL && shop->started_ms >= trap->sprung_ms) ||
        common_monotonic_ms() - trap->sprung_ms > PURCHASE_MS) {
        arm(trap, link);
    }
}
