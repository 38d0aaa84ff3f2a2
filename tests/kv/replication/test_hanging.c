/*
 * A member whose disk hangs: promotions get past it, its pages answer, and
 * replies that wait for it end with their callers.
 */
#include "kv/v1/lease.client.h"
#include "support/pages.h"
#include "support/preload/trouble.h"
#include "support/reader.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WRITERS 4u
#define AWAIT_MS 20000

TestSuite(hanging, .init = faults_prepare, .timeout = 120);

/* Start an idle group. Its members serve pages, and wait an hour for
 * confirmations. */
static void
members_start(struct group *group)
{
    for (unsigned i = 0; i < group->n_members; i++) {
        group->members[i].flags[0] = PAGES_FLAG;
        group->members[i].flags[1] = "--confirm-ms=3600000";
        group_start(group, i);
    }
    group_await(group, 0);
}

/* Check that all pages answer, and that the time of the hang grows. */
static void
pages_expect(const struct group *group, unsigned member)
{
    static const char still[] = "kvd_store_still_seconds";

    metric_await(group, member, still, metric_get(group, member, still) + 0.3,
                 1e9);
    cr_expect_not_null(
        strstr(page_get(group, member, "/healthz"), "HTTP/1.1 200"));
    cr_expect_not_null(strstr(page_get(group, member, "/readyz"), "HTTP/1.1 "));
}

/* -- promotions ------------------------------------------------------------ */

/* Promote, and repeat that if a busy machine makes a healthy member late. */
static void
promote_expect(const struct group *group, struct group_promotion *promotion)
{
    for (unsigned i = 0; i < 5 && !group_promote(group, promotion); i++) {
    }
    cr_assert(promotion->done, "%s", promotion->why);
}

/* Promote member 1 while `sick` has `trouble`. It then recovers, which completes
 * any late seal, and must follow without the loss of a write. */
static void
promote_past(unsigned sick, const char *trouble)
{
    struct group_promotion promotion = {.member = 1};

    IDLE_GROUP(group, 3, "semi-sync");
    members_start(&group);
    WRITERS_ON(before, &group, WRITERS, 0);
    writers_await(before, 50);
    faults_trouble(&group, sick, trouble, true);
    promote_expect(&group, &promotion);
    cr_assert_neq(promotion.winner, sick);
    WRITERS_ON(after, &group, WRITERS, promotion.winner);
    writers_await(after, 50);
    pages_expect(&group, sick);
    faults_trouble(&group, sick, trouble, false);
    writers_await(after, 50);
    writers_stop(before);
    writers_stop(after);
    group_await(&group, promotion.winner);
    stores_expect_equal(&group);
    cr_assert_eq(writers_count(before, &group, sick).lost, 0);
    cr_assert_eq(writers_count(after, &group, sick).lost, 0);
}

Test(hanging, replica_does_not_stop_a_promotion)
{
    promote_past(2, TROUBLE_STILL_DISK);
}

Test(hanging, primary_does_not_stop_a_promotion)
{
    promote_past(0, TROUBLE_STILL_DISK);
}

Test(hanging, reads_stop_neither_discovery_nor_pages)
{
    promote_past(2, TROUBLE_STILL_READS);
}

/* Both replied during discovery, but may have gone on together since. */
Test(hanging, primary_and_replica_stop_a_promotion)
{
    struct group_promotion promotion = {.member = 1, .acknowledge = "async"};

    GROUP(group, 3, "semi-sync");
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, true);
    faults_trouble(&group, 2, TROUBLE_STILL_DISK, true);
    cr_expect(!group_promote(&group, &promotion));
    cr_expect_not_null(strstr(promotion.why, "m2.socket does not answer"), "%s",
                       promotion.why);
    cr_expect_not_null(strstr(promotion.why, "may be no primary"), "%s",
                       promotion.why);
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, false);
    faults_trouble(&group, 2, TROUBLE_STILL_DISK, false);
    promote_expect(&group, &promotion);
}

