/*
 * When a primary may answer: the rules of acks.h, without servers.
 */
#include "kv/replica/acks.h"
#include "support/scope.h"

#include <criterion/criterion.h>
#include <stdio.h>

#define EPOCH 7u
#define LATER 1000

/* An answer, and what came of it. */
struct told {
    struct kvs_pending pending;
    unsigned n_told;
    bool confirmed;
};

static unsigned n_probes;

static void
on_probe(void *arg)
{
    (void)arg;
    n_probes++;
}

static void
note(struct kvs_pending *pending, bool confirmed)
{
    struct told *told = (struct told *)(void *)pending;

    told->n_told++;
    told->confirmed = confirmed;
}

/* A primary with replicas "a", "b" and so on. */
static void
begin(struct kvs_acks *acks, uint64_t epoch, enum kvs_ack_mode mode,
      size_t n_replicas)
{
    struct kvs_ack_policy policy = {.mode = mode, .n_replicas = n_replicas};
    size_t i;

    for (i = 0; i < n_replicas; i++) {
        (void)snprintf(policy.replicas[i], KVS_ADDRESS_SIZE, "%c",
                       (char)('a' + i));
    }
    kvs_acks_open(acks, epoch, &policy, 0);
}

static bool
hold(struct kvs_acks *acks, struct told *told, uint64_t revision)
{
    *told = (struct told){
        .pending = {.done = note, .epoch = EPOCH, .revision = revision}};
    return kvs_acks_hold(acks, &told->pending, LATER);
}

/* A replica confirms; the last probe, or none. */
static void
confirm(struct kvs_acks *acks, const char *replica, uint64_t revision,
        bool probe)
{
    kvs_acks_confirm(acks, EPOCH, replica, revision,
                     probe ? atomic_load(&acks->probe) : 0);
}

static bool
is_confirmed(const struct told *told)
{
    cr_assert_leq(told->n_told, 1, "told %u times", told->n_told);
    return told->n_told == 1 && told->confirmed;
}

#define ACKS(...) OPEN_AS(kvs_acks, kvs_acks_init, kvs_acks_fini, __VA_ARGS__)

Test(acks, async_waits_for_nobody)
{
    struct told told;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ASYNC, 2);
    cr_assert(hold(&acks, &told, 5));
    cr_assert_eq(told.n_told, 0);
    cr_assert_eq(kvs_acks_revision(&acks, 5), 5);
}

Test(acks, semi_sync_waits_for_one)
{
    struct told told;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_SEMI_SYNC, 2);
    cr_assert(!hold(&acks, &told, 5));
    cr_assert_eq(n_probes, 1);
    confirm(&acks, "a", 4, true);
    cr_assert(!is_confirmed(&told), "it has less");
    confirm(&acks, "a", 5, false);
    cr_assert(!is_confirmed(&told), "it may follow another one by now");
    confirm(&acks, "stranger", 5, true);
    cr_assert(!is_confirmed(&told));
    confirm(&acks, "b", 6, true);
    cr_assert(is_confirmed(&told));
}

Test(acks, all_waits_for_all)
{
    struct told told;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 3);
    cr_assert(!hold(&acks, &told, 5));
    confirm(&acks, "a", 5, true);
    confirm(&acks, "b", 5, true);
    cr_assert(!is_confirmed(&told));
    confirm(&acks, "c", 5, true);
    cr_assert(is_confirmed(&told));
}

/* Watchers and replicas see only what enough replicas have. */
Test(acks, tell_what_cannot_get_lost)
{
    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 2);
    cr_assert_eq(kvs_acks_revision(&acks, 9), 0);
    confirm(&acks, "a", 8, true);
    cr_assert_eq(kvs_acks_revision(&acks, 9), 0);
    confirm(&acks, "b", 6, true);
    cr_assert_eq(kvs_acks_revision(&acks, 9), 6);
    cr_assert_eq(kvs_acks_revision(&acks, 5), 5);
    begin(&acks, EPOCH, KVS_ACK_SEMI_SYNC, 2);
    confirm(&acks, "a", 8, true);
    confirm(&acks, "b", 6, true);
    cr_assert_eq(kvs_acks_revision(&acks, 9), 8);
}

