/*
 * The days that a shop has to survive. A scripted day is a scene with one fault, which strikes at
 * each possible point in turn. Without faults a message takes 10 ms, so an order that reserves its
 * pet and then pays is reserving from 10 to 30 ms, and paying from 30 to 50 ms.
 */
#include "tests/support/actorsim/inner.h"

enum { REX, TOM, KIWI };
enum { ANN, BEN, CLEO };

/* Each scene has prices, balances, and purchases: {when, who, what, when to cancel}. */
static const struct shop_scene sale = {{300}, {1000}, 1, {{0, ANN, REX, 0}}};

static const struct shop_scene too_poor = {{300}, {299}, 1, {{0, ANN, REX, 0}}};

static const struct shop_scene too_late = {
    {300}, {1000, 1000}, 2, {{0, ANN, REX, 0}, {1000, BEN, REX, 0}}};

static const struct shop_scene last_cent = {
    {200, 200, 100},
    {400},
    3,
    {{0, ANN, REX, 0}, {1000, ANN, TOM, 0}, {2000, ANN, KIWI, 0}}};

static const struct shop_scene race = {
    {300}, {1000, 1000}, 2, {{0, ANN, REX, 0}, {5, BEN, REX, 0}}};

static const struct shop_scene poor_rival = {
    {300}, {100, 1000}, 2, {{0, ANN, REX, 0}, {5, BEN, REX, 0}}};

static const struct shop_scene one_purse = {
    {300, 300}, {500}, 2, {{0, ANN, REX, 0}, {5, ANN, TOM, 0}}};

static const struct shop_scene cancel_reserving = {
    {300}, {1000}, 1, {{0, ANN, REX, 5}}};

static const struct shop_scene cancel_paying = {
    {300}, {1000}, 1, {{0, ANN, REX, 25}}};

static const struct shop_scene cancel_paid = {
    {300}, {1000}, 1, {{0, ANN, REX, 45}}};

/* Ben gives up waiting for Rex, and Cleo asks while Ann is still paying. */
static const struct shop_scene cancel_waiting = {
    {300},
    {1000, 1000, 1000},
    3,
    {{0, ANN, REX, 0}, {5, BEN, REX, 5}, {15, CLEO, REX, 0}}};

/* Ann's second order is declined, and a moment later the first one's refund would pay for it. */
static const struct shop_scene refund = {
    {300, 300}, {500}, 2, {{0, ANN, REX, 35}, {5, ANN, TOM, 0}}};

/* The same for orders that need one more round trip before they pay. */
static const struct shop_scene later_refund = {
    {300, 300}, {500}, 2, {{0, ANN, REX, 55}, {5, ANN, TOM, 0}}};

/* Ann cancels while she pays, and Ben waits for her pet. */
static const struct shop_scene handover = {
    {300}, {1000, 1000}, 2, {{0, ANN, REX, 25}, {5, BEN, REX, 0}}};

/* Ben gives up waiting for Rex, and Ann turns out to be too poor. */
static const struct shop_scene no_buyer = {
    {300}, {100, 1000}, 2, {{0, ANN, REX, 0}, {5, BEN, REX, 5}}};

