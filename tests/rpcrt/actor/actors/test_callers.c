/*
 * An idempotency key belongs to its caller, and to one request.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "common/ids.h"
#include "kv/v1/kv.client.h"
#include "support/probe.h"

#include <stdio.h>
#include <string.h>

static const struct rpcrt_actor_options durable = {.durable = true};

/* How a caller shows who it is. */
struct who {
    const char *user;  /* the test's interceptor names it; or NULL */
    const char *token; /* or NULL */
};
static const struct who ann = {.token = "Bearer ann"};
static const struct who bob = {.token = "Bearer bob"};

static struct rpcrt_call *
call_as(struct rpcrt_channel *channel, struct who who, const char *account,
        const char *once)
{
    struct rpcrt_call *call = bed_call(channel, BED_TIMEOUT_MS);

    cr_assert_eq(rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, account),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", once),
                 RPCRT_OK);
    if (who.user != NULL) {
        cr_assert_eq(rpcrt_call_set_metadata_text(call, "x-user", who.user),
                     RPCRT_OK);
    }
    if (who.token != NULL) {
        cr_assert_eq(
            rpcrt_call_set_metadata_text(call, "authorization", who.token),
            RPCRT_OK);
    }
    return call;
}

/* The balance that the answer has; or the code, below zero. */
static int64_t
pay(struct rpcrt_channel *channel, struct who who, const char *account,
    const char *once, int64_t amount)
{
    CALL_OF(call, call_as(channel, who, account, once));
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    request.amount = amount;
    request.secret = "7";
    return account_pay(call, &request, &reply) == RPCRT_OK
               ? reply->balance
               : -(int64_t)rpcrt_call_code(call);
}

static int64_t
move(struct rpcrt_channel *channel, struct who who, const char *account,
     const char *once, int64_t amount)
{
    CALL_OF(call, call_as(channel, who, account, once));
    Test__Actors__MoveRequest request = TEST__ACTORS__MOVE_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    request.to = "eve";
    request.amount = amount;
    return account_move(call, &request, &reply) == RPCRT_OK
               ? reply->balance
               : -(int64_t)rpcrt_call_code(call);
}

struct ground {
    struct stack *stack;
    struct node node;
};

static void
ground_open(struct ground *ground)
{
    ground->stack = memory_store_start("inproc");
    node_start(&ground->node, ground->stack, &durable, 0);
}

static void
ground_close(struct ground *ground)
{
    node_stop(&ground->node);
    stack_stop(ground->stack);
}

/* One that is closed at the end of the block. */
#define GROUND(name) OPEN(ground, name)

Test(callers, with_the_same_idempotency_key_get_what_they_asked_for,
     .timeout = 30)
{
    GROUND(ground);
    struct rpcrt_channel *channel = ground.node.channel;

    for (int i = 0; i < 2; i++) {
        cr_expect_eq(pay(channel, ann, "jar", "1", 100), 100);
        cr_expect_eq(pay(channel, bob, "jar", "1", 20), 120);
        cr_expect_eq(pay(channel, ann, "jar", "2", 10), 130);
        cr_expect_eq(move(channel, bob, "jar", "2", 30), 100);
    }
    cr_expect_eq(account_balance(channel, "jar"), 100);
    cr_expect_eq(account_balance(channel, "eve"), 30);
}

/* As with `once`; also the caller who came second. */
Test(callers, may_use_a_key_for_each_method, .timeout = 30)
{
    GROUND(ground);
    struct rpcrt_channel *channel = ground.node.channel;

    for (int i = 0; i < 2; i++) {
        cr_expect_eq(pay(channel, ann, "jar", "1", 100), 100);
        cr_expect_eq(move(channel, ann, "jar", "1", 30), 70);
        cr_expect_eq(pay(channel, bob, "jar", "1", 20), 90);
        cr_expect_eq(move(channel, bob, "jar", "1", 5), 85);
    }
    cr_expect_eq(account_balance(channel, "jar"), 85);
}

