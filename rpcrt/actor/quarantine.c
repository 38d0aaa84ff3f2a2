/*
 * Finds a message that crashes its process, without blaming its neighbours.
 *
 * A message is suspect if it may have been running when a process ended. Most
 * suspects never ran, so they run together, but each is marked in the store
 * first. One that is marked already was running, or about to, when a process
 * crashed. It runs alone among the suspects, and each such attempt is counted.
 * Ordinary messages pay nothing for this.
 *
 *   UNMARKED --it gets the mark--> TOGETHER
 *   UNMARKED --it has a mark-----> MARKED
 *
 * If an attempt ends and the message stays, its count is deleted before the next
 * suspect runs. So no restart is held against a message, and no other's crash,
 * unless its function has outlasted QUARANTINE_NS. A turn that is still running
 * keeps its count in a handover, because it may hang or crash yet.
 *
 * The mark and the counts name the fence (the revision at which the process took
 * the shard). So an attempt counts once, even if its transaction is retried.
 */
#include "actor/quarantine.h"

#include "actor/membership.h"
#include "core/clock.h"
#include "core/lock.h"
#include <stdio.h>
#include <string.h>

/* How long a suspect's function keeps other suspects out. A crash is expected at
 * once, so a slower function isn't waited for. */
#define QUARANTINE_NS (1000 * RPCRT__MS)
#define FENCE_SIZE 17u

static void refund(struct rpcrt__live *live);

/* -- running together or alone --------------------------------------------- */

void
rpcrt__quarantine_init(struct rpcrt_actors *actors)
{
    rpcrt__gate_init(&actors->quarantine.together, UINT32_MAX,
                     &actors->admitted);
    rpcrt__gate_init(&actors->quarantine.alone, 1, &actors->admitted);
}

/* Make the two gates exclude each other. A suspect that must run alone goes
 * first. */
static void
balance(struct rpcrt__quarantine *quarantine)
{
    struct rpcrt__gate *alone = &quarantine->alone;
    bool is_free = alone->n_taken == 0 && rpcrt__list_empty(&alone->waiting);

    rpcrt__gate_resize(&quarantine->together, is_free ? UINT32_MAX : 0);
    rpcrt__gate_resize(alone, quarantine->together.n_taken == 0);
}

static bool
pass(struct rpcrt__live *live, struct rpcrt__gate *gate)
{
    if (live->trial.gate != gate) {
        rpcrt__quarantine_leave(live);
        (void)rpcrt__gate_pass(gate, &live->trial);
        balance(&live->host->actors->quarantine);
    }
    return gate == NULL || live->trial.has_slot;
}

void
rpcrt__quarantine_let_others_in(struct rpcrt__live *live)
{
    RPCRT__HOLDS(&live->host->actors->lock);
    if (live->trial.gate != NULL) {
        rpcrt__ticket_drop(&live->trial);
        balance(&live->host->actors->quarantine);
    }
}

void
rpcrt__quarantine_leave(struct rpcrt__live *live)
{
    if (live->refund != NULL) {
        refund(live);
    }
    rpcrt__quarantine_let_others_in(live);
}

/* Free the slot of a refund, if it has one. The suspects that wait to run together
 * go first this once, or a message that is retried without end would starve them. */
static void
reopen(struct rpcrt__quarantine *quarantine, struct rpcrt__gate *gate)
{
    if (gate != NULL) {
        rpcrt__gate_resize(gate, 0);
        rpcrt__gate_leave(gate);
        rpcrt__gate_resize(&quarantine->together, UINT32_MAX);
        balance(quarantine);
    }
}

void
rpcrt__quarantine_begin_turn(struct rpcrt__live *live)
{
    RPCRT__HOLDS(&live->host->actors->lock);
    if (live->trial.has_slot) {
        rpcrt__deadline_set(&live->host->actors->deadlines, &live->deadline,
                            rpcrt__now_ns() + QUARANTINE_NS);
    }
}

void
rpcrt__quarantine_begin_commit(struct rpcrt__live *live,
                               const struct rpcrt__message *message)
{
    struct rpcrt_actors *actors = live->host->actors;

    if (message->trial == RPCRT__MARKED) {
        pthread_mutex_lock(&actors->lock);
        rpcrt__deadline_stop(&actors->deadlines, &live->deadline);
        pthread_mutex_unlock(&actors->lock);
    }
}

/* -- marks and counts ------------------------------------------------------ */

static void
fence_format(const struct rpcrt__live *live, char ret_fence[FENCE_SIZE])
{
    (void)snprintf(ret_fence, FENCE_SIZE, "%016llx",
                   (unsigned long long)live->fence);
}

