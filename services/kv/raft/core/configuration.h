/*
 * The configuration of a cluster: its members, and which of them vote. No I/O.
 */
#ifndef KV_RAFT_CORE_CONFIGURATION_H
#define KV_RAFT_CORE_CONFIGURATION_H

#include "kv/store/model.h"
#include "kv/v1/cluster.pb-c.h"

#define KVS_MEMBERS_MAX 9u

struct kvs_peer {
    uint64_t id; /* random id, generated with the member's data; never 0 */
    bool voter;  /* false: a learner, which gets the log but doesn't count
                    towards a majority */
    char address[KVS_ADDRESS_SIZE];
};

struct kvs_configuration {
    uint64_t index; /* index of the log entry that holds this configuration; 0:
                       none */
    size_t n;
    struct kvs_peer members[KVS_MEMBERS_MAX];
};

/* Return the member with this id, or NULL if there is none. */
const struct kvs_peer *
kvs_configuration_find(const struct kvs_configuration *configuration,
                       uint64_t id);

size_t kvs_configuration_voters(const struct kvs_configuration *configuration);

/* Return true if `to` may follow `from`: at most one member is added, removed,
 * promoted or demoted, and `to` has a voter. Any majority of the old voters
 * then overlaps any majority of the new voters. */
bool kvs_configuration_may_follow(const struct kvs_configuration *from,
                                  const struct kvs_configuration *to);

/* A configuration as a protobuf message, with storage for its member list. */
struct kvs_roster {
    Kv__V1__ClusterRoster message;
    Kv__V1__ClusterMember members[KVS_MEMBERS_MAX];
    Kv__V1__ClusterMember *pointers[KVS_MEMBERS_MAX];
};

/* Convert a configuration to a message. The message borrows the addresses from
 * `configuration`. */
void kvs_configuration_to_proto(const struct kvs_configuration *configuration,
                                struct kvs_roster *ret_roster);

/* Convert a message to a configuration. Returns false if there are too many
 * members, an id is 0 or repeated, or an address is too long. */
RPCRT_MUST_CHECK bool
kvs_configuration_from_proto(const Kv__V1__ClusterRoster *message,
                             struct kvs_configuration *ret_configuration);

/* The memory for an unpacked roster or mark, with room for the largest. */
struct kvs_scratch {
    size_t n_used;
    max_align_t units[16384 / sizeof(max_align_t)];
};

/* Unpack a message into `scratch` instead of the heap, so that a lack of memory
 * can't make it look damaged. Returns NULL if it is invalid or too large. */
const void *kvs_scratch_unpack(struct kvs_scratch *scratch,
                               const ProtobufCMessageDescriptor *type,
                               struct kvs_slice bytes);

/* The maximum size of an encoded configuration, in bytes. The encoding is the
 * data of a log entry: a serialised ClusterRoster without its index, which the
 * entry supplies. kvs_configuration_encode() returns the actual size. */
#define KVS_CONFIGURATION_SIZE_MAX                                             \
    (KVS_MEMBERS_MAX * (KVS_ADDRESS_SIZE + 24u) + 16u)
size_t kvs_configuration_encode(const struct kvs_configuration *configuration,
                                uint8_t ret_bytes[KVS_CONFIGURATION_SIZE_MAX]);
RPCRT_MUST_CHECK bool
kvs_configuration_decode(struct kvs_slice bytes, uint64_t index,
                         struct kvs_configuration *ret_configuration);

#endif
