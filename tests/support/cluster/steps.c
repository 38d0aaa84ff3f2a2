/*
 * Days for a core that is being written: see sim.h. Sections are those of Ongaro and Ousterhout
 * (2014).
 */
#include "tests/support/cluster/inner.h"
#include "tests/support/exec/exec.h"

#include <inttypes.h>
#include <stdio.h>

/* A right Raft has far fewer on their way. */
#define EVENTS_MAX 10000u

#define TYPE(name) KV__V1__CLUSTER_MESSAGE__TYPE__##name

static const char *const names[] = {[SIM_STEP_ELECTION] = "election",
                                    [SIM_STEP_LOG] = "log",
                                    [SIM_STEP_RESTART] = "restart",
                                    [SIM_STEP_SNAPSHOT] = "snapshot",
                                    [SIM_STEP_ALL] = "all"};

enum sim_step
sim_step_find(const char *name)
{
    enum sim_step step = SIM_STEP_ELECTION;

    while (step < SIM_STEP_END && strcmp(names[step], name) != 0) {
        step++;
    }
    return step;
}

const char *
sim_step_name(enum sim_step step)
{
    return names[step];
}

bool
sim_has_programs(const struct sim_options *options)
{
    unsigned i = 0;

    while (i < options->n_cores && !exec_is_program(options->cores[i])) {
        i++;
    }
    return i < options->n_cores;
}

bool
sim_is_lesson(const struct sim *sim)
{
    return !sim_has(sim, SIM_STEP_ALL) || sim_has_programs(&sim->options);
}

static enum rpcrt_code
step_without_entries(struct kvs_core *core, const struct kvs_core_event *event,
                     struct common_error *ret_error,
                     struct kvs_core_actions *ret_actions)
{
    return event->type == KVS_CORE_SUBMIT
               ? common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                  "not in this step")
               : core->ops->step(core, event, ret_error, ret_actions);
}

static enum rpcrt_code
step_without_transfers(struct kvs_core *core,
                       const struct kvs_core_event *event,
                       struct common_error *ret_error,
                       struct kvs_core_actions *ret_actions)
{
    return event->type == KVS_CORE_TRANSFER
               ? common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                  "this core transfers nothing")
               : core->ops->step(core, event, ret_error, ret_actions);
}

const struct kvs_core_ops *
sim_steps_core(struct sim_member *member)
{
    member->table = *member->core;
    if (member->sim->no_transfers) {
        member->table.step = step_without_transfers;
    }
    /* Members have entries of their own to submit, even without clients. */
    if (!sim_has(member->sim, SIM_STEP_LOG)) {
        member->table.step = step_without_entries;
    }
    return &member->table;
}

void
sim_steps_found(struct sim *sim)
{
    struct kvs_applied first = {
        .index = KVS_BOOTSTRAP_INDEX,
        .term = KVS_BOOTSTRAP_TERM,
        .configuration = {.index = KVS_BOOTSTRAP_INDEX, .n = sim->n_members}};
    uint8_t bytes[KVS_MARK_SIZE_MAX];
    struct kvs_slice mark = {.data = bytes};
    struct common_error error;
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        struct kvs_peer *peer = &first.configuration.members[i];

        sim_member_equip(sim, i);
        *peer =
            (struct kvs_peer){.id = sim->members[i].disk->id, .voter = true};
        (void)snprintf(peer->address, sizeof(peer->address), "%s",
                       sim->members[i].address);
    }
    mark.size = kvs_applied_encode(&first, bytes);
    for (i = 0; i < sim->n_members; i++) {
        struct sim_disk *disk = sim->members[i].disk;
        const struct sim_store *store = sim->members[i].store;

        disk->term = KVS_BOOTSTRAP_TERM;
        if (disk->base.ops->reset(&disk->base, KVS_BOOTSTRAP_INDEX + 1,
                                  &error) != RPCRT_OK ||
            kvs_engine_set_mark(store->memory, mark, 0, &error) != RPCRT_OK ||
            kvs_engine_set_mark(store->settled, mark, 0, &error) != RPCRT_OK) {
            sim_fault(sim, "no cluster: %s", error.text);
        }
    }
}

void
sim_steps_check_member(struct sim *sim, const struct sim_member *member)
{
    const struct kvs_core_state *state = &member->node->state;
    const struct kvs_log_entry *last =
        kvs_tail_get(&member->disk->appended, state->last);

    if (sim_has(sim, SIM_STEP_LOG) && state->role == KVS_CORE_LEADER &&
        member->leads_term != state->term &&
        (last == NULL || last->term != state->term)) {
        sim_fault(sim, "m%u " SIM_NO_NOOP, member->number,
                  (unsigned long long)state->term);
    }
    if (sim->queue.n > EVENTS_MAX) {
        sim_fault(sim,
                  "more than %u messages are on their way: does each answer "
                  "lead to several new messages?",
                  EVENTS_MAX);
    }
}

void
sim_steps_check_message(struct sim *sim, const struct sim_member *from,
                        const struct kvs_core_message *message)
{
    const struct sim_disk *disk = from->disk;
    bool has_voted = (message->type == TYPE(VOTED) && message->granted) ||
                     message->type == TYPE(VOTE);
    uint64_t vote = message->type == TYPE(VOTE) ? disk->id : message->peer;

    if (sim_has(sim, SIM_STEP_RESTART) && !message->pre_vote &&
        message->type <= TYPE(APPENDED) &&
        sim->options.what != SIM_BREAK_VOTE &&
        (disk->term < message->term || (has_voted && disk->vote != vote))) {
        SIM_UNSAFE(sim,
                   "persistent state (figure 2): m%u sends a message of term "
                   "%" PRIu64 ", but has not saved %s",
                   from->number, message->term,
                   disk->term < message->term ? "that term" : "its vote");
    }
}

/* What is wrong with a member, though it has had seconds to hear its leader. */
static void
check_follows(struct sim *sim, const struct sim_member *member,
              const struct sim_member *leader)
{
    const struct kvs_core_state *state = &member->node->state;
    uint64_t last = leader->node->state.last;

    if (state->leader != leader->disk->id) {
        sim_fault(
            sim,
            "m%u does not name m%u as its leader, though everything works "
            "(5.2)",
            member->number, leader->number);
    } else if (sim_has(sim, SIM_STEP_LOG) && state->commit < last) {
        sim_fault(sim,
                  "the leader m%u has entries up to %" PRIu64 ", but m%u has "
                  "them up to %" PRIu64 " and has committed up to %" PRIu64
                  ", though everything works (5.3)",
                  leader->number, last, member->number, state->last,
                  state->commit);
    }
}

void
sim_steps_check_end(struct sim *sim, uint64_t term)
{
    const struct sim_member *leader = sim_leader(sim);
    unsigned i;

    if (sim->result->fault[0] != '\0' || (leader == NULL && term == 0)) {
        return;
    }
    if (leader == NULL || leader->node->state.term != term) {
        sim_fault(sim,
                  "leaders keep changing, though everything works: heartbeats "
                  "have to keep the others from starting elections (5.2)");
        return;
    }
    check_follows(sim, leader, leader);
    for (i = 0; i < sim->n_members; i++) {
        check_follows(sim, &sim->members[i], leader);
    }
}
