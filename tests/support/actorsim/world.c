/* Play a day: customers place orders, actors take turns, and the books are audited. */
#include "tests/support/actorsim/inner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLOSING_BALANCE 10000u
#define CLOSING_PAUSE_MS 1000

char *
shop_dump(const json_t *json)
{
    return sim_need(json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS |
                                         JSON_ENSURE_ASCII | JSON_ENCODE_ANY));
}

unsigned
shop_actor_find(const struct shop_world *world, const char *name)
{
    unsigned i;

    for (i = 0; i < SHOP_ACTORS && name != NULL && name[0] != '\0'; i++) {
        if (strcmp(world->actors[i].name, name) == 0) {
            return i;
        }
    }
    return SHOP_ACTORS;
}

/* -- events ---------------------------------------------------------------- */

static bool
is_stale(const struct shop_world *world, const struct sim_event *event)
{
    return event->number >= SHOP_EVENT_FIRST_TIMER &&
           event->number - SHOP_EVENT_FIRST_TIMER !=
               world->actors[event->member].timer;
}

static void
clock_jump(struct shop_world *world, unsigned actor)
{
    bool is_days = world->jump_ms >= SHOP_DAY_MS;

    world->now_ms += world->jump_ms;
    world->rest_by_ms += world->jump_ms;
    shop_story_add(world, SHOP_CUSTOMER, SHOP_CUSTOMER, '=',
                   "%u %s later, %s is still down",
                   world->jump_ms / (is_days ? SHOP_DAY_MS : SHOP_MINUTE_MS),
                   is_days ? "days" : "minutes", world->actors[actor].name);
}

static void
event_run(struct shop_world *world, const struct sim_event *event)
{
    unsigned actor = event->member;
    struct shop_letter *letter = event->what;

    /* Run the events that the clock has jumped over late, so each timer fires once. */
    if (world->now_ms < event->at_us / 1000) {
        world->now_ms = event->at_us / 1000;
    }
    switch (event->number) {
    case SHOP_EVENT_POST:
        letter->sent_ms = world->now_ms;
        shop_post(world, actor, letter);
        break;
    case SHOP_EVENT_ARRIVE:
        shop_deliver(world, actor, letter);
        break;
    case SHOP_EVENT_JUMP:
        clock_jump(world, actor);
        break;
    case SHOP_EVENT_RESTART:
        world->actors[actor].is_down = false;
        shop_story_add(world, actor, actor, '^', "restarts");
        shop_turn(world, actor, "restart", NULL);
        break;
    default:
        shop_story_add(world, actor, actor, 'o', "timer");
        shop_turn(world, actor, "time", NULL);
    }
}

/* Run until no message and no timer is left, or until patience ends. Then audit the books. */
static void
settle(struct shop_world *world)
{
    unsigned busy = SHOP_ACTORS;

    world->rest_by_ms = world->now_ms + SHOP_PATIENCE_S * 1000;
    while (world->fault == NULL && world->queue.n > 0 && busy == SHOP_ACTORS) {
        struct sim_event event = sim_queue_take(&world->queue);

        if (!is_stale(world, &event)) {
            if (event.at_us < world->rest_by_ms * 1000) {
                event_run(world, &event);
            } else {
                busy = event.member;
            }
        }
        sim_event_drop(&event);
    }
    shop_audit_books(world, busy);
}

/* -- a day ----------------------------------------------------------------- */

/* Create an actor, which takes over `state`. */
static void
actor_add(struct shop_world *world, unsigned actor, const char *kind,
          const char *name, json_t *state)
{
    struct shop_actor *self = &world->actors[actor];

    (void)snprintf(self->name, sizeof(self->name), "%s-%s", kind, name);
    self->kind = kind;
    self->state = sim_need(state);
}

static void
actor_free(struct shop_actor *self)
{
    json_decref(self->state);
    while (self->n_heard > 0) {
        shop_letter_free(self->heard[--self->n_heard]);
    }
}

static void
account_add(struct shop_world *world, unsigned number, unsigned balance)
{
    static const char *const names[] = {"ann", "ben", "cleo", "zoe"};

    actor_add(world, SHOP_FIRST_ACCOUNT + number, "account", names[number],
              json_pack("{si}", "balance", (int)balance));
    world->actors[SHOP_FIRST_ACCOUNT + number].amount = balance;
}

