#include "kv/raft/core/configuration.h"

const struct kvs_peer *
kvs_configuration_find(const struct kvs_configuration *configuration,
                       uint64_t id)
{
    size_t i;

    for (i = 0; i < configuration->n; i++) {
        if (configuration->members[i].id == id) {
            return &configuration->members[i];
        }
    }
    return NULL;
}

size_t
kvs_configuration_voters(const struct kvs_configuration *configuration)
{
    size_t n = 0;
    size_t i;

    for (i = 0; i < configuration->n; i++) {
        n += configuration->members[i].voter;
    }
    return n;
}

bool
kvs_configuration_may_follow(const struct kvs_configuration *from,
                             const struct kvs_configuration *to)
{
    size_t n_changes = 0;
    size_t i;

    for (i = 0; i < from->n; i++) {
        const struct kvs_peer *peer =
            kvs_configuration_find(to, from->members[i].id);

        n_changes += peer == NULL || peer->voter != from->members[i].voter;
    }
    for (i = 0; i < to->n; i++) {
        n_changes += kvs_configuration_find(from, to->members[i].id) == NULL;
    }
    return n_changes <= 1 && kvs_configuration_voters(to) > 0;
}

void
kvs_configuration_to_proto(const struct kvs_configuration *configuration,
                           struct kvs_roster *ret_roster)
{
    size_t i;

    kv__v1__cluster_roster__init(&ret_roster->message);
    for (i = 0; i < configuration->n; i++) {
        Kv__V1__ClusterMember *member = &ret_roster->members[i];

        kv__v1__cluster_member__init(member);
        member->id = configuration->members[i].id;
        member->address = configuration->members[i].address;
        member->voter = configuration->members[i].voter;
        ret_roster->pointers[i] = member;
    }
    ret_roster->message.members = ret_roster->pointers;
    ret_roster->message.n_members = configuration->n;
    ret_roster->message.index = configuration->index;
}

bool
kvs_configuration_from_proto(const Kv__V1__ClusterRoster *message,
                             struct kvs_configuration *ret_configuration)
{
    size_t i;

    *ret_configuration = (struct kvs_configuration){.index = message->index};
    if (message->n_members > KVS_MEMBERS_MAX) {
        return false;
    }
    for (i = 0; i < message->n_members; i++) {
        const Kv__V1__ClusterMember *member = message->members[i];
        struct kvs_peer *peer = &ret_configuration->members[i];
        size_t size = strlen(member->address);

        if (member->id == 0 || size >= sizeof(peer->address) ||
            kvs_configuration_find(ret_configuration, member->id) != NULL) {
            return false;
        }
        peer->id = member->id;
        peer->voter = member->voter;
        memcpy(peer->address, member->address, size + 1);
        ret_configuration->n++;
    }
    return true;
}

size_t
kvs_configuration_encode(const struct kvs_configuration *configuration,
                         uint8_t ret_bytes[KVS_CONFIGURATION_SIZE_MAX])
{
    struct kvs_roster roster;

    kvs_configuration_to_proto(configuration, &roster);
    roster.message.index = 0;
    return kv__v1__cluster_roster__pack(&roster.message, ret_bytes);
}

static void *
scratch_alloc(void *arg, size_t size)
{
    struct kvs_scratch *scratch = arg;
    size_t n = size / sizeof(max_align_t) + 1;

    if (n > sizeof(scratch->units) / sizeof(max_align_t) - scratch->n_used) {
        return NULL;
    }
    scratch->n_used += n;
    return &scratch->units[scratch->n_used - n];
}

static void
scratch_free(void *arg, void *data)
{
    (void)arg;
    (void)data;
}

const void *
kvs_scratch_unpack(struct kvs_scratch *scratch,
                   const ProtobufCMessageDescriptor *type,
                   struct kvs_slice bytes)
{
    ProtobufCAllocator allocator = {scratch_alloc, scratch_free, scratch};

    scratch->n_used = 0;
    return protobuf_c_message_unpack(type, &allocator, bytes.size, bytes.data);
}

bool
kvs_configuration_decode(struct kvs_slice bytes, uint64_t index,
                         struct kvs_configuration *ret_configuration)
{
    struct kvs_scratch scratch;
    const Kv__V1__ClusterRoster *message = kvs_scratch_unpack(
        &scratch, &kv__v1__cluster_roster__descriptor, bytes);
    bool good = message != NULL &&
                kvs_configuration_from_proto(message, ret_configuration);

    ret_configuration->index = index;
    return good;
}
