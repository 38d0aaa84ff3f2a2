/*
 * payctl books: list all accounts, and check that their sum in each currency is
 * zero.
 */
#include "payctl/payctl.h"

#include <stdio.h>
#include <string.h>

#define CURRENCIES_MAX 256u /* more than the number of currencies in use */

/* The totals of all accounts in one currency. */
struct sum {
    char currency[8];
    int64_t posted;
    int64_t held;
    uint64_t n_accounts;
};

/* The running total of one merchant's accounts in one currency, which the
 * server lists consecutively. On a terminal, they are printed as one row. */
struct merchant {
    char name[128]; /* the merchant; "" if no total is in progress */
    const char *currency;
    int64_t posted;
    int64_t held;
};

struct books {
    const struct cli *cli;
    struct merchant merchant;
    struct sum sums[CURRENCIES_MAX];
    size_t n_sums;
};

/* Return the totals for `currency`, creating them if necessary. Returns NULL if
 * there are too many currencies, or the code is too long. */
static struct sum *
sum_find(struct books *books, const char *currency)
{
    struct sum *sum;
    size_t i;

    for (i = 0; i < books->n_sums; i++) {
        if (strcmp(books->sums[i].currency, currency) == 0) {
            return &books->sums[i];
        }
    }
    if (i == CURRENCIES_MAX || strlen(currency) >= sizeof(sum->currency)) {
        return NULL;
    }
    sum = &books->sums[books->n_sums++];
    *sum = (struct sum){.n_accounts = 0};
    memcpy(sum->currency, currency, strlen(currency) + 1);
    return sum;
}

static void
print_account(const Payment__V1__Account *account)
{
    char amount[MONEY_AMOUNT_SIZE];

    output_table_text(payment__v1__account__kind__name(account->kind));
    output_table_text(account->owner);
    output_table_text(MONEY_SHOW(account->posted, amount));
    output_table_text(MONEY_SHOW(account->held, amount));
}

static void
merchant_print(struct merchant *merchant)
{
    char amount[MONEY_AMOUNT_SIZE];

    if (merchant->name[0] == '\0') {
        return;
    }
    output_table_text(
        payment__v1__account__kind__name(PAYMENT__V1__ACCOUNT__KIND__MERCHANT));
    output_table_text(merchant->name);
    output_table_text(
        money_amount(merchant->posted, merchant->currency, amount));
    output_table_text(money_amount(merchant->held, merchant->currency, amount));
    *merchant = (struct merchant){.name = ""};
}

/* Add `account` to the merchant's running total, first printing the previous
 * total if the merchant or the currency has changed. `currency` points into the
 * account's struct sum. Returns false if the account needs its own row. */
static bool
merchant_add(struct merchant *merchant, const Payment__V1__Account *account,
             const char *currency)
{
    bool is_part = account->kind == PAYMENT__V1__ACCOUNT__KIND__MERCHANT &&
                   account->held != NULL && account->owner[0] != '\0' &&
                   strlen(account->owner) < sizeof(merchant->name);
    int64_t posted;
    int64_t held;

    if (!is_part || strcmp(merchant->name, account->owner) != 0 ||
        merchant->currency != currency) {
        merchant_print(merchant);
    }
    if (!is_part ||
        __builtin_add_overflow(merchant->posted, account->posted->minor,
                               &posted) ||
        __builtin_add_overflow(merchant->held, account->held->minor, &held)) {
        return false;
    }
    *merchant =
        (struct merchant){.currency = currency, .posted = posted, .held = held};
    memcpy(merchant->name, account->owner, strlen(account->owner) + 1);
    return true;
}

static int
account_add(void *arg, const void *item)
{
    const Payment__V1__Account *account = item;
    struct books *books = arg;
    struct sum *sum = account->posted == NULL
                          ? NULL
                          : sum_find(books, account->posted->currency);

    if (sum == NULL ||
        __builtin_add_overflow(sum->posted, account->posted->minor,
                               &sum->posted) ||
        (account->held != NULL &&
         __builtin_add_overflow(sum->held, account->held->minor, &sum->held))) {
        return cli_fail(books->cli, "account %s can't be added up",
                        account->id);
    }
    sum->n_accounts++;
    if (books->cli->json) {
        output_json_message(&account->base);
    } else if (!output_table_is_on_terminal() ||
               !merchant_add(&books->merchant, account, sum->currency)) {
        print_account(account);
    }
    return 0;
}

/* Print the totals for each currency. Returns 0 if every posted total is zero,
 * and otherwise the exit code. */
static int
sums_print(const struct cli *cli, struct books *books)
{
    int exit_code = 0;
    size_t i;

    for (i = 0; i < books->n_sums; i++) {
        const struct sum *sum = &books->sums[i];
        char posted[MONEY_TEXT_SIZE];
        char held[MONEY_TEXT_SIZE];

        money_write(sum->posted, sum->currency, posted);
        money_write(sum->held, sum->currency, held);
        if (cli->json) {
            output_json_begin();
            output_json_text("sum", sum->currency);
            output_json_signed("posted", sum->posted);
            output_json_signed("held", sum->held);
            output_json_number("accounts", sum->n_accounts);
            output_json_end_line();
        } else {
            (void)printf("%s: %llu accounts, sum %s, held %s\n", sum->currency,
                         (unsigned long long)sum->n_accounts, posted, held);
        }
        if (sum->posted != 0) {
            exit_code = cli_fail(
                cli, "the books are wrong: all accounts together have %s %s",
                posted, sum->currency);
        }
    }
    return exit_code;
}

static int
run(struct cli *cli)
{
    struct books books = {.cli = cli};
    int exit_code;

    if (!cli->json) {
        output_table_begin("KIND OWNER >POSTED >HELD");
    }
    exit_code = payctl_accounts_visit(cli, account_add, &books);
    merchant_print(&books.merchant);
    exit_code = cli_table_end(cli, exit_code);
    if (exit_code != 0) {
        return exit_code;
    }
    exit_code = sums_print(cli, &books);
    if (exit_code != 0) {
        (void)payctl_excess_report(
            cli, "to remove the excess, see 'payctl repair --help'");
    }
    return exit_code;
}

static const char help[] =
    "For operators. Every transfer debits one account and credits another, so "
    "the\n"
    "sum in each currency is zero. If it is not, the exit code is 1, and "
    "cards\n"
    "with an excess are named on standard error.";

const struct cli_command command_books =
    CLI_COMMAND("books", "", "print all accounts and their sum", .help = help,
                .reads = true, .run = run);
