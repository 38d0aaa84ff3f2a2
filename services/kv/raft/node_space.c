/*
 * Measures a member's free space, and holds puts back while it is short. There
 * are two kinds of shortage:
 *
 *    full      Only an operator can end it. Puts fail after a moment.
 *    backlog   The log is crowded with entries that the store has yet to save.
 *              That ends by itself, so puts wait until their deadline.
 *
 * Small puts pass a backlog at a low rate, which the log's margin absorbs. So a
 * bulk load slows down, and other clients go on.
 */
#include "kv/raft/node_inner.h"

#include "common/certificates.h"
#include "common/ids.h"

/* The interval between checks while space is low, or soon may be. */
#define CHECK_SOON_MS 50
/* How long puts wait for a full cluster before they fail, counted from the first
 * that waits. Other clients may be deleting keys, and members take a while to
 * learn of the freed space. */
#define FULL_WAIT_MS 500
/* The rate at which a member lets puts pass a backlog, and the largest burst. */
#define PASS_BYTES_PER_MS 128u
#define PASS_BYTES_MAX (64u << 10)
/* The number of entries that compaction leaves in a log that is low on space. */
#define ENTRIES_LEFT 2u

/* -- measuring ------------------------------------------------------------- */

static int64_t
check_interval_ms(const struct kvs_node *node)
{
    return node->store_full || node->full || node->backlog || node->log_quarter
               ? CHECK_SOON_MS
               : KVS_SPACE_CHECK_MS;
}

static void
stats_update(struct kvs_node *node, const struct kvs_log_status *log)
{
    node->stats.sync_p50_us = (uint32_t)log->sync.p50_us;
    node->stats.sync_p99_us = (uint32_t)log->sync.p99_us;
    node->stats.certificate_ends_s =
        (uint64_t)common_certificates_first_due(common_now_ms() / 1000);
    node->sync = log->sync;
}

bool
kvs_node_check_space(struct kvs_node *node, int64_t now_ms)
{
    struct kvs_log_status log;
    struct kvs_log_saved saved;
    struct kvs_status store;
    struct common_error error;
    bool was_full = node->store_full;
    bool drains;

    if (now_ms - node->space_ms < check_interval_ms(node)) {
        return false;
    }
    node->space_ms = now_ms;
    /* Load first, so that the size is no older than `saved`. */
    node->log->ops->load(node->log, &saved);
    node->log->ops->status(node->log, &log);
    stats_update(node, &log);
    node->log_quarter = log.can_drain || log.size > log.size_max / 4;
    /* Compacted entries may occupy space for a while, so the size counts only
     * once the log has dropped them. */
    node->log_half = (log.can_drain || log.size > log.size_max / 2) &&
                     saved.first >= node->first && !log.compacting;
    drains = log.can_drain &&
             (log.compacting || node->state.last >= saved.first + ENTRIES_LEFT);
    node->store_full =
        (log.full && !drains) ||
        (kvs_engine_status(node->store, &error, &store) == RPCRT_OK &&
         store.full);
    node->own_backlog = drains && !node->store_full;
    if (node->store_full != was_full) {
        node->fitness.full_ms = now_ms;
        kvs_node_report(node, RPCRT_LOG_WARNING, "%s",
                        was_full ? "has room again" : "has little room left");
    }
    return true;
}

/* Return true if this leader has a backlog, or needs a voter that has one for a
 * majority. */
static bool
cluster_has_backlog(struct kvs_node *node)
{
    const struct kvs_configuration *all = node->state.configuration;
    size_t n_free = 0;
    bool any = false;

    for (size_t i = 0; i < all->n; i++) {
        uint64_t id = all->members[i].id;
        const struct kvs_peer_info *info = kvs_node_peer_find(node, id);

        if (all->members[i].voter && kvs_node_is_alive(node, id)) {
            any |= info->backlog;
            n_free += !info->backlog && !info->full;
        }
    }
    return node->own_backlog ||
           (any && 2 * n_free <= kvs_configuration_voters(all));
}

void
kvs_node_check_cluster_space(struct kvs_node *node)
{
    node->full = (node->store_full && !kvs_node_can_hand_over(node)) ||
                 kvs_node_voters_lack_room(node);
    node->backlog = cluster_has_backlog(node);
}

/* -- puts that wait -------------------------------------------------------- */

static bool
is_full(const struct kvs_node *node)
{
    return node->full || node->store_full;
}

/* Return true if a put must wait for a backlog, and otherwise count it. Without
 * a leader it goes to the queue, which gives up in time. */
static bool
waits_for_backlog(struct kvs_node *node, const struct kvs_write *write)
{
    struct kvs_space_wait *wait = &node->space_wait;
    size_t size;

    if (!(node->backlog || node->own_backlog) || node->state.leader == 0) {
        return false;
    }
    size = kvs_command_write_size(write);
    if (size > wait->allowance) {
        return true;
    }
    wait->allowance -= size;
    return false;
}

static void
reject_full(const struct kvs_node *node, struct kvs_write *write)
{
    if (kvs_node_others_have_room(node)) {
        (void)kvs_fail(&write->error, RPCRT_UNAVAILABLE,
                       "this member is full, so ask another", KVS_UNCHANGED);
    } else {
        (void)common_error_set(
            &write->error, RPCRT_RESOURCE_EXHAUSTED,
            "the cluster is full: give its members more room (--map-size, "
            "--log-size, disks); or keep all with 'kvctl snapshot', then "
            "delete something");
    }
}

static void
wait_join(struct kvs_space_wait *wait, struct kvs_write *write)
{
    write->next = NULL;
    *(wait->first == NULL ? &wait->first : wait->tail) = write;
    wait->tail = &write->next;
}

bool
kvs_node_admit_put(struct kvs_node *node, struct kvs_write *write)
{
    if (!is_full(node) && !waits_for_backlog(node, write)) {
        kvs_node_queue_write(node, write);
        return true;
    }
    if (kvs_node_is_full_alone(node)) {
        reject_full(node, write);
        return false;
    }
    if (node->space_wait.first == NULL) {
        node->space_wait.since_ms = kvs_node_now(node);
    }
    wait_join(&node->space_wait, write);
    return true;
}

struct kvs_write *
kvs_node_take_waiting_puts(struct kvs_node *node)
{
    struct kvs_write *writes = node->space_wait.first;

    node->space_wait.first = NULL;
    return writes;
}

void
kvs_node_space_work(struct kvs_node *node, int64_t now_ms)
{
    struct kvs_space_wait *wait = &node->space_wait;
    uint64_t allowance =
        wait->allowance +
        (uint64_t)(now_ms - wait->granted_ms) * PASS_BYTES_PER_MS;
    bool full = is_full(node);
    struct kvs_write *next;

    wait->allowance =
        allowance < PASS_BYTES_MAX ? (size_t)allowance : PASS_BYTES_MAX;
    wait->granted_ms = now_ms;
    if (!full) {
        wait->since_ms = now_ms;
    } else if (now_ms - wait->since_ms < FULL_WAIT_MS) {
        return;
    }
    for (struct kvs_write *write = kvs_node_take_waiting_puts(node);
         write != NULL; write = next) {
        next = write->next;
        if (full) {
            reject_full(node, write);
            kvs_node_queue_reply(node, write);
        } else if (kvs_request_is_cancelled(&write->request, KVS_UNCHANGED)) {
            kvs_node_queue_reply(node, write);
        } else if (waits_for_backlog(node, write)) {
            wait_join(wait, write);
        } else {
            kvs_node_queue_write(node, write);
        }
    }
}