Test(callers, are_refused_a_key_that_they_used_for_another_request,
     .timeout = 30)
{
    GROUND(ground);
    struct rpcrt_channel *channel = ground.node.channel;

    cr_expect_eq(pay(channel, ann, "jar", "1", 100), 100);
    cr_expect_eq(pay(channel, bob, "jar", "1", 20), 120);
    cr_expect_eq(pay(channel, ann, "jar", "1", 101), -RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(pay(channel, bob, "jar", "1", 100), -RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(account_balance(channel, "jar"), 120);
}

/* The same request with another token may be a repeat: it is not made twice, and its answer
 * is not given to somebody else. */
Test(callers, are_told_when_only_their_token_differs, .timeout = 30)
{
    GROUND(ground);
    struct rpcrt_channel *channel = ground.node.channel;

    cr_expect_eq(pay(channel, ann, "jar", "1", 100), 100);
    cr_expect_eq(pay(channel, bob, "jar", "1", 100),
                 -RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(account_balance(channel, "jar"), 100);
}

Test(callers, whom_the_program_names_may_have_new_tokens, .timeout = 30)
{
    GROUND(ground);
    struct rpcrt_channel *channel = ground.node.channel;
    struct who who = {.user = "ann", .token = "Bearer old"};

    cr_expect_eq(pay(channel, who, "jar", "1", 100), 100);
    who.token = "Bearer new";
    cr_expect_eq(pay(channel, who, "jar", "1", 100), 100);
    who.user = "bob";
    cr_expect_eq(pay(channel, who, "jar", "1", 100), 200);
    cr_expect_eq(account_balance(channel, "jar"), 200);
}

/* While a program is replaced by one with more fields, a repeat may come to the newer. */
Test(callers, may_repeat_a_request_of_which_not_all_was_known, .timeout = 30)
{
    static uint8_t newer[] = {1};
    ProtobufCMessageUnknownField field = {.tag = 99,
                                          .wire_type =
                                              PROTOBUF_C_WIRE_TYPE_VARINT,
                                          .len = sizeof newer,
                                          .data = newer};
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    GROUND(ground);
    CALL_OF(call, call_as(ground.node.channel, ann, "jar", "1"));
    request.amount = 5;
    request.base.n_unknown_fields = 1;
    request.base.unknown_fields = &field;
    expect_ok(call, account_pay(call, &request, &reply));
    request.base.n_unknown_fields = 0;
    request.receipt = "r";
    expect_ok(call, account_pay(call, &request, &reply));
    cr_expect_eq(reply->balance, 5);
}

/* -- in several processes -------------------------------------------------- */

#define ACCOUNTS 12

/* By their certificates: a call that is passed on comes with that of a process. */
Test(callers, stay_themselves_in_all_processes, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct rpcrt_channel_options options = {.tls = NULL};
    struct rpcrt_channel *channels[2];
    struct rpcrt_tls own, tls;
    struct node nodes[2];
    char account[16];

    bed_tls(&own, &tls);
    options.tls = &tls;
    own.cert_file = bed_cert("member.pem"); /* processes call each other */
    own.key_file = bed_cert("member.key");
    for (int i = 0; i < 2; i++) {
        node_start_secure(&nodes[i], stack, &own, 1000);
        cr_assert_eq(rpcrt_channel_new(rpcrt_server_address(nodes[i].server, 1),
                                       &options, &channels[i]),
                     RPCRT_OK);
    }
    for (int i = 0; i < ACCOUNTS; i++) {
        (void)snprintf(account, sizeof account, "account-%d", i);
        for (int j = 0; j < 4; j++) {
            int64_t balance;

            /* While the second process gets its half nobody has them. */
            do {
                balance = pay(channels[j % 2], (struct who){.token = NULL},
                              account, "1", 5);
            } while (balance == -RPCRT_UNAVAILABLE);
            cr_expect_eq(balance, 5, "%s: %lld", account, (long long)balance);
        }
    }
    for (int i = 0; i < 2; i++) {
        rpcrt_channel_free(channels[i]);
        node_stop(&nodes[i]);
    }
}

/* Fail a forwarded call with the first value of "role" that its owner got. */
static enum rpcrt_code
show_role(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return rpcrt_ctx_metadata(ctx, "actor-passed", NULL) == NULL
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "<%s>",
                                rpcrt_ctx_metadata_at(ctx, "role", 0, NULL));
}

/* Call one account after another, until one is in the other process. */
static void
expect_forwarded(struct rpcrt_call *call, const char *message)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    enum rpcrt_code code = RPCRT_OK;

    request.amount = 1;
    for (unsigned i = 0; code == RPCRT_OK || code == RPCRT_UNAVAILABLE; i++) {
        char key[16];

        cr_assert_lt(i, 2000, "not forwarded: %s", rpcrt_call_message(call));
        bed_sleep_ms(code == RPCRT_UNAVAILABLE ? 10 : 0);
        (void)snprintf(key, sizeof key, "%02u", i % 100);
        expect_ok(call,
                  rpcrt_call_set_metadata_text(call, RPCRT_ACTOR_KEY, key));
        code = account_pay(call, &request, &reply);
    }
    cr_expect_not_null(strstr(rpcrt_call_message(call), message), "%s",
                       rpcrt_call_message(call));
}

Test(callers, have_their_metadata_forwarded_as_far_as_it_fits, .timeout = 60)
{
    static const char zeros[RPCRT_METADATA_BYTES_MAX];
    /* Use long leases, so that a stall moves no actors. */
    static const struct plan plan = {.name = "test",
                                     .host = host_accounts,
                                     .options = &durable,
                                     .lease_ms = 120000,
                                     .interceptor.begin = show_role};

    MEMORY_STORE(stack, "inproc");
    NODE_WITH(owner, stack_address(stack, STACK_KV), &plan);
    NODE_WITH(other, stack_address(stack, STACK_KV), &plan);
    CALL_OF(call, call_as(other.channel, ann, "00", "1"));
    expect_ok(call, rpcrt_call_add_metadata(call, "role", "a", 1));
    expect_ok(call, rpcrt_call_add_metadata(call, "role", "b", 1));
    expect_forwarded(call, "<a>");
    expect_ok(call, rpcrt_call_set_metadata(call, "b-bin", zeros, 7500));
    expect_forwarded(call, "<a, b>");
    expect_ok(call, rpcrt_call_set_metadata(call, "b-bin", zeros, 8078));
    expect_forwarded(call, "native frames hold 8 KiB");
}
