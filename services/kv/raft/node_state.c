/*
 * Tracks and reports the state of a member and its peers: role, health, silence
 * and progress.
 */
#include "kv/raft/node_inner.h"

/* How long a member's loss of acknowledged entries stays visible to
 * operators. */
#define DATA_LOSS_REPORT_MS 3600000
/* The time allowed after each snapshot part for installing the snapshot, before
 * the receiver's stall timer starts. */
#define INSTALL_MS 30000

struct kvs_peer_info *
kvs_node_peer_info(struct kvs_node *node, uint64_t id)
{
    /* An unknown member gets a free slot, or else the slot of the
     * longest-silent member. */
    struct kvs_peer_info *slot = &node->peers[0];
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        struct kvs_peer_info *peer = &node->peers[i];

        if (peer->id == id) {
            return peer;
        }
        if (slot->id != 0 &&
            (peer->id == 0 || peer->heard_ms < slot->heard_ms)) {
            slot = peer;
        }
    }
    kvs_snapshot_offer_end(&slot->offer);
    *slot = (struct kvs_peer_info){.id = id};
    return slot;
}

const struct kvs_peer_info *
kvs_node_peer_find(const struct kvs_node *node, uint64_t id)
{
    static const struct kvs_peer_info unknown;
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (node->peers[i].id == id) {
            return &node->peers[i];
        }
    }
    return &unknown;
}

void
kvs_node_peers_forget(struct kvs_node *node)
{
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        kvs_snapshot_offer_end(&node->peers[i].offer);
        node->peers[i] = (struct kvs_peer_info){.id = 0};
    }
}

/* A leader replicates nothing to members outside its configuration. A member
 * that missed its removal learns of it from a REMOVED message, such as the
 * reply to its vote request. That message counts while the member has no
 * leader, if the sender's configuration is newer than the member's. */
bool
kvs_node_is_removed(const struct kvs_node *node)
{
    const struct kvs_configuration *configuration = node->state.configuration;

    return configuration != NULL && configuration->n > 0 &&
           (kvs_configuration_find(configuration, node->id) == NULL ||
            (node->state.leader == 0 && node->removed > configuration->index));
}

bool
kvs_node_notify_removed(struct kvs_node *node, uint64_t id)
{
    const struct kvs_configuration *configuration = node->state.configuration;
    bool removed = !node->state.changing && configuration->n > 0 &&
                   kvs_configuration_find(configuration, id) == NULL;

    if (removed) {
        kvs_node_send_number(node, KV__V1__CLUSTER_MESSAGE__TYPE__REMOVED, id,
                             0, configuration->index);
    }
    return removed;
}

void
kvs_node_receive_removed(struct kvs_node *node,
                         const struct kvs_raft_message *message)
{
    if (message->core.index > node->removed) {
        node->removed = message->core.index;
        /* If this member's configuration is newer, the member was added since,
         * and the sender doesn't know that yet. */
        if (node->removed > node->state.configuration->index) {
            kvs_node_report(node, RPCRT_LOG_WARNING,
                            "was removed from its cluster");
        }
    }
    /* The leader will send nothing more, and its silence would take a while to
     * notice. So the waiting writes fail now. */
    if (message->from == node->state.leader &&
        message->core.term == node->state.term) {
        kvs_node_fail_writes(node, KVS_NODE_REMOVED);
    }
}

/* -- progress -------------------------------------------------------------- */

/* Update `tracker` with the last index `reached`. Returns the time since which
 * the log or store has been behind `commit` without advancing. */
static int64_t
stalled_since(struct kvs_progress_tracker *tracker, uint64_t reached,
              uint64_t commit, int64_t now_ms)
{
    if (reached != tracker->reached || tracker->since_ms == 0 ||
        (reached >= commit && tracker->since_ms < now_ms)) {
        tracker->reached = reached;
        tracker->since_ms = now_ms;
    }
    return tracker->since_ms;
}

