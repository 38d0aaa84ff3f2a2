/* The library's own functions. See rpcrt/docs/foreign.md. */
#include "ledger.h"

#include <rpcrt/build.h>
#include <rpcrt/http.h>
#include <stdio.h>

static const char retries[] =
    "{\"methodConfig\": [{\"name\": [{}], \"retryPolicy\": {"
    "\"maxAttempts\": 4, \"initialBackoff\": \"0.05s\", \"maxBackoff\": \"1s\","
    "\"backoffMultiplier\": 2, \"retryableStatusCodes\": [\"UNAVAILABLE\"]}}]}";

enum rpcrt_code
ledger_connect(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_channel_options options = {.service_config = retries};
    enum rpcrt_code code =
        rpcrt_http_enable_clients(); /* for static programs */

    return code == RPCRT_OK ? rpcrt_channel_new(address, &options, ret_channel)
                            : code;
}

enum rpcrt_code
ledger_cents(struct rpcrt_channel *channel, const char *account,
             int64_t *ret_cents, char ret_why[RPCRT_TEXT_SIZE])
{
    struct rpcrt_builder *b = rpcrt_builder_new();
    auto request = RPCRT_NEW(b, ledger__get_balance__request);
    const Acme__Type__Money *reply;
    struct rpcrt_call *call = nullptr;
    enum rpcrt_code code;

    RPCRT_SET(b, request, account, account);
    code = rpcrt_builder_check(b);
    if (code == RPCRT_OK) {
        code = rpcrt_call_new(channel, 10000, &call);
    }
    if (code == RPCRT_OK) {
        code = ledger_get_balance(call, request, &reply);
    }
    *ret_cents = code == RPCRT_OK ? reply->cents : 0;
    /* The message is the call's, so copy it first. */
    snprintf(ret_why, RPCRT_TEXT_SIZE, "%s",
             call != nullptr ? rpcrt_call_message(call) : rpcrt_last_error());
    rpcrt_call_free(call);
    rpcrt_builder_free(b);
    return code;
}
