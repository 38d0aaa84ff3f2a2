/*
 * Names the cards that unbalance the books. With --model actors, each card's
 * account c/ID has an external account x/c/ID, and the two must add up to zero.
 */
#include "payctl/payctl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OUTSIDE "x/"
#define CARD "c/"

/* A card's account, or its external account. */
struct side {
    char id[sizeof(CARD) - 1 + CLI_ID_SIZE]; /* c/ID for both */
    char last4[5];
    char currency[4];
    bool is_outside;
    int64_t posted;
};

struct sides {
    const struct cli *cli;
    struct side *items;
    size_t n;
    size_t capacity;
};

static int
side_add(void *arg, const void *item)
{
    const Payment__V1__Account *account = item;
    bool is_outside = strncmp(account->id, OUTSIDE, strlen(OUTSIDE)) == 0;
    const char *id = account->id + (is_outside ? strlen(OUTSIDE) : 0);
    struct sides *sides = arg;
    struct side side = {.is_outside = is_outside};

    if (account->posted == NULL || strncmp(id, CARD, strlen(CARD)) != 0 ||
        strlen(id) >= sizeof(side.id)) {
        return 0;
    }
    if (sides->n == sides->capacity) {
        size_t capacity = sides->capacity * 2 + 8;
        struct side *items =
            reallocarray(sides->items, capacity, sizeof(*items));

        if (items == NULL) {
            return cli_fail(sides->cli, "can't check the cards: no memory");
        }
        sides->items = items;
        sides->capacity = capacity;
    }
    memcpy(side.id, id, strlen(id) + 1);
    (void)snprintf(side.last4, sizeof(side.last4), "%s", account->owner);
    (void)snprintf(side.currency, sizeof(side.currency), "%s",
                   account->posted->currency);
    side.posted = account->posted->minor;
    sides->items[sides->n++] = side;
    return 0;
}

/* Sort each card's account right before its external account. */
static int
side_compare(const void *left, const void *right)
{
    const struct side *a = left;
    const struct side *b = right;
    int order = strcmp(a->id, b->id);

    return order != 0 ? order : (int)a->is_outside - (int)b->is_outside;
}

/* Print a card's excess. Returns false if it has none, or if `outside` belongs
 * to another card. */
static bool
excess_print(const struct cli *cli, const struct side *card,
             const struct side *outside)
{
    char amount[MONEY_AMOUNT_SIZE];
    char line[CLI_FAILURE_SIZE];
    int64_t excess;

    if (strcmp(card->id, outside->id) != 0 ||
        __builtin_add_overflow(card->posted, outside->posted, &excess) ||
        excess <= 0) {
        return false;
    }
    (void)snprintf(
        line, sizeof(line), "the card ending in %s (%s) has an excess of %s",
        card->last4, card->id, money_amount(excess, card->currency, amount));
    output_plain(line);
    (void)cli_fail(cli, "%s", line);
    return true;
}

int
payctl_excess_report(struct cli *cli, const char *advice)
{
    struct sides sides = {.cli = cli};
    int exit_code = payctl_accounts_visit(cli, side_add, &sides);
    bool found = false;
    size_t i;

    if (exit_code == 0 && sides.n > 0) {
        qsort(sides.items, sides.n, sizeof(*sides.items), side_compare);
        for (i = 1; i < sides.n; i++) {
            found |= excess_print(cli, &sides.items[i - 1], &sides.items[i]);
        }
    }
    free(sides.items);
    return found ? cli_fail(cli, "%s", advice) : exit_code;
}
