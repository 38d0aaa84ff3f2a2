/*
 * The saga's calls to the payment service: one request, repeated until the
 * reply decides something, the shop's token is rejected, or the saga stops
 * waiting.
 */
#include "petstore/saga.h"

#include "common/ids.h"
#include "petstore/payment_request.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define BACKOFF_MS_MIN 20u
#define BACKOFF_MS_MAX 1000u
/* How long to keep retrying after a rejection that decides nothing about the
 * order, such as an unknown payment. */
#define REJECTED_MS 1000

static void
call_charge(struct shop_saga *saga)
{
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    struct shop_payment_request request;

    card.number = saga->card->number;
    card.expiry_month = saga->card->expiry_month;
    card.expiry_year = saga->card->expiry_year;
    shop_charge_request(shop_saga_order(saga), &card, &request);
    shop_payment_charge(saga->service->payment, &saga->payer, &request.charge,
                        &saga->result);
}

/* Downgrade the result to UNKNOWN if it can't decide the order: see
 * shop_result_is_unknown_capture(). A reply about a different payment is
 * downgraded too, because it comes from another merchant's account or another
 * service. */
static void
result_check(struct shop_saga *saga)
{
    const char *payment_id = shop_saga_order(saga)->payment_id;

    if (shop_result_is_unknown_capture(shop_saga_state(saga), payment_id,
                                       &saga->result)) {
        saga->result.kind = SHOP_RESULT_UNKNOWN;
    }
    if (saga->result.kind == SHOP_RESULT_DONE && payment_id[0] != '\0' &&
        strcmp(payment_id, saga->result.payment_id) != 0) {
        saga->result = (struct shop_result){
            .kind = SHOP_RESULT_UNKNOWN,
            .code = RPCRT_INTERNAL,
            .may_have_run = true,
            .message = "it does not know the order's payment: is the token "
                       "another merchant's?"};
    }
}

/* Make one attempt at the payment call that the order's state requires, and
 * store the result in `saga->result`. */
static void
call_once_for_state(struct shop_saga *saga)
{
    Petstore__V1__OrderState state = shop_saga_state(saga);
    struct shop_payment_request request;

    if (state == PETSTORE__V1__ORDER_STATE__AUTHORIZING) {
        call_charge(saga);
    } else if (shop_payment_request(shop_saga_order(saga), state, &request)) {
        shop_payment_call(saga->service->payment, &saga->payer,
                          &payment_rpc.methods[request.method], &request.base,
                          &saga->result);
    } else {
        saga->result = (struct shop_result){.kind = SHOP_RESULT_UNKNOWN,
                                            .code = RPCRT_INTERNAL,
                                            .message = "nothing to ask"};
    }
    result_check(saga);
}

/* Return the monotonic time at which to stop retrying, which is normally just
 * before the client's deadline. Returns 0 without a client: a background driver
 * makes one attempt, and a rescuer retries later. */
static int64_t
retry_end_ms(const struct shop_saga *saga)
{
    if (saga->payer.ctx == NULL) {
        return 0;
    }
    return common_monotonic_ms() +
           shop_payment_time_ms(saga->service->payment, saga->payer.ctx);
}

/* Return the monotonic time at which to cancel an order if no call has reached
 * the payment service. This is early enough to reply to the client, and before
 * a rescuer takes over, because a rescuer can't know that no call arrived. */
static int64_t
reach_end_ms(const struct shop_saga *saga)
{
    int64_t reach_ms = saga->service->options.rescue_after_ms / 2;
    int64_t left_ms =
        saga->payer.ctx == NULL ? -1 : rpcrt_ctx_time_left_ms(saga->payer.ctx);

    return common_monotonic_ms() +
           (left_ms >= 0 && left_ms / 2 < reach_ms ? left_ms / 2 : reach_ms);
}

/* Return true if the last attempt failed to connect or timed out, and no
 * attempt can have reached the payment service. */
static bool
is_unreached(const struct shop_saga *saga)
{
    return saga->unreached && (saga->result.code == RPCRT_UNAVAILABLE ||
                               saga->result.code == RPCRT_DEADLINE_EXCEEDED);
}

/* Return the status for a client that gets no decision: CANCELLED if it
 * cancelled, and DEADLINE_EXCEEDED if its deadline has passed or `late` is set.
 * Otherwise return UNAVAILABLE, because another server may succeed. */
