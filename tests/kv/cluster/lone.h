/*
 * One Raft node in this process, with a real log and store. The test runs its clock,
 * and plays the other member.
 */
#ifndef TESTS_CLUSTER_LONE_H
#define TESTS_CLUSTER_LONE_H

#include "kv/raft/node.h"
#include "support/scope.h"

#include <stdatomic.h>

#define LONE_OTHER 7u /* the id of the member that the test plays */
#define LONE_TERM 2u  /* in which that member leads */

struct lone {
    char folder[64];
    const struct kvs_engine_ops *engine;
    struct kvs_engine *store;
    struct kvs_raft_log *log;
    struct kvs_node *node; /* NULL: it isn't started */
    struct common_error error;
    atomic_llong now_us;
    atomic_ullong fetch; /* the copy that the node has last asked for */
    atomic_ullong round; /* in which it has last asked for a read index */
    atomic_bool has_missed_leader; /* it has logged that */
};

/* Start a node that belongs to no cluster. */
void lone_open(struct lone *lone, const struct kvs_engine_ops *engine);
void lone_close(struct lone *lone);
#define LONE(...) OPEN(lone, __VA_ARGS__)

/* Close the node, and start it again. The store stays open. */
void lone_stop(struct lone *lone);
enum rpcrt_code lone_start(struct lone *lone);

/* Stop the node, and reopen its store, or replace that with an empty one. */
void lone_store_reopen(struct lone *lone, bool is_lost);

struct kvs_node_state lone_state(const struct lone *lone);

/* Advance the clock, and run the node as its worker does. Returns the result of
 * kvs_node_probe_reads(). */
bool lone_work(struct lone *lone, unsigned ms);

/* Run the node until it leads. */
void lone_lead(struct lone *lone);
void lone_found(struct lone *lone);

/* Write or read the one key of the tests, in a store or through a node. A missing
 * key reads as 0. */
void lone_put(struct kvs_engine *engine, char value);
char lone_get(struct kvs_engine *engine);

/* -- the other member as leader -------------------------------------------- */

/* Send a message. For an APPEND, all entries up to `index` are committed. */
void lone_tell(struct lone *lone, Kv__V1__ClusterMessage__Type type,
               uint64_t index, uint64_t number);

/* A copy of a store whose key has `value`, as of entry `index`. */
struct lone_copy {
    uint64_t index;
    struct kvs_engine *source;
    struct kvs_snapshot snapshot;
    struct kvs_raft_message *offer;
};

void lone_copy_open(struct lone_copy *copy, const struct lone *lone,
                    uint64_t index, char value);
void lone_copy_close(struct lone_copy *copy);
#define LONE_COPY(...) OPEN(lone_copy, __VA_ARGS__)

/* Offer a copy once, and pass it to the node as net/copy.c does. Returns the node's
 * verdict, or CANCELLED if it hasn't asked for the copy. */
enum rpcrt_code lone_copy_send(struct lone_copy *copy, struct lone *lone);

/* Make the node a learner that has such a copy. */
void lone_follow(struct lone *lone, uint64_t index, char value);

#endif
