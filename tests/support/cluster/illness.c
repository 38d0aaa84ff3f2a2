/*
 * Days with sick members: see sim.h. During the usual faults, disks also hang,
 * and votes take time to be saved. Then all else works, and some members have a
 * long illness. On most days a second trouble joins it: another illness, or a
 * restart. When both end, all members must become fit without any help.
 */
#include "tests/support/cluster/inner.h"

#include <inttypes.h>

/* How long an illness lasts, and how much of that the cluster has to adapt. A
 * slow disk is noticed only while clients write, which may take a while. */
#define ILLNESS_US 45000000
#define ADAPT_US 25000000
/* The most time between the two troubles, and between members that fall ill or
 * recover together. */
#define APART_US 10000000
#define TOGETHER_US 1500000
/* The time for a write to a disk that isn't called slow, although saving a vote
 * takes longer than an election timeout. */
#define SLUGGISH_US 200000
#define STEP_US 100000

static const char *const names[] = {[SIM_FULL] = "is full",
                                    [SIM_SLOW] = "has a slow disk",
                                    [SIM_HANGS] = "has a hanging disk",
                                    [SIM_STALLS] = "has a stalled store",
                                    [SIM_THIN] = "has a thin line",
                                    [SIM_DEAF] = "is deaf",
                                    [SIM_MUTE] = "is mute",
                                    [SIM_DOWN] = "is down"};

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

/* -- long troubles --------------------------------------------------------- */

static void
run_for(struct sim *sim, uint64_t most_us)
{
    sim_run_until(sim, sim->now_us + (int64_t)sim_random(sim, most_us));
}

/* Give a member an illness. A hang or a stall ends by itself, after `until_us`. */
static void
infect(struct sim *sim, struct sim_member *member, enum sim_illness illness,
       int64_t until_us)
{
    unsigned i;

    sim_trace(sim, "m%u %s", member->number, names[illness]);
    member->illnesses |= 1u << illness;
    for (i = 0; i < sim->n_members; i++) {
        sim->cut[i][member->number] |= illness == SIM_DEAF;
        sim->cut[member->number][i] |= illness == SIM_MUTE;
    }
    if (illness == SIM_FULL) {
        member->disk->full = true;
    } else if (illness == SIM_SLOW) {
        member->disk->slow_us = 550000 + (int64_t)sim_random(sim, 300000);
    } else if (illness == SIM_HANGS) {
        disk_hang(sim, member->disk, until_us - sim->now_us);
    } else if (illness == SIM_STALLS) {
        member->store->stalled_us =
            until_us + (int64_t)sim_random(sim, TOGETHER_US);
    } else if (illness == SIM_THIN && member->thin_us == 0) {
        member->thin_us = sim->now_us;
    } else if (illness == SIM_DOWN) {
        sim_member_crash(sim, member->number);
    }
}

static void
cure(struct sim *sim)
{
    unsigned i;

    sim->leaders_doubt = false;
    sim->no_transfers = false;
    for (i = 0; i < sim->n_members; i++) {
        sim->members[i].illnesses = 0;
        sim->members[i].thin_us = 0;
        sim->members[i].disk->slow_us = 0;
        (void)sim_steps_core(&sim->members[i]);
    }
    sim_faults_end(sim);
}

/* Return the leader in half of the cases, and otherwise any member. */
static struct sim_member *
victim_draw(struct sim *sim)
{
    struct sim_member *leader = sim_leader(sim);

    return leader != NULL && sim_chance(sim, 500)
               ? leader
               : &sim->members[sim_random(sim, sim->n_members)];
}

static void
restart(struct sim *sim, struct sim_member *member)
{
    if (member->up) {
        sim_member_crash(sim, member->number);
        run_for(sim, 3000000);
        sim_member_start(sim, member->number);
    }
}

/* Make a minority sick, and on most days add a second trouble. */
static void
pair_begin(struct sim *sim, int64_t until_us)
{
    enum sim_illness illness = (enum sim_illness)sim_random(sim, SIM_ILLNESSES);
    unsigned first = victim_draw(sim)->number;
    unsigned n = 1 + (unsigned)sim_random(sim, sim->n_members / 2);
    uint64_t second = sim_random(sim, 4);
    unsigned i;

    for (i = 0; i < n; i++) {
        infect(sim, &sim->members[(first + i) % sim->n_members], illness,
               until_us);
    }
    run_for(sim, APART_US);
    if (second == 1) {
        restart(sim, victim_draw(sim));
    } else if (second > 1) {
        illness = (enum sim_illness)sim_random(sim, SIM_ILLNESSES);
        infect(sim, victim_draw(sim), illness, until_us);
    }
}

