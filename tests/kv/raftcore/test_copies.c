/*
 * Members whose data comes back from an old copy: a virtual machine that goes back to a
 * snapshot, or a disk that has lost its last writes.
 */
#include "tests/kv/raftcore/actions.h"

#include <stdlib.h>

#define SEEDS 20u

/* What is on the disk of a member. */
struct copy {
    uint64_t term;
    uint64_t vote;
    struct crew_state saved;
    struct crew_log disk;
};

static void
copy_take(const struct crew_member *member, struct copy *copy)
{
    copy->term = member->term;
    copy->vote = member->vote;
    copy->saved = member->saved;
    copy->disk = member->disk;
}

static void
copy_restore(struct crew *crew, uint64_t id, const struct copy *copy)
{
    struct crew_member *member = &crew->members[id];

    crew_crash(crew, id);
    member->term = copy->term;
    member->vote = copy->vote;
    member->saved = copy->saved;
    member->disk = copy->disk;
    crew_start(crew, id);
}

/* Three, one of which has an older copy of what it has confirmed; `late` has a copy. */
static struct crew *
crew_with_copy(unsigned seed, struct copy *copy, uint64_t *late)
{
    const struct kvs_core_ops *ops = kvs_core_find(getenv("CORE"));
    struct crew *crew;

    if (ops->regain == NULL) {
        cr_skip_test("this core does not notice old copies");
    }
    crew = crew_new(seed, 3, 3);
    crew->pre_votes = crew_knows_pre_votes();
    crew_start_all(crew);
    *late = 1 + crew_await_leader(crew) % 3;
    cr_assert_eq(crew_submit(crew, crew_leader(crew), 5), RPCRT_OK);
    crew_await_peace(crew);
    copy_take(&crew->members[*late], copy);
    return crew;
}

/* Also if the log of the leader is cut meanwhile, so that it gets the whole store. */
Test(copies, of_a_member_that_are_old_get_what_it_had_confirmed)
{
    struct copy *copy = malloc(sizeof(*copy));
    unsigned seed;

    for (seed = 1; seed <= SEEDS; seed++) {
        uint64_t late;
        CREW_OF(crew, crew_with_copy(seed, copy, &late));
        uint64_t leader = crew_leader(crew);
        uint64_t term = crew->members[leader].told.term;

        crew->compact_every = seed % 2 == 0 ? 20 : 0;
        cr_assert_eq(crew_submit(crew, leader, 50), RPCRT_OK);
        crew_await_peace(crew);
        copy_restore(crew, late, copy);
        crew_await_peace(crew);
        cr_expect_eq(crew->members[leader].told.term, term);
        crew_run(crew, CREW_HEARTBEAT_MS * 2);
        cr_expect_eq(crew->members[late].told.regain, 0);
        cr_expect_eq(crew->members[late].core->ops->regain(
                         crew->members[leader].core, late),
                     0);
    }
    free(copy);
}

/* The leader dies before the member has what it had confirmed, and the third one was away
 * then: together they are a majority, and would lead without what was committed. */
Test(copies, that_are_old_give_no_vote_that_would_lose_entries)
{
    struct copy *copy = malloc(sizeof(*copy));
    unsigned seed;

    for (seed = 1; seed <= SEEDS / 4; seed++) {
        uint64_t late;
        CREW_OF(crew, crew_with_copy(seed, copy, &late));
        uint64_t leader = crew_leader(crew);
        uint64_t away = 6 - leader - late;
        unsigned ms;

        crew_crash(crew, away);
        /* More than one message brings. */
        cr_assert_eq(crew_submit(crew, leader, 1500), RPCRT_OK);
        crew_await_peace(crew);
        copy_restore(crew, late, copy);
        for (ms = 0;
             ms < CREW_ELECTION_MS && crew->members[late].told.regain == 0;
             ms++) {
            crew_run(crew, 1);
        }
        crew->cut[leader][late] = true; /* what is on its way is lost */
        crew_crash(crew, leader);
        crew_start(crew, away);
        crew_run(crew, 10 * CREW_ELECTION_MS);
        cr_expect_eq(crew_leader(crew), 0);
        crew_crash(crew, late); /* nor has it forgotten that */
        crew_start(crew, late);
        crew_run(crew, 10 * CREW_ELECTION_MS);
        cr_expect_eq(crew_leader(crew), 0);

        crew->cut[leader][late] = false;
        crew_start(crew, leader);
        crew_await_peace(crew);
        crew_run(crew, CREW_HEARTBEAT_MS * 2);
        cr_expect_eq(crew->members[late].told.regain, 0);
        crew_crash(crew, crew_leader(crew));
        crew_await_peace(crew); /* it votes again */
    }
    free(copy);
}

/* The leader starts again, and does not know at first how much is committed: if it named less
 * than the member has confirmed once, that would vote too early. */
Test(copies, that_are_old_have_to_get_as_much_from_the_next_leader)
{
    struct copy *copy = malloc(sizeof(*copy));
    unsigned seed;

    for (seed = 1; seed <= SEEDS / 4; seed++) {
        uint64_t late;
        CREW_OF(crew, crew_with_copy(seed, copy, &late));
        uint64_t leader = crew_leader(crew);
        uint64_t away = 6 - leader - late;
        const struct kvs_core *core;
        uint64_t needed;
        uint64_t named = 0;
        unsigned ms;

        /* It will know of so much when it starts. */
        crew->members[leader].saved = crew->members[leader].applied;
        crew_crash(crew, away);
        /* More than two messages bring. */
        cr_assert_eq(crew_submit(crew, leader, 2200), RPCRT_OK);
        crew_await_peace(crew);
        copy_restore(crew, late, copy);
        while ((needed = crew->members[late].told.regain) == 0) {
            crew_run(crew, 1);
        }
        crew->cut[leader][late] = true;
        crew_crash(crew, leader);
        crew_run(crew, CREW_ELECTION_MS);
        crew->cut[leader][late] = false;
        crew_start(crew, away);
        crew_start(crew, leader);
        core = crew->members[leader].core;
        for (ms = 0; ms < 20 * CREW_ELECTION_MS && named == 0; ms++) {
            crew_run(crew, 1);
            named = core->ops->regain(core, late);
        }
        cr_expect_geq(named, needed, "seed %u", seed);
    }
    free(copy);
}
