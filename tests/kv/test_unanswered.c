/*
 * The rule of fitness. The suites `sim` and `illnesses` try it on servers.
 */
#include "kv/store/unanswered.h"

#include <criterion/criterion.h>

static struct kvs_unanswered requests;

static void
overdue_make(void)
{
    kvs_unanswered_enter(&requests);
    cr_assert(!kvs_unanswered_tick(&requests, KVS_UNANSWERED_MS - 1));
    cr_assert(kvs_unanswered_tick(&requests, 1));
}

Test(unanswered, an_idle_server_is_never_overdue)
{
    cr_expect(!kvs_unanswered_tick(&requests, INT32_MAX));
}

Test(unanswered,
     one_request_that_waits_does_not_count_while_others_are_answered)
{
    kvs_unanswered_enter(&requests);
    for (int i = 0; i < 10; i++) {
        cr_assert(!kvs_unanswered_tick(&requests, KVS_UNANSWERED_MS - 1));
        kvs_unanswered_answer(&requests);
        cr_assert(!kvs_unanswered_tick(&requests, 1));
    }
}

Test(unanswered, requests_stay_overdue_until_an_answer_is_quick)
{
    overdue_make();
    kvs_unanswered_answer(&requests);
    cr_assert(kvs_unanswered_tick(&requests, 1));
    cr_assert(kvs_unanswered_tick(&requests, KVS_QUICK_MS));
    kvs_unanswered_answer(&requests);
    cr_assert(kvs_unanswered_tick(&requests, 1));
    cr_assert(kvs_unanswered_tick(&requests, KVS_QUICK_MS - 1));
    kvs_unanswered_answer(&requests);
    cr_expect(!kvs_unanswered_tick(&requests, 1));
}

Test(unanswered, nothing_is_overdue_once_the_clients_have_left)
{
    overdue_make();
    kvs_unanswered_leave(&requests);
    cr_expect(!kvs_unanswered_tick(&requests, 1));
}