bool
kvs_node_is_silent(const struct kvs_node *node, uint64_t id)
{
    int64_t since_ms =
        kvs_node_now(node) - kvs_node_slowed(node, KVS_SILENT_MS);

    return id != node->id && node->leads_ms < since_ms &&
           kvs_node_peer_find(node, id)->heard_ms < since_ms;
}

int64_t
kvs_node_peer_stalled_ms(struct kvs_node *node, uint64_t id)
{
    struct kvs_peer_info *info = kvs_node_peer_info(node, id);
    int64_t now_ms = kvs_node_now(node);
    int64_t log_ms;
    int64_t store_ms;
    int64_t since_ms;

    if (info->heard_ms < now_ms - KVS_SILENT_MS) {
        info->log.since_ms = now_ms;
        info->store.since_ms = now_ms;
        return 0;
    }
    log_ms =
        stalled_since(&info->log, node->options.core->match(node->core, id),
                      node->state.commit, now_ms);
    /* A member that has applied nothing yet, such as one that joins, is judged
     * only by its log. */
    store_ms = stalled_since(&info->store,
                             info->stats.applied == 0 ? UINT64_MAX
                                                      : info->stats.applied,
                             node->state.commit, now_ms);
    since_ms = log_ms < store_ms ? log_ms : store_ms;
    return since_ms < now_ms ? now_ms - since_ms : 0;
}

void
kvs_node_snapshot_sent(struct kvs_node *node, uint64_t number)
{
    size_t i;

    common_monitor_lock(&node->monitor);
    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        if (node->peers[i].fetched_snapshot == number) {
            node->peers[i].log.since_ms = kvs_node_now(node) + INSTALL_MS;
            node->peers[i].store.since_ms = node->peers[i].log.since_ms;
        }
    }
    kvs_node_unlock(node);
}

/* Return the higher of this member's commit index and the last one that a
 * leader sent. */
static uint64_t
known_commit(const struct kvs_node *node)
{
    return node->state.commit > node->leader_commit ? node->state.commit
                                                    : node->leader_commit;
}

/* Advance `current_ms` if the store has reached `goal`, and set the next goal.
 * A slow store never has the very latest entry, so it is measured against an
 * earlier commit index. */
static void
freshness_update(struct kvs_node *node)
{
    if (node->applier.applied < node->goal) {
        return;
    }
    node->current_ms = node->goal_ms;
    if (node->state.leader != 0) {
        node->goal = known_commit(node);
        node->goal_ms = kvs_node_now(node);
    }
}

/* Return the latest time at which the store is known to have been up to date,
 * from freshness_update() or from a confirmed read. */
static int64_t
current_ms(const struct kvs_node *node)
{
    int64_t ms =
        node->applier.applied >= node->goal ? node->goal_ms : node->current_ms;

    return ms > node->reader.fresh_ms ? ms : node->reader.fresh_ms;
}

int64_t
kvs_node_own_stalled_ms(struct kvs_node *node)
{
    int64_t now_ms = kvs_node_now(node);

    if ((node->state.leader == 0 && !node->vote.saving) ||
        node->fetch.number != 0) {
        node->tracker.since_ms = now_ms;
    }
    return now_ms - stalled_since(&node->tracker, node->applier.applied,
                                  known_commit(node), now_ms);
}

void
kvs_node_check_progress(struct kvs_node *node)
{
    bool stalled =
        kvs_node_own_stalled_ms(node) >= kvs_node_slowed(node, KVS_STALLED_MS);

    if (stalled && !node->stalled) {
        kvs_node_report(
            node, RPCRT_LOG_ERROR,
            "does not get on: its store lacks entries that the "
            "others have, and the latest state can't be read "
            "here. %s",
            node->applier.no_memory || kvs_engine_lacks_memory(node->store)
                ? "It is out of memory"
            : kvs_engine_lacks_space(node->store) ? "Its disk is full"
                                                  : "See to its disk");
    } else if (!stalled && node->stalled) {
        kvs_node_report(node, RPCRT_LOG_INFO, "gets on again");
    }
    node->stalled = stalled;
}

