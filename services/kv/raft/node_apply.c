/*
 * Applies log entries to the store, once they are committed and on this
 * member's disk. The thread that learns of this applies them. If the store has
 * no room at the moment, it queues the writes, and no further entry is applied
 * until they are done.
 *
 * All members apply the same entries. So an error that follows from the store's
 * contents is a reply, which is the same on every member. A lack of memory or
 * disk space only delays an entry. Any other error stops this member.
 */
#include "kv/raft/node_inner.h"

#include <stdlib.h>

/* The bytes of entries that are applied before the lock is released. A member
 * that applied a whole backlog at once would miss its leader's heartbeats. */
#define RUN_BYTES_MAX (UINT64_C(4) << 20)

/* -- replies --------------------------------------------------------------- */

static bool
result_copy(const struct kvs_result *from, const struct kvs_memory *memory,
            struct kvs_result *result)
{
    const struct kvs_entry *entry;
    struct kvs_entry **tail = &result->entries;

    *result = *from;
    result->entries = NULL;
    for (entry = from->entries; entry != NULL; entry = entry->next) {
        struct kvs_entry *copy =
            memory->copy(memory->arg, entry, sizeof(*entry));

        if (copy == NULL || !kvs_slice_dup(memory, &copy->key) ||
            !kvs_slice_dup(memory, &copy->value)) {
            return false;
        }
        copy->next = NULL;
        *tail = copy;
        tail = &copy->next;
    }
    return true;
}

/* Copy the result of an applied write to the client's original `write`, and
 * queue the reply. */
static void
write_reply(struct kvs_node *node, const struct kvs_write *applied_write,
            struct kvs_write *write)
{
    const struct kvs_memory *memory = &write->memory;
    size_t i;

    write->error = applied_write->error;
    write->header = applied_write->header;
    write->succeeded = applied_write->succeeded;
    if (applied_write->n_results > 0) {
        write->results =
            memory->alloc(memory->arg, applied_write->n_results *
                                           sizeof(*applied_write->results));
        for (i = 0; write->results != NULL && i < applied_write->n_results;
             i++) {
            if (!result_copy(&applied_write->results[i], memory,
                             &write->results[i])) {
                write->results = NULL;
            }
        }
        write->n_results =
            write->results == NULL ? 0 : applied_write->n_results;
        if (write->results == NULL) {
            (void)kvs_reply_lost(&write->error);
        }
    }
    kvs_node_queue_reply(node, write);
}

/* Queue the replies to all client writes in the job's command, and free the
 * command. */
static void
command_reply(struct kvs_node *node, const struct kvs_apply_job *job)
{
    struct kvs_write *write = job->command->writes;
    size_t i;

    for (i = 0; write != NULL; i++) {
        struct kvs_write *next = write->next;

        if (job->rejected) {
            (void)common_error_set(&write->error, RPCRT_UNAVAILABLE,
                                   "another member leads now: nothing was "
                                   "changed");
            kvs_node_queue_reply(node, write);
        } else if (write->error.code != RPCRT_OK) {
            /* The write was abandoned, and replaced with an empty write. */
            kvs_node_queue_reply(node, write);
        } else {
            write_reply(node, &job->writes[i], write);
        }
        write = next;
    }
    free(job->command);
}

/* -- write completion ------------------------------------------------------ */

/* Count a queued write as done, and notify the node after the last. Runs on the
 * store's thread. */
static void
on_write_done(void *arg)
{
    struct kvs_node *node = arg;

    if (atomic_fetch_sub(&node->applier.now.n_pending, 1) == 1) {
        kvs_node_notify(node);
    }
}

/* Return true if the result of an applied write is deterministic, and so the
 * same on all members. Otherwise stop the node and return false. */
static bool
write_check(struct kvs_node *node, const struct kvs_write *write)
{
    enum rpcrt_code code = write->error.code;

    if (!write->failed && code != RPCRT_DATA_LOSS && code != RPCRT_INTERNAL &&
        code != RPCRT_UNAVAILABLE) {
        return true;
    }
    kvs_node_stop(node, "make a change that is committed", &write->error);
    return false;
}

/* Run write_check() on each write that the job gave to the store. Returns false
 * if the node has stopped as a result. */
