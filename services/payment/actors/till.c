/*
 * The turns of a Till actor, which is one of a merchant's accounts. It reserves
 * capacity for incoming money, or funds for outgoing money, then asks the card,
 * and moves the money when the card has agreed.
 *
 * Money moves between two actors, but a turn writes for only one. Each actor
 * therefore has its own account for the outside world (x/). A turn records both
 * sides of each movement, and all accounts add up to zero after every commit.
 * On its way from a card to a merchant, money is briefly in these outside
 * accounts. It can't bounce, because the merchant's account reserves room
 * before the card decides. Capture returns when the money has arrived, though a
 * repeated call may return slightly earlier. A Void of a Charge takes the same
 * path as a refund.
 */
#include "payment/actors/turns.h"
#include "payment/keys.h"
#include "payment/payment_state.h"
#include "payment/service.h"

#include "common/actor_commit.h"

#include <string.h>

/* The prefix of a card's key in the store. */
#define CARD "card/"

#define KIND(name) PAYMENT__ACTORS__MOVEMENT__KIND__##name

/* -- pending movements ----------------------------------------------------- */

/* The description of a kind of movement: its direction, its label in the
 * journal, and the functions that ask the card and reply to the handler. */
struct movement_type {
    bool out; /* money goes from the merchant to the card */
    const char *what;
    void (*ask)(struct rpcrt_actor *actor, const char *key,
                const Payment__Actors__Step *request, uint32_t timeout_ms);
    void (*send_reply)(struct rpcrt_actor *actor, const char *name,
                       const Payment__Actors__Done *reply);
};

static const struct movement_type movement_types[] = {
    [KIND(CAPTURE)] = {false, "capture", pay_card_capture_ask,
                       pay_till_capture_answer},
    [KIND(REFUND)] = {true, "refund", pay_card_refund_ask,
                      pay_till_refund_answer},
    [KIND(CHARGE)] = {false, "capture", pay_card_charge_ask,
                      pay_till_charge_answer},
    [KIND(RETURN)] = {true, "refund", pay_card_return_ask,
                      pay_till_return_answer},
};

/* Return the total of the pending outgoing movements if `out` is set, otherwise
 * of the incoming movements. */
static int64_t
pending_sum(const Payment__Actors__TillState *till, bool out)
{
    int64_t all = 0;
    size_t i;

    for (i = 0; i < till->n_under_way; i++) {
        const Payment__Actors__Movement *movement = till->under_way[i];

        all += movement_types[movement->kind].out == out ? movement->amount : 0;
    }
    return all;
}

/* Append a copy of `movement` to the pending movements. Returns false if out of
 * memory. */
static bool
pending_add(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
            const Payment__Actors__Movement *movement)
{
    size_t n = till->n_under_way;
    Payment__Actors__Movement *copy = rpcrt_actor_alloc(actor, sizeof(*copy));
    Payment__Actors__Movement **all =
        rpcrt_actor_alloc(actor, (n + 1) * sizeof(Payment__Actors__Movement *));

    if (copy == NULL || all == NULL) {
        return false;
    }
    if (n > 0) {
        memcpy(all, till->under_way, n * sizeof(*all));
    }
    *copy = *movement;
    all[n] = copy;
    till->under_way = all;
    till->n_under_way = n + 1;
    return true;
}

/* Remove and return the oldest pending movement for `card`, or NULL if there is
 * none. A card replies in the order of the requests. */
static const Payment__Actors__Movement *
pending_remove(Payment__Actors__TillState *till, const char *card)
{
    const Payment__Actors__Movement *found = NULL;
    size_t n = 0;
    size_t i;

    for (i = 0; i < till->n_under_way; i++) {
        if (found == NULL && strcmp(till->under_way[i]->card, card) == 0) {
            found = till->under_way[i];
        } else {
            till->under_way[n++] = till->under_way[i];
        }
    }
    till->n_under_way = n;
    return found;
}

/* -- requests to cards ----------------------------------------------------- */

/* Check that `payment` has a card, and create the till's accounts if this is
 * its first payment. Returns OK, or the error that the turn must return. */
