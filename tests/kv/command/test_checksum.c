/* What members send each other: the data of each command has a checksum of its own, made by
 * the member that proposed it. */
#include "kv/raft/message.h"
#include "kv/store/model.h"

#include <criterion/criterion.h>

/* A message with one entry, as it goes over the network, and back. */
static struct kvs_log_entry *
entry_carry(struct kvs_log_entry *entry, bool by_earlier_version)
{
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_memory memory = kvs_pool_memory(&pool);
    struct kvs_raft_message *message = kvs_raft_message_new(
        KV__V1__CLUSTER_MESSAGE__TYPE__APPEND, 1, (struct kvs_slice){NULL, 0});
    Kv__V1__ClusterMessage proto;

    cr_assert_not_null(message);
    kvs_raft_message_add(message, entry);
    cr_assert(kvs_raft_message_to_proto(message, &memory, &proto));
    if (by_earlier_version) {
        proto.n_data_checksums = 0;
    }
    proto.checksum = kvs_raft_message_checksum(&proto);
    kvs_raft_message_free(message);
    message = kvs_raft_message_is_whole(&proto)
                  ? kvs_raft_message_from_proto(&proto)
                  : NULL;
    entry =
        message == NULL ? NULL : kvs_log_entry_share(message->core.entries[0]);
    kvs_raft_message_free(message);
    kvs_pool_reset(&pool);
    return entry;
}

/* Members of both versions are in one cluster while it is upgraded: each counts the
 * fields that it does not know behind the others. */
Test(checksum, covers_all_fields_that_any_version_has)
{
    static const uint8_t later[] = {0xa2, 0x06, 1, 'x'}; /* number 100 */
    Kv__V1__ClusterMessage message = KV__V1__CLUSTER_MESSAGE__INIT;
    Kv__V1__ClusterMessage *received;
    uint32_t unknown = 0;
    uint32_t checksum;
    uint8_t bytes[64];
    size_t size;

    message.term = 5;
    message.data_checksums = &unknown;
    message.n_data_checksums = 1;
    size = kv__v1__cluster_message__pack(&message, bytes);
    memcpy(bytes + size, later, sizeof(later));
    size += sizeof(later);
    checksum = kvs_log_checksum((struct kvs_slice){bytes, size});
    received = kv__v1__cluster_message__unpack(NULL, size, bytes);
    cr_assert_not_null(received);
    received->checksum = checksum;
    cr_expect(kvs_raft_message_is_whole(received));
    received->term = 4;
    cr_expect(!kvs_raft_message_is_whole(received));
    kv__v1__cluster_message__free_unpacked(received, NULL);
}

/* Version 0.4.0 sends `quotas` in every message. An unknown field would move to the end. */
Test(checksum, covers_an_unused_field_in_its_place)
{
    /* quotas = 7, lagging = true */
    static const uint8_t bytes[] = "\xc1\1\7\0\0\0\0\0\0\0\xe0\1\1";
    const struct kvs_slice sent = {bytes, sizeof bytes - 1};
    Kv__V1__ClusterMessage *received =
        kv__v1__cluster_message__unpack(NULL, sent.size, bytes);

    cr_assert(received != NULL && received->lagging);
    received->checksum = kvs_log_checksum(sent);
    cr_expect(kvs_raft_message_is_whole(received));
    kv__v1__cluster_message__free_unpacked(received, NULL);
}

/* A member that skipped such an entry would apply another log than the others. */
Test(message, with_an_entry_of_an_unknown_kind_is_dropped)
{
    struct kvs_log_entry *entry = kvs_log_entry_new(
        (enum kvs_log_entry_kind)(KV__V1__CLUSTER_ENTRY__KIND__ROSTER + 1), 1,
        1, kvs_slice_text("x"));

    cr_assert_not_null(entry);
    cr_expect_null(entry_carry(entry, false));
    kvs_log_entry_free(entry);
}

Test(checksum, of_a_command_goes_with_it_to_each_member)
{
    struct kvs_slice data = kvs_slice_text("a command");
    struct kvs_log_entry *entry =
        kvs_log_entry_new(KVS_LOG_COMMAND, 1, 1, data);
    struct kvs_log_entry *copy;

    cr_assert_not_null(entry);
    entry->checksum = kvs_log_checksum(data);
    copy = entry_carry(entry, false);
    cr_assert_not_null(copy);
    cr_expect_eq(copy->checksum, entry->checksum);
    kvs_log_entry_free(copy);

    /* An entry may arrive without a checksum. */
    copy = entry_carry(entry, true);
    cr_assert_not_null(copy);
    cr_expect_eq(copy->checksum, 0);
    kvs_log_entry_free(copy);

    /* A bit has flipped in the memory of who sends it. */
    entry->data[3] ^= 4;
    cr_expect_null(entry_carry(entry, false));
    kvs_log_entry_free(entry);
}
