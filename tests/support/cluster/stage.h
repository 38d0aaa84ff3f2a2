/*
 * A stage for schedules: members that are nothing but cores, whose messages and
 * writes wait until the schedule says so. Raft's safety rules are checked after
 * each event. After the schedule everything works again, and the members have to
 * agree on a leader and a log.
 *
 * A verb only delays, loses or repeats what cores do, and expects nothing of them.
 * So a correct Raft passes every schedule, whatever choices it makes.
 *
 * Members are numbers from 1 on; several are a text: "235".
 */
#ifndef TESTS_SUPPORT_CLUSTER_STAGE_H
#define TESTS_SUPPORT_CLUSTER_STAGE_H

#include "tests/support/cluster/sim.h"

#include <stdio.h>

struct stage;

struct stage_schedule {
    const char *name;
    enum sim_step step; /* the first one in which a core has to pass */
    unsigned n_members;
    void (*play)(struct stage *stage);
};

/* A member has entries of these terms on its disk, "1144", instead of the one of
 * term 1 that all have. For the beginning. */
void stage_log(struct stage *stage, unsigned who, const char *terms);

/* A member hears nobody, and asks these for their votes, once; whoever waits for a
 * majority may have to ask again, as stage_elect() does. */
void stage_ask(struct stage *stage, unsigned who, const char *whom);
void stage_elect(struct stage *stage, unsigned who, const char *by);

void stage_submit(struct stage *stage, unsigned who);

/* What a member has sent to others arrives. Or it does so, is written, and is
 * answered, until they have its log up to an entry, 0: all. */
void stage_send(struct stage *stage, unsigned from, const char *to);
void stage_copy(struct stage *stage, unsigned from, const char *to,
                unsigned last);

/* Let two members exchange messages for some heartbeats, without finishing a write. */
void stage_exchange(struct stage *stage, unsigned from, unsigned to);

/* Let one heartbeat pass, since a leader may send entries only then. */
void stage_wait(struct stage *stage, unsigned who);

/* The message that begins with an entry comes a second time; or the last vote does. */
void stage_repeat(struct stage *stage, unsigned from, unsigned to,
                  unsigned entry);
void stage_repeat_vote(struct stage *stage, unsigned from, unsigned to);

/* All that members have is on their disks; or they crash, lose what is not, and
 * start again when they are needed. Before the step "restart" a crash loses messages alone. */
void stage_write(struct stage *stage, const char *whose);
void stage_crash(struct stage *stage, const char *who);

enum stage_outcome {
    STAGE_RIGHT,
    STAGE_WRONG,
    STAGE_UNSAFE, /* wrong, because it violates safety */
    STAGE_STOPPED /* wrong, and a core has given up */
};

/* Play one, and write to `story` what happens, up to what is wrong. With options->trace that has
 * the lines of programs, too. */
enum stage_outcome stage_play(const struct stage_schedule *schedule,
                              const struct kvs_core_ops *core,
                              const struct sim_options *options, FILE *story);

/* -- schedules.c ----------------------------------------------------------- */

extern const struct stage_schedule stage_schedules[];
extern const size_t stage_n_schedules;

#endif
