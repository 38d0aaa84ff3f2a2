/*
 * In a txn, only --to makes a range of a `del`.
 */
#include "clients/front.h"

Test(txn_del, takes_three_keys_for_no_range, .timeout = 60)
{
    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *[]){"--engine", "memory", NULL}));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "put", "m", "kept"));
    EXPECT_EXIT(&front, 2, KVCTL(&front, "txn", "--then", "del a b z"));
    EXPECT_EXIT(&front, 2, KVCTL(&front, "txn", "--then", "del a --to"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "m"));
    EXPECT_IN(front.result.out, "kept");
}
