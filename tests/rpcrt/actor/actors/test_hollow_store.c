/*
 * Something else answers at the store's address, a proxy say: each call ends well, with
 * nothing in the reply.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "common/ids.h"
#include "kv/v1/kv.rpc.h"
#include "kv/v1/lease.rpc.h"
#include "support/hollow.h"

#include <kv/v1/kv.client.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

static const struct rpcrt_actor_options durable = {.durable = true};

/* Serve what a store does. */
static struct rpcrt_server *
serve(struct hollow hollows[2], const char *address)
{
    struct rpcrt_server *server;

    hollows[0].service = &kv_rpc;
    hollows[1].service = &kv_lease_rpc;
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    hollow_serve(server, &hollows[0]);
    hollow_serve(server, &hollows[1]);
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    return server;
}

/* One that serves until the end of the block. */
#define HOLLOW_STORE(...)                                                      \
    SERVER_OF(store, serve(__VA_ARGS__));                                      \
    (void)store

static void
keep_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)level;
    (void)strncat(arg, line, 200);
}

Test(hollow_store, is_told_at_the_start, .timeout = 60)
{
    static struct hollow hollows[2];
    HOLLOW_STORE(hollows, "inproc://hollow");
    char log[2000] = "";
    struct rpcrt_actors_options options = {
        .name = "test", .log = keep_line, .log_arg = log};
    struct rpcrt_actors *actors;

    cr_assert_eq(rpcrt_channel_new("inproc://hollow", NULL, &options.store),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_new(NULL, &options.server), RPCRT_OK);
    cr_assert_eq(rpcrt_actors_new(&options, &actors), RPCRT_OK);
    cr_assert_eq(account_host(actors, &accounts, &durable, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(options.server, "inproc://x", NULL),
                 RPCRT_OK);
    cr_expect_eq(rpcrt_actors_start(actors, "inproc://x"), RPCRT_INTERNAL);
    cr_expect_not_null(strstr(log, "the server sent no header"), "%s", log);
    cr_expect_str_eq(
        rpcrt_last_error(),
        "can't read the system's secret: the server sent no header");
    cr_expect_null(strstr(log, "trying again"), "%s", log);
    rpcrt_server_free(options.server);
    rpcrt_actors_free(actors);
    rpcrt_channel_free(options.store);
}

/* What is paid meanwhile counts once, when the store answers again. */
Test(hollow_store, loses_no_turn, .timeout = 60)
{
    static struct hollow hollows[2];
    MEMORY_STORE(stack, "inproc");
    int64_t balance;
    unsigned depth;

    CHANNEL(behind, stack_address(stack, STACK_KV), NULL);
    hollows[0].behind = hollows[1].behind = behind;
    HOLLOW_STORE(hollows, "inproc://front");
    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_eq(account_balance(node.channel, "ada"), 0); /* it is loaded */
    for (depth = 0; depth < 3; depth++) {
        hollows[0].depth = depth;
        hollows[0].n_hollow = 3;
        cr_expect_eq(account_do_pay(node.channel, "ada", 10, &balance),
                     RPCRT_OK);
        cr_expect_eq(balance, 10 * (depth + 1));
        cr_expect_leq(hollows[0].n_hollow, 0);
    }
}

/* What an actor says is never read from an empty reply. */
Test(hollow_store, makes_no_actor_forget, .timeout = 60)
{
    static struct hollow hollows[2];
    MEMORY_STORE(stack, "inproc");
    CHANNEL(behind, stack_address(stack, STACK_KV), NULL);
    hollows[0].behind = hollows[1].behind = behind;
    HOLLOW_STORE(hollows, "inproc://front");
    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_eq(account_do_pay(node.channel, "ada", 10, NULL), RPCRT_OK);
    node_stop(&node);
    node_start_at(&node, "inproc://front", &durable, 20000);
    hollows[0].n_hollow = 1;
    cr_expect_eq(account_balance(node.channel, "ada"), 10);
}

/* -- a store that lets a renewal wait -------------------------------------- */

#define PATIENT_LEASE_MS 9000

/* The times at which the first two renewals arrived. */
static _Atomic int64_t renewed_ms[2];

/* Hold the first renewal until its caller gives up. */
static enum rpcrt_code
renewal_hold(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    if (strstr(rpcrt_ctx_method(ctx), "KeepAlive") == NULL) {
        return RPCRT_OK;
    }
    if (renewed_ms[0] == 0) {
        renewed_ms[0] = common_monotonic_ms();
        while (!rpcrt_ctx_cancelled(ctx)) {
            (void)usleep(10000);
        }
    } else if (renewed_ms[1] == 0) {
        renewed_ms[1] = common_monotonic_ms();
    }
    return RPCRT_UNAVAILABLE;
}

/* A renewal is due after a third of the lease, and times out after another. A
 * pause of the last third would let the lease expire. */
Test(hollow_store, is_asked_again_at_once_after_a_renewal_timed_out,
     .timeout = 60)
{
    static const struct rpcrt_server_interceptor holder = {.begin =
                                                               renewal_hold};
    static struct hollow hollows[2] = {{.service = &kv_rpc},
                                       {.service = &kv_lease_rpc}};
    MEMORY_STORE(stack, "inproc");
    struct rpcrt_server *server;

    CHANNEL(behind, stack_address(stack, STACK_KV), NULL);
    hollows[0].behind = hollows[1].behind = behind;
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    SERVER_OF(store, server);
    hollow_serve(store, &hollows[0]);
    hollow_serve(store, &hollows[1]);
    cr_assert_eq(rpcrt_server_add_interceptor(store, &holder), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(store, "inproc://front", NULL), RPCRT_OK);
    NODE_AT(node, "inproc://front", &durable, PATIENT_LEASE_MS);
    while (renewed_ms[1] == 0) {
        (void)usleep(10000);
    }
    cr_expect_lt(renewed_ms[1] - renewed_ms[0], 2 * PATIENT_LEASE_MS / 3 - 200);
}

/* -- a store that answers some requests, and does not do others ------------ */

static struct hollow hollows[2];
static struct stack *stack;
static struct rpcrt_channel *behind;
static struct rpcrt_server *front;

static void
front_start(void)
{
    stack = memory_store_start("inproc");
    cr_assert_eq(
        rpcrt_channel_new(stack_address(stack, STACK_KV), NULL, &behind),
        RPCRT_OK);
    hollows[0].behind = hollows[1].behind = behind;
    front = serve(hollows, "inproc://front");
}

static void
front_stop(void)
{
    rpcrt_server_free(front);
    rpcrt_channel_free(behind);
    stack_stop(stack);
}

TestSuite(odd_store, .init = front_start, .fini = front_stop, .timeout = 60);

/* A cluster that has just restarted serves reads before it grants leases. */
Test(odd_store, is_asked_again_for_a_lease_at_the_start)
{
    hollows[1].code = RPCRT_UNAVAILABLE;
    hollows[1].n_hollow = 2;
    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_leq(hollows[1].n_hollow, 0);
    cr_expect_eq(account_do_pay(node.channel, "ada", 10, NULL), RPCRT_OK);
}

/* No state in the store has the turn's stamp, so what it has written must tell. */
Test(odd_store, leaves_no_doubt_what_became_of_a_turn_in_memory)
{
    NODE_AT(node, "inproc://front", NULL, 20000);
    hollows[0].about = "receipt/";
    hollows[0].done = true;
    hollows[0].n_hollow = 2;
    cr_expect_eq(account_do_pay_for(node.channel, "ada", "receipt/1"),
                 RPCRT_OK);
    hollows[0].done = false;
    hollows[0].n_hollow = 2;
    cr_expect_eq(account_do_pay_for(node.channel, "ben", "receipt/1"),
                 RPCRT_ABORTED);
    cr_expect_eq(account_balance(node.channel, "ada"), 5);
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

/* The turns that a full store has refused are no failures of the program. */
Test(odd_store, is_no_reason_to_give_up_a_message)
{
    NODE_AT(node, "inproc://front", &durable, 20000);
    hollows[0].about = "receipt/";
    hollows[0].code = RPCRT_RESOURCE_EXHAUSTED;
    hollows[0].n_hollow = 6;
    atomic_store(&account_fails_in, 7);
    cr_expect_eq(account_do_pay_for(node.channel, "ada", "receipt/1"),
                 RPCRT_OK);
    cr_expect_leq(atomic_load(&account_fails_in), 0);
}

/* What was under way when a process ended is counted; a count whose answer is lost
 * is still one. */
Test(odd_store, counts_the_ends_of_a_process_once)
{
    Test__Actors__SendRequest later = TEST__ACTORS__SEND_REQUEST__INIT;

    later.count = 1;
    later.after_ms = 500;
    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_eq(account_do_send(node.channel, "ada", &later), RPCRT_OK);
    node_stop(&node);
    (void)usleep(600000);
    hollows[0].about = "deaths/";
    hollows[0].done = true;
    hollows[0].n_hollow = 7;
    node_start_at(&node, "inproc://front", &durable, 20000);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ada 1");
    cr_expect_leq(hollows[0].n_hollow, 0);
}

/* What a turn has sent arrives, though its client left before the store said that the
 * turn holds. */
Test(odd_store, keeps_back_no_message_of_a_client_who_has_left)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call;
    int left;

    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_eq(account_balance(node.channel, "ada"), 0); /* it is loaded */
    hollows[0].about = "test/message/";
    hollows[0].done = true;
    hollows[0].n_hollow = 1000;
    request.to = "ben";
    request.count = 1;
    call = actor_call(node.channel, "ada", 300);
    cr_expect_eq(account_send(call, &request, &reply), RPCRT_DEADLINE_EXCEEDED);
    rpcrt_call_free(call);
    left = atomic_load(&hollows[0].n_hollow);
    while (atomic_load(&hollows[0].n_hollow) == left) {
        (void)usleep(1000);
    }
    atomic_store(&hollows[0].n_hollow, 0);
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "ada 1");
}