static bool
job_check(struct kvs_node *node, const struct kvs_apply_job *job)
{
    size_t i;

    if (job->n_writes == 0) {
        return write_check(node, &job->none);
    }
    for (i = job->part; i < job->n_writes; i++) {
        const struct kvs_write *write = &job->writes[i];

        if (!write_check(node, write)) {
            return false;
        }
        if (write->used_reserve && !node->store_full) {
            node->space_ms = 0; /* Force a space check, so that the other
                                   members learn of the shortage in time. */
            node->world.wake(node->world.arg);
        }
    }
    return true;
}

/* Finish the current job once the store is done with it: advance the applied
 * index and reply to the clients. If the node has stopped, fail their writes
 * instead. */
static void
job_end(struct kvs_node *node)
{
    struct kvs_apply_job *job = &node->applier.now;
    bool good = node->stopped[0] == '\0' && job_check(node, job);

    if (good) {
        node->applier.applied = job->entry->index;
    }
    if (job->command != NULL && good) {
        command_reply(node, job);
    } else if (job->command != NULL) {
        /* This member can't know whether the other members applied the
         * command. */
        kvs_node_command_lost(node, job->command, "this member has stopped");
    }
    kvs_log_entry_free(job->entry);
    kvs_pool_reset(&job->pool);
    job->entry = NULL;
}

void
kvs_node_fail_applying(struct kvs_node *node, const char *why)
{
    struct kvs_apply_job *job = &node->applier.now;

    if (job->entry != NULL && job->command != NULL) {
        kvs_node_command_lost(node, job->command, why);
        job->command = NULL;
    }
}

void
kvs_node_finish_applied(struct kvs_node *node)
{
    const struct kvs_apply_job *job = &node->applier.now;

    if (job->entry != NULL && atomic_load(&job->n_pending) == 0) {
        job_end(node);
    }
}

/* -- applying entries ------------------------------------------------------ */

/* Decode a command into the job's `head` and `writes`. Returns false if the
 * header is invalid. Sets `ret_error` to the status of the whole command. */
static bool
command_decode(struct kvs_apply_job *job, const struct kvs_log_entry *entry,
               struct common_error *ret_error)
{
    struct kvs_memory memory = kvs_pool_memory(&job->pool);
    struct kvs_slice bytes = {entry->data, entry->size};

    if (!kvs_command_head_decode(&bytes, &job->head)) {
        (void)common_error_set(
            ret_error, RPCRT_DATA_LOSS,
            "entry %llu is of a form that this program does not know",
            (unsigned long long)entry->index);
        return false;
    }
    ret_error->code = kvs_command_writes_decode(
        bytes, job->head.n_writes, &memory, ret_error, &job->writes);
    return true;
}

/* Link the job's remaining writes into a list, give each the new mark, and
 * return the list. An entry without writes yields one empty write that carries
 * the mark; otherwise the log couldn't be compacted past that entry. */
static struct kvs_write *
writes_link(struct kvs_node *node, struct kvs_apply_job *job)
{
    struct kvs_write *writes = job->writes;
    size_t n = job->n_writes;
    size_t i = job->part;
    struct kvs_slice mark = {.data = job->mark};
    struct kvs_write *first;

    node->applier.state.n_writes = (uint32_t)n;
    mark.size = kvs_applied_encode(&node->applier.state, job->mark);
    if (n == 0) {
        job->none = (struct kvs_write){.memory = kvs_pool_memory(&job->pool),
                                       .mark = mark};
        return &job->none;
    }
    for (first = &writes[i]; i < n; i++) {
        writes[i].pool = &job->pool;
        writes[i].mark = mark;
        writes[i].part = (uint32_t)i + 1;
        writes[i].next = i + 1 < n ? &writes[i + 1] : NULL;
    }
    return first;
}

/* Apply the job's writes to the store. Writes that can't be applied at once are
 * queued in the store, and counted in `n_pending`. */
static void
writes_apply(struct kvs_node *node, struct kvs_apply_job *job)
{
    struct kvs_write *rest =
        kvs_engine_apply(node->store, writes_link(node, job));
    struct kvs_write *write;
    size_t n = 0;

    for (write = rest; write != NULL; write = write->next) {
        write->done = on_write_done;
        write->arg = node;
        n++;
    }
    atomic_store(&job->n_pending, n);
    while (rest != NULL) {
        write = rest;
        rest = rest->next;
        if (kvs_engine_forward(node->store, write)) {
            (void)atomic_fetch_sub(&job->n_pending, 1);
        }
    }
}

