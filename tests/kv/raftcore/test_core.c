/*
 * What cores do together, one thing after the other.
 */
#include "tests/kv/raftcore/crew.h"
#include "text/service_phrases.h"

#include <stdlib.h>
#include <string.h>

/* A claim, for several seeds. */
#define CORE_TEST(claim, n, n_voters)                                          \
    static void claim(struct crew *crew);                                      \
    Test(core, claim, .timeout = 60)                                           \
    {                                                                          \
        unsigned seed;                                                         \
                                                                               \
        for (seed = 1; seed <= 20; seed++) {                                   \
            struct crew *crew = crew_new(seed, n, n_voters);                   \
                                                                               \
            crew_start_all(crew);                                              \
            claim(crew);                                                       \
            crew_free(crew);                                                   \
        }                                                                      \
    }                                                                          \
    static void claim(struct crew *crew)

static const struct kvs_core_state *
told(const struct crew *crew, uint64_t id)
{
    return &crew->members[id].told;
}

CORE_TEST(one_leads_and_commits_alone, 1, 1)
{
    cr_expect_eq(told(crew, 1)->role, KVS_CORE_LEADER);
    cr_assert_eq(crew_submit(crew, 1, 3), RPCRT_OK);
    /* The entry of an earlier term may wait for one of this term (5.4.2). */
    cr_expect_leq(told(crew, 1)->commit, 1);
    crew_run(crew, 20);
    cr_expect_eq(told(crew, 1)->commit, 5);
}

/* Under ASan, this finds a loop that runs past the last member. */
CORE_TEST(the_largest_cluster_commits, KVS_MEMBERS_MAX, KVS_MEMBERS_MAX)
{
    cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 3), RPCRT_OK);
    crew_await_peace(crew);
    cr_expect_geq(told(crew, KVS_MEMBERS_MAX)->commit, 4);
}

static void
expect_stop(const struct kvs_core_options *options,
            const struct kvs_core_saved *saved, uint64_t term,
            uint64_t index_term)
{
    const struct kvs_core_ops *ops = kvs_core_find(getenv("CORE"));
    const struct kvs_core_message append = {
        .type = KV__V1__CLUSTER_MESSAGE__TYPE__APPEND,
        .peer = 2,
        .term = term,
        .index = 16,
        .index_term = index_term,
        .commit = 16};
    const struct kvs_core_event event = {
        .type = KVS_CORE_RECEIVE, .now_ms = 2, .message = &append};
    struct kvs_core_actions actions;
    struct common_error error;
    struct kvs_core *core;

    cr_assert_eq(ops->open(options, saved, 1, &error, &actions, &core),
                 RPCRT_OK, "%s", error.text);
    cr_expect_eq(ops->step(core, &event, &error, &actions), RPCRT_INTERNAL);
    cr_expect_not_null(strstr(error.text, KVS_SAYS_COMMITTED_HERE), "%s",
                       error.text);
    ops->close(core);
}

/* Two of three came back from an old copy, and have gone on without it: one who
 * answered now would tell of what nobody else knows. */
Test(core, stops_if_the_others_have_forgotten_what_is_committed)
{
    const struct kvs_core_ops *ops = kvs_core_find(getenv("CORE"));
    const struct kvs_core_options options = {
        .id = 1, .election_ms = 1000, .heartbeat_ms = 100, .seed = 1};
    const struct kvs_configuration configuration = {
        .n = 3,
        .index = 2,
        .members = {{.id = 1, .voter = true, .address = "x"},
                    {.id = 2, .voter = true, .address = "x"},
                    {.id = 3, .voter = true, .address = "x"}}};
    const struct kvs_core_saved saved = {.term = 3,
                                         .index = 17,
                                         .index_term = 3,
                                         .configuration = &configuration};
    struct kvs_core_message append = {.type =
                                          KV__V1__CLUSTER_MESSAGE__TYPE__APPEND,
                                      .peer = 2,
                                      .term = 5,
                                      .index = 16,
                                      .index_term = 3,
                                      .commit = 16};
    const struct kvs_core_event event = {
        .type = KVS_CORE_RECEIVE, .now_ms = 2, .message = &append};
    struct kvs_core_actions actions;
    struct kvs_core_state state;
    struct common_error error;
    struct kvs_core *core;

    cr_assert_eq(ops->open(&options, &saved, 1, &error, &actions, &core),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(ops->step(core, &event, &error, &actions), RPCRT_OK, "%s",
                 error.text);
    ops->get_state(core, &state);
    cr_expect(state.leader == 2 && !state.fits);
    append.index = 17;
    cr_assert_eq(ops->step(core, &event, &error, &actions), RPCRT_OK, "%s",
                 error.text);
    ops->get_state(core, &state);
    cr_expect(state.fits);
    ops->close(core);
    if (getenv("CORE") != NULL) {
        return; /* to stop is more than core.h asks for */
    }
    expect_stop(&options, &saved, 5,
                5); /* another entry in the last one's place */
    expect_stop(&options, &saved, 3, 3); /* forgotten votes: one more leader */
}

CORE_TEST(three_elect_one_and_have_the_same_log, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);

    cr_assert_eq(crew_submit(crew, leader, 10), RPCRT_OK);
    crew_await_peace(crew);
    cr_expect_eq(told(crew, 1 + leader % 3)->commit, 12);
    cr_expect_eq(crew_submit(crew, 1 + leader % 3, 1),
                 RPCRT_FAILED_PRECONDITION);
}

