/*
 * Who watches may have seen more at another member than this one has.
 */
#include "kv/cluster/members.h"
#include "support/reader.h"

#include <criterion/criterion.h>

#define ROUNDS 50u

static uint64_t
put(struct reader *reader, const char *value)
{
    const Kv__V1__RangeReply *reply = NULL;

    cr_assert_eq(reader_put(reader, "key", value), RPCRT_OK, "%s",
                 rpcrt_call_message(reader->call));
    cr_assert_eq(reader_get(reader, "key", 0, &reply), RPCRT_OK);
    return reply->header->revision;
}

/* Wait for the change of a revision, at a member. */
static void
expect_change(const struct group *group, unsigned member, uint64_t revision)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    const Kv__V1__WatchReply *reply = NULL;
    char key[] = "key";

    READER(watcher, group, member);
    request.key.data = (uint8_t *)key;
    request.key.len = 3;
    request.revision = revision;
    kv_watch_open(watcher.call, &request);
    do {
        cr_assert(kv_watch_next(watcher.call, &reply), "%s",
                  rpcrt_call_message(watcher.call));
    } while (reply->n_changes == 0);
    cr_expect_eq(reply->changes[0]->mod_revision, revision);
    rpcrt_call_cancel(watcher.call);
}

/* What waited for the disk when all were killed had been shown. */
Test(watches, go_on_where_they_were_when_all_members_come_back, .timeout = 120)
{
    struct reader writer;
    uint64_t seen = 0;
    unsigned i;

    CLUSTER(group, 3, NULL);
    reader_open(&writer, &group, 0);
    for (i = 0; i < 50; i++) {
        seen = put(&writer, "seen");
    }
    reader_close(&writer);
    for (i = 0; i < 3; i++) {
        group_end(&group, i, SIGKILL);
    }
    for (i = 0; i < 3; i++) {
        group_start(&group, i);
    }
    for (i = 0; i < 3; i++) {
        expect_change(&group, i, seen);
    }
    reader_open(&writer, &group, 1);
    cr_expect_eq(put(&writer, "new"), seen + 1);
    for (i = 0; i < 3; i++) {
        expect_change(&group, i, seen + 1);
    }
    reader_close(&writer);
}

/* OUT_OF_RANGE would say that his history is gone, and he had to read all keys
 * anew. */
Test(watches, go_on_at_any_member, .timeout = 120)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    char key[] = "key";
    unsigned i;

    CLUSTER(group, 3, NULL);
    READER(writer, &group, 0);
    request.key.data = (uint8_t *)key;
    request.key.len = 3;
    for (i = 0; i < ROUNDS; i++) {
        const Kv__V1__WatchReply *reply = NULL;

        READER(watcher, &group, i % 3);
        request.revision = put(&writer, "seen") + 1;
        kv_watch_open(watcher.call, &request);
        (void)put(&writer, "new");
        do {
            cr_assert(kv_watch_next(watcher.call, &reply), "%s",
                      rpcrt_call_message(watcher.call));
        } while (reply->n_changes == 0);
        cr_expect_eq(reply->changes[0]->mod_revision, request.revision);
        rpcrt_call_cancel(watcher.call);
    }
}

/* The others may change what he watches. */
Test(watches, end_at_a_member_that_is_cut_off, .timeout = 120)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    const Kv__V1__WatchReply *reply = NULL;
    char key[] = "key";

    CLUSTER(group, 3, NULL);
    READER(watcher, &group, 2);
    request.key.data = (uint8_t *)key;
    request.key.len = 3;
    rpcrt_call_set_timeout(watcher.call, 0);
    kv_watch_open(watcher.call, &request);
    cr_assert(kv_watch_next(watcher.call, &reply));
    group_isolate(&group, 2);
    while (kv_watch_next(watcher.call, &reply)) {
    }
    cr_expect_eq(kv_watch_finish(watcher.call), RPCRT_UNAVAILABLE);
    cr_expect_not_null(strstr(rpcrt_call_message(watcher.call), "no leader"));
    group_rejoin(&group, 2);
    do { /* until it has heard of the leader */
        kv_watch_open(watcher.call, &request);
    } while (!kv_watch_next(watcher.call, &reply));
    rpcrt_call_cancel(watcher.call);
}
