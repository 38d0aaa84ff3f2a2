/*
 * Rules for card numbers, expiry dates, amounts and balances: IssueCard,
 * GetBalance, and the card checks of Authorize.
 */
#include "contract/payment/paying.h"

#include <stdio.h>
#include <string.h>

/* -- numbers --------------------------------------------------------------- */

CONTRACT(a_card_is_issued_with_its_balance)
{
    const Payment__V1__IssueCardReply *reply;
    struct test_card card;

    test_card_make("5105", 16, &card);
    expect_done(test_card_issue(paying_as(c, OPERATOR), paying_key(c, "issue"),
                                &card, 12345, "USD", &reply));
    harmless(expect_text(reply->card_last4, card.number + 12));
    harmless(expect_text(reply->card_scheme, "mastercard"));
    harmless(expect_eq(reply->balance->minor, 12345));
    harmless(expect_text(reply->balance->currency, "USD"));
    paying_expect_balance(c, &card, 12345, 0);
}

CONTRACT(a_number_is_issued_once)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct test_card spaced = card;

    expect_rejected(
        RPCRT_ALREADY_EXISTS, "CARD_EXISTS",
        paying_issue(c, OPERATOR, paying_key(c, "again"), &card, 1000, "EUR"));
    (void)snprintf(spaced.number, sizeof(spaced.number), "%.4s %.4s-%.4s %.4s",
                   card.number, card.number + 4, card.number + 8,
                   card.number + 12);
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "CARD_EXISTS",
        paying_issue(c, OPERATOR, paying_key(c, "spaced"), &spaced, 77, "USD"));
    expect_eq(paying_balance(c, &card).posted, 1000);
}

CONTRACT(blanks_and_hyphens_are_passed_over)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct test_card spaced = card;

    (void)snprintf(spaced.number, sizeof(spaced.number),
                   "%.4s %.4s--%.4s- %.4s", card.number, card.number + 4,
                   card.number + 8, card.number + 12);
    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &spaced, 100, "EUR"));
    expect_text(c->payment.card_last4, card.number + 12);
    expect_eq(paying_balance(c, &spaced).held, 100);
}

CONTRACT(schemes_are_told_by_number_and_length)
{
    static const struct {
        const char *begin;
        size_t length;
        const char *scheme;
    } rows[] = {{"4", 16, "visa"},          {"4", 13, "visa"},
                {"4", 19, "visa"},          {"51", 16, "mastercard"},
                {"55", 16, "mastercard"},   {"2221", 16, "mastercard"},
                {"2720", 16, "mastercard"}, {"34", 15, "amex"},
                {"37", 15, "amex"},         {"6011", 16, "discover"},
                {"36", 14, "diners"},       {"3528", 16, "jcb"},
                {"3589", 16, "jcb"},        {"6240", 16, "unionpay"},
                {"5018", 16, "maestro"}};
    size_t i;

    for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct test_card card;

        test_card_make(rows[i].begin, rows[i].length, &card);
        expect_done(paying_issue(c, OPERATOR, paying_key(c, "%s", card.number),
                                 &card, 5, "EUR"));
        expect_done(paying_authorize(c, RED, paying_key(c, "%s", card.number),
                                     &card, 5, "EUR"));
        expect_text(c->payment.card_scheme, rows[i].scheme);
    }
}

/* Strings that are not valid card numbers. */
static const char *const wrong_numbers[] = {
    "",
    "4",
    "    ",
    "----------------",
    "4111111111111112",                 /* wrong check digit */
    "4111111111111",                    /* 13 digits, wrong check digit */
    "41111111111111111111",             /* too long: 20 digits */
    "00000000000",                      /* too short: 11 digits */
    "4111 1111 1111 111O",              /* a letter */
    "4111.1111.1111.1111",              /* dots */
    "+4111111111111111",                /* a sign */
    "4111111111111111\n",               /* a newline */
    "411111111111111 %s%n",             /* printf conversions */
    "\xd9\xa4\xd9\xa1\xd9\xa1\xd9\xa1", /* digits of another script */
    "378282246310005 1",                /* amex with a digit too many */
    "0000000000000000",                 /* unknown card scheme */
    "9999999999999995",                 /* unknown card scheme */
};

