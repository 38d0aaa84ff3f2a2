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

/* Begin a new transaction in `member->commit`. change_end() sends it, and
 * returns its revision, or 0 on failure. */
static void
change_begin(struct rpcrt__membership *member)
{
    rpcrt__arena_reset(&member->arena);
    rpcrt__commit_init(&member->commit, member->actors, &member->arena);
}

static uint64_t
change_end(struct rpcrt__membership *member)
{
    return rpcrt__commit_sync(&member->commit, member->call);
}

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

/* Read a page of the keys that start with `prefix`, beginning after the key
 * `after` unless that is empty. */
static enum rpcrt_code
read_below(struct rpcrt__membership *member, const char *prefix,
           const char *after, const Kv__V1__RangeReply **ret_reply)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    char end[RPCRT__STORE_KEY_SIZE], from[RPCRT__STORE_KEY_SIZE];
    enum rpcrt_code code;

    (void)snprintf(from, sizeof from, "%s", after[0] != '\0' ? after : prefix);
    (void)snprintf(end, sizeof end, "%s", prefix);
    end[strlen(end) - 1]++;
    request.key = rpcrt__key_bytes(from);
    request.key.len += after[0] != '\0'; /* the next possible key has a zero
                                            byte appended */
    request.end = rpcrt__key_bytes(end);
    code = kv_range(member->call, &request, ret_reply);
    return code == RPCRT_OK && (*ret_reply)->header == NULL ? RPCRT_INTERNAL
                                                            : code;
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
    char prefix[RPCRT__STORE_KEY_SIZE], after[RPCRT__STORE_KEY_SIZE] = "";
    const Kv__V1__RangeReply *reply;
    size_t i;

    (void)rpcrt__actors_key(actors, prefix, "message/%02u/", shard);
    do {
        if (read_below(member, prefix, after, &reply) != RPCRT_OK) {
            return rpcrt__membership_fault(member,
                                           "can't read a shard's messages");
        }
        for (i = 0; i < reply->n_entries; i++) {
            if (!decode_message(actors, reply->entries[i], messages)) {
                return RPCRT_RESOURCE_EXHAUSTED;
            }
        }
        if (reply->n_entries > 0) {
            const ProtobufCBinaryData *last =
                &reply->entries[reply->n_entries - 1]->key;

            (void)snprintf(after, sizeof after, "%.*s", (int)last->len,
                           (const char *)last->data);
        }
    } while (reply->more && reply->n_entries > 0);
    return RPCRT_OK;
}

/* Send all of a shard's stored messages or none. After a failure the shard is
 * taken again, and quarantine.c would count that against those that were sent. */
static enum rpcrt_code
load(struct rpcrt__membership *member, unsigned shard)
{
    struct rpcrt_actors *actors = member->actors;
    struct rpcrt__list messages, *node;
    enum rpcrt_code code;

    rpcrt__list_init(&messages);
    code = read_messages(member, shard, &messages);
    pthread_mutex_lock(&actors->lock);
    while ((node = rpcrt__list_take(&messages)) != NULL) {
        struct rpcrt__message *message =
            RPCRT__ELEMENT(node, struct rpcrt__message, node);

        if (code == RPCRT_OK) {
            rpcrt__outbox_put(actors, message);
        } else {
            rpcrt__message_free(message);
        }
    }
    rpcrt__actors_unlock_and_reply(actors);
    return code;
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

    change_begin(member);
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
    fence = change_end(member);
    for (i = 0; fence != 0 && i < n; i++) {
        struct rpcrt__shard *shard = &actors->shards[taken[i]];

        pthread_mutex_lock(&actors->lock);
        shard->fence = fence;
        (void)snprintf(shard->owner, sizeof shard->owner, "%s",
                       actors->address);
        pthread_mutex_unlock(&actors->lock);
        if (load(member, taken[i]) != RPCRT_OK) {
            rpcrt__shard_lost(actors, taken[i],
                              fence); /* the next rebalancing deletes the
                                         shard's key */
        }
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

/* [locked] Wait up to GRACE_MS until no actor in `shards`, a mask with one bit
 * per shard, is busy. */
static void
await(struct rpcrt_actors *actors, uint64_t shards)
{
    uint64_t end_ns = rpcrt__wait_end_ns(GRACE_MS);

    RPCRT__HOLDS(&actors->lock);
    while (rpcrt__mailbox_busy(actors, shards) &&
           rpcrt__cond_wait(&actors->changed, &actors->lock, end_ns)) {
    }
}

/* Release `n` of this process's shards, and delete their keys so that other
 * processes can take them at once. */
static void
release_shards(struct rpcrt__membership *member, unsigned n)
{
    struct rpcrt_actors *actors = member->actors;
    char key[RPCRT__STORE_KEY_SIZE];
    uint64_t shards = 0;
    unsigned i;

    change_begin(member);
    pthread_mutex_lock(&actors->lock);
    for (i = 0; i < RPCRT__SHARDS && n > 0; i++) {
        uint64_t fence = actors->shards[i].fence;

        if (fence != 0) {
            (void)rpcrt__actors_key(actors, key, "shard/%02u", i);
            shards |= UINT64_C(1) << i;
            n--;
            change_add(member, key, fence);
            forget(actors, i);
        }
    }
    await(actors, shards);
    rpcrt__actors_unlock_and_reply(actors);
    (void)change_end(member);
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
    char prefix[RPCRT__STORE_KEY_SIZE];
    unsigned n_nodes, n_mine, share;
    enum rpcrt_code code;

    (void)rpcrt__actors_key(member->actors, prefix, "node/");
    code = read_below(member, prefix, "", &reply);
    if (code == RPCRT_OK) {
        n_nodes = reply->n_entries == 0 ? 1 : (unsigned)reply->n_entries;
        share = (RPCRT__SHARDS + n_nodes - 1) / n_nodes;
        (void)rpcrt__actors_key(member->actors, prefix, "shard/");
        code = read_below(member, prefix, "", &reply);
    }
    if (code == RPCRT_OK) {
        change_begin(member);
        n_mine = compare(member, reply);
        (void)change_end(member);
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
    pthread_mutex_lock(&actors->lock);
    await(actors, UINT64_MAX);
    rpcrt__actors_unlock_and_reply(actors);
}
