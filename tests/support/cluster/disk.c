/*
 * The log of a member on a simulated disk: what was appended is there some time
 * later, as one step each; a crash before that loses it. See sim.h.
 */
#include "tests/support/cluster/inner.h"

#include <stdlib.h>

/* Entries on their way to the disk. */
struct writing {
    unsigned turn;
    uint64_t commit;
    size_t n;
    struct kvs_log_entry *entries[];
};

static struct sim_disk *
disk_of(struct kvs_raft_log *log)
{
    return (struct sim_disk *)(void *)log;
}

static uint64_t
last_of(const struct sim_disk *disk)
{
    return disk->log.first + disk->log.n - 1;
}

static void
writing_drop(void *what)
{
    struct writing *writing = what;
    size_t i;

    for (i = 0; i < writing->n; i++) {
        kvs_log_entry_free(writing->entries[i]);
    }
    free(writing);
}

static void
writing_do(struct sim_disk *disk, const struct writing *writing)
{
    size_t i;

    disk->commit =
        writing->commit > disk->commit ? writing->commit : disk->commit;
    kvs_tail_truncate(&disk->log, writing->entries[0]->index);
    if (disk->log.first + disk->log.n != writing->entries[0]->index) {
        SIM_UNSAFE(disk->sim, "m%u leaves a hole in its log before entry %llu",
                   disk->member,
                   (unsigned long long)writing->entries[0]->index);
        return;
    }
    for (i = 0; i < writing->n; i++) {
        if (!kvs_tail_push(&disk->log, writing->entries[i])) {
            abort();
        }
        sim_check_written(disk, writing->entries[i]);
    }
}

static void
notify(struct sim *sim, struct sim_event *event)
{
    struct kvs_raft_log *log = &sim->members[event->member].disk->base;

    log->notify(log->arg);
}

static void
writing_end(struct sim *sim, struct sim_event *event)
{
    struct sim_disk *disk = sim->members[event->member].disk;
    struct writing *writing = event->what;

    if (event->number >= disk->reset) {
        writing_do(disk, writing);
    }
    if (writing->turn == disk->turn && disk->written < last_of(disk)) {
        disk->written = last_of(disk);
    }
    writing_drop(writing);
    if (disk->slow_us == 0) {
        notify(sim, event);
    } else { /* Let the rest of the batch end first. */
        sim_at(sim, 0,
               &(struct sim_event){.run = notify,
                                   .member = event->member,
                                   .life = event->life});
    }
}

/* Advance `busy_us` to the end of one more write. A slow disk writes all that
 * has gathered at once. */
static void
disk_occupy(struct sim_disk *disk)
{
    struct sim *sim = disk->sim;
    int64_t takes_us = 50 + (int64_t)sim_random(sim, 3000);

    if (!sim_is_calm(sim) && sim_chance(sim, 10)) {
        takes_us += (int64_t)sim_random(sim, 100000);
    }
    if (disk->busy_us < sim->now_us) {
        disk->busy_us = sim->now_us;
    }
    if (disk->slow_us == 0) {
        disk->busy_us += takes_us;
    } else if (disk->busy_us < sim->now_us + disk->slow_us) {
        disk->busy_us += disk->slow_us;
    }
}

