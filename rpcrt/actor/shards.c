/*
 * Takes and releases shards for the membership thread (membership.h). [locked]
 * means the system's lock.
 */
#include "actor/membership.h"

#include "actor/mailbox.h"
#include "actor/outbox.h"
#include "core/clock.h"
#include "core/lock.h"
#include "core/random.h"
#include "core/wait.h"
#include "wire/protobuf/decode.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* How long running turns may take to end before their shard is released
 * anyway. */
#define GRACE_MS 2000u

/* -- store access ---------------------------------------------------------- */

/* Add a shard's key to the transaction. With `fence` 0, create the key, which
 * must not exist. Otherwise delete it, provided that `fence` created it. */
static void
change_add(struct rpcrt__membership *member, const char *key, uint64_t fence)
{
    const char *copy = rpcrt__arena_copy(&member->arena, key, strlen(key));

    if (copy == NULL) {
        member->commit.txn.failed = true;
        return;
    }
    rpcrt__commit_expect(&member->commit, copy, RPCRT__CREATE_REVISION, fence);
    if (fence == 0) {
        const char *address = member->actors->address;

        rpcrt__commit_put(&member->commit, copy, address, strlen(address),
                          member->lease);
    } else {
        rpcrt__txn_delete(&member->commit.txn, rpcrt__key_bytes(copy));
    }
}

/* -- taking shards --------------------------------------------------------- */

/* Append a stored message to `messages`, or log that it is malformed. Unless it
 * is a timer that isn't due yet, it is marked as suspect. Returns false if out
 * of memory. */
static bool
decode_message(struct rpcrt_actors *actors, const Kv__V1__KeyValue *entry,
               struct rpcrt__list *messages)
{
    struct rpcrt__error error = {0};
    struct rpcrt__message *message = NULL;
    ProtobufCMessage *decoded = NULL;
    bool malformed = rpcrt__decode_own(&rpcrt__actor__v1__message__descriptor,
                                       entry->value.data, entry->value.len,
                                       NULL, &decoded, &error) != RPCRT_OK;

    if (decoded != NULL) {
        rpcrt__envelope *envelope = (void *)decoded;

        malformed = envelope->to == NULL || envelope->from == NULL;
        envelope->suspect = envelope->due_ms <= rpcrt__wall_ms();
        envelope->background = true;
        message = malformed ? NULL : rpcrt__message_new(envelope);
        protobuf_c_message_free_unpacked(decoded, NULL);
    }
    if (message != NULL) {
        rpcrt__list_append(messages, &message->node);
        return true;
    }
    rpcrt__actors_log(actors, RPCRT_LOG_ERROR,
                      "the message %.*s can't be read%s", (int)entry->key.len,
                      (const char *)entry->key.data,
                      malformed ? "" : ": no memory");
    return malformed;
}

static enum rpcrt_code
read_messages(struct rpcrt__membership *member, unsigned shard,
              struct rpcrt__list *messages)
{
    struct rpcrt_actors *actors = member->actors;
    char kind[sizeof "message/63/"], after[RPCRT__STORE_KEY_SIZE] = "";
    const Kv__V1__RangeReply *reply;

    (void)snprintf(kind, sizeof kind, "message/%02u/", shard % RPCRT__SHARDS);
    do {
        rpcrt__membership_renew_if_due(member);
        if (rpcrt__membership_read(member, kind, NULL, after, &reply) !=
            RPCRT_OK) {
            return rpcrt__membership_fault(member,
                                           "can't read a shard's messages");
        }
        for (size_t i = 0; i < reply->n_entries; i++) {
            if (!decode_message(actors, reply->entries[i], messages)) {
                return RPCRT_RESOURCE_EXHAUSTED;
            }
        }
    } while (after[0] != '\0');
    return RPCRT_OK;
}

/* Begin to host a shard, and send its stored messages. They are all read first,
 * so that no turn sends a newer message ahead of them. After a failure, the next
 * rebalancing deletes the shard's key. */
