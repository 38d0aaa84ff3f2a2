/*
 * Operators who promote at bad moments: half way, two at once, with members
 * that are behind, outdated, or of another group.
 */
#include "support/reader.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <sys/stat.h>

#define WRITERS 4u

static uint64_t
promised_epoch(const struct group *group, unsigned member)
{
    struct group_state state;

    cr_assert(group_state(group, member, &state));
    return state.promised_epoch;
}

/* Promote, again and again until it is done. */
static void
promote_until_done(const struct group *group, struct group_promotion *promotion)
{
    unsigned i;

    for (i = 0; i < 50 && !group_promote(group, promotion); i++) {
    }
    cr_assert(promotion->done, "%s", promotion->why);
}

/* End a group, all members of which must have the same, with what writers were
 * told. */
static void
close_and_check(struct group *group, struct writers *writers)
{
    struct writers_count count;

    stores_expect_equal(group);
    count = writers_count(writers, group, 1);
    cr_assert_eq(count.lost, 0, "%u of %u lost", count.lost,
                 count.acknowledged);
    writers_free(writers);
    group_close(group);
}

/* -- half way -------------------------------------------------------------- */

/* An operator vanishes after having sealed some members. */
Test(promotions, that_end_half_way_can_be_repeated, .timeout = 120)
{
    static const char *const levels[] = {"all", "semi-sync"};
    unsigned n_sealed;
    unsigned i;

    for (i = 0; i < 2; i++) {
        struct group_promotion promotion = {.member = 1};
        struct writers *writers;
        struct group group;

        group_open(&group, 3, levels[i]);
        writers = writers_start(&group, WRITERS, WRITERS_ANYWHERE);
        for (n_sealed = 1; n_sealed <= 3; n_sealed++) {
            uint64_t epoch = promised_epoch(&group, 0) + 1;
            unsigned j;

            writers_await(writers, 50);
            for (j = 0; j < n_sealed; j++) {
                cr_assert(group_seal(&group, (n_sealed + j) % 3, epoch));
            }
            promote_until_done(&group, &promotion);
            writers_await(writers, 50);
        }
        writers_stop(writers);
        group_await(&group, promotion.winner);
        close_and_check(&group, writers);
    }
}

/* The new primary dies as soon as it is one, or before. */
Test(promotions, survive_the_death_of_who_is_promoted, .timeout = 120)
{
    struct group group;
    struct writers *writers;
    unsigned i;

    group_open(&group, 3, "all");
    writers = writers_start(&group, WRITERS, WRITERS_ANYWHERE);
    for (i = 0; i < 6; i++) {
        struct group_promotion promotion = {.member = i % 3};

        writers_await(writers, 20);
        (void)group_promote(&group, &promotion);
        group_end(&group, i % 3, SIGKILL);
        promotion.member = (i + 1) % 3;
        promote_until_done(&group, &promotion);
        group_start(&group, i % 3);
        group_await(&group, promotion.winner);
        /* So that the one that came back counts again. */
        promote_until_done(&group, &promotion);
    }
    writers_await(writers, 20);
    writers_stop(writers);
    close_and_check(&group, writers);
}

/* -- two at once ----------------------------------------------------------- */

struct operator {
    const struct group *group;
    struct group_promotion promotion;
    pthread_t thread;
    unsigned n_done;
};

static void *
operator_main(void *arg)
{
    struct operator *operator = arg;
    unsigned i;

    for (i = 0; i < 10; i++) {
        operator->promotion.member =
            (operator->promotion.operator_number + i) % 3;
        operator->n_done +=
            group_promote(operator->group, &operator->promotion);
    }
    return NULL;
}

Test(promotions, by_two_operators_at_once_lose_nothing, .timeout = 120)
{
    struct group_promotion last = {.member = 0};
    struct operator operators[GROUP_OPERATORS];
    struct writers *writers;
    struct group group;
    unsigned i;

    group_open(&group, 3, "all");
    writers = writers_start(&group, WRITERS, WRITERS_ANYWHERE);
    for (i = 0; i < GROUP_OPERATORS; i++) {
        operators[i] = (struct operator){.group = &group,
                                         .promotion = {.operator_number = i}};
        cr_assert_eq(pthread_create(&operators[i].thread, NULL, operator_main,
                                    &operators[i]),
                     0);
    }
    for (i = 0; i < GROUP_OPERATORS; i++) {
        cr_assert_eq(pthread_join(operators[i].thread, NULL), 0);
    }
    cr_assert_gt(operators[0].n_done + operators[1].n_done, 0);
    promote_until_done(&group, &last);
    writers_await(writers, 50);
    writers_stop(writers);
    group_await(&group, last.winner);
    close_and_check(&group, writers);
}

