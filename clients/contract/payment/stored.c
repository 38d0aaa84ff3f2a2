/*
 * Rules for --level stored: a payment service keeps its data in a key-value
 * store. They know nothing of its keys. Instead, the relay holds back each of
 * its requests to the store in turn, and the service is killed there. One rule
 * repeats the races of at_once.c, which the way to the store makes much wider.
 */
#include "contract/payment/paying.h"
#include "contract/relay.h"
#include "lib/cli.h"

#include <string.h>

/* The number of a call's requests to the store at which it is interrupted. */
#define REQUESTS_MAX 16u
/* Time for a reply and a write that race with each other to both show up. */
#define SETTLE_MS 100u

static const char hint_saved[] = "Is each change in the store before its OK, "
                                 "and read from there after a restart?";
static const char hint_atomic[] =
    "Does one Txn write the idempotency key, the payment and the balances?";

/* A card of 1000 with an open payment of 100. */
struct scene {
    struct test_card card;
    const char *payment_id;
    int64_t earned; /* the merchant's balance at the start */
};

/* A call, and the card's balance after it. */
struct change {
    size_t method;
    const ProtobufCMessage *request;
    int64_t posted;
    int64_t held;
};

typedef struct change change_fn(const struct scene *scene, const char *key);

/* -- the fixture ----------------------------------------------------------- */

static struct scene
scene_make(struct paying *c, unsigned round)
{
    unsigned traffic = relay_traffic();
    struct scene scene = {.card = paying_card(c, 1000, "EUR")};

    expect_done(paying_authorize(c, RED, paying_key(c, "open%u", round),
                                 &scene.card, 100, "EUR"));
    scene.payment_id = c->payment.id;
    expect_that(relay_traffic() != traffic, "a request to the store",
                "none. %s", hint_saved);
    scene.earned = paying_earned(c, RED, "EUR");
    return scene;
}

static void
restart(struct paying *c)
{
    rule_note("the service is killed and restarted");
    rule_restart();
    paying_connect(c);
}

/* Expect the card's balance, and that the merchant has what the card has paid. */
static void
expect_money(struct paying *c, const struct scene *scene, int64_t posted,
             int64_t held, const char *hint)
{
    const Payment__V1__GetBalanceReply *reply;
    enum rpcrt_code code =
        paying_get_balance(c, OPERATOR, scene->card.number, NULL, &reply);
    int64_t has_posted;
    int64_t has_held;
    int64_t earned;

    expect_that(code != RPCRT_NOT_FOUND, "the card", "NOT_FOUND. %s",
                hint_saved);
    expect_done(code);
    expect_field(reply->n_balances, 1);
    has_posted = reply->balances[0]->posted->minor;
    has_held = reply->balances[0]->held->minor;
    expect_that(has_posted == posted && has_held == held,
                rule_text("%lld on the card, and %lld held", (long long)posted,
                          (long long)held),
                "%lld, and %lld held. %s", (long long)has_posted,
                (long long)has_held, hint);
    earned = paying_earned(c, RED, "EUR");
    expect_that((uint64_t)earned - (uint64_t)scene->earned ==
                    (uint64_t)(1000 - posted),
                rule_text("a merchant's balance of %lld + %lld",
                          (long long)scene->earned, (long long)(1000 - posted)),
                "%lld. %s", (long long)earned, hint);
}

/* Expect OK from a call after a restart. A refusal shows what the service has lost. */
static void
expect_accepted(enum rpcrt_code code, const char *hint)
{
    expect_that(code != RPCRT_NOT_FOUND && code != RPCRT_FAILED_PRECONDITION,
                "OK", "%s. %s", rpcrt_code_name(code), hint);
    expect_done(code);
}

/* -- a kill between two calls ---------------------------------------------- */

CONTRACT(cards_and_payments_are_in_the_store)
{
    struct scene scene = scene_make(c, 0);

    restart(c);
    expect_money(c, &scene, 1000, 100, hint_saved);
    expect_accepted(
        paying_capture(c, RED, paying_key(c, "take"), scene.payment_id, 0),
        hint_saved);
    restart(c);
    expect_money(c, &scene, 900, 0, hint_saved);
}

/* -- concurrent calls ------------------------------------------------------ */

