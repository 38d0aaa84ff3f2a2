/*
 * The outcome of a call with an idempotency key lasts a whole day, and is then
 * deleted, whatever happens to the process or the store meanwhile.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "kv/v1/kv.rpc.h"
#include "kv/v1/lease.rpc.h"
#include "support/hollow.h"
#include "support/suspension.h"

#include <kv/v1/kv.client.h>
#include <kv/v1/lease.client.h>
#include <rpcrt/interceptor.h>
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

/* Store an outcome as versions before 0.3.6 do, whose lease has no record. Returns the lease. */
static uint64_t
put_stray(struct rpcrt_channel *store)
{
    Kv__V1__LeaseGrantRequest grant = KV__V1__LEASE_GRANT_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *granted;
    const Kv__V1__PutReply *reply;

    OWNER_CALL(call, store, 20000);
    grant.ttl_ms = DAY_MS;
    cr_assert_eq(kv_lease_grant(call, &grant, &granted), RPCRT_OK);
    put.key = bytes(OUTCOME("old"));
    put.value = bytes("a reply");
    put.lease = granted->id;
    cr_assert_eq(kv_put(call, &put, &reply), RPCRT_OK);
    return put.lease;
}

static void
wait_for_record(struct rpcrt_channel *store, uint64_t lease)
{
    char record[32];

    (void)snprintf(record, sizeof record, "test/day/%016llx",
                   (unsigned long long)lease);
    while (lease_of(store, record) == 0) {
        (void)usleep(20000);
    }
}

Test(days, end_for_the_keys_of_earlier_versions)
{
    MEMORY_STORE(stack, "inproc");
    struct node node;
    uint64_t lease;

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    lease = put_stray(store);
    node_start(&node, stack, &durable, 3 * SHORT_LEASE_MS);
    wait_for_record(store, lease);
    node_stop(&node);
    work(stack, 20, lease);
    cr_expect_eq(lease_of(store, OUTCOME("old")), lease);
    work(stack, 7, lease);
    cr_expect_eq(lease_of(store, OUTCOME("old")), 0);
}

/* A server in front of the store. */
struct front {
    bool hides_leases;      /* along with the values, as etcd 3.7 does */
    atomic_uint n_outcomes; /* that it has sent with their values */
};

/* Look at a reply of the store before it is passed on. */
static void
front_sees(void *arg, struct rpcrt_call *call, const char *method,
           const ProtobufCMessage *message, bool is_reply)
{
    const Kv__V1__RangeReply *reply = (const void *)message;
    const ProtobufCBinaryData outcome = bytes(OUTCOME("old"));
    struct front *front = arg;

    (void)call, (void)method, (void)is_reply;
    if (message->descriptor != &kv__v1__range_reply__descriptor) {
        return;
    }
    for (size_t i = 0; i < reply->n_entries; i++) {
        Kv__V1__KeyValue *entry = reply->entries[i];

        if (entry->value.len > 0) {
            front->n_outcomes +=
                entry->key.len == outcome.len &&
                memcmp(entry->key.data, outcome.data, outcome.len) == 0;
        } else if (front->hides_leases) {
            entry->lease = 0;
        }
    }
}

/* Run a process behind `front` until it has found a lease without a record. */
static void
review_through(struct front *front)
{
    static struct hollow hollows[2] = {{.service = &kv_rpc},
                                       {.service = &kv_lease_rpc}};
    MEMORY_STORE(stack, "inproc");
    struct rpcrt_server *server;
    uint64_t lease;

    CHANNEL(store, stack_address(stack, STACK_KV), NULL);
    lease = put_stray(store);
    CHANNEL(behind, stack_address(stack, STACK_KV), NULL);
    cr_assert_eq(rpcrt_channel_on_message(behind, front_sees, front), RPCRT_OK);
    hollows[0].behind = hollows[1].behind = behind;
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    SERVER_OF(proxy, server);
    hollow_serve(proxy, &hollows[0]);
    hollow_serve(proxy, &hollows[1]);
    cr_assert_eq(rpcrt_server_listen(proxy, "inproc://front", NULL), RPCRT_OK);
    NODE_AT(node, "inproc://front", &durable, 3 * SHORT_LEASE_MS);
    wait_for_record(store, lease);
}

/* Megabytes of values would delay the turns and renewals on a thin line. */
Test(days, are_reviewed_without_reading_values)
{
    struct front front = {.hides_leases = false};

    review_through(&front);
    cr_expect_eq(front.n_outcomes, 0);
}

Test(days, are_reviewed_in_a_store_that_hides_leases)
{
    struct front front = {.hides_leases = true};

    review_through(&front);
    cr_expect_gt(front.n_outcomes, 0);
}
