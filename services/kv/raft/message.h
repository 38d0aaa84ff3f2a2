/*
 * A message from one member to another. It owns its data and holds references
 * to its entries, so it can be passed between threads. No I/O.
 */
#ifndef KV_RAFT_MESSAGE_H
#define KV_RAFT_MESSAGE_H

#include "kv/raft/core/core.h"

/* Statistics about the sender, included in every message. */
struct kvs_raft_stats {
    uint64_t applied;     /* index of the last entry applied to the member's
                             store */
    uint32_t sync_p50_us; /* median duration of the log's recent writes */
    uint32_t sync_p99_us;
    /* The earliest expiry among the member's certificates that are due for
     * renewal, in seconds since 1970; 0: none is due. */
    uint64_t certificate_ends_s;
};

/* The format version of messages and of the entries in them. Raise it for any
 * change that members with this version could misread. */
#define KVS_RAFT_MESSAGE_VERSION 1u

struct kvs_raft_message {
    uint64_t from;
    uint64_t to;
    /* The Raft fields. `type` may be any type of kv.v1.ClusterMessage; types
     * that the core doesn't handle use only `type`, `term` and `index`. The
     * message holds a reference to each entry. */
    struct kvs_core_message core;
    uint64_t number;
    bool full;    /* low on space, and not only because of a backlog */
    bool backlog; /* this field and the next three are as in
                     kv.v1.ClusterMessage */
    bool lagging;
    bool others_fit;
    bool unheard;
    bool pre_votes; /* the sender supports pre-votes; from a leader: all voters
                        do */
    struct kvs_raft_stats stats;
    struct kvs_slice data;         /* the payload of PROPOSE or INSTALL, owned
                                      by the message */
    uint32_t data_checksum;        /* in PROPOSE: kvs_log_checksum() of `data`;
                                      0: none */
    struct kvs_raft_message *next; /* list link, for the message's current
                                      owner */
};

/* Create a message with a copy of `data` and capacity for `n_entries` entries.
 * Returns NULL if out of memory. */
struct kvs_raft_message *kvs_raft_message_new(Kv__V1__ClusterMessage__Type type,
                                              size_t n_entries,
                                              struct kvs_slice data);
/* Free a message and drop its references to entries. Accepts NULL. */
void kvs_raft_message_free(struct kvs_raft_message *message);

/* Append an entry to a message that has capacity for it, and take a reference
 * to the entry. */
void kvs_raft_message_add(struct kvs_raft_message *message,
                          struct kvs_log_entry *entry);

/* Convert a message to its protobuf form, which points into `message` and into
 * allocations from `memory`. Returns false if out of memory. */
RPCRT_MUST_CHECK bool
kvs_raft_message_to_proto(const struct kvs_raft_message *message,
                          const struct kvs_memory *memory,
                          Kv__V1__ClusterMessage *ret_proto);

/* Return the CRC-32 of a serialised message or snapshot part, without its
 * `checksum` field. The result is never 0. */
uint32_t kvs_raft_message_checksum(const Kv__V1__ClusterMessage *proto);
uint32_t kvs_raft_part_checksum(const Kv__V1__SnapshotPart *part);

/* Return true if a message has a correct checksum, and its entries or proposed
 * command match any checksums that they have. */
bool kvs_raft_message_is_whole(const Kv__V1__ClusterMessage *proto);

/* Create a message from its protobuf form. Returns NULL if out of memory, or if
 * an entry has an unknown kind. */
struct kvs_raft_message *
kvs_raft_message_from_proto(const Kv__V1__ClusterMessage *proto);

#endif
