/*
 * The outcome of a call with an idempotency key lasts a whole day, and is then
 * deleted, whatever happens to the process or the store meanwhile.
 */
#include "tests/rpcrt/actors/system.h"

#include "support/suspension.h"

#include <kv/v1/kv.client.h>
#include <kv/v1/lease.client.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HOUR_S 3600
#define DAY_MS 86400000u
#define SHORT_LEASE_MS 900u

static const struct rpcrt_actor_options durable = {.durable = true};

TestSuite(days, .timeout = 120);

static ProtobufCBinaryData
bytes(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

/* Pay 1 to ada with an idempotency key, and return her balance. */
static int64_t
pay_once(const struct node *node, const char *key)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    ACTOR_CALL(call, node->channel, "ada", 20000);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", key),
                 RPCRT_OK);
    request.amount = 1;
    while (account_pay(call, &request, &reply) != RPCRT_OK) {
        cr_assert_eq(rpcrt_call_code(call), RPCRT_UNAVAILABLE, "%s",
                     rpcrt_call_message(call));
        (void)usleep(20000);
    }
    return reply->balance;
}

/* Return the lease of a key, or 0 if the key doesn't exist. */
static uint64_t
lease_of(struct rpcrt_channel *store, const char *key)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    OWNER_CALL(call, store, 20000);
    request.key = bytes(key);
    cr_assert_eq(kv_range(call, &request, &reply), RPCRT_OK);
    return reply->n_entries == 0 ? 0 : reply->entries[0]->lease;
}

#define OUTCOME(key) "test/once/test.actors.Account/ada/" key

static uint32_t
left_ms(struct rpcrt_channel *store, uint64_t lease)
{
    Kv__V1__LeaseGetRequest request = KV__V1__LEASE_GET_REQUEST__INIT;
    const Kv__V1__LeaseGetReply *reply;

    OWNER_CALL(call, store, 20000);
    request.id = lease;
    cr_assert_eq(kv_lease_get(call, &request, &reply), RPCRT_OK);
    return reply->left_ms;
}

/* Do to a lease what a restart of the store does. */
static void
restart_lease(struct rpcrt_channel *store, uint64_t lease)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply;

    OWNER_CALL(call, store, 20000);
    request.id = lease;
    kv_lease_keep_alive_open(call);
    cr_assert(kv_lease_keep_alive_send(call, &request));
    kv_lease_keep_alive_close_send(call);
    cr_assert(kv_lease_keep_alive_next(call, &reply));
    cr_assert_eq(kv_lease_keep_alive_finish(call), RPCRT_OK);
}

Test(days, begin_anew_while_a_lease_takes_keys)
{
    MEMORY_STORE(stack, "inproc");
    uint32_t before_ms = 0, now_ms;
    uint64_t lease;

    NODE_ON(node, stack, &durable, 3 * SHORT_LEASE_MS);
    cr_assert_eq(pay_once(&node, "a"), 1);
    lease = lease_of(node.store, OUTCOME("a"));
    for (now_ms = left_ms(node.store, lease);
         before_ms == 0 || now_ms <= before_ms;
         now_ms = left_ms(node.store, lease)) {
        before_ms = now_ms;
        (void)usleep(20000);
    }
    cr_expect_gt(now_ms, DAY_MS - 60000);
}

Test(days, are_whole_for_the_last_key_before_a_stop)
{
    MEMORY_STORE(stack, "inproc");
    struct node node;

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    node_start(&node, stack, &durable, DAY_MS);
    suspend_for_s(HOUR_S - 300);
    cr_assert_eq(pay_once(&node, "a"), 1);
    node_stop(&node);
    suspend_for_s(24 * HOUR_S - 300);
    cr_expect_gt(left_ms(store, lease_of(store, OUTCOME("a"))), 0);
    node_start(&node, stack, &durable, DAY_MS);
    cr_expect_eq(pay_once(&node, "a"), 1);
    node_stop(&node);
}

/* The process's own lease outlasts the suspension, and its next round is far
 * away. */
Test(days, are_not_cut_short_by_a_suspension)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    MEMORY_STORE(stack, "inproc");
    uint64_t lease;

    NODE_ON(node, stack, &durable, DAY_MS);
    suspend_for_s(10 * HOUR_S);
    ACTOR_CALL(call, node.channel, "ada", 300);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", "a"),
                 RPCRT_OK);
    (void)!account_pay(call, &request, &reply);
    lease = lease_of(node.store, OUTCOME("a"));
    cr_expect(lease == 0 || left_ms(node.store, lease) > DAY_MS - 60000);
}

