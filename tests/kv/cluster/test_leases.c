/*
 * Leases while the member that counts them, the leader, dies.
 */
#include "kv/cluster/members.h"
#include "common/ids.h"
#include "kv/v1/lease.client.h"
#include "support/roamer.h"
#include "contract/kv/watching.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define TTL_MS 3000u

/* -- requests, at whoever serves them -------------------------------------- */

static uint64_t
lease_grant(struct roamer *roamer)
{
    Kv__V1__LeaseGrantRequest request = KV__V1__LEASE_GRANT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *reply = NULL;

    request.ttl_ms = TTL_MS;
    while (kv_lease_grant(roamer_call(roamer), &request, &reply) != RPCRT_OK) {
        roamer_move(roamer);
    }
    return reply->id;
}

/* Write a key of one letter that ends with a lease. */
static void
lease_use(struct roamer *roamer, uint64_t lease, uint8_t letter)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply = NULL;

    request.key = (ProtobufCBinaryData){1, &letter};
    request.lease = lease;
    cr_assert_eq(kv_put(roamer_call(roamer), &request, &reply), RPCRT_OK);
}

/* Keep a lease alive, once; false: not there. */
static bool
lease_keep(const struct roamer *roamer, uint64_t lease)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply = NULL;
    struct rpcrt_call *call = roamer_call(roamer);

    request.id = lease;
    kv_lease_keep_alive_open(call);
    if (kv_lease_keep_alive_send(call, &request) &&
        kv_lease_keep_alive_next(call, &reply)) {
        cr_assert_eq(reply->ttl_ms, TTL_MS, "the lease has ended");
        kv_lease_keep_alive_close_send(call);
    }
    return kv_lease_keep_alive_finish(call) == RPCRT_OK;
}

/* Whether there is a key, at the latest revision, which is told too. */
static bool
key_exists(struct roamer *roamer, uint8_t letter, uint64_t *ret_revision)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply = NULL;

    request.key = (ProtobufCBinaryData){1, &letter};
    while (kv_range(roamer_call(roamer), &request, &reply) != RPCRT_OK) {
        roamer_move(roamer);
    }
    *ret_revision = reply->header->revision;
    return reply->n_entries > 0;
}

/* -- the test -------------------------------------------------------------- */

/* 'k' is kept alive for a while, 'n' never. The first who is asked is one that
 * does not lead: if he says that it worked, it must have. */
Test(leases, live_on_without_the_leader_if_they_are_kept_alive, .timeout = 120)
{
    static uint8_t zero;
    struct watching watching = {.end = {1, &zero}};
    uint64_t revision = 0;
    unsigned follower;
    unsigned leader;
    int64_t began_ms;
    uint64_t kept;

    CLUSTER(group, 3, NULL);
    ROAMER(roamer, &group, 0);
    cr_assert_eq(watching_read(&watching, roamer_call(&roamer)), RPCRT_OK);
    kept = lease_grant(&roamer);
    lease_use(&roamer, kept, 'k');
    lease_use(&roamer, lease_grant(&roamer), 'n');

    leader = members_leader(&group, 0);
    group_end(&group, leader, SIGKILL);
    follower = 3 - leader - members_leader(&group, 0);
    began_ms = common_monotonic_ms();
    while (key_exists(&roamer, 'n', &revision) ||
           common_monotonic_ms() < began_ms + 2 * TTL_MS) {
        roamer.member = follower;
        while (!lease_keep(&roamer, kept)) {
            roamer_move(&roamer);
        }
        (void)poll(NULL, 0, TTL_MS / 10);
    }
    cr_assert(key_exists(&roamer, 'k', &revision),
              "it ended though it was kept alive");
    while (key_exists(&roamer, 'k', &revision)) {
        (void)poll(NULL, 0, 50);
    }
    /* Two keys were made, and each ended once. */
    watching_open(&watching, roamer_call(&roamer));
    cr_assert(watching_until(&watching, roamer_call(&roamer), revision), "%s",
              watching.wrong);
    cr_assert_eq(watching.n_changes, 4);
    rpcrt_call_cancel(roamer_call(&roamer));
    watching_reset(&watching);
}

/* The stream is that of one member, which passes on what it is asked. */
Test(leases, are_kept_alive_by_the_same_stream_under_another_leader,
     .timeout = 120)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply = NULL;
    struct rpcrt_call *stream;
    unsigned leader;
    unsigned i;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    ROAMER(roamer, &group, (leader + 1) % 3);
    request.id = lease_grant(&roamer);
    stream = roamer_call(&roamer);
    rpcrt_call_set_timeout(stream, 0);
    kv_lease_keep_alive_open(stream);
    for (i = 0; i < 2; i++) {
        cr_assert(kv_lease_keep_alive_send(stream, &request));
        cr_assert(kv_lease_keep_alive_next(stream, &reply), "%s",
                  rpcrt_call_message(stream));
        cr_expect_eq(reply->ttl_ms, TTL_MS);
        group_pause(&group, leader);
    }
    group_resume(&group, leader);
    rpcrt_call_cancel(stream);
}

/* Run `kvctl lease VERB ARGUMENT` at a member. It must succeed. */
static void
lease_do(const struct group *group, unsigned member, const char *verb,
         const char *argument, struct daemon_result *ret_result)
{
    const char *const arguments[] = {
        "--address", group->members[member].client_address,
        "--timeout", "50s",
        "lease",     verb,
        argument,    NULL};

    daemon_run("KVCTL", arguments, NULL, ret_result);
    cr_assert_eq(ret_result->exit_code, 0, "%s: %s", verb, ret_result->err);
}

/* The follower still relays to the old leader, which is frozen or dead. */
Test(leases, are_found_by_kvctl_during_an_election, .timeout = 180)
{
    struct daemon_result result;
    unsigned leader;
    char id[24];

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    lease_do(&group, leader, "grant", "1h", &result);
    (void)snprintf(id, sizeof(id), "%.*s", (int)strcspn(result.out, "\n"),
                   result.out);
    group_pause(&group, leader);
    lease_do(&group, (leader + 1) % 3, "get", id, &result);
    group_resume(&group, leader);
    members_await(&group);
    leader = members_leader(&group, 0);
    group_end(&group, leader, SIGKILL);
    lease_do(&group, (leader + 1) % 3, "revoke", id, &result);
}

/* The renewal would otherwise wait ten seconds for a majority, and outlast the drain. */
Test(leases, stop_waiting_for_a_majority_when_their_client_does, .timeout = 120)
{
    static const char *const flags[] = {"--drain-ms", "5000", NULL};

    CLUSTER(group, 3, flags);
    ROAMER(roamer, &group, 0);
    uint64_t lease = lease_grant(&roamer);
    unsigned leader = roamer.member = members_leader(&group, 0);

    group_pause(&group, (leader + 1) % 3);
    group_pause(&group, (leader + 2) % 3);
    cr_assert_not(lease_keep(&roamer, lease));
    group_end(&group, leader, SIGTERM);
    group_resume(&group, (leader + 1) % 3);
    group_resume(&group, (leader + 2) % 3);
}
