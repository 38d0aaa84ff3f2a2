#include "payment/call.h"

#include "common/ids.h"
#include "payment/ledger.h"
#include "payment/message.h"

#include <rpcrt/details.h>
#include <string.h>

/* -- reasons --------------------------------------------------------------- */

/* Refusals: for each reason of payment.proto a status code and a text for
 * people. */

#define DOMAIN_NAME "payment.v1"

struct meaning {
    enum rpcrt_code code;
    const char *text;
};

#define REASON(name) [PAYMENT__V1__REASON__##name]

static const struct meaning meanings[] = {
    REASON(REASON_UNSPECIFIED) = {RPCRT_INTERNAL, "no reason is known"},
    REASON(CARD_NUMBER_INVALID) = {RPCRT_INVALID_ARGUMENT,
                                   "the card number is not valid"},
    REASON(CARD_EXPIRY_INVALID) = {RPCRT_INVALID_ARGUMENT,
                                   "the card's expiry is no month of the years "
                                   "2000 to 2099"},
    REASON(CARD_EXPIRED) = {RPCRT_FAILED_PRECONDITION, "the card has expired"},
    REASON(CARD_UNKNOWN) = {RPCRT_FAILED_PRECONDITION,
                            "no such card was issued"},
    REASON(CARD_EXPIRY_WRONG) = {RPCRT_FAILED_PRECONDITION,
                                 "the expiry is not the card's"},
    REASON(CURRENCY_WRONG) = {RPCRT_FAILED_PRECONDITION,
                              "the card has another currency"},
    REASON(INSUFFICIENT_FUNDS) = {RPCRT_FAILED_PRECONDITION,
                                  "the card has less than this amount"},
    REASON(CARD_EXISTS) = {RPCRT_ALREADY_EXISTS,
                           "a card with this number was issued before"},
    REASON(PAYMENT_UNKNOWN) = {RPCRT_NOT_FOUND, "no such payment"},
    REASON(PAYMENT_DECLINED) = {RPCRT_FAILED_PRECONDITION,
                                "the payment was declined"},
    REASON(PAYMENT_VOIDED) = {RPCRT_FAILED_PRECONDITION,
                              "the payment was voided"},
    REASON(PAYMENT_EXPIRED) = {RPCRT_FAILED_PRECONDITION,
                               "the authorization has expired"},
    REASON(PAYMENT_CAPTURED) = {RPCRT_FAILED_PRECONDITION,
                                "the payment was captured"},
    REASON(PAYMENT_NOT_CAPTURED) = {RPCRT_FAILED_PRECONDITION,
                                    "the payment was not captured"},
    REASON(AMOUNT_TOO_LARGE) = {RPCRT_FAILED_PRECONDITION,
                                "the amount is more than is left of this "
                                "payment"},
    REASON(AMOUNT_INVALID) = {RPCRT_INVALID_ARGUMENT,
                              "the amount is not from 1 to 10^15 minor units"},
    REASON(CURRENCY_INVALID) = {RPCRT_INVALID_ARGUMENT,
                                "the currency is not an ISO 4217 code"},
    REASON(IDEMPOTENCY_KEY_REUSED) = {RPCRT_ALREADY_EXISTS,
                                      "the idempotency key was used for "
                                      "something else"},
    REASON(IDEMPOTENCY_KEY_INVALID) = {RPCRT_INVALID_ARGUMENT,
                                       "the idempotency key is not 1 to 64 "
                                       "printable ASCII characters"},
};

static const struct meaning *
meaning_of(Payment__V1__Reason reason)
{
    size_t i = (size_t)reason;

    return &meanings[i < sizeof(meanings) / sizeof(meanings[0]) ? i : 0];
}

const char *
pay_reason_text(Payment__V1__Reason reason)
{
    return meaning_of(reason)->text;
}

