/*
 * Searches every state that two sessions with one overdraft and one loan can reach under
 * the rule of server/limits/room.h, in 32nds of the limit and without its timeouts.
 *
 * Bytes of one way may wait for a message of the other: a handler writes before it
 * reads, or a client sends before it reads. That is a deadlock if the message waits
 * for those bytes in turn. test_credits.c shows that an ASK and a GRANT can always
 * leave.
 */
#include "server/limits/room.h"

#include <criterion/criterion.h>
#include <string.h>

#define LIMIT 32u
#define STEP (LIMIT / 8)
#define LARGEST 2u /* the default limit has room for 16 of the largest */
#define N_SESSIONS 2u
#define N_BITS 6u /* of a way's bytes in a state */
#define N_STATES (1u << 2 * N_SESSIONS * N_BITS)

typedef bool rule_fn(const struct rpcrt__fill *fill, enum rpcrt__way way,
                     size_t size, bool is_behind);

struct search {
    rule_fn *admits;
    size_t overdraft;
    unsigned largest;
    size_t loan;
    size_t burst; /* how much of the loan replies that can't wait may take */
    bool replies_only; /* a request may wait for replies that have no loan */
};

/* A state has the bytes of each session and way. */
static uint8_t seen[N_STATES / 8];
static uint32_t todo[N_STATES / 8];
static size_t n_todo;

static unsigned
shift_of(unsigned session, unsigned way)
{
    return (2 * session + way) * N_BITS;
}

static size_t
held_in(uint32_t state, unsigned session, unsigned way)
{
    return state >> shift_of(session, way) & ((1u << N_BITS) - 1);
}

static size_t
used_in(uint32_t state, unsigned session)
{
    return held_in(state, session, RPCRT__IN) +
           held_in(state, session, RPCRT__OUT);
}

static struct rpcrt__fill
fill_of(const struct search *search, uint32_t state, unsigned session)
{
    size_t other = used_in(state, !session);
    size_t debt = other > LIMIT ? other - LIMIT : 0;
    size_t overdrawn = debt < search->overdraft ? debt : search->overdraft;

    return (struct rpcrt__fill){.limit = LIMIT,
                                .ceiling =
                                    LIMIT + search->overdraft - overdrawn,
                                .held = {held_in(state, session, RPCRT__IN),
                                         held_in(state, session, RPCRT__OUT)},
                                .loan = search->loan - (debt - overdrawn),
                                .largest = search->largest};
}

static void
reach(uint32_t state)
{
    if ((seen[state / 8] >> state % 8 & 1) == 0) {
        seen[state / 8] |= (uint8_t)(1u << state % 8);
        if (n_todo == sizeof todo / sizeof *todo) {
            cr_assert_fail("too many states");
        }
        todo[n_todo++] = state;
    }
}

/* Take every step of a session's way. Returns what is wrong, or NULL. */
static const char *
step(const struct search *search, uint32_t state, unsigned session,
     enum rpcrt__way way)
{
    const struct rpcrt__fill fill = fill_of(search, state, session);
    size_t used = used_in(state, session);

    for (unsigned size = 1; size <= search->largest; size++) {
        if (search->admits(&fill, way, size, false)) {
            if (used + size > fill.ceiling + fill.loan ||
                (way == RPCRT__IN && fill.held[way] + size > fill.ceiling)) {
                return "the bound is exceeded";
            }
            reach(state + (size << shift_of(session, way)));
        } else if (used + size <= LIMIT && fill.ceiling >= LIMIT + STEP &&
                   fill.ceiling + fill.loan >= LIMIT + search->largest) {
            return "a message that fits waits";
        }
    }
    if (way == RPCRT__OUT && search->burst > 0 &&
        used + search->loan - search->burst < fill.ceiling + fill.loan) {
        reach(state + (1u << shift_of(session, way)));
    }
    if (fill.held[way] > 0) {
        reach(state - (1u << shift_of(session, way)));
    }
    return NULL;
}

/* Return true if the message of an empty way waits, even behind the other way's. */
static bool
is_blocked(const struct search *search, uint32_t state, unsigned session)
{
    const struct rpcrt__fill fill = fill_of(search, state, session);

    for (unsigned way = RPCRT__IN; way <= RPCRT__OUT; way++) {
        if (fill.held[way] == 0 &&
            (way == RPCRT__OUT || !search->replies_only ||
             fill.held[RPCRT__OUT] > fill.ceiling) &&
            !search->admits(&fill, way, search->largest, true)) {
            return true;
        }
    }
    return false;
}