CONTRACT(calls_at_once_lose_no_money_in_the_store)
{
    struct scene scene = scene_make(c, 0);

    paying_race(c);
    /* A service may have the right sum in memory, and an older one in the store. */
    rule_clear_history();
    scene.earned = paying_earned(c, RED, "EUR");
    restart(c);
    expect_money(c, &scene, 1000, 100, hint_saved);
}

/* -- a kill during a call -------------------------------------------------- */

static void
request_drop(void)
{
    relay_drop(RELAY_REQUEST);
}

/* Make the call, and kill the service once `n` of its requests have reached the
 * store. Returns true if it has acknowledged the call by then. */
static bool
interrupt(struct paying *c, const struct change *change, unsigned n)
{
    const struct rpcrt_method *method = &payment_rpc.methods[change->method];
    struct rpcrt_call *call = paying_as(c, RED);
    const ProtobufCMessage *reply;
    const char *name = strrchr(method->path, '/') + 1;
    enum rpcrt_code code = RPCRT_CANCELLED;

    relay_hold_after(n);
    rpcrt_call_start(call, method, change->request, NULL, NULL);
    while (!relay_is_holding(RELAY_REQUEST) &&
           rpcrt_call_wait(call, 1) != RPCRT_OK) {
    }
    cli_sleep_ms(SETTLE_MS);
    if (rpcrt_call_wait(call, 0) == RPCRT_OK) {
        code = rule_record_call(call, name, change->request,
                                rpcrt_call_take(call, &reply), &reply);
        /* Allow an error from a service that has stopped waiting for the store. */
        if (!relay_is_holding(RELAY_REQUEST)) {
            expect_done(code);
        }
    } else {
        rule_record_start(call, name, change->request);
        rpcrt_call_cancel(call);
    }
    if (relay_is_holding(RELAY_REQUEST)) {
        rule_note(rule_text(
            "this call's request number %u to the store is lost", n + 1));
    } else {
        request_drop(); /* Don't hold a request of the restarted service. */
    }
    restart(c);
    request_drop();
    return code == RPCRT_OK;
}

static void
interrupt_everywhere(struct paying *c, change_fn *change_of)
{
    bool is_acknowledged = false;

    rule_finally(request_drop);
    for (unsigned n = 0; n < REQUESTS_MAX && !is_acknowledged; n++) {
        struct scene scene = scene_make(c, n);
        struct change change = change_of(&scene, paying_key(c, "killed%u", n));
        const void *payment;

        is_acknowledged = interrupt(c, &change, n);
        if (is_acknowledged) {
            expect_money(c, &scene, change.posted, change.held, hint_saved);
        }
        /* With no request passed, nothing can be half done. */
        expect_accepted(rule_invoke(paying_as(c, RED),
                                    &payment_rpc.methods[change.method],
                                    change.request, &payment),
                        n == 0 ? hint_saved : hint_atomic);
        expect_money(c, &scene, change.posted, change.held,
                     n == 0 ? hint_saved : hint_atomic);
        rule_clear_history();
    }
}

static struct change
authorize_of(const struct scene *scene, const char *key)
{
    struct paying_request *parts = rule_alloc(sizeof(*parts));

    paying_request_init(parts, key, &scene->card, 30);
    return (struct change){PAYMENT_METHOD_AUTHORIZE, &parts->request.base, 1000,
                           130};
}

CONTRACT(a_killed_authorize_holds_once)
{
    interrupt_everywhere(c, authorize_of);
}

static struct change
capture_of(const struct scene *scene, const char *key)
{
    Payment__V1__CaptureRequest *request = rule_alloc(sizeof(*request));

    payment__v1__capture_request__init(request);
    request->idempotency_key = key;
    request->payment_id = scene->payment_id;
    request->all = true;
    return (struct change){PAYMENT_METHOD_CAPTURE, &request->base, 900, 0};
}

CONTRACT(a_killed_capture_pays_once)
{
    interrupt_everywhere(c, capture_of);
}

static struct change
void_of(const struct scene *scene, const char *key)
{
    Payment__V1__VoidRequest *request = rule_alloc(sizeof(*request));

    payment__v1__void_request__init(request);
    request->of_case = PAYMENT__V1__VOID_REQUEST__OF_PAYMENT_ID;
    request->idempotency_key = key;
    request->payment_id = scene->payment_id;
    return (struct change){PAYMENT_METHOD_VOID, &request->base, 1000, 0};
}

CONTRACT(a_killed_void_releases_once)
{
    interrupt_everywhere(c, void_of);
}