void
kvs_node_check_leader(struct kvs_node *node)
{
    const struct kvs_configuration *configuration = node->state.configuration;
    bool leaderless = node->state.leader == 0 && configuration != NULL &&
                      configuration->n > 0 && !kvs_node_is_removed(node) &&
                      kvs_node_now(node) - node->led_ms >
                          kvs_node_slowed(node, KVS_SILENT_MS);

    freshness_update(node);
    if (leaderless != node->leaderless) {
        node->leaderless = leaderless;
        kvs_node_report(node, leaderless ? RPCRT_LOG_WARNING : RPCRT_LOG_INFO,
                        "%s",
                        leaderless ? "has no leader: nothing can be changed, "
                                     "nor the latest state be read"
                                   : "has a leader again");
    }
}

void
kvs_node_check_peers(struct kvs_node *node)
{
    const struct kvs_configuration *configuration = node->state.configuration;
    size_t i;

    for (i = 0; i < configuration->n; i++) {
        const struct kvs_peer *peer = &configuration->members[i];
        struct kvs_peer_info *info = kvs_node_peer_info(node, peer->id);
        bool silent = kvs_node_is_silent(node, peer->id);
        bool stalled =
            peer->id != node->id && kvs_node_peer_stalled_ms(node, peer->id) >=
                                        kvs_node_slowed(node, KVS_STALLED_MS);

        if (stalled != info->stalled) {
            info->stalled = stalled;
            kvs_node_report(
                node, stalled ? RPCRT_LOG_ERROR : RPCRT_LOG_INFO,
                stalled ? "sees that %s does not get on, at entry "
                          "%llu of %llu: see to its disk and its log"
                        : "sees that %s gets on again, at entry %llu "
                          "of %llu",
                peer->address, (unsigned long long)info->log.reached,
                (unsigned long long)node->state.commit);
        }

        if (silent != info->silent) {
            info->silent = silent;
            kvs_node_report(node, silent ? RPCRT_LOG_WARNING : RPCRT_LOG_INFO,
                            silent ? "does not hear of %s"
                                   : "hears of %s again",
                            peer->address);
        }
    }
}

void
kvs_node_check_regain(struct kvs_node *node, uint64_t id)
{
    struct kvs_peer_info *info = kvs_node_peer_info(node, id);
    const struct kvs_peer *peer =
        kvs_configuration_find(node->state.configuration, id);
    uint64_t regain = node->options.core->regain == NULL
                          ? 0
                          : node->options.core->regain(node->core, id);

    if (peer != NULL && regain != 0 && info->regain == 0) {
        info->forgot_ms = kvs_node_now(node);
        kvs_node_report(
            node, RPCRT_LOG_ERROR,
            "sends %s what that member had confirmed and has no more: its data "
            "came back from an old copy, or its disk loses writes. It has no "
            "vote until it has all up to entry %llu",
            peer->address, (unsigned long long)regain);
    } else if (peer != NULL && regain == 0 && info->regain != 0) {
        kvs_node_report(node, RPCRT_LOG_INFO,
                        "sees that %s has again what it had confirmed",
                        peer->address);
    }
    info->regain = regain;
}

Kv__V1__ClusterRole
kvs_node_role(const struct kvs_node *node)
{
    const struct kvs_configuration *configuration = node->state.configuration;
    const struct kvs_peer *self =
        configuration == NULL ? NULL
                              : kvs_configuration_find(configuration, node->id);

    if (node->stopped[0] != '\0' || kvs_node_is_removed(node)) {
        return KV__V1__CLUSTER_ROLE__OUT;
    }
    if (self == NULL) {
        return KV__V1__CLUSTER_ROLE__NEW;
    }
    switch (node->state.role) {
    case KVS_CORE_LEADER:
        return KV__V1__CLUSTER_ROLE__LEADER;
    case KVS_CORE_CANDIDATE:
        return KV__V1__CLUSTER_ROLE__CANDIDATE;
    case KVS_CORE_FOLLOWER:
        break;
    }
    return self->voter ? KV__V1__CLUSTER_ROLE__FOLLOWER
                       : KV__V1__CLUSTER_ROLE__LEARNER;
}

