/* The service that a cluster owes its clients during the troubles of illness.c. */
#include "tests/support/cluster/inner.h"

#define FULL (1u << SIM_FULL)
#define SLOW (1u << SIM_SLOW)
#define STALLS (1u << SIM_STALLS)
#define THIN (1u << SIM_THIN)

/* Return true if a majority has no illness other than those in `allowed`. */
static bool
majority_has_only(const struct sim *sim, unsigned allowed)
{
    unsigned n = 0;
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        n += (sim->members[i].illnesses & ~allowed) == 0;
    }
    return 2 * n > sim->n_members;
}

static bool
some_member_is_well(const struct sim *sim)
{
    unsigned i = 0;

    while (i < sim->n_members && sim->members[i].illnesses != 0) {
        i++;
    }
    return i < sim->n_members;
}

/* Check that the well members serve, and that only they attract clients. */
static void
check_serves(struct sim *sim, bool changed)
{
    const unsigned stuck = STALLS | 1u << SIM_HANGS | 1u << SIM_MUTE;
    const struct sim_member *leader = sim_leader(sim);
    unsigned i;

    if (leader == NULL || leader->illnesses != 0) {
        sim_fault(sim, "no well member leads, though a majority could serve");
    } else if (!changed) {
        sim_fault(sim, "no change is made, though a majority could serve");
    }
    for (i = 0; i < sim->n_members; i++) {
        const struct sim_member *member = &sim->members[i];
        enum kvs_node_fitness fitness =
            member->up ? kvs_node_fitness(member->node) : KVS_NODE_UNABLE;
        struct common_error error;

        if ((fitness == KVS_NODE_FIT) != (member->illnesses == 0)) {
            sim_fault(sim, "the fitness of m%u is %d, and its illnesses %#x", i,
                      (int)fitness, member->illnesses);
        } else if (member->illnesses == 0 && member->n_failed > 0) {
            sim_fault(sim, "%u calls have failed at m%u, which is well",
                      member->n_failed, i);
        } else if (member->up && !sim->leaders_doubt &&
                   (member->illnesses & stuck) != 0 &&
                   kvs_node_check_led(member->node, &error) == RPCRT_OK) {
            sim_fault(sim, "m%u lets clients wait, though it is stuck", i);
        }
    }
}

/* Check that the cluster rejects growth, and sends no client away for that. */
static void
check_is_full(struct sim *sim)
{
    const struct sim_member *leader = sim_leader(sim);
    unsigned i;

    if (leader == NULL || !leader->node->full) {
        sim_fault(sim, "the cluster grows, though it lacks room");
    }
    for (i = 0; i < sim->n_members; i++) {
        const struct sim_member *member = &sim->members[i];

        if (member->illnesses == 0 && member->n_unavailable > 0) {
            sim_fault(sim, "m%u fails reads or deletes, which need no room", i);
        } else if (member->up && (member->illnesses & STALLS) != 0 &&
                   kvs_node_fitness(member->node) == KVS_NODE_FIT) {
            sim_fault(sim, "m%u keeps its clients, though it serves none", i);
        }
    }
}

void
sim_illness_check(struct sim *sim, bool changed)
{
    const struct sim_member *leader = sim_leader(sim);

    /* A leader whose replies come late can't tell if the others are better off. */
    if (!some_member_is_well(sim) || (leader != NULL && leader->thin_us != 0)) {
        return;
    }
    if (majority_has_only(sim, STALLS) && !sim->no_transfers) {
        check_serves(sim, changed);
    } else if (majority_has_only(sim, FULL | STALLS) &&
               (sim->no_transfers ||
                !majority_has_only(sim, SLOW | STALLS | THIN))) {
        check_is_full(sim);
    }
}

void
sim_illness_check_term(struct sim *sim, uint64_t term)
{
    const struct sim_member *leader = sim_leader(sim);

    if (leader == NULL || leader->node->state.term != term) {
        sim_fault(sim, "the lead has moved, though nobody could do better");
    }
}

void
sim_illness_check_alike(struct sim *sim, uint64_t term)
{
    unsigned i;

    sim_illness_check_term(sim, term);
    for (i = 0; i < sim->n_members; i++) {
        if (kvs_node_fitness(sim->members[i].node) != KVS_NODE_FIT) {
            sim_fault(sim, "m%u sends clients away, though all are equally ill",
                      i);
        }
    }
}

bool
sim_all_are_fit(struct sim *sim)
{
    unsigned i = 0;

    while (i < sim->n_members && sim->members[i].up &&
           kvs_node_fitness(sim->members[i].node) == KVS_NODE_FIT) {
        i++;
    }
    return i == sim->n_members && sim_leader(sim) != NULL;
}