/* Not at the next heartbeat, even if nothing was to be done for long. */
CORE_TEST(an_entry_is_committed_at_once, 5, 5)
{
    uint64_t leader = crew_await_leader(crew);
    unsigned i;

    crew_await_peace(crew);
    for (i = 0; i < 10; i++) {
        crew_run(crew, 200 + crew_chance(crew, 500));
        cr_assert_eq(crew_submit(crew, leader, 1), RPCRT_OK);
        crew_run(crew, 2 * 5 + 5 + 1);
        cr_expect_eq(told(crew, leader)->commit, told(crew, leader)->last);
    }
}

CORE_TEST(nothing_is_committed_without_a_majority, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);
    uint64_t commit;

    crew_await_peace(crew);
    commit = told(crew, leader)->commit;
    crew_crash(crew, 1 + leader % 3);
    crew_crash(crew, 1 + (leader + 1) % 3);
    cr_assert_eq(crew_submit(crew, leader, 1), RPCRT_OK);
    crew_run(crew, 3 * CREW_ELECTION_MS);
    cr_expect_eq(told(crew, leader)->commit, commit);
    cr_expect_neq(told(crew, leader)->role, KVS_CORE_LEADER);
    crew_start_all(crew);
    crew_await_peace(crew);
}

CORE_TEST(a_stale_tail_is_replaced, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);
    const struct kvs_log_entry *stale;
    uint64_t index;

    crew_await_peace(crew);
    crew_cut(crew, leader, true);
    index = told(crew, leader)->last + 1;
    cr_assert_eq(crew_submit(crew, leader, 5), RPCRT_OK);
    stale = crew->members[leader].log.entries[index];
    crew_run(crew, 5 * CREW_ELECTION_MS);
    cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 2), RPCRT_OK);
    crew_cut(crew, leader, false);
    crew_await_peace(crew);
    cr_expect_neq(crew->members[leader].log.entries[index], stale);
}

CORE_TEST(all_stop_and_go_on_with_what_they_had, 3, 3)
{
    uint64_t last;
    uint64_t i;

    cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 20), RPCRT_OK);
    crew_await_peace(crew);
    last = told(crew, 1)->last;
    for (i = 1; i <= 3; i++) {
        crew_crash(crew, i);
    }
    crew_start_all(crew);
    crew_await_peace(crew);
    cr_expect_eq(told(crew, 1)->last, last + 1);
}

CORE_TEST(who_missed_what_logs_have_forgotten_gets_a_state, 3, 3)
{
    uint64_t late = 1 + crew_await_leader(crew) % 3;
    unsigned i;

    crew->compact_every = 20;
    crew_crash(crew, late);
    for (i = 0; i < 10; i++) {
        cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 10), RPCRT_OK);
    }
    cr_expect_eq(crew->n_installs, 0);
    crew_start(crew, late);
    crew_await_peace(crew);
    cr_expect_geq(crew->n_installs, 1);
    cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 10), RPCRT_OK);
    crew_await_peace(crew);
}

/* It gets all, and forgets all, before it is heard again. */
CORE_TEST(who_was_not_heard_goes_on, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);
    uint64_t mute = 1 + leader % 3;
    unsigned i;

    crew_await_peace(crew);
    crew->compact_every = 10;
    crew->compacts = mute;
    crew->cut[mute][leader] = true;
    for (i = 0; i < 10; i++) {
        cr_assert_eq(crew_submit(crew, leader, 10), RPCRT_OK);
        crew_run(crew, 2 * CREW_HEARTBEAT_MS);
    }
    cr_expect_gt(told(crew, mute)->commit, 50);
    crew->cut[mute][leader] = false;
    crew_await_peace(crew);
    cr_expect_eq(crew->n_installs, 0);
}

