/*
 * Snapshots and log compaction. A member that needs entries which the log no
 * longer has gets a copy of the whole store instead.
 *
 * The leader sends an INSTALL message with the snapshot's number. The other
 * member fetches the snapshot in parts, and replaces its store and log with it.
 */
#include "kv/raft/node_inner.h"

#include <stdlib.h>

/* The time that a member has to start fetching an offered snapshot. */
#define FETCH_MS 30000

/* -- sending --------------------------------------------------------------- */

void
kvs_snapshot_offer_end(struct kvs_snapshot_offer *offer)
{
    if (offer->snapshot != NULL) {
        kvs_snapshot_fini(offer->snapshot);
        free(offer->snapshot);
    }
    *offer = (struct kvs_snapshot_offer){.number = 0};
}

/* Create a snapshot of the store in `offer`, and decode its mark into
 * `applied`. Returns false on failure, or if the last entry is only partly
 * applied. The mark matches the snapshot, because the lock is held and creating
 * a snapshot waits for the store's pending writes. */
static bool
snapshot_make(struct kvs_node *node, struct kvs_snapshot_offer *offer,
              struct kvs_applied *applied)
{
    struct kvs_mark *mark = &offer->mark;
    struct common_error error;
    struct kvs_header header;

    offer->number = ++node->snapshot_number;
    offer->until_ms = kvs_node_now(node) + FETCH_MS;
    offer->snapshot = calloc(1, sizeof(*offer->snapshot));
    return offer->snapshot != NULL &&
           kvs_snapshot_init(offer->snapshot, node->store, &error) ==
               RPCRT_OK &&
           kvs_engine_mark(node->store, &error, &header, mark) == RPCRT_OK &&
           header.revision == offer->snapshot->walk.header.revision &&
           kvs_applied_of_mark(mark, applied) &&
           mark->part >= applied->n_writes;
}

void
kvs_node_snapshot_schedule(struct kvs_node *node,
                           const struct kvs_core_message *core)
{
    kvs_node_peer_info(node, core->peer)->offer.due = core->term;
    node->world.wake(node->world.arg);
}

/* Offer a snapshot to a member with an INSTALL message. Waits for the store.
 * [lock] */
static void
install_send(struct kvs_node *node, struct kvs_peer_info *peer)
{
    struct kvs_snapshot_offer *offer = &peer->offer;
    const struct kvs_mark *mark = &offer->mark;
    struct kvs_raft_message *message = NULL;
    struct kvs_applied applied;
    bool good = offer->number != 0 && kvs_applied_of_mark(mark, &applied) &&
                applied.index + 1 >= node->first;

    offer->due = 0;
    /* The member may be about to fetch the snapshot already offered, so that
     * snapshot is replaced only if the log no longer continues it. */
    if (!good) {
        kvs_snapshot_offer_end(offer);
        good = snapshot_make(node, offer, &applied);
    }
    if (good) {
        message = kvs_node_message(node, KV__V1__CLUSTER_MESSAGE__TYPE__INSTALL,
                                   peer->id, 0,
                                   (struct kvs_slice){mark->bytes, mark->size});
    }
    if (message == NULL) {
        kvs_snapshot_offer_end(offer); /* The core will request a snapshot
                                          again. */
        return;
    }
    message->number = offer->number;
    message->core.index = applied.index;
    message->core.index_term = applied.term;
    /* The core may offer a newer snapshot while the member still fetches an
     * older one. The older index is kept then, so that the log keeps the
     * entries after it. */
    if (peer->snapshot_index < node->first ||
        peer->snapshot_index <=
            node->options.core->match(node->core, peer->id)) {
        peer->snapshot_index = applied.index;
    }
    kvs_node_send(node, message);
}

void
kvs_node_snapshots_work(struct kvs_node *node, int64_t now_ms)
{
    size_t i;

    for (i = 0; i < KVS_MEMBERS_MAX; i++) {
        struct kvs_snapshot_offer *offer = &node->peers[i].offer;

        if (offer->due != 0 && offer->due == node->state.term &&
            node->state.role == KVS_CORE_LEADER) {
            /* While the store has queued writes, creating a snapshot could take
             * seconds. */
            if (node->applier.now.entry == NULL) {
                install_send(node, &node->peers[i]);
            }
        } else if (offer->number == 0 || now_ms >= offer->until_ms) {
            kvs_snapshot_offer_end(offer);
        }
    }
}