static void
disk_append(struct kvs_raft_log *log, struct kvs_log_entry *const *entries,
            size_t n_entries, uint64_t commit)
{
    struct sim_disk *disk = disk_of(log);
    struct sim *sim = disk->sim;
    struct writing *writing =
        sim_alloc(sizeof(*writing) + n_entries * sizeof(*entries));
    size_t i;

    disk_occupy(disk);
    if (entries[0]->index < disk->appended.first + disk->appended.n) {
        disk->turn++;
    }
    kvs_tail_truncate(&disk->appended, entries[0]->index);
    if (entries[0]->index <= disk->written) {
        disk->written = entries[0]->index - 1;
    }
    writing->turn = disk->turn;
    writing->commit = commit;
    writing->n = n_entries;
    for (i = 0; i < n_entries; i++) {
        writing->entries[i] = kvs_log_entry_share(entries[i]);
        if (!kvs_tail_push(&disk->appended, entries[i])) {
            abort();
        }
    }
    sim_check_append(disk, entries[0]->index);
    sim_at(sim, disk->busy_us - sim->now_us,
           &(struct sim_event){.run = writing_end,
                               .member = disk->member,
                               .life = sim->members[disk->member].life,
                               .number = sim->queue.order,
                               .what = writing,
                               .drop = writing_drop});
    if (sim->options.what == SIM_BREAK_SYNC) {
        disk->written = entries[n_entries - 1]->index;
        disk->base.notify(disk->base.arg);
    }
}

static uint64_t
disk_written(struct kvs_raft_log *log, struct common_error *ret_error)
{
    (void)ret_error;
    return disk_of(log)->written;
}

/* -- votes ----------------------------------------------------------------- */

static enum rpcrt_code
disk_vote(struct kvs_raft_log *log, uint64_t term, uint64_t vote,
          struct common_error *ret_error)
{
    struct sim_disk *disk = disk_of(log);

    (void)ret_error;
    disk->term = term;
    disk->vote = disk->sim->options.what == SIM_BREAK_VOTE ? 0 : vote;
    disk->vote_pending = false;
    return RPCRT_OK;
}

static void
vote_finish(struct sim_disk *disk)
{
    if (disk->vote_pending) {
        (void)disk_vote(&disk->base, disk->pending_term, disk->pending_vote,
                        NULL);
    }
}

static void
vote_end(struct sim *sim, struct sim_event *event)
{
    struct sim_disk *disk = sim->members[event->member].disk;

    if (event->number == disk->n_votes) {
        vote_finish(disk);
        notify(sim, event);
    }
}

/* Only on days with sick disks does a vote take time. */
static void
disk_vote_start(struct kvs_raft_log *log, uint64_t term, uint64_t vote)
{
    struct sim_disk *disk = disk_of(log);
    struct sim *sim = disk->sim;

    disk->vote_pending = true;
    disk->pending_term = term;
    disk->pending_vote = vote;
    if (!sim->options.sick) {
        vote_finish(disk);
        return;
    }
    disk_occupy(disk);
    disk->busy_us += disk->slow_us; /* A real log writes two copies. */
    sim_at(sim, disk->busy_us - sim->now_us,
           &(struct sim_event){.run = vote_end,
                               .member = disk->member,
                               .life = sim->members[disk->member].life,
                               .number = ++disk->n_votes});
}

static bool
disk_vote_pending(struct kvs_raft_log *log)
{
    return disk_of(log)->vote_pending;
}

/* -- the rest of the table ------------------------------------------------- */

static void
disk_close(struct kvs_raft_log *log)
{
    (void)log; /* it outlives the member */
}

static void
disk_load(struct kvs_raft_log *log, struct kvs_log_saved *ret_saved)
{
    const struct sim_disk *disk = disk_of(log);
    uint64_t last = last_of(disk);

    *ret_saved = (struct kvs_log_saved){
        .member = disk->id,
        .term = disk->term,
        .vote = disk->vote,
        .first = disk->log.first,
        .last = last,
        .commit = disk->commit < last ? disk->commit : last};
}

static enum rpcrt_code
disk_read(struct kvs_raft_log *log, uint64_t index,
          struct common_error *ret_error, struct kvs_log_entry **ret_entry)
{
    const struct sim_disk *disk = disk_of(log);
    struct kvs_log_entry *entry = kvs_tail_get(&disk->appended, index);

    entry = entry == NULL ? kvs_tail_get(&disk->log, index) : entry;
    if (entry == NULL) {
        return common_error_set(ret_error, RPCRT_INTERNAL,
                                "there is no entry %llu",
                                (unsigned long long)index);
    }
    *ret_entry = kvs_log_entry_share(entry);
    return RPCRT_OK;
}

