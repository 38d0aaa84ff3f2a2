#include "actor/outbox.h"

#include "actor/mailbox.h"
#include "actor/remote.h"
#include "core/alloc.h"
#include "core/clock.h"
#include "core/lock.h"
#include <string.h>

#define BACKOFF_MS_MAX 2000u
#define NOT_IN_TIME "nobody has taken it in time"

static void send_next(struct rpcrt__lane *lane);

/* -- dead letters ---------------------------------------------------------- */

/* Free a finished removal. If it failed, the shard's next owner finds the
 * message in the store again. */
static void
on_removed(struct rpcrt__commit *commit, enum rpcrt__commit_result result)
{
    struct rpcrt_actors *actors = commit->actors;

    (void)result;
    rpcrt__removal_free(RPCRT__ELEMENT(commit, struct rpcrt__removal, commit));
    pthread_mutex_lock(&actors->lock);
    rpcrt__actors_unlock_idle(actors);
}

void
rpcrt__dead_letter_add(struct rpcrt__commit *commit,
                       const rpcrt__envelope *envelope, uint32_t code,
                       const char *text)
{
    rpcrt__envelope kept = *envelope;
    char key[RPCRT__STORE_KEY_SIZE];

    kept.code = code;
    kept.text = text == NULL ? "" : text;
    if (!rpcrt__actors_key(commit->actors, key, "aside/%s", kept.id)) {
        commit->txn.failed = true;
        return;
    }
    rpcrt__commit_put_message(
        commit, rpcrt__arena_copy(commit->arena, key, strlen(key)), &kept);
}

/* [locked] Start deleting a durable message from the store. Unless `code` is
 * OK, the message is kept as a dead letter with that error. Returns false if
 * out of memory. */
static bool
remove_message(struct rpcrt_actors *actors, const rpcrt__envelope *envelope,
               enum rpcrt_code code, const char *text)
{
    struct rpcrt__removal *removal;

    RPCRT__HOLDS(&actors->lock);
    if (envelope->proof[0] == '\0') {
        return true;
    }
    removal = rpcrt__removal_new(actors, envelope->proof);
    if (removal == NULL) {
        return false;
    }
    rpcrt__txn_delete(&removal->commit.txn, rpcrt__key_bytes(removal->proof));
    if (code != RPCRT_OK) {
        rpcrt__dead_letter_add(&removal->commit, envelope, (uint32_t)code,
                               text);
    }
    if (!rpcrt__commit_start(&removal->commit, on_removed)) {
        rpcrt__removal_free(removal);
        return false;
    }
    actors->n_busy++;
    return true;
}

/* -- lanes ----------------------------------------------------------------- */

static bool
same(const Rpcrt__Actor__V1__Address *one,
     const Rpcrt__Actor__V1__Address *other)
{
    return strcmp(one->key, other->key) == 0 &&
           strcmp(one->service, other->service) == 0;
}

static struct rpcrt__list *
bucket(struct rpcrt_actors *actors, const rpcrt__envelope *envelope)
{
    struct rpcrt__hash_key salted = actors->hash_key;

    salted.words[1] ^= rpcrt__hash(&actors->hash_key, envelope->from->key,
                                   strlen(envelope->from->key));
    return &actors->lanes[rpcrt__hash(&salted, envelope->to->key,
                                      strlen(envelope->to->key)) %
                          RPCRT__BUCKETS];
}

static void
on_deadline(void *arg, struct rpcrt__deadline *deadline)
{
    (void)arg;
    send_next(RPCRT__ELEMENT(deadline, struct rpcrt__lane, deadline));
}

/* Return the envelope of a lane's oldest message, whose addresses identify the
 * lane. A lane always has a message. */
static const rpcrt__envelope *
first(const struct rpcrt__lane *lane)
{
    return lane->in_flight != NULL ? lane->in_flight->envelope
                                   : RPCRT__ELEMENT(lane->messages.next,
                                                    struct rpcrt__message, node)
                                         ->envelope;
}

static struct rpcrt__lane *
lane_get(struct rpcrt_actors *actors, const rpcrt__envelope *envelope)
{
    struct rpcrt__list *all = bucket(actors, envelope), *node, *following;
    struct rpcrt__lane *lane;

    RPCRT__LIST_EACH(node, following, all)
    {
        lane = RPCRT__ELEMENT(node, struct rpcrt__lane, node);
        if (!lane->moved && same(first(lane)->to, envelope->to) &&
            same(first(lane)->from, envelope->from)) {
            return lane;
        }
    }
    lane = rpcrt__calloc(1, sizeof *lane);
    if (lane != NULL) {
        lane->actors = actors;
        lane->shard =
            rpcrt__shard_of(envelope->from->service, envelope->from->key);
        rpcrt__list_init(&lane->messages);
        rpcrt__deadline_init(&lane->deadline, on_deadline);
        rpcrt__list_append(all, &lane->node);
    }
    return lane;
}