/* Let a new member learn, and then vote. */
static void
add(struct crew *crew, uint64_t id)
{
    uint64_t leader = crew_await_leader(crew);
    unsigned ms = 0;

    cr_assert_eq(crew_change(crew, leader, id, CREW_LEARNER), RPCRT_OK);
    cr_expect_eq(crew_change(crew, leader, id, CREW_VOTER),
                 RPCRT_FAILED_PRECONDITION);
    crew_await_peace(crew);
    while (crew->members[leader].core->ops->match(
               crew->members[leader].core, id) < told(crew, leader)->last) {
        crew_run(crew, 1);
        cr_assert_lt(++ms, 1000);
    }
    cr_assert_eq(crew_change(crew, leader, id, CREW_VOTER), RPCRT_OK);
    crew_await_peace(crew);
}

CORE_TEST(a_cluster_grows_from_one, 5, 1)
{
    uint64_t id;

    cr_assert_eq(crew_submit(crew, 1, 30), RPCRT_OK);
    for (id = 2; id <= 5; id++) {
        crew->compact_every = id < 4 ? 0 : 10;
        cr_assert_eq(crew_submit(crew, 1, 15), RPCRT_OK);
        add(crew, id);
    }
    cr_expect_eq(told(crew, 5)->configuration->n, 5);
    cr_expect_eq(kvs_configuration_voters(told(crew, 5)->configuration), 5);
    cr_expect_geq(crew->n_installs, 1);
    crew_crash(crew, 1);
    crew_crash(crew, 2);
    crew_run(crew, 3 * CREW_ELECTION_MS);
    cr_assert_eq(crew_submit(crew, crew_await_leader(crew), 3), RPCRT_OK);
    crew_await_peace(crew);
}

CORE_TEST(members_leave_the_leader_too, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);
    uint64_t other = 1 + leader % 3;

    crew_await_peace(crew);
    cr_assert_eq(crew_change(crew, leader, leader, CREW_GONE), RPCRT_OK);
    crew_run(crew, 5 * CREW_ELECTION_MS);
    cr_expect_eq(told(crew, leader)->role, KVS_CORE_FOLLOWER);
    leader = crew_await_leader(crew);
    crew_await_peace(crew);
    other = leader == other ? 1 + other % 3 : other;
    if (kvs_configuration_find(told(crew, leader)->configuration, other) ==
        NULL) {
        other = 1 + other % 3;
    }
    cr_assert_eq(crew_change(crew, leader, other, CREW_GONE), RPCRT_OK);
    crew_await_peace(crew);
    cr_expect_eq(told(crew, leader)->configuration->n, 1);
    cr_expect_eq(crew_change(crew, leader, leader, CREW_GONE),
                 RPCRT_FAILED_PRECONDITION);
    cr_assert_eq(crew_submit(crew, leader, 3), RPCRT_OK);
    crew_await_peace(crew);
}

/* While it is busy, too. */
CORE_TEST(a_leader_hands_over, 3, 3)
{
    uint64_t leader = crew_await_leader(crew);
    uint64_t heir = 1 + leader % 3;

    crew_await_peace(crew);
    cr_assert_eq(crew_submit(crew, leader, 50), RPCRT_OK);
    crew_run(crew, 3);
    cr_assert_eq(crew_submit(crew, leader, 50), RPCRT_OK);
    cr_assert_eq(crew_tell(crew, leader,
                           (struct kvs_core_event){.type = KVS_CORE_TRANSFER,
                                                   .peer = heir}),
                 RPCRT_OK);
    cr_expect_eq(crew_submit(crew, leader, 1), RPCRT_FAILED_PRECONDITION);
    crew_run(crew, 100);
    cr_expect_eq(crew_leader(crew), heir);
    crew_await_peace(crew);
}

/* A leader that still reaches the others, and hears nobody any more. It asks
 * for votes again and again, gets them, and can't count them. Chance decides
 * who is the first to ask, each time: so it may take a while, but has to end.
 */
