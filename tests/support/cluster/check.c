/*
 * What must hold of the members after every step, and at the end. Names are
 * those of Ongaro and Ousterhout (2014), figure 3. See sim.h.
 */
#include "tests/support/cluster/inner.h"

#include <stdlib.h>

static uint64_t
hash_of(const struct kvs_log_entry *entry)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325) + (uint64_t)entry->kind;
    size_t i;

    for (i = 0; i < entry->size; i++) {
        hash = (hash ^ entry->data[i]) * UINT64_C(0x100000001b3);
    }
    return hash;
}

/* -- Election Safety: one leader a term ------------------------------------ */

static void
check_leader(struct sim *sim, struct sim_member *member)
{
    uint64_t term = member->node->state.term;
    uint64_t id = member->disk->id;

    if (member->node->state.role != KVS_CORE_LEADER) {
        member->leads_term = 0;
        return;
    }
    if (term >= sim->n_terms) {
        size_t n = (size_t)term * 2 + 64;

        sim->leaders = realloc(sim->leaders, n * sizeof(*sim->leaders));
        if (sim->leaders == NULL) {
            abort();
        }
        memset(sim->leaders + sim->n_terms, 0,
               (n - sim->n_terms) * sizeof(*sim->leaders));
        sim->n_terms = n;
    }
    if (sim->leaders[term] != 0 && sim->leaders[term] != id) {
        const struct sim_member *first =
            sim_member_find(sim, sim->leaders[term]);

        SIM_UNSAFE(sim,
                   "Election Safety: term %llu has two leaders, %.2s and m%u",
                   (unsigned long long)term,
                   first == NULL ? "m?" : first->address, member->number);
    }
    if (sim->leaders[term] == 0) {
        sim->result->elections++;
        sim_note(sim, term << 8 | member->number);
    }
    sim->leaders[term] = id;
}

/* -- Leader Append-Only ---------------------------------------------------- */

void
sim_check_append(struct sim_disk *disk, uint64_t first)
{
    struct sim_member *member = &disk->sim->members[disk->member];

    /* It is told of before the core's new state is known: so this is what it
     * was when the log was last written to. */
    if (member->node != NULL && member->leads_term != 0 &&
        !disk->vote_pending && member->leads_term == disk->term &&
        first <= member->leads_last) {
        SIM_UNSAFE(
            disk->sim,
            "Leader Append-Only: m%u replaces its entry %llu in term %llu",
            disk->member, (unsigned long long)first,
            (unsigned long long)disk->term);
    }
}

/* -- Log Matching ---------------------------------------------------------- */

/* Entries of the same index and term are the same in all logs, and so are those
 * before them: which follows if each has the same term before it. */
void
sim_check_written(struct sim_disk *disk, const struct kvs_log_entry *entry)
{
    struct sim *sim = disk->sim;
    const struct kvs_log_entry *before =
        kvs_tail_get(&disk->log, entry->index - 1);
    uint64_t before_term = before == NULL ? 0 : before->term;
    struct sim_written *written;

    if (entry->index >= sim->n_written) {
        size_t n = (size_t)entry->index * 2 + 256;

        sim->written = realloc(sim->written, n * sizeof(struct sim_written *));
        if (sim->written == NULL) {
            abort();
        }
        memset(sim->written + sim->n_written, 0,
               (n - sim->n_written) * sizeof(struct sim_written *));
        sim->n_written = n;
    }
    written = sim->written[entry->index];
    while (written != NULL && written->term != entry->term) {
        written = written->next;
    }
    if (written == NULL) {
        written = sim_alloc(sizeof(*written));
        *written =
            (struct sim_written){entry->term, hash_of(entry), before_term,
                                 sim->written[entry->index]};
        sim->written[entry->index] = written;
    } else if (written->hash != hash_of(entry) ||
               (written->before != 0 && before_term != 0 &&
                written->before != before_term)) {
        SIM_UNSAFE(
            sim,
            "Log Matching: two logs have entry %llu of term %llu, but that "
            "of m%u differs there, or before it",
            (unsigned long long)entry->index, (unsigned long long)entry->term,
            disk->member);
    } else if (written->before == 0) {
        written->before = before_term;
    }
}

/* -- State Machine Safety, and with it what leads to it -------------------- */