enum kvs_node_health
kvs_node_health(struct kvs_node *node)
{
    struct common_error error;
    enum kvs_node_health health = KVS_NODE_READY;

    common_monitor_lock(&node->monitor);
    if (kvs_node_role(node) == KV__V1__CLUSTER_ROLE__NEW) {
        health = KVS_NODE_NEW;
    } else if (kvs_node_check(node, &error) != RPCRT_OK ||
               kvs_node_is_removed(node)) {
        health = KVS_NODE_OUT;
    } else if (kvs_node_check_leaderless(node, &error) != RPCRT_OK) {
        health = KVS_NODE_CUT_OFF;
    } else if (node->state.leader == 0) {
        health = KVS_NODE_LEADERLESS;
    } else if (node->stalled) {
        health = KVS_NODE_STALLED;
    }
    kvs_node_unlock(node);
    return health;
}

uint64_t
kvs_node_leads(struct kvs_node *node)
{
    uint64_t term;

    common_monitor_lock(&node->monitor);
    term = node->state.role == KVS_CORE_LEADER && kvs_node_runs(node) &&
                   node->applier.applied >= node->reader.term_index
               ? node->state.term
               : 0;
    kvs_node_unlock(node);
    return term;
}

void
kvs_node_set_lease_term(struct kvs_node *node, uint64_t term)
{
    common_monitor_lock(&node->monitor);
    node->lease_term = term;
    kvs_node_unlock(node);
}

/* Fill in the state of member `id`. A non-leader knows only its own state, and
 * leaves `ret_state` unchanged for other members. [lock] */
static void
peer_state_get(struct kvs_node *node, uint64_t id,
               struct kvs_node_peer_state *ret_state)
{
    const struct kvs_peer_info *info;

    if (id == node->id) {
        *ret_state = (struct kvs_node_peer_state){
            .match = node->written,
            .heard_ms = kvs_node_now(node),
            .full = node->store_full,
            .regain = node->state.regain,
            .still_ms = kvs_node_own_stalled_ms(node),
            .stats = node->stats};
        ret_state->stats.applied = node->applier.applied;
    } else if (node->core != NULL && node->state.role == KVS_CORE_LEADER) {
        info = kvs_node_peer_info(node, id);
        *ret_state = (struct kvs_node_peer_state){
            .match = node->options.core->match(node->core, id),
            .heard_ms = info->heard_ms,
            .full = info->full,
            .forgot_ms =
                kvs_node_now(node) - info->forgot_ms < DATA_LOSS_REPORT_MS
                    ? info->forgot_ms
                    : 0,
            .regain = info->regain,
            .still_ms = kvs_node_peer_stalled_ms(node, id),
            .stats = info->stats};
    }
}

void
kvs_node_get_state(struct kvs_node *node, struct kvs_node_state *ret_state)
{
    size_t i;

    common_monitor_lock(&node->monitor);
    *ret_state = (struct kvs_node_state){.id = node->id,
                                         .role = kvs_node_role(node),
                                         .core = node->state,
                                         .first = node->first,
                                         .full = node->full,
                                         .fitness = kvs_node_fitness(node),
                                         .others_fit = node->fitness.others_fit,
                                         .slowdown = node->pace.slowdown,
                                         .now_ms = kvs_node_now(node),
                                         .leads_ms = node->leads_ms,
                                         .current_ms = current_ms(node)};
    memcpy(ret_state->stopped, node->stopped, sizeof(node->stopped));
    if (node->state.configuration != NULL) {
        ret_state->configuration = *node->state.configuration;
    }
    ret_state->core.configuration = NULL;
    for (i = 0; i < ret_state->configuration.n; i++) {
        peer_state_get(node, ret_state->configuration.members[i].id,
                       &ret_state->peers[i]);
    }
    kvs_node_unlock(node);
}