/* A blocked session may wait for the other one to repay its debt. */
static bool
is_deadlock(const struct search *search, uint32_t state, unsigned session)
{
    return is_blocked(search, state, session) &&
           (used_in(state, !session) <= LIMIT ||
            is_blocked(search, state, !session));
}

static const char *
find_fault(const struct search *search)
{
    const char *fault = NULL;

    memset(seen, 0, sizeof seen);
    n_todo = 0;
    reach(0);
    while (n_todo > 0 && fault == NULL) {
        uint32_t state = todo[--n_todo];

        for (unsigned i = 0; i < 2 * N_SESSIONS && fault == NULL; i++) {
            fault = is_deadlock(search, state, i / 2)
                        ? "a message waits for the other way"
                        : step(search, state, i / 2, i % 2);
        }
    }
    return fault != NULL ? fault : "nothing";
}
#define FAULT(...) find_fault(&(struct search){.admits = __VA_ARGS__})

Test(room, never_deadlocks_and_keeps_a_set_limit)
{
    cr_assert_str_eq(FAULT(rpcrt__fill_admits, 0, STEP), "nothing");
}

Test(room, never_deadlocks_and_lets_go_what_fits_with_any_overdraft)
{
    for (size_t overdraft = LARGEST; overdraft <= (size_t)5 * STEP;
         overdraft += LARGEST) {
        cr_assert_str_eq(FAULT(rpcrt__fill_admits, overdraft, LARGEST),
                         "nothing", "with an overdraft of %zu", overdraft);
    }
}

Test(room, requests_leave_room_for_a_reply_of_three_steps)
{
    cr_assert_str_eq(
        FAULT(rpcrt__fill_admits, 0, 3 * STEP, .replies_only = true),
        "nothing");
}

Test(room, never_deadlocks_while_a_burst_leaves_a_loan_for_one_message)
{
    for (size_t overdraft = 0; overdraft <= STEP; overdraft += STEP) {
        cr_assert_str_eq(FAULT(rpcrt__fill_admits, overdraft, 4 * STEP,
                               .loan = 5 * STEP, .burst = STEP,
                               .replies_only = true),
                         "nothing", "with an overdraft of %zu", overdraft);
    }
}

Test(room, admits_the_whole_limit_beside_small_calls)
{
    const struct rpcrt__fill fill = {LIMIT, LIMIT, .held[RPCRT__IN] = 1};

    cr_assert(rpcrt__fill_admits(&fill, RPCRT__IN, LIMIT - 1, false));
    cr_assert_not(rpcrt__fill_admits(&fill, RPCRT__IN, LIMIT, false));
}

/* -- wrong rules, which the search must notice ------------------------------ */

static bool
admits_by_total(const struct rpcrt__fill *fill, enum rpcrt__way way,
                size_t size, bool is_behind)
{
    (void)way, (void)is_behind;
    return size <= rpcrt__fill_left(fill, fill->ceiling);
}

static bool
admits_in_one_line(const struct rpcrt__fill *fill, enum rpcrt__way way,
                   size_t size, bool is_behind)
{
    return !is_behind && rpcrt__fill_admits(fill, way, size, false);
}

static bool
admits_by_halves(const struct rpcrt__fill *fill, enum rpcrt__way way,
                 size_t size, bool is_behind)
{
    (void)is_behind;
    return fill->held[way] + size <= fill->limit / 2;
}

static bool
admits_as_if_small(const struct rpcrt__fill *fill, enum rpcrt__way way,
                   size_t size, bool is_behind)
{
    struct rpcrt__fill small = *fill;

    small.loan = small.largest = 0;
    return rpcrt__fill_admits(&small, way, size, is_behind);
}

Test(room, wrong_rules_are_noticed)
{
    cr_assert_str_eq(
        FAULT(admits_as_if_small, 0, 3 * STEP, .replies_only = true),
        "a message waits for the other way");
    cr_assert_str_eq(FAULT(admits_as_if_small, 0, 4 * STEP, .loan = 5 * STEP,
                           .replies_only = true),
                     "a message waits for the other way");
    cr_assert_str_eq(FAULT(admits_by_total, 0, LARGEST),
                     "a message waits for the other way");
    cr_assert_str_eq(FAULT(admits_in_one_line, 0, LARGEST),
                     "a message waits for the other way");
    cr_assert_str_eq(FAULT(admits_by_halves, STEP, LARGEST),
                     "a message that fits waits");
}
