/*
 * Connects a node to its Raft core: starts the core from the log, passes events
 * to it, and performs its actions.
 */
#include "kv/raft/node_inner.h"

#include <stdlib.h>

/* The maximum bytes of entry data in one message. A single entry may exceed
 * it. */
#define MESSAGE_BYTES_MAX (128u << 10)
/* The bytes of entry data after which a member is sent an extra heartbeat. */
#define HEARTBEAT_BYTES (32u << 10)

/* -- actions --------------------------------------------------------------- */

struct kvs_log_entry *
kvs_node_entry(struct kvs_node *node, uint64_t index)
{
    struct kvs_log_entry *entry = NULL;
    struct common_error error;

    if (node->log->ops->read(node->log, index, &error, &entry) != RPCRT_OK &&
        error.code != RPCRT_RESOURCE_EXHAUSTED) {
        kvs_node_stop(node, "read the log", &error);
    }
    return entry;
}

static void
entries_write(struct kvs_node *node, const struct kvs_core_actions *actions)
{
    uint64_t first = actions->entries[0]->index;

    if (node->written >= first) { /* The new entries replace some that were
                                     already written. */
        node->written = first - 1;
    }
    if (kvs_node_watched(node)) {
        kvs_node_observe_entries(node, actions->entries, actions->n_entries);
    }
    node->log->ops->append(node->log, actions->entries, actions->n_entries,
                           node->state.commit);
}

struct kvs_raft_message *
kvs_node_message(struct kvs_node *node, Kv__V1__ClusterMessage__Type type,
                 uint64_t to, size_t n_entries, struct kvs_slice data)
{
    struct kvs_raft_message *message =
        kvs_raft_message_new(type, n_entries, data);
    bool leads = node->state.role == KVS_CORE_LEADER;

    if (message != NULL) {
        message->from = node->id;
        message->to = to;
        message->core.term = node->state.term;
        message->full = leads ? node->full : node->store_full;
        message->backlog = leads ? node->backlog : node->own_backlog;
        message->lagging = kvs_node_is_lagging(node);
        message->pre_votes =
            leads ? node->pre_votes : node->options.core->pre_votes;
        message->stats = node->stats;
        message->stats.applied = node->applier.applied;
    }
    if (message != NULL && leads &&
        type == KV__V1__CLUSTER_MESSAGE__TYPE__APPEND) {
        kvs_node_add_fitness(node, message);
    }
    return message;
}

void
kvs_node_send(struct kvs_node *node, struct kvs_raft_message *message)
{
    const struct kvs_peer *member;

    if (message != NULL &&
        !kvs_node_vote_holds(node, &node->vote.outgoing, message)) {
        if (kvs_node_watched(node)) {
            kvs_node_observe_message(node, message);
        }
        member = kvs_configuration_find(node->state.configuration, message->to);
        node->world.send(node->world.arg, message,
                         member == NULL ? NULL : member->address);
    }
}

void
kvs_node_send_number(struct kvs_node *node, Kv__V1__ClusterMessage__Type type,
                     uint64_t to, uint64_t number, uint64_t index)
{
    struct kvs_raft_message *message =
        kvs_node_message(node, type, to, 0, (struct kvs_slice){NULL, 0});

    if (message != NULL) {
        message->number = number;
        message->core.index = index;
        kvs_node_send(node, message);
    }
}

/* Add entries from the log to `message`, up to MESSAGE_BYTES_MAX, and advance
 * `left` past them. `ret_bytes` gets their size. Returns false if an entry can't
 * be read. */
static bool
entries_add(struct kvs_node *node, struct kvs_raft_message *message,
            struct kvs_core_message *left, size_t *ret_bytes)
{
    size_t bytes = 0;

    while (left->n_entries > 0) {
        struct kvs_log_entry *entry = kvs_node_entry(node, left->index + 1);

        if (entry == NULL) {
            return false;
        }
        if (bytes > 0 && bytes + entry->size > MESSAGE_BYTES_MAX) {
            kvs_log_entry_free(entry);
            break;
        }
        kvs_raft_message_add(message, entry);
        bytes += entry->size;
        left->index++;
        left->index_term = entry->term;
        left->n_entries--;
        kvs_log_entry_free(entry);
    }
    *ret_bytes = bytes;
    return true;
}

