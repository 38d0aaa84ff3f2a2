/*
 * The safety rules of a scripted day. They hold for every correct Raft under any
 * schedule, so they never depend on timing, batching or backtracking. Names are
 * those of Ongaro and Ousterhout (2014), figure 3.
 */
#include "tests/support/cluster/stage_inner.h"

#include <inttypes.h>

/* End the day with a violation of safety, unless it has already gone wrong. */
#define UNSAFE(stage, ...)                                                     \
    ((stage)->unsafe |= !(stage)->wrong, WRONG(stage, __VA_ARGS__))

static bool
log_has(const struct log *log, uint64_t index, uint64_t term)
{
    return index <= log->last && log->terms[index] == term;
}

static void
check_leader(struct stage *stage, unsigned who, uint64_t term)
{
    const struct log *log = &stage->members[who].log;
    uint64_t i;

    if (stage->members[who].leads == term) {
        return;
    }
    stage->members[who].leads = term;
    if (term < TERMS_MAX && stage->leaders[term] != 0) {
        UNSAFE(stage, "  Election Safety: %u and %u lead in term %" PRIu64 "\n",
               (unsigned)stage->leaders[term], who, term);
    }
    stage->leaders[term < TERMS_MAX ? term : 0] = who;
    if (stage->step >= SIM_STEP_LOG && log->terms[log->last] != term) {
        WRONG(stage, "  %u " SIM_NO_NOOP "\n", who, (unsigned long long)term);
    }
    /* Late votes can elect a leader after a later term has committed entries. */
    for (i = 1; i <= stage->committed.last; i++) {
        if (stage->committed_in[i] < term &&
            !log_has(log, i, stage->committed.terms[i])) {
            UNSAFE(stage,
                   "  Leader Completeness: %u leads in term %" PRIu64
                   ", and lacks the committed entry %" PRIu64 "\n",
                   who, term, i);
        }
    }
}

static void
check_matching(struct stage *stage, unsigned who)
{
    const struct log *log = &stage->members[who].log;
    unsigned other;
    uint64_t i;

    for (other = 1; other <= stage->n; other++) {
        const struct log *theirs = &stage->members[other].log;

        for (i = 2; i <= log->last; i++) {
            if (log_has(theirs, i, log->terms[i]) &&
                theirs->terms[i - 1] != log->terms[i - 1]) {
                UNSAFE(stage,
                       "  Log Matching: %u and %u have entry %" PRIu64
                       " of term %" PRIu64 ", but differ before it\n",
                       who, other, i, log->terms[i]);
            }
        }
    }
}

/* Without a majority, the other members can elect a leader that lacks the entry. */
static void
check_majority(struct stage *stage, uint64_t index, uint64_t term)
{
    unsigned n = 0;
    unsigned i;

    for (i = 1; i <= stage->n; i++) {
        const struct member *member = &stage->members[i];

        n += log_has(stage_forgets(stage) ? &member->disk : &member->log, index,
                     term);
    }
    if (2 * n <= stage->n) {
        UNSAFE(stage,
               "  No majority: entry %" PRIu64 " is %s of only %u of %u "
               "members, so it can still be lost (5.3)\n",
               index, stage_forgets(stage) ? "on the disks" : "in the logs", n,
               stage->n);
    }
}

static void
check_committed(struct stage *stage, unsigned who,
                const struct kvs_core_state *state)
{
    const struct log *log = &stage->members[who].log;
    struct log *committed = &stage->committed;
    uint64_t i;

    for (i = 1; i <= state->commit && i <= log->last; i++) {
        if (i > committed->last) {
            committed->last = i;
            committed->terms[i] = log->terms[i];
            stage->committed_in[i] = state->term;
            stage_say(stage,
                      "  %u: entry %" PRIu64 " of term %" PRIu64
                      " is committed\n",
                      who, i, log->terms[i]);
            check_majority(stage, i, log->terms[i]);
        } else if (committed->terms[i] != log->terms[i]) {
            UNSAFE(stage,
                   "  State Machine Safety: at %u entry %" PRIu64
                   " is one of term %" PRIu64 ", and one of term %" PRIu64
                   " was committed\n",
                   who, i, log->terms[i], committed->terms[i]);
        }
    }
}

/* Require a member to save its term and vote before it tells others about them. */
static void
check_saved(struct stage *stage, unsigned who,
            const struct kvs_core_message *message)
{
    const struct member *member = &stage->members[who];
    bool asks = message->type == TYPE(VOTE);
    bool votes = asks || (message->type == TYPE(VOTED) && message->granted);

    if (!message->pre_vote && message->type <= TYPE(APPENDED) &&
        (member->term < message->term ||
         (votes && member->vote != (asks ? who : message->peer)))) {
        UNSAFE(stage,
               "  persistent state (figure 2): %u sends a message of term "
               "%" PRIu64 ", but has not saved %s\n",
               who, message->term,
               member->term < message->term ? "that term" : "its vote");
    }
}

void
stage_check(struct stage *stage, unsigned who,
            const struct kvs_core_actions *actions)
{
    struct kvs_core_state state = stage_state(stage, who);
    size_t i;

    for (i = 0; i < actions->n_messages && stage_forgets(stage); i++) {
        check_saved(stage, who, &actions->messages[i]);
    }
    if (state.role == KVS_CORE_LEADER) {
        check_leader(stage, who, state.term);
    }
    if (actions->n_entries > 0) {
        check_matching(stage, who);
    }
    check_committed(stage, who, &state);
}