enum rpcrt_code
pay_refuse_as(struct rpcrt_ctx *ctx, enum rpcrt_code code,
              Payment__V1__Reason reason, const char *text)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
        &payment__v1__reason__descriptor, (int)reason);

    if (value == NULL) {
        return rpcrt_ctx_fail(ctx, code, "%s", text);
    }
    return rpcrt_ctx_refuse(ctx, code, DOMAIN_NAME, value->name, "%s", text);
}

enum rpcrt_code
pay_refuse(struct rpcrt_ctx *ctx, Payment__V1__Reason reason)
{
    const struct meaning *meaning = meaning_of(reason);

    return pay_refuse_as(ctx, meaning->code, reason, meaning->text);
}

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code
pay_call_serve(struct pay_call *call, struct pay_service *service,
               struct rpcrt_ctx *ctx, unsigned roles, common_try_fn *check,
               common_try_fn *fn, void *arg)
{
    enum rpcrt_code code;

    call->service = service;
    call->ctx = ctx;
    call->now_ms = pay_service_now_ms(service);
    code = pay_access_find(ctx, roles, &call->access);
    if (code != RPCRT_OK) {
        return code;
    }
    call->work = common_work_new(service->store, ctx, NULL);
    code = call->work == NULL ? rpcrt_ctx_no_memory(ctx)
           : check == NULL    ? RPCRT_OK
                              : check(arg);
    if (code == RPCRT_OK && fn != NULL) {
        code = common_work_try(call->work, fn, arg);
    }
    common_work_free(call->work);
    return code;
}

enum rpcrt_code
pay_call_failed(struct pay_call *call, enum rpcrt_code code)
{
    if (common_work_code(call->work) != RPCRT_OK) {
        return common_work_fail(call->work, call->ctx);
    }
    if (code == RPCRT_NOT_FOUND) {
        return pay_refuse(call->ctx, PAYMENT__V1__REASON__PAYMENT_UNKNOWN);
    }
    if (code == RPCRT_DATA_LOSS) {
        return rpcrt_ctx_fail(call->ctx, code,
                              "payment '%s': its records contradict each other",
                              call->payment_id);
    }
    return code; /* ABORTED: to be tried again */
}

enum rpcrt_code
pay_call_read_payment(struct pay_call *call, const char *id,
                      struct pay_ledger *ret_ledger)
{
    enum rpcrt_code code;

    call->payment_id = id;
    memset(ret_ledger, 0, sizeof(*ret_ledger));
    ret_ledger->work = call->work;
    ret_ledger->actors = call->service->actors;
    ret_ledger->ctx = call->ctx;
    code = common_id_ok(id) ? pay_ledger_read_payment(ret_ledger, id)
                            : RPCRT_NOT_FOUND;
    if (code == RPCRT_OK && call->access->role == PAY_MERCHANT &&
        strcmp(ret_ledger->payment.merchant, call->access->name) != 0) {
        code = RPCRT_NOT_FOUND;
    }
    return code == RPCRT_OK ? RPCRT_OK : pay_call_failed(call, code);
}

enum rpcrt_code
pay_call_answer(struct pay_call *call, const Payment__Record__Payment *payment,
                Payment__V1__PaymentRecord **ret_payment)
{
    *ret_payment = pay_message_payment(call->ctx, payment);
    return *ret_payment == NULL ? rpcrt_ctx_no_memory(call->ctx) : RPCRT_OK;
}

enum rpcrt_code
pay_call_merchant(struct pay_call *call, const char *what, const char **name)
{
    if (call->access->role == PAY_MERCHANT) {
        if ((*name)[0] != '\0' && strcmp(*name, call->access->name) != 0) {
            return rpcrt_ctx_fail(call->ctx, RPCRT_PERMISSION_DENIED,
                                  "a merchant sees its own %s alone", what);
        }
        *name = call->access->name;
    }
    return pay_name_ok(*name)
               ? RPCRT_OK
               : rpcrt_ctx_fail(call->ctx, RPCRT_INVALID_ARGUMENT,
                                "merchant: not the name of one");
}