static void
committed_grow(struct sim *sim, uint64_t index)
{
    if (index < sim->committed_size) {
        return;
    }
    sim->committed_size = (size_t)index * 2 + 256;
    sim->committed =
        realloc(sim->committed, sim->committed_size * sizeof(*sim->committed));
    if (sim->committed == NULL) {
        abort();
    }
}

static void
check_entry(struct sim *sim, const struct sim_member *member, uint64_t index)
{
    const struct kvs_log_entry *entry =
        kvs_tail_get(&member->disk->appended, index);
    struct sim_entry seen;

    if (entry == NULL) {
        entry = kvs_tail_get(&member->disk->log, index);
    }
    if (entry == NULL) {
        return; /* it has come with a state, or is gone already */
    }
    seen = (struct sim_entry){entry->term, hash_of(entry),
                              member->node->state.term};
    committed_grow(sim, index);
    if (index > sim->n_committed) {
        while (sim->n_committed < index - 1) {
            sim->committed[++sim->n_committed] = (struct sim_entry){0, 0, 0};
        }
        sim->committed[++sim->n_committed] = seen;
    } else if (sim->committed[index].term == 0) {
        sim->committed[index] = seen;
    } else if (sim->committed[index].term != seen.term ||
               sim->committed[index].hash != seen.hash) {
        SIM_UNSAFE(sim,
                   "State Machine Safety: m%u applies entry %llu of term %llu, "
                   "where another member has applied one of term %llu",
                   member->number, (unsigned long long)index,
                   (unsigned long long)seen.term,
                   (unsigned long long)sim->committed[index].term);
    }
}

/* Leader Completeness: who begins to lead has all that was committed in earlier
 * terms. He may be late: votes can reach a member that was paused when others
 * lead in later terms already. */
static void
check_complete(struct sim *sim, const struct sim_member *member)
{
    uint64_t index = sim->n_committed;
    const struct kvs_log_entry *entry;

    while (index > 0 &&
           (sim->committed[index].term == 0 ||
            sim->committed[index].committed >= member->node->state.term)) {
        index--;
    }
    entry = kvs_tail_get(&member->disk->appended, index);
    if (entry == NULL) {
        entry = kvs_tail_get(&member->disk->log, index);
    }
    if (member->node->state.last < index ||
        (entry != NULL && sim->committed[index].term != 0 &&
         entry->term != sim->committed[index].term)) {
        SIM_UNSAFE(sim,
                   "Leader Completeness: m%u leads in term %llu, and lacks the "
                   "committed entry %llu",
                   member->number, (unsigned long long)member->node->state.term,
                   (unsigned long long)index);
    }
}

void
sim_check_member(struct sim *sim, struct sim_member *member)
{
    const struct kvs_node *node = member->node;
    uint64_t given = node->applier.state.index;

    if (node->core == NULL) {
        return;
    }
    if (node->stopped[0] != '\0') {
        sim_fault(sim, "m%u has stopped: %s", member->number, node->stopped);
        return;
    }
    check_leader(sim, member);
    if (sim_is_lesson(sim)) {
        sim_steps_check_member(sim, member);
    }
    while (member->applied < given) {
        member->applied++;
        check_entry(sim, member, member->applied);
    }
    if (node->state.role == KVS_CORE_LEADER) {
        if (member->leads_term != node->state.term) {
            check_complete(sim, member);
        }
        member->leads_term = node->state.term;
        member->leads_last = node->state.last;
    }
}

/* -- at the end ------------------------------------------------------------ */

static bool
entry_add(void *arg, const struct kvs_entry *entry)
{
    uint64_t *hash = arg;
    size_t i;

    for (i = 0; i < entry->key.size; i++) {
        *hash = (*hash ^ entry->key.data[i]) * UINT64_C(0x100000001b3);
    }
    for (i = 0; i < entry->value.size; i++) {
        *hash = (*hash ^ entry->value.data[i]) * UINT64_C(0x100000001b3);
    }
    *hash = (*hash ^ entry->mod_revision) * UINT64_C(0x100000001b3);
    *hash = (*hash ^ entry->version) * UINT64_C(0x100000001b3);
    return true;
}