/* The members that can be sealed agree with each other, but lack its epoch. */
Test(hanging, successor_is_not_forgotten)
{
    struct group_promotion promotion = {.member = 1, .acknowledge = "async"};

    GROUP(group, 3, "all");
    group_end(&group, 0, SIGKILL);
    group_end(&group, 2, SIGKILL);
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    group_isolate(&group, 1);
    group_link(&group, GROUP_OPERATOR(0), 1, NULL, NULL);
    group_start(&group, 0);
    group_start(&group, 2);
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, true);
    cr_expect(!group_promote(&group, &promotion));
    cr_expect_not_null(strstr(promotion.why, "--accept-loss"), "%s",
                       promotion.why);
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, false);
}

/* An async primary needs no replica to reply, so it must stop by itself. */
Test(hanging, primary_turns_clients_away_while_it_is_sealed)
{
    const Kv__V1__RangeReply *reply;

    IDLE_GROUP(group, 2, "async");
    members_start(&group);
    READER(reader, &group, 0);
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, true);
    rpcrt_call_set_timeout(reader.call, 500);
    do {
        cr_assert_eq(reader_put(&reader, "early", ""), RPCRT_DEADLINE_EXCEEDED);
    } while (metric_get(&group, 0, "kvd_store_still_seconds") < 0.1);
    cr_assert(!group_seal(&group, 0, 5));
    metric_await(&group, 0, "kvd_replication_is_primary", 0, 0);
    rpcrt_call_set_timeout(reader.call, AWAIT_MS);
    cr_expect_eq(reader_put(&reader, "late", ""), RPCRT_UNAVAILABLE);
    cr_expect_eq(reader_get(&reader, "early", 0, &reply), RPCRT_UNAVAILABLE);
    pages_expect(&group, 0);
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, false);
}

/* -- fitness --------------------------------------------------------------- */

/* Its probe only reads, and is answered all the time. */
Test(hanging, primary_is_unfit_while_all_requests_wait)
{
    GROUP(group, 2, "async");
    READER(reader, &group, 0);
    reader_await_fitness(&reader, RPCRT_HEALTH_SERVING);
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, true);
    rpcrt_call_set_timeout(reader.call, 1000);
    while (group_times_logged(&group, 0, "requests have gone unanswered") ==
           0) {
        cr_assert_eq(reader_put(&reader, "key", ""), RPCRT_DEADLINE_EXCEEDED);
    }
    reader_await_fitness(&reader, RPCRT_HEALTH_NOT_SERVING);
    faults_trouble(&group, 0, TROUBLE_STILL_DISK, false);
    reader_await_fitness(&reader, RPCRT_HEALTH_SERVING);
}

/* -- confirmations --------------------------------------------------------- */

/* Wait until a call to the primary has ended there too, if it arrived. */
static void
slot_await(const struct group *group, enum rpcrt_code code, const char *running)
{
    cr_assert_eq(code, RPCRT_DEADLINE_EXCEEDED);
    metric_await(group, 0, running, -1, 0);
}

Test(hanging, replica_holds_no_reply_beyond_its_deadline)
{
    Kv__V1__LeaseGrantRequest grant = KV__V1__LEASE_GRANT_REQUEST__INIT;
    const Kv__V1__LeaseGrantReply *granted;
    struct group_state before, now;
    const Kv__V1__RangeReply *reply;

    IDLE_GROUP(group, 2, "semi-sync");
    members_start(&group);
    READER(reader, &group, 0);
    reader_fill(&reader, "before", 1);
    cr_assert(group_state(&group, 0, &before));
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, true);
    rpcrt_call_set_timeout(reader.call, 500);
    do {
        slot_await(&group, reader_put(&reader, "unconfirmed", ""),
                   RUNNING("Kv/Put"));
    } while (!group_state(&group, 0, &now) || now.revision == before.revision);
    /* The write stays hidden, because the read isn't confirmed either. */
    slot_await(&group, reader_get(&reader, "unconfirmed", 0, &reply),
               RUNNING("Kv/Range"));
    grant.ttl_ms = 600000;
    slot_await(&group, kv_lease_grant(reader.call, &grant, &granted),
               RUNNING("Lease/Grant"));
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, false);
    rpcrt_call_set_timeout(reader.call, AWAIT_MS);
    cr_assert_eq(reader_get(&reader, "unconfirmed", 0, &reply), RPCRT_OK);
    cr_expect_eq(reply->n_entries, 1);
}
