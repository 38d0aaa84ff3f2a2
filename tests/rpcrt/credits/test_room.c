/*
 * Searches every state that the rule of server/room.h can reach, in sixteenths of
 * the limit and without its timeouts.
 *
 * Bytes of one way may wait for a message of the other: a handler writes before it
 * reads, or a client sends before it reads. That is a deadlock if the message waits
 * for those bytes in turn. test_credits.c shows that an ASK and a GRANT can always
 * leave.
 */
#include "server/room.h"

#include <criterion/criterion.h>
#include <string.h>

#define LIMIT 16u
#define SIDE (LIMIT + 1)
#define LARGEST 2u /* the default limit has room for 16 of the largest */

typedef bool rule_fn(const struct rpcrt__held *held, size_t max,
                     enum rpcrt__way way, size_t size, bool has_backlog);

static bool is_seen[SIDE][SIDE][SIDE][SIDE];
static struct rpcrt__held todo[SIDE * SIDE * SIDE * SIDE];
static size_t n_todo;

static size_t
active(const struct rpcrt__held *held, enum rpcrt__way way)
{
    return held->bytes[way][RPCRT__MOVING] + held->bytes[way][RPCRT__QUIET];
}

/* Queue the state in which a way's moving and quiet bytes differ by so much. */
static void
reach(struct rpcrt__held held, enum rpcrt__way way, int moving, int quiet)
{
    bool *seen;

    held.bytes[way][RPCRT__MOVING] += (size_t)moving;
    held.bytes[way][RPCRT__QUIET] += (size_t)quiet;
    seen = &is_seen[held.bytes[0][0]][held.bytes[0][1]][held.bytes[1][0]]
                   [held.bytes[1][1]];
    if (!*seen) {
        *seen = true;
        todo[n_todo++] = held;
    }
}

/* Take every step of one way. Returns what is wrong, or NULL. */
static const char *
step(rule_fn *admits, const struct rpcrt__held *held, enum rpcrt__way way)
{
    for (unsigned size = 1; size <= LARGEST; size++) {
        if (admits(held, LIMIT, way, size, false) ||
            admits(held, LIMIT, way, size, true)) {
            if (active(held, RPCRT__IN) + active(held, RPCRT__OUT) + size >=
                LIMIT) {
                return "no room is left for small calls";
            }
            reach(*held, way, (int)size, 0);
        } else if (active(held, way) == 0) {
            return "a message waits for the other way";
        }
    }
    if (held->bytes[way][RPCRT__MOVING] > 0) {
        reach(*held, way, -1, 0);
        reach(*held, way, -1, 1);
    }
    if (held->bytes[way][RPCRT__QUIET] > 0) {
        reach(*held, way, 1, -1);
    }
    return NULL;
}

static const char *
search(rule_fn *admits)
{
    const char *fault = NULL;

    memset(is_seen, 0, sizeof is_seen);
    n_todo = 0;
    reach((struct rpcrt__held){{{0}}}, RPCRT__IN, 0, 0);
    while (n_todo > 0 && fault == NULL) {
        struct rpcrt__held held = todo[--n_todo];

        fault = step(admits, &held, RPCRT__IN);
        fault = fault != NULL ? fault : step(admits, &held, RPCRT__OUT);
    }
    return fault != NULL ? fault : "nothing";
}

Test(room, never_deadlocks_and_keeps_the_limit)
{
    cr_assert_str_eq(search(rpcrt__held_admits), "nothing");
}

Test(room, admits_any_message_that_is_alone_in_its_way)
{
    const struct rpcrt__held held = {.bytes[RPCRT__IN][RPCRT__MOVING] = LIMIT};

    cr_assert(rpcrt__held_admits(&held, LIMIT, RPCRT__OUT, LIMIT, false));
}

Test(room, admits_a_huge_message_beside_small_calls)
{
    const struct rpcrt__held held = {.bytes[RPCRT__IN][RPCRT__QUIET] = 1};

    cr_assert(rpcrt__held_admits(&held, LIMIT, RPCRT__IN, LIMIT - 1, false));
    cr_assert_not(rpcrt__held_admits(&held, LIMIT, RPCRT__IN, LIMIT, false));
}

static bool
admits_by_total(const struct rpcrt__held *held, size_t max, enum rpcrt__way way,
                size_t size, bool has_backlog)
{
    (void)has_backlog;
    return active(held, way) + active(held, !way) + size < max;
}

Test(room, one_limit_for_both_ways_is_noticed)
{
    cr_assert_str_eq(search(admits_by_total),
                     "a message waits for the other way");
}
