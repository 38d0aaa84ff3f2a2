/*
 * Daemons that are killed or stand still in the middle of purchases: when all
 * run again, every order is finished or undone by itself, and the books add up.
 *
 * PURCHASE_FAULTS   how many rounds (30); make soak: 200
 * PURCHASE_ACTORS   the same in a shop of actors (8)
 * PURCHASE_LEADERS  the same on a cluster, whose leader is killed in each (8)
 * PURCHASE_SEED     of what is left to chance (TEST_SEED); printed when a test fails
 */
#include "common/ids.h"
#include "tests/petstore/purchase/customers.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define CUSTOMERS 6u
#define PETS_A_ROUND 6u
#define FAULTS_DEFAULT 30u
#define LEADERS_DEFAULT 8u
#define ACTORS_DEFAULT 8u

static unsigned
setting(const char *variable, unsigned otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : (unsigned)strtoul(text, NULL, 10);
}

static void
wait_ms(unsigned ms)
{
    const struct timespec time = {ms / 1000, (long)(ms % 1000) * 1000000};

    (void)nanosleep(&time, NULL);
}

static void
start_dead(struct world *world)
{
    for (unsigned part = world->first; part < WORLD_PARTS; part++) {
        if (!world->alive[part]) {
            world_start(world, part);
        }
    }
}

/* One fault, or two at once: killed, or standing still. The leader of a cluster
 * is killed besides. */
static void
strike(struct world *world, struct visitor *chance)
{
    unsigned n_parts = 1 + (visitor_random(chance, 4) == 0);
    bool stopped[WORLD_PARTS] = {false};

    if (world->first == 0) {
        world_end(world, world_leader(world), SIGKILL);
    }
    for (unsigned i = 0; i < n_parts; i++) {
        unsigned part =
            world->first + visitor_random(chance, WORLD_PARTS - world->first);

        if (!world->alive[part]) {
            continue;
        }
        if (!stopped[part] && visitor_random(chance, 2) == 0) {
            world_end(world, part, SIGKILL);
        } else {
            cr_assert_eq(kill(world->parts[part].pid, SIGSTOP), 0);
            stopped[part] = true;
        }
    }
    wait_ms(visitor_random(chance, 1200));
    for (unsigned part = 0; part < WORLD_PARTS; part++) {
        if (stopped[part] && world->alive[part]) {
            cr_assert_eq(kill(world->parts[part].pid, SIGCONT), 0);
        }
    }
    start_dead(world);
}

static void
buy_under_faults(const char *engine, const char *model, unsigned n_faults)
{
    const struct world_options options = {.engine = engine,
                                          .model = model,
                                          .rescue_after_ms = 400,
                                          .pay_within_ms = 300};
    static struct told_list told;
    struct test_card rich;
    struct test_card poor;
    struct customers_options buying = {.n_customers = CUSTOMERS,
                                       .n_purchases = 100,
                                       .rich = &rich,
                                       .poor = &poor};
    unsigned seed = setting("PURCHASE_SEED", setting("TEST_SEED", 1));
    struct books books = {.n_pets = 0};

    (void)fprintf(stderr, "purchases: %u faults, PURCHASE_SEED=%u\n", n_faults,
                  seed);
    test_card_make("4929", 16, &rich);
    test_card_make("4929", 16, &poor);
    WORLD(world, &options);
    world_issue(&world, &rich, INT64_C(1000000000));
    world_issue(&world, &poor, 1);
    VISITOR(staff, &world, seed);
    visitor_enter(&staff, "boss", WORLD_STAFF_PASSWORD, false);
    /* A busy machine sells less in a round: more rounds prove as much. */
    for (unsigned round = 0; round < n_faults || (books.n_paid <= n_faults &&
                                                  round < 10 * n_faults);
         round++) {
        struct customers *customers;

        for (unsigned i = 0; i < PETS_A_ROUND; i++) {
            visitor_add_pet(&staff, buying.n_pets++, 100 + (int64_t)i);
        }
        customers = customers_start(&world, &buying);
        wait_ms(visitor_random(&staff, 150));
        strike(&world, &staff);
        customers_end(customers, true);
        customers_take(customers, &told);
        books_check(&world, told.items, told.n_items, &books);
    }
    (void)fprintf(stderr,
                  "purchases: %zu tried, %u orders, %u paid, %u refunded, %u "
                  "of %u pets sold\n",
                  told.n_items, books.n_orders, books.n_paid, books.n_refunded,
                  books.n_sold, books.n_pets);
    cr_assert_gt(books.n_paid, n_faults, "too little was bought to prove much");
}

Test(purchases, add_up_whatever_is_killed_or_paused, .timeout = 3000)
{
    buy_under_faults("lmdb", "calls",
                     setting("PURCHASE_FAULTS", FAULTS_DEFAULT));
}

Test(purchases, add_up_in_a_shop_of_actors, .timeout = 3000)
{
    buy_under_faults("lmdb", "actors",
                     setting("PURCHASE_ACTORS", ACTORS_DEFAULT));
}

Test(purchases, add_up_with_the_leader_killed_every_few_seconds,
     .timeout = 3000)
{
    buy_under_faults("raft", "calls",
                     setting("PURCHASE_LEADERS", LEADERS_DEFAULT));
}