static void
lane_end(struct rpcrt__lane *lane)
{
    rpcrt__deadline_stop(&lane->actors->wheel, &lane->deadline);
    rpcrt__list_remove(&lane->node);
    rpcrt__free(lane);
}

static void
lane_back_off(struct rpcrt__lane *lane)
{
    lane->backoff_ms = rpcrt__next_backoff_ms(lane->backoff_ms, BACKOFF_MS_MAX);
    rpcrt__deadline_set(&lane->actors->wheel, &lane->deadline,
                        rpcrt__now_ns() + lane->backoff_ms * RPCRT__MS);
}

/* -- delivery results ------------------------------------------------------ */

static void
message_end(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    rpcrt__deadline_stop(&actors->wheel, &message->deadline);
    actors->n_unsent -= message->lane != NULL;
    rpcrt__message_free(message);
}

/* Deliver the result of an ask to the asker, an actor of this process. The
 * reply carries the request's store key, which the asker's turn deletes. So the
 * receiver's turn and the asker's can't both consume the request. Returns false
 * if out of memory. */
static bool
reply_to_asker(struct rpcrt_actors *actors, const rpcrt__envelope *request,
               const struct rpcrt__send_result *result)
{
    rpcrt__envelope envelope = RPCRT__ACTOR__V1__MESSAGE__INIT;
    struct rpcrt__message *message;

    envelope.kind = KIND(ANSWER);
    envelope.to = request->from;
    envelope.from = request->to;
    envelope.method = request->method;
    envelope.id = request->id;
    envelope.proof = request->proof;
    envelope.body = result->body;
    envelope.code = (uint32_t)result->code;
    envelope.reason = result->reason == NULL ? "" : result->reason;
    envelope.text = result->text == NULL ? "" : result->text;
    envelope.may_have_run = result->may_have_run;
    envelope.suspect = request->suspect;
    envelope.call_id = request->call_id;
    envelope.traceparent = request->traceparent;
    message = rpcrt__message_new(&envelope);
    if (message != NULL) {
        rpcrt__mailbox_put(actors, message);
    } else {
        rpcrt__actors_log(actors, RPCRT_LOG_ERROR,
                          "%s '%s': no memory for an answer",
                          request->from->service, request->from->key);
    }
    return message != NULL;
}

void
rpcrt__lane_complete(struct rpcrt__lane *lane,
                     const struct rpcrt__send_result *result)
{
    struct rpcrt_actors *actors = lane->actors;
    struct rpcrt__message *message = lane->in_flight;
    const rpcrt__envelope *envelope = message->envelope;
    bool repeatable = envelope->proof[0] != '\0' || !result->may_have_run;
    bool done;

    if (envelope->kind == KIND(ASK)) {
        done = reply_to_asker(actors, envelope, result);
    } else {
        done = remove_message(actors, envelope, result->code, result->text);
        if (done && result->code != RPCRT_OK) {
            rpcrt__actors_log(actors, RPCRT_LOG_ERROR,
                              "%s of %s '%s' is lost to %s '%s': %s: %s",
                              envelope->method, envelope->from->service,
                              envelope->from->key, envelope->to->service,
                              envelope->to->key, rpcrt_code_name(result->code),
                              result->text);
        }
    }
    message->delivery = !done && repeatable ? RPCRT__MOVED : RPCRT__CONSUMED;
    rpcrt__lane_done(actors, message);
}

static void
reject(struct rpcrt__lane *lane, enum rpcrt_code code, const char *text)
{
    struct rpcrt__send_result result = {.code = code, .text = text};

    rpcrt__lane_complete(lane, &result);
}

/* Return true if an ask's timeout has passed. */
static bool
is_expired(const rpcrt__envelope *envelope)
{
    return envelope->withdraw_ms != 0 &&
           envelope->withdraw_ms <= rpcrt__wall_ms();
}

