/* The parts of actorsim that its files share; actorsim.h has the overview. */
#ifndef TESTS_SUPPORT_ACTORSIM_INNER_H
#define TESTS_SUPPORT_ACTORSIM_INNER_H

#include "common/error.h"
#include "tests/support/actorsim/actorsim.h"
#include "tests/support/sim/engine.h"

#include <jansson.h>

/* The limits that lines.md states. */
#define SHOP_ANSWER_KIB 16u
#define SHOP_ACTIONS_MAX 64u
#define SHOP_TIMER_MIN_MS 50
#define SHOP_TIMER_MAX_MS 2000
#define SHOP_PATIENCE_S 40
#define SHOP_OUTAGE_PATIENCE_S 300
#define SHOP_MESSAGES_MAX 20000u
#define SHOP_MESSAGES_WINDOW_S 10

#define SHOP_MINUTE_MS 60000u
#define SHOP_DAY_MS (24 * 60 * SHOP_MINUTE_MS)
#define SHOP_HEARD_MAX 16u

/* Indexes into shop_world.actors. At closing time, each pet gets one more order, which the closing
 * account pays for. */
enum {
    SHOP_CUSTOMER,
    SHOP_FIRST_ORDER,
    SHOP_FIRST_PET = SHOP_FIRST_ORDER + SHOP_ORDERS + SHOP_PETS,
    SHOP_FIRST_ACCOUNT = SHOP_FIRST_PET + SHOP_PETS,
    SHOP_CLOSING_ACCOUNT = SHOP_FIRST_ACCOUNT + SHOP_ACCOUNTS,
    SHOP_ACTORS
};

/* A set of actors has one bit for each. */
#define SHOP_BIT(actor) (UINT32_C(1) << (actor))

enum shop_outcome { SHOP_OPEN, SHOP_SOLD, SHOP_REFUSED, SHOP_CANCELLED };

/* What the customer of an order knows. */
struct shop_order {
    unsigned pet;
    unsigned account;
    int64_t placed_ms;
    bool cancels;      /* the customer sends Cancel at some time today */
    bool heard_cancel; /* the order has been handed that message */
    bool must_cancel;  /* and had not decided by then */
    enum shop_outcome outcome;
    int64_t outcome_ms;
};

struct shop_actor {
    char name[24]; /* empty if the actor doesn't exist */
    const char *kind;
    json_t *state;
    unsigned amount; /* a pet's price, or an account's opening balance */
    bool has_crashed;
    int64_t up_ms; /* when it restarts, if it is down */
    bool is_down;
    uint64_t timer; /* counts settings, so that a replaced timer doesn't fire */
    struct shop_order order;
    /* Its first distinct messages, of which a crash may bring one back. */
    struct shop_letter *heard[SHOP_HEARD_MAX];
    unsigned n_heard;
};

/* The rates of a random day, in 1000. */
struct shop_weather {
    unsigned stalls;
    unsigned losses;
    unsigned outages;
    unsigned copies;
    unsigned crashes;
};

/* An event's `number` is one of these, or the serial number of a timer. */
enum {
    SHOP_EVENT_POST,
    SHOP_EVENT_ARRIVE,
    SHOP_EVENT_JUMP,
    SHOP_EVENT_RESTART,
    SHOP_EVENT_FIRST_TIMER
};

/* A message on its way. */
struct shop_letter {
    unsigned from;
    int64_t sent_ms;
    bool is_copy;
    bool is_cancel;
    char *json;  /* as the receiver hears it */
    char *label; /* as the story shows it */
};

struct shop_row;

struct shop_world {
    const struct shop_day *day;
    struct shop_program *program;
    struct shop_counts *counts;
    bool trace;

    int64_t now_ms;
    int64_t rest_by_ms; /* when the shop has to be at rest */
    unsigned jump_ms;   /* how far SHOP_EVENT_JUMP moves the clock */
    struct sim_queue queue;
    struct shop_actor actors[SHOP_ACTORS];
    unsigned n_orders;
    unsigned n_messages; /* since window_ms */
    int64_t window_ms;
    bool is_closing;

    uint64_t random;
    struct shop_weather weather;
    unsigned n_points;
    unsigned unlucky; /* the actor whose next message is lost; 0: none */
    int64_t cut_until_ms[SHOP_ACTORS][SHOP_ACTORS];
    int64_t congested_until_ms;
    int64_t backlog_until_ms[SHOP_ACTORS][SHOP_ACTORS];