Test(core, who_hears_nobody_lets_another_one_lead, .timeout = 60)
{
    unsigned seed;

    for (seed = 1; seed <= 100; seed++) {
        uint64_t deaf;
        unsigned ms = 0;
        size_t i;

        CREW_OF(crew, crew_new(seed, 3, 3));
        crew_start_all(crew);
        deaf = crew_await_leader(crew);
        for (i = 1; i <= 3; i++) {
            crew->cut[i][deaf] = true;
        }
        while (crew_leader(crew) == deaf || crew_leader(crew) == 0) {
            cr_assert_lt(ms++, 30 * CREW_ELECTION_MS, "seed %u", seed);
            crew_run(crew, 1);
        }
    }
}

/* An entry that the others did not write, told by hand. */
static void
append(struct crew *crew, uint64_t leader, uint64_t term, uint64_t before,
       struct kvs_log_entry *const *entries, size_t n)
{
    struct kvs_core_message message = {
        .type = KV__V1__CLUSTER_MESSAGE__TYPE__APPEND,
        .peer = leader,
        .term = term,
        .index = before,
        .index_term = before == 1 ? 1 : 2,
        .entries = entries,
        .n_entries = n};

    cr_assert_eq(crew_tell(crew, 1,
                           (struct kvs_core_event){.type = KVS_CORE_RECEIVE,
                                                   .message = &message}),
                 RPCRT_OK);
    crew_run(crew, 10);
}

/* Two changes in one message, of which the last is taken back: the first one
 * was committed, or there would be no second one. */
Test(core, goes_back_to_the_configuration_before, .timeout = 60)
{
    struct kvs_configuration configuration;
    struct kvs_log_entry *entries[3];
    struct kvs_log_entry *other;
    size_t i;

    CREW_OF(crew, crew_new(1, 5, 3));
    crew_start(crew, 1);
    configuration = *told(crew, 1)->configuration;
    entries[0] = kvs_log_entry_new(KVS_LOG_EMPTY, 2, 2, kvs_slice_text(""));
    configuration.members[configuration.n++] =
        (struct kvs_peer){.id = 4, .address = "x"};
    entries[1] = crew_configuration(&configuration, 2, 3);
    configuration.members[configuration.n++] =
        (struct kvs_peer){.id = 5, .address = "x"};
    entries[2] = crew_configuration(&configuration, 2, 4);
    other = kvs_log_entry_new(KVS_LOG_EMPTY, 3, 4, kvs_slice_text(""));
    append(crew, 2, 2, 1, entries, 3);
    cr_expect_eq(told(crew, 1)->configuration->n, 5);
    cr_expect(told(crew, 1)->changing);
    append(crew, 3, 3, 3, &other, 1);
    cr_expect_eq(told(crew, 1)->configuration->index, 3);
    cr_expect_eq(told(crew, 1)->configuration->n, 4);
    for (i = 0; i < 3; i++) {
        kvs_log_entry_free(entries[i]);
    }
    kvs_log_entry_free(other);
}

/* What a leader tells members that have all entries. */
Test(core, answers_what_needs_no_answer_only_to_refuse_it)
{
    const struct kvs_core_ops *ops = kvs_core_find(NULL);
    const struct kvs_configuration configuration = {
        .index = 1,
        .n = 2,
        .members = {{.id = 1, .voter = true, .address = "x"},
                    {.id = 2, .voter = true, .address = "x"}}};
    const struct kvs_core_options options = {
        .id = 1, .election_ms = 500, .heartbeat_ms = 100};
    const struct kvs_core_saved saved = {.term = 2,
                                         .index = 4,
                                         .index_term = 2,
                                         .configuration = &configuration};
    struct kvs_core_message message = {
        .type = KV__V1__CLUSTER_MESSAGE__TYPE__APPEND,
        .peer = 2,
        .term = 2,
        .index = 4,
        .index_term = 2,
        .commit = 4,
        .quiet = true};
    const struct kvs_core_event event = {
        .type = KVS_CORE_RECEIVE, .now_ms = 1, .message = &message};
    struct kvs_core_actions actions = {.save_vote = false};
    struct kvs_core *core = NULL;
    struct common_error error;

    cr_assert_eq(ops->open(&options, &saved, 0, &error, &actions, &core),
                 RPCRT_OK);
    cr_assert_eq(ops->step(core, &event, &error, &actions), RPCRT_OK);
    cr_expect_eq(actions.n_messages, 0);
    message.index = 7;
    cr_assert_eq(ops->step(core, &event, &error, &actions), RPCRT_OK);
    cr_assert_eq(actions.n_messages, 1);
    cr_expect_eq(actions.messages[0].rejected, 7);
    ops->close(core);
}
