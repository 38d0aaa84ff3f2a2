/*
 * Creates the customers, pets, cards and orders for the pet shop's rules. A
 * customer registers and logs in on first use.
 */
#include "contract/petstore/shopping.h"
#include "lib/cli.h"

#include <rpcrt/details.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PASSWORD "the password of everybody"

/* Record calls to the payment service's GetBalance for the report. */
#define payment_get_balance(...) RULE_RECORD(payment_get_balance, __VA_ARGS__)

/* -- connecting ------------------------------------------------------------ */

struct shopping *
shopping_begin(void)
{
    static struct shopping shopping;

    shopping = (struct shopping){.channel = rule_channel(NULL)};
    rule_random(shopping.prefix, 14);
    shopping.prefix[0] = 't';
    return &shopping;
}

void
shopping_restart(struct shopping *c)
{
    size_t who;

    rule_restart();
    c->channel = rule_channel(NULL);
    for (who = 0; who <= STAFF; who++) {
        if (c->calls[who] != NULL) {
            const char *name = rpcrt_call_tag(c->calls[who]);

            c->calls[who] = rule_call(c->channel, c->tokens[who]);
            rule_call_set_label(c->calls[who], name);
        }
    }
    c->calls[UNKNOWN_TOKEN] = c->calls[NOBODY] = NULL;
}

void
shopping_staff(const char **ret_name, const char **ret_password)
{
    const char *line = rule_secret(RULE_STAFF);
    const char *blank = strchr(line, ' ');

    if (blank == NULL) {
        rule_skip("--staff-file: expected a line NAME PASSWORD");
    }
    *ret_name = rule_text("%.*s", (int)(blank - line), line);
    *ret_password = blank + 1;
}

struct rpcrt_call *
shopping_as(struct shopping *c, enum shopping_who who)
{
    const char *password = PASSWORD;
    const char *name = NULL;

    if (c->calls[who] != NULL) {
        return c->calls[who];
    }
    if (who > STAFF) {
        c->calls[who] =
            rule_call(c->channel, who == NOBODY ? NULL : "stranger");
        return c->calls[who];
    }
    if (who == STAFF) {
        shopping_staff(&name, &password);
    } else {
        name = c->users[who] = shopping_name(c, who == ANN ? "ann" : "bob");
        expect_done(shopping_register(c, name, password));
    }
    expect_done(shopping_login(c, name, password, &c->tokens[who]));
    c->calls[who] = rule_call(c->channel, c->tokens[who]);
    rule_call_set_label(c->calls[who], rule_text("as %s", name));
    return c->calls[who];
}

void
shopping_need(enum rpcrt_code code)
{
    if (code == RPCRT_UNIMPLEMENTED) {
        rule_skip("the server does not have this method");
    }
}

const char *
shopping_entry(struct shopping *c, enum shopping_who who, const char *name)
{
    static struct rpcrt_error_info info;
    const char *value = NULL;

    if (rpcrt_call_error_info(shopping_as(c, who), &info)) {
        value = rpcrt_error_info_get(&info, name);
    }
    return value == NULL ? "" : value;
}

/* -- test data ------------------------------------------------------------- */

const char *
shopping_name(struct shopping *c, const char *format, ...)
{
    char name[64];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(name, sizeof(name), format, args);
    va_end(args);
    return rule_text("%s.%s", c->prefix, name);
}

const char *
shopping_pet(struct shopping *c, const char *name, int64_t price)
{
    const char *id = shopping_name(c, "%s", name);
    Petstore__V1__Pet pet;
    Petstore__V1__Money money;

    shopping_pet_init(c, id, &pet, &money);
    money.minor = price;
    pet.name = name;
    expect_done(shopping_add(c, STAFF, &pet));
    return id;
}

/* Return the operator's call to the payment service, creating it on first use.
 * Skips the rule without --payment-target. */
static struct rpcrt_call *
payment_call(struct shopping *c)
{
    const char *address = rule_server()->payment_address;

    if (c->payment == NULL) {
        if (address == NULL) {
            rule_skip("needs --payment-target ADDRESS, to issue cards");
        }
        c->payment = rule_call(rule_channel(address),
                               rule_secret_if_any(RULE_OPERATOR_TOKEN));
    }
    return c->payment;
}

static struct test_card
card_issue(struct shopping *c, const char *begin, int64_t minor,
           const char *currency)
{
    const Payment__V1__IssueCardReply *reply;
    struct test_card card;

    test_card_make(begin, 16, &card);
    expect_done(test_card_issue(payment_call(c),
                                shopping_name(c, "%s", card.number), &card,
                                minor, currency, &reply));
    return card;
}

struct test_card
shopping_card(struct shopping *c, int64_t minor, const char *currency)
{
    return card_issue(c, "4", minor, currency);
}

struct test_card
shopping_card_from(struct shopping *c, const char *begin, int64_t minor)
{
    return card_issue(c, begin, minor, "EUR");
}

static const Payment__V1__Balance *
balance_of(struct shopping *c, const struct test_card *card)
{
    Payment__V1__GetBalanceRequest request =
        PAYMENT__V1__GET_BALANCE_REQUEST__INIT;
    Payment__V1__Card part = PAYMENT__V1__CARD__INIT;
    const Payment__V1__GetBalanceReply *reply;

    part.number = card->number;
    request.of_case = PAYMENT__V1__GET_BALANCE_REQUEST__OF_CARD;
    request.card = &part;
    expect_call(RPCRT_OK,
                payment_get_balance(payment_call(c), &request, &reply));
    expect_eq(reply->n_balances, 1);
    return reply->balances[0];
}

int64_t
shopping_card_left(struct shopping *c, const struct test_card *card)
{
    return balance_of(c, card)->available->minor;
}

void
shopping_expect_card(struct shopping *c, const struct test_card *card,
                     int64_t left, const char *hint)
{
    const Payment__V1__Balance *balance = balance_of(c, card);

    expect_that(
        balance->posted->minor == left && balance->held->minor == 0,
        rule_text("%lld on the card, and nothing held", (long long)left),
        "%lld, of which %lld are held%s", (long long)balance->posted->minor,
        (long long)balance->held->minor,
        hint == NULL ? "" : rule_text(". %s", hint));
}

void
shopping_expect_free(struct shopping *c, const char *pet)
{
    Petstore__V1__PetStatus status = shopping_status(c, pet);
    int i;

    for (i = 0; i < 500 && status != PETSTORE__V1__PET_STATUS__AVAILABLE; i++) {
        expect_that(status != PETSTORE__V1__PET_STATUS__SOLD,
                    "a pet that is not SOLD, since nobody has paid for it",
                    "SOLD");
        cli_sleep_ms(20);
        status = shopping_status(c, pet);
    }
    harmless(expect_enum(petstore__v1__pet_status, status,
                         PETSTORE__V1__PET_STATUS__AVAILABLE));
}

const char *
shopping_bought(struct shopping *c, enum shopping_who who, const char *name,
                const struct test_card *card)
{
    const char *id = shopping_pet(c, name, 1000);

    expect_done(shopping_put(c, who, id));
    expect_done(shopping_checkout(c, who, id, card, NULL, 0));
    return id;
}

const char *
shopping_declined(struct shopping *c, enum shopping_who who, const char *name)
{
    const char *id = shopping_pet(c, name, 1000);
    struct test_card card = shopping_card(c, 999, "EUR");

    expect_done(shopping_put(c, who, id));
    expect_rejected(RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    shopping_checkout(c, who, id, &card, NULL, 0));
    expect_done(shopping_order(c, who, shopping_entry(c, who, "order_id")));
    return id;
}
