/*
 * Reads prices and their currency from petctl's command line, and trims its texts.
 */
#include "petctl/petctl.h"
#include "text/lines.h"

const char *petctl_currency_given;

const char *
petctl_currency(void)
{
    static char code[4];

    return petctl_currency_given == NULL
               ? "EUR"
               : money_currency(petctl_currency_given, code);
}

const char *
petctl_trim(const char *text)
{
    return rpcrt__text_trim((char *)(uintptr_t)text);
}

int
petctl_price_read(const struct cli *cli, const char *flag, const char *text,
                  int64_t *ret_minor)
{
    const char *currency = petctl_currency();
    char plain[MONEY_PLAIN_SIZE];
    int64_t minor;

    if (money_read(text, currency, ret_minor)) {
        return 0;
    }
    if (money_plain(text, currency, plain) == MONEY_FORM_KNOWN &&
        money_read(plain, currency, &minor)) {
        return cli_usage(cli, "--%s %s: write %s", flag, text, plain);
    }
    return cli_usage(
        cli, "--%s %s: expected an amount in %s with at most %u decimals", flag,
        text, currency, money_exponent(currency));
}
