/*
 * A node is one member of a Raft cluster. It connects the core with the log,
 * the store and the messages of other members, and clients use it as an engine.
 * It has one lock, and no threads, clock or network of its own. struct
 * kvs_node_world provides those, so that tests can simulate faults
 * (tests/support/cluster).
 *
 * The node owns its core and its log, and borrows its store. Its life cycle:
 *
 *          bootstrap, or snapshot            kvs_node_end()
 *    NEW -------------------------> RUNNING ----------------> ENDED
 *          from a leader               | unrecoverable error    ^
 *                                      +------> STOPPED --------+
 *
 *    node.c                 locking and the main loop; opening and closing
 *    node_state.c           role, health, and the progress of other members
 *    node_fitness.c         sending clients away, and handing over the lead
 *    node_disk.c            noticing a slow disk
 *    node_inbox.c           requests that arrive while the lock is held long
 *    node_write.c           client writes, until they are in the log
 *    node_space.c           free space, and the writes that wait for it
 *    node_core.c            the core's events and actions
 *    node_vote.c            pausing the core while its vote is being saved
 *    node_apply.c           applying committed entries to the store
 *    node_read.c            linearizable reads
 *    node_snapshot.c        snapshots and log compaction
 *    node_configuration.c   bootstrap and membership changes
 *    node_observe.c         recording events for WatchMember
 */
#ifndef KV_RAFT_NODE_H
#define KV_RAFT_NODE_H

#include "kv/raft/applied.h"
#include "kv/raft/message.h"
#include "kv/raft/log/log.h"
#include "kv/maintenance/maintenance.h"

#include <rpcrt/logging.h>

/* A node's environment: clock, network and logging. The node may call these
 * functions with its lock held, so they must not block or call back into the
 * node. */
struct kvs_node_world {
    int64_t (*now_us)(void *arg); /* monotonic time; always above 0 */
    uint32_t (*random)(void *arg);
    /* Send a message and free it. Messages may be lost, but never reordered.
     * `address` is the receiver's address in the configuration, or NULL if the
     * receiver isn't in it. */
    void (*send)(void *arg, struct kvs_raft_message *message,
                 const char *address);
    /* Get the address that member `id` has announced. Returns false if no such
     * address is known. May be NULL if members never move. */
    bool (*address)(void *arg, uint64_t id, char ret_address[KVS_ADDRESS_SIZE]);
    /* Start fetching snapshot `number` from `peer`. Each part must be passed to
     * kvs_node_receive_part(). */
    void (*fetch)(void *arg, uint64_t peer, uint64_t number);
    /* Arrange for kvs_node_work() to be called soon. */
    void (*wake)(void *arg);
    void (*log)(void *arg, enum rpcrt_log_level level, const char *line);
    void *arg;
};

struct kvs_node_options {
    const struct kvs_core_ops *core;
    struct kvs_raft_log *log; /* closed by the node, even if kvs_node_open()
                                 fails */
    struct kvs_engine *store; /* an engine that supports marks */
    const char *address;  /* address at which other members reach this member */
    uint32_t election_ms; /* minimum election timeout: see kvs_core_options */
    uint32_t heartbeat_ms;
    uint32_t give_up_ms;  /* time without progress after which waiting requests
                             fail */
    uint64_t log_entries; /* number of applied entries kept for lagging
                             members */
};

/* The time without progress after which a member counts as stalled. */
#define KVS_STALLED_MS 5000

struct kvs_node;

/*
 * Open a node from its log and store. The store must outlive the node.
 *
 *  Returns  OK; FAILED_PRECONDITION if log and store don't belong together;
 *           UNAVAILABLE if the node stops while it starts, as when an entry
 *           can't be applied; or another error, such as the disk's.
 */
enum rpcrt_code kvs_node_open(const struct kvs_node_options *options,
                              const struct kvs_node_world *world,
                              struct common_error *ret_error,
                              struct kvs_node **ret_node);

/* Shut the node down: finish the entry being applied, and fail other waiting
 * and future reads and changes with UNAVAILABLE, except reads whose
 * `max_age_ms` the store still meets. Afterwards the node neither applies
 * entries nor reports the store's changes. */
void kvs_node_end(struct kvs_node *node);

/* Shut the node down and free it. Accepts NULL. */
void kvs_node_close(struct kvs_node *node);

/* Return the engine through which clients use the node. */
struct kvs_engine *kvs_node_engine(struct kvs_node *node);