/* Count the `bytes` of entries that an APPEND has taken to its receiver. Returns
 * true if a heartbeat should follow. */
static bool
heartbeat_is_due(struct kvs_node *node, const struct kvs_core_message *sent,
                 size_t bytes)
{
    struct kvs_peer_info *info;

    if (sent->type != KV__V1__CLUSTER_MESSAGE__TYPE__APPEND || sent->quiet ||
        !node->options.core->takes_heartbeats) {
        return false;
    }
    info = kvs_node_peer_info(node, sent->peer);
    info->entry_bytes = bytes > 0 ? info->entry_bytes + bytes : 0;
    if (info->entry_bytes < HEARTBEAT_BYTES) {
        return false;
    }
    info->entry_bytes = 0;
    return true;
}

/* Send an APPEND without entries, at the position of `left`. A member confirms
 * entries only once they are on its disk, but answers a heartbeat at once. On a
 * slow link, the core's own heartbeats queue behind all commands in flight, so
 * without this one a short wait for the disks would make the leader step down. */
static void
heartbeat_insert(struct kvs_node *node, const struct kvs_core_message *left)
{
    struct kvs_raft_message *message = kvs_node_message(
        node, left->type, left->peer, 0, (struct kvs_slice){NULL, 0});

    if (message != NULL) {
        struct kvs_core_message empty = *left;

        empty.entries = message->core.entries;
        empty.n_entries = 0;
        message->core = empty;
        kvs_node_send(node, message);
    }
}

/* Send a message from the core, split into several if its entries are large. If
 * out of memory, drop the message as the network might. */
static void
message_send(struct kvs_node *node, const struct kvs_core_message *core)
{
    struct kvs_core_message left = *core;

    if (core->type == KV__V1__CLUSTER_MESSAGE__TYPE__INSTALL) {
        kvs_node_snapshot_schedule(node, core);
        return;
    }
    do {
        struct kvs_raft_message *message =
            kvs_node_message(node, core->type, core->peer, left.n_entries,
                             (struct kvs_slice){NULL, 0});
        size_t bytes;

        if (message == NULL) {
            return;
        }
        left.entries = message->core.entries;
        message->core = left;
        message->core.n_entries = 0;
        if (!entries_add(node, message, &left, &bytes)) {
            kvs_raft_message_free(message);
            return;
        }
        kvs_node_send(node, message);
        if (heartbeat_is_due(node, core, bytes)) {
            heartbeat_insert(node, &left);
        }
    } while (left.n_entries > 0);
}

/* -- the core's clock ------------------------------------------------------ */

static int64_t
core_time(const struct kvs_pace *pace, int64_t world_ms)
{
    int64_t elapsed_ms = world_ms - pace->since_ms;

    return pace->core_ms + (elapsed_ms > 0 ? elapsed_ms / pace->slowdown : 0);
}

static int64_t
core_now(const struct kvs_node *node)
{
    return core_time(&node->pace, kvs_node_now(node));
}

/* Get the core's state, with `due_ms` converted to the world's clock. */
static void
core_get_state(const struct kvs_node *node, struct kvs_core_state *ret_state)
{
    const struct kvs_pace *pace = &node->pace;

    node->options.core->get_state(node->core, ret_state);
    ret_state->due_ms =
        pace->since_ms + (ret_state->due_ms - pace->core_ms) * pace->slowdown;
}

void
kvs_node_pause_clock(struct kvs_node *node, int64_t from_ms, int64_t until_ms)
{
    node->pace.core_ms = core_time(&node->pace, from_ms);
    node->pace.since_ms = until_ms;
    if (node->core != NULL) {
        core_get_state(node, &node->state);
    }
}

void
kvs_node_slow_down(struct kvs_node *node, uint32_t slowdown)
{
    common_monitor_lock(&node->monitor);
    node->pace = (struct kvs_pace){.slowdown = slowdown,
                                   .since_ms = kvs_node_now(node),
                                   .core_ms = core_now(node)};
    if (node->core != NULL) {
        core_get_state(node, &node->state);
    }
    node->world.wake(node->world.arg);
    kvs_node_run_and_unlock(node);
}

