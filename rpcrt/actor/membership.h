/*
 * This process's membership in an actor system, and which process hosts which
 * actors. A thread renews the process's lease and rebalances the shards, three
 * times per lease period. If the lease expires, other processes take over the
 * actors.
 *
 * A hash of its service and key puts each actor into one of 64 shards,
 * permanently. A process owns a shard while the shard's key, which is attached
 * to the process's lease, is in the store. The revision that created that key
 * is the fence. Each turn's transaction expects it, so two processes that both
 * believe they host an actor can't both write.
 */
#ifndef RPCRT_ACTOR_MEMBERSHIP_H
#define RPCRT_ACTOR_MEMBERSHIP_H

#include "actor/commit.h"
#include "actor/system.h"
#include "core/error.h"

#define RPCRT__DAY_KINDS 4u

/* See day.c. Times are by rpcrt__boot_ns(). */
struct rpcrt__day {
    uint64_t next_lease_ns;
    uint64_t next_review_ns;
    /* The records up to this revision had their ages at this time. */
    uint64_t revision;
    uint64_t reviewed_ns;
    /* For each kind of key, the last one whose lease was looked at. */
    char sampled[RPCRT__DAY_KINDS][RPCRT__STORE_KEY_SIZE];
};

/* The state of the membership thread. Before that thread starts and after it
 * ends, the thread that starts or stops the system uses it. */
struct rpcrt__membership {
    struct rpcrt_actors *actors;
    struct rpcrt__arena arena;
    struct rpcrt__commit commit;
    struct rpcrt_call *call;
    uint32_t lease_ms;
    uint64_t lease;
    bool joined;         /* this process has joined with `lease` */
    bool lacks_key;      /* the store has lost this process's key under node/ */
    uint64_t renewed_ns; /* when the last renewal of `lease` began */
    struct rpcrt__day day;
    /* The system's lock guards these two. */
    bool ending;               /* the thread must exit */
    bool hurries;              /* the next round must begin now */
    struct rpcrt__error error; /* the last failure */
    bool retries;              /* startup will be retried after `error` */
    uint64_t retry_end_ns; /* deadline for startup retries; 0 after startup */
    bool has_thread;
    pthread_t thread;
};

/* Join the system, take a share of the shards, and start the membership thread.
 * Without a store, takes all shards. Retries for a while if the store is
 * unavailable, and sets the last error on failure. */
enum rpcrt_code rpcrt__membership_start(struct rpcrt_actors *actors);

/* Stop the membership thread, and release all shards at once by revoking the
 * lease. A second call does nothing. */
void rpcrt__membership_leave(struct rpcrt_actors *actors);

/* Report that the store has refused a transaction for the store `store_id`, so
 * that the membership thread joins the new one soon. Takes the system's lock. */
void rpcrt__membership_doubt(struct rpcrt_actors *actors, const char *store_id);

/* Log and record why the last call to the store failed. Returns the code. */
enum rpcrt_code rpcrt__membership_fault(struct rpcrt__membership *member,
                                        const char *what);

/* Renew the process's lease if it is time. Long work calls this between its
 * steps. It overwrites the last reply from the store. */
void rpcrt__membership_renew_if_due(struct rpcrt__membership *member);

/* -- store.c: the membership thread's calls -------------------------------- */

/* Begin a new transaction in `member->commit`. */
void rpcrt__membership_begin(struct rpcrt__membership *member);

/* Send that transaction. Returns its revision, or 0 if it is empty or fails. */
uint64_t rpcrt__membership_commit(struct rpcrt__membership *member);

/* Read a page of the system's keys that start with `kind`. `options` may be NULL,
 * or gives a limit or `keys_only`. `after` is the last key of the previous page.
 * It is empty before the first page and after the last. */
enum rpcrt_code rpcrt__membership_read(struct rpcrt__membership *member,
                                       const char *kind,
                                       const Kv__V1__RangeRequest *options,
                                       char after[RPCRT__STORE_KEY_SIZE],
                                       const Kv__V1__RangeReply **ret_reply);

/* These three log their failures. The last two return true if the store has
 * answered, also that the lease has ended. */
enum rpcrt_code rpcrt__membership_grant(struct rpcrt__membership *member,
                                        uint32_t ttl_ms, uint64_t *ret_lease);
bool rpcrt__membership_keep_alive(struct rpcrt__membership *member,
                                  uint64_t lease, bool *ret_is_alive);
bool rpcrt__membership_revoke(struct rpcrt__membership *member, uint64_t lease);

/* -- day.c ----------------------------------------------------------------- */

/* Return the lease for a key that must last a day from now. Returns 0 for a moment
 * after a long suspension or outage. Any thread may call this. */
uint64_t rpcrt__day_lease(const struct rpcrt_actors *actors);

/* Keep that lease alive, and replace it if it is old or has ended. */
void rpcrt__day_renew(struct rpcrt__membership *member);

/* Stop using that lease, because it may have aged unnoticed. */
void rpcrt__day_drop(struct rpcrt__membership *member);

/* Revoke the system's old leases, if it is time to look for them. */
void rpcrt__day_review(struct rpcrt__membership *member);

/* Give the last keys their whole day, and record the time that has passed. */
void rpcrt__day_leave(struct rpcrt__membership *member);

/* -- shards.c -------------------------------------------------------------- */

/* Read the shards' owners from the store, and try to take or release shards so
 * that this process has its share. Returns an error if the owners can't be
 * read. */
enum rpcrt_code rpcrt__shards_rebalance(struct rpcrt__membership *member);

/* Drop all of this process's shards, and wait a limited time for their running
 * turns to end. */
void rpcrt__shards_leave(struct rpcrt_actors *actors);

/* [locked] Drop all of this process's shards, without changing the store. */
void rpcrt__shards_forget(struct rpcrt_actors *actors);

/* Drop a shard that was lost, if this process still has
 * it with `fence`. Takes the system's lock. */
void rpcrt__shard_lost(struct rpcrt_actors *actors, unsigned shard,
                       uint64_t fence);

#endif
