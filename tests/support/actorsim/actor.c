/* Run the turns of an actor: ask the program, carry out its actions, and crash between them. */
#define _GNU_SOURCE /* asprintf() */

#include "tests/support/actorsim/inner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Mention in the story when a message was sent, if it took longer than this. */
#define LATE_MS 30
#define DESCRIPTION_SIZE 128

static void
do_send(struct shop_world *world, unsigned actor, const json_t *message)
{
    unsigned to = shop_actor_find(
        world, json_string_value(json_object_get(message, "to")));
    struct shop_letter *letter = shop_letter_new(world, actor, message);

    if (to == SHOP_CUSTOMER) {
        shop_story_add(world, actor, to, '>', "%s", letter->label);
        shop_audit_outcome(world, actor, shop_outcome_read(message));
    } else {
        shop_post(world, to, letter);
    }
    shop_letter_free(letter);
}

static void
do_save(struct shop_world *world, unsigned actor, json_t *state)
{
    struct shop_actor *self = &world->actors[actor];
    char *text;

    if (json_equal(self->state, state)) {
        return;
    }
    json_decref(self->state);
    self->state = json_incref(state);
    text = shop_dump(state);
    shop_story_add(world, actor, actor, '*', "saves %s", text);
    free(text);
    shop_audit_state(world, actor);
}

static void
do_timer(struct shop_world *world, unsigned actor, int64_t ms)
{
    uint64_t serial = ++world->actors[actor].timer;

    if (ms != 0) {
        shop_schedule(world, world->now_ms + ms, actor,
                      SHOP_EVENT_FIRST_TIMER + serial, NULL);
    }
}

static void
action_do(struct shop_world *world, unsigned actor, const json_t *action)
{
    json_t *state = json_object_get(action, "save");
    const json_t *message = json_object_get(action, "send");

    if (state != NULL) {
        do_save(world, actor, state);
    } else if (message != NULL) {
        do_send(world, actor, message);
    } else {
        do_timer(world, actor,
                 (int64_t)json_number_value(json_object_get(action, "timer")));
    }
}

/* Describe an action for the story, after `prefix`. Writes "" for a timer or NULL. */
static void
action_describe(const json_t *action, const char *prefix, char *ret_text,
                size_t size)
{
    const char *type = json_string_value(
        json_object_get(json_object_get(action, "send"), "type"));

    if (type != NULL) {
        (void)snprintf(ret_text, size, " %s it sends %s", prefix, type);
    } else if (json_object_get(action, "save") != NULL) {
        (void)snprintf(ret_text, size, " %s it saves", prefix);
    } else {
        ret_text[0] = '\0';
    }
}

/* Crash an actor if the day says so, when it has carried out `n_done` of its actions. */
static bool
crashes(struct shop_world *world, unsigned actor, const json_t *actions,
        size_t n_done)
{
    struct shop_actor *self = &world->actors[actor];
    const json_t *last =
        n_done > 0 ? json_array_get(actions, n_done - 1) : NULL;
    unsigned downtime_ms =
        shop_crash_choose(world, actor, json_object_get(last, "send") != NULL);
    char after[DESCRIPTION_SIZE], before[DESCRIPTION_SIZE];

    if (downtime_ms == 0) {
        return false;
    }
    action_describe(last, "after", after, sizeof after);
    action_describe(json_array_get(actions, n_done), "before", before,
                    sizeof before);
    shop_story_add(world, actor, actor, 'X', "CRASHES%s%s%s", after,
                   after[0] != '\0' && before[0] != '\0' ? " and" : "", before);
    world->counts->crashes++;
    self->has_crashed = true;
    self->is_down = true;
    self->up_ms = world->now_ms + downtime_ms;
    do_timer(world, actor, 0);
    shop_schedule(world, self->up_ms, actor, SHOP_EVENT_RESTART, NULL);
    return true;
}

void
shop_turn(struct shop_world *world, unsigned actor, const char *event,
          const struct shop_letter *letter)
{
    const struct shop_actor *self = &world->actors[actor];
    char *state = shop_dump(self->state);
    const json_t *actions;
    char *line;
    size_t i;

    if (asprintf(&line,
                 "{\"event\":\"%s\",\"now\":%lld,\"actor\":\"%s\","
                 "\"kind\":\"%s\",\"state\":%s%s%s}",
                 event, (long long)world->now_ms, self->name, self->kind, state,
                 letter == NULL ? "" : ",\"message\":",
                 letter == NULL ? "" : letter->json) < 0) {
        abort();
    }
    actions = json_object_get(shop_ask(world, actor, line), "do");
    for (i = 0; i <= json_array_size(actions) && world->fault == NULL; i++) {
        const json_t *action = json_array_get(actions, i);

        if (crashes(world, actor, actions, i) || action == NULL) {
            break;
        }
        action_do(world, actor, action);
    }
    free(line);
    free(state);
}

static void
arrival_tell(struct shop_world *world, unsigned to,
             const struct shop_letter *letter)
{
    if (letter->is_copy || world->now_ms - letter->sent_ms > LATE_MS) {
        shop_story_add(world, letter->from, to, '>', "%s (%ssent at %lld)",
                       letter->label, letter->is_copy ? "a copy, " : "",
                       (long long)letter->sent_ms);
    } else {
        shop_story_add(world, letter->from, to, '>', "%s", letter->label);
    }
}

static void
heard_add(struct shop_actor *self, const struct shop_letter *letter)
{
    unsigned i = 0;

    while (i < self->n_heard &&
           strcmp(self->heard[i]->json, letter->json) != 0) {
        i++;
    }
    if (i == self->n_heard && i < SHOP_HEARD_MAX) {
        self->heard[self->n_heard++] = shop_letter_copy(letter);
    }
}

void
shop_deliver(struct shop_world *world, unsigned actor,
             const struct shop_letter *letter)
{
    struct shop_actor *self = &world->actors[actor];

    if (!self->is_down) {
        if (letter->is_cancel) {
            self->order.heard_cancel = true;
            /* After a crash, an order may have saved Sold and not have sent it yet. */
            self->order.must_cancel |=
                self->order.outcome == SHOP_OPEN && !self->has_crashed;
        }
        arrival_tell(world, actor, letter);
        heard_add(self, letter);
        shop_turn(world, actor, "receive", letter);
        /* A Cancel that is cut off by a crash may have left no trace. */
        self->order.must_cancel &= !(letter->is_cancel && self->is_down);
    } else if (letter->from != SHOP_CUSTOMER) {
        world->counts->lost++;
        shop_story_add(world, letter->from, actor, 'x',
                       "%s is lost: %s is down", letter->label, self->name);
    }
    /* Redeliver a customer's message until a turn has handled it to the end. */
    if (self->is_down && letter->from == SHOP_CUSTOMER) {
        shop_schedule(world, self->up_ms, actor, SHOP_EVENT_ARRIVE,
                      shop_letter_copy(letter));
    }
}