/* The program writes the key of the actor's own state; the first refusal is lost. */
Test(odd_store, is_asked_for_the_impossible_a_few_times)
{
    NODE_AT(node, "inproc://front", &durable, 20000);
    hollows[0].about = "test/actor/test.actors.Account/eve";
    cr_expect_eq(account_balance(node.channel, "eve"), 0);
    hollows[0].n_hollow = 1;
    cr_expect_eq(account_do_pay_for(node.channel, "eve", hollows[0].about),
                 RPCRT_INTERNAL);
    cr_expect_eq(account_balance(node.channel, "eve"), 0);
}

static void *
pay_ada(void *arg)
{
    const struct node *node = arg;

    cr_expect_eq(account_do_pay(node->channel, "ada", 10, NULL), RPCRT_OK);
    return NULL;
}

/* Take all actors from their process. */
static void
shards_delete(void)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__DeleteRangeReply *reply;
    char first[] = "test/shard/", end[] = "test/shard0";

    request.key = (ProtobufCBinaryData){strlen(first), (uint8_t *)first};
    request.end = (ProtobufCBinaryData){strlen(end), (uint8_t *)end};
    OWNER_CALL(call, behind, 5000);
    cr_assert_eq(kv_delete_range(call, &request, &reply), RPCRT_OK);
}

/* The process had the actor when the turn was made, and not any more when it gets to know
 * that: nobody is asked to call again. */
Test(odd_store, tells_what_was_done_before_an_actor_moved)
{
    pthread_t thread;

    NODE_AT(node, "inproc://front", &durable, 20000);
    cr_expect_eq(account_balance(node.channel, "ada"), 0); /* it is loaded */
    hollows[0].about = "test/actor/";
    hollows[0].done = true;
    hollows[0].n_hollow = 1000;
    cr_assert_eq(pthread_create(&thread, NULL, pay_ada, &node), 0);
    while (atomic_load(&hollows[0].n_hollow) > 998) {
        (void)usleep(1000);
    }
    shards_delete();
    atomic_store(&hollows[0].n_hollow, 0);
    (void)pthread_join(thread, NULL);
    cr_expect_eq(account_balance(node.channel, "ada"), 10);
}