static enum rpcrt_code
waiting_code(const struct shop_saga *saga, bool late)
{
    struct rpcrt_ctx *ctx = saga->payer.ctx;

    if (ctx != NULL && rpcrt_ctx_cancelled(ctx) &&
        rpcrt_ctx_time_left_ms(ctx) != 0) {
        return RPCRT_CANCELLED;
    }
    return ctx != NULL && (late || rpcrt_ctx_cancelled(ctx))
               ? RPCRT_DEADLINE_EXCEEDED
               : RPCRT_UNAVAILABLE;
}

/* Give up retrying: set the saga's message, and return the status for the
 * client. `late` means that the client's deadline is about to pass. */
static enum rpcrt_code
fail_undecided(struct shop_saga *saga, bool late)
{
    (void)snprintf(
        saga->text, sizeof(saga->text),
        saga->result.kind == SHOP_RESULT_REJECTED
            ? "the payment service says '%s'; the shop goes on asking"
            : "no answer from the payment service yet: %s",
        saga->result.message);
    return waiting_code(saga, late);
}

/* Fail with UNAVAILABLE because the payment service rejects the shop's token.
 * Only an operator can fix that, so an immediate retry is pointless. */
static enum rpcrt_code
fail_access_denied(struct shop_saga *saga)
{
    (void)snprintf(saga->text, sizeof(saga->text),
                   "the payment service does not accept this shop, see "
                   "--payment-token-file: %s",
                   saga->result.message);
    return RPCRT_UNAVAILABLE;
}

/* Return `pause_ms`, limited to `left_ms`, or 0 if no time is left. */
static int64_t
pause_within(int64_t pause_ms, int64_t left_ms)
{
    left_ms = left_ms < 0 ? 0 : left_ms;
    return pause_ms < left_ms ? pause_ms : left_ms;
}

enum rpcrt_code
shop_saga_call_payment(struct shop_saga *saga, enum shop_event *ret_event)
{
    int64_t end_ms = retry_end_ms(saga);
    int64_t reached_ms = reach_end_ms(saga);
    bool has_deadline =
        saga->payer.ctx != NULL && rpcrt_ctx_time_left_ms(saga->payer.ctx) >= 0;
    int64_t rejected_ms = 0;
    int64_t pause_ms;
    int64_t least_ms;
    int64_t now_ms;
    uint32_t wait_ms = BACKOFF_MS_MIN;

    saga->payer.until_ms = end_ms;
    for (;;) {
        call_once_for_state(saga);
        saga->unreached = saga->unreached && !saga->result.may_have_run;
        if (shop_result_event(shop_saga_state(saga), &saga->result,
                              ret_event)) {
            return RPCRT_OK;
        }
        if (shop_result_denies_access(&saga->result)) {
            return fail_access_denied(saga);
        }
        if (is_unreached(saga) && common_monotonic_ms() >= reached_ms) {
            *ret_event = SHOP_EVENT_UNREACHED;
            return RPCRT_OK;
        }
        if (saga->result.kind == SHOP_RESULT_REJECTED && rejected_ms == 0) {
            /* Another payment server may accept the call, so retry, but only
             * briefly. */
            rejected_ms = common_monotonic_ms() + REJECTED_MS;
            end_ms = rejected_ms < end_ms ? rejected_ms : end_ms;
        }
        now_ms = common_monotonic_ms();
        least_ms = saga->result.retry_ms;
        if (end_ms - now_ms < BACKOFF_MS_MIN || end_ms - now_ms <= least_ms) {
            return fail_undecided(saga, has_deadline && rejected_ms == 0);
        }
        /* A pause takes at most half of the remaining time, so that there is
         * still an attempt near the end. */
        pause_ms = wait_ms / 2 + randombytes_uniform(wait_ms / 2);
        pause_ms = pause_within(pause_ms, (end_ms - now_ms) / 2);
        if (is_unreached(saga)) {
            pause_ms = pause_within(pause_ms, reached_ms - now_ms);
        }
        pause_ms = pause_ms > least_ms ? pause_ms : least_ms;
        if (!shop_payment_wait(saga->service->payment, saga->payer.ctx,
                               (uint32_t)pause_ms)) {
            return fail_undecided(saga, false);
        }
        wait_ms = wait_ms < BACKOFF_MS_MAX / 2 ? wait_ms * 2 : BACKOFF_MS_MAX;
    }
}
