/*
 * The hub that tells watchers of changes, on every engine: who is told what,
 * who may be slow, and how long.
 */
#include "tests/kv/engines.h"

#include "tests/kv/listener.h"

/* -- what is told ---------------------------------------------------------- */

ENGINE_TEST(tells_the_changes_of_all_spaces)
{
    struct listener listener;

    HUB(hub, store->engine, 1000);
    listener_init(&listener, hub);
    kvs_watch_begin(&listener.watcher);
    cr_expect_str_eq(listener_told(&listener, 0), "");
    store_put(store, "a", "1");
    store->space = "other";
    store_put(store, "b", "2");
    store->space = "test";
    store_delete(store, "a", NULL);
    cr_expect_str_eq(listener_told(&listener, 3),
                     "1:test/a=1 2:other/b=2 3:test/a");
    cr_expect_eq(kvs_hub_watchers(hub), 1);
    kvs_watch_leave(&listener.watcher);
    listener_await_end(&listener, RPCRT_CANCELLED);
    cr_expect_eq(kvs_hub_watchers(hub), 0);
}

/* The hub has not read all of the log yet when the second one comes. */
ENGINE_TEST(tells_nothing_from_before_now)
{
    struct kvs_hub *hub = hub_open(store->engine, 1000);
    struct listener first;
    struct listener second;

    listener_init(&first, hub);
    listener_init(&second, hub);
    kvs_watch_begin(&first.watcher);
    (void)listener_told(&first, 0);
    listener_set_held(&first, true);
    store_put(store, "a", "1");
    listener_await_holding(&first);
    store_put(store, "a", "2");
    kvs_watch_begin(&second.watcher);
    listener_set_held(&first, false);
    cr_expect_str_eq(listener_told(&second, 2), "");
    store_put(store, "a", "3");
    cr_expect_str_eq(listener_told(&second, 3), "3:test/a=3");
    cr_expect_str_eq(listener_told(&first, 3),
                     "1:test/a=1 2:test/a=2 3:test/a=3");
    kvs_hub_close(hub);
    listener_await_end(&first, RPCRT_UNAVAILABLE);
    listener_await_end(&second, RPCRT_UNAVAILABLE);
}

/* Without a history the next write takes away what was not read yet. */
ENGINE_TEST_WITH(tells_everything_without_a_history, 0, TEST_SIZE)
{
    static const uint8_t key[] = "test\0a";
    struct kvs_hub *hub = hub_open(store->engine, 1000);
    struct listener listener;
    uint64_t last = 0;
    unsigned i;

    store_put(store, "b", "");
    listener_init(&listener, hub);
    listener.watcher.span = (struct kvs_span){{key, 6}, {key, 7}, false};
    kvs_watch_begin(&listener.watcher);
    (void)listener_told(&listener, 1);
    for (i = 0; i < 200; i++) {
        last = store_put(store, "a", "");
    }
    (void)listener_told(&listener, last);
    cr_expect_eq(listener.n_changes, 200);
    kvs_hub_close(hub);
    listener_await_end(&listener, RPCRT_UNAVAILABLE);
}

/* -- who is slow ----------------------------------------------------------- */

ENGINE_TEST(lets_who_has_no_room_go_on_later_and_nobody_wait)
{
    struct kvs_hub *hub = hub_open(store->engine, 1u << 20);
    struct listener slow;
    struct listener quick;

    listener_init(&slow, hub);
    listener_init(&quick, hub);
    kvs_watch_begin(&slow.watcher);
    kvs_watch_begin(&quick.watcher);
    (void)listener_told(&slow, 0);
    (void)listener_told(&quick, 0);
    listener_set_full(&slow, true);
    store_put(store, "a", "1");
    listener_await_refusal(&slow);
    store_put(store, "a", "2");
    cr_expect_str_eq(listener_told(&quick, 2), "1:test/a=1 2:test/a=2");
    cr_expect_str_eq(slow.text, "");
    listener_set_full(&slow, false);
    store_put(store, "a", "3");
    cr_expect_str_eq(listener_told(&slow, 3),
                     "1:test/a=1 2:test/a=2 3:test/a=3");
    kvs_hub_close(hub);
    listener_await_end(&slow, RPCRT_UNAVAILABLE);
    listener_await_end(&quick, RPCRT_UNAVAILABLE);
}