/* Return true if the mark, which the transaction found, is from this process. */
static bool
is_own_mark(const struct rpcrt__removal *removal)
{
    const Kv__V1__KeyValue *mark = rpcrt__commit_found(&removal->commit, 1);
    char fence[FENCE_SIZE];

    fence_format(removal->live, fence);
    return mark != NULL && mark->value.len == FENCE_SIZE - 1 &&
           memcmp(mark->value.data, fence, FENCE_SIZE - 1) == 0;
}

/* Advance a message's trial by the store's reply. If the message is no longer
 * in the store, it was consumed or withdrawn, and won't run again. */
static void
judge(struct rpcrt__message *message, const struct rpcrt__removal *removal)
{
    const Kv__V1__TxnReply *reply = removal->commit.reply;

    if (!reply->succeeded && rpcrt__commit_found(&removal->commit, 0) == NULL) {
        message->withdrawn = true;
    } else if (removal->refund == NULL) {
        message->has_own_mark = reply->succeeded || is_own_mark(removal);
        message->trial =
            message->has_own_mark ? RPCRT__TOGETHER : RPCRT__MARKED;
    } else {
        /* This attempt's key stands for the first death, which left none. */
        message->deaths =
            (uint32_t)reply->replies[reply->n_replies - 1]->range->n_entries +
            (reply->succeeded != 0);
    }
}

/* Build the key "deaths/ID/NAME" in the transaction's arena. Returns NULL if
 * out of memory. */
static const char *
key_of(struct rpcrt__removal *removal, const char *id, const char *name)
{
    char key[RPCRT__STORE_KEY_SIZE];

    (void)rpcrt__actors_key(removal->commit.actors, key, "deaths/%s/%s", id,
                            name);
    return rpcrt__arena_copy(&removal->arena, key, strlen(key));
}

/* Create a transaction that deletes the key `name` of the message with the store key
 * `proof`. Returns NULL if out of memory. */
static struct rpcrt__removal *
erasure_new(const struct rpcrt__live *live, const char *proof, const char *name)
{
    struct rpcrt__removal *removal =
        rpcrt__removal_new(live->host->actors, proof);
    const char *id = strrchr(proof, '/'), *key;

    if (removal == NULL) {
        return NULL;
    }
    removal->shard = live->shard;
    key = key_of(removal, id == NULL ? proof : id + 1, name);
    if (key != NULL) {
        rpcrt__txn_delete(&removal->commit.txn, rpcrt__key_bytes(key));
    }
    if (key == NULL || removal->commit.txn.failed) {
        rpcrt__removal_free(removal);
        return NULL;
    }
    return removal;
}

static void
on_erased(struct rpcrt__commit *commit, enum rpcrt__commit_result result)
{
    struct rpcrt__removal *removal =
        RPCRT__ELEMENT(commit, struct rpcrt__removal, commit);
    struct rpcrt_actors *actors = commit->actors;

    (void)result;
    pthread_mutex_lock(&actors->lock);
    actors->shards[removal->shard].n_busy--;
    reopen(&actors->quarantine, removal->gate);
    rpcrt__actors_unlock_idle(actors);
    rpcrt__removal_free(removal);
}

/* Start an erasure. A release of the shard waits for it. If it fails, a mark merely
 * makes the message run alone, and the next attempt takes over a count. */
static void
erase(struct rpcrt__removal *removal)
{
    struct rpcrt_actors *actors = removal->commit.actors;

    if (rpcrt__commit_start(&removal->commit, on_erased)) {
        actors->shards[removal->shard].n_busy++;
        actors->n_busy++;
    } else {
        reopen(&actors->quarantine, removal->gate);
        rpcrt__removal_free(removal);
    }
}

static void
unmark(const struct rpcrt__live *live, const char *proof)
{
    struct rpcrt__removal *removal = erasure_new(live, proof, "mark");

    if (removal != NULL) {
        erase(removal);
    }
}

/* Start deleting an actor's count, and keep its slot until that is done. */
static void
refund(struct rpcrt__live *live)
{
    struct rpcrt__removal *removal = live->refund;

    live->refund = NULL;
    removal->gate = rpcrt__ticket_detach(&live->trial);
    erase(removal);
}

void
rpcrt__quarantine_keep_count(struct rpcrt__live *live)
{
    RPCRT__HOLDS(&live->host->actors->lock);
    if (live->refund != NULL) {
        rpcrt__removal_free(live->refund);
        live->refund = NULL;
    }
}

void
rpcrt__quarantine_acquit(const struct rpcrt__live *live)
{
    const struct rpcrt__message *message = rpcrt__mailbox_first(live);

    RPCRT__HOLDS(&live->host->actors->lock);
    if (message != NULL && message->has_own_mark) {
        unmark(live, message->envelope->proof);
    }
}