/* -- events ---------------------------------------------------------------- */

/* Log that this member has suspended voting because it may have lost data, or
 * that it votes again. */
static void
regain_report(struct kvs_node *node)
{
    uint64_t regain = node->state.regain;

    kvs_node_report(
        node,
        regain == 0            ? RPCRT_LOG_INFO
        : regain == UINT64_MAX ? RPCRT_LOG_WARNING
                               : RPCRT_LOG_ERROR,
        "%s",
        regain == 0 ? "has all that was committed, and votes again"
        : regain == UINT64_MAX
            ? "may have old data: it gives no vote until a leader has sent it "
              "all that is committed"
            : "has forgotten what it had confirmed: its data came back from an "
              "old copy, or its disk loses writes. It gives no vote until the "
              "leader has sent it all that is committed");
}

/* Refresh node->state from the core after an event, and react to a change of
 * leader, term, timer or recovery state. */
static void
state_update(struct kvs_node *node)
{
    struct kvs_core_state before = node->state;
    struct kvs_core_state *state = &node->state;

    core_get_state(node, state);
    if (before.role == KVS_CORE_CANDIDATE && state->role != before.role) {
        int64_t now_ms = kvs_node_now(node);

        /* End any pause that vote_end() has allowed for this election. */
        kvs_node_pause_clock(node, now_ms, now_ms);
    }
    if (state->role == KVS_CORE_LEADER &&
        (before.role != KVS_CORE_LEADER || before.term != state->term)) {
        /* The last entry is the new leader's EMPTY entry, which follows
         * everything that earlier leaders committed. */
        node->reader.term_index = state->last;
        node->leads_ms = kvs_node_now(node);
        kvs_node_peers_forget(node);
        kvs_node_fitness_lead(node);
        kvs_node_report(node, RPCRT_LOG_INFO, "leads in term %llu",
                        (unsigned long long)state->term);
    }
    if (state->leader != 0 || before.leader != 0) {
        node->led_ms = kvs_node_now(node);
    }
    if (state->leader != before.leader || state->term != before.term) {
        node->changed = true;
        node->world.wake(node->world.arg);
    }
    if (state->due_ms < before.due_ms) {
        node->world.wake(node->world.arg);
    }
    if ((state->regain == 0) != (before.regain == 0)) {
        regain_report(node);
    }
    if (kvs_node_watched(node)) {
        kvs_node_observe_status(node);
    }
}

/* Perform the core's actions in the order that core.h requires: save the vote,
 * write the entries, send the messages. The log keeps the order of the first
 * two, and messages wait for the vote in node_vote.c. The state is refreshed
 * first, because messages may go to members that were just added. */
static void
actions_carry_out(struct kvs_node *node, const struct kvs_core_actions *actions)
{
    size_t i;

    state_update(node);
    if (actions->save_vote) {
        kvs_node_vote_start(node);
    }
    if (actions->n_entries > 0) {
        entries_write(node, actions);
    }
    kvs_node_time_entries(node, actions->n_entries > 0);
    for (i = 0; i < actions->n_messages && node->stopped[0] == '\0'; i++) {
        message_send(node, &actions->messages[i]);
    }
    if (actions->install && node->vote.saving) {
        node->vote.install = true;
    } else if (actions->install) {
        kvs_node_snapshot_fetch(node);
    }
}

static bool
log_reserve(struct kvs_node *node, size_t n_entries)
{
    return node->log->ops->reserve == NULL ||
           node->log->ops->reserve(node->log, n_entries);
}

/* Reserve the log's memory for the entries that an event may add, including a
 * new leader's EMPTY entry. Returns false if the event must be dropped, which
 * Raft tolerates as it does a lost message or a late timer. */
static bool
event_reserve(struct kvs_node *node, const struct kvs_core_event *event)
{
    switch (event->type) {
    case KVS_CORE_RECEIVE:
        return log_reserve(node, event->message->n_entries + 1);
    case KVS_CORE_SUBMIT:
    case KVS_CORE_TIME:
    case KVS_CORE_LOST:
        return log_reserve(node, 1);
    default:
        return true;
    }
}

