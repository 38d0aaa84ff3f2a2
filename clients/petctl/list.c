/*
 * petctl list: list pets. The shop does the filtering and sorting.
 */
#include "petctl/petctl.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LIMIT_DEFAULT 20u

static struct {
    const char *species;
    const char *min;
    const char *max;
    const char *text;
    const char *sort;
    uint64_t limit;
    bool unavailable;
    bool all;
} options;

static int
sort_read(const struct cli *cli, Petstore__V1__ListPetsRequest *request)
{
    static const struct {
        const char *name;
        Petstore__V1__ListPetsRequest__Sort sort;
    } sorts[] = {
        {"price", PETSTORE__V1__LIST_PETS_REQUEST__SORT__PRICE},
        {"-price", PETSTORE__V1__LIST_PETS_REQUEST__SORT__PRICE_DESCENDING},
        {"name", PETSTORE__V1__LIST_PETS_REQUEST__SORT__NAME},
        {"newest", PETSTORE__V1__LIST_PETS_REQUEST__SORT__NEWEST}};
    size_t i;

    for (i = 0; i < sizeof(sorts) / sizeof(sorts[0]); i++) {
        if (options.sort == NULL || strcmp(options.sort, sorts[i].name) == 0) {
            request->sort = sorts[i].sort;
            return 0;
        }
    }
    return cli_usage(cli, "--sort %s: expected price, -price, name or newest",
                     options.sort);
}

/* Parse --min and --max in the currency of petctl_currency(). Returns 0, or the
 * exit code. */
static int
bounds_read(const struct cli *cli, Petstore__V1__ListPetsRequest *request)
{
    int exit_code =
        options.min == NULL
            ? 0
            : petctl_price_read(cli, "min", options.min, &request->price_min);

    return exit_code != 0 || options.max == NULL
               ? exit_code
               : petctl_price_read(cli, "max", options.max,
                                   &request->price_max);
}

/* Fill `request` with the filters and the sort order from the flags. Returns 0,
 * or the exit code. */
static int
filter_read(const struct cli *cli, Petstore__V1__ListPetsRequest *request)
{
    int exit_code = sort_read(cli, request);

    if (exit_code == 0 && petctl_currency_given != NULL) {
        exit_code = bounds_read(cli, request);
    }
    if (options.species != NULL) {
        request->species = options.species;
    }
    if (options.text != NULL) {
        request->text = options.text;
    }
    request->with_unavailable = options.unavailable;
    return exit_code;
}

/* Parse --min and --max in the shop's currency. The request has none, so the shop
 * couldn't detect a wrong --currency. Returns 0, or the exit code. */
static int
bounds_check(struct cli *cli, Petstore__V1__ListPetsRequest *filter)
{
    const char *currency;

    if (options.min == NULL && options.max == NULL) {
        return 0;
    }
    currency = petctl_shop_currency(cli);
    if (rpcrt_call_code(cli->call) != RPCRT_OK) {
        return cli_call_failed(cli);
    }
    if (currency == NULL) { /* there is no pet to filter */
        return (options.min == NULL || petctl_is_amount(options.min)) &&
                       (options.max == NULL || petctl_is_amount(options.max))
                   ? 0
                   : bounds_read(cli, filter);
    }
    if (petctl_currency_given != NULL &&
        strcmp(currency, petctl_currency()) != 0) {
        return cli_usage(cli, "--currency %s: prices of this shop are in %s",
                         petctl_currency_given, currency);
    }
    petctl_currency_given = currency;
    return bounds_read(cli, filter);
}

static int
run(struct cli *cli)
{
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    bool more = false;
    int exit_code = filter_read(cli, &request);

    if (exit_code == 0 && options.all && options.limit != 0) {
        exit_code = cli_usage(cli, "--all and --limit exclude each other");
    }
    cli->token_file = NULL; /* listing needs no session */
    cli->sends_secrets = false;
    if (exit_code != 0 || !cli_connect(cli, &exit_code)) {
        return exit_code;
    }
    exit_code = bounds_check(cli, &request);
    /* With --max 0 the list is empty, because every price is above zero. The
     * call is skipped, since the shop reads 0 as no limit. */
    if (exit_code == 0 && (options.max == NULL || request.price_max > 0)) {
        exit_code = cli_list(cli, PETCTL_METHOD(LIST_PETS), &request.base,
                             options.all          ? 0
                             : options.limit != 0 ? options.limit
                                                  : LIMIT_DEFAULT,
                             PETCTL_PET_HEADINGS, petctl_pet_row, &more);
    } else if (exit_code == 0 && !cli->json) {
        output_table_begin(PETCTL_PET_HEADINGS);
        exit_code = cli_table_end(cli, 0);
    }
    if (more && isatty(STDOUT_FILENO) == 1 && !cli->json) {
        (void)printf("(there are more: --all, --limit N)\n");
    }
    return exit_code;
}

static const struct rpcrt__flag flags[] = {
    {"species", "NAME", "List only this species, such as cat.",
     RPCRT__FLAG_TEXT, .target = &options.species},
    {"min", "PRICE", "List only pets that cost at least PRICE.",
     RPCRT__FLAG_TEXT, .target = &options.min},
    {"max", "PRICE", "List only pets that cost at most PRICE.",
     RPCRT__FLAG_TEXT, .target = &options.max},
    {"text", "TEXT", "Search for these words in name, species and description.",
     RPCRT__FLAG_TEXT, .target = &options.text},
    {"unavailable", NULL, "Include reserved and sold pets.", RPCRT__FLAG_SWITCH,
     .target = &options.unavailable},
    {"sort", "price|-price|name|newest", "Sort in this order (price).",
     RPCRT__FLAG_TEXT, .target = &options.sort},
    {"limit", "N", "List at most N pets (20).", RPCRT__FLAG_NUMBER,
     .target = &options.limit},
    {"all", NULL, "List all matching pets, without a limit.",
     RPCRT__FLAG_SWITCH, .target = &options.all}};

const struct cli_command command_list =
    CLI_COMMAND("list", "", "list the pets for sale", CLI_FLAGS(flags),
                .reads = true, .run = run);