CONTRACT(wrong_numbers_are_refused_wherever_they_stand)
{
    const Payment__V1__GetBalanceReply *reply;
    size_t i;

    for (i = 0; i < sizeof(wrong_numbers) / sizeof(wrong_numbers[0]); i++) {
        struct test_card card = {.month = 12, .year = 2098};

        (void)snprintf(card.number, sizeof(card.number), "%s",
                       wrong_numbers[i]);
        expect_rejected(RPCRT_INVALID_ARGUMENT, "CARD_NUMBER_INVALID",
                        paying_issue(c, OPERATOR, paying_key(c, "%zu", i),
                                     &card, 5, "EUR"));
        expect_rejected(
            RPCRT_INVALID_ARGUMENT, "CARD_NUMBER_INVALID",
            paying_authorize(c, RED, paying_key(c, "%zu", i), &card, 5, "EUR"));
        expect_rejected(
            RPCRT_INVALID_ARGUMENT, "CARD_NUMBER_INVALID",
            paying_get_balance(c, OPERATOR, card.number, NULL, &reply));
    }
}

static void
expect_hidden(const struct rpcrt_call *call, const char *digits)
{
    expect_that(strstr(rpcrt_call_message(call), digits) == NULL,
                "a message without the number of the card", "%s",
                rpcrt_call_message(call));
}

CONTRACT(a_refusal_does_not_tell_the_number)
{
    static const char number[] = "4111111111111112";
    struct test_card card = {.month = 12, .year = 2098};

    (void)snprintf(card.number, sizeof(card.number), "%s", number);
    expect_rejected(
        RPCRT_INVALID_ARGUMENT, "CARD_NUMBER_INVALID",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
    expect_hidden(paying_as(c, RED), "11111111");
    card = paying_card(c, 10, "EUR");
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "CARD_EXISTS",
        paying_issue(c, OPERATOR, paying_key(c, "b"), &card, 10, "EUR"));
    card.number[12] = '\0';
    expect_hidden(paying_as(c, OPERATOR), card.number);
}

/* -- expiry ---------------------------------------------------------------- */

CONTRACT(months_are_1_to_12_and_years_2000_to_2099)
{
    static const uint32_t rows[][2] = {
        {0, 2098},  {13, 2098}, {UINT32_MAX, 2098}, {12, 1999},
        {12, 2100}, {12, 0},    {12, 98},           {12, UINT32_MAX}};
    size_t i;

    for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct test_card card;

        test_card_make("4", 16, &card);
        card.month = rows[i][0];
        card.year = rows[i][1];
        expect_rejected(RPCRT_INVALID_ARGUMENT, "CARD_EXPIRY_INVALID",
                        paying_issue(c, OPERATOR, paying_key(c, "%zu", i),
                                     &card, 5, "EUR"));
        expect_rejected(
            RPCRT_INVALID_ARGUMENT, "CARD_EXPIRY_INVALID",
            paying_authorize(c, RED, paying_key(c, "%zu", i), &card, 5, "EUR"));
    }
}

CONTRACT(another_month_than_the_cards_is_wrong)
{
    struct test_card card = paying_card(c, 100, "EUR");

    card.month = 11;
    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "CARD_EXPIRY_WRONG",
        paying_authorize(c, RED, paying_key(c, "month"), &card, 5, "EUR"));
    card.month = 12;
    card.year--;
    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "CARD_EXPIRY_WRONG",
        paying_authorize(c, RED, paying_key(c, "year"), &card, 5, "EUR"));
    expect_eq(paying_balance(c, &card).held, 0);
}

CONTRACT(a_card_that_was_never_issued_is_unknown)
{
    const Payment__V1__GetBalanceReply *reply;
    struct test_card card;

    test_card_make("4", 16, &card);
    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "CARD_UNKNOWN",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
    harmless(expect_rejected(
        RPCRT_NOT_FOUND, "CARD_UNKNOWN",
        paying_get_balance(c, OPERATOR, card.number, NULL, &reply)));
}

/* -- amounts --------------------------------------------------------------- */

CONTRACT(amounts_are_1_to_10_to_the_15)
{
    static const int64_t wrong[] = {-1, -AMOUNT_MAX, INT64_MIN,
                                    0,  INT64_MAX,   AMOUNT_MAX + 1};
    struct test_card rich = paying_card(c, AMOUNT_MAX, "EUR");
    size_t i;

    expect_eq(paying_balance(c, &rich).posted, AMOUNT_MAX);
    for (i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct test_card card;

        /* Only a negative amount makes money. */
        rule_set_harmless(wrong[i] >= 0);
        test_card_make("4", 16, &card);
        expect_rejected(RPCRT_INVALID_ARGUMENT, "AMOUNT_INVALID",
                        paying_issue(c, OPERATOR, paying_key(c, "%zu", i),
                                     &card, wrong[i], "EUR"));
        expect_rejected(RPCRT_INVALID_ARGUMENT, "AMOUNT_INVALID",
                        paying_authorize(c, RED, paying_key(c, "%zu", i), &rich,
                                         wrong[i], "EUR"));
    }
    expect_done(paying_authorize(c, RED, paying_key(c, "all"), &rich,
                                 AMOUNT_MAX, "EUR"));
    expect_eq(paying_balance(c, &rich).available, 0);
}

