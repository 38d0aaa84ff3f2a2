/*
 * The turns of a Card actor. The actor owns the card's balance and holds, and
 * handles one message at a time, so no money can be spent twice.
 *
 * A turn writes the card's record, payments and their entries, due/,
 * idempotency keys and repair/. A card keeps the key, and therefore the actor,
 * derived from the secret it was issued under.
 *
 * Expiry works as in the default model: the expiry thread, or a call that
 * notices first, notifies the card. A timer for each authorization would linger
 * for seven days, although most are captured within a second.
 */
#include "payment/actors/turns.h"
#include "payment/keys.h"
#include "payment/payment_state.h"
#include "payment/service.h"

#include "common/actor_commit.h"

#define REASON_NONE PAYMENT__V1__REASON__REASON_UNSPECIFIED

/* The state of one turn. `work` collects the records that the turn writes. */
struct step {
    struct rpcrt_actor *actor;
    Payment__Actors__CardState *state;
    const Payment__Actors__Step *request;
    Payment__Record__Payment *payment; /* a mutable copy of the request's
                                          payment */
    struct common_work *work;
};

/* Initialise `step` for a turn. Returns OK, or the error that the turn must
 * return. */
static enum rpcrt_code
begin(struct step *step, struct rpcrt_actor *actor,
      Payment__Actors__CardState *state, const Payment__Actors__Step *request)
{
    const struct pay_service *service = rpcrt_actor_self(actor);

    if (state->card == NULL || state->card->account == NULL ||
        state->outside == NULL) {
        (void)rpcrt_actor_refuse(actor, RPCRT_DATA_LOSS, "",
                                 "the card has no account");
        return RPCRT_DATA_LOSS;
    }
    *step = (struct step){.actor = actor, .state = state, .request = request};
    step->payment = rpcrt_actor_alloc(actor, sizeof(*step->payment));
    if (step->payment == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    payment__record__payment__init(step->payment);
    if (request->payment != NULL) {
        *step->payment = *request->payment;
    }
    step->work = common_work_new(service->store, NULL, rpcrt_actor_key(actor));
    return step->work == NULL ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK;
}

static void
put_card(struct step *step)
{
    common_put(
        step->work,
        common_work_format(step->work, "card/%s", rpcrt_actor_key(step->actor)),
        &step->state->card->base);
}

/* Queue writes of the card's external account, and of the journal entry for a
 * movement between that account and the card. */
static void
put_movement(struct step *step, const char *id, uint32_t number,
             const Payment__Record__Entry *entry)
{
    const Payment__Record__Account *outside = step->state->outside;

    common_put(step->work, pay_key_account(step->work, outside->id),
               &outside->base);
    common_put(step->work, pay_key_entry(step->work, id, number), &entry->base);
}

static void
delete_due(struct step *step)
{
    common_delete(step->work,
                  pay_key_due(step->work, step->payment->expires_at_ms,
                              step->payment->id));
}

/* Finish the turn, and free its work. If `reason` is REASON_NONE, commit the
 * card, the payment, the queued writes and the handler's change. Otherwise
 * write nothing, but still check the handler's expectations, because a
 * rejection is valid only if the payment is unchanged. */
static enum rpcrt_code
end(struct step *step, Payment__V1__Reason reason, Payment__Actors__Done *reply)
{
    Kv__V1__TxnRequest request = KV__V1__TXN_REQUEST__INIT;
    Kv__V1__TxnRequest own = KV__V1__TXN_REQUEST__INIT;
    enum rpcrt_code code = RPCRT_OK;

    if (step->request->change != NULL) {
        request = *step->request->change;
    }
    if (reason == REASON_NONE) {
        put_card(step);
        if (step->request->payment != NULL) {
            common_put(step->work,
                       pay_key_payment(step->work, step->payment->id),
                       &step->payment->base);
            reply->payment = step->payment;
        }
        code = common_change_take(step->work, &own);
    } else {
        request.n_then = 0;
    }
    reply->reason = (uint32_t)reason;
    common_actor_commit(step->actor, &request);
    common_actor_commit(step->actor, &own);
    common_work_free(step->work);
    return code;
}

/* -- cards ----------------------------------------------------------------- */

Payment__Record__Account *
pay_account_outside(struct rpcrt_actor *actor,
                    const Payment__Record__Account *account)
{
    Payment__Record__Account *outside =
        rpcrt_actor_alloc(actor, sizeof(*outside));

    if (outside != NULL) {
        payment__record__account__init(outside);
        outside->id = rpcrt_actor_format(actor, "x/%s", account->id);
        outside->kind = PAYMENT__V1__ACCOUNT__KIND__EXTERNAL;
        outside->currency = account->currency;
    }
    return outside;
}

static enum rpcrt_code
issue(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
      const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    Payment__Record__Entry entry;
    struct step step;
    enum rpcrt_code code;

    if (state->card != NULL) {
        /* An earlier attempt of this call may have issued the card. ABORTED
         * makes the handler read the idempotency key again. */
        return rpcrt_actor_refuse(actor, RPCRT_ABORTED, "",
                                  "the card was issued meanwhile");
    }
    state->card = request->card;
    if (state->card != NULL && state->card->account != NULL) {
        state->outside = pay_account_outside(actor, state->card->account);
    }
    code = begin(&step, actor, state, request);
    if (code != RPCRT_OK) {
        return code;
    }
    if (!pay_books_move(state->outside, state->card->account, request->amount,
                        "issue", request->now_ms, &entry)) {
        common_work_free(step.work);
        return rpcrt_actor_refuse(
            actor, RPCRT_INVALID_ARGUMENT, "",
            "the amount is outside the range of a card's balance");
    }
    put_movement(&step, state->card->id, 1, &entry);
    return end(&step, REASON_NONE, reply);
}

static enum rpcrt_code
repair(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    if (code != RPCRT_OK) {
        return code;
    }
    if (pay_books_excess(state->card->account, state->outside) !=
        request->amount) {
        return end(&step, PAYMENT__V1__REASON__AMOUNT_INVALID, reply);
    }
    state->card->account->credits_posted -= request->amount;
    return end(&step, REASON_NONE, reply);
}

static Payment__V1__Reason
hold(const struct step *step)
{
    const Payment__Record__Card *card = step->state->card;

    if (step->request->expiry_month != card->expiry_month ||
        step->request->expiry_year != card->expiry_year) {
        return PAYMENT__V1__REASON__CARD_EXPIRY_WRONG;
    }
    return pay_payment_authorize(step->payment, card->account);
}

static enum rpcrt_code
authorize(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
          const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    Payment__V1__Reason reason;
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    if (code != RPCRT_OK) {
        return code;
    }
    reason = hold(&step);
    if (reason == REASON_NONE) {
        common_put(step.work,
                   pay_key_due(step.work, step.payment->expires_at_ms,
                               step.payment->id),
                   NULL);
    } else {
        pay_payment_decline(step.payment, reason);
    }
    return end(&step, REASON_NONE, reply);
}

/* -- payments -------------------------------------------------------------- */

/* The type of a step that moves money, such as pay_payment_capture(). */
typedef Payment__V1__Reason move_fn(Payment__Record__Payment *payment,
                                    Payment__Record__Account *card,
                                    Payment__Record__Account *merchant,
                                    int64_t minor, int64_t now_ms,
                                    Payment__Record__Entry *ret_entry);

/* Move money between the card and its external account with `fn`, and finish
 * the turn. On success, one more entry number is reserved for the journal entry
 * of the merchant's account. */
static enum rpcrt_code
move(struct step *step, move_fn *fn, Payment__Actors__Done *reply)
{
    Payment__Actors__CardState *state = step->state;
    Payment__Record__Payment *payment = step->payment;
    Payment__Record__Entry entry = PAYMENT__RECORD__ENTRY__INIT;
    Payment__V1__Reason reason =
        fn(payment, state->card->account, state->outside, step->request->amount,
           step->request->now_ms, &entry);

    if (reason == REASON_NONE) {
        put_movement(step, payment->id, payment->n_entries, &entry);
        payment->n_entries++;
    }
    return end(step, reason, reply);
}

static enum rpcrt_code
capture(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
        const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    if (code != RPCRT_OK) {
        return code;
    }
    delete_due(&step);
    return move(&step, pay_payment_capture, reply);
}

static enum rpcrt_code
refund(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    return code == RPCRT_OK ? move(&step, pay_payment_refund, reply) : code;
}

static enum rpcrt_code
charge(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    Payment__V1__Reason reason;
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    if (code != RPCRT_OK) {
        return code;
    }
    reason = hold(&step);
    if (reason != REASON_NONE) {
        pay_payment_decline(step.payment, reason);
        return end(&step, REASON_NONE, reply);
    }
    step.payment->charged = true;
    return move(&step, pay_payment_capture, reply);
}

/* Adapt pay_payment_return() to move_fn. The whole amount is returned, so
 * `minor` is ignored. */
static Payment__V1__Reason
return_all(Payment__Record__Payment *payment, Payment__Record__Account *card,
           Payment__Record__Account *merchant, int64_t minor, int64_t now_ms,
           Payment__Record__Entry *ret_entry)
{
    (void)minor;
    return pay_payment_return(payment, card, merchant, now_ms, ret_entry);
}

static enum rpcrt_code
return_(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
        const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    return code == RPCRT_OK ? move(&step, return_all, reply) : code;
}

/* Run the turn for a Void, or for an Expire if `expired` is set. Both release
 * the hold without moving money. */
static enum rpcrt_code
release_hold(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
             const Payment__Actors__Step *request, Payment__Actors__Done *reply,
             bool expired)
{
    Payment__V1__Reason reason;
    struct step step;
    enum rpcrt_code code = begin(&step, actor, state, request);

    if (code != RPCRT_OK) {
        return code;
    }
    if (pay_payment_holds(step.payment)) {
        delete_due(&step);
    }
    reason = expired ? pay_payment_expire(step.payment, state->card->account,
                                          request->now_ms)
                     : pay_payment_void(step.payment, state->card->account);
    return end(&step, reason, reply);
}

static enum rpcrt_code
void_(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
      const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return release_hold(actor, state, request, reply, false);
}

static enum rpcrt_code
expire(struct rpcrt_actor *actor, Payment__Actors__CardState *state,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return release_hold(actor, state, request, reply, true);
}

const struct pay_card_actor pay_card_turns = {
    .issue = issue,
    .authorize = authorize,
    .capture = capture,
    .refund = refund,
    .charge = charge,
    .return_ = return_,
    .void_ = void_,
    .expire = expire,
    .repair = repair,
};