static void
pet_add(struct shop_world *world, unsigned number, unsigned price)
{
    static const char *const names[] = {"rex", "tom", "kiwi"};

    actor_add(world, SHOP_FIRST_PET + number, "pet", names[number],
              json_pack("{si}", "price", (int)price));
    world->actors[SHOP_FIRST_PET + number].amount = price;
}

/* Have the customer send `message`, which this function releases, at a later time. */
static void
customer_sends(struct shop_world *world, int64_t at_ms, unsigned to,
               json_t *message)
{
    shop_schedule(world, at_ms, to, SHOP_EVENT_POST,
                  shop_letter_new(world, SHOP_CUSTOMER, sim_need(message)));
    json_decref(message);
}

static void
order_add(struct shop_world *world, const struct shop_purchase *purchase)
{
    unsigned actor = SHOP_FIRST_ORDER + world->n_orders++;
    struct shop_order *order = &world->actors[actor].order;
    char number[12];

    (void)snprintf(number, sizeof(number), "%u", world->n_orders);
    actor_add(world, actor, "order", number, json_object());
    order->pet = SHOP_FIRST_PET + purchase->pet;
    order->account = SHOP_FIRST_ACCOUNT + purchase->account;
    order->placed_ms = world->now_ms + purchase->at_ms;
    order->cancels = purchase->cancel_ms != 0;
    customer_sends(world, order->placed_ms, actor,
                   json_pack("{ssssss}", "type", "Buy", "pet",
                             world->actors[order->pet].name, "account",
                             world->actors[order->account].name));
    if (order->cancels) {
        customer_sends(world, order->placed_ms + purchase->cancel_ms, actor,
                       json_pack("{ss}", "type", "Cancel"));
    }
}

static void
shop_open(struct shop_world *world)
{
    const struct shop_scene *scene = &world->day->scene;
    unsigned i;

    strcpy(world->actors[SHOP_CUSTOMER].name, "customer");
    for (i = 0; i < SHOP_PETS && scene->prices[i] != 0; i++) {
        pet_add(world, i, scene->prices[i]);
    }
    for (i = 0; i < SHOP_ACCOUNTS && scene->balances[i] != 0; i++) {
        account_add(world, i, scene->balances[i]);
    }
    for (i = 0; i < scene->n_purchases; i++) {
        order_add(world, &scene->purchases[i]);
    }
    shop_faults_begin(world);
}

/* Order each pet once more. That exposes a reservation that was never released, and a sale that the
 * pet has forgotten, without reading the pet's state. */
static void
shop_close(struct shop_world *world)
{
    unsigned i;

    world->is_closing = true;
    memset(world->cut_until_ms, 0, sizeof(world->cut_until_ms));
    account_add(world, SHOP_ACCOUNTS, CLOSING_BALANCE);
    shop_story_add(world, SHOP_CUSTOMER, SHOP_CUSTOMER, '=',
                   "closing time: Zoe tries to buy each pet");
    for (i = 0; i < SHOP_PETS && world->fault == NULL; i++) {
        if (world->day->scene.prices[i] != 0) {
            order_add(world, &(struct shop_purchase){.at_ms = CLOSING_PAUSE_MS,
                                                     .account = SHOP_ACCOUNTS,
                                                     .pet = i});
            settle(world);
        }
    }
}

struct shop_result
shop_play(const struct shop_day *day, struct shop_program *program, bool trace,
          struct shop_counts *counts)
{
    struct shop_world world = {.day = day,
                               .program = program,
                               .counts = counts,
                               .trace = trace,
                               .turns = sim_need(json_array())};
    struct shop_result result = {.story = NULL};
    unsigned i;

    shop_open(&world);
    settle(&world);
    if (world.fault == NULL) {
        shop_close(&world);
    }
    shop_cross_examine(&world);
    if (world.fault != NULL || trace) {
        result.story = shop_story_tell(&world);
    }
    result.fault = world.fault;
    result.is_unsafe = world.is_unsafe;
    result.n_points = world.n_points;

    for (i = 0; i < SHOP_ACTORS; i++) {
        actor_free(&world.actors[i]);
    }
    json_decref(world.turns);
    sim_queue_clear(&world.queue);
    shop_story_free(&world);
    return result;
}