ENGINE_TEST(ends_who_takes_nothing_for_too_long)
{
    static char value[1000];
    struct listener listener;
    unsigned i;

    HUB(hub, store->engine, 100000);
    memset(value, 'v', sizeof(value) - 1);
    listener_init(&listener, hub);
    kvs_watch_begin(&listener.watcher);
    store_put(store, "a", "1");
    (void)listener_told(&listener, 1);
    listener_set_full(&listener, true);
    for (i = 0; i < 90; i++) {
        store_put(store, "a", value);
    }
    cr_expect_eq(kvs_hub_watchers(hub), 1);
    for (i = 0; i < 20; i++) {
        store_put(store, "a", value);
    }
    listener_await_end(&listener, RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_not_null(strstr(listener.why.text, "go on from revision 2"));
}

ENGINE_TEST_WITH(ends_who_is_slower_than_the_history_is_long, 10, TEST_SIZE)
{
    struct kvs_hub *hub = hub_open(store->engine, 1u << 20);
    struct listener slow;
    struct listener quick;
    unsigned i;

    listener_init(&slow, hub);
    listener_init(&quick, hub);
    kvs_watch_begin(&slow.watcher);
    kvs_watch_begin(&quick.watcher);
    (void)listener_told(&slow, 0);
    listener_set_full(&slow, true);
    store_put(store, "a", "x");
    listener_await_refusal(&slow);
    for (i = 0; i < 20; i++) {
        store_put(store, "a", "x");
    }
    /* What is not read yet for the others is kept until they are told more. */
    (void)listener_told(&quick, 21);
    (void)listener_told(&quick, store_put(store, "a", "x"));
    store_put(store, "a", "x");
    listener_set_full(&slow, false);
    listener_await_end(&slow, RPCRT_OUT_OF_RANGE);
    kvs_hub_close(hub);
    listener_await_end(&quick, RPCRT_UNAVAILABLE);
}

#define LATE 50u

/* Many come back at once, each from another revision; they catch up together.
 */
ENGINE_TEST(tells_each_who_is_behind_what_it_has_missed)
{
    static struct listener late[LATE];
    static char value[2000];
    struct kvs_hub *hub = hub_open(store->engine, 1000);
    unsigned i;

    memset(value, 'v', sizeof(value) - 1);
    for (i = 0; i < 5 * LATE; i++) {
        store_put(store, i % 2 == 0 ? "a" : "b", value);
    }
    for (i = 0; i < LATE; i++) {
        listener_init(&late[i], hub);
        late[i].watcher.revision = 1 + 5 * i;
        kvs_watch_begin(&late[i].watcher);
    }
    store_put(store, "a", "last");
    for (i = 0; i < LATE; i++) {
        (void)listener_told(&late[i], 5 * LATE + 1);
        cr_expect_eq(late[i].n_changes, 5 * (LATE - i) + 1);
    }
    kvs_hub_close(hub);
    for (i = 0; i < LATE; i++) {
        listener_await_end(&late[i], RPCRT_UNAVAILABLE);
    }
}

/* -- the end --------------------------------------------------------------- */

ENGINE_TEST(ends_all_when_the_server_drains)
{
    struct listener first;
    struct listener late;

    HUB(hub, store->engine, 1000);
    listener_init(&first, hub);
    listener_init(&late, hub);
    kvs_watch_begin(&first.watcher);
    (void)listener_told(&first, 0);
    kvs_hub_drain(hub);
    listener_await_end(&first, RPCRT_UNAVAILABLE);
    kvs_watch_begin(&late.watcher);
    listener_await_end(&late, RPCRT_UNAVAILABLE);
}
