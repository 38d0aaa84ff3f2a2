/*
 * Parses the arguments and flags that several payctl commands share: cards,
 * amounts and payment ids.
 */
#include "payctl/payctl.h"

#include <string.h>

int
payctl_amount_read(const struct cli *cli, const char *flag, const char *text,
                   const char *currency, int64_t *ret_minor)
{
    if (text == NULL) {
        return cli_usage(cli, "--%s is missing", flag);
    }
    if (!money_read(text, currency, ret_minor)) {
        return cli_usage(
            cli, "--%s %s: expected an amount in %s with at most %u decimals",
            flag, text, currency, money_exponent(currency));
    }
    return 0;
}

int
payctl_card_amount_read(const struct cli *cli, const char *flag,
                        struct payctl_card_amount *card_amount)
{
    int exit_code;

    payment__v1__card__init(&card_amount->card);
    payment__v1__money__init(&card_amount->money);
    if (card_amount->currency == NULL) {
        return cli_usage(cli, "--currency is missing");
    }
    card_amount->money.currency =
        money_currency(card_amount->currency, card_amount->code);
    exit_code = payctl_amount_read(cli, flag, card_amount->amount,
                                   card_amount->money.currency,
                                   &card_amount->money.minor);
    if (exit_code != 0) {
        return exit_code;
    }
    if (card_amount->expiry == NULL) {
        return cli_usage(cli, "--expiry is missing");
    }
    card_amount->key = cli_key(cli, card_amount->key);
    exit_code = card_amount->key == NULL
                    ? CLI_EXIT_FAILED
                    : card_read(cli, cli->argv[0], card_amount->expiry,
                                &card_amount->digits);
    card_amount->card.number = card_amount->digits.number;
    card_amount->card.expiry_month = card_amount->digits.expiry_month;
    card_amount->card.expiry_year = card_amount->digits.expiry_year;
    return exit_code;
}

int
payctl_payment_read(struct cli *cli, const char *merchant, const char **ret_id)
{
    Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    static char buffer[CLI_ID_SIZE];

    request.merchant = merchant;
    *ret_id = cli->argv[0];
    return cli_id_expand(cli, PAYCTL_METHOD(LIST_PAYMENTS), &request.base,
                         ret_id, buffer);
}

bool
payctl_word_ok(const char *word, const char *characters, size_t size_max)
{
    size_t length = strspn(word, characters);

    return length > 0 && length <= size_max && word[length] == '\0';
}