/* Update the sessions for a command. Returns true if its writes must be
 * applied: the command is the next in its session, and valid in this term. */
static bool
command_accept(struct kvs_node *node, struct kvs_apply_job *job)
{
    struct kvs_applied *applied = &node->applier.state;
    const struct kvs_command_head *head = &job->head;

    if (node->applier.resume) {
        return true;
    }
    if (head->session == 0) {
        kvs_session_add(applied);
        kvs_node_session_opened(node, head->sequence, applied->index);
        return false;
    }
    if (!kvs_session_next(applied, head->session, head->sequence)) {
        if (head->session == node->proposer.session &&
            kvs_session_find(applied, head->session) == NULL) {
            kvs_node_session_expired(node);
        }
        return false;
    }
    job->command = kvs_node_take_command(node, head);
    job->rejected = head->term != 0 && head->term != job->entry->term;
    return !job->rejected;
}

/* Make the configuration in `entry` the applied configuration. Returns
 * DATA_LOSS if it can't be decoded. */
static enum rpcrt_code
configuration_apply(struct kvs_node *node, const struct kvs_log_entry *entry,
                    struct common_error *ret_error)
{
    struct kvs_configuration *now = &node->applier.state.configuration;
    const struct kvs_configuration before = *now;

    if (!kvs_configuration_decode((struct kvs_slice){entry->data, entry->size},
                                  entry->index, now)) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "entry %llu does not say who the members are",
                                (unsigned long long)entry->index);
    }
    kvs_node_members_changed(node, &before);
    return RPCRT_OK;
}

/* Apply the next entry, or resume a partly applied entry. Returns false if the
 * entry can't be read from the log, or if out of memory. The applier is then
 * unchanged, so the next run can retry. */
static bool
entry_apply(struct kvs_node *node)
{
    struct kvs_applier *applier = &node->applier;
    struct kvs_apply_job *job = &applier->now;
    uint64_t index = applier->state.index + (applier->resume ? 0 : 1);
    struct kvs_log_entry *entry = kvs_node_entry(node, index);
    enum rpcrt_code code = RPCRT_OK;
    struct common_error error = {.code = RPCRT_OK};
    bool has_head;

    if (entry == NULL) {
        return false;
    }
    has_head =
        entry->kind == KVS_LOG_COMMAND && command_decode(job, entry, &error);
    if (job->pool.failed) {
        kvs_pool_reset(&job->pool);
        kvs_log_entry_free(entry);
        return false;
    }
    job->entry = entry;
    job->n_writes = 0;
    job->part = applier->resume ? applier->part : 0;
    job->command = NULL;
    job->rejected = false;
    applier->run_bytes += sizeof(*entry) + entry->size;
    applier->state.index = index;
    applier->state.term = entry->term;
    if (entry->kind == KVS_LOG_CONFIGURATION) {
        code = configuration_apply(node, entry, &error);
    } else if (!has_head) {
        code = error.code;
    } else if (command_accept(node, job)) {
        job->n_writes = job->head.n_writes;
        code = error.code;
    }
    applier->resume = false;
    if (code == RPCRT_OK) {
        writes_apply(node, job);
    } else {
        kvs_node_stop(node, "read an entry", &error);
    }
    kvs_node_finish_applied(node);
    return true;
}

bool
kvs_node_apply_committed(struct kvs_node *node)
{
    struct kvs_applier *applier = &node->applier;
    bool had_more = applier->has_more;

    applier->has_more = false;
    applier->run_bytes = 0;
    while (kvs_node_runs(node) && node->fetch.number == 0 &&
           applier->now.entry == NULL) {
        uint64_t last = node->state.commit < node->written ? node->state.commit
                                                           : node->written;

        if (!applier->resume && applier->state.index >= last) {
            break;
        }
        if (applier->run_bytes >= RUN_BYTES_MAX) {
            applier->has_more = true;
            if (!had_more) {
                node->world.wake(node->world.arg);
            }
            break;
        }
        if (!entry_apply(node)) {
            return false;
        }
    }
    return true;
}