/* Process a message from another member, and free the message. */
void kvs_node_receive(struct kvs_node *node, struct kvs_raft_message *message);

/* Report that the connection from `peer` has closed, and no newer connection
 * has replaced it. */
void kvs_node_lost(struct kvs_node *node, uint64_t peer);

/* Report that other members reject this process, because another process runs
 * with the same data. The local data may therefore be stale. */
void kvs_node_doubt(struct kvs_node *node);

/* Run the node's timers. Returns the time of the next call, in milliseconds on
 * the world's clock. */
int64_t kvs_node_work(struct kvs_node *node);

/* Fail the waiting reads and writes whose clients have left, so that
 * their calls end. Call this regularly. */
void kvs_node_drop_abandoned(struct kvs_node *node);

/* Do the same for the requests that wait for the node's lock, without taking
 * that lock. If `stuck` is set, fail all of them, and until the next call all
 * others that would have to wait. Call this regularly, on a thread that no disk
 * can block. */
void kvs_node_inbox_clean(struct kvs_node *node, bool stuck);

/* -- state ----------------------------------------------------------------- */

struct kvs_node_peer_state {
    uint64_t match; /* matchIndex: the member's log equals the leader's up to
                         this index */
    /* time of the member's last message to this leader, other than a vote
     * request or greeting, on the world's clock; 0: none */
    int64_t heard_ms;
    bool full;
    /* The time at which the member was found to have lost acknowledged entries;
     * 0: not within the last hour. */
    int64_t forgot_ms;
    uint64_t regain; /* index up to which the member must recover lost entries;
                        0: none */
    int64_t
        still_ms; /* how long the member has lacked committed entries without
                     making progress */
    struct kvs_raft_stats stats;
};

/* Whether clients are better served by other members. */
enum kvs_node_fitness {
    KVS_NODE_FIT,   /* no: it works, or too many others are as badly off */
    KVS_NODE_UNFIT, /* yes, but it serves what it can */
    KVS_NODE_UNABLE /* yes, and it rejects all but stale reads */
};

struct kvs_node_state {
    uint64_t id;
    Kv__V1__ClusterRole role;
    struct kvs_core_state core; /* the core's state, with `configuration` set to
                                   NULL */
    struct kvs_configuration configuration;
    uint64_t first; /* index of the first log entry */
    /* The state of each member, in the order of `configuration`. A non-leader
     * fills in only its own slot. */
    struct kvs_node_peer_state peers[KVS_MEMBERS_MAX];
    bool full; /* the cluster is low on space, and rejects puts */
    enum kvs_node_fitness fitness;
    bool others_fit;   /* the cluster works, and another voter is better off */
    uint32_t slowdown; /* factor set with kvs_node_slow_down() */
    char stopped[COMMON_ERROR_SIZE]; /* the reason why the node has stopped;
                                        empty while it runs */
    int64_t now_ms;
    int64_t leads_ms; /* time at which this member last became the leader */
    /* The latest time for which the store has every entry that this member then
     * knew to be committed; 0: no such time since startup. */
    int64_t current_ms;
};

void kvs_node_get_state(struct kvs_node *node,
                        struct kvs_node_state *ret_state);

/* How well a node can serve clients. */
enum kvs_node_health {
    KVS_NODE_NEW,        /* belongs to no cluster yet, so it serves nothing */
    KVS_NODE_OUT,        /* removed, stopped or shutting down, so clients should
                            use another member */
    KVS_NODE_CUT_OFF,    /* serves only stale reads: has had no leader for a
                            long time */
    KVS_NODE_LEADERLESS, /* has no leader at the moment, so its data may be
                            stale */
    KVS_NODE_STALLED,    /* the store isn't catching up with the leader, so its
                            data may be stale */
    KVS_NODE_READY
};
enum kvs_node_health kvs_node_health(struct kvs_node *node);

/* Probe this member with a read, once a second. Call this after each
 * kvs_node_work(): the member's fitness depends on it. Returns false if reads
 * make no progress at all: no read index arrives, the store stands still below
 * it, or a vote is being saved. Otherwise a member that has no leader or is
 * catching up always passes. */
bool kvs_node_probe_reads(struct kvs_node *node);

/* Return the current term if this member is a running leader and has applied
 * the term's first entry. Otherwise return 0. */
uint64_t kvs_node_leads(struct kvs_node *node);

/* Set the term in which this member, as leader, runs the lease timers; 0 if it
 * doesn't run them. Writes that grant or revoke leases take effect only in that
 * term. */