Test(acks, answer_nothing_more_when_closed)
{
    struct told before;
    struct told behind;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_SEMI_SYNC, 1);
    cr_assert(!hold(&acks, &before, 5));
    kvs_acks_close(&acks);
    cr_assert(before.n_told == 1 && !before.confirmed);
    cr_assert(!hold(&acks, &behind, 5));
    cr_assert(behind.n_told == 1 && !behind.confirmed);
    confirm(&acks, "a", 5, true);
    cr_assert(!is_confirmed(&behind));
}

/* A server is the primary again, after another one was: what it had worked out
 * before may be outdated, and so is what replicas confirm of it. */
Test(acks, forget_an_earlier_epoch)
{
    struct told told;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 1);
    kvs_acks_close(&acks);
    begin(&acks, EPOCH + 2, KVS_ACK_ASYNC, 1);
    cr_assert(!hold(&acks, &told, 5));
    cr_assert(told.n_told == 1 && !told.confirmed);

    begin(&acks, EPOCH + 4, KVS_ACK_ALL, 1);
    kvs_acks_confirm(&acks, EPOCH, "a", 5, 100);
    cr_assert_eq(kvs_acks_revision(&acks, 5), 0);
    kvs_acks_leave(&acks, EPOCH, "a", false);
}

/* What a replica had before it was started again may be gone with its disk. */
Test(acks, begin_anew_with_a_replica_that_comes_back)
{
    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 1);
    confirm(&acks, "a", 5, true);
    kvs_acks_leave(&acks, EPOCH, "a", false);
    cr_assert_eq(kvs_acks_revision(&acks, 5), 5);
    kvs_acks_leave(&acks, EPOCH, "a", true);
    cr_assert_eq(kvs_acks_revision(&acks, 5), 0);
}

/* Each has its own time, whoever stands before it. */
Test(acks, give_up_in_time)
{
    struct told patient;
    struct told hasty;
    struct told last;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 1);
    cr_assert(!hold(&acks, &patient, 5));
    hasty =
        (struct told){.pending = {.done = note, .epoch = EPOCH, .revision = 5}};
    cr_assert(!kvs_acks_hold(&acks, &hasty.pending, LATER / 2));
    kvs_acks_expire(&acks, LATER / 2);
    cr_assert(hasty.n_told == 1 && !hasty.confirmed);
    cr_assert_eq(patient.n_told, 0);
    cr_assert(!hold(&acks, &last, 5));
    confirm(&acks, "a", 5, true);
    cr_assert(is_confirmed(&patient) && is_confirmed(&last));
}

/* Changes that nobody could confirm are not made; but a replica may be away for
 * a moment. */
Test(acks, refuse_changes_without_replicas)
{
    struct common_error error;

    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_ALL, 1);
    cr_assert_eq(kvs_acks_check(&acks, 500, &error), RPCRT_OK);
    cr_assert_eq(kvs_acks_check(&acks, 5000, &error), RPCRT_UNAVAILABLE);
    confirm(&acks, "a", 1, true);
    cr_assert_eq(kvs_acks_check(&acks, 6000, &error), RPCRT_OK);
    kvs_acks_leave(&acks, EPOCH, "a", false);
    cr_assert_eq(kvs_acks_check(&acks, 6500, &error), RPCRT_OK);
    cr_assert_eq(kvs_acks_check(&acks, 7500, &error), RPCRT_UNAVAILABLE);
}

/* The same server by another address confirms nothing, and the log of the primary says so. */
Test(acks, count_for_the_addresses_of_the_policy_alone)
{
    ACKS(acks, on_probe, NULL);
    begin(&acks, EPOCH, KVS_ACK_SEMI_SYNC, 2);
    cr_expect(kvs_acks_counts(&acks, EPOCH, "b"));
    cr_expect_not(kvs_acks_counts(&acks, EPOCH, "c"));
    begin(&acks, EPOCH, KVS_ACK_ASYNC, 0);
    cr_expect(kvs_acks_counts(&acks, EPOCH, "c"));
}
