/*
 * Times the log's writes and commits, to notice a slow disk. The probe of reads
 * misses that: each request is answered, but a purchase makes dozens in a row.
 */
#include "kv/raft/node_inner.h"

/* A disk is slow once all writes for KVS_UNANSWERED_MS have taken SLOW_MS each,
 * and until one takes less than QUICK_MS. The gap keeps disks that are all near
 * the limit from passing the lead around. */
#define SLOW_MS 500
#define QUICK_MS 250
/* The number of synced writes that the log needs to save a vote. */
#define VOTE_WRITES 2

/* Stop a timer whose entry is `reached`, and return how long that took. Returns
 * -1 if the timer goes on, or wasn't running. */
static int64_t
timer_stop(const struct kvs_node *node, struct kvs_entry_timer *timer,
           uint64_t reached)
{
    if (timer->index > node->state.last) {
        timer->index = node->state.last; /* The entry was replaced. */
    }
    if (timer->index == 0 || reached < timer->index) {
        return -1;
    }
    timer->index = 0;
    return kvs_node_now(node) - timer->started_ms;
}

/* Time the log's last entry, unless the timer is in use. */
static void
timer_start(const struct kvs_node *node, struct kvs_entry_timer *timer)
{
    if (timer->index == 0) {
        *timer = (struct kvs_entry_timer){node->state.last, kvs_node_now(node)};
    }
}

static int64_t
timer_read(const struct kvs_entry_timer *timer, int64_t now_ms)
{
    return timer->index == 0 ? 0 : now_ms - timer->started_ms;
}

/* Record that a write has ended after `write_ms`. */
static void
write_timed(struct kvs_node *node, int64_t write_ms)
{
    struct kvs_disk_timer *disk = &node->disk;

    disk->timed_ms = kvs_node_now(node);
    disk->slow_ms = write_ms < SLOW_MS ? 0 : disk->slow_ms + write_ms;
    disk->n_slow = write_ms < SLOW_MS ? 0 : disk->n_slow + 1;
    if (write_ms < QUICK_MS && disk->slow) {
        disk->slow = false;
        kvs_node_report(node, RPCRT_LOG_INFO, "has a quick disk again");
    }
}

void
kvs_node_time_entries(struct kvs_node *node, bool appended)
{
    struct kvs_disk_timer *disk = &node->disk;
    int64_t write_ms = timer_stop(node, &disk->write, node->written);
    int64_t commit_ms = timer_stop(node, &disk->commit, node->state.commit);

    if (write_ms >= 0) {
        write_timed(node, write_ms);
    }
    if (commit_ms >= 0) {
        disk->commits_quickly = commit_ms < QUICK_MS;
    }
    if (node->written < node->state.last) {
        timer_start(node, &disk->write);
    }
    if (appended && node->state.role == KVS_CORE_LEADER) {
        timer_start(node, &disk->commit);
    }
}

int64_t
kvs_node_disk_busy_ms(const struct kvs_node *node)
{
    return timer_read(&node->disk.write, kvs_node_now(node));
}

int64_t
kvs_node_commit_wait_ms(const struct kvs_node *node)
{
    return timer_read(&node->disk.commit, kvs_node_now(node));
}

void
kvs_node_disk_work(struct kvs_node *node, int64_t now_ms)
{
    struct kvs_disk_timer *disk = &node->disk;
    int64_t busy_ms = timer_read(&disk->write, now_ms);

    /* Wait for two slow writes, because a pause of the process looks like one.
     * The second may still be in progress. */
    if (!disk->slow && disk->n_slow + (busy_ms >= SLOW_MS) >= 2 &&
        disk->slow_ms + busy_ms >= KVS_UNANSWERED_MS) {
        disk->slow = true;
        kvs_node_report(node, RPCRT_LOG_WARNING,
                        "has a slow disk: each write takes over %d ms",
                        SLOW_MS);
    }
    /* The probe saves the same vote again, so the core needn't wait for it. */
    if ((disk->slow || disk->slow_ms >= KVS_QUICK_MS) &&
        disk->write.index == 0 && disk->probed_ms == 0 && !node->vote.saving &&
        now_ms - disk->timed_ms >= KVS_QUICK_MS) {
        disk->probed_ms = now_ms;
        node->log->ops->vote_start(node->log, node->state.term,
                                   node->state.vote);
    }
}

void
kvs_node_disk_poll(struct kvs_node *node)
{
    struct kvs_disk_timer *disk = &node->disk;

    if (disk->probed_ms != 0 && !node->log->ops->vote_pending(node->log)) {
        write_timed(node, (kvs_node_now(node) - disk->probed_ms) / VOTE_WRITES);
        disk->probed_ms = 0;
    }
}

bool
kvs_node_is_slow_alone(const struct kvs_node *node)
{
    return node->disk.slow && node->disk.commits_quickly &&
           kvs_node_commit_wait_ms(node) < QUICK_MS;
}