static void
on_recorded(struct rpcrt__commit *commit, enum rpcrt__commit_result result)
{
    struct rpcrt__removal *removal =
        RPCRT__ELEMENT(commit, struct rpcrt__removal, commit);
    struct rpcrt__live *live = removal->live;
    struct rpcrt_actors *actors = commit->actors;
    struct rpcrt__message *message;

    pthread_mutex_lock(&actors->lock);
    message = rpcrt__mailbox_first(live);
    live->refund = removal->refund;
    if (live->moved && result == RPCRT__COMMITTED && live->refund == NULL) {
        unmark(live, removal->proof);
    }
    if (result == RPCRT__COMMIT_FAILED) {
        rpcrt__quarantine_leave(live); /* the count may exist all the same */
        rpcrt__mailbox_pause(live);
    } else {
        if (message != NULL &&
            strcmp(message->envelope->proof, removal->proof) == 0) {
            judge(message, removal);
        }
        rpcrt__mailbox_resume(live);
    }
    rpcrt__actors_unlock_idle(actors);
    rpcrt__removal_free(removal);
}

/* Add a read of a message's mark and counts to both branches. */
static void
read_all(struct rpcrt__removal *removal, const char *id)
{
    const char *end = key_of(removal, id, "~");

    removal->commit.txn.failed |= end == NULL;
    for (int otherwise = 0; end != NULL && otherwise <= 1; otherwise++) {
        ProtobufCBinaryData prefix = rpcrt__key_bytes(end);
        Kv__V1__RangeRequest *range;

        prefix.len--;
        range = rpcrt__txn_read(&removal->commit.txn, prefix, otherwise);
        if (range != NULL) {
            range->end = rpcrt__key_bytes(end);
            range->keys_only = true;
        }
    }
}

/* Start the transaction that marks `message`, or counts an attempt of a marked
 * one. Returns false if there is no memory or no lease for it. */
static bool
record_start(struct rpcrt__live *live, const struct rpcrt__message *message)
{
    struct rpcrt_actors *actors = live->host->actors;
    const char *id = message->envelope->id, *key;
    uint64_t lease = rpcrt__day_lease(actors);
    struct rpcrt__removal *removal =
        lease == 0 ? NULL
                   : rpcrt__removal_new(actors, message->envelope->proof);
    bool counts = message->trial == RPCRT__MARKED;
    char *fence;

    if (removal == NULL) {
        return false;
    }
    removal->live = live;
    fence = rpcrt__arena_alloc(&removal->arena, FENCE_SIZE);
    if (fence != NULL) {
        fence_format(live, fence);
    }
    key = fence == NULL ? NULL : key_of(removal, id, counts ? fence : "mark");
    if (key != NULL && counts) {
        removal->refund = erasure_new(live, removal->proof, fence);
    }
    if (key != NULL && counts == (removal->refund != NULL)) {
        rpcrt__commit_expect(&removal->commit, key, RPCRT__CREATE_REVISION, 0);
        rpcrt__commit_put(&removal->commit, key, fence, FENCE_SIZE - 1, lease);
        if (counts) {
            read_all(removal, id);
        }
        if (rpcrt__commit_start(&removal->commit, on_recorded)) {
            return true;
        }
    }
    if (removal->refund != NULL) {
        rpcrt__removal_free(removal->refund);
    }
    rpcrt__removal_free(removal);
    return false;
}

bool
rpcrt__quarantine_passes(struct rpcrt__live *live,
                         struct rpcrt__message *message)
{
    struct rpcrt__quarantine *quarantine = &live->host->actors->quarantine;
    bool is_called =
        live->n_by_cause[RPCRT__CALL] + live->n_by_cause[RPCRT__FOR_CALL] > 0;

    RPCRT__HOLDS(&live->host->actors->lock);
    if (!message->envelope->suspect || message->envelope->proof[0] == '\0') {
        return pass(live, NULL);
    }
    if (live->refund != NULL &&
        strcmp(live->refund->proof, message->envelope->proof) != 0) {
        rpcrt__quarantine_leave(live); /* the counted message has left */
    }
    /* No function runs before the repair, and every actor may be waiting for one. */
    if (message->awaits_repair && message->trial == RPCRT__MARKED) {
        message->trial = RPCRT__TOGETHER;
    }
    /* A client's actor goes first in line. */
    if (!pass(live, message->trial == RPCRT__MARKED ? &quarantine->alone
                    : is_called && !live->trial.has_slot
                        ? NULL
                        : &quarantine->together)) {
        if (is_called) {
            rpcrt__ticket_hurry(&live->trial);
        }
        return false;
    }
    if (message->trial == RPCRT__TOGETHER || live->refund != NULL) {
        return true;
    }
    if (record_start(live, message)) {
        rpcrt__mailbox_set_busy(live);
    } else {
        rpcrt__mailbox_pause(live);
    }
    return false;
}
