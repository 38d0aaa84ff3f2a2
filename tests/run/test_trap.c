/*
 * The traps for a purchase, driven by made-up log events. No process runs.
 */
#include "common/ids.h"
#include "run/launcher.h"
#include "support/port.h"

#include <criterion/criterion.h>

static struct rund rund = {.processes = {{.name = "petstored"}},
                           .n_processes = 1,
                           .links = {{.from = "petstored", .to = "paymentd"}},
                           .n_links = 1};
static struct rund_process *const shop = &rund.processes[0];
static struct rund_link *const payment = &rund.links[0];

static void
begin(void)
{
    struct common_error error;

    cr_assert_eq(
        rund_link_open(payment, "tcp://127.0.0.1:0", port_refusing(), &error),
        RPCRT_OK, "%s", error.text);
}

static void
end(void)
{
    rund_link_close(payment);
}

static void
log_charge(void)
{
    static const struct rund_event event = {
        .process = "paymentd",
        .call = {.trace = "1",
                 .method = "/payment.v1.Direct/Charge",
                 .served = true}};

    rund_trap_on_event(&rund, &event);
}

TestSuite(traps, .init = begin, .fini = end, .timeout = 60);

Test(traps, hold_replies_until_the_last_one_is_off)
{
    rund_trap_set(&rund, RUND_TRAP_LOSE, true);
    rund_trap_set(&rund, RUND_TRAP_KILL, true);
    rund_trap_set(&rund, RUND_TRAP_LOSE, false);
    cr_expect(payment->holds);
    rund_trap_set(&rund, RUND_TRAP_KILL, false);
    cr_expect_not(payment->holds);
    log_charge();
    cr_expect_not(rund.trap.sprung);
}

Test(traps, kill_the_shop_only_once)
{
    rund_trap_set(&rund, RUND_TRAP_KILL, true);
    log_charge();
    cr_expect(shop->killed);
    cr_expect_eq(rund.trap.kinds, 0);
    shop->started_ms = common_monotonic_ms();
    rund_trap_poll(&rund);
    cr_expect_not(payment->holds);
}

Test(traps, are_armed_again_when_the_shop_restarts)
{
    rund_trap_set(&rund, RUND_TRAP_LOSE | RUND_TRAP_KILL, true);
    log_charge();
    /* Keep the purchase's timeout from passing on a busy machine. */
    rund.trap.sprung_ms += 600000;
    rund_trap_poll(&rund);
    cr_expect_not(payment->holds);
    shop->started_ms = rund.trap.sprung_ms;
    rund_trap_poll(&rund);
    cr_expect(payment->holds);
}