void kvs_node_set_lease_term(struct kvs_node *node, uint64_t term);

/* Slow the core's clock by the factor `slowdown`, so that people can watch
 * elections; 1 is normal speed. Members whose factors differ for long hold
 * repeated elections, which doesn't affect safety. */
void kvs_node_slow_down(struct kvs_node *node, uint32_t slowdown);

/* -- watching -------------------------------------------------------------- */

/* One recorded event: a status change, a log entry or a message. */
struct kvs_observed {
    Kv__V1__MemberEvent
        event; /* kvs_node_observe() points the event's oneof at the union
                  below */
    union {
        Kv__V1__MemberStatus status;
        Kv__V1__MemberEntry entry;
        Kv__V1__MemberMessage message;
    };
};

/* The capacity of the event ring. A watcher that falls further behind misses
 * events. */
#define KVS_OBSERVED_MAX 256u

/* Start recording events. Recording continues until every kvs_node_watch() has
 * been matched by a kvs_node_unwatch(). Without watchers, nothing is recorded
 * and the cost is negligible. Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_node_watch(struct kvs_node *node);
void kvs_node_unwatch(struct kvs_node *node);

/*
 * Copy the events that a watcher hasn't seen yet. On the first call, and after
 * missed events, the result is the end of the log and the current status
 * instead.
 *
 *  next        the watcher's cursor; 0 on the first call
 *  ret_missed  the number of events skipped because the watcher fell behind
 *  Returns     the number of events. Each points into itself: don't copy them.
 */
size_t kvs_node_observe(struct kvs_node *node, uint64_t *next,
                        struct kvs_observed ret_events[KVS_OBSERVED_MAX],
                        uint64_t *ret_missed);

/* -- configuration --------------------------------------------------------- */

/* Create a cluster with this node as its only member. Blocks on the disk.
 * Returns OK; FAILED_PRECONDITION if the node already belongs to a cluster;
 * UNAVAILABLE if it has stopped or has no address yet; or another error, such
 * as the disk's, which stops the node. */
enum rpcrt_code kvs_node_bootstrap(struct kvs_node *node,
                                   struct common_error *ret_error);

/*
 * Take the next step in adding a voter, or in removing a member. Call again
 * until `ret_done` is set; a step in progress isn't repeated. A leader that is
 * to be removed transfers leadership first, and the removal must continue on
 * the new leader. A voter isn't removed unless a majority of the remaining
 * voters is alive.
 *
 *  address  NULL: only continue with a member, and never add one
 *  Returns  OK; UNAVAILABLE if this member isn't a running leader;
 *           FAILED_PRECONDITION if the change isn't possible; ABORTED if
 *           `address` is NULL and there is no such member;
 *           RESOURCE_EXHAUSTED, or another error of the core.
 */
enum rpcrt_code kvs_node_add_member(struct kvs_node *node, uint64_t id,
                                    const char *address,
                                    struct common_error *ret_error,
                                    bool *ret_done);
enum rpcrt_code kvs_node_remove_member(struct kvs_node *node, uint64_t id,
                                       struct common_error *ret_error,
                                       bool *ret_done);

/* Start transferring leadership to voter `id`, or to the most up-to-date live
 * voter if `id` is 0. The transfer may still fail after OK is returned. */
enum rpcrt_code kvs_node_transfer(struct kvs_node *node, uint64_t id,
                                  struct common_error *ret_error);

/* -- snapshots ------------------------------------------------------------- */

/*
 * Take ownership of the snapshot that was offered to another member as
 * `number`. Release it with kvs_snapshot_fini() and free().
 *
 *  Returns  NULL if no such snapshot is on offer.
 */
struct kvs_snapshot *kvs_node_take_snapshot(struct kvs_node *node,
                                            uint64_t number);

/* Report that a part of snapshot `number` was sent, so that its receiver
 * doesn't count as stalled. */
void kvs_node_snapshot_sent(struct kvs_node *node, uint64_t number);

/* Write the next part of the snapshot being fetched to the store. Blocks on the
 * disk. After an error, don't pass the remaining parts. */
enum rpcrt_code kvs_node_receive_part(struct kvs_node *node, uint64_t number,
                                      const Kv__V1__SnapshotPart *part,
                                      struct common_error *ret_error);

/* Report that snapshot `number` couldn't be fetched completely. If the node is
 * still waiting for that snapshot, it reopens its core. */
void kvs_node_receive_failed(struct kvs_node *node, uint64_t number);

#endif
