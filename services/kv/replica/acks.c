#include "kv/replica/acks.h"
#include "core/lock.h"

#include <rpcrt/ctx.h>
#include <string.h>

/* How long writes are still accepted while too few replicas are connected. */
#define GRACE_MS 1000

const char *const kvs_ack_mode_names[] = {"async", "semi-sync", "all"};

bool
kvs_ack_mode_find(const char *name, enum kvs_ack_mode *ret_mode)
{
    size_t i;

    for (i = KVS_ACK_ASYNC; i <= KVS_ACK_ALL; i++) {
        if (strcmp(kvs_ack_mode_names[i], name) == 0) {
            *ret_mode = (enum kvs_ack_mode)i;
            return true;
        }
    }
    return false;
}

bool
kvs_ack_policy_add(struct kvs_ack_policy *policy, const char *address)
{
    size_t size = strlen(address) + 1;

    if (policy->n_replicas == KVS_REPLICAS_MAX || size > KVS_ADDRESS_SIZE) {
        return false;
    }
    memcpy(policy->replicas[policy->n_replicas++], address, size);
    return true;
}

void
kvs_acks_init(struct kvs_acks *acks, void (*on_probe)(void *arg), void *arg)
{
    *acks = (struct kvs_acks){.on_probe = on_probe, .arg = arg};
    (void)pthread_mutex_init(&acks->lock, NULL);
    acks->tail = &acks->first;
}

void
kvs_acks_fini(struct kvs_acks *acks)
{
    kvs_acks_close(acks);
    (void)pthread_mutex_destroy(&acks->lock);
}

/* -- policies -------------------------------------------------------------- */

/* Return how many replicas must confirm a reply. */
static size_t
n_needed(const struct kvs_ack_policy *policy)
{
    switch (policy->mode) {
    case KVS_ACK_ASYNC:
        break;
    case KVS_ACK_SEMI_SYNC:
        return 1;
    case KVS_ACK_ALL:
        return policy->n_replicas;
    }
    return 0;
}

/* Return true if enough replicas have confirmed both `revision` and `probe`.
 * [locked] */
static bool
is_confirmed(const struct kvs_acks *acks, uint64_t revision, uint64_t probe)
{
    size_t n = 0;
    size_t i;

    RPCRT__HOLDS(&acks->lock);
    for (i = 0; i < acks->policy.n_replicas; i++) {
        const struct kvs_replica_ack *replica = &acks->replicas[i];

        n += replica->revision >= revision && replica->probe >= probe;
    }
    return n >= n_needed(&acks->policy);
}

uint64_t
kvs_acks_revision(struct kvs_acks *acks, uint64_t latest)
{
    uint64_t highest = 0;
    size_t i;

    (void)pthread_mutex_lock(&acks->lock);
    if (n_needed(&acks->policy) == 0) {
        highest = latest;
    }
    for (i = 0; i < acks->policy.n_replicas; i++) {
        uint64_t revision = acks->replicas[i].revision;

        if (revision > highest && is_confirmed(acks, revision, 0)) {
            highest = revision;
        }
    }
    (void)pthread_mutex_unlock(&acks->lock);
    return highest < latest ? highest : latest;
}

enum rpcrt_code
kvs_acks_check(struct kvs_acks *acks, int64_t now_ms,
               struct common_error *ret_error)
{
    int64_t complete_ms;
    size_t needed;
    size_t connected = 0;
    size_t i;

    (void)pthread_mutex_lock(&acks->lock);
    needed = n_needed(&acks->policy);
    for (i = 0; i < acks->policy.n_replicas; i++) {
        connected += acks->replicas[i].connected;
    }
    if (connected >= needed) {
        acks->complete_ms = now_ms;
    }
    complete_ms = acks->complete_ms;
    (void)pthread_mutex_unlock(&acks->lock);
    if (now_ms - complete_ms < GRACE_MS) {
        return RPCRT_OK;
    }
    (void)common_error_set(ret_error, RPCRT_UNAVAILABLE,
                           "%zu of the replicas have to confirm, %zu are "
                           "connected: nothing was changed",
                           needed, connected);
    ret_error->is_unchanged = true;
    return RPCRT_UNAVAILABLE;
}

/* -- pending replies ------------------------------------------------------- */

/* Call the `done` callback of each reply in a list. */
static void
pending_complete(struct kvs_pending *pending, bool confirmed)
{
    while (pending != NULL) {
        struct kvs_pending *next = pending->next;

        pending->done(pending, confirmed);
        pending = next;
    }
}

/* Detach the replies before the link `end` from the queue, and return them as a
 * list. [locked] */
static struct kvs_pending *
take_until(struct kvs_acks *acks, struct kvs_pending **end)
{
    struct kvs_pending *taken = end == &acks->first ? NULL : acks->first;

    RPCRT__HOLDS(&acks->lock);
    if (taken != NULL) {
        acks->first = *end;
        *end = NULL;
        if (acks->first == NULL) {
            acks->tail = &acks->first;
        }
    }
    return taken;
}