void
rpcrt__lane_done(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    struct rpcrt__lane *lane = message->lane;
    bool durable = message->envelope->proof[0] != '\0';

    RPCRT__HOLDS(&actors->lock);
    lane->in_flight = NULL;
    if (message->delivery != RPCRT__CONSUMED && !lane->moved &&
        !message->withdrawn) {
        if (durable || message->delivery == RPCRT__MOVED) {
            rpcrt__list_prepend(&lane->messages, &message->node);
            lane_back_off(lane);
            return;
        }
        lane->in_flight = message;
        if (is_expired(message->envelope)) {
            reject(lane, RPCRT_DEADLINE_EXCEEDED, NOT_IN_TIME);
        } else {
            reject(lane, RPCRT_RESOURCE_EXHAUSTED, RPCRT__MAILBOX_IS_FULL);
        }
        return;
    }
    message_end(actors, message);
    lane->backoff_ms = 0;
    if (rpcrt__list_empty(&lane->messages)) {
        lane_end(lane);
    } else {
        send_next(lane);
    }
}

/* -- sending --------------------------------------------------------------- */

/* Return true if a message can't be sent, because its sensitive body wasn't
 * stored and was lost with its process. A reply is still sent, with its code
 * changed to DATA_LOSS. */
static bool
is_lost(rpcrt__envelope *envelope)
{
    bool lost = envelope->secret && envelope->body.len == 0;

    if (lost && envelope->kind == KIND(ANSWER) && envelope->code == RPCRT_OK) {
        envelope->code = RPCRT_DATA_LOSS;
    }
    return lost && envelope->kind != KIND(ANSWER);
}

static void
send_next(struct rpcrt__lane *lane)
{
    struct rpcrt_actors *actors = lane->actors;
    rpcrt__envelope *envelope;
    struct rpcrt__peer *peer;
    unsigned shard;

    if (lane->in_flight != NULL || actors->ending ||
        rpcrt__list_empty(&lane->messages)) {
        return;
    }
    lane->in_flight =
        RPCRT__ELEMENT(lane->messages.next, struct rpcrt__message, node);
    rpcrt__list_remove(&lane->in_flight->node);
    envelope = lane->in_flight->envelope;
    peer = rpcrt__peer_find(&actors->servers, envelope->to->service);
    shard = rpcrt__shard_of(envelope->to->service, envelope->to->key);
    if (is_lost(envelope)) {
        reject(lane, RPCRT_DATA_LOSS,
               "it had a secret, and its process has ended");
    } else if (peer != NULL) {
        rpcrt__remote_call(lane, peer);
    } else if (rpcrt__actors_host(actors, envelope->to->service) == NULL) {
        reject(lane, RPCRT_UNIMPLEMENTED, "nobody has such actors");
    } else if (actors->shards[shard].fence != 0) {
        rpcrt__mailbox_put(actors, lane->in_flight);
    } else {
        rpcrt__remote_deliver(lane, actors->shards[shard].owner);
    }
}

static uint64_t
at_ns(uint64_t wall_ms)
{
    uint64_t now_ms = rpcrt__wall_ms();

    return rpcrt__now_ns() +
           (wall_ms > now_ms ? (wall_ms - now_ms) * RPCRT__MS : 0);
}

/* Reply DEADLINE_EXCEEDED to an ask that wasn't consumed in time. An external
 * server may have executed it anyway, through a call that is in flight or one
 * from the asker's previous process. Returns false if out of memory. */
static bool
withdraw(struct rpcrt_actors *actors, const struct rpcrt__message *message)
{
    const rpcrt__envelope *envelope = message->envelope;
    struct rpcrt__send_result result = {.code = RPCRT_DEADLINE_EXCEEDED,
                                        .text = NOT_IN_TIME,
                                        .may_have_run = message->may_have_run};

    if (rpcrt__peer_find(&actors->servers, envelope->to->service) != NULL) {
        result.may_have_run |=
            envelope->suspect ||
            (message->lane != NULL && message->lane->in_flight == message);
    }
    return reply_to_asker(actors, envelope, &result);
}

/* Put a due message into its lane. Returns false if out of memory. */
static bool
enter_lane(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    struct rpcrt__lane *lane;

    if (is_expired(message->envelope)) {
        if (!withdraw(actors, message)) {
            return false;
        }
        message_end(actors, message);
        return true;
    }
    lane = lane_get(actors, message->envelope);
    if (lane == NULL) {
        return false;
    }
    message->lane = lane;
    actors->n_unsent++;
    rpcrt__list_append(&lane->messages, &message->node);
    if (message->envelope->withdraw_ms != 0) {
        rpcrt__deadline_set(&actors->wheel, &message->deadline,
                            at_ns(message->envelope->withdraw_ms));
    }
    if (lane->backoff_ms == 0) {
        send_next(lane);
    }
    return true;
}

