#include "kv/raft/message.h"
#include "kv/convert/replies.h"

#include <stdlib.h>
#include <zlib.h>

/* A message's single allocation: the message, its entry pointers, and then its
 * data. */
struct envelope {
    struct kvs_raft_message message;
    size_t n_entries_max;
    struct kvs_log_entry *entries[];
};

static struct envelope *
envelope_of(struct kvs_raft_message *message)
{
    return (struct envelope *)(void *)message;
}

struct kvs_raft_message *
kvs_raft_message_new(Kv__V1__ClusterMessage__Type type, size_t n_entries,
                     struct kvs_slice data)
{
    size_t size =
        sizeof(struct envelope) + n_entries * sizeof(struct kvs_log_entry *);
    struct envelope *envelope = malloc(size + data.size);

    if (envelope == NULL) {
        return NULL;
    }
    *envelope = (struct envelope){.n_entries_max = n_entries};
    envelope->message.core.type = type;
    envelope->message.core.entries = envelope->entries;
    envelope->message.data = kvs_slice_copy((uint8_t *)envelope + size, data);
    return &envelope->message;
}

void
kvs_raft_message_free(struct kvs_raft_message *message)
{
    size_t i;

    if (message == NULL) {
        return;
    }
    for (i = 0; i < message->core.n_entries; i++) {
        kvs_log_entry_free(message->core.entries[i]);
    }
    free(envelope_of(message));
}

void
kvs_raft_message_add(struct kvs_raft_message *message,
                     struct kvs_log_entry *entry)
{
    struct envelope *envelope = envelope_of(message);

    envelope->entries[message->core.n_entries++] = kvs_log_entry_share(entry);
}

/* -- protobuf conversion --------------------------------------------------- */

/* Add the entries and their checksums to `proto`, or the command's checksum for
 * a PROPOSE. Returns false if out of memory. */
static bool
entries_to_proto(const struct kvs_raft_message *message,
                 const struct kvs_memory *memory, Kv__V1__ClusterMessage *proto)
{
    const struct kvs_core_message *core = &message->core;
    bool proposes = core->type == KV__V1__CLUSTER_MESSAGE__TYPE__PROPOSE;
    size_t n = core->n_entries > 0 ? core->n_entries : proposes;
    Kv__V1__ClusterEntry *copies;
    size_t i;

    if (n == 0) {
        return true;
    }
    copies = memory->alloc(memory->arg, n * sizeof(*copies));
    proto->entries = memory->alloc(memory->arg, n * sizeof(*proto->entries));
    proto->data_checksums =
        memory->alloc(memory->arg, n * sizeof(*proto->data_checksums));
    if (copies == NULL || proto->entries == NULL ||
        proto->data_checksums == NULL) {
        return false;
    }
    proto->data_checksums[0] = message->data_checksum;
    for (i = 0; i < core->n_entries; i++) {
        const struct kvs_log_entry *entry = core->entries[i];

        kv__v1__cluster_entry__init(&copies[i]);
        copies[i].term = entry->term;
        copies[i].kind = (Kv__V1__ClusterEntry__Kind)entry->kind;
        copies[i].data =
            kvs_message_bytes((struct kvs_slice){entry->data, entry->size});
        proto->entries[i] = &copies[i];
        proto->data_checksums[i] = entry->checksum;
    }
    proto->n_entries = core->n_entries;
    proto->n_data_checksums = n;
    return true;
}

bool
kvs_raft_message_to_proto(const struct kvs_raft_message *message,
                          const struct kvs_memory *memory,
                          Kv__V1__ClusterMessage *ret_proto)
{
    const struct kvs_core_message *core = &message->core;

    kv__v1__cluster_message__init(ret_proto);
    ret_proto->type = core->type;
    ret_proto->from = message->from;
    ret_proto->to = message->to;
    ret_proto->term = core->term;
    ret_proto->index = core->index;
    ret_proto->index_term = core->index_term;
    ret_proto->commit = core->commit;
    ret_proto->rejected = core->rejected;
    ret_proto->granted = core->granted;
    ret_proto->number = message->number;
    ret_proto->full = message->full || message->backlog;
    ret_proto->backlog = message->backlog && !message->full;
    ret_proto->lagging = message->lagging;
    ret_proto->others_fit = message->others_fit;
    ret_proto->unheard = message->unheard;
    ret_proto->pre_vote = core->pre_vote;
    ret_proto->quiet = core->quiet;
    ret_proto->regain = core->regain;
    ret_proto->pre_votes = message->pre_votes;
    ret_proto->applied = message->stats.applied;
    ret_proto->sync_p50_us = message->stats.sync_p50_us;
    ret_proto->sync_p99_us = message->stats.sync_p99_us;
    ret_proto->certificate_ends_s = message->stats.certificate_ends_s;
    ret_proto->data = kvs_message_bytes(message->data);
    return entries_to_proto(message, memory, ret_proto);
}