/* Add new days at the end: commands name a day by its place, as in bad-10.5. */
const struct shop_script shop_scripts[] = {
    {SHOP_DELIVER, SHOP_NO_FAULT, &sale, "a sale"},
    {SHOP_DELIVER, SHOP_NO_FAULT, &too_late, "the pet is gone"},
    {SHOP_DELIVER, SHOP_NO_FAULT, &too_poor, "a cent is missing"},
    {SHOP_DELIVER, SHOP_NO_FAULT, &last_cent, "Ann spends her last cent"},

    {SHOP_REORDER, SHOP_DELAY, &race, "two want one pet"},
    {SHOP_REORDER, SHOP_DELAY, &poor_rival, "the first in line can't pay"},
    {SHOP_REORDER, SHOP_DELAY, &one_purse, "two orders, money for one"},
    {SHOP_REORDER, SHOP_STALL, &sale, "a message takes seconds"},
    {SHOP_REORDER, SHOP_DELAY, &cancel_reserving, "Ann cancels at once"},
    {SHOP_REORDER, SHOP_DELAY, &cancel_paying, "Ann cancels while she pays"},
    {SHOP_REORDER, SHOP_DELAY, &cancel_paid, "Ann cancels at the last moment"},
    {SHOP_REORDER, SHOP_NO_FAULT, &cancel_waiting,
     "Ben cancels while he waits"},

    {SHOP_LOSE, SHOP_LOSS, &sale, "a sale loses a message"},
    {SHOP_LOSE, SHOP_LOSS, &too_poor, "a refusal loses a message"},
    {SHOP_LOSE, SHOP_LOSS, &cancel_paying, "a cancellation loses a message"},
    {SHOP_LOSE, SHOP_OUTAGE, &sale, "a link is down during a sale"},
    {SHOP_LOSE, SHOP_OUTAGE, &cancel_paying, "a link is down during a refund"},
    {SHOP_LOSE, SHOP_COPY, &sale, "a message of a sale comes twice"},
    {SHOP_LOSE, SHOP_COPY, &cancel_paying, "a message of a refund comes twice"},
    {SHOP_LOSE, SHOP_LATE_COPY, &last_cent, "a copy comes after other orders"},
    {SHOP_LOSE, SHOP_LATE_COPY, &refund, "a copy comes after a refund"},

    {SHOP_CRASH, SHOP_ACTOR_CRASH, &sale, "a crash during a sale"},
    {SHOP_CRASH, SHOP_ACTOR_CRASH, &too_poor, "a crash during a refusal"},
    {SHOP_CRASH, SHOP_ACTOR_CRASH, &race, "a crash while two want one pet"},
    {SHOP_CRASH, SHOP_ACTOR_CRASH, &cancel_paying, "a crash during a refund"},
    {SHOP_CRASH, SHOP_ACTOR_CRASH, &cancel_paid,
     "a crash, and a last-moment Cancel"},
    {SHOP_CRASH, SHOP_CRASH_LOSS, &sale, "a crash, and then a lost message"},

    {SHOP_LOSE, SHOP_LONG_OUTAGE, &race,
     "a minute's outage while two want one pet"},
    {SHOP_LOSE, SHOP_LONG_OUTAGE, &poor_rival,
     "a minute's outage, and the first in line can't pay"},
    {SHOP_LOSE, SHOP_LONG_OUTAGE, &handover,
     "a minute's outage, and the first in line cancels"},

    {SHOP_CRASH, SHOP_CRASH_MINUTES, &race,
     "down for minutes while two want one pet"},
    {SHOP_CRASH, SHOP_CRASH_DAYS, &race,
     "down for days while two want one pet"},
    {SHOP_CRASH, SHOP_CRASH_DAYS, &poor_rival,
     "down for days, and the first in line can't pay"},
    {SHOP_CRASH, SHOP_CRASH_DAYS, &handover,
     "down for days, and the first in line cancels"},
    {SHOP_CRASH, SHOP_CRASH_COPY, &race, "a crash, and a copy after a sale"},
    {SHOP_CRASH, SHOP_CRASH_COPY, &no_buyer,
     "a crash, and a copy when the pet is free again"},
    {SHOP_CRASH, SHOP_CRASH_COPY, &refund,
     "a crash, and a copy after a refund"},
    {SHOP_CRASH, SHOP_CRASH_COPY, &later_refund,
     "a crash, and a copy after a later Cancel"},
    {SHOP_CRASH, SHOP_CRASH_DAYS_COPY, &refund,
     "down for days, and a copy after a refund"},
};

const size_t shop_n_scripts = sizeof(shop_scripts) / sizeof(shop_scripts[0]);

struct shop_day
shop_day_scripted(const struct shop_script *script, unsigned point)
{
    return (struct shop_day){.step = script->step,
                             .scene = *script->scene,
                             .fault = script->fault,
                             .point = point};
}

static unsigned
pick(struct shop_day *day, unsigned limit)
{
    return (unsigned)sim_random_next(&day->random, limit);
}

/* Keep pets and money scarce, so that orders get in each other's way. */
struct shop_day
shop_day_random(enum shop_step step, uint64_t seed)
{
    struct shop_day day = {.step = step,
                           .fault = step == SHOP_DELIVER ? SHOP_NO_FAULT
                                                         : SHOP_RANDOM,
                           .random = sim_random_seed(seed)};
    unsigned n_pets = 1 + pick(&day, SHOP_PETS);
    unsigned n_accounts = 1 + pick(&day, SHOP_ACCOUNTS);
    unsigned gap_ms = pick(&day, 2) == 0 ? 40 : 400;
    unsigned at_ms = 0;
    unsigned i;

    for (i = 0; i < n_pets; i++) {
        day.scene.prices[i] = 100 + 50 * pick(&day, 7);
    }
    for (i = 0; i < n_accounts; i++) {
        day.scene.balances[i] = 100 + 50 * pick(&day, 13);
    }
    day.scene.n_purchases = 2 + pick(&day, SHOP_ORDERS - 1);
    for (i = 0; i < day.scene.n_purchases; i++) {
        struct shop_purchase *purchase = &day.scene.purchases[i];

        purchase->at_ms = at_ms;
        purchase->account = pick(&day, n_accounts);
        purchase->pet = pick(&day, n_pets);
        if (step > SHOP_DELIVER && pick(&day, 3) == 0) {
            purchase->cancel_ms = 1 + pick(&day, 200);
        }
        at_ms += step == SHOP_DELIVER ? 1000 : pick(&day, gap_ms);
    }
    return day;
}