enum rpcrt_code
kvs_node_step(struct kvs_node *node, struct kvs_core_event *event,
              struct common_error *ret_error)
{
    struct kvs_core_actions actions = {.save_vote = false};
    struct common_error error;
    enum rpcrt_code code;

    ret_error = ret_error == NULL ? &error : ret_error;
    if (node->core == NULL || node->stopped[0] != '\0') {
        return common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                "this member has stopped");
    }
    if (node->vote.saving) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "this member is saving its vote");
    }
    if (!event_reserve(node, event)) {
        return common_error_no_memory(ret_error);
    }
    event->now_ms = core_now(node);
    event->pre_votes = node->pre_votes;
    code = node->options.core->step(node->core, event, ret_error, &actions);
    if (code == RPCRT_FAILED_PRECONDITION) {
        return code;
    }
    if (code != RPCRT_OK) {
        kvs_node_stop(node, "go on", ret_error);
        return code;
    }
    actions_carry_out(node, &actions);
    return RPCRT_OK;
}

enum rpcrt_code
kvs_node_submit(struct kvs_node *node, enum kvs_log_entry_kind kind,
                struct kvs_slice data, uint32_t checksum,
                struct common_error *ret_error)
{
    struct kvs_log_entry *entry = kvs_log_entry_new(kind, 0, 0, data);
    struct kvs_core_event event = {
        .type = KVS_CORE_SUBMIT, .n_entries = 1, .entries = &entry};
    enum rpcrt_code code;

    if (entry == NULL) {
        return common_error_no_memory(ret_error);
    }
    entry->checksum = checksum != 0 ? checksum : kvs_log_checksum(data);
    code = kvs_node_step(node, &event, ret_error);
    kvs_log_entry_free(entry);
    return code;
}

/* -- startup --------------------------------------------------------------- */

/* Read the whole log into `entries`, for opening the core. Only CONFIGURATION
 * entries keep their data. */
static enum rpcrt_code
entries_load(struct kvs_node *node, const struct kvs_log_saved *log,
             struct kvs_log_entry **entries, struct common_error *ret_error)
{
    size_t n = (size_t)(log->last + 1 - log->first);
    size_t i;

    for (i = 0; i < n; i++) {
        struct kvs_log_entry *entry = NULL;

        if (node->log->ops->read(node->log, log->first + i, ret_error,
                                 &entry) != RPCRT_OK) {
            return ret_error->code;
        }
        entries[i] = entry;
        if (entry->kind != KVS_LOG_CONFIGURATION) {
            entries[i] =
                kvs_log_entry_new(entry->kind, entry->term, entry->index,
                                  (struct kvs_slice){NULL, 0});
            kvs_log_entry_free(entry);
            if (entries[i] == NULL) {
                return common_error_no_memory(ret_error);
            }
        }
    }
    return RPCRT_OK;
}

/* Return true if the log is left over from a bootstrap that was interrupted
 * before it saved the store's mark. */
static bool
bootstrap_unfinished(const struct kvs_applied *applied,
                     const struct kvs_log_saved *log)
{
    return applied->index == 0 && log->first == KVS_BOOTSTRAP_INDEX + 1 &&
           log->last == KVS_BOOTSTRAP_INDEX && log->term <= KVS_BOOTSTRAP_TERM;
}

/* Make the log consistent with the store. A store installed from a snapshot may
 * be ahead of the log or conflict with it; the log is then reset to start after
 * the store's last entry. Returns FAILED_PRECONDITION if there is a gap between
 * store and log. */
static enum rpcrt_code
log_fit(struct kvs_node *node, struct kvs_log_saved *log,
        struct common_error *ret_error)
{
    const struct kvs_applied *applied = &node->applier.state;
    struct kvs_log_entry *entry = NULL;
    bool unfinished = bootstrap_unfinished(applied, log);
    bool fits = !unfinished && log->last >= applied->index;