CONTRACT(an_amount_is_never_left_out)
{
    Payment__V1__AuthorizeRequest authorize =
        PAYMENT__V1__AUTHORIZE_REQUEST__INIT;
    Payment__V1__IssueCardRequest issue = PAYMENT__V1__ISSUE_CARD_REQUEST__INIT;
    const Payment__V1__AuthorizeReply *authorized;
    const Payment__V1__IssueCardReply *issued;
    struct test_card card = paying_card(c, 1000, "EUR");
    Payment__V1__Card part = test_card_message(&card);

    authorize.idempotency_key = issue.idempotency_key = paying_key(c, "a");
    authorize.card = issue.card = &part;
    expect_call(RPCRT_INVALID_ARGUMENT,
                payment_authorize(paying_as(c, RED), &authorize, &authorized));
    expect_call(RPCRT_INVALID_ARGUMENT,
                payment_issue_card(paying_as(c, OPERATOR), &issue, &issued));
}

CONTRACT(currencies_are_codes_of_iso_4217)
{
    static const char *const wrong[] = {
        "",    "E",   "EU",  "EURO", "eur",   "Eur",         "E R",
        "QQQ", "ZZZ", "123", "%s%",  "EUR\n", "\xe2\x82\xac"};
    struct test_card card = paying_card(c, 1000, "EUR");
    size_t i;

    for (i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct test_card fresh;

        test_card_make("4", 16, &fresh);
        expect_rejected(RPCRT_INVALID_ARGUMENT, "CURRENCY_INVALID",
                        paying_issue(c, OPERATOR, paying_key(c, "%zu", i),
                                     &fresh, 5, wrong[i]));
        expect_rejected(RPCRT_INVALID_ARGUMENT, "CURRENCY_INVALID",
                        paying_authorize(c, RED, paying_key(c, "%zu", i), &card,
                                         5, wrong[i]));
    }
    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "CURRENCY_WRONG",
        paying_authorize(c, RED, paying_key(c, "other"), &card, 5, "USD"));
}

CONTRACT(more_than_is_there_is_not_authorized)
{
    struct test_card card = paying_card(c, 1000, "EUR");

    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 1001, "EUR"));
    expect_done(
        paying_authorize(c, RED, paying_key(c, "b"), &card, 600, "EUR"));
    expect_rejected(
        RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
        paying_authorize(c, BLUE, paying_key(c, "a"), &card, 401, "EUR"));
    expect_done(
        paying_authorize(c, BLUE, paying_key(c, "b"), &card, 400, "EUR"));
    expect_eq(paying_balance(c, &card).posted, 1000);
    expect_eq(paying_balance(c, &card).held, 1000);
    expect_eq(paying_balance(c, &card).available, 0);
}

/* -- balances -------------------------------------------------------------- */

CONTRACT(a_merchants_balance_is_what_it_took_in_each_currency)
{
    static const char *const currencies[] = {"EUR", "JPY"};
    int64_t before[2];
    int i;

    for (i = 0; i < 2; i++) {
        struct test_card card = paying_card(c, 500, currencies[i]);

        before[i] = paying_earned(c, RED, currencies[i]);
        expect_done(paying_authorize(c, RED, paying_key(c, "%d", i), &card, 500,
                                     currencies[i]));
        expect_eq(paying_earned(c, RED, currencies[i]), before[i]);
        expect_done(paying_capture(c, RED, paying_key(c, "%d.capture", i),
                                   c->payment.id, 300 + i));
    }
    expect_eq(paying_earned(c, RED, "EUR"), before[0] + 300);
    expect_eq(paying_earned(c, RED, "JPY"), before[1] + 301);
}

CONTRACT(a_balance_is_told_to_its_owner_and_to_operators)
{
    struct paying_payment payment = paying_authorized(c, paying_key(c, "a"));
    const Payment__V1__GetBalanceReply *reply;
    struct test_card card = paying_card(c, 10, "EUR");

    expect_done(paying_capture(c, RED, paying_key(c, "b"), payment.id, 0));
    expect_done(paying_get_balance(c, RED, NULL, payment.merchant, &reply));
    expect_gt(reply->n_balances, 0);
    expect_done(
        paying_get_balance(c, OPERATOR, NULL, payment.merchant, &reply));
    expect_gt(reply->n_balances, 0);
    expect_call(RPCRT_PERMISSION_DENIED,
                paying_get_balance(c, BLUE, NULL, payment.merchant, &reply));
    expect_call(RPCRT_PERMISSION_DENIED,
                paying_get_balance(c, RED, card.number, NULL, &reply));
}
