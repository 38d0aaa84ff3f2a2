/* Carry messages between actors. faults.c decides when they arrive. */
#define _GNU_SOURCE /* asprintf() */

#include "tests/support/actorsim/inner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct shop_letter *
shop_letter_new(const struct shop_world *world, unsigned from,
                const json_t *message)
{
    struct shop_letter *letter = sim_alloc(sizeof(*letter));
    const char *type = json_string_value(json_object_get(message, "type"));
    json_t *others = sim_need(json_deep_copy(message));
    bool is_bare;
    char *text;

    (void)json_object_del(others, "to");
    (void)json_object_del(others, "from");
    (void)json_object_del(others, "type");
    is_bare = json_object_size(others) == 0;
    text = shop_dump(others);
    if (asprintf(&letter->json, "{\"type\":\"%s\",\"from\":\"%s\"%s%s", type,
                 world->actors[from].name, is_bare ? "" : ",", text + 1) < 0 ||
        asprintf(&letter->label, "%s%s%s", type, is_bare ? "" : " ",
                 is_bare ? "" : text) < 0) {
        abort();
    }
    letter->from = from;
    letter->sent_ms = world->now_ms;
    letter->is_cancel = from == SHOP_CUSTOMER && strcmp(type, "Cancel") == 0;
    free(text);
    json_decref(others);
    return letter;
}

void
shop_letter_free(void *what)
{
    struct shop_letter *letter = what;

    free(letter->json);
    free(letter->label);
    free(letter);
}

struct shop_letter *
shop_letter_copy(const struct shop_letter *letter)
{
    struct shop_letter *copy = sim_alloc(sizeof(*copy));

    *copy = *letter;
    copy->json = sim_need(strdup(letter->json));
    copy->label = sim_need(strdup(letter->label));
    return copy;
}

void
shop_schedule(struct shop_world *world, int64_t at_ms, unsigned actor,
              uint64_t number, struct shop_letter *letter)
{
    sim_queue_add(
        &world->queue, at_ms * 1000,
        &(struct sim_event){.member = actor,
                            .number = number,
                            .what = letter,
                            .drop = letter == NULL ? NULL : shop_letter_free});
}

void
shop_repeat(struct shop_world *world, unsigned to,
            const struct shop_letter *letter, unsigned ms)
{
    struct shop_letter *copy = shop_letter_copy(letter);

    copy->is_copy = true;
    world->counts->copies++;
    shop_schedule(world, world->now_ms + ms, to, SHOP_EVENT_ARRIVE, copy);
}

void
shop_post(struct shop_world *world, unsigned to,
          const struct shop_letter *letter)
{
    struct shop_fate fate = shop_fate_choose(world, letter->from, to);

    world->counts->messages++;
    /* Limit the rate and not the total, because a long outage takes many retries. */
    if (world->now_ms - world->window_ms >= SHOP_MESSAGES_WINDOW_S * 1000) {
        world->window_ms = world->now_ms;
        world->n_messages = 0;
    }
    if (++world->n_messages > SHOP_MESSAGES_MAX) {
        shop_fail(world, to,
                  "a flood of messages: more than %u in %d s, the last one "
                  "from %s to %s",
                  SHOP_MESSAGES_MAX, SHOP_MESSAGES_WINDOW_S,
                  world->actors[letter->from].name, world->actors[to].name);
    }
    if (fate.ms == 0) {
        world->counts->lost++;
        shop_story_add(world, letter->from, to, 'x', "%s is lost",
                       letter->label);
        return;
    }
    shop_schedule(world, world->now_ms + fate.ms, to, SHOP_EVENT_ARRIVE,
                  shop_letter_copy(letter));
    if (fate.copy_ms != 0) {
        shop_repeat(world, to, letter, fate.copy_ms);
    }
}
