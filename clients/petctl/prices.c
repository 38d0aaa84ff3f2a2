/*
 * Reads prices and their currency from petctl's command line, and trims its texts.
 */
#include "petctl/petctl.h"
#include "text/lines.h"

#include <stdio.h>
#include <string.h>

const char *petctl_currency_given;

const char *
petctl_currency(void)
{
    static char code[4];

    return petctl_currency_given == NULL
               ? "EUR"
               : money_currency(petctl_currency_given, code);
}

/* Return any amount of the shop's, or NULL. Even an empty cart has one. */
static const Petstore__V1__Money *
money_fetch(struct cli *cli)
{
    Petstore__V1__GetCartRequest own = PETSTORE__V1__GET_CART_REQUEST__INIT;
    Petstore__V1__ListPetsRequest any = PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__GetCartReply *cart = NULL;
    const Petstore__V1__ListPetsReply *list = NULL;

    if (cli->token_file != NULL) {
        return petstore_get_cart(cli->call, &own, &cart) == RPCRT_OK &&
                       cart->cart != NULL
                   ? cart->cart->total
                   : NULL;
    }
    any.page_size = 1;
    any.with_unavailable = true;
    return petstore_list_pets(cli->call, &any, &list) == RPCRT_OK &&
                   list->n_pets > 0
               ? list->pets[0]->price
               : NULL;
}

const char *
petctl_shop_currency(struct cli *cli)
{
    static char code[4];
    const Petstore__V1__Money *money = money_fetch(cli);

    return money != NULL && sscanf(money->currency, "%3[A-Z]", code) == 1
               ? code
               : NULL;
}

void
petctl_currency_advise(struct cli *cli)
{
    const char *code = petctl_shop_currency(cli);

    if (code != NULL && strcmp(code, petctl_currency()) != 0) {
        (void)cli_fail(
            cli,
            "the shop's prices are in %s; if yours are too, use --currency %s",
            code, code);
    }
}

bool
petctl_is_amount(const char *text)
{
    char plain[MONEY_PLAIN_SIZE];

    /* KWD has the most decimals. */
    return money_plain(text, "KWD", plain) != MONEY_FORM_NONE &&
           money_read(plain, "KWD", &(int64_t){0});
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
    enum money_form form = money_plain(text, currency, plain);

    if (form == MONEY_FORM_KNOWN && money_read(plain, currency, ret_minor)) {
        return 0;
    }
    if (form == MONEY_FORM_AMBIGUOUS || form == MONEY_FORM_COMMA) {
        return cli_usage(
            cli,
            "--%s %s: may be thousands or decimals; write thousands without a "
            "separator, or a point and %u decimals",
            flag, text, money_exponent(currency));
    }
    return cli_usage(
        cli, "--%s %s: expected an amount in %s with at most %u decimals", flag,
        text, currency, money_exponent(currency));
}

int
petctl_call_with_price(struct cli *cli, const struct rpcrt_method *method,
                       const ProtobufCMessage *request, const char *text,
                       Petstore__V1__Money *ret_price)
{
    int exit_code = petctl_price_read(cli, "price", text, &ret_price->minor);
    bool is_refused;

    ret_price->currency = petctl_currency();
    if (exit_code == 0) {
        exit_code = petctl_call(cli, method, request);
        is_refused = cli->call != NULL &&
                     rpcrt_call_code(cli->call) == RPCRT_INVALID_ARGUMENT;
    } else {
        is_refused = petctl_is_amount(text) && cli_connect(cli, &(int){0});
    }
    if (is_refused) {
        petctl_currency_advise(cli);
    }
    return exit_code;
}
