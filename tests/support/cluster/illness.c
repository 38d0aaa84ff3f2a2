/*
 * Days with sick disks: see sim.h. During the usual faults, disks also hang,
 * and votes take time to be saved. Then all else works, and some disks are
 * full, slow or hang for long. The cluster must go on serving.
 */
#include "tests/support/cluster/inner.h"

#include <inttypes.h>

/* How long an illness lasts, and how much of that the cluster has to adapt. A
 * slow disk is noticed only while clients write, which may take a while. */
#define ILLNESS_US 30000000
#define ADAPT_US 20000000
#define HANG_ADAPT_US 10000000
#define STEP_US 100000

enum illness { FULL, SLOW, HANGS };

static const char *const names[] = {
    [FULL] = "is full", [SLOW] = "is slow", [HANGS] = "hangs"};

/* -- during the other faults ----------------------------------------------- */

static void
disk_hang(struct sim *sim, struct sim_disk *disk, int64_t for_us)
{
    if (disk->busy_us < sim->now_us + for_us) {
        disk->busy_us = sim->now_us + for_us;
    }
}

static void
hang(struct sim *sim, struct sim_event *event)
{
    const struct sim_member *member =
        &sim->members[sim_random(sim, sim->n_members)];
    int64_t for_us =
        (int64_t)sim_random(sim, sim_chance(sim, 100) ? 7000000 : 500000);

    if (sim->calm) {
        return;
    }
    if (!sim_is_calm(sim)) {
        sim_trace(sim, "the disk of m%u hangs for %" PRId64 " ms",
                  member->number, for_us / 1000);
        disk_hang(sim, member->disk, for_us);
    }
    sim_at(sim, 10000 + (int64_t)sim_random(sim, 1500000), event);
}

void
sim_illness_start(struct sim *sim)
{
    sim_at(sim, 500000,
           &(struct sim_event){.run = hang, .member = SIM_MEMBERS_MAX});
}

/* -- one long illness ------------------------------------------------------ */

static void
infect(struct sim *sim, struct sim_member *member, enum illness illness)
{
    sim_trace(sim, "the disk of m%u %s", member->number, names[illness]);
    member->sick = true;
    member->disk->full = illness == FULL;
    member->disk->slow_us =
        illness == SLOW ? 550000 + (int64_t)sim_random(sim, 300000) : 0;
    disk_hang(sim, member->disk, illness == HANGS ? ILLNESS_US : 0);
}

/* Run until the cluster has a leader, all its voters and no busy disk. */
static bool
recover(struct sim *sim)
{
    int64_t until_us = sim->now_us + ILLNESS_US;
    int64_t calm_us = 0;

    while (calm_us < 3000000 && sim->now_us < until_us) {
        const struct sim_member *leader = sim_leader(sim);
        bool calm = leader != NULL && sim_operator_rests(sim) &&
                    kvs_configuration_voters(
                        leader->node->state.configuration) == sim->n_members;
        unsigned i;

        for (i = 0; i < sim->n_members && calm; i++) {
            const struct sim_member *member = &sim->members[i];

            calm = member->up && member->paused_us < sim->now_us &&
                   member->disk->busy_us < sim->now_us + STEP_US;
        }
        calm_us = calm ? calm_us + STEP_US : 0;
        sim_run_until(sim, sim->now_us + STEP_US);
    }
    if (calm_us < 3000000) {
        sim_fault(sim, "the cluster doesn't recover, though everything works");
    }
    return sim->result->fault[0] == '\0';
}

/* Check that the healthy members serve, and that only they attract clients. */
static void
check_minority(struct sim *sim, enum illness illness)
{
    const struct sim_member *leader = sim_leader(sim);
    unsigned i;

    if (leader == NULL || leader->sick) {
        sim_fault(sim, "no healthy member leads, though most are healthy");
    }
    for (i = 0; i < sim->n_members; i++) {
        const struct sim_member *member = &sim->members[i];
        enum kvs_node_fitness expected = !member->sick      ? KVS_NODE_FIT
                                         : illness == HANGS ? KVS_NODE_UNABLE
                                                            : KVS_NODE_UNFIT;

        if (kvs_node_fitness(member->node) != expected) {
            sim_fault(sim, "the fitness of m%u is %d and not %d", i,
                      (int)kvs_node_fitness(member->node), (int)expected);
        } else if (!member->sick && member->n_failed > 0) {
            sim_fault(sim, "%u calls have failed at m%u, which is healthy",
                      member->n_failed, i);
        }
    }
}

/* Check that nobody sends clients away, since they would find nothing better. */
static void
check_all(struct sim *sim, enum illness illness, uint64_t term)
{
    const struct sim_member *leader = sim_leader(sim);
    unsigned i;

    if (leader == NULL || leader->node->state.term != term) {
        sim_fault(sim, "the lead was handed over, though each disk %s",
                  names[illness]);
    }
    for (i = 0; i < sim->n_members; i++) {
        const struct kvs_node *node = sim->members[i].node;

        /* The others may have committed an entry just before all disks hung. */
        if (kvs_node_fitness(node) != KVS_NODE_FIT &&
            (illness != HANGS || !node->stalled)) {
            sim_fault(sim, "m%u sends clients away, though each disk %s", i,
                      names[illness]);
        }
    }
}

/* Make a minority or all of the members sick, starting with the leader or with
 * any other. Returns how many that are. */
static unsigned
victims_infect(struct sim *sim, enum illness illness)
{
    unsigned first = sim_chance(sim, 500)
                         ? sim_leader(sim)->number
                         : (unsigned)sim_random(sim, sim->n_members);
    unsigned n = sim_chance(sim, 250)
                     ? sim->n_members
                     : 1 + (unsigned)sim_random(sim, sim->n_members / 2);
    unsigned i;

    for (i = 0; i < n; i++) {
        infect(sim, &sim->members[(first + i) % sim->n_members], illness);
    }
    return n;
}

void
sim_illness_run(struct sim *sim)
{
    enum illness illness = (enum illness)sim_random(sim, HANGS + 1);
    uint64_t acknowledged;
    int64_t until_us;
    uint64_t term;
    bool all;
    unsigned i;

    sim_faults_end(sim);
    sim->rest_us = 400000;
    if (!recover(sim) || sim_leader(sim) == NULL) {
        return;
    }
    term = sim_leader(sim)->node->state.term;
    until_us = sim->now_us + ILLNESS_US - STEP_US;
    all = victims_infect(sim, illness) == sim->n_members;
    sim_run_until(sim,
                  sim->now_us + (illness == SLOW ? ADAPT_US : HANG_ADAPT_US));
    acknowledged = sim->result->acknowledged;
    for (i = 0; i < sim->n_members; i++) {
        sim->members[i].n_failed = 0;
    }
    sim_run_until(sim, until_us);
    if (all) {
        check_all(sim, illness, term);
    } else {
        check_minority(sim, illness);
    }
    if (sim->result->acknowledged == acknowledged && !all) {
        sim_fault(sim, "no change is made while a minority's disk %s",
                  names[illness]);
    }
    for (i = 0; i < sim->n_members; i++) {
        sim->members[i].sick = false;
        sim->members[i].disk->slow_us = 0;
    }
}