/* Give all members one illness of their disks or stores, a moment apart. */
static void
alike_begin(struct sim *sim, int64_t until_us)
{
    enum sim_illness illness =
        (enum sim_illness)sim_random(sim, SIM_STALLS + 1);
    struct kvs_node *leader = sim_leader(sim)->node;
    unsigned first = victim_draw(sim)->number;
    uint8_t bytes[KVS_COMMAND_HEAD_SIZE];
    struct common_error error;
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        infect(sim, &sim->members[(first + i) % sim->n_members], illness,
               until_us);
        run_for(sim, illness == SIM_FULL ? 1 : TOGETHER_US / sim->n_members);
    }
    /* Without one more entry, the last to fall ill may have nothing to suffer. */
    kvs_command_head_encode(&(struct kvs_command_head){.sequence = 1}, bytes);
    common_monitor_lock(&leader->monitor);
    (void)kvs_node_submit(leader, KVS_LOG_COMMAND,
                          (struct kvs_slice){bytes, sizeof(bytes)}, 0, &error);
    kvs_node_run_and_unlock(leader);
}

/* Fill the disks of the leader and of half of the others, so that their logs take
 * no more entries. A new leader couldn't even serve reads. */
static void
logs_fill(struct sim *sim, int64_t until_us)
{
    unsigned first = sim_leader(sim)->number;
    unsigned i;

    for (i = 0; i <= sim->n_members / 2; i++) {
        struct sim_member *member = &sim->members[(first + i) % sim->n_members];

        infect(sim, member, SIM_FULL, until_us);
        infect(sim, member, SIM_HANGS, until_us);
    }
}

/* Begin one of four troubles that need a particular setting. */
static void
special_begin(struct sim *sim, int64_t until_us)
{
    struct sim_member *leader = sim_leader(sim);
    uint64_t which = sim_random(sim, 4);
    unsigned i;

    if (which == 0) {
        sim_trace(sim, "leaders call no other member fit");
        sim->leaders_doubt = true;
        infect(sim, &sim->members[(leader->number + 1) % sim->n_members],
               sim_chance(sim, 500) ? SIM_FULL : SIM_STALLS, until_us);
    } else if (which == 1) {
        sim_trace(sim, "the cores refuse transfers");
        sim->no_transfers = true;
        (void)sim_steps_core(leader);
        infect(sim, leader, SIM_FULL, until_us);
    } else if (which == 2) { /* as when its store waits for a full disk */
        infect(sim, leader, SIM_FULL, until_us);
        infect(sim, leader, SIM_STALLS, until_us);
        infect(sim, &sim->members[(leader->number + 1) % sim->n_members],
               SIM_DOWN, until_us);
    } else {
        sim_trace(sim, "all disks are sluggish");
        for (i = 0; i < sim->n_members; i++) {
            sim->members[i].disk->slow_us = SLUGGISH_US;
        }
        infect(sim, leader, SIM_DOWN, until_us);
    }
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

/* Cure all members, and run until they are fit. */
static void
heal(struct sim *sim)
{
    int64_t until_us = sim->now_us + ADAPT_US;

    sim->only_reads = sim_chance(sim, 500);
    cure(sim);
    sim_run_until(sim, sim->now_us + SIM_THIN_LAG_US_MAX);
    while (!sim_all_are_fit(sim) && sim->result->fault[0] == '\0') {
        sim_run_until(sim, sim->now_us + STEP_US);
        if (sim->now_us > until_us) {
            sim_fault(sim, "a member stays unfit, though its illness is over");
        }
    }
    sim->only_reads = false;
}

void
sim_illness_run(struct sim *sim)
{
    uint64_t kind = sim_random(sim, 14);
    uint64_t acknowledged;
    int64_t until_us;
    uint64_t term;
    unsigned i;

    sim_faults_end(sim);
    sim->rest_us = 400000;
    if (!recover(sim) || sim_leader(sim) == NULL) {
        return;
    }
    term = sim_leader(sim)->node->state.term;
    until_us = sim->now_us + ILLNESS_US;
    if (kind < 2) {
        alike_begin(sim, until_us);
    } else if (kind == 2) {
        logs_fill(sim, until_us);
    } else if (kind < 5) {
        special_begin(sim, until_us);
    } else {
        pair_begin(sim, until_us);
    }
    sim_run_until(sim, sim->now_us + ADAPT_US);
    acknowledged = sim->result->acknowledged;
    for (i = 0; i < sim->n_members; i++) {
        sim->members[i].n_failed = 0;
        sim->members[i].n_unavailable = 0;
    }
    sim_run_until(sim, until_us - STEP_US);
    if (kind < 2) {
        sim_illness_check_alike(sim, term);
    } else if (kind == 2) {
        sim_illness_check_term(sim, term);
    } else {
        sim_illness_check(sim, sim->result->acknowledged > acknowledged);
    }
    /* Members whose stores stall together also recover a moment apart. */
    if (kind < 2 && sim->members[0].illnesses == 1u << SIM_STALLS) {
        sim_run_until(sim, until_us + 3 * TOGETHER_US);
        sim_illness_check_alike(sim, term);
    }
    heal(sim);
}