Test(days, go_on_after_a_weekend)
{
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &durable, SHORT_LEASE_MS);
    cr_assert_eq(pay_once(&node, "a"), 1);
    suspend_for_s(48 * HOUR_S);
    cr_expect_eq(pay_once(&node, "b"), 2);
}

Test(days, go_on_after_their_lease_was_revoked)
{
    Kv__V1__LeaseRevokeRequest request = KV__V1__LEASE_REVOKE_REQUEST__INIT;
    const Kv__V1__LeaseRevokeReply *reply;
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &durable, 3 * SHORT_LEASE_MS);
    cr_assert_eq(pay_once(&node, "a"), 1);
    request.id = lease_of(node.store, OUTCOME("a"));
    OWNER_CALL(call, node.store, 20000);
    cr_assert_eq(kv_lease_revoke(call, &request, &reply), RPCRT_OK);
    cr_expect_eq(pay_once(&node, "b"), 2);
}

/* Pay with a new key, and return the lease of its outcome. */
static uint64_t
next_lease(const struct node *node)
{
    static unsigned n;
    char key[64];

    (void)snprintf(key, sizeof key, OUTCOME("%u"), n++);
    (void)pay_once(node, strrchr(key, '/') + 1);
    return lease_of(node->store, key);
}

Test(days, take_a_new_lease_for_many_keys_only_after_some_minutes)
{
    MEMORY_STORE(stack, "inproc");
    uint64_t first;

    NODE_ON(node, stack, &durable, 3 * SHORT_LEASE_MS);
    first = next_lease(&node);
    for (unsigned i = 0; i < 600; i++) {
        cr_assert_eq(next_lease(&node), first);
        (void)usleep(i > 300 ? 4000 : 0); /* for a round of renewals */
    }
    suspend_for_s(300);
    while (next_lease(&node) == first) {
        (void)usleep(20000);
    }
    /* Its keys have aged by the jump too, which may follow its last renewal. */
    cr_expect_gt(left_ms(node.store, first), DAY_MS - 300000 - 60000);
    cr_expect_eq(pay_once(&node, "0"), 1);
}

/* Run a process for some hours, after which the store restarts. */
static void
work(struct stack *stack, int hours, uint64_t lease)
{
    NODE_ON(node, stack, &durable, DAY_MS);
    suspend_for_s(hours * HOUR_S);
    restart_lease(node.store, lease);
}

Test(days, end_although_processes_and_the_store_restart)
{
    MEMORY_STORE(stack, "inproc");
    struct node node;
    uint64_t lease;

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    node_start(&node, stack, &durable, DAY_MS);
    cr_assert_eq(pay_once(&node, "a"), 1);
    lease = lease_of(store, OUTCOME("a"));
    node_stop(&node);
    work(stack, 12, lease);
    work(stack, 13, lease);
    cr_expect_eq(lease_of(store, OUTCOME("a")), lease);
    work(stack, 2, lease);
    cr_expect_eq(lease_of(store, OUTCOME("a")), 0);
}

Test(days, are_not_counted_twice_by_two_processes)
{
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    node_start(&nodes[0], stack, &durable, DAY_MS);
    cr_assert_eq(pay_once(&nodes[0], "a"), 1);
    node_start(&nodes[1], stack, &durable, DAY_MS);
    suspend_for_s(20 * HOUR_S);
    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
    cr_expect_neq(lease_of(store, OUTCOME("a")), 0);
}

/* Versions before 0.3.6 don't record their leases. */
Test(days, end_for_the_keys_of_earlier_versions)
{
    Kv__V1__LeaseGrantRequest grant = KV__V1__LEASE_GRANT_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *granted;
    const Kv__V1__PutReply *reply;
    MEMORY_STORE(stack, "inproc");
    struct node node;
    char record[32];

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    OWNER_CALL(call, store, 20000);
    grant.ttl_ms = DAY_MS;
    cr_assert_eq(kv_lease_grant(call, &grant, &granted), RPCRT_OK);
    put.key = bytes(OUTCOME("old"));
    put.lease = granted->id;
    cr_assert_eq(kv_put(call, &put, &reply), RPCRT_OK);
    node_start(&node, stack, &durable, 3 * SHORT_LEASE_MS);
    (void)snprintf(record, sizeof record, "test/day/%016llx",
                   (unsigned long long)put.lease);
    while (lease_of(store, record) == 0) {
        (void)usleep(20000);
    }
    node_stop(&node);
    work(stack, 20, put.lease);
    cr_expect_eq(lease_of(store, OUTCOME("old")), put.lease);
    work(stack, 7, put.lease);
    cr_expect_eq(lease_of(store, OUTCOME("old")), 0);
}
