/*
 * Capture and Refund: move money between a card and a merchant's account.
 */
#include "payment/actors/ask.h"
#include "payment/call.h"
#include "payment/handlers.h"
#include "payment/keys.h"
#include "payment/ledger.h"

/* The state of a Capture or Refund call. */
struct settle {
    struct pay_call call;
    const char *payment_id;
    int64_t minor; /* 0 if `all` is set */
    bool all;
    Payment__V1__PaymentRecord **reply;
    struct pay_once once;
    bool capture;
};

/* `all` counts as the amount 0, as it does in the keys that stores hold. */
static void
settle_parameters(struct pay_mac *mac, const void *arg)
{
    const struct settle *job = arg;

    pay_mac_text(mac, job->payment_id);
    pay_mac_number(mac, job->minor);
}

static Payment__V1__Reason
settle_step(const struct settle *job, struct pay_ledger *ledger,
            Payment__Record__Entry *ret_entry)
{
    return job->capture
               ? pay_payment_capture(&ledger->payment, &ledger->card_account,
                                     &ledger->account, job->minor,
                                     job->call.now_ms, ret_entry)
               : pay_payment_refund(&ledger->payment, &ledger->card_account,
                                    &ledger->account, job->minor,
                                    job->call.now_ms, ret_entry);
}

static enum rpcrt_code
settle_reject(const struct settle *job, Payment__V1__Reason reason)
{
    if (reason == PAYMENT__V1__REASON__AMOUNT_INVALID) {
        return pay_reject_as(
            job->call.ctx, RPCRT_FAILED_PRECONDITION, reason,
            "this amount would put the account's balance out of range");
    }
    return pay_reject(job->call.ctx, reason);
}

/* Return true if the payment's state allows the Capture or Refund. The accounts
 * needn't have been read. */
static bool
settle_possible(const struct settle *job, const Payment__Record__Payment *p)
{
    return job->capture ? pay_payment_holds(p)
                        : p->state == PAYMENT__V1__STATE__CAPTURED ||
                              p->state == PAYMENT__V1__STATE__REFUNDED;
}

/* Send the Capture or Refund to the actor of the merchant's account, which asks
 * the card's actor. */
static enum rpcrt_code
settle_with_actors(struct settle *job, struct pay_ledger *ledger)
{
    const Payment__Record__Payment *payment = &ledger->payment;
    int64_t left =
        job->capture ? payment->amount : payment->captured - payment->refunded;
    Payment__Actors__Step step = PAYMENT__ACTORS__STEP__INIT;
    Payment__V1__Reason reason = PAYMENT__V1__REASON__REASON_UNSPECIFIED;
    enum rpcrt_code code;

    step.now_ms = job->call.now_ms;
    step.amount = job->minor == 0 ? left : job->minor;
    if (step.amount > left || left == 0) {
        return pay_reject(job->call.ctx, PAYMENT__V1__REASON__AMOUNT_TOO_LARGE);
    }
    common_expect(job->call.work, &ledger->payment_record);
    pay_once_put(&job->call, &job->once, payment->id);
    code =
        pay_ask_till(ledger, job->capture ? pay_till_capture : pay_till_refund,
                     &step, &reason);
    return code == RPCRT_OK && reason != PAYMENT__V1__REASON__REASON_UNSPECIFIED
               ? settle_reject(job, reason)
               : code;
}

static enum rpcrt_code
settle_new(struct settle *job, struct pay_ledger *ledger)
{
    Payment__Record__Entry entry;
    Payment__V1__Reason reason;
    enum rpcrt_code code = RPCRT_OK;

    if (job->capture) {
        code = pay_call_expire(&job->call, ledger);
    }
    if (code == RPCRT_OK && ledger->actors != NULL &&
        settle_possible(job, &ledger->payment)) {
        return settle_with_actors(job, ledger);
    }
    if (code == RPCRT_OK && settle_possible(job, &ledger->payment)) {
        code = pay_ledger_read_accounts(ledger, true);
    }
    if (code != RPCRT_OK) {
        return pay_call_fail(&job->call, code);
    }
    reason = settle_step(job, ledger, &entry);
    if (reason != PAYMENT__V1__REASON__REASON_UNSPECIFIED) {
        return settle_reject(job, reason);
    }
    pay_ledger_put(ledger);
    pay_ledger_put_entry(ledger, &entry);
    if (job->capture) {
        pay_ledger_delete_due(ledger);
    }
    pay_once_put(&job->call, &job->once, ledger->payment.id);
    code = common_commit(job->call.work);
    return code == RPCRT_OK ? RPCRT_OK : pay_call_fail(&job->call, code);
}

static enum rpcrt_code
settle_try(void *arg)
{
    struct settle *job = arg;
    struct pay_ledger ledger;
    const char *done = NULL;
    enum rpcrt_code code;

    pay_once_read(&job->call, &job->once);
    code = pay_call_read_payment(&job->call, job->payment_id, &ledger);
    if (code == RPCRT_OK) {
        code = pay_once_check(&job->call, &job->once, &done);
    }
    if (code == RPCRT_OK && done == NULL) {
        code = settle_new(job, &ledger);
    }
    return code == RPCRT_OK
               ? pay_call_reply(&job->call, &ledger.payment, job->reply)
               : code;
}

static enum rpcrt_code
settle_check(void *arg)
{
    struct settle *job = arg;
    enum rpcrt_code code = pay_key_check(&job->call, job->once.key);

    if (code == RPCRT_OK && (job->all ? job->minor != 0 : job->minor <= 0)) {
        return pay_reject_as(
            job->call.ctx, RPCRT_INVALID_ARGUMENT,
            PAYMENT__V1__REASON__AMOUNT_INVALID,
            "set either minor to an amount above zero, or all to true");
    }
    return code;
}

static enum rpcrt_code
settle(struct settle *job, void *self, struct rpcrt_ctx *ctx)
{
    job->once.parameters = settle_parameters;
    job->once.arg = job;
    return pay_call_serve(&job->call, self, ctx, PAY_MERCHANT, settle_check,
                          settle_try, job);
}

enum rpcrt_code
pay_capture(void *self, struct rpcrt_ctx *ctx,
            const Payment__V1__CaptureRequest *request,
            Payment__V1__CaptureReply *reply)
{
    struct settle job = {
        .payment_id = request->payment_id,
        .minor = request->minor,
        .all = request->all,
        .reply = &reply->payment,
        .once = {.method = "Capture", .key = request->idempotency_key},
        .capture = true};

    return settle(&job, self, ctx);
}

enum rpcrt_code
pay_refund(void *self, struct rpcrt_ctx *ctx,
           const Payment__V1__RefundRequest *request,
           Payment__V1__RefundReply *reply)
{
    struct settle job = {
        .payment_id = request->payment_id,
        .minor = request->minor,
        .all = request->all,
        .reply = &reply->payment,
        .once = {.method = "Refund", .key = request->idempotency_key}};

    return settle(&job, self, ctx);
}