/* A protobuf-c output buffer that computes the CRC-32 of the bytes and doesn't
 * store them. */
struct crc_buffer {
    ProtobufCBuffer base;
    uLong sum;
};

static void
sum_add(ProtobufCBuffer *buffer, size_t size, const uint8_t *bytes)
{
    struct crc_buffer *crc_buffer = (struct crc_buffer *)(void *)buffer;

    crc_buffer->sum = crc32_z(crc_buffer->sum, bytes, size);
}

static uint32_t
checksum(const ProtobufCMessage *message)
{
    struct crc_buffer crc_buffer = {.base.append = sum_add};

    (void)protobuf_c_message_pack_to_buffer(message, &crc_buffer.base);
    return crc_buffer.sum == 0 ? 1 : (uint32_t)crc_buffer.sum;
}

uint32_t
kvs_raft_message_checksum(const Kv__V1__ClusterMessage *proto)
{
    Kv__V1__ClusterMessage copy = *proto;

    copy.checksum = 0;
    return checksum(&copy.base);
}

uint32_t
kvs_raft_part_checksum(const Kv__V1__SnapshotPart *part)
{
    Kv__V1__SnapshotPart copy = *part;

    copy.checksum = 0;
    return checksum(&copy.base);
}

/* Return true if `data` matches data_checksums[i], or if that checksum is
 * missing or 0. */
static bool
data_is_whole(const Kv__V1__ClusterMessage *proto, size_t i,
              const ProtobufCBinaryData *data)
{
    return proto->n_data_checksums <= i || proto->data_checksums[i] == 0 ||
           proto->data_checksums[i] ==
               kvs_log_checksum((struct kvs_slice){data->data, data->len});
}

bool
kvs_raft_message_is_whole(const Kv__V1__ClusterMessage *proto)
{
    bool whole = proto->checksum == kvs_raft_message_checksum(proto) &&
                 (proto->type != KV__V1__CLUSTER_MESSAGE__TYPE__PROPOSE ||
                  data_is_whole(proto, 0, &proto->data));
    size_t i;

    for (i = 0; i < proto->n_entries && whole; i++) {
        whole = data_is_whole(proto, i, &proto->entries[i]->data);
    }
    return whole;
}

static bool
entries_from_proto(const Kv__V1__ClusterMessage *proto,
                   struct kvs_raft_message *message)
{
    struct envelope *envelope = envelope_of(message);
    size_t i;

    for (i = 0; i < proto->n_entries; i++) {
        const Kv__V1__ClusterEntry *copy = proto->entries[i];
        struct kvs_log_entry *entry;

        if (copy->kind > KV__V1__CLUSTER_ENTRY__KIND__ROSTER) {
            return false;
        }
        entry = kvs_log_entry_new(
            (enum kvs_log_entry_kind)copy->kind, copy->term,
            proto->index + 1 + i,
            (struct kvs_slice){copy->data.data, copy->data.len});
        if (entry == NULL) {
            return false;
        }
        if (i < proto->n_data_checksums) {
            entry->checksum = proto->data_checksums[i];
        }
        envelope->entries[message->core.n_entries++] = entry;
    }
    return true;
}

struct kvs_raft_message *
kvs_raft_message_from_proto(const Kv__V1__ClusterMessage *proto)
{
    struct kvs_raft_message *message = kvs_raft_message_new(
        proto->type, proto->n_entries,
        (struct kvs_slice){proto->data.data, proto->data.len});

    if (message == NULL) {
        return NULL;
    }
    message->from = proto->from;
    message->to = proto->to;
    message->number = proto->number;
    message->full = proto->full && !proto->backlog;
    message->backlog = proto->backlog;
    message->lagging = proto->lagging;
    message->others_fit = proto->others_fit;
    message->unheard = proto->unheard;
    message->pre_votes = proto->pre_votes;
    message->data_checksum =
        proto->n_data_checksums > 0 ? proto->data_checksums[0] : 0;
    message->stats =
        (struct kvs_raft_stats){proto->applied, proto->sync_p50_us,
                                proto->sync_p99_us, proto->certificate_ends_s};
    message->core.peer = proto->from;
    message->core.term = proto->term;
    message->core.index = proto->index;
    message->core.index_term = proto->index_term;
    message->core.commit = proto->commit;
    message->core.rejected = proto->rejected;
    message->core.granted = proto->granted;
    message->core.pre_vote = proto->pre_vote;
    message->core.quiet = proto->quiet;
    message->core.regain = proto->regain;
    if (!entries_from_proto(proto, message)) {
        kvs_raft_message_free(message);
        return NULL;
    }
    return message;
}
