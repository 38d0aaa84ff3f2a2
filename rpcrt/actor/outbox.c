#include "actor/outbox.h"

#include "actor/mailbox.h"
#include "actor/remote.h"
#include "core/alloc.h"
#include "core/clock.h"
#include "core/lock.h"
#include "text/phrases.h"
#include <string.h>

#define BACKOFF_MS_MAX 2000u
#define NOT_IN_TIME "no process accepted it in time"

static void send_next(struct rpcrt__lane *lane);

/* -- dead letters ---------------------------------------------------------- */

/* Free a finished removal. If it failed, the shard's next owner finds the
 * message in the store again. */
static void
on_removed(struct rpcrt__commit *commit, enum rpcrt__commit_result result)
{
    struct rpcrt_actors *actors = commit->actors;
    struct rpcrt__removal *removal =
        RPCRT__ELEMENT(commit, struct rpcrt__removal, commit);

    (void)result;
    pthread_mutex_lock(&actors->lock);
    rpcrt__ticket_drop(&removal->ticket);
    rpcrt__gate_leave(removal->gate);
    rpcrt__removal_free(removal);
    rpcrt__actors_unlock_idle(actors);
}

static void
on_may_remove(struct rpcrt__ticket *ticket)
{
    rpcrt__commit_send(
        &RPCRT__ELEMENT(ticket, struct rpcrt__removal, ticket)->commit);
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

/* [locked] Start deleting a lane's in-flight message from the store, if it is
 * durable. Unless `code` is OK, the message is kept as a dead letter with that
 * error. The removal keeps the lane's slot, so that a fast server can't outrun
 * the store. Returns false if out of memory. */
static bool
remove_message(struct rpcrt__lane *lane, enum rpcrt_code code, const char *text)
{
    struct rpcrt_actors *actors = lane->actors;
    const rpcrt__envelope *envelope = lane->in_flight->envelope;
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
    if (!rpcrt__commit_prepare(&removal->commit, on_removed)) {
        rpcrt__removal_free(removal);
        return false;
    }
    removal->gate = rpcrt__ticket_detach(&lane->ticket);
    actors->n_busy++;
    rpcrt__ticket_init(&removal->ticket, on_may_remove);
    if (rpcrt__gate_pass(&actors->removals, &removal->ticket)) {
        rpcrt__commit_send(&removal->commit);
    }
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

static uint64_t
hash_of(const struct rpcrt_actors *actors, const rpcrt__envelope *envelope)
{
    struct rpcrt__hash_key salted = actors->hash_key;

    salted.words[1] ^= rpcrt__hash(&actors->hash_key, envelope->from->key,
                                   strlen(envelope->from->key));
    return rpcrt__hash(&salted, envelope->to->key, strlen(envelope->to->key));
}

static unsigned
senders_shard(const rpcrt__envelope *envelope)
{
    return rpcrt__shard_of(envelope->from->service, envelope->from->key);
}

static void
on_admitted(struct rpcrt__ticket *ticket)
{
    send_next(RPCRT__ELEMENT(ticket, struct rpcrt__lane, ticket));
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
    struct rpcrt__shard *shard = &actors->shards[senders_shard(envelope)];
    uint64_t hash = hash_of(actors, envelope);
    struct rpcrt__lane *lane;

    for (struct rpcrt__idnode *node =
             rpcrt__idmap_find(&shard->lanes_by_hash, hash);
         node != NULL; node = rpcrt__idmap_find_next(node)) {
        lane = RPCRT__ELEMENT(node, struct rpcrt__lane, by_hash);
        if (same(first(lane)->to, envelope->to) &&
            same(first(lane)->from, envelope->from)) {
            return lane;
        }
    }
    lane = rpcrt__calloc(1, sizeof *lane);
    if (lane != NULL) {
        lane->actors = actors;
        lane->shard = shard;
        rpcrt__list_init(&lane->messages);
        rpcrt__deadline_init(&lane->deadline, on_deadline);
        rpcrt__ticket_init(&lane->ticket, on_admitted);
        rpcrt__list_append(&shard->lanes, &lane->node);
        rpcrt__idmap_add(&shard->lanes_by_hash, &lane->by_hash, hash);
    }
    return lane;
}

static void
lane_end(struct rpcrt__lane *lane)
{
    rpcrt__deadline_stop(&lane->actors->deadlines, &lane->deadline);
    rpcrt__ticket_drop(&lane->ticket);
    if (!lane->moved) {
        rpcrt__list_remove(&lane->node);
        rpcrt__idmap_unlink(&lane->shard->lanes_by_hash, &lane->by_hash);
    }
    rpcrt__free(lane);
}

static void
lane_back_off(struct rpcrt__lane *lane)
{
    lane->backoff_ms = rpcrt__next_backoff_ms(lane->backoff_ms, BACKOFF_MS_MAX);
    rpcrt__deadline_set(&lane->actors->deadlines, &lane->deadline,
                        rpcrt__now_ns() + lane->backoff_ms * RPCRT__MS);
}

/* -- delivery results ------------------------------------------------------ */

static void
message_end(struct rpcrt_actors *actors, struct rpcrt__message *message)
{
    rpcrt__deadline_stop(&actors->deadlines, &message->deadline);
    actors->n_unsent -=
        message->lane != NULL && message->cause == RPCRT__FOR_CALL;
    rpcrt__list_append(&actors->dropped, &message->node);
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
    envelope.background = request->background;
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
        done = remove_message(lane, result->code, result->text);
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
    rpcrt__ticket_drop(&lane->ticket);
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
            reject(lane, RPCRT_RESOURCE_EXHAUSTED, RPCRT__SAYS_MAILBOX_IS_FULL);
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

bool
rpcrt__lane_is_urgent(const struct rpcrt__lane *lane)
{
    const struct rpcrt__list *messages = &lane->messages;

    return !rpcrt__list_empty(messages) &&
           (RPCRT__ELEMENT(messages->next, struct rpcrt__message, node)
                    ->cause == RPCRT__FOR_CALL ||
            RPCRT__ELEMENT(messages->prev, struct rpcrt__message, node)
                    ->cause == RPCRT__FOR_CALL);
}

/* Return the gate for a lane's next call to `peer`, or NULL without a peer. */
static struct rpcrt__gate *
gate_of(const struct rpcrt__lane *lane, struct rpcrt__peer *peer)
{
    if (peer == NULL) {
        return NULL;
    }
    return rpcrt__lane_is_urgent(lane) ? &peer->for_calls : &peer->for_timers;
}

/* Put a lane's first message in flight, unless it must wait at `gate`. */
static bool
departs(struct rpcrt__lane *lane, struct rpcrt__gate *gate)
{
    if (!rpcrt__gate_pass(gate, &lane->ticket)) {
        return false;
    }
    lane->in_flight = RPCRT__TAKE(struct rpcrt__message, node, &lane->messages);
    return true;
}

static void
send_to_actor(struct rpcrt__lane *lane, const Rpcrt__Actor__V1__Address *to)
{
    struct rpcrt_actors *actors = lane->actors;
    const struct rpcrt__shard *shard =
        &actors->shards[rpcrt__shard_of(to->service, to->key)];
    struct rpcrt__peer *owner =
        shard->fence != 0 ? NULL : rpcrt__node_get(actors, shard->owner);

    if (!departs(lane, gate_of(lane, owner))) {
        return;
    }
    if (shard->fence != 0) {
        rpcrt__mailbox_put(actors, lane->in_flight);
    } else {
        rpcrt__remote_deliver(lane, owner);
    }
}

static void
send_next(struct rpcrt__lane *lane)
{
    struct rpcrt_actors *actors = lane->actors;
    rpcrt__envelope *envelope;
    struct rpcrt__peer *server;

    if (lane->in_flight != NULL || actors->ending ||
        rpcrt__list_empty(&lane->messages)) {
        return;
    }
    envelope = RPCRT__ELEMENT(lane->messages.next, struct rpcrt__message, node)
                   ->envelope;
    server = rpcrt__peer_find(&actors->servers, envelope->to->service);
    if (is_lost(envelope)) {
        if (departs(lane, &actors->undeliverable)) {
            reject(lane, RPCRT_DATA_LOSS,
                   "it held a secret, which was lost when its process ended");
        }
    } else if (server != NULL) {
        if (departs(lane, gate_of(lane, server))) {
            rpcrt__remote_call(lane, server);
        }
    } else if (rpcrt__actors_host(actors, envelope->to->service) != NULL) {
        send_to_actor(lane, envelope->to);
    } else if (departs(lane, &actors->undeliverable)) {
        reject(lane, RPCRT_UNIMPLEMENTED,
               "no process hosts this type of actor");
    }
}

/* Convert a time to the monotonic clock. Reading the wall clock in milliseconds
 * would let two timers for one moment swap places. */
static uint64_t
at_ns(uint64_t wall_ms)
{
    uint64_t wall_ns = wall_ms * RPCRT__MS, now_ns = rpcrt__wall_ns();

    return rpcrt__now_ns() + (wall_ns > now_ns ? wall_ns - now_ns : 0);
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
    actors->n_unsent += message->cause == RPCRT__FOR_CALL;
    rpcrt__list_append(&lane->messages, &message->node);
    if (message->envelope->withdraw_ms != 0) {
        rpcrt__deadline_set(&actors->deadlines, &message->deadline,
                            at_ns(message->envelope->withdraw_ms));
    }
    if (lane->in_flight != NULL && lane->in_flight->is_backlogged &&
        message->cause == RPCRT__FOR_CALL) {
        lane->in_flight->is_backlogged = false;
        rpcrt__list_remove(&lane->in_flight->node);
        rpcrt__mailbox_put(actors, lane->in_flight);
    } else if (lane->backoff_ms == 0) {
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
        rpcrt__deadline_set(&actors->deadlines, &message->deadline,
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
        rpcrt__list_append(&actors->shards[senders_shard(envelope)].timers,
                           &message->node);
        rpcrt__deadline_set(&actors->deadlines, &message->deadline, due_ns);
        return;
    }
    start(actors, message);
}

static void
drop_all(struct rpcrt_actors *actors, struct rpcrt__list *messages)
{
    struct rpcrt__message *message;

    while ((message = RPCRT__TAKE(struct rpcrt__message, node, messages)) !=
           NULL) {
        message_end(actors, message);
    }
}

void
rpcrt__outbox_forget(struct rpcrt_actors *actors, unsigned number)
{
    struct rpcrt__shard *shard = &actors->shards[number];
    struct rpcrt__lane *lane;

    RPCRT__HOLDS(&actors->lock);
    while ((lane = RPCRT__TAKE(struct rpcrt__lane, node, &shard->lanes)) !=
           NULL) {
        drop_all(actors, &lane->messages);
        lane->moved = true;
        if (lane->in_flight == NULL) {
            lane_end(lane);
        }
    }
    rpcrt__idmap_fini(&shard->lanes_by_hash);
    drop_all(actors, &shard->timers);
    RPCRT__EACH(struct rpcrt__message, message, node, &actors->due)
    {
        if (senders_shard(message->envelope) == number) {
            rpcrt__list_remove(&message->node);
            message_end(actors, message);
        }
    }
}