static void
load(struct rpcrt__membership *member, unsigned number, uint64_t fence)
{
    struct rpcrt_actors *actors = member->actors;
    struct rpcrt__shard *shard = &actors->shards[number];
    struct rpcrt__list messages;
    struct rpcrt__message *message;
    enum rpcrt_code code;

    rpcrt__list_init(&messages);
    code = read_messages(member, number, &messages);
    pthread_mutex_lock(&actors->lock);
    if (code == RPCRT_OK) {
        shard->fence = fence;
        (void)snprintf(shard->owner, sizeof shard->owner, "%s",
                       actors->address);
    } else {
        rpcrt__list_move(&messages, &actors->dropped);
    }
    while ((message = RPCRT__TAKE(struct rpcrt__message, node, &messages)) !=
           NULL) {
        rpcrt__outbox_put(actors, message);
    }
    rpcrt__actors_unlock_and_reply(actors);
}

/* Take up to `n_wanted` shards that have no owner, and send their stored
 * messages. The search starts at a random shard, so that processes which start
 * together seldom compete. */
static void
take(struct rpcrt__membership *member, unsigned n_wanted)
{
    struct rpcrt_actors *actors = member->actors;
    unsigned i, first = (unsigned)(rpcrt__random() % RPCRT__SHARDS);
    unsigned taken[RPCRT__SHARDS], n = 0;
    char key[RPCRT__STORE_KEY_SIZE];
    uint64_t fence;

    rpcrt__membership_begin(member);
    pthread_mutex_lock(&actors->lock);
    for (i = 0; i < RPCRT__SHARDS && n < n_wanted; i++) {
        unsigned shard = (first + i) % RPCRT__SHARDS;

        if (actors->shards[shard].owner[0] == '\0') {
            (void)rpcrt__actors_key(actors, key, "shard/%02u", shard);
            taken[n++] = shard;
            change_add(member, key, 0);
        }
    }
    pthread_mutex_unlock(&actors->lock);
    fence = rpcrt__membership_commit(member);
    for (i = 0; fence != 0 && i < n; i++) {
        load(member, taken[i], fence);
    }
}

/* -- releasing shards ------------------------------------------------------ */

/* [locked] */
static void
forget(struct rpcrt_actors *actors, unsigned shard)
{
    RPCRT__HOLDS(&actors->lock);
    actors->shards[shard].fence = 0;
    actors->shards[shard].owner[0] = '\0';
    rpcrt__mailbox_forget(actors, shard);
    rpcrt__outbox_forget(actors, shard);
}

void
rpcrt__shards_forget(struct rpcrt_actors *actors)
{
    unsigned i;

    RPCRT__HOLDS(&actors->lock);
    for (i = 0; i < RPCRT__SHARDS; i++) {
        if (actors->shards[i].fence != 0) {
            forget(actors, i);
        }
    }
}

void
rpcrt__shard_lost(struct rpcrt_actors *actors, unsigned shard, uint64_t fence)
{
    pthread_mutex_lock(&actors->lock);
    if (actors->shards[shard].fence == fence) {
        rpcrt__actors_log(actors, RPCRT_LOG_WARNING,
                          "shard %u has gone to another process", shard);
        forget(actors, shard);
    }
    rpcrt__actors_unlock_and_reply(actors);
}

/* Wait up to GRACE_MS until no actor in `shards`, a mask with one bit per shard,
 * is busy. */
static void
await(struct rpcrt_actors *actors, uint64_t shards)
{
    uint64_t end_ns = rpcrt__wait_end_ns(GRACE_MS);

    pthread_mutex_lock(&actors->lock);
    actors->n_awaiting++;
    for (unsigned i = 0; i < RPCRT__SHARDS; i++) {
        while ((shards >> i & 1) != 0 && actors->shards[i].n_busy > 0 &&
               rpcrt__cond_wait(&actors->changed, &actors->lock, end_ns)) {
        }
    }
    actors->n_awaiting--;
    pthread_mutex_unlock(&actors->lock);
}

/* Release `n` of this process's shards, and delete their keys so that other
 * processes can take them at once. Calls get the lock between two shards. */
