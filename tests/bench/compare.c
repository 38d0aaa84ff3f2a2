/*
 * `make compare`: the pet shop by calls beside the one by actors, each with a payment
 * service and a store of its own. Both do the same, in turns; then both lose their
 * payment service for thirty seconds, at the same time. Ends with 0 if what the services'
 * README says of them holds.
 */
#include "bench/figures.h"
#include "bench/results.h"
#include "bench/shop_stack.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ROUNDS 2u
#define SECONDS "1.5"
#define CROWD 64u
#define AWAY_S 30
#define AWAY_CUSTOMERS "20"
#define OUTPUT_SIZE 1024u

struct shop {
    const char *words;
    struct shop_stack_options options;
    const char *lines; /* of code that only this model needs */
    struct shop_stack stack;
    struct process client;
    char away[OUTPUT_SIZE]; /* what shop_away.h says */
    char books[OUTPUT_SIZE];
};

static const char *client_path; /* see shop.c */

#if defined(__GNUC__)
__attribute__((format(printf, 1, 2)))
#endif
static void
progress(const char *format, ...)
{
    va_list args;

    fputs("compare: ", stderr);
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputs("\n", stderr);
}

/* -- what is done with a shop ---------------------------------------------- */

static void
client_start(struct shop *shop, const char *command, const char *number,
             const char *seconds)
{
    const char *argv[] = {client_path, command, shop->stack.folder,
                          number,      seconds, NULL};

    shop->client = process_start(client_path, argv);
}

static void
client_end(struct shop *shop, char output[OUTPUT_SIZE])
{
    process_read_all(&shop->client, 120, output, OUTPUT_SIZE);
    process_end(&shop->client, 0);
}

static void
buy(struct shop *shop, unsigned n_customers)
{
    struct figures figures;
    char output[OUTPUT_SIZE], number[16];

    snprintf(number, sizeof(number), "%u", n_customers);
    client_start(shop, "buy", number, SECONDS);
    client_end(shop, output);
    figures = figures_parse(output, "shop");
    results_add("compare", "per_s", n_customers, shop->options.model,
                figures.calls_per_s);
    results_add("compare", "p50_us", n_customers, shop->options.model,
                figures.p50_us);
}

static void
measure(struct shop shops[2])
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        progress("purchases, round %u of %u", round + 1, ROUNDS);
        for (unsigned i = 0; i < 2; i++) {
            buy(&shops[i], 1);
        }
        for (unsigned i = 0; i < 2; i++) {
            buy(&shops[i], CROWD);
        }
    }
}

/* -- without the payment service ------------------------------------------- */

/* Wait for a line of the client's. */
static void
expect(struct shop *shop, const char *said)
{
    char line[64];

    process_read_line(&shop->client, line, sizeof(line));
    if (strcmp(line, said) != 0) {
        bench_fail("shop said '%s' in place of '%s'", line, said);
    }
}

static void
go_on(struct shop *shop)
{
    fputs("\n", shop->client.to);
    fflush(shop->client.to);
}

static void
lose_payment(struct shop shops[2])
{
    struct timespec back;

    for (unsigned i = 0; i < 2; i++) {
        client_start(&shops[i], "away", AWAY_CUSTOMERS, NULL);
        expect(&shops[i], "ready");
    }
    progress("the payment services are away for %d s", AWAY_S);
    clock_gettime(CLOCK_MONOTONIC, &back);
    back.tv_sec += AWAY_S;
    for (unsigned i = 0; i < 2; i++) {
        process_kill(&shops[i].stack.paymentd);
        go_on(&shops[i]);
    }
    for (unsigned i = 0; i < 2; i++) {
        expect(&shops[i], "left");
    }
    progress("all customers have left");
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &back, NULL) != 0) {
    }
    progress("the payment services are back");
    for (unsigned i = 0; i < 2; i++) {
        shop_stack_start_payment(&shops[i].stack, &shops[i].options);
        go_on(&shops[i]);
    }
    for (unsigned i = 0; i < 2; i++) {
        client_end(&shops[i], shops[i].away);
    }
}

/* -- the table ------------------------------------------------------------- */

static double
away(const struct shop *shop, const char *name)
{
    return figure_parse(shop->away, name, "shop");
}

static double
books(const struct shop *shop, const char *name)
{
    return figure_parse(shop->books, name, "shop");
}

