/*
 * The key that lists a process as a member of its actor system.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include <kv/v1/kv.client.h>
#include <kv/v1/lease.client.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The put of a failed attempt to join may arrive late, and attach the process's key
 * to a lease that then ends. Without that key, the others leave it no shards. */
Test(membership, survives_a_late_attempt_to_join, .timeout = 60)
{
    Kv__V1__LeaseGrantRequest grant = KV__V1__LEASE_GRANT_REQUEST__INIT;
    Kv__V1__LeaseRevokeRequest revoke = KV__V1__LEASE_REVOKE_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *granted;
    const Kv__V1__LeaseRevokeReply *revoked;
    const Kv__V1__PutReply *reply;
    char key[RPCRT_ADDRESS_SIZE + 16];

    MEMORY_STORE(stack, "inproc");
    NODE_ON(node, stack, NULL, 6000);
    OWNER_CALL(call, node.store, 20000);
    (void)snprintf(key, sizeof key, "test/node/%s",
                   rpcrt_server_address(node.server, 0));
    grant.ttl_ms = 60000;
    expect_ok(call, kv_lease_grant(call, &grant, &granted));
    put.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)key};
    put.lease = revoke.id = granted->id;
    expect_ok(call, kv_put(call, &put, &reply));
    cr_assert_eq(node_keys(&node, "test/node/", "test/node0"), 1);
    expect_ok(call, kv_lease_revoke(call, &revoke, &revoked));
    while (node_keys(&node, "test/node/", "test/node0") == 0) {
        (void)usleep(10000);
    }
    cr_expect_eq(account_do_pay(node.channel, "ada", 10, NULL), RPCRT_OK);
}