static void
release_shards(struct rpcrt__membership *member, unsigned n)
{
    struct rpcrt_actors *actors = member->actors;
    char key[RPCRT__STORE_KEY_SIZE];
    uint64_t shards = 0;
    unsigned i;

    rpcrt__membership_begin(member);
    for (i = 0; i < RPCRT__SHARDS && n > 0; i++) {
        pthread_mutex_lock(&actors->lock);
        if (actors->shards[i].fence != 0) {
            (void)rpcrt__actors_key(actors, key, "shard/%02u", i);
            shards |= UINT64_C(1) << i;
            n--;
            change_add(member, key, actors->shards[i].fence);
            forget(actors, i);
        }
        rpcrt__actors_unlock_and_reply(actors);
    }
    await(actors, shards);
    (void)rpcrt__membership_commit(member);
}

/* -- rebalancing ----------------------------------------------------------- */

/* Update the owners of all shards from the store's reply, and return how many
 * this process owns. If a key has this process's lease but an unknown fence,
 * taking that shard failed, so its deletion is added to the transaction. */
static unsigned
compare(struct rpcrt__membership *member, const Kv__V1__RangeReply *reply)
{
    struct rpcrt_actors *actors = member->actors;
    char owners[RPCRT__SHARDS][RPCRT_ADDRESS_SIZE] = {{0}};
    uint64_t fences[RPCRT__SHARDS] = {0};
    unsigned i, n = 0;
    size_t j;

    pthread_mutex_lock(&actors->lock);
    for (j = 0; j < reply->n_entries; j++) {
        const Kv__V1__KeyValue *entry = reply->entries[j];
        char key[RPCRT__STORE_KEY_SIZE];
        const char *number;

        (void)snprintf(key, sizeof key, "%.*s", (int)entry->key.len,
                       (const char *)entry->key.data);
        number = strrchr(key, '/');
        if (number == NULL) {
            continue;
        }
        i = (unsigned)strtoul(number + 1, NULL, 10) % RPCRT__SHARDS;
        (void)snprintf(owners[i], sizeof owners[i], "%.*s",
                       (int)entry->value.len, (const char *)entry->value.data);
        fences[i] = entry->create_revision;
        if (entry->lease == member->lease &&
            actors->shards[i].fence != entry->create_revision) {
            change_add(member, key, entry->create_revision);
        }
    }
    for (i = 0; i < RPCRT__SHARDS; i++) {
        struct rpcrt__shard *shard = &actors->shards[i];

        if (shard->fence != 0 && shard->fence != fences[i]) {
            forget(actors, i);
        }
        n += shard->fence != 0;
        memcpy(shard->owner, owners[i], sizeof shard->owner);
    }
    rpcrt__actors_unlock_and_reply(actors);
    return n;
}

enum rpcrt_code
rpcrt__shards_rebalance(struct rpcrt__membership *member)
{
    const Kv__V1__RangeReply *reply;
    char nodes[RPCRT__STORE_KEY_SIZE] = "", shards[RPCRT__STORE_KEY_SIZE] = "";
    unsigned n_nodes, n_mine, share;
    enum rpcrt_code code;

    code = rpcrt__membership_read(member, "node/", NULL, nodes, &reply);
    if (code == RPCRT_OK) {
        n_nodes = reply->n_entries == 0 ? 1 : (unsigned)reply->n_entries;
        share = (RPCRT__SHARDS + n_nodes - 1) / n_nodes;
        code = rpcrt__membership_read(member, "shard/", NULL, shards, &reply);
    }
    if (code == RPCRT_OK) {
        rpcrt__membership_begin(member);
        n_mine = compare(member, reply);
        (void)rpcrt__membership_commit(member);
        if (n_mine < share) {
            take(member, share - n_mine);
        } else if (n_mine > share) {
            release_shards(member, n_mine - share);
        }
    } else {
        (void)rpcrt__membership_fault(member, "can't read the shards");
    }
    return code;
}

void
rpcrt__shards_leave(struct rpcrt_actors *actors)
{
    pthread_mutex_lock(&actors->lock);
    rpcrt__shards_forget(actors);
    rpcrt__actors_unlock_and_reply(actors);
    await(actors, UINT64_MAX);
}
