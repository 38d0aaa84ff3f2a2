/*
 * What clients notice when the leader is gone, and when most members are.
 */
#include "kv/cluster/members.h"
#include "common/ids.h"
#include "support/preload/trouble.h"
#include "support/reader.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define LOSSES 3u
/* A member that hears of no leader answers after 10 s. */
#define GIVEN_UP_MS 15000

/* -- the loss of the leader ------------------------------------------------ */

/* Write a key and read it, at a member that lives; returns how long it took. */
static int64_t
work_once(struct reader *reader, const char *key)
{
    int64_t began_ms = common_monotonic_ms();
    const Kv__V1__RangeReply *reply = NULL;

    cr_assert_eq(reader_put(reader, key, "x"), RPCRT_OK, "%s",
                 rpcrt_call_message(reader->call));
    cr_assert_eq(reader_get(reader, key, 0, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(reader->call));
    cr_assert_eq(reply->n_entries, 1);
    return common_monotonic_ms() - began_ms;
}

/* Kill the leader; returns the longest that a client of another one waits. */
static int64_t
loss_try(struct group *group, unsigned number)
{
    unsigned leader = members_leader(group, 0);
    struct reader reader;
    int64_t longest_ms = 0;
    unsigned i;

    reader_open(&reader, group, (leader + 1) % group->n_members);
    for (i = 0; i < 50; i++) {
        char key[32];
        int64_t took_ms;

        if (i == 10) {
            group_end(group, leader, SIGKILL);
        }
        (void)snprintf(key, sizeof(key), "loss/%u/%u", number, i);
        took_ms = work_once(&reader, key);
        longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
    }
    reader_close(&reader);
    group_start(group, leader);
    members_await(group);
    return longest_ms;
}

static int
times_compare(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a;
    int64_t y = *(const int64_t *)b;

    return x == y ? 0 : x < y ? -1 : 1;
}

/* No call fails, and the middle one of some losses takes less than 5 s: votes
 * can be split, and the machine be busy. */
Test(leader, is_replaced_before_clients_notice_more_than_a_delay,
     .timeout = 300)
{
    int64_t times_ms[LOSSES];
    unsigned i;

    CLUSTER(group, 3, NULL);
    for (i = 0; i < LOSSES; i++) {
        times_ms[i] = loss_try(&group, i);
        cr_log_info("a delay of %d ms\n", (int)times_ms[i]);
    }
    qsort(times_ms, LOSSES, sizeof(*times_ms), times_compare);
    group_expect_in_time("a failover", times_ms[LOSSES / 2], 5000);
    stores_expect_equal(&group);
}

/* -- a slow line ----------------------------------------------------------- */

#define CALLS 600u
#define ROUNDS 3u
/* Longer than an election timeout. */
#define STALL_MS 900

static void
followers_stall(const struct group *group, unsigned leader, bool begins)
{
    unsigned i;

    for (i = 0; i < group->n_members; i++) {
        if (i != leader) {
            faults_trouble(group, i, TROUBLE_STILL_LOG, begins);
        }
    }
}

/* Have many clients put a kilobyte each, at once. The followers' logs stall at
 * first, so the first commands get no reply, and then are applied together. */
static void
round_put(const struct group *group, unsigned leader,
          struct rpcrt_channel *channel)
{
    static struct rpcrt_call *calls[CALLS];
    static uint8_t value[1000];
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    unsigned i;

    request.key = (ProtobufCBinaryData){1, value};
    request.value = (ProtobufCBinaryData){sizeof(value), value};
    followers_stall(group, leader, true);
    for (i = 0; i < CALLS; i++) {
        cr_assert_eq(rpcrt_call_new(channel, 60000, &calls[i]), RPCRT_OK);
        kv_put_start(calls[i], &request, NULL, NULL);
    }
    (void)poll(NULL, 0, STALL_MS);
    followers_stall(group, leader, false);
    for (i = 0; i < CALLS; i++) {
        const Kv__V1__PutReply *reply;

        cr_expect_eq(kv_put_take(calls[i], &reply), RPCRT_OK, "%s",
                     rpcrt_call_message(calls[i]));
        rpcrt_call_free(calls[i]);
    }
}

/* A line that is full of changes still tells who leads. */
Test(leader, stays_while_much_is_written_over_slow_lines,
     .init = faults_prepare, .timeout = 120)
{
    struct member_state before;
    struct member_state after;
    unsigned leader;
    unsigned i;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    cr_assert(member_state(&group, leader, &before));
    for (i = 0; i < 3; i++) {
        if (i != leader) {
            group_link(&group, leader, i, "bytes-per-s=300000", NULL);
        }
    }
    READER(reader, &group, leader);
    for (i = 0; i < ROUNDS; i++) {
        round_put(&group, leader, reader.channel);
    }
    cr_assert(member_state(&group, leader, &after));
    cr_expect(after.leads);
    cr_expect_eq(after.term, before.term);
}

/* -- calls that have to wait ----------------------------------------------- */

struct attempt {
    struct reader reader;
    pthread_t thread;
    bool reads;
    enum rpcrt_code code;
    char value[16]; /* that was read */
    int64_t took_ms;
};

static void *
attempt_main(void *arg)
{
    struct attempt *attempt = arg;
    const Kv__V1__RangeReply *reply = NULL;
    int64_t began_ms = common_monotonic_ms();

    if (!attempt->reads) {
        attempt->code = reader_put(&attempt->reader, "key", "of few");
    } else {
        attempt->code = reader_get(&attempt->reader, "key", 0, &reply);
    }
    if (reply != NULL && reply->n_entries == 1) {
        (void)snprintf(attempt->value, sizeof(attempt->value), "%.*s",
                       (int)reply->entries[0]->value.len,
                       (const char *)reply->entries[0]->value.data);
    }
    attempt->took_ms = common_monotonic_ms() - began_ms;
    return NULL;
}

static void
attempt_begin(struct attempt *attempt)
{
    cr_assert_eq(pthread_create(&attempt->thread, NULL, attempt_main, attempt),
                 0);
}

static void
attempt_end(struct attempt *attempt)
{
    cr_assert_eq(pthread_join(attempt->thread, NULL), 0);
    reader_close(&attempt->reader);
}

/* -- a leader of the past -------------------------------------------------- */

/* A leader is stopped while others replace it and write; reads that wait for it
 * meanwhile are answered when it goes on, before it hears of that. */
static void
past_try(struct group *group, struct reader *other, unsigned leader)
{
    struct attempt attempts[8];
    unsigned i;

    cr_assert_eq(reader_put(other, "key", "old"), RPCRT_OK);
    for (i = 0; i < 8; i++) {
        attempts[i] = (struct attempt){.reads = true};
        reader_open(&attempts[i].reader, group, leader);
        (void)work_once(&attempts[i].reader, "connected");
    }
    group_isolate(group, leader);
    group_pause(group, leader);
    cr_assert_eq(reader_put(other, "key", "new"), RPCRT_OK, "%s",
                 rpcrt_call_message(other->call));
    for (i = 0; i < 8; i++) {
        attempt_begin(&attempts[i]);
    }
    (void)work_once(other, "meanwhile");
    group_resume(group, leader);
    (void)work_once(other, "meanwhile");
    group_rejoin(group, leader);
    for (i = 0; i < 8; i++) {
        attempt_end(&attempts[i]);
        cr_assert_eq(attempts[i].code, RPCRT_OK);
        cr_assert_str_eq(attempts[i].value, "new");
    }
}

Test(leader, of_the_past_does_not_answer_reads, .timeout = 120)
{
    unsigned i;

    CLUSTER(group, 3, NULL);
    for (i = 0; i < 3; i++) {
        unsigned leader = members_leader(&group, 0);

        READER(other, &group, (leader + 1) % 3);
        past_try(&group, &other, leader);
        members_await(&group);
    }
}

/* -- the loss of most members ---------------------------------------------- */

static void
expect_unavailable(const struct group *group, unsigned member)
{
    struct attempt attempts[2] = {{.reads = false}, {.reads = true}};
    unsigned i;

    for (i = 0; i < 2; i++) {
        reader_open(&attempts[i].reader, group, member);
        attempt_begin(&attempts[i]);
    }
    for (i = 0; i < 2; i++) {
        attempt_end(&attempts[i]);
        cr_assert_eq(attempts[i].code, RPCRT_UNAVAILABLE, "%d",
                     (int)attempts[i].code);
        group_expect_in_time("giving up", attempts[i].took_ms, GIVEN_UP_MS);
    }
}

/* The old leader is alone, and clients still reach it. */
Test(leader, without_a_majority_answers_unavailable_and_loses_nothing,
     .timeout = 300)
{
    struct writers_count count;
    unsigned leader;

    CLUSTER(group, 3, NULL);
    WRITERS_ON(writers, &group, 2, WRITERS_ANYWHERE);
    writers_await(writers, 50);
    leader = members_leader(&group, 0);
    group_isolate(&group, leader);
    expect_unavailable(&group, leader);
    writers_await(writers, 50);
    group_rejoin(&group, leader);
    writers_await(writers, 50);
    writers_stop(writers);
    members_await(&group);
    stores_expect_equal(&group);
    count = writers_count(writers, &group, leader);
    cr_assert_eq(count.lost, 0, "%u of %u lost", count.lost,
                 count.acknowledged);
}

/* A member that starts does not hear its leader at once, above all from afar: it must not hold an
 * election meanwhile, as in each step of a rolling restart. */
Test(leader, stays_while_distant_followers_start_again, .timeout = 120)
{
    /* Twice the usual time, as the machine may be busy. */
    static const char *const flags[] = {"--election-ms", "1000", NULL};
    struct member_state before;
    struct member_state after;
    unsigned leader;
    unsigned from;
    unsigned to;
    unsigned i;

    CLUSTER(group, 3, flags);
    for (from = 0; from < 3; from++) {
        for (to = 0; to < 3; to++) {
            if (from != to) {
                group_link(&group, from, to, "latency-ms=400",
                           "latency-ms=400");
            }
        }
    }
    leader = members_leader(&group, 0);
    members_await(&group);
    cr_assert(member_state(&group, leader, &before));
    for (i = 0; i < 6; i++) {
        unsigned follower = (leader + 1 + i % 2) % 3;

        group_end(&group, follower, i < 3 ? SIGTERM : SIGKILL);
        group_start(&group, follower);
        members_await(&group);
    }
    cr_assert(member_state(&group, leader, &after));
    cr_expect(after.leads);
    cr_expect_eq(after.term, before.term);
}

/* Followers connect to each other only for an election. That takes two round
 * trips, and must work on any link that keepalive accepts. */
Test(leader, is_replaced_over_a_slow_link, .timeout = 120)
{
    struct member_state before;
    struct member_state now;
    int64_t until_ms;
    unsigned leader;
    unsigned a;
    unsigned b;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    members_await(&group);
    a = (leader + 1) % 3;
    b = (leader + 2) % 3;
    cr_assert(member_state(&group, leader, &before));
    group_link(&group, a, b, "latency-ms=1000", "latency-ms=1000");
    group_link(&group, b, a, "latency-ms=1000", "latency-ms=1000");
    group_end(&group, leader, SIGKILL);
    until_ms = common_monotonic_ms() + 60000;
    /* A term begins only after a pre-vote has been asked for and granted. */
    while (!member_state(&group, a, &now) || now.term == before.term) {
        cr_assert_lt(common_monotonic_ms(), until_ms, "no election began");
        (void)poll(NULL, 0, 50);
    }
    group_link(&group, a, b, NULL, NULL);
    group_link(&group, b, a, NULL, NULL);
    (void)members_leader(&group, before.term);
}
