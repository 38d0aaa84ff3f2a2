/*
 * Elections that begin with pre-votes: quick where a leader is dead, and none where
 * it is not.
 */
#include "tests/kv/raftcore/actions.h"

#define SEEDS 20u

static struct crew *
crew_of_three(unsigned seed)
{
    struct crew *crew;

    if (!crew_knows_pre_votes()) {
        cr_skip_test("this core knows no pre-votes");
    }
    crew = crew_new(seed, 3, 3);
    crew->pre_votes = true;
    return crew;
}

/* Its own term would rise with each election that nobody hears of, and the leader
 * would give way to it. */
Test(elections, a_member_that_was_cut_off_disturbs_no_leader)
{
    unsigned seed;

    for (seed = 1; seed <= SEEDS; seed++) {
        uint64_t leader;
        uint64_t term;

        CREW_OF(crew, crew_of_three(seed));
        crew_start_all(crew);
        leader = crew_await_leader(crew);
        crew_await_peace(crew);
        term = crew->members[leader].told.term;
        crew_cut(crew, 1 + leader % 3, true);
        crew_run(crew, 10 * CREW_ELECTION_MS);
        crew_cut(crew, 1 + leader % 3, false);
        crew_run(crew, 5 * CREW_ELECTION_MS);
        crew_await_peace(crew);
        cr_expect_eq(crew_leader(crew), leader);
        cr_expect_eq(crew->members[leader].told.term, term);
    }
}

/* A machine that is busy, or moved while it runs: who was not heard may have been silent
 * as little as the member itself was deaf. */
Test(elections, members_that_stood_still_keep_their_leader)
{
    unsigned seed;

    for (seed = 1; seed <= SEEDS; seed++) {
        uint64_t leader;
        uint64_t term;
        uint64_t id;

        CREW_OF(crew, crew_of_three(seed));
        crew_start_all(crew);
        leader = crew_await_leader(crew);
        crew_await_peace(crew);
        term = crew->members[leader].told.term;
        for (id = 1; id <= 3; id++) {
            crew_stand_still(crew, id, true);
        }
        crew_run(crew, (1 + seed % 4) * CREW_ELECTION_MS);
        for (id = 1; id <= 3; id++) {
            crew_stand_still(crew, id, false);
        }
        crew_run(crew, 5 * CREW_ELECTION_MS);
        cr_expect_eq(crew_leader(crew), leader);
        cr_expect_eq(crew->members[leader].told.term, term);
    }
}

Test(elections, a_leader_that_crashed_is_replaced_before_it_would_be_missed)
{
    unsigned ms = 0;
    unsigned seed;

    for (seed = 1; seed <= SEEDS; seed++) {
        CREW_OF(crew, crew_of_three(seed));
        crew_start_all(crew);
        (void)crew_await_leader(crew);
        crew_await_peace(crew);
        crew_crash(crew, crew_leader(crew));
        for (; crew_leader(crew) == 0; ms++) {
            crew_run(crew, 1);
        }
    }
    cr_expect_lt(ms / SEEDS, CREW_ELECTION_MS / 2);
}

/* Only the first of these two can lead, as its log is longer; but its term is long
 * over, and no vote for it could be heard of in that one. */
Test(elections, a_candidate_learns_that_its_term_is_over)
{
    unsigned seed;

    for (seed = 1; seed <= SEEDS; seed++) {
        CREW_OF(crew, crew_of_three(seed));
        struct kvs_log_entry *entry =
            kvs_log_entry_new(KVS_LOG_COMMAND, 1, 2, kvs_slice_text("write"));

        crew_keep(crew, entry);
        crew_put(&crew->members[1].disk, 2, &entry, 1);
        kvs_log_entry_free(entry);
        crew->members[2].term = 9;
        crew_start(crew, 1);
        crew_start(crew, 2);
        cr_expect_eq(crew_await_leader(crew), 1);
    }
}