struct kvs_snapshot *
kvs_node_take_snapshot(struct kvs_node *node, uint64_t number)
{
    struct kvs_snapshot *snapshot = NULL;
    size_t i;

    common_monitor_lock(&node->monitor);
    for (i = 0; i < KVS_MEMBERS_MAX && snapshot == NULL; i++) {
        struct kvs_snapshot_offer *offer = &node->peers[i].offer;

        if (number != 0 && offer->number == number) {
            snapshot = offer->snapshot;
            node->peers[i].fetched_snapshot = number;
            *offer = (struct kvs_snapshot_offer){.number = 0};
        }
    }
    kvs_node_run_and_unlock(node);
    return snapshot;
}

/* -- receiving ------------------------------------------------------------- */

void
kvs_node_receive_install(struct kvs_node *node,
                         const struct kvs_raft_message *message)
{
    struct kvs_fetch *fetch = &node->fetch;
    struct kvs_core_message core = message->core;
    struct kvs_core_event event = {.type = KVS_CORE_RECEIVE, .message = &core};

    if (fetch->number != 0 ||
        !kvs_applied_decode(message->data, &fetch->mark) ||
        fetch->mark.index != core.index ||
        fetch->mark.term != core.index_term) {
        return;
    }
    core.configuration = &fetch->mark.configuration;
    fetch->offered = message->number;
    fetch->peer = message->from;
    (void)kvs_node_step(node, &event, NULL);
}

void
kvs_node_snapshot_fetch(struct kvs_node *node)
{
    struct kvs_fetch *fetch = &node->fetch;

    fetch->number = fetch->offered;
    fetch->started = false;
    kvs_node_report(node, RPCRT_LOG_INFO,
                    "is far behind: takes the store as of entry %llu",
                    (unsigned long long)fetch->mark.index);
    node->world.fetch(node->world.arg, fetch->peer, fetch->number);
}

/* Replace the store and the log with the fully received snapshot, and notify
 * the core. [lock] */
