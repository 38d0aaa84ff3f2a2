/*
 * Tell a day as a sequence diagram in plain text. A message is drawn when it arrives, because that
 * is the order in which the actors saw things.
 */
#include "tests/support/actorsim/inner.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LANE 7u
#define TEXT_MAX 200u
/* Without a trace, show the beginning and the end of a long story. */
#define HEAD_ROWS 60u
#define TAIL_ROWS 60u

struct shop_row {
    int64_t ms;
    unsigned from;
    unsigned to;
    char mark;
    char text[TEXT_MAX];
};

/* The lanes of a diagram. */
struct layout {
    uint32_t actors;
    unsigned column[SHOP_ACTORS];
    unsigned width;
    int digits; /* of the time column */
};

void
shop_story_add(struct shop_world *world, unsigned from, unsigned to, char mark,
               const char *format, ...)
{
    struct shop_row *row;
    va_list args;

    if (world->n_rows == world->rows_capacity) {
        world->rows_capacity = 2 * world->rows_capacity + 64;
        world->rows = sim_need(
            realloc(world->rows, world->rows_capacity * sizeof(*world->rows)));
    }
    row = &world->rows[world->n_rows++];
    *row = (struct shop_row){world->now_ms, from, to, mark, ""};
    va_start(args, format);
    if (vsnprintf(row->text, TEXT_MAX, format, args) >= (int)TEXT_MAX) {
        memcpy(row->text + TEXT_MAX - sizeof("..."), "...", sizeof("..."));
    }
    va_end(args);
}

void
shop_story_free(struct shop_world *world)
{
    free(world->rows);
}

static bool
has(const struct layout *layout, unsigned actor)
{
    return (layout->actors & SHOP_BIT(actor)) != 0;
}

/* Give a lane to the customer and to each suspect, or to every actor for a trace. */
static struct layout
layout_make(const struct shop_world *world)
{
    struct layout layout = {.digits = world->jump_ms == 0 ? 6 : 9};
    unsigned i;

    for (i = 0; i < SHOP_ACTORS; i++) {
        if (world->actors[i].name[0] != '\0' &&
            (i == SHOP_CUSTOMER || world->trace ||
             (world->suspects & SHOP_BIT(i)) != 0)) {
            layout.actors |= SHOP_BIT(i);
            layout.column[i] = layout.width;
            layout.width += LANE + (i == SHOP_CUSTOMER ? 2 : 1);
        }
    }
    return layout;
}

/* Say who wants what, and what they start with. */
static void
cast_print(FILE *out, const struct shop_world *world,
           const struct layout *layout)
{
    unsigned i;

    for (i = SHOP_FIRST_ORDER; i < SHOP_FIRST_PET; i++) {
        const struct shop_order *order = &world->actors[i].order;
        const struct shop_actor *pet = &world->actors[order->pet];
        const struct shop_actor *account = &world->actors[order->account];

        if (has(layout, i)) {
            fprintf(out,
                    "  %s wants %s for %u, from %s, which begins with %u%s\n",
                    world->actors[i].name, pet->name, pet->amount,
                    account->name, account->amount,
                    order->cancels ? "; its customer cancels" : "");
        }
    }
}

/* Print the names in two rows, kind above name, to keep the lanes narrow. */
static void
heads_print(FILE *out, const struct shop_world *world,
            const struct layout *layout)
{
    unsigned row;
    unsigned i;

    for (row = 0; row < 2; row++) {
        int width = fprintf(out, "\n%*s  %s", layout->digits,
                            row == 0 ? "" : "ms", row == 0 ? "" : "customer");

        for (i = SHOP_FIRST_ORDER; i < SHOP_ACTORS; i++) {
            const struct shop_actor *actor = &world->actors[i];

            if (has(layout, i)) {
                width += fprintf(
                    out, "%*s%s",
                    (int)layout->column[i] + layout->digits + 3 - width, "",
                    row == 0 ? actor->kind : strchr(actor->name, '-') + 1);
            }
        }
    }
    fputc('\n', out);
}

static void
row_print(FILE *out, const struct layout *layout, const struct shop_row *row)
{
    char lanes[SHOP_ACTORS * (LANE + 2)];
    unsigned from = layout->column[row->from];
    unsigned to = layout->column[row->to];
    unsigned i;

    memset(lanes, ' ', sizeof(lanes));
    for (i = 0; i < SHOP_ACTORS; i++) {
        if (has(layout, i)) {
            lanes[layout->column[i]] = '|';
        }
    }
    if (from == to) {
        lanes[to] = row->mark;
    } else if (from < to) {
        memset(lanes + from + 1, '-', to - from - 1);
        lanes[to - 1] = row->mark;
    } else {
        memset(lanes + to + 1, '-', from - to - 1);
        lanes[to + 1] = row->mark == '>' ? '<' : 'x';
    }
    fprintf(out, "%*lld  %.*s%s\n", layout->digits, (long long)row->ms,
            (int)(layout->width - LANE + 1), lanes, row->text);
}

/* Return whether row `n` only repeats a retry: it has occurred twice since the last change of state
 * or crash. */
static bool
is_routine(const struct shop_row *const *rows, size_t n)
{
    unsigned repeats = 0;
    size_t i = n;

    while (i-- > 0 && repeats < 2 && strchr("*X^=", rows[i]->mark) == NULL) {
        repeats += rows[i]->from == rows[n]->from &&
                   rows[i]->to == rows[n]->to &&
                   strcmp(rows[i]->text, rows[n]->text) == 0;
    }
    return repeats == 2;
}

static void
gap_print(FILE *out, const struct layout *layout, size_t *n_skipped)
{
    if (*n_skipped > 0) {
        fprintf(out, "%*s  (%zu more row%s)\n", layout->digits, "...",
                *n_skipped, *n_skipped == 1 ? "" : "s");
    }
    *n_skipped = 0;
}

static void
rows_print(FILE *out, const struct shop_world *world,
           const struct layout *layout)
{
    const struct shop_row **rows =
        sim_alloc((world->n_rows + 1) * sizeof(const struct shop_row *));
    size_t n_skipped = 0;
    size_t n_news = 0; /* rows that aren't routine */
    size_t n_passed = 0;
    size_t n = 0;
    size_t i;

    for (i = 0; i < world->n_rows; i++) {
        if (has(layout, world->rows[i].from) &&
            has(layout, world->rows[i].to)) {
            rows[n++] = &world->rows[i];
        }
    }
    for (i = 0; i < n; i++) {
        n_news += !is_routine(rows, i);
    }
    for (i = 0; i < n; i++) {
        bool is_news = !is_routine(rows, i);

        if (world->trace || (is_news && (n_passed < HEAD_ROWS ||
                                         n_passed + TAIL_ROWS >= n_news))) {
            gap_print(out, layout, &n_skipped);
            row_print(out, layout, rows[i]);
        } else {
            n_skipped++;
        }
        n_passed += is_news;
    }
    gap_print(out, layout, &n_skipped);
    free(rows);
}

char *
shop_story_tell(const struct shop_world *world)
{
    struct layout layout = layout_make(world);
    char *story = NULL;
    size_t size = 0;
    FILE *out = sim_need(open_memstream(&story, &size));

    if (layout.actors != SHOP_BIT(SHOP_CUSTOMER)) {
        cast_print(out, world, &layout);
        heads_print(out, world, &layout);
        rows_print(out, world, &layout);
        fputc('\n', out);
    }
    if (fclose(out) != 0) {
        abort();
    }
    return story;
}