    json_t *turns; /* today's [line, answer] pairs */
    struct shop_row *rows;
    size_t n_rows;
    size_t rows_capacity;

    char *fault;
    bool is_unsafe;
    uint32_t suspects; /* the actors that the story of the fault shows */
};

static inline bool
shop_is_order(unsigned actor)
{
    return actor >= SHOP_FIRST_ORDER && actor < SHOP_FIRST_PET;
}

/* -- world.c --------------------------------------------------------------- */

/* Return the index of an actor, or SHOP_ACTORS. `name` may be NULL. */
unsigned shop_actor_find(const struct shop_world *world, const char *name);
/* Return compact JSON in ASCII with sorted keys, for free(). Sorting keeps the order of a hash
 * table in the program out of the day. */
char *shop_dump(const json_t *json);

/* -- net.c ----------------------------------------------------------------- */

struct shop_letter *shop_letter_new(const struct shop_world *world,
                                    unsigned from, const json_t *message);
struct shop_letter *shop_letter_copy(const struct shop_letter *letter);
void shop_letter_free(void *what);
/* Schedule an event for an actor. The queue takes over `letter`, which may be NULL. */
void shop_schedule(struct shop_world *world, int64_t at_ms, unsigned actor,
                   uint64_t number, struct shop_letter *letter);
/* Have a message arrive once more, `ms` from now. */
void shop_repeat(struct shop_world *world, unsigned to,
                 const struct shop_letter *letter, unsigned ms);
/* Hand a copy of `letter` to the network. */
void shop_post(struct shop_world *world, unsigned to,
               const struct shop_letter *letter);

/* -- actor.c --------------------------------------------------------------- */

/* Give an actor an event, and carry out its actions. `letter` may be NULL. */
void shop_turn(struct shop_world *world, unsigned actor, const char *event,
               const struct shop_letter *letter);
/* Give an actor a message that has arrived, unless the actor is down. */
void shop_deliver(struct shop_world *world, unsigned actor,
                  const struct shop_letter *letter);

/* -- faults.c -------------------------------------------------------------- */

/* When a message and its copy arrive, in ms from now; 0 means never. */
struct shop_fate {
    unsigned ms;
    unsigned copy_ms;
};

void shop_faults_begin(struct shop_world *world);
struct shop_fate shop_fate_choose(struct shop_world *world, unsigned from,
                                  unsigned to);
/* Decide whether `actor` crashes at this point, and schedule what comes with the crash. `has_sent`
 * says that its last action was a send. Return its downtime in ms, or 0. */
unsigned shop_crash_choose(struct shop_world *world, unsigned actor,
                           bool has_sent);

/* -- program.c ------------------------------------------------------------- */

/* Return the program's answer to an event, which world->turns owns. Return NULL after a fault. */
const json_t *shop_ask(struct shop_world *world, unsigned actor,
                       const char *line);
/* Check that a second process gives today's answers, too. If not, replace world->fault. */
void shop_cross_examine(struct shop_world *world);

/* -- answer.c -------------------------------------------------------------- */

/* Check the form of an answer. If it is wrong, return false and name the field in `ret_error`. */
bool shop_answer_check(const struct shop_world *world, unsigned actor,
                       const json_t *answer, struct common_error *ret_error);
/* Return the outcome that a message to the customer announces, or SHOP_OPEN. */
enum shop_outcome shop_outcome_read(const json_t *message);
const char *shop_outcome_name(enum shop_outcome outcome);

/* -- audit.c --------------------------------------------------------------- */

/* End the day with a fault that is about `actor`, unless it has one already. */
void shop_fail(struct shop_world *world, unsigned actor, const char *format,
               ...) __attribute__((format(printf, 3, 4)));
/* Check the state that an actor has just saved. */
void shop_audit_state(struct shop_world *world, unsigned actor);
/* Record and check what an order has just told its customer. */
void shop_audit_outcome(struct shop_world *world, unsigned actor,
                        enum shop_outcome outcome);
/* Check the books. `busy` is an actor that still has work, or SHOP_ACTORS if all are at rest. */
void shop_audit_books(struct shop_world *world, unsigned busy);

/* -- story.c --------------------------------------------------------------- */

/* Add a row to the diagram: an arrow with `mark` as its head, or a mark on one lifeline if `from`
 * equals `to`. */
void shop_story_add(struct shop_world *world, unsigned from, unsigned to,
                    char mark, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Return the story of the suspects' day, for free(). */
char *shop_story_tell(const struct shop_world *world);
void shop_story_free(struct shop_world *world);

#endif