static void
row(const char *what, const char *calls, const char *messages)
{
    printf("%-52s %12s %12s\n", what, calls, messages);
}

static void
row_measured(const struct shop shops[2], const char *what, const char *metric,
             unsigned n_customers, double unit)
{
    char texts[2][32];

    for (unsigned i = 0; i < 2; i++) {
        double value = 0;

        (void)results_get("compare", metric, n_customers,
                          shops[i].options.model, &value);
        snprintf(texts[i], sizeof(texts[i]), "%.0f", value / unit);
    }
    row(what, texts[0], texts[1]);
}

static void
row_away(const struct shop shops[2], const char *what, const char *name)
{
    char texts[2][32];

    for (unsigned i = 0; i < 2; i++) {
        snprintf(texts[i], sizeof(texts[i]), "%.0f", away(&shops[i], name));
    }
    row(what, texts[0], texts[1]);
}

static const char *
holder(const struct shop *shop)
{
    return away(shop, "finished") > 0 ? "the store" : "the customer";
}

static void
table_print(const struct shop shops[2])
{
    printf("\n");
    row("", shops[0].words, shops[1].words);
    row_measured(shops, "a Checkout alone, ms", "p50_us", 1, 1000);
    row_measured(shops, "purchases/s of 64 customers", "per_s", CROWD, 1);
    row("payment service away for 30 s, " AWAY_CUSTOMERS " customers pay:", "",
        "");
    row_away(shops, "  are told that it can't be done", "refused");
    row_away(shops, "  leave after 10 s without an answer", "unanswered");
    row_away(shops, "  have their pet when it is back", "finished");
    row_away(shops, "  have to buy again", "again");
    row("who holds the state of a retry", holder(&shops[0]), holder(&shops[1]));
    row("lines of code that only this model needs", shops[0].lines,
        shops[1].lines);
}

/* -- what must hold -------------------------------------------------------- */

static bool
claim(bool holds, const char *model, const char *what)
{
    printf("%-6s %s: %s\n", holds ? "ok" : "NOT ok", model, what);
    return holds;
}

static bool
balance(const struct shop *shop)
{
    return books(shop, "accounts") == 0 && books(shop, "held") == 0 &&
           books(shop, "reserved") == 0 &&
           books(shop, "payments") == books(shop, "sold") &&
           books(shop, "earned") == books(shop, "worth");
}

static bool
claims_hold(const struct shop shops[2])
{
    double all = strtod(AWAY_CUSTOMERS, NULL);
    bool good = true;

    printf("\n");
    for (unsigned i = 0; i < 2; i++) {
        good &= claim(balance(&shops[i]), shops[i].words,
                      "money, payments and pets add up");
        good &= claim(away(&shops[i], "sold") == all, shops[i].words,
                      "every customer has one pet in the end");
    }
    return good & claim(away(&shops[1], "finished") == all, shops[1].words,
                        "the store finishes all orders by itself");
}

int
main(int argc, char **argv)
{
    static char path[SHOP_PATH_SIZE];
    struct shop shops[2] = {
        {.words = "by calls", .options.model = "calls"},
        {.words = "by actors", .options.model = "actors"},
    };

    if (argc != 5) {
        fprintf(stderr, "Usage: %s PROGRAMS SERVERS LINES LINES\n", argv[0]);
        return 2;
    }
    snprintf(path, sizeof(path), "%s/shop", argv[1]);
    client_path = path;
    progress("two shops open");
    for (unsigned i = 0; i < 2; i++) {
        shops[i].lines = argv[3 + i];
        shops[i].options.name = i == 0 ? "compare.calls" : "compare.actors";
        shops[i].options.programs = argv[1];
        shops[i].options.servers = argv[2];
        shops[i].options.engine = "lmdb";
        shop_stack_start(&shops[i].stack, &shops[i].options);
    }
    measure(shops);
    lose_payment(shops);
    progress("the books");
    for (unsigned i = 0; i < 2; i++) {
        client_start(&shops[i], "books", NULL, NULL);
        client_end(&shops[i], shops[i].books);
        shop_stack_stop(&shops[i].stack);
        shop_stack_remove(&shops[i].stack);
    }
    table_print(shops);
    return claims_hold(shops) ? 0 : 1;
}
