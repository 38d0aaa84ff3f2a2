/*
 * The engine that clients of a primary or a replica use. It forwards requests
 * to the store. A primary's replies wait for its replicas: see acks.h. A
 * replica marks its replies with their age, or rejects the request.
 */
#include "common/ids.h"
#include "kv/replica/member.h"
#include "kv/store/list.h"

#include <stddef.h>

/* The state of a forwarded request, whose reply is checked or held before the
 * client gets it. */
struct reply {
    struct kvs_hook hook;
    struct kvs_pending pending;
    struct kvs_member *member;
    struct kvs_read *read;        /* NULL: the request is a write */
    struct kvs_coverage coverage; /* on a replica: how up to date its store was
                                     when the read started */
};

static struct kvs_member *
member_of(struct kvs_engine *engine)
{
    return (struct kvs_member *)(void *)engine;
}

static struct kvs_coverage
coverage_get(struct kvs_member *member)
{
    struct kvs_coverage coverage;

    common_monitor_lock(&member->monitor);
    coverage = member->coverage;
    common_monitor_unlock(&member->monitor);
    return coverage;
}

/* Set UNAVAILABLE for a request that only the primary can serve, naming the
 * primary if it is known. Always returns true. */
static bool
reject_not_primary(struct kvs_member *member, struct common_error *error)
{
    char primary[KVS_ADDRESS_SIZE];

    common_monitor_lock(&member->monitor);
    memcpy(primary, member->state.primary, sizeof(primary));
    if (strcmp(primary, member->address) == 0) {
        primary[0] = '\0'; /* The address is this server's own, from when it was
                              the primary. */
    }
    common_monitor_unlock(&member->monitor);
    (void)common_error_set(error, RPCRT_UNAVAILABLE,
                           "this server is not the primary%s%.200s",
                           primary[0] == '\0' ? "" : ": ask ", primary);
    return true;
}

/* -- replies of a primary -------------------------------------------------- */

/* Complete a held request. It fails with UNAVAILABLE if the replicas didn't
 * confirm it, even if its caller has left: the store has the change. */
static void
pending_done(struct kvs_pending *pending, bool confirmed)
{
    const struct reply *reply = KVS_LIST_ITEM(pending, struct reply, pending);
    struct kvs_request *request = reply->hook.request;

    if (!confirmed) {
        (void)common_error_set(
            &request->error, RPCRT_UNAVAILABLE,
            "not confirmed by enough replicas: %s",
            reply->read != NULL
                ? "this primary can't tell whether its data is current"
                : "the change may be kept or not");
    }
    request->done(request->arg);
}

/* -- replies of a replica -------------------------------------------------- */

/* Mark `header` as stale, with its age and the number of revisions that it
 * lags. `before` is the coverage when the data was chosen, so later updates
 * don't make the data look fresher. */
static void
mark_before(struct kvs_member *member, const struct kvs_coverage *before,
            struct kvs_header *header)
{
    struct kvs_coverage coverage = coverage_get(member);

    if (before->asked_ms < coverage.asked_ms) {
        coverage.asked_ms = before->asked_ms;
    }
    header->stale = true;
    header->age_ms = kvs_age(coverage.asked_ms, common_monotonic_ms());
    header->behind = coverage.latest > header->revision
                         ? coverage.latest - header->revision
                         : 0;
}

void
kvs_member_mark(struct kvs_member *member, struct kvs_header *header)
{
    const struct kvs_coverage coverage = coverage_get(member);

    mark_before(member, &coverage, header);
}

uint32_t
kvs_member_age(struct kvs_member *member,
               char ret_follow_error[COMMON_ERROR_SIZE])
{
    uint32_t age_ms = 0;

    common_monitor_lock(&member->monitor);
    if (member->state.role == KVS_ROLE_REPLICA) {
        age_ms = kvs_age(member->coverage.asked_ms, common_monotonic_ms());
    }
    memcpy(ret_follow_error, member->trouble, COMMON_ERROR_SIZE);
    common_monitor_unlock(&member->monitor);
    return age_ms;
}

/* Finish a read on a replica: mark the reply with its current age, and fail it
 * if it exceeds `max_age_ms`. */
static void
replica_reply_finish(struct reply *reply)
{
    struct kvs_read *read = reply->read;

    if (read->error.code != RPCRT_OK) {
        return;
    }
    if (read->space.size == 0) {
        /* A read without a namespace is for a value of the Store service, and
         * those values are never overwritten. So only a missing value counts as
         * stale. */
        if (read->result.n_entries == 0) {
            (void)reject_not_primary(reply->member, &read->error);
        }
        return;
    }
    read->header.revision = read->range.revision;
    mark_before(reply->member, &reply->coverage, &read->header);
    if (read->range.max_age_ms > 0 &&
        read->header.age_ms > read->range.max_age_ms) {
        (void)common_error_set(
            &read->error, RPCRT_UNAVAILABLE,
            read->header.age_ms == KVS_AGE_UNKNOWN
                ? "this replica has not caught up with its primary yet"
                : "this replica is %lu ms behind its primary",
            (unsigned long)read->header.age_ms);
    }
}

/* Choose the revision at which a replica serves a read, which must be an
 * acknowledged revision. Returns false if only the primary can serve the
 * read. */
static bool
replica_prepare(const struct kvs_coverage *coverage, struct kvs_read *read)
{
    if (read->space.size == 0) {
        return true;
    }
    if (read->range.revision > 0) {
        read->range.max_age_ms = 0; /* A read at a fixed revision can't be
                                       stale. */
    } else if (read->range.max_age_ms > 0) {
        read->range.revision = coverage->acknowledged;
    }
    return read->range.revision > 0 &&
           read->range.revision <= coverage->acknowledged;
}

