/*
 * Call the bank's methods over a network that loses the answer, and let the
 * runtime ask again where it may:
 *   twice [ADDRESS OF THE NETWORK]
 */
#include "lessons/services.client.h"
#include "tests/lessons/lesson.h"

/* A call that ends UNAVAILABLE may be made up to five times. */
static const char policy[] =
    "{ \"methodConfig\": [ { \"name\": [ { \"service\": \"lessons.Bank\" } ],"
    "  \"retryPolicy\": { \"maxAttempts\": 5, \"backoffMultiplier\": 1,"
    "    \"initialBackoff\": \"0.01s\", \"maxBackoff\": \"0.01s\","
    "    \"retryableStatusCodes\": [ \"UNAVAILABLE\" ] } } ] }";

/* A method, its outcome, and what is left of 1000 when it was done with 100, once. */
struct method {
    const char *name;
    enum rpcrt_code (*call)(struct rpcrt_call *call,
                            const Lessons__Money *money,
                            const Lessons__Money **ret_left);
    enum rpcrt_code outcome;
    int64_t left;
};

static const struct method methods[] = {
    {"Set", bank_set, RPCRT_OK, 100},
    {"Pay", bank_pay, RPCRT_UNAVAILABLE, 900},
    {"PayOnce", bank_pay_once, RPCRT_OK, 900}};

/* Return true if the method had its outcome, and was done exactly once. */
static bool
method_try(const struct method *method, struct rpcrt_call *call)
{
    Lessons__Nothing nothing = LESSONS__NOTHING__INIT;
    Lessons__Money money = LESSONS__MONEY__INIT;
    const Lessons__Money *reply;
    enum rpcrt_code code;
    unsigned attempts;

    /* The network lets one answer of a connection through, this one ... */
    money.cents = 1000;
    need_answer(call, bank_set(call, &money, &reply));
    /* ... and loses the next. */
    money.cents = 100;
    code = method->call(call, &money, &reply);
    attempts = rpcrt_call_attempts(call);

    need_answer(call, bank_balance(call, &nothing, &reply));
    printf("%-8s %5u  %-12s %7lld\n", method->name, attempts,
           rpcrt_code_name(code), (long long)reply->cents);
    return code == method->outcome && reply->cents == method->left;
}

int
main(int argc, char **argv)
{
    const struct rpcrt_channel_options options = {.service_config = policy};
    const char *address = argc > 1 ? argv[1] : "ipc://lossy.socket";
    int claim = CLAIM_TRUE;

    puts("method   asked  outcome      account");
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        struct rpcrt_channel *bank;
        struct rpcrt_call *call;

        need(rpcrt_channel_new(address, &options, &bank));
        need(rpcrt_call_new(bank, 5000, &call));
        if (!method_try(&methods[i], call)) {
            claim = CLAIM_FALSE;
        }
        rpcrt_call_free(call);
        rpcrt_channel_free(bank);
    }
    return claim;
}
