/*
 * What an operator sees of a member that is at work: kv.v1.Cluster.WatchMember.
 */
#include "kv/store/model.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/kv.client.h"
#include "support/daemon.h"
#include "support/stack.h"
#include "support/trio.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

/* A client with one call, and the stack that it calls. */
struct watcher {
    struct stack *stack;
    struct rpcrt_channel *channel;
    struct rpcrt_call *watch;
    struct rpcrt_call *put;
};

static struct rpcrt_call *
call_make(const struct watcher *watcher, const char *token)
{
    struct rpcrt_call *call = NULL;
    char text[64];

    cr_assert_eq(rpcrt_call_new(watcher->channel, 20000, &call), RPCRT_OK);
    (void)snprintf(text, sizeof(text), "Bearer %s", token);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", text),
                 RPCRT_OK);
    return call;
}

static void
watcher_open(struct watcher *watcher)
{
    const struct stack_options options = {
        .engine = "raft", .transport = "inproc", .size_max = 64u << 20};

    watcher->stack = stack_start(&options);
    cr_assert_eq(rpcrt_channel_new(stack_address(watcher->stack, STACK_KV),
                                   NULL, &watcher->channel),
                 RPCRT_OK, "%s", rpcrt_last_error());
    watcher->watch = call_make(watcher, "keeper");
    watcher->put = call_make(watcher, "owner");
}

static void
watcher_close(struct watcher *watcher)
{
    rpcrt_call_free(watcher->watch);
    rpcrt_call_free(watcher->put);
    rpcrt_channel_free(watcher->channel);
    stack_stop(watcher->stack);
}

#define WATCHER(...) OPEN(watcher, __VA_ARGS__)

static const Kv__V1__MemberNews *
next(const struct watcher *watcher)
{
    const Kv__V1__MemberNews *news = NULL;

    cr_assert(kv_cluster_watch_member_next(watcher->watch, &news), "%s",
              rpcrt_call_message(watcher->watch));
    return news;
}

