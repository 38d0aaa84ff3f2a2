/*
 * Makes the calls that several files share, and prints the payment in a
 * reply, as a table or as JSON.
 */
#include "payctl/payctl.h"

#include <stdio.h>
#include <string.h>

/* Add a table row with `name` and `text`, unless `text` is empty. */
static void
row_add(const char *name, const char *text)
{
    if (text[0] != '\0') {
        output_table_text(name);
        output_table_bytes((const uint8_t *)text, strlen(text));
    }
}

/* Add a table row for `minor` units of the payment's currency, unless the
 * amount is zero. */
static void
part_add(const char *name, const Payment__V1__PaymentRecord *payment,
         int64_t minor)
{
    char text[MONEY_AMOUNT_SIZE];

    if (payment->amount != NULL && minor != 0) {
        row_add(name, money_amount(minor, payment->amount->currency, text));
    }
}

static void
print_table(const Payment__V1__PaymentRecord *payment)
{
    char text[MONEY_AMOUNT_SIZE];
    char card[32];

    output_table_begin("WHAT IS");
    row_add("payment", payment->id);
    row_add("state", payment__v1__state__name(payment->state));
    if (payment->decline_reason != PAYMENT__V1__REASON__REASON_UNSPECIFIED) {
        row_add("declined", payment__v1__reason__name(payment->decline_reason));
    }
    if (payment->amount != NULL) {
        row_add("amount", MONEY_SHOW(payment->amount, text));
    }
    part_add("captured", payment, payment->captured_minor);
    part_add("refunded", payment, payment->refunded_minor);
    (void)snprintf(card, sizeof(card), "%.16s %.4s", payment->card_scheme,
                   payment->card_last4);
    row_add("card", payment->card_last4[0] != '\0' ? card : "");
    row_add("merchant", payment->merchant);
    row_add("reference", payment->reference);
    row_add("key", payment->authorize_key);
    row_add("created", output_time(payment->created_at_ms, text));
}

int
payctl_call(struct cli *cli, const struct rpcrt_method *method,
            const ProtobufCMessage *request)
{
    int exit_code = 0;
    const void *payment = cli_invoke(cli, method, request, &exit_code);

    if (payment == NULL) {
        return exit_code;
    }
    if (cli->json) {
        output_json_message(payment);
        return 0;
    }
    print_table(payment);
    return cli_table_end(cli, 0);
}

int
payctl_accounts_visit(struct cli *cli, cli_item_fn *fn, void *arg)
{
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    bool more;

    request.page_size = 500;
    return cli_pages_visit(cli, PAYCTL_METHOD(LIST_ACCOUNTS), &request.base,
                           UINT64_MAX, fn, arg, &more);
}
