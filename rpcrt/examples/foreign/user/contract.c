/* Test code that uses an installed library. See rpcrt/docs/foreign.md. */
#include <acme/ledger/v1/ledger.server.h>
#include <ledger.h>
#include <rpcrt/test.h>
#include <stdatomic.h>

/* A fake server, which fails twice. */
static enum rpcrt_code
get_balance(void *, struct rpcrt_ctx *ctx, const Ledger__GetBalance__Request *,
            Acme__Type__Money *reply)
{
    static atomic_int n_calls;

    reply->cents = 250;
    return ++n_calls <= 2 ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "starting")
                          : RPCRT_OK;
}

Test(ledger, is_asked_again)
{
    static const struct ledger_service fake = {.get_balance = get_balance};
    struct rpcrt_channel *channel;
    const char *address;
    char why[RPCRT_TEXT_SIZE];
    int64_t cents;

    (void)RPCRT_TEST_SERVE(ledger_serve, &fake, nullptr);
    address = rpcrt_channel_address(rpcrt_test_channel(nullptr));
    RPCRT_ASSERT_OK(nullptr, ledger_connect(address, &channel));
    cr_expect_eq(ledger_cents(channel, "ada", &cents, why), RPCRT_OK, "%s",
                 why);
    cr_expect_eq(cents, 250);
    rpcrt_channel_free(channel);
}
