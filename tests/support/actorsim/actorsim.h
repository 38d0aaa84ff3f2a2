/*
 * Simulate a pet shop whose orders, pets and accounts are actors in a student's program. The
 * simulator owns their state, their timers and the network between them, so a day follows from its
 * description alone. tests/lessons/21-own-actors/lines.md specifies the protocol.
 *
 *   days.c     the scripted days, and the random ones
 *   world.c    the course of a day
 *   actor.c    the turns of an actor
 *   net.c      messages on their way
 *   faults.c   what happens to a message, and when an actor crashes
 *   program.c  the student's program, and the check that it keeps nothing in memory
 *   answer.c   validation of an answer
 *   audit.c    the rules of the shop
 *   story.c    the sequence diagram
 *   main.c     the command line and the report
 */
#ifndef TESTS_SUPPORT_ACTORSIM_ACTORSIM_H
#define TESTS_SUPPORT_ACTORSIM_ACTORSIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Each step adds to the faults of the steps before it. */
enum shop_step {
    SHOP_DELIVER,
    SHOP_REORDER,
    SHOP_LOSE,
    SHOP_CRASH,
    SHOP_STEP_END
};

#define SHOP_PETS 3u
#define SHOP_ACCOUNTS 3u
#define SHOP_ORDERS 6u

/* What a customer does. */
struct shop_purchase {
    unsigned at_ms;
    unsigned account;
    unsigned pet;
    unsigned cancel_ms; /* after at_ms; 0: never */
};

struct shop_scene {
    unsigned prices[SHOP_PETS];
    unsigned balances[SHOP_ACCOUNTS];
    unsigned n_purchases;
    struct shop_purchase purchases[SHOP_ORDERS];
};

/* A scripted day has one of these faults, at one point. */
enum shop_fault {
    SHOP_NO_FAULT,
    SHOP_DELAY,       /* a message is overtaken by the next few */
    SHOP_STALL,       /* a message takes seconds */
    SHOP_LOSS,        /* a message is lost */
    SHOP_OUTAGE,      /* a link loses everything for seconds */
    SHOP_LONG_OUTAGE, /* it does so for a minute, while timers run */
    SHOP_COPY,        /* a message arrives twice in quick succession */
    SHOP_LATE_COPY,   /* a copy arrives when everything seems to be over */
    SHOP_ACTOR_CRASH, /* an actor crashes before, between or after its actions */
    SHOP_CRASH_LOSS, /* it crashes, and its first message after the restart is lost */
    SHOP_CRASH_MINUTES, /* the clock jumps by minutes while it is down */
    SHOP_CRASH_DAYS,    /* the clock jumps by days */
    SHOP_CRASH_COPY, /* it crashes after a send, and gets an old message again */
    SHOP_CRASH_DAYS_COPY, /* the same, days later */
    SHOP_RANDOM           /* any number of the faults that the step allows */
};

struct shop_day {
    enum shop_step step;
    struct shop_scene scene;
    enum shop_fault fault;
    /* Students design their own messages, so a script can't name one. It counts the points at which
     * its fault can strike, from 1, and is played once for each. */
    unsigned point;
    uint64_t random; /* the generator's state, for SHOP_RANDOM */
};

/* -- days.c ---------------------------------------------------------------- */

struct shop_script {
    enum shop_step step; /* the first step that plays it */
    enum shop_fault fault;
    const struct shop_scene *scene;
    const char *name;
};

extern const struct shop_script shop_scripts[];
extern const size_t shop_n_scripts;

struct shop_day shop_day_scripted(const struct shop_script *script,
                                  unsigned point);
struct shop_day shop_day_random(enum shop_step step, uint64_t seed);

/* -- program.c ------------------------------------------------------------- */

struct shop_program;

/* Processes start on demand, and serve many days. `command` is borrowed. */
struct shop_program *shop_program_new(const char *command);
void shop_program_free(struct shop_program *program);
/* Return whether the program has ever printed a valid JSON answer. */
bool shop_program_has_answered(const struct shop_program *program);

/* -- world.c --------------------------------------------------------------- */

struct shop_counts {
    uint64_t sold;
    uint64_t refused;
    uint64_t cancelled;
    uint64_t messages;
    uint64_t lost;
    uint64_t copies;
    uint64_t crashes;
};

struct shop_result {
    char *fault;    /* for free(); NULL if the audit passed */
    char *story;    /* for free(); NULL if the audit passed without `trace` */
    bool is_unsafe; /* the fault is a wrong outcome or a wrong balance */
    unsigned n_points; /* at which the scripted fault could have struck */
};

/* Play and audit a day, and add to `counts`. With `trace`, print each line that the program hears
 * and says, and leave nothing out of the story. */
struct shop_result shop_play(const struct shop_day *day,
                             struct shop_program *program, bool trace,
                             struct shop_counts *counts);

#endif
