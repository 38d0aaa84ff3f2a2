/*
 * The tables that map each method of Payment, Direct and Maintenance to its
 * handler, and the token check that runs before them.
 */
#include "payment/handlers.h"

#include "common/client_limits.h"
#include "common/revocation.h"

static const struct payment_service handlers = {
    .issue_card = pay_issue_card,
    .get_balance = pay_get_balance,
    .authorize = pay_authorize,
    .capture = pay_capture,
    .void_ = pay_void,
    .refund = pay_refund,
    .get_payment = pay_get_payment,
    .list_payments = pay_list_payments,
    .list_accounts = pay_list_accounts,
};

static const struct payment_direct_service direct_handlers = {
    .charge = pay_charge,
};

static const struct payment_maintenance_service maintenance_handlers = {
    .repair_cards = pay_repair_cards,
};

static enum rpcrt_code
token_check(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_access)
{
    const struct pay_service *service = arg;
    struct pay_access access;

    switch (common_tokens_find(service->access, token, size,
                               pay_service_now_ms(service) / 1000, &access)) {
    case COMMON_TOKEN_KNOWN:
        if (access.role != PAY_OPERATOR &&
            common_admit_non_operator(service->access, ctx) != RPCRT_OK) {
            return RPCRT_RESOURCE_EXHAUSTED;
        }
        *ret_access = rpcrt_ctx_copy(ctx, &access, sizeof(access));
        return *ret_access == NULL ? rpcrt_ctx_no_memory(ctx) : RPCRT_OK;
    case COMMON_TOKEN_EXPIRED:
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED,
                              "the token has expired");
    default:
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED,
                              "the token is unknown");
    }
}

enum rpcrt_code
pay_service_serve(struct rpcrt_server *server, struct pay_service *service)
{
    struct rpcrt_server_interceptor interceptor =
        rpcrt_auth_server(&service->auth);
    enum rpcrt_code code = payment_serve(server, &handlers, service);

    service->auth = (struct rpcrt_auth){
        .fn = token_check, .arg = service, .open = common_open_methods};
    if (code == RPCRT_OK) {
        code = payment_direct_serve(server, &direct_handlers, service);
    }
    if (code == RPCRT_OK) {
        code =
            payment_maintenance_serve(server, &maintenance_handlers, service);
    }
    if (code == RPCRT_OK) {
        code = rpcrt_server_add_interceptor(server, &interceptor);
    }
    return code == RPCRT_OK ? common_limit_anonymous_streams(server) : code;
}