static void
disk_compact(struct kvs_raft_log *log, uint64_t first)
{
    kvs_tail_evict(&disk_of(log)->log, first, 0);
}

/* What is on its way counts no more: it is told, and changes nothing. */
static enum rpcrt_code
disk_reset(struct kvs_raft_log *log, uint64_t first,
           struct common_error *ret_error)
{
    struct sim_disk *disk = disk_of(log);

    (void)ret_error;
    vote_finish(disk);
    disk->reset = disk->sim->queue.order;
    disk->commit = 0;
    kvs_tail_reset(&disk->log, first);
    kvs_tail_reset(&disk->appended, first);
    disk->turn++;
    disk->written = first - 1;
    return RPCRT_OK;
}

static void
disk_status(struct kvs_raft_log *log, struct kvs_log_status *ret_status)
{
    *ret_status = (struct kvs_log_status){.full = disk_of(log)->full};
}

static const struct kvs_raft_log_ops disk_ops = {
    .close = disk_close,
    .load = disk_load,
    .vote = disk_vote,
    .vote_start = disk_vote_start,
    .vote_pending = disk_vote_pending,
    .append = disk_append,
    .written = disk_written,
    .read = disk_read,
    .compact = disk_compact,
    .reset = disk_reset,
    .status = disk_status,
};

struct sim_disk *
sim_disk_new(struct sim *sim, unsigned member)
{
    struct sim_disk *disk = sim_alloc(sizeof(*disk));

    disk->base.ops = &disk_ops;
    disk->sim = sim;
    disk->member = member;
    disk->id = sim_random(sim, UINT32_MAX) + 1;
    disk->log.first = 1;
    disk->appended.first = 1;
    return disk;
}

struct sim_disk *
sim_disk_copy(const struct sim_disk *disk)
{
    struct sim_disk *copy = sim_alloc(sizeof(*copy));
    size_t i;

    copy->base.ops = &disk_ops;
    copy->sim = disk->sim;
    copy->member = disk->member;
    copy->id = disk->id;
    copy->term = disk->term;
    copy->vote = disk->vote;
    copy->commit = disk->commit;
    copy->log.first = disk->log.first;
    for (i = 0; i < disk->log.n; i++) {
        if (!kvs_tail_push(&copy->log,
                           kvs_tail_get(&disk->log, disk->log.first + i))) {
            abort();
        }
    }
    copy->written = last_of(copy);
    copy->appended.first = copy->written + 1;
    return copy;
}

void
sim_disk_free(struct sim_disk *disk)
{
    if (disk != NULL) {
        kvs_tail_fini(&disk->log);
        kvs_tail_fini(&disk->appended);
        free(disk);
    }
}

/* -- crashes --------------------------------------------------------------- */

void
sim_disk_crash(struct sim_disk *disk)
{
    struct sim *sim = disk->sim;
    const struct sim_event *next;
    uint64_t after = disk->reset;
    size_t i;

    /* Some of what was on its way may be there, but not without what came
     * before it. */
    do {
        next = NULL;
        for (i = 0; i < sim->queue.n; i++) {
            const struct sim_event *event = &sim->queue.heap[i];

            if (event->run == writing_end && event->member == disk->member &&
                event->life == sim->members[disk->member].life &&
                event->number >= after &&
                (next == NULL || event->number < next->number)) {
                next = event;
            }
        }
        if (next != NULL && sim_chance(sim, 500)) {
            vote_finish(disk);
            writing_do(disk, next->what);
            after = next->number + 1;
        } else {
            next = NULL;
        }
    } while (next != NULL);
    disk->vote_pending = false;
    disk->turn++;
    disk->written = last_of(disk);
    kvs_tail_reset(&disk->appended, disk->written + 1);
}
