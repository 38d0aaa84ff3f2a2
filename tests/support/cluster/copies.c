/*
 * Data that comes back from an old copy: a virtual machine that goes back to a snapshot, or its
 * clone, which is refused while the other one runs. See sim.h.
 */
#include "tests/support/cluster/inner.h"

/* Nobody can notice an old copy if another member leads by then: so nothing else goes wrong until
 * the leader has. It takes so long at the most. */
#define NOTICE_US 5000000
#define LOOK_US 1000

static uint64_t
last_of(const struct sim_disk *disk)
{
    return disk->log.first + disk->log.n - 1;
}

void
sim_copy_free(struct sim_member *member)
{
    sim_disk_free(member->old_disk);
    sim_store_free(member->old_store);
    member->old_disk = NULL;
    member->old_store = NULL;
}

bool
sim_copies_doubted(const struct sim *sim)
{
    unsigned i = 0;

    while (i < sim->n_members && !sim->members[i].refused &&
           (sim->members[i].disk == NULL ||
            sim->members[i].disk->vote != KVS_CORE_NO_VOTE)) {
        i++;
    }
    return i < sim->n_members;
}

/* Keep what a member has now. */
static void
copy_take(struct sim *sim, unsigned number)
{
    struct sim_member *member = &sim->members[number];

    sim_copy_free(member);
    member->old_disk = sim_disk_copy(member->disk);
    member->old_store = sim_store_copy(member->store);
}

static void
copy_restore(struct sim *sim, unsigned number)
{
    struct sim_member *member = &sim->members[number];

    sim_trace(sim, "m%u goes back from entry %llu to %llu", number,
              (unsigned long long)last_of(member->disk),
              (unsigned long long)last_of(member->old_disk));
    sim_member_crash(sim, number);
    sim_disk_free(member->disk);
    sim_store_free(member->store);
    member->disk = member->old_disk;
    member->store = member->old_store;
    member->old_disk = NULL;
    member->old_store = NULL;
    sim->result->copies++;
    sim_member_start(sim, number);
}

/* Whether all run, vote and reach each other, so that one may do without its memory. */
static bool
all_are_well(struct sim *sim, const struct sim_member *leader)
{
    const struct kvs_configuration *configuration;
    unsigned i;
    unsigned k;

    if (leader == NULL || leader->node->state.changing || sim->truce_us != 0 ||
        !sim_operator_rests(sim)) {
        return false;
    }
    configuration = leader->node->state.configuration;
    for (i = 0; i < sim->n_members; i++) {
        const struct sim_member *member = &sim->members[i];
        const struct kvs_peer *peer =
            kvs_configuration_find(configuration, member->disk->id);

        if (!member->up || sim->now_us < member->paused_us || peer == NULL ||
            !peer->voter || member->disk->vote == KVS_CORE_NO_VOTE ||
            member->disk->full ||
            (sim->options.sick && member->disk->busy_us > sim->now_us) ||
            member->node->state.leader != leader->disk->id) {
            return false;
        }
        for (k = 0; k < sim->n_members; k++) {
            if (sim->cut[i][k]) {
                return false;
            }
        }
    }
    return configuration->n == sim->n_members;
}

/* Until the leader has noticed, or there is nothing to notice. */
static void
notice(struct sim *sim, struct sim_event *event)
{
    const struct sim_member *member = &sim->members[event->number];
    const struct sim_member *leader = sim_leader(sim);
    uint64_t match = 0;

    if (member->up && leader != NULL && leader != member) {
        match = leader->node->options.core->match(leader->node->core,
                                                  member->disk->id);
    }
    if (member->up && (member->node->state.regain != 0 ||
                       (match >= sim->lost_last &&
                        member->node->state.last >= sim->lost_last))) {
        sim->truce_us = 0;
    } else if (sim->now_us >= sim->truce_us) {
        sim_fault(sim, "m%llu has forgotten entries, and nobody notices",
                  (unsigned long long)event->number);
    } else {
        sim_at(sim, LOOK_US, event);
    }
}

static void
let_in(struct sim *sim, struct sim_event *event)
{
    sim->members[event->number].refused = false;
}

/* Its data goes back, once all are well: then the leader notices. */
static void
go_back(struct sim *sim, struct sim_event *event)
{
    unsigned number = (unsigned)event->number;
    struct sim_member *member = &sim->members[number];
    struct sim_member *leader = sim_leader(sim);

    if (sim->calm || member->old_disk == NULL ||
        member->old_disk->id != member->disk->id) {
        return;
    }
    if (!all_are_well(sim, leader) || leader == member ||
        leader->node->options.core->match(leader->node->core,
                                          member->disk->id) <
            leader->node->reader.term_index) {
        sim_at(sim, 10 * LOOK_US, event);
        return;
    }
    if (sim_chance(sim, 500)) {
        sim->lost_last = last_of(member->disk);
        sim->truce_us = sim->now_us + NOTICE_US;
        copy_restore(sim, number);
        sim_at(sim, LOOK_US,
               &(struct sim_event){
                   .run = notice, .member = SIM_MEMBERS_MAX, .number = number});
        return;
    }
    /* Its clone: the one with the later data has died. */
    member->refused = true;
    copy_restore(sim, number);
    kvs_node_doubt(member->node);
    sim_at(sim, (int64_t)sim_random(sim, 1000000),
           &(struct sim_event){
               .run = let_in, .member = SIM_MEMBERS_MAX, .number = number});
}

void
sim_copies_step(struct sim *sim, const struct sim_member *leader,
                unsigned number)
{
    const struct sim_member *member = &sim->members[number];
    const struct kvs_configuration *configuration =
        member->up ? member->node->state.configuration : NULL;
    bool all_notice = true;
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        all_notice &= sim->members[i].core->regain != NULL;
    }
    /* Some cores do not notice such things; and one that has a copy of the time when it was
     * alone leads at once, alone. */
    if (leader != NULL && all_notice && configuration != NULL &&
        configuration->index <= member->node->written &&
        kvs_configuration_voters(configuration) == sim->n_members &&
        (member->old_disk == NULL ||
         member->old_disk->id != member->disk->id)) {
        copy_take(sim, number);
        sim_at(sim, (int64_t)sim_random(sim, 1000000),
               &(struct sim_event){.run = go_back,
                                   .member = SIM_MEMBERS_MAX,
                                   .number = number});
    }
}