/* Two operators who see different halves of a group both succeed. That can't be
 * prevented with `all`, where one survivor is enough; but afterwards there is
 * one primary and one history, and what the other one had is in a file. */
Test(promotions, by_operators_who_do_not_meet_end_in_one_history,
     .timeout = 120)
{
    struct group_promotion promotions[] = {
        {.operator_number = 0, .member = 1, .acknowledge = "async"},
        {.operator_number = 1, .member = 2, .acknowledge = "async"}};
    struct writers *writers[2];
    unsigned winner;
    unsigned i;

    GROUP(group, 3, "all");
    group_end(&group, 0, SIGKILL);
    group_link(&group, 1, 2, "blackhole=1", "blackhole=1");
    group_link(&group, 2, 1, "blackhole=1", "blackhole=1");
    group_link(&group, GROUP_OPERATOR(0), 2, "blackhole=1", "blackhole=1");
    group_link(&group, GROUP_OPERATOR(1), 1, "blackhole=1", "blackhole=1");
    for (i = 0; i < 2; i++) {
        cr_assert(group_promote(&group, &promotions[i]), "%s",
                  promotions[i].why);
        writers[i] = writers_start(&group, WRITERS, i + 1);
    }
    for (i = 0; i < 2; i++) {
        writers_await(writers[i], 50);
        writers_stop(writers[i]);
    }
    cr_assert_neq(promotions[0].epoch, promotions[1].epoch);
    winner = promotions[0].epoch > promotions[1].epoch ? 1 : 2;
    for (i = 1; i < 3; i++) {
        group_link(&group, i, 3 - i, NULL, NULL);
        group_link(&group, GROUP_OPERATOR(2 - i), i, NULL, NULL);
    }
    group_start(&group, 0);
    group_await(&group, winner);
    stores_expect_equal(&group);
    cr_assert_eq(writers_count(writers[winner - 1], &group, 0).lost, 0);
    cr_assert_eq(writers_count(writers[2 - winner], &group, 0).lost,
                 writers_orphans(writers[2 - winner], &group, 3 - winner));
    writers_free(writers[0]);
    writers_free(writers[1]);
}

/* -- wrong ones ------------------------------------------------------------ */

/* A primary that nobody told of its successor is not proof enough. */
Test(promotions, do_not_trust_an_outdated_primary, .timeout = 120)
{
    struct group_promotion promotion = {.member = 1};
    struct writers *writers;
    struct group group;

    group_open(&group, 3, "all");
    group_isolate(&group, 0);
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    writers = writers_start(&group, WRITERS, 1);
    writers_await(writers, 50);
    group_end(&group, 1, SIGKILL);
    group_end(&group, 2, SIGKILL);
    group_link(&group, GROUP_OPERATOR(0), 0, NULL, NULL);
    promotion.member = 0;
    cr_assert(!group_promote(&group, &promotion),
              "the old primary was promoted again, without what its successor "
              "had acknowledged");
    group_rejoin(&group, 0);
    group_start(&group, 1);
    group_start(&group, 2);
    writers_await(writers, 50);
    writers_stop(writers);
    group_await(&group, 1);
    close_and_check(&group, writers);
}

/* A log that another one has overtaken is not taken for its beginning, though
 * it is shorter. */
Test(promotions, of_members_that_were_behind_are_undone_whole, .timeout = 120)
{
    struct group_promotion promotion = {.member = 1, .accept_loss = true};
    struct reader reader;

    GROUP(group, 3, "async");
    group_isolate(&group, 1);
    reader_open(&reader, &group, 0);
    reader_fill(&reader, "missed", 20);
    reader_close(&reader);
    group_isolate(&group, 0);
    group_isolate(&group, 2);
    group_link(&group, GROUP_OPERATOR(0), 1, NULL, NULL);
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    reader_open(&reader, &group, 1);
    reader_fill(&reader, "overtaken", 5);
    reader_close(&reader);
    group_end(&group, 1, SIGKILL);

    group_rejoin(&group, 0);
    group_rejoin(&group, 2);
    group_link(&group, 0, 1, NULL, NULL);
    promotion.member = 2;
    promotion.acknowledge = "semi-sync";
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    reader_open(&reader, &group, promotion.winner);
    reader_fill(&reader, "kept", 20);
    reader_close(&reader);
    group_start(&group, 1);
    group_await(&group, promotion.winner);
    stores_expect_equal(&group);
}

/* Somebody else's store, configured as a replica by mistake, is neither
 * overwritten nor made the primary. */