static void
put(const struct watcher *watcher)
{
    static char key[] = "key";
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply = NULL;

    request.key.data = (uint8_t *)key;
    request.key.len = 3;
    cr_assert_eq(kv_put(watcher->put, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(watcher->put));
}

/* News that begin anew: the end of the log, and then how the member is. */
static const Kv__V1__MemberStatus *
expect_whole(const Kv__V1__MemberNews *news)
{
    const Kv__V1__MemberEvent *last;
    size_t i;

    cr_assert_gt(news->n_events, 1);
    last = news->events[news->n_events - 1];
    cr_assert_eq(last->event_case, KV__V1__MEMBER_EVENT__EVENT_STATUS);
    for (i = 0; i + 1 < news->n_events; i++) {
        const Kv__V1__MemberEvent *event = news->events[i];

        cr_assert_eq(event->event_case, KV__V1__MEMBER_EVENT__EVENT_ENTRY);
        cr_expect_eq(event->entry->index,
                     last->status->last + i + 2 - news->n_events);
        cr_expect_gt(event->entry->term, 0);
    }
    return last->status;
}

/* Whether these first news are of a follower that has heard from its leader. */
static bool
is_following(const Kv__V1__MemberNews *news)
{
    const Kv__V1__MemberStatus *status =
        news->n_events > 1 ? expect_whole(news) : NULL;

    return status != NULL && status->role == KV__V1__CLUSTER_ROLE__FOLLOWER &&
           status->leader != 0;
}

Test(members, show_a_write_until_it_counts, .timeout = 60)
{
    Kv__V1__WatchMemberRequest request = KV__V1__WATCH_MEMBER_REQUEST__INIT;
    const Kv__V1__MemberNews *news;
    const Kv__V1__MemberStatus *status;
    struct watcher watcher;
    uint64_t entry = 0;
    uint64_t received = 0;
    uint64_t last;
    unsigned n_tries = 0;
    bool done = false;
    size_t i;

    watcher_open(&watcher);
    kv_cluster_watch_member_open(watcher.watch, &request);
    news = next(&watcher);
    /* On a slow machine it may be behind, or elected by now: then in another cluster. */
    while (!is_following(news)) {
        cr_assert_lt(n_tries++, 10);
        watcher_close(&watcher);
        watcher_open(&watcher);
        kv_cluster_watch_member_open(watcher.watch, &request);
        news = next(&watcher);
    }
    status = expect_whole(news);
    cr_assert_not_null(news->cluster);
    cr_expect_eq(news->cluster->n_members, 3);
    last = status->last;
    put(&watcher);
    while (!done) {
        news = next(&watcher);
        for (i = 0; i < news->n_events && !done; i++) {
            const Kv__V1__MemberEvent *event = news->events[i];

            cr_expect_leq(event->time_us, news->now_us);
            if (event->event_case == KV__V1__MEMBER_EVENT__EVENT_RECEIVED &&
                event->received->n_entries > 0) {
                received = event->received->index + event->received->n_entries;
            } else if (event->event_case == KV__V1__MEMBER_EVENT__EVENT_ENTRY &&
                       event->entry->kind ==
                           KV__V1__CLUSTER_ENTRY__KIND__WRITES) {
                entry = event->entry->index;
                cr_expect_geq(received, entry, "an entry that nobody has sent");
            } else if (event->event_case ==
                       KV__V1__MEMBER_EVENT__EVENT_STATUS) {
                done = entry > last && event->status->applied >= entry;
            }
        }
    }
    watcher_close(&watcher);
}

static void
write_many(struct kvs_engine *engine, unsigned n)
{
    const struct kvs_op put = {.kind = KVS_OP_PUT,
                               .key = kvs_slice_text("key")};
    const struct kvs_txn txn = {.then = {&put, 1}};
    struct kvs_pool pool = {.blocks = NULL};

    while (n-- > 0) {
        struct kvs_write write = {.memory = kvs_pool_memory(&pool)};

        cr_assert_eq(kvs_engine_write_wait(engine, &txn, &write), RPCRT_OK,
                     "%s", write.error.text);
    }
    kvs_pool_reset(&pool);
}

/* A member in a cluster of three, without a server that listens. */
struct inside {
    char folder[64];
    struct kvs_service service;
    struct rpcrt_server *server;
    struct kvs_node *node;
    struct trio *trio;
    uint64_t place;
    struct kvs_observed events[KVS_OBSERVED_MAX];
    size_t n;
    uint64_t missed;
};

static void
inside_observe(struct inside *inside)
{
    inside->n = kvs_node_observe(inside->node, &inside->place, inside->events,
                                 &inside->missed);
}

static struct inside *
inside_open(void)
{
    struct inside *inside = calloc(1, sizeof(*inside));
    const struct trio_options options = {.folder = inside->folder,
                                         .history = 1000};

    daemon_folder_make(inside->folder);
    cr_assert_eq(rpcrt_server_new(NULL, &inside->server), RPCRT_OK);
    inside->trio = trio_open(&options, inside->server, &inside->service);
    inside->node = inside->service.cluster->node;
    cr_assert(kvs_node_watch(inside->node));
    inside_observe(inside);
    return inside;
}

static void
inside_close(struct inside *inside)
{
    kvs_node_unwatch(inside->node);
    rpcrt_server_free(inside->server);
    trio_close(inside->trio);
    daemon_folder_remove(inside->folder);
    free(inside);
}

/* Nobody waits for them: they are told that they have missed something, and go on
 * with how the member is then. */
Test(members, tell_slow_watchers_of_the_gap, .timeout = 60)
{
    struct inside *inside = inside_open();
    const struct kvs_observed *events = inside->events;

    cr_expect_eq(inside->missed, 0);
    write_many(inside->service.engine, KVS_OBSERVED_MAX);
    inside_observe(inside);
    cr_expect_gt(inside->missed, KVS_OBSERVED_MAX);
    cr_assert_gt(inside->n, 1);
    cr_expect_eq(events[0].event.event_case, KV__V1__MEMBER_EVENT__EVENT_ENTRY);
    cr_expect_eq(events[inside->n - 1].event.event_case,
                 KV__V1__MEMBER_EVENT__EVENT_STATUS);
    cr_expect_eq(events[inside->n - 2].entry.index,
                 events[inside->n - 1].status.last);
    inside_close(inside);
}

/* Its election time is a second, and up to two. */
Test(members, elect_slowly_for_who_watches, .timeout = 60)
{
    struct inside *inside = inside_open();
    int64_t left_ms[2];
    unsigned i;

    for (i = 0; i < 2; i++) {
        const struct kvs_observed *last;

        kvs_node_slow_down(inside->node, i == 0 ? 100 : 1);
        inside->place = 0;
        inside_observe(inside);
        last = &inside->events[inside->n - 1];
        cr_expect_eq(last->status.slowdown, i == 0 ? 100 : 1);
        left_ms[i] =
            (int64_t)(last->status.timer_us - last->event.time_us) / 1000;
    }
    cr_expect_gt(left_ms[0], 50000);
    cr_expect_leq(left_ms[0], 200000);
    cr_expect_leq(left_ms[1], 2000);
    inside_close(inside);
}

Test(members, are_watched_by_operators_alone, .timeout = 60)
{
    Kv__V1__WatchMemberRequest request = KV__V1__WATCH_MEMBER_REQUEST__INIT;
    const Kv__V1__MemberNews *news = NULL;

    WATCHER(watcher);
    CALL_OF(call, call_make(&watcher, "owner"));
    kv_cluster_watch_member_open(call, &request);
    cr_expect(!kv_cluster_watch_member_next(call, &news));
    cr_expect_eq(kv_cluster_watch_member_finish(call), RPCRT_PERMISSION_DENIED);
}

Test(members, are_slowed_down_only_if_that_is_allowed, .timeout = 60)
{
    Kv__V1__SlowDownRequest request = KV__V1__SLOW_DOWN_REQUEST__INIT;
    const Kv__V1__SlowDownReply *reply = NULL;

    WATCHER(watcher);
    request.slowdown = 10;
    cr_expect_eq(kv_cluster_slow_down(watcher.watch, &request, &reply),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(kv_cluster_slow_down(watcher.put, &request, &reply),
                 RPCRT_PERMISSION_DENIED);
}