void
rpcrt__outbox_resume(struct rpcrt_actors *actors)
{
    struct rpcrt__list *node;

    RPCRT__HOLDS(&actors->lock);
    while ((node = rpcrt__list_take(&actors->due)) != NULL) {
        if (!enter_lane(actors,
                        RPCRT__ELEMENT(node, struct rpcrt__message, node))) {
            rpcrt__list_prepend(&actors->due, node);
            return;
        }
    }
}

/* Send a due message, but never ahead of one that waits for memory. */
static void
start(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    rpcrt__list_append(&actors->due, &message->node);
    rpcrt__outbox_resume(actors);
}

/* Handle an ask's timeout. A queued ask is withdrawn. If it is in flight and
 * durable, the store decides between the withdrawal and the receiver's turn. If
 * it is in flight and not durable, the receiver decides. */
static void
on_withdraw(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    struct rpcrt__lane *lane = message->lane;
    bool is_in_flight = lane->in_flight == message;

    if (is_in_flight && message->envelope->proof[0] == '\0') {
        return;
    }
    if (!withdraw(actors, message)) {
        rpcrt__deadline_set(&actors->wheel, &message->deadline,
                            rpcrt__now_ns() + RPCRT__NO_MEMORY_MS * RPCRT__MS);
        return;
    }
    message->withdrawn = true;
    if (!is_in_flight) {
        rpcrt__list_remove(&message->node);
        message_end(actors, message);
        if (lane->in_flight == NULL && rpcrt__list_empty(&lane->messages)) {
            lane_end(lane);
        }
    }
}

/* Handle a message's deadline: put a delayed message into its lane, or time out
 * an ask. */
static void
on_time(void *arg, struct rpcrt__deadline *deadline)
{
    struct rpcrt__message *message =
        RPCRT__ELEMENT(deadline, struct rpcrt__message, deadline);

    if (message->lane == NULL) {
        rpcrt__list_remove(&message->node);
        start(arg, message);
    } else {
        on_withdraw(arg, message);
    }
}

void
rpcrt__outbox_put(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    const rpcrt__envelope *envelope = message->envelope;

    RPCRT__HOLDS(&actors->lock);
    rpcrt__deadline_init(&message->deadline, on_time);
    if (envelope->due_ms > rpcrt__wall_ms()) {
        uint64_t due_ns = at_ns(envelope->due_ms);
        uint64_t latest_ns =
            rpcrt__now_ns() + (uint64_t)envelope->delay_ms * RPCRT__MS;

        if (envelope->delay_ms != 0 && due_ns > latest_ns) {
            due_ns = latest_ns;
        }
        rpcrt__list_append(&actors->timers, &message->node);
        rpcrt__deadline_set(&actors->wheel, &message->deadline, due_ns);
        return;
    }
    start(actors, message);
}

/* Drop a shard's messages from a list of those that have no lane yet. */
static void
forget_waiting(struct rpcrt_actors *actors, struct rpcrt__list *messages,
               unsigned shard)
{
    struct rpcrt__list *node, *following;

    RPCRT__LIST_EACH(node, following, messages)
    {
        struct rpcrt__message *waiting =
            RPCRT__ELEMENT(node, struct rpcrt__message, node);
        const Rpcrt__Actor__V1__Address *from = waiting->envelope->from;

        if (rpcrt__shard_of(from->service, from->key) == shard) {
            rpcrt__list_remove(node);
            message_end(actors, waiting);
        }
    }
}

void
rpcrt__outbox_forget(struct rpcrt_actors *actors, unsigned shard)
{
    struct rpcrt__list *node, *following, *message;
    size_t i;

    RPCRT__HOLDS(&actors->lock);
    for (i = 0; i < RPCRT__BUCKETS; i++) {
        RPCRT__LIST_EACH(node, following, &actors->lanes[i])
        {
            struct rpcrt__lane *lane =
                RPCRT__ELEMENT(node, struct rpcrt__lane, node);

            if (lane->shard != shard) {
                continue;
            }
            while ((message = rpcrt__list_take(&lane->messages)) != NULL) {
                message_end(actors, RPCRT__ELEMENT(
                                        message, struct rpcrt__message, node));
            }
            lane->moved = true;
            if (lane->in_flight == NULL) {
                lane_end(lane);
            }
        }
    }
    forget_waiting(actors, &actors->timers, shard);
    forget_waiting(actors, &actors->due, shard);
}