Test(promotions, do_not_choose_the_store_of_another_group, .timeout = 120)
{
    struct group_promotion promotion = {.member = 1};
    struct group_state state;
    struct reader reader;
    char folder[128];
    const char *const arguments[] = {
        "--data", "../data", "--no-auth", "--listen", "ipc://../own.socket",
        NULL};
    const struct daemon_options options = {.folder = folder};

    IDLE_GROUP(group, 3, "semi-sync");
    group_path(&group, 2, "", folder, sizeof(folder));
    cr_assert_eq(mkdir(folder, 0700), 0);
    cr_assert(
        daemon_start(&group.members[2].daemon, "KVD", arguments, &options));
    reader_open(&reader, &group, 2);
    reader_fill(&reader, "foreign", 30);
    reader_close(&reader);
    group_end(&group, 2, SIGTERM);
    group_start(&group, 0);
    group_start(&group, 1);
    group_await(&group, 0);
    group_start(&group, 2);

    promote_until_done(&group, &promotion);
    cr_assert_eq(promotion.winner, 1, "%u", promotion.winner);
    group_end(&group, 1, SIGKILL);
    promotion.member = 0;
    promotion.acknowledge = "async";
    promotion.accept_loss = true;
    promote_until_done(&group, &promotion);
    cr_assert_eq(promotion.winner, 0, "%u", promotion.winner);
    cr_assert(group_state(&group, 2, &state));
    cr_assert_geq(state.revision, 30);
    cr_assert_not_null(strstr(state.trouble, "another store"), "%s",
                       state.trouble);
}

/* What an operator has decided counts more than the flags of a time before. */
Test(promotions, outlive_the_flags_of_the_first_start, .timeout = 120)
{
    struct group_promotion promotion = {.member = 0, .acknowledge = "async"};
    struct reader reader;

    GROUP(group, 2, "all");
    group_switch(&group, 1);
    group_end(&group, 1, SIGKILL);
    promotion.accept_loss = true;
    cr_assert(group_promote(&group, &promotion), "%s", promotion.why);
    reader_open(&reader, &group, 0);
    reader_fill(&reader, "before", 1);
    reader_close(&reader);
    group_end(&group, 0, SIGTERM);
    group_start(&group, 0);
    group_await(&group, 0);
    reader_open(&reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "behind", ""), RPCRT_OK, "%s",
                 rpcrt_call_message(reader.call));
    reader_close(&reader);
}

/* Wait until the doctor's output has `text`, and return its exit code. */
static int
doctor_await(const struct group *group, unsigned member, const char *text)
{
    const char *const words[] = {
        "--address", group->members[member].client_address, "doctor", NULL};
    struct daemon_result result;

    do {
        daemon_run("KVCTL", words, NULL, &result);
    } while (strstr(result.out, text) == NULL);
    return result.exit_code;
}

/* A failover of two servers has to give up semi-sync. The doctor fails until the
 * operator has gone back to it, or has accepted async with both servers there. */
Test(promotions, that_weaken_the_group_fail_the_doctor, .timeout = 120)
{
    static const char *const modes[] = {"semi-sync", "async"};

    GROUP(group, 2, "semi-sync");
    for (unsigned old = 0; old < 2; old++) {
        struct group_promotion promotion = {.member = 1 - old,
                                            .acknowledge = "async"};

        group_end(&group, old, SIGKILL);
        promote_until_done(&group, &promotion);
        group_start(&group, old);
        group_await(&group, 1 - old);
        group_switch(&group, old); /* without --ack, nothing is accepted */
        cr_expect_neq(
            doctor_await(&group, old,
                         "accept it with 'kvctl promote --ack async'"),
            0);
        promotion.acknowledge = modes[old];
        promote_until_done(&group, &promotion);
        group_await(&group, 1 - old);
        (void)doctor_await(&group, 1 - old, "All is well");
    }
}

Test(promotions, that_leave_out_a_replica_fail_the_doctor, .timeout = 120)
{
    struct group_promotion promotion = {.member = 1};

    GROUP(group, 3, "all");
    group_end(&group, 0, SIGKILL);
    promote_until_done(&group, &promotion);
    group_start(&group, 0);
    group_await(&group, 1);
    cr_expect_neq(doctor_await(&group, 1, "only 1 of this group's 2"), 0);
    group_switch(&group, 0);
    (void)doctor_await(&group, 0, "All is well");
}

/* All members end at once and start again, in any order. */
Test(promotions, are_remembered_by_all, .timeout = 120)
{
    struct writers *writers;
    struct group group;
    unsigned round;
    unsigned i;

    group_open(&group, 3, "all");
    writers = writers_start(&group, WRITERS, WRITERS_ANYWHERE);
    for (round = 1; round < 4; round++) {
        group_switch(&group, round % 3);
        writers_await(writers, 20);
        for (i = 0; i < 3; i++) {
            group_end(&group, i, SIGKILL);
        }
        for (i = 0; i < 3; i++) {
            group_start(&group, (i + round) % 3);
        }
        group_await(&group, round % 3);
        writers_await(writers, 20);
    }
    writers_stop(writers);
    group_await(&group, 0);
    close_and_check(&group, writers);
}
