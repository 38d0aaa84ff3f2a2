/*
 * Holds a primary's replies until replicas have confirmed them. No I/O, and no
 * threads of its own. [locked] means kvs_acks.lock.
 *
 * A reply waits until enough replicas have its revision on disk, and have
 * echoed a probe sent after the reply was computed. The probe shows that they
 * still follow this primary; otherwise a new primary could have changed the
 * data.
 *
 * Data that has been shown must never be lost. So watchers and replicas treat
 * the last confirmed revision as the latest.
 *
 * A server can be the primary in several epochs, with other primaries in
 * between. Replies and confirmations from an earlier epoch don't count.
 */
#ifndef KV_REPLICA_ACKS_H
#define KV_REPLICA_ACKS_H

#include "kv/store/model.h"

#include "common/error.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define KVS_REPLICAS_MAX 16u

/* How many replicas must confirm a reply: none, one or all. The values match
 * kv.v1.Acknowledge. */
enum kvs_ack_mode { KVS_ACK_ASYNC, KVS_ACK_SEMI_SYNC, KVS_ACK_ALL };

/* Parse "async", "semi-sync" or "all". Returns false for any other name. */
bool kvs_ack_mode_find(const char *name, enum kvs_ack_mode *ret_mode);
extern const char *const kvs_ack_mode_names[];

/* A primary's acknowledgement mode, and the replicas whose confirmations
 * count. */
struct kvs_ack_policy {
    enum kvs_ack_mode mode;
    enum kvs_ack_mode wanted; /* if stricter than `mode`: the mode that a
                                 promotion had to give up */
    uint32_t n_wanted;        /* likewise for `n_replicas` */
    size_t n_replicas;
    char replicas[KVS_REPLICAS_MAX][KVS_ADDRESS_SIZE];
};

/* Add a replica to the policy. Returns false if the policy is full, or the
 * address is too long. */
bool kvs_ack_policy_add(struct kvs_ack_policy *policy, const char *address);

/* A reply that waits for confirmation. The caller owns the memory. */
struct kvs_pending {
    /* The completion callback, called once and without the lock. `confirmed` is
     * false if the wait timed out, the caller left or the epoch ended. */
    void (*done)(struct kvs_pending *pending, bool confirmed);
    uint64_t epoch;    /* the primary's epoch when the request started */
    uint64_t revision; /* the revision that the reply reflects */
    const struct rpcrt_ctx *caller; /* the call that waits; may be NULL */
    /* The remaining fields are private to acks.c. */
    uint64_t probe;
    int64_t until_ms;
    struct kvs_pending *next;
};

/* The latest revision and probe that one replica has confirmed. */
struct kvs_replica_ack {
    bool connected; /* the replica has confirmed something on its current
                       stream */
    uint64_t revision;
    uint64_t probe;
};

struct kvs_acks {
    pthread_mutex_t lock; /* guards the fields below */
    uint64_t epoch;       /* the epoch in which this server is the primary; 0:
                             it isn't */
    struct kvs_ack_policy policy;
    /* The confirmations of each replica, in the order of policy.replicas. */
    struct kvs_replica_ack replicas[KVS_REPLICAS_MAX];
    int64_t complete_ms;    /* last time that enough replicas were seen
                               connected */
    _Atomic uint64_t probe; /* the latest probe number, which the newest pending
                               reply waits for */
    struct kvs_pending *first;
    struct kvs_pending **tail;
    /* Called without the lock when a new probe must be sent to the replicas. */
    void (*on_probe)(void *arg);
    void *arg;
};

void kvs_acks_init(struct kvs_acks *acks, void (*on_probe)(void *arg),
                   void *arg);
void kvs_acks_fini(struct kvs_acks *acks);

/* All times below are on one monotonic clock. */

/* Start accepting replies as the primary of `epoch`, under `policy`. No replica
 * counts as connected yet. */
void kvs_acks_open(struct kvs_acks *acks, uint64_t epoch,
                   const struct kvs_ack_policy *policy, int64_t now_ms);

/* Stop accepting replies, and complete all pending replies as unconfirmed. */
void kvs_acks_close(struct kvs_acks *acks);

/* Return OK if a write may start, or UNAVAILABLE once a grace period has passed
 * with too few replicas connected. A write that can't be confirmed would only
 * fill the log. */
enum rpcrt_code kvs_acks_check(struct kvs_acks *acks, int64_t now_ms,
                               struct common_error *ret_error);

/*
 * Hold a reply until it is confirmed, or until `until_ms`.
 *
 *  Returns  true if no confirmation is needed, and `done` won't be called;
 *           otherwise `done` is called, possibly before this function returns.
 */
RPCRT_MUST_CHECK bool kvs_acks_hold(struct kvs_acks *acks,
                                    struct kvs_pending *pending,
                                    int64_t until_ms);

/* Complete as unconfirmed the replies whose `until_ms` has passed, or whose
 * caller has cancelled or passed its own deadline. */
void kvs_acks_expire(struct kvs_acks *acks, int64_t now_ms);

/* Record that the replica at `address` has `revision` on disk and has seen
 * `probe`, and complete the replies that are now confirmed. Does nothing if
 * `epoch` isn't current, or the policy doesn't name the replica. */
void kvs_acks_confirm(struct kvs_acks *acks, uint64_t epoch,
                      const char *address, uint64_t revision, uint64_t probe);

/* Return true if confirmations from the replica at `address` count in `epoch`,
 * or if the policy needs no confirmations. */
bool kvs_acks_counts(struct kvs_acks *acks, uint64_t epoch,
                     const char *address);

/* Return the last revision that a replica confirmed, or 0 if `epoch` isn't
 * current or the policy doesn't name the replica. */
uint64_t kvs_acks_confirmed(struct kvs_acks *acks, uint64_t epoch,
                            const char *address);

/* Mark a replica as disconnected. With `lost`, also forget its confirmations: a
 * replica that reconnects may have lost data. */
void kvs_acks_leave(struct kvs_acks *acks, uint64_t epoch, const char *address,
                    bool lost);

/* Return the highest revision that enough replicas have confirmed, up to
 * `latest`. Returns `latest` if the policy needs no confirmations. */
uint64_t kvs_acks_revision(struct kvs_acks *acks, uint64_t latest);

#endif