static enum rpcrt_code
open_account(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
             const Payment__Record__Payment *payment)
{
    Payment__Record__Account *account;

    if (payment == NULL ||
        strncmp(payment->card_key, CARD, strlen(CARD)) != 0) {
        return rpcrt_actor_refuse(actor, RPCRT_INVALID_ARGUMENT, "",
                                  "a payment has a card");
    }
    if (till->account != NULL) {
        return RPCRT_OK;
    }
    account = rpcrt_actor_alloc(actor, sizeof(*account));
    if (account == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    payment__record__account__init(account);
    account->id = payment->account;
    account->kind = PAYMENT__V1__ACCOUNT__KIND__MERCHANT;
    account->owner = payment->merchant;
    account->currency = payment->currency;
    till->account = account;
    till->outside = pay_account_outside(actor, account);
    return till->outside == NULL ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK;
}

static enum rpcrt_code
ask(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
    const Payment__Actors__Step *request, Payment__Actors__Movement__Kind kind,
    Payment__Actors__Done *reply)
{
    Payment__Actors__Movement movement = PAYMENT__ACTORS__MOVEMENT__INIT;
    enum rpcrt_code code = open_account(actor, till, request->payment);
    int64_t posted;

    if (code != RPCRT_OK) {
        return code;
    }
    posted = pay_account_posted(till->account);
    if (!movement_types[kind].out &&
        request->amount > PAY_MINOR_MAX - posted - pending_sum(till, false)) {
        reply->reason = PAYMENT__V1__REASON__AMOUNT_INVALID;
        return RPCRT_OK;
    }
    if (movement_types[kind].out &&
        request->amount > posted - pending_sum(till, true)) {
        return rpcrt_actor_refuse(actor, RPCRT_ABORTED, "",
                                  "the money has not arrived yet");
    }
    movement.card = request->payment->card_key + strlen(CARD);
    movement.ticket = request->ticket;
    movement.amount = request->amount;
    movement.kind = kind;
    if (!pending_add(actor, till, &movement)) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    movement_types[kind].ask(actor, movement.card, request, 0);
    return rpcrt_actor_later(actor, request->ticket);
}

static enum rpcrt_code
capture(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
        const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return ask(actor, till, request, KIND(CAPTURE), reply);
}

static enum rpcrt_code
refund(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return ask(actor, till, request, KIND(REFUND), reply);
}

static enum rpcrt_code
charge(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
       const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return ask(actor, till, request, KIND(CHARGE), reply);
}

static enum rpcrt_code
return_(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
        const Payment__Actors__Step *request, Payment__Actors__Done *reply)
{
    return ask(actor, till, request, KIND(RETURN), reply);
}

/* -- replies from cards ---------------------------------------------------- */

/* Move the money between the merchant's account and its external account. The
 * journal entry gets the number that the card's turn reserved. */
static enum rpcrt_code
move(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
     const Payment__Actors__Movement *movement,
     const Payment__Record__Payment *payment)
{
    const struct pay_service *service = rpcrt_actor_self(actor);
    const struct movement_type *movement_type = &movement_types[movement->kind];
    Payment__Record__Account *from =
        movement_type->out ? till->account : till->outside;
    Payment__Record__Account *to =
        movement_type->out ? till->outside : till->account;
    Payment__Record__Entry entry;
    Kv__V1__TxnRequest change;
    struct common_work *work;
    enum rpcrt_code code;

    if (!pay_books_move(from, to, movement->amount, movement_type->what,
                        pay_service_now_ms(service), &entry)) {
        return RPCRT_DATA_LOSS;
    }
    work = common_work_new(service->store, NULL, rpcrt_actor_key(actor));
    if (work == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    common_put(work, pay_key_account(work, from->id), &from->base);
    common_put(work, pay_key_account(work, to->id), &to->base);
    common_put(work, pay_key_entry(work, payment->id, payment->n_entries),
               &entry.base);
    code = common_change_take(work, &change);
    if (code == RPCRT_OK) {
        common_actor_commit(actor, &change);
    }
    common_work_free(work);
    return code;
}

/* Handle a card's reply: move the money unless the card rejected the step or
 * declined the payment, and pass the reply on to the waiting handler. `reply`
 * is NULL if the request to the card failed, for example because a record had
 * changed. */
static enum rpcrt_code
on_card_reply(struct rpcrt_actor *actor, Payment__Actors__TillState *till,
              const Payment__Actors__Done *reply)
{
    const Payment__Actors__Movement *movement =
        pending_remove(till, rpcrt_actor_from(actor));
    enum rpcrt_code code = RPCRT_OK;

    if (movement == NULL) {
        return RPCRT_OK;
    }
    if (reply != NULL && reply->payment != NULL &&
        reply->payment->state != PAYMENT__V1__STATE__DECLINED) {
        code = move(actor, till, movement, reply->payment);
    }
    movement_types[movement->kind].send_reply(actor, movement->ticket, reply);
    return code;
}

const struct pay_till_actor pay_till_turns = {
    .capture = capture,
    .refund = refund,
    .charge = charge,
    .return_ = return_,
    .on_pay_card_capture = on_card_reply,
    .on_pay_card_refund = on_card_reply,
    .on_pay_card_charge = on_card_reply,
    .on_pay_card_return = on_card_reply,
};

enum rpcrt_code
pay_actors_host(void *service, struct rpcrt_actors *actors)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    enum rpcrt_code code =
        pay_card_host(actors, &pay_card_turns, &durable, service);

    return code == RPCRT_OK
               ? pay_till_host(actors, &pay_till_turns, &durable, service)
               : code;
}
