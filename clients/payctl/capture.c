/*
 * payctl capture and payctl refund: collect a held amount, or return a
 * collected amount, in full or in part.
 */
#include "payctl/payctl.h"

static struct {
    const char *amount; /* --amount; NULL: the full amount */
    const char *key;
} part;

/* Read the payment's id, the idempotency key and --amount. With --amount, the
 * payment is fetched first, because its currency determines the number of
 * decimals; otherwise `*ret_minor` is unchanged. Returns 0, or the exit
 * code. */
static int
part_read(struct cli *cli, const char **ret_id, const char **ret_key,
          int64_t *ret_minor)
{
    Payment__V1__GetPaymentRequest request =
        PAYMENT__V1__GET_PAYMENT_REQUEST__INIT;
    const Payment__V1__PaymentRecord *payment;
    int exit_code = payctl_payment_read(cli, "", ret_id);

    if (exit_code != 0) {
        return exit_code;
    }
    *ret_key = cli_key(cli, part.key);
    if (*ret_key == NULL || part.amount == NULL) {
        return *ret_key == NULL ? CLI_EXIT_FAILED : 0;
    }
    request.payment_id = *ret_id;
    payment =
        cli_invoke(cli, PAYCTL_METHOD(GET_PAYMENT), &request.base, &exit_code);
    if (payment == NULL) {
        return exit_code;
    }
    if (payment->amount == NULL) {
        return cli_fail(cli, "payment %s has no amount", cli->argv[0]);
    }
    exit_code = payctl_amount_read(cli, "amount", part.amount,
                                   payment->amount->currency, ret_minor);
    return exit_code == 0 && *ret_minor == 0
               ? cli_usage(cli, "--amount must be above zero")
               : exit_code;
}

static int
capture(struct cli *cli)
{
    Payment__V1__CaptureRequest request = PAYMENT__V1__CAPTURE_REQUEST__INIT;
    int exit_code = part_read(cli, &request.payment_id,
                              &request.idempotency_key, &request.minor);

    request.all = part.amount == NULL;
    return exit_code != 0
               ? exit_code
               : payctl_call(cli, PAYCTL_METHOD(CAPTURE), &request.base);
}

static int
refund(struct cli *cli)
{
    Payment__V1__RefundRequest request = PAYMENT__V1__REFUND_REQUEST__INIT;
    int exit_code = part_read(cli, &request.payment_id,
                              &request.idempotency_key, &request.minor);

    request.all = part.amount == NULL;
    return exit_code != 0
               ? exit_code
               : payctl_call(cli, PAYCTL_METHOD(REFUND), &request.base);
}

static const struct rpcrt__flag flags[] = {
    {"amount", "AMOUNT",
     "Use only this amount, in the payment's currency (default:\n"
     "                       the full amount).",
     RPCRT__FLAG_TEXT, .target = &part.amount},
    PAYCTL_KEY_FLAG(part.key)};

const struct cli_command command_capture =
    CLI_COMMAND("capture", "PAYMENT", "collect a held amount", CLI_FLAGS(flags),
                .run = capture);
const struct cli_command command_refund =
    CLI_COMMAND("refund", "PAYMENT", "refund a captured amount",
                CLI_FLAGS(flags), .run = refund);
