/*
 * The judge of reads that may be old, on a store of which everything is known:
 * key 0 was written, written again, deleted and written at revisions 1 to 4,
 * acknowledged at 10, 20, 30 and 40 ms. Two more changes were not acknowledged.
 */
#include "tests/support/linear.h"

#include <criterion/criterion.h>

#define MS 1000000u

static const struct history_op changes[] = {
    {.kind = HISTORY_WRITE, .given = 1, .revision = 1},
    {.kind = HISTORY_CAS, .given = 2, .revision = 2, .expected = 1, .got = 1},
    {.kind = HISTORY_DELETE, .got = 2, .revision = 3},
    {.kind = HISTORY_WRITE, .given = 4, .revision = 4},
    {.kind = HISTORY_WRITE, .given = 5, .outcome = HISTORY_REFUSED},
    {.kind = HISTORY_WRITE, .given = 6, .outcome = HISTORY_UNKNOWN},
};

/* Judge operations, one after the other, that follow the changes; they are
 * called at 50 ms if they do not say when. */
static enum linear_verdict
judge(const struct history_op *ops, size_t n_ops)
{
    size_t n_changes = sizeof(changes) / sizeof(changes[0]);
    struct linear_result result;
    struct history history;
    size_t i;

    history_init(&history);
    for (i = 0; i < n_changes + n_ops; i++) {
        struct history_op op = i < n_changes ? changes[i] : ops[i - n_changes];

        op.called.place = i * 2 + 1;
        op.answered.place = i * 2 + 2;
        op.answered.ns = (i + 1) * 10 * MS;
        op.called.ns = op.called.ns == 0 ? 50 * MS : op.called.ns;
        op.epoch = op.epoch == 0 ? 1 : op.epoch;
        history_add(&history, &op);
    }
    result = linear_check_prefix(&history);
    history_fini(&history);
    return result.verdict;
}

#define expect_judged(verdict, ...)                                            \
    do {                                                                       \
        const struct history_op ops_[] = {__VA_ARGS__};                        \
        cr_expect_eq(judge(ops_, sizeof(ops_) / sizeof(ops_[0])), verdict);    \
    } while (0)
#define expect_legal(...) expect_judged(LINEAR_RIGHT, __VA_ARGS__)
#define expect_illegal(...) expect_judged(LINEAR_WRONG, __VA_ARGS__)

/* A read of an old state: the revision, what it got, and who wrote that. */
#define READ(at, value, written)                                               \
    .revision = (at), .got = (value), .mod_revision = (written),               \
    .age_ms = HISTORY_ANY_AGE

Test(prefix, takes_every_state_that_there_was)
{
    expect_legal({READ(0, 0, 0)}, {READ(1, 1, 1)}, {READ(2, 2, 2)},
                 {READ(3, 0, 0)}, {READ(4, 4, 4)}, {READ(9, 4, 4)});
}

Test(prefix, refuses_what_another_revision_had)
{
    expect_illegal({READ(2, 1, 1)});
    expect_illegal({READ(1, 2, 2)});
    expect_illegal({READ(3, 2, 2)});
    expect_illegal({READ(4, 0, 0)});
    expect_illegal({READ(4, 4, 3)});
    expect_illegal({READ(4, 7, 4)});
    expect_illegal({.key = 1, READ(4, 4, 4)});
}

Test(prefix, refuses_a_state_that_goes_back)
{
    expect_illegal({READ(2, 2, 2)}, {READ(1, 1, 1)});
    expect_illegal({READ(2, 2, 2)}, {.key = 1, READ(1, 0, 0)});
    expect_legal({READ(2, 2, 2)}, {.client = 1, READ(1, 1, 1)});
    expect_legal({READ(2, 2, 2)}, {.server = 1, READ(1, 1, 1)});
}

Test(prefix, refuses_a_state_that_is_older_than_it_may_be)
{
    expect_legal({.revision = 3, .age_ms = 10, .called.ns = 50 * MS});
    expect_illegal({.revision = 3, .age_ms = 9, .called.ns = 50 * MS});
    expect_illegal({.revision = 3, .called.ns = 41 * MS});
    expect_legal({.revision = 3, .called.ns = 40 * MS});
    expect_illegal({.key = 1, .revision = 3, .age_ms = 9});
}

Test(prefix, refuses_what_was_refused)
{
    expect_illegal({READ(5, 5, 5)});
}

Test(prefix, keeps_what_was_seen_once)
{
    expect_legal({READ(4, 4, 4)}, {READ(5, 6, 5)}, {READ(6, 6, 5)});
    expect_illegal({READ(5, 6, 5)}, {READ(6, 4, 4)});
    expect_illegal({READ(5, 6, 5)}, {READ(6, 0, 0)});
}

#define UNANSWERED_DELETE {.kind = HISTORY_DELETE, .outcome = HISTORY_UNKNOWN}

Test(prefix, lets_a_deletion_without_an_answer_happen_once)
{
    expect_illegal({READ(5, 0, 0)}, UNANSWERED_DELETE);
    expect_legal(UNANSWERED_DELETE, {READ(4, 4, 4)}, {READ(5, 0, 0)});
    expect_illegal(UNANSWERED_DELETE, {READ(5, 0, 0)}, {READ(6, 4, 4)});
}

Test(prefix, lets_a_new_epoch_lose_only_what_was_not_acknowledged)
{
    expect_legal({READ(5, 6, 5)}, {.epoch = 2, READ(5, 4, 4)});
    expect_illegal({.epoch = 2, READ(5, 4, 4)}, {READ(5, 6, 5)});
    expect_illegal({READ(4, 4, 4)}, {.epoch = 2, READ(4, 0, 0)});
    expect_illegal({.epoch = 2, .revision = 3, .age_ms = 9});
}