/* -- store completion ------------------------------------------------------ */

static void
write_leave(struct kvs_member *member)
{
    common_monitor_lock(&member->monitor);
    member->n_writes--;
    if (member->epoch == 0) {
        common_monitor_signal(&member->monitor);
    }
    common_monitor_unlock(&member->monitor);
}

/* Process the store's result for a request. Returns true if the reply can be
 * sent now, or false if pending_done() delivers it. */
static bool
is_ready(struct reply *reply)
{
    const struct kvs_request *request = reply->hook.request;
    struct kvs_member *member = reply->member;

    kvs_hook_remove(&reply->hook);
    if (reply->read == NULL) {
        write_leave(member);
    } else if (reply->pending.epoch == 0) {
        replica_reply_finish(reply);
        return true;
    }
    reply->pending.done = pending_done;
    reply->pending.revision = request->header.revision;
    reply->pending.caller = request->caller;
    return request->error.code != RPCRT_OK ||
           kvs_acks_hold(&member->acks, &reply->pending,
                         common_monotonic_ms() +
                             (int64_t)member->options.confirm_ms);
}

static void
on_store_done(void *arg)
{
    struct reply *reply = arg;

    if (is_ready(reply)) {
        reply->hook.request->done(reply->hook.request->arg);
    }
}

/* -- reading --------------------------------------------------------------- */

static bool
member_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct kvs_member *member = member_of(engine);
    uint64_t epoch = atomic_load(&member->epoch);
    struct kvs_coverage coverage = {.asked_ms = 0};
    struct reply *reply;

    if (epoch == 0) {
        coverage = coverage_get(member);
        if (!replica_prepare(&coverage, read)) {
            return reject_not_primary(member, &read->error);
        }
    }
    reply = kvs_hook_install(&read->request, sizeof(*reply), on_store_done);
    if (reply == NULL) {
        return true;
    }
    reply->pending.epoch = epoch;
    reply->member = member;
    reply->coverage = coverage;
    reply->read = read;
    return member->store->ops->read(member->store, read) && is_ready(reply);
}

/* -- writing --------------------------------------------------------------- */

/* Admit a client's write if this server is the primary. Returns the epoch, or 0
 * if it isn't the primary. A step-down doesn't complete until each admitted
 * write has called write_leave(). */
static uint64_t
write_enter(struct kvs_member *member)
{
    uint64_t epoch;

    common_monitor_lock(&member->monitor);
    epoch = member->epoch;
    member->n_writes += epoch != 0;
    common_monitor_unlock(&member->monitor);
    return epoch;
}

static bool
member_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct kvs_member *member = member_of(engine);
    struct reply *reply;
    uint64_t epoch;

    if (write->kind != KVS_WRITE_TXN) {
        /* Writes other than transactions, such as compactions, are local to
         * each server. */
        return kvs_engine_forward(member->store, write);
    }
    epoch = write_enter(member);
    if (epoch == 0) {
        return reject_not_primary(member, &write->error);
    }
    if (kvs_acks_check(&member->acks, common_monotonic_ms(), &write->error) !=
            RPCRT_OK ||
        (reply = kvs_hook_install(&write->request, sizeof(*reply),
                                  on_store_done)) == NULL) {
        write_leave(member);
        return true;
    }
    reply->pending.epoch = epoch;
    reply->member = member;
    return kvs_engine_forward(member->store, write) && is_ready(reply);
}

/* -- change log ------------------------------------------------------------ */

/* A reader of the change log, and the last revision that it may see. */
struct log_filter {
    struct kvs_log *log;
    uint64_t limit;
};

static bool
visit_if_visible(void *arg, const struct kvs_entry *entry)
{
    const struct log_filter *log_filter = arg;

    return entry->mod_revision <= log_filter->limit &&
           log_filter->log->visit(log_filter->log->arg, entry);
}

/* Return the last revision that the primary's policy counts as confirmed, up to
 * `latest`. */
static uint64_t
visible_revision(struct kvs_member *member, uint64_t latest)
{
    struct kvs_coverage coverage;

    if (atomic_load(&member->epoch) != 0) {
        return kvs_acks_revision(&member->acks, latest);
    }
    coverage = coverage_get(member);
    return coverage.acknowledged < latest ? coverage.acknowledged : latest;
}

static enum rpcrt_code
member_log(struct kvs_engine *engine, struct kvs_log *log,
           struct common_error *ret_error, struct kvs_header *ret_header)
{
    struct kvs_member *member = member_of(engine);
    const struct kvs_coverage coverage = coverage_get(member);
    struct log_filter log_filter = {log, visible_revision(member, UINT64_MAX)};
    struct kvs_log inner = *log;
    enum rpcrt_code code;

    inner.visit = visit_if_visible;
    inner.arg = &log_filter;
    code = kvs_engine_log(member->store, &inner, ret_error, ret_header);
    if (code != RPCRT_OK) {
        return code;
    }
    log->upto = inner.upto;
    /* A reader may have seen later revisions at a previous primary. It keeps
     * its position, and waits. */
    if (log_filter.limit < log->after) {
        log_filter.limit = log->after;
    }
    if (ret_header->revision > log_filter.limit) {
        ret_header->revision = log_filter.limit;
    }
    if (atomic_load(&member->epoch) == 0) {
        mark_before(member, &coverage, ret_header);
    }
    return RPCRT_OK;
}

const struct kvs_engine_ops kvs_member_ops = {
    .name = "member",
    .read = member_read,
    .write = member_write,
    .log = member_log,
};