void
kvs_acks_open(struct kvs_acks *acks, uint64_t epoch,
              const struct kvs_ack_policy *policy, int64_t now_ms)
{
    (void)pthread_mutex_lock(&acks->lock);
    acks->policy = *policy;
    memset(acks->replicas, 0, sizeof(acks->replicas));
    acks->complete_ms = now_ms;
    acks->epoch = epoch;
    (void)pthread_mutex_unlock(&acks->lock);
}

void
kvs_acks_close(struct kvs_acks *acks)
{
    struct kvs_pending *taken;

    (void)pthread_mutex_lock(&acks->lock);
    acks->epoch = 0;
    taken = take_until(acks, acks->tail);
    (void)pthread_mutex_unlock(&acks->lock);
    pending_complete(taken, false);
}

bool
kvs_acks_hold(struct kvs_acks *acks, struct kvs_pending *pending,
              int64_t until_ms)
{
    bool open;
    bool at_once;

    pending->next = NULL;
    pending->until_ms = until_ms;
    (void)pthread_mutex_lock(&acks->lock);
    open = acks->epoch != 0 && acks->epoch == pending->epoch;
    at_once = open && n_needed(&acks->policy) == 0;
    if (open && !at_once) {
        pending->probe = ++acks->probe;
        *acks->tail = pending;
        acks->tail = &pending->next;
    }
    (void)pthread_mutex_unlock(&acks->lock);
    if (!open) {
        pending->done(pending, false);
    } else if (!at_once) {
        acks->on_probe(acks->arg);
    }
    return at_once;
}

/* The whole queue is scanned, because it isn't sorted by deadline. */
void
kvs_acks_expire(struct kvs_acks *acks, int64_t now_ms)
{
    struct kvs_pending **link = &acks->first;
    struct kvs_pending *taken = NULL;

    (void)pthread_mutex_lock(&acks->lock);
    while (*link != NULL) {
        struct kvs_pending *pending = *link;

        if (pending->until_ms > now_ms &&
            (pending->caller == NULL ||
             !rpcrt_ctx_cancelled(pending->caller))) {
            link = &pending->next;
            continue;
        }
        *link = pending->next;
        pending->next = taken;
        taken = pending;
    }
    acks->tail = link;
    (void)pthread_mutex_unlock(&acks->lock);
    pending_complete(taken, false);
}

/* -- replicas -------------------------------------------------------------- */

/* Return a replica's confirmation record, or NULL if `epoch` isn't current or
 * the policy doesn't name the replica. [locked] */
static struct kvs_replica_ack *
replica_find(struct kvs_acks *acks, uint64_t epoch, const char *address)
{
    size_t i;

    RPCRT__HOLDS(&acks->lock);
    for (i = 0; epoch == acks->epoch && i < acks->policy.n_replicas; i++) {
        if (strcmp(acks->policy.replicas[i], address) == 0) {
            return &acks->replicas[i];
        }
    }
    return NULL;
}

bool
kvs_acks_counts(struct kvs_acks *acks, uint64_t epoch, const char *address)
{
    bool counts;

    (void)pthread_mutex_lock(&acks->lock);
    counts = n_needed(&acks->policy) == 0 ||
             replica_find(acks, epoch, address) != NULL;
    (void)pthread_mutex_unlock(&acks->lock);
    return counts;
}

uint64_t
kvs_acks_confirmed(struct kvs_acks *acks, uint64_t epoch, const char *address)
{
    const struct kvs_replica_ack *replica;
    uint64_t revision;

    (void)pthread_mutex_lock(&acks->lock);
    replica = replica_find(acks, epoch, address);
    revision = replica != NULL ? replica->revision : 0;
    (void)pthread_mutex_unlock(&acks->lock);
    return revision;
}

void
kvs_acks_confirm(struct kvs_acks *acks, uint64_t epoch, const char *address,
                 uint64_t revision, uint64_t probe)
{
    struct kvs_pending **end = &acks->first;
    struct kvs_replica_ack *replica;
    struct kvs_pending *taken;

    (void)pthread_mutex_lock(&acks->lock);
    replica = replica_find(acks, epoch, address);
    if (replica != NULL) {
        *replica = (struct kvs_replica_ack){true, revision, probe};
    }
    /* The scan stops at the first unconfirmed reply. Replies are queued roughly
     * in revision order, so none waits long behind a later revision. */
    while (replica != NULL && *end != NULL &&
           is_confirmed(acks, (*end)->revision, (*end)->probe)) {
        end = &(*end)->next;
    }
    taken = take_until(acks, end);
    (void)pthread_mutex_unlock(&acks->lock);
    pending_complete(taken, true);
}

void
kvs_acks_leave(struct kvs_acks *acks, uint64_t epoch, const char *address,
               bool lost)
{
    struct kvs_replica_ack *replica;

    (void)pthread_mutex_lock(&acks->lock);
    replica = replica_find(acks, epoch, address);
    if (replica != NULL) {
        replica->connected = false; /* Earlier confirmations stay valid unless
                                       `lost` is set. */
        replica->revision = lost ? 0 : replica->revision;
        replica->probe = lost ? 0 : replica->probe;
    }
    (void)pthread_mutex_unlock(&acks->lock);
}
