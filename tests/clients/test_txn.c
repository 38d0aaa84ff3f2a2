/*
 * How kvctl txn reads its words: only --to makes a range of a `del`, and nothing is quoted.
 */
#include "clients/front.h"

#include <stdio.h>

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

Test(txn_quotes, around_a_key_or_value_are_rejected, .timeout = 60)
{
    static const char *const cases[][2] = {
        {"--if", "value owner = \"Ann Lee\""}, {"--if", "value owner != ''"},
        {"--if", "version \"owner\" = 0"},     {"--then", "put \"team a\" new"},
        {"--then", "put owner 'Bo'"},          {"--else", "get 'owner'"},
        {"--then", "del \"owner\""},           {"--then", "del ! --to \"b\""}};

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *[]){"--engine", "memory", NULL}));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT_EXIT(&front, 2,
                    KVCTL(&front, "txn", "--then", "put a 1", cases[i][0],
                          cases[i][1]));
        EXPECT_IN(front.result.err, "is in quotes");
        EXPECT_IN(front.result.err, cases[i][1]);
    }
    EXPECT_EXIT(&front, 0, KVCTL(&front, "range"));
    EXPECT_OUT(&front, "");
}

Test(txn_quotes, elsewhere_are_text, .timeout = 60)
{
    static const char *const values[] = {"{\"a\": \"b c\"}", "\"Hi\", she said",
                                         "a 15\"",           "\"",
                                         "'tis 15\"",        "level"};
    char put[64];
    char compare[64];

    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *[]){"--engine", "memory", NULL}));
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        (void)snprintf(put, sizeof(put), "put ann's %s", values[i]);
        (void)snprintf(compare, sizeof(compare), "value ann's = %s", values[i]);
        EXPECT_EXIT(&front, 0, KVCTL(&front, "txn", "--then", put));
        EXPECT_EXIT(&front, 0, KVCTL(&front, "txn", "--if", compare));
        EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "ann's"));
        EXPECT_OUT(&front, values[i]);
    }
}

Test(txn_quotes, that_begin_a_key_and_never_close_are_text, .timeout = 60)
{
    BARE_FRONT(front);
    cr_assert(
        front_store(&front, (const char *[]){"--engine", "memory", NULL}));
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "txn", "--if", "version 's-Hertogenbosch = 0",
                      "--then", "put 's-Hertogenbosch it's"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "'s-Hertogenbosch"));
    EXPECT_OUT(&front, "it's");
    EXPECT_EXIT(&front, 0,
                KVCTL(&front, "txn", "--then", "del 's-a --to 's-b"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "txn", "--then", "put ' quote"));
    EXPECT_EXIT(&front, 0, KVCTL(&front, "get", "'"));
    EXPECT_OUT(&front, "quote");
}
