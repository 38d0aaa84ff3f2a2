/*
 * An actor's shard is stored, and processes of all versions must agree on it.
 */
#include "actor/system.h"

#include <criterion/criterion.h>

Test(shards, never_change)
{
    static const struct {
        const char *service;
        const char *key;
        unsigned shard;
    } known[] = {
        {"", "", 12},
        {"bank.v1.Account", "", 47},
        {"bank.v1.Account", "ada", 15},
        {"bank.v1.Account", "a/b", 15},
        {"bank.v1.Account", "Zo\xc3\xab aus K\xc3\xb6ln", 47},
        {"bank.v1.Account", "\xff\x80 high bytes", 41},
        {"shop.v1.Order", "order-0123456789abcdef", 13},
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        unsigned shard = rpcrt__shard_of(known[i].service, known[i].key);

        cr_expect_eq(shard, known[i].shard, "row %zu: shard %u", i, shard);
    }
}
