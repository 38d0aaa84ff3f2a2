/*
 * payctl repair: remove the excess of cards that were issued with too much.
 */
#include "payctl/payctl.h"
#include "payment/v1/maintenance.client.h"

static void
repair_row(const void *item)
{
    static const Payment__V1__Account none = PAYMENT__V1__ACCOUNT__INIT;
    const Payment__V1__CardRepair *repair = item;
    const Payment__V1__Account *account =
        repair->account == NULL ? &none : repair->account;
    char amount[MONEY_AMOUNT_SIZE];
    char at[OUTPUT_TIME_SIZE];

    output_table_text(account->id);
    output_table_text(account->owner);
    output_table_text(MONEY_SHOW(repair->excess, amount));
    output_table_text(MONEY_SHOW(account->posted, amount));
    output_table_text(MONEY_SHOW(account->held, amount));
    output_table_text(repair->repaired_by);
    output_table_text(output_time(repair->repaired_at_ms, at));
}

static int
run(struct cli *cli)
{
    const struct rpcrt_method *methods = payment_maintenance_rpc.methods;
    Payment__V1__RepairCardsRequest request =
        PAYMENT__V1__REPAIR_CARDS_REQUEST__INIT;
    bool more;
    int exit_code = cli_list(
        cli, &methods[PAYMENT_MAINTENANCE_METHOD_REPAIR_CARDS], &request.base,
        0, "ACCOUNT CARD >REMOVED >POSTED >HELD BY AT", repair_row, &more);

    return exit_code != 0
               ? exit_code
               : payctl_excess_report(
                     cli,
                     "these cards have other damage, and were not repaired");
}

static const char help[] =
    "For operators. Removes the excess that 'payctl books' reports, while\n"
    "payments go on. Only a store that 'paymentd --model actors' has written\n"
    "can hold one.\n"
    "\n"
    "Each card then has its opening balance, minus its captures, plus its\n"
    "refunds. Payments and merchants' balances don't change. A card that has\n"
    "spent its excess gets a negative balance, which paymentd doesn't "
    "collect.\n"
    "It declines new payments until refunds have paid that debt, but its open\n"
    "authorizations can still be captured or voided.\n"
    "\n"
    "Each card is repaired in one commit, and only once. Every run lists all\n"
    "repairs so far, with amount, operator and time. If the command is\n"
    "interrupted, run it again. If it exits with 1 or the books still don't\n"
    "balance, the damage has another cause: run 'kvctl check'.";

const struct cli_command command_repair = CLI_COMMAND(
    "repair", "", "remove excess money from cards", .help = help, .run = run);
