/*
 * A remote watch that is reopened for a new token tells its watcher, because the store
 * may have gone back in time meanwhile. test_cache_engine.c has what a cache then does.
 */
#include "common/reloadables.h"
#include "kv/remote/remote.h"
#include "tests/support/daemon.h"
#include "tests/support/probe.h"
#include "tests/support/service_fixture.h"

static atomic_uint n_updates;
static atomic_uint n_resumed;
static atomic_uint n_ends;

static enum rpcrt_code
take(struct kvs_watcher *watcher, const struct kvs_watch_update *update)
{
    (void)watcher;
    n_resumed += update->is_resumed;
    n_updates++;
    return RPCRT_OK;
}

static void
end(struct kvs_watcher *watcher, const struct common_error *why)
{
    (void)watcher;
    (void)why;
    n_ends++;
}

static void
put(struct kvs_remote *remote)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    struct rpcrt_call *call;
    uint8_t key[] = "a";

    cr_assert_eq(
        kvs_remote_call(remote, kvs_slice_text("red"), BED_TIMEOUT_MS, &call),
        RPCRT_OK);
    request.key = (ProtobufCBinaryData){1, key};
    expect_ok(call, kv_put(call, &request, &reply));
    rpcrt_call_free(call);
}

/* Write until `n` more updates have arrived. */
static void
await_updates(struct kvs_remote *remote, unsigned n)
{
    for (unsigned wanted = n_updates + n; n_updates < wanted;) {
        cr_assert_eq(n_ends, 0);
        put(remote);
        bed_sleep_ms(5);
    }
}

Test(new_token, marks_the_first_update_of_a_reopened_watch, .timeout = 60)
{
    static const struct token_entry lines[] = {{"old", "old", "operator"},
                                               {"new", "new", "operator"},
                                               {.words = NULL}};
    static const struct kvs_watcher_ops ops = {take, end};
    struct kvs_watcher watcher = {.ops = &ops,
                                  .span = {{(const uint8_t *)"red\0a", 5},
                                           {(const uint8_t *)"red\0b", 5},
                                           false}};
    struct kv_fixture kv = {.server = NULL};
    struct common_link link = {.address = NULL};
    struct kvs_remote *remote;
    struct common_error error;

    DAEMON_FOLDER(folder);
    kv.service.tokens = kv_fixture_tokens(folder, lines);
    kv_fixture_start(&kv, 1000, NULL);
    link.address = rpcrt_server_address(kv.server, 0);
    link.token_file = fixture_file(folder, "token", "old");
    cr_assert_eq(kvs_remote_open(&link, &error, &remote), RPCRT_OK);
    cr_assert_eq(kvs_remote_hub_open(remote, &error, &watcher.hub), RPCRT_OK);
    put(remote);
    kvs_watch_begin(&watcher);
    await_updates(remote, 2);
    cr_expect_eq(n_resumed, 0);

    (void)fixture_file(folder, "token", "new");
    cr_assert_eq(common_reloadables_check(&error), RPCRT_OK, "%s", error.text);
    cr_assert_eq(common_reloadables_apply(&error), RPCRT_OK, "%s", error.text);
    /* Updates of the old stream may still be waiting. */
    for (unsigned i = 0; i < 100 && n_resumed == 0; i++) {
        await_updates(remote, 1);
    }
    await_updates(remote, 2);
    cr_expect_eq(n_resumed, 1);

    kvs_watch_leave(&watcher);
    bed_await(&n_ends, 1);
    kvs_hub_close(watcher.hub);
    kvs_engine_close(kvs_remote_engine(remote));
    kv_fixture_stop(&kv);
    common_tokens_free(kv.service.tokens);
}
