/*
 * The functions of accounts: see account.proto.
 */
#include "tests/rpcrt/actor/actors/account.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

_Atomic(struct rpcrt_actors *) account_frees;
atomic_bool account_held;
atomic_bool account_release;
atomic_int account_n_holds;
atomic_int account_fails_in;
void (*_Atomic account_on_pay)(struct rpcrt_actor *actor);

/* Remember a text. */
static void
note(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const char *text)
{
    const char **all =
        rpcrt_actor_alloc(actor, (state->n_notes + 1) * sizeof(const char *));

    if (all != NULL && text != NULL) {
        if (state->n_notes > 0) {
            memcpy(all, state->notes, state->n_notes * sizeof *all);
        }
        all[state->n_notes++] = text;
        state->notes = all;
    }
}

static enum rpcrt_code
pay(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
    const Test__Actors__PayRequest *request, Test__Actors__AccountState *reply)
{
    if (account_on_pay != NULL) {
        account_on_pay(actor);
    }
    if (state->balance + request->amount < 0) {
        return rpcrt_actor_refuse(
            actor, RPCRT_FAILED_PRECONDITION, "TOO_LITTLE", "%s has %lld",
            rpcrt_actor_key(actor), (long long)state->balance);
    }
    if (request->amount == ACCOUNT_POISON ||
        atomic_fetch_sub(&account_fails_in, 1) == 1) {
        return RPCRT_INTERNAL;
    }
    if (request->amount == ACCOUNT_DEADLY) {
        (void)raise(SIGKILL);
    }
    if (request->receipt[0] != '\0') {
        rpcrt_actor_expect(actor, request->receipt, 0);
        rpcrt_actor_put(actor, request->receipt, "", 0);
    }
    state->balance += request->amount;
    state->turns++;
    if (rpcrt_actor_from(actor)[0] != '\0') {
        note(actor, state,
             rpcrt_actor_format(actor, "%s %lld%s%s", rpcrt_actor_from(actor),
                                (long long)request->amount,
                                request->secret[0] != '\0' ? " " : "",
                                request->secret));
    }
    *reply = *state;
    return RPCRT_OK;
}

/* Be busy, and tell the test so. */
static void
be_busy(uint32_t ms)
{
    atomic_store(&account_held, true);
    atomic_fetch_add(&account_n_holds, 1);
    (void)usleep(ms * 1000);
    while (ms == 0 && !atomic_load(&account_release)) {
        (void)usleep(1000);
    }
    atomic_store(&account_held, false);
}

static enum rpcrt_code
send(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const Test__Actors__SendRequest *request,
     Test__Actors__AccountState *reply)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;
    uint32_t i;

    if (request->hold_ms != 0) {
        be_busy(request->hold_ms);
    }
    pay.secret = request->secret;
    pay.receipt = request->receipt;
    for (i = 1; i <= request->count; i++) {
        pay.amount = request->amount != 0 ? request->amount : i;
        if (request->after_ms != 0) {
            account_pay_after(actor, request->after_ms, &pay);
        } else if (request->ask) {
            account_pay_ask(actor, request->to, &pay, request->timeout_ms);
        } else {
            account_pay_tell(actor, request->to, &pay);
        }
    }
    if (request->watch) {
        rpcrt_actor_watch(actor, "test.actors.Account", request->to);
    }
    if (request->fail) {
        return RPCRT_INTERNAL;
    }
    *reply = *state;
    return RPCRT_OK;
}

static enum rpcrt_code
hold(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const Test__Actors__HoldRequest *request,
     Test__Actors__AccountState *reply)
{
    (void)actor, (void)reply;
    rpcrt_actors_free(atomic_exchange(&account_frees, NULL));
    be_busy(request->ms);
    state->turns++;
    return RPCRT_OK;
}

static enum rpcrt_code
close_(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
       const Test__Actors__GetRequest *request,
       Test__Actors__AccountState *reply)
{
    (void)request;
    *reply = *state;
    rpcrt_actor_end(actor);
    return RPCRT_OK;
}

/* Take it off, and remember how much, until the other one has it. */
static enum rpcrt_code
move(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const Test__Actors__MoveRequest *request,
     Test__Actors__AccountState *reply)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;
    Test__Actors__Pending *pending = rpcrt_actor_alloc(actor, sizeof *pending);
    Test__Actors__Pending **all = rpcrt_actor_alloc(
        actor, (state->n_pending + 1) * sizeof(Test__Actors__Pending *));

    (void)reply;
    if (pending == NULL || all == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    if (state->balance < request->amount) {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION,
                                  "TOO_LITTLE", "not so much");
    }
    test__actors__pending__init(pending);
    pending->to = request->to;
    pending->amount = request->amount;
    if (state->n_pending > 0) {
        memcpy(all, state->pending, state->n_pending * sizeof *all);
    }
    all[state->n_pending++] = pending;
    state->pending = all;
    state->balance -= request->amount;
    state->turns++;
    if (strcmp(request->to, "limbo") == 0) {
        return RPCRT_LATER; /* without rpcrt_actor_later() */
    }
    pay.amount = request->amount;
    account_pay_ask(actor, request->to, &pay, 0);
    return rpcrt_actor_later(actor, request->to);
}

static enum rpcrt_code
get(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
    const Test__Actors__GetRequest *request, Test__Actors__AccountState *reply)
{
    (void)actor, (void)request;
    *reply = *state;
    return RPCRT_OK;
}

static enum rpcrt_code
paid(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
     const Test__Actors__AccountState *answer)
{
    size_t i = 0;

    while (i < state->n_pending &&
           strcmp(state->pending[i]->to, rpcrt_actor_from(actor)) != 0) {
        i++;
    }
    if (i == state->n_pending) { /* of send() */
        note(actor, state,
             answer != NULL ? "paid"
             : rpcrt_actor_may_have_run(actor)
                 ? rpcrt_actor_format(actor, "%s, maybe done",
                                      rpcrt_actor_reason(actor))
                 : rpcrt_actor_reason(actor));
        return RPCRT_OK;
    }
    if (answer == NULL) {
        state->balance += state->pending[i]->amount;
    }
    memmove(&state->pending[i], &state->pending[i + 1],
            (state->n_pending - i - 1) * sizeof state->pending[0]);
    state->n_pending--;
    state->turns++;
    account_move_answer(actor, rpcrt_actor_from(actor),
                        answer == NULL ? NULL : state);
    return RPCRT_OK;
}

static enum rpcrt_code
ended(struct rpcrt_actor *actor, Test__Actors__AccountState *state)
{
    note(actor, state,
         rpcrt_actor_format(actor, "%s ended", rpcrt_actor_from(actor)));
    return RPCRT_OK;
}

const struct account_actor accounts = {
    .pay = pay,
    .move = move,
    .send = send,
    .hold = hold,
    .close = close_,
    .on_end = ended,
    .get = get,
    .on_account_pay = paid,
};
