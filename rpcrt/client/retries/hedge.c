/*
 * A hedge is a call with an internal completion callback, so its result reaches
 * the primary call only when the hedge is delivered. A primary call whose own
 * attempt has failed while hedges are running or scheduled is `idle`: it is on
 * no connection and in no queue.
 */
#include "client/retries/hedge.h"

#include "client/balancing/balance.h"
#include "client/connections/connection.h"
#include "core/lock.h"

#include <string.h>

bool
rpcrt__hedge_is_on(const struct rpcrt_call *call)
{
    const struct rpcrt_retry_policy *policy = call->attempts.policy;

    /* A method that relies on an idempotency key isn't hedged, because other
     * servers don't have the key. */
    return policy != NULL && policy->hedging_ms != 0 &&
           rpcrt__method_repeats(call->method);
}

/* Return true if another hedged attempt is allowed. */
static bool
may_start(const struct rpcrt_call *call)
{
    return !call->attempts.stopped &&
           call->attempts.n < rpcrt__attempts_max(call->attempts.policy) &&
           rpcrt__throttle_open(&call->channel->throttle) &&
           !call->channel->closing;
}

/* -- after a failure ------------------------------------------------------- */

/* Schedule the next attempt after `failed`, the call itself or a hedge, has
 * failed. Honours the server's pushback. Returns false if no further attempt is
 * allowed. [locked] */
static bool
schedule_next(struct rpcrt_call *call, const struct rpcrt_call *failed)
{
    uint32_t ms = 0;
    enum rpcrt__pushback pushback = rpcrt__pushback_get(failed, &ms);
    uint64_t due_ns = rpcrt__now_ns() + ms * RPCRT__MS;

    RPCRT__HOLDS(&call->channel->lock);
    rpcrt__throttle_failed(&call->channel->throttle);
    /* Keep another attempt's failure from cutting a minimum delay short. */
    if (pushback != RPCRT__PUSHBACK_AFTER) {
        due_ns = rpcrt__later(due_ns, call->attempts.earliest_ns);
        call->attempts.earliest_ns = due_ns;
    }
    if (pushback == RPCRT__PUSHBACK_NEVER) {
        call->attempts.stopped = true;
    }
    if (call->attempts.next == RPCRT__NEXT_AGAIN &&
        !rpcrt__list_empty(&call->attempts.due)) {
        return true; /* keep the timer for the call's own transparent retry */
    }
    rpcrt__list_remove(&call->attempts.due);
    if (!may_start(call) || due_ns >= call->use.deadline_ns) {
        return false;
    }
    rpcrt__attempts_schedule(call, RPCRT__NEXT_HEDGE, due_ns);
    return true;
}

bool
rpcrt__hedge_continue(struct rpcrt_call *call, enum rpcrt_code code,
                      enum rpcrt_origin origin)
{
    if (!schedule_next(call, call) &&
        rpcrt__list_empty(&call->attempts.hedges)) {
        return false;
    }
    rpcrt__attempts_forget(call, code, origin);
    call->attempts.idle = true;
    return true;
}

/* -- ending ---------------------------------------------------------------- */

void
rpcrt__hedge_end(struct rpcrt_call *call)
{
    struct rpcrt__delivery delivery;
    struct rpcrt_call *other;

    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&call->channel->lock);
    while ((other = RPCRT__TAKE(struct rpcrt_call, attempts.hedge,
                                &call->attempts.hedges)) != NULL) {
        other->attempts.primary = NULL;
        if (other->state != RPCRT__CALL_IDLE) {
            rpcrt__call_fail(other, RPCRT_CANCELLED, RPCRT_ORIGIN_LOCAL,
                             &delivery, "another attempt was faster");
        }
        call->attempts.may_have_run =
            call->attempts.may_have_run || other->use.may_have_run;
    }
    /* Count the hedges only now: one can be sent after its primary has ended. */
    call->use.may_have_run =
        call->use.may_have_run || call->attempts.may_have_run;
    rpcrt__channel_flush_and_unlock(call->channel, &delivery);
}

/* End the primary call with the result, reply and memory of its hedge `other`.
 * [locked] */
static void
adopt(struct rpcrt_call *call, struct rpcrt_call *other,
      struct rpcrt__delivery *delivery)
{
    enum rpcrt_code code = other->result.code;

    RPCRT__HOLDS(&call->channel->lock);
    if (call->connection != NULL) {
        call->attempts.may_have_run =
            call->attempts.may_have_run ||
            rpcrt__call_may_run(call, RPCRT_ORIGIN_LOCAL);
        call->use.origin = RPCRT_ORIGIN_LOCAL; /* so that the endpoint isn't
                                              blamed */
        rpcrt__connection_remove(call->connection, call, true);
    }
    rpcrt__list_remove(&call->queue);
    rpcrt__list_remove(&call->attempts.due);
    rpcrt__arena_join(&call->arena, &other->arena);
    call->use.reply_message = other->use.reply_message;
    call->details = other->details;
    call->details_size = other->details_size;
    call->has_reply_metadata = true;
    call->reply_headers = other->reply_headers;
    call->reply_headers.arena = &call->arena;
    call->reply_metadata = other->reply_metadata;
    call->reply_metadata.arena = &call->arena;
    call->result = other->result;
    call->use.endpoint = other->use.endpoint;
    memcpy(call->peer, other->peer, sizeof call->peer);
    call->peer_endpoint = other->peer_endpoint;
    call->attempt = other->attempt;
    rpcrt__call_end_now(call, code, other->use.origin, delivery);
}