/* All members have the same keys. */
static void
check_stores(struct sim *sim)
{
    static const uint8_t first = 0;
    static const uint8_t behind = 0xff;
    uint64_t expected = 0;
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        uint64_t hash = 1;
        struct kvs_scan scan = {.span = {{&first, 1}, {&behind, 1}, false},
                                .visit = entry_add,
                                .arg = &hash};
        struct kvs_header header;
        struct common_error error;

        if (kvs_engine_scan(sim->members[i].store->memory, &scan, &error,
                            &header) != RPCRT_OK) {
            sim_fault(sim, "m%u can't be read: %s", i, error.text);
        }
        if (i == 0) {
            expected = hash;
        } else if (hash != expected) {
            SIM_UNSAFE(sim, "the store of m%u differs from that of m0", i);
        }
    }
}

/* The roster has every member where it is. */
static void
check_addresses(struct sim *sim, const struct sim_member *leader)
{
    unsigned i;

    for (i = 0; i < sim->n_members; i++) {
        const struct sim_member *member = &sim->members[i];
        const struct kvs_peer *peer = kvs_configuration_find(
            leader->node->state.configuration, member->disk->id);

        if (peer == NULL || strcmp(peer->address, member->address) != 0) {
            sim_fault(sim, "m%u is at %s, and the roster says %s", i,
                      member->address,
                      peer == NULL ? "nothing" : peer->address);
        }
    }
}

/* For who has to find out why. */
static void
members_trace(struct sim *sim)
{
    unsigned i;
    size_t k;

    for (i = 0; i < sim->n_members; i++) {
        const struct kvs_node *node = sim->members[i].node;
        const struct kvs_configuration *configuration =
            node->state.configuration;

        sim_trace(
            sim,
            "m%u is %llx: role %d term %llu commit %llu written %llu last "
            "%llu applied %llu first %llu fetches %llu; configuration of entry "
            "%llu:",
            i, (unsigned long long)node->id, (int)node->state.role,
            (unsigned long long)node->state.term,
            (unsigned long long)node->state.commit,
            (unsigned long long)node->written,
            (unsigned long long)node->state.last,
            (unsigned long long)node->applier.applied,
            (unsigned long long)node->first,
            (unsigned long long)node->fetch.number,
            (unsigned long long)configuration->index);
        for (k = 0; k < configuration->n; k++) {
            sim_trace(sim, "  %llx %s %s",
                      (unsigned long long)configuration->members[k].id,
                      configuration->members[k].address,
                      configuration->members[k].voter ? "votes" : "learns");
        }
    }
}

bool
sim_is_settled(struct sim *sim)
{
    const struct sim_member *leader = sim_leader(sim);

    return sim->n_busy == 0 && leader != NULL &&
           leader->node->state.configuration->n == sim->n_members &&
           !leader->node->state.changing;
}

void
sim_check_end(struct sim *sim)
{
    struct sim_member *leader = sim_leader(sim);
    struct linear_result judged;

    if (sim->result->fault[0] != '\0') {
        return;
    }
    members_trace(sim);
    if (leader == NULL) {
        sim_fault(sim, "nobody leads, though everything works");
        return;
    }
    if (sim->n_busy > 0) {
        sim_fault(sim, "%u clients have no answer, though everything works",
                  sim->n_busy);
        return;
    }
    if (leader->node->state.configuration->n != sim->n_members) {
        sim_fault(sim, "only %zu members belong to the cluster in the end",
                  leader->node->state.configuration->n);
        return;
    }
    check_stores(sim);
    check_addresses(sim, leader);
    judged = linear_check(&sim->history, LINEAR_MEMORY_MAX);
    if (judged.verdict == LINEAR_WRONG) {
        SIM_UNSAFE(sim, "not linearizable: %s\n%s", judged.why,
                   judged.op == NULL
                       ? ""
                       : history_show(&sim->history, judged.op, judged.other));
    }
}

void
sim_check_free(struct sim *sim)
{
    size_t i;

    for (i = 0; i < sim->n_written; i++) {
        while (sim->written[i] != NULL) {
            struct sim_written *next = sim->written[i]->next;

            free(sim->written[i]);
            sim->written[i] = next;
        }
    }
    free(sim->written);
    free(sim->committed);
    free(sim->leaders);
}
