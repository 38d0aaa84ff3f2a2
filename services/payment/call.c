#include "payment/call.h"

#include "common/ids.h"
#include "payment/hold_clock.h"
#include "payment/ledger.h"
#include "payment/message.h"
#include "text/service_phrases.h"

#include <string.h>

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
pay_call_fail(struct pay_call *call, enum rpcrt_code code)
{
    if (common_work_code(call->work) != RPCRT_OK) {
        return common_work_fail(call->work, call->ctx);
    }
    if (code == RPCRT_NOT_FOUND) {
        return pay_reject(call->ctx, PAYMENT__V1__REASON__PAYMENT_UNKNOWN);
    }
    if (code == RPCRT_DATA_LOSS) {
        return rpcrt_ctx_fail(call->ctx, code,
                              "payment '%s': its records contradict each other",
                              call->payment_id);
    }
    return code; /* ABORTED makes the handler retry */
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
    return code == RPCRT_OK ? RPCRT_OK : pay_call_fail(call, code);
}

enum rpcrt_code
pay_call_expire(struct pay_call *call, struct pay_ledger *ledger)
{
    call->now_ms = pay_hold_now_ms(call->service, ledger, call->now_ms);
    return pay_ledger_expire(ledger, call->now_ms);
}

enum rpcrt_code
pay_call_reply(struct pay_call *call, const Payment__Record__Payment *payment,
               Payment__V1__PaymentRecord **ret_payment)
{
    *ret_payment = pay_message_payment(call->ctx, payment);
    return *ret_payment == NULL ? rpcrt_ctx_no_memory(call->ctx) : RPCRT_OK;
}

enum rpcrt_code
pay_call_check_merchant(struct pay_call *call, const char *what,
                        const char **name)
{
    if (call->access->role == PAY_MERCHANT) {
        if ((*name)[0] != '\0' && strcmp(*name, call->access->name) != 0) {
            return rpcrt_ctx_fail(call->ctx, RPCRT_PERMISSION_DENIED,
                                  "a merchant can see only its own %s", what);
        }
        *name = call->access->name;
    }
    return pay_name_ok(*name)
               ? RPCRT_OK
               : rpcrt_ctx_fail(call->ctx, RPCRT_INVALID_ARGUMENT,
                                PAY_SAYS_NO_MERCHANT);
}