    if (!unfinished && applied->index + 1 < log->first) {
        return common_error_set(
            ret_error, RPCRT_FAILED_PRECONDITION,
            "the store ends at entry %llu, and the log begins at %llu: they do "
            "not belong together",
            (unsigned long long)applied->index, (unsigned long long)log->first);
    }
    if (fits && applied->index >= log->first) {
        if (node->log->ops->read(node->log, applied->index, ret_error,
                                 &entry) != RPCRT_OK) {
            return ret_error->code;
        }
        fits = entry->term == applied->term;
        kvs_log_entry_free(entry);
    }
    if (fits) {
        return RPCRT_OK;
    }
    log->first = applied->index + 1;
    log->last = applied->index;
    log->commit = 0;
    return node->log->ops->reset(node->log, log->first, ret_error);
}

static enum rpcrt_code
core_start(struct kvs_node *node, const struct kvs_log_saved *log,
           struct kvs_log_entry **entries, struct common_error *ret_error)
{
    const struct kvs_applied *applied = &node->applier.state;
    const struct kvs_core_saved saved = {
        .term = log->term,
        .vote = log->vote,
        .index = applied->index,
        .index_term = applied->term,
        .configuration = &applied->configuration,
        .commit = log->commit,
        .n_entries = (size_t)(log->last + 1 - log->first),
        .entries = entries};
    const struct kvs_core_options options = {
        .id = node->id,
        .election_ms = node->options.election_ms,
        .heartbeat_ms = node->options.heartbeat_ms,
        .seed = node->world.random(node->world.arg),
        .name = node->options.core->name};
    struct kvs_core_actions actions = {.save_vote = false};

    if (!log_reserve(node, 1)) {
        return common_error_no_memory(ret_error);
    }
    if (node->options.core->open(&options, &saved, core_now(node), ret_error,
                                 &actions, &node->core) != RPCRT_OK) {
        return ret_error->code;
    }
    actions_carry_out(node, &actions);
    kvs_node_vote_wait(node); /* A disk that fails must fail the start. */
    return RPCRT_OK;
}

/* Apply the entries known to be committed before the first read, because the
 * store may have lost its latest changes in a crash. Don't wait for a full disk.
 * Returns false if an entry couldn't be read. */
static bool
committed_reapply(struct kvs_node *node)
{
    while (kvs_node_apply_committed(node)) {
        if (node->applier.has_more) {
            continue;
        }
        if (!kvs_node_runs(node) || node->applier.now.entry == NULL ||
            kvs_engine_lacks_space(node->store)) {
            return true;
        }
        kvs_engine_flush(node->store);
        kvs_node_finish_applied(node);
    }
    return false;
}

enum rpcrt_code
kvs_node_core_open(struct kvs_node *node, struct common_error *ret_error)
{
    struct kvs_log_saved log;
    struct kvs_log_entry **entries;
    size_t n;
    size_t i;

    kvs_node_vote_wait(node); /* The new core begins with the saved vote. */
    if (node->core != NULL) {
        node->options.core->close(node->core);
        node->core = NULL;
        node->state.configuration =
            &node->applier.state.configuration; /* The old pointer referred to
                                                   memory of the closed core. */
    }
    node->log->ops->load(node->log, &log);
    /* The log may still hold entries that were already compacted. */
    if (log.first < node->first && node->first <= log.last + 1) {
        log.first = node->first;
    }
    if (log_fit(node, &log, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    node->id = log.member;
    node->first = log.first;
    node->written = log.last;
    n = (size_t)(log.last + 1 - log.first);
    entries = calloc(n + 1, sizeof(*entries));
    if (entries == NULL) {
        return common_error_no_memory(ret_error);
    }
    if (entries_load(node, &log, entries, ret_error) == RPCRT_OK) {
        ret_error->code = core_start(node, &log, entries, ret_error);
    }
    for (i = 0; i < n; i++) {
        kvs_log_entry_free(entries[i]);
    }
    free(entries);
    if (!committed_reapply(node)) {
        (void)common_error_no_memory(ret_error);
    }
    return node->stopped[0] == '\0' ? ret_error->code
                                    : kvs_node_check(node, ret_error);
}

void
kvs_node_core_reopen(struct kvs_node *node)
{
    struct common_error error;
    enum rpcrt_code code = kvs_node_core_open(node, &error);

    if (code != RPCRT_OK && code != RPCRT_RESOURCE_EXHAUSTED) {
        kvs_node_stop(node, "read the log again", &error);
    }
}