static enum rpcrt_code
fetch_end(struct kvs_node *node, struct common_error *ret_error)
{
    struct kvs_fetch *fetch = &node->fetch;
    struct kvs_receiver *receiver = &fetch->receiver;
    const struct kvs_applied *applied = &fetch->mark;
    struct kvs_core_event event = {.type = KVS_CORE_INSTALLED,
                                   .index = applied->index,
                                   .index_term = applied->term,
                                   .configuration = &applied->configuration};
    uint8_t bytes[KVS_MARK_SIZE_MAX];

    receiver->mark =
        (struct kvs_slice){bytes, kvs_applied_encode(applied, bytes)};
    receiver->part = applied->n_writes;
    if (kvs_receiver_end(receiver, &receiver->header, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    /* The store has also finished all writes that it was given earlier. */
    kvs_node_finish_applied(node);
    node->applier.state = *applied;
    node->applier.applied = applied->index;
    node->applier.resume = false;
    kvs_node_vote_wait(node); /* The core must not miss the event below. */
    if (node->log->ops->reset(node->log, applied->index + 1, ret_error) !=
        RPCRT_OK) {
        kvs_node_stop(node, "begin the log anew", ret_error);
        return ret_error->code;
    }
    node->first = applied->index + 1;
    node->written = applied->index;
    fetch->number = 0;
    (void)kvs_node_step(node, &event, ret_error);
    kvs_node_session_check(node);
    return RPCRT_OK;
}

enum rpcrt_code
kvs_node_receive_part(struct kvs_node *node, uint64_t number,
                      const Kv__V1__SnapshotPart *part,
                      struct common_error *ret_error)
{
    struct kvs_fetch *fetch = &node->fetch;
    struct kvs_receiver *receiver = &fetch->receiver;
    enum rpcrt_code code = RPCRT_OK;

    if (!fetch->started) {
        /* The slow checkpoint runs before the lock is taken, so that it blocks
         * no other thread. */
        kvs_engine_checkpoint(node->store);
    }
    common_monitor_lock(&node->monitor);
    if (number == 0 || number != fetch->number || node->ended) {
        code = common_error_set(ret_error, RPCRT_ABORTED,
                                "this snapshot is no longer needed");
    } else if (!fetch->started) {
        kvs_receiver_fini(receiver);
        code = kvs_receiver_begin(receiver, node->store, ret_error);
        fetch->started = code == RPCRT_OK;
    }
    if (code == RPCRT_OK) {
        code = kvs_receiver_add(receiver, part, ret_error);
    }
    if (code == RPCRT_OK && part->last) {
        code = fetch_end(node, ret_error);
    }
    kvs_node_run_and_unlock(node);
    return code;
}

void
kvs_node_receive_failed(struct kvs_node *node, uint64_t number)
{
    common_monitor_lock(&node->monitor);
    if (number != 0 && number == node->fetch.number && !node->ended) {
        node->fetch.number = 0;
        kvs_node_core_reopen(node);
    }
    kvs_node_run_and_unlock(node);
}

/* -- compaction ------------------------------------------------------------ */

/* Return the last index that a member has, or will have once it has fetched its
 * snapshot. Returns 0 for a dead member without a pending snapshot, for which
 * the log needn't keep entries. [lock] */
static uint64_t
peer_last_index(struct kvs_node *node, uint64_t id)
{
    uint64_t snapshot = kvs_node_peer_info(node, id)->snapshot_index;
    uint64_t match = node->options.core->match(node->core, id);

    if (snapshot > match) {
        return snapshot;
    }
    return kvs_node_is_alive(node, id) ? match : 0;
}

/* Return how many applied entries to keep for lagging members. The number is
 * reduced while the log uses over half of its space. */
static uint64_t
entries_kept(const struct kvs_node *node)
{
    uint64_t keep = node->options.log_entries;
    uint64_t last = node->applier.state.index;
    uint64_t fewer = last > node->first ? (last - node->first) / 4 + 1 : 1;

    return node->log_half && fewer < keep ? fewer : keep;
}

/* Return the first index to keep in the log, given that the store needs no
 * entry up to `settled`. While it has space, a leader also keeps the entries
 * that live members lack. A member that fetches a snapshot needs the entries
 * after it; under load it would otherwise fetch one snapshot after another. */
static uint64_t
first_kept(struct kvs_node *node, uint64_t settled)
{
    const struct kvs_configuration *configuration = node->state.configuration;
    uint64_t keep = entries_kept(node);
    uint64_t first = settled >= node->first + keep ? settled + 1 - keep : 0;
    bool waits = node->state.role == KVS_CORE_LEADER && !node->log_half &&
                 !node->store_full;
    size_t i;

    for (i = 0; i < configuration->n && waits; i++) {
        uint64_t id = configuration->members[i].id;
        uint64_t has = id == node->id ? 0 : peer_last_index(node, id);

        if (has >= node->first && has < first) {
            first = has;
        }
    }
    return first < node->first + keep / 2 ? node->first : first;
}

void
kvs_node_compact(struct kvs_node *node)
{
    struct kvs_applied applied; /* the store's position after a crash */
    struct kvs_core_event event = {.type = KVS_CORE_COMPACTED};
    uint64_t last = node->applier.state.index;
    struct common_error error;
    struct kvs_mark mark;

    if (!kvs_node_runs(node) || node->fetch.number != 0 ||
        node->applier.resume || last < node->first + 2 * entries_kept(node) ||
        kvs_engine_stored_mark(node->store, &error, &mark) != RPCRT_OK ||
        !kvs_applied_of_mark(&mark, &applied) || mark.part < applied.n_writes) {
        return;
    }
    if (node->log_quarter && last - applied.index > (last - node->first) / 2) {
        kvs_engine_request_checkpoint(node->store);
    }
    event.index = applied.index;
    event.first = first_kept(node, applied.index);
    if (event.first > node->first &&
        kvs_node_step(node, &event, NULL) == RPCRT_OK) {
        node->first = event.first;
        node->log_half = false; /* The next space check measures the log
                                   again. */
        node->log->ops->compact(node->log, event.first);
    }
}