/* Return true if any attempt of the call is running or scheduled. [locked] */
static bool
is_alive(const struct rpcrt_call *call)
{
    RPCRT__HOLDS(&call->channel->lock);
    return !call->attempts.idle || !rpcrt__list_empty(&call->attempts.hedges) ||
           !rpcrt__list_empty(&call->attempts.due);
}

/* End an idle call with the error of its own last attempt. [locked] */
static void
end_with_saved_error(struct rpcrt_call *call, struct rpcrt__delivery *delivery)
{
    const struct rpcrt__attempts *attempts = &call->attempts;

    (void)rpcrt__error_set(&call->result, attempts->code, "%s",
                           attempts->text != NULL ? attempts->text : "");
    call->attempt.refused = !attempts->may_have_run;
    rpcrt__call_end_now(call, attempts->code, attempts->origin, delivery);
}

/* Handle the end of a hedge, as its completion callback. Passes a decisive
 * result to the primary call, and frees the hedge. */
static void
on_done(struct rpcrt_call *other, void *arg)
{
    struct rpcrt_channel *channel = other->channel;
    enum rpcrt_code code = other->result.code;
    struct rpcrt__delivery delivery;
    struct rpcrt_call *call;

    (void)arg;
    rpcrt__delivery_init(&delivery);
    pthread_mutex_lock(&channel->lock);
    rpcrt__list_remove(&other->attempts.hedge);
    call = other->attempts.primary;
    if (call != NULL && other->use.may_have_run) {
        call->attempts.may_have_run = true;
    }
    if (call != NULL && call->state != RPCRT__CALL_IDLE) {
        if (code != RPCRT_OK && !other->attempt.mismatched &&
            rpcrt__policy_retries(call->attempts.policy, code)) {
            (void)schedule_next(call, other);
            if (!is_alive(call)) {
                adopt(call, other, &delivery);
            }
        } else if (other->use.origin != RPCRT_ORIGIN_LOCAL || !is_alive(call)) {
            adopt(call, other, &delivery);
        }
    }
    rpcrt__channel_flush_and_unlock(channel, &delivery);
    rpcrt_call_free(other);
}

/* -- starting -------------------------------------------------------------- */

/* Create a hedge that shares the call's request. Returns NULL if out of memory.
 * [locked] */
static struct rpcrt_call *
make(struct rpcrt_call *call)
{
    struct rpcrt_call *other;

    RPCRT__HOLDS(&call->channel->lock);
    if (rpcrt_call_new(call->channel, 0, &other) != RPCRT_OK) {
        return NULL;
    }
    other->method = call->method;
    other->settings.wait =
        rpcrt__waits_for_ready(call) ? RPCRT__WAIT_YES : RPCRT__WAIT_NO;
    other->reply_size_max = call->reply_size_max;
    other->use.deadline_ns = call->use.deadline_ns;
    other->use.avoid = call->use.endpoint;
    other->use.out = call->use.out;
    other->use.out_share = call->use.out_share;
    other->use.out_size = call->use.out_size;
    other->use.out_metadata_size = call->use.out_metadata_size;
    other->use.n_out_metadata = call->use.n_out_metadata;
    other->attempts.n = call->attempts.n;
    other->use.started_ns = call->use.started_ns;
    other->attempts.key_ns = call->attempts.key_ns;
    other->attempts.key_size = call->attempts.key_size;
    memcpy(other->attempts.extra, call->attempts.extra,
           call->attempts.key_size);
    other->attempts.primary = call;
    rpcrt__list_append(&call->attempts.hedges, &other->attempts.hedge);
    other->done = on_done;
    return other;
}

void
rpcrt__hedge_start(struct rpcrt_call *call, uint64_t now_ns,
                   struct rpcrt__delivery *delivery)
{
    struct rpcrt__attempts *attempts = &call->attempts;
    struct rpcrt_call *other;

    RPCRT__HOLDS(&call->channel->lock);
    if (!may_start(call)) {
        if (!is_alive(call)) { /* throttling began while the call waited */
            end_with_saved_error(call, delivery);
        }
        return;
    }
    attempts->n++;
    if (may_start(call)) {
        rpcrt__attempts_schedule(call, RPCRT__NEXT_HEDGE,
                                 now_ns +
                                     attempts->policy->hedging_ms * RPCRT__MS);
    }
    if (attempts->idle) {
        attempts->idle = false;
        rpcrt__channel_assign(call, delivery);
        return;
    }
    other = make(call);
    if (other == NULL) {
        return;
    }
    attempts->hedged = true;
    other->state = RPCRT__CALL_WAITING;
    atomic_store(&other->blocked, RPCRT__UNDELIVERED);
    /* Insert the hedge just before its primary in `channel->calls`, so that a
     * walk over that list passes the hedge first. */
    rpcrt__list_append(&call->live, &other->live);
    rpcrt__channel_assign(other, delivery);
}
