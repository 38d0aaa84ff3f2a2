/*
 * Rights that are taken away while somebody uses them: streams end, those that a
 * cache passes on, too, and everything else goes on.
 */
#include "tests/support/daemon.h"
#include "tests/support/probe.h"
#include "tests/support/tokens.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "kv/v1/kv.client.h"
#include "kv/v1/lease.client.h"

static struct {
    char folder[64];
    char tokens[96];
    struct daemon store;
    struct rpcrt_channel *channel;
} self;

/* Say what two tokens open; "": nothing. */
static void
tokens_write(const char *ann, const char *bob)
{
    char text[512] = "";

    token_line("red", "operator's", "operator", text, sizeof text);
    if (ann != NULL) {
        token_line("red", "ann's", ann, text, sizeof text);
    }
    if (bob != NULL) {
        token_line("red", "bob's", bob, text, sizeof text);
    }
    daemon_file_write(self.tokens, text);
}

static void
start(void)
{
    const char *const arguments[] = {
        "--listen", "tcp://127.0.0.1:0", "--engine", "memory",
        "--tokens", self.tokens,         NULL};

    daemon_folder_make(self.folder);
    (void)snprintf(self.tokens, sizeof self.tokens, "%s/tokens", self.folder);
    tokens_write("", "");
    cr_assert(daemon_start(&self.store, "KVD", arguments, NULL));
    self.channel = bed_channel(self.store.address, NULL);
}

static void
end(void)
{
    rpcrt_channel_free(self.channel);
    cr_expect_eq(daemon_end(&self.store, SIGTERM), 0);
    daemon_folder_remove(self.folder);
}

TestSuite(rights, .init = start, .fini = end, .timeout = 60);

static struct rpcrt_call *
call_of(struct rpcrt_channel *channel, const char *token)
{
    struct rpcrt_call *call = bed_call(channel, BED_TIMEOUT_MS);
    char value[64];

    (void)snprintf(value, sizeof value, "Bearer %s", token);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", value),
                 RPCRT_OK);
    return call;
}

/* Open a watch, and wait until it stands. */
static struct rpcrt_call *
watch(struct rpcrt_channel *channel, const char *token)
{
    struct rpcrt_call *call = call_of(channel, token);
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;
    const Kv__V1__WatchReply *reply;
    uint8_t key[] = "a";

    request.key = (ProtobufCBinaryData){.len = 1, .data = key};
    kv_watch_open(call, &request);
    cr_assert(kv_watch_next(call, &reply), "%s", rpcrt_call_message(call));
    return call;
}

static void
put(const char *token)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    uint8_t key[] = "a";

    CALL_OF(call, call_of(self.channel, token));
    request.key = (ProtobufCBinaryData){.len = 1, .data = key};
    expect_ok(call, kv_put(call, &request, &reply));
}

static void
expect_gone(struct rpcrt_call *call)
{
    const Kv__V1__WatchReply *reply;

    cr_expect_not(kv_watch_next(call, &reply), "it goes on");
    expect_code(call, RPCRT_UNAUTHENTICATED, kv_watch_finish(call));
    rpcrt_call_free(call);
}

static void
expect_there(struct rpcrt_call *call)
{
    const Kv__V1__WatchReply *reply;

    put("operator's");
    cr_expect(kv_watch_next(call, &reply), "%s", rpcrt_call_message(call));
    rpcrt_call_free(call);
}

Test(rights, to_watch_end_when_the_token_is_taken_away)
{
    struct rpcrt_call *ann = watch(self.channel, "ann's");
    struct rpcrt_call *bob = watch(self.channel, "bob's");

    tokens_write(NULL, "");
    cr_assert_eq(kill(self.store.pid, SIGHUP), 0);
    expect_gone(ann);
    expect_there(bob);
}

Test(rights, to_keep_a_lease_end_when_the_token_may_only_read)
{
    struct rpcrt_call *ann = call_of(self.channel, "ann's");
    struct rpcrt_call *bob = watch(self.channel, "bob's");
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply;

    kv_lease_keep_alive_open(ann);
    cr_assert(kv_lease_keep_alive_send(ann, &request));
    cr_assert(kv_lease_keep_alive_next(ann, &reply));
    tokens_write("read-only", "");
    cr_assert_eq(kill(self.store.pid, SIGHUP), 0);
    cr_expect_not(kv_lease_keep_alive_next(ann, &reply));
    expect_code(ann, RPCRT_UNAUTHENTICATED, kv_lease_keep_alive_finish(ann));
    rpcrt_call_free(ann);
    expect_there(bob);
}

/* -- behind a cache -------------------------------------------------------- */

static struct {
    char tokens[96];
    char token[96]; /* the cache's own at the store */
    struct daemon daemon;
    struct rpcrt_channel *channel;
} cache;

/* Start one for clients with such a file of tokens. */
static void
cache_start(const char *tokens)
{
    const char *const arguments[] = {
        "--listen",         "tcp://127.0.0.1:0",  "--cache-of",
        self.store.address, "--cache-token-file", cache.token,
        "--tokens",         cache.tokens,         NULL};

    (void)snprintf(cache.tokens, sizeof cache.tokens, "%s/cache.tokens",
                   self.folder);
    (void)snprintf(cache.token, sizeof cache.token, "%s/cache.token",
                   self.folder);
    daemon_file_write(cache.tokens, tokens);
    daemon_file_write(cache.token, "operator's\n");
    cr_assert(daemon_start(&cache.daemon, "KVD", arguments, NULL));
    cache.channel = bed_channel(cache.daemon.address, NULL);
}

static void
cache_end(void)
{
    rpcrt_channel_free(cache.channel);
    cr_expect_eq(daemon_end(&cache.daemon, SIGTERM), 0);
}

/* At a cache its own file counts for clients; the store's for the cache. */
Test(rights, to_watch_end_behind_a_cache_too)
{
    char text[512] = "";
    struct rpcrt_call *ann;
    struct rpcrt_call *bob;

    token_line("red", "ann's", "", text, sizeof text);
    token_line("red", "bob's", "", text, sizeof text);
    cache_start(text);
    ann = watch(cache.channel, "ann's");
    bob = watch(cache.channel, "bob's");

    text[0] = '\0';
    token_line("red", "bob's", "", text, sizeof text);
    daemon_file_write(cache.tokens, text);
    cr_assert_eq(kill(cache.daemon.pid, SIGHUP), 0);
    expect_gone(ann);
    expect_there(bob);
    cache_end();
}

static void
store_1000_bytes(const char *token)
{
    Kv__V1__StoreRequest request = KV__V1__STORE_REQUEST__INIT;
    const Kv__V1__StoreReply *reply;
    uint8_t value[1000] = "";

    CALL_OF(call, call_of(cache.channel, token));
    request.value = (ProtobufCBinaryData){.len = sizeof value, .data = value};
    expect_ok(call, kv_store(call, &request, &reply));
}

static void
quota(const char *space, const char *max, struct daemon_result *ret_result)
{
    const char *const arguments[] = {"--address",
                                     self.store.address,
                                     "--token-file",
                                     cache.token,
                                     "quota",
                                     space,
                                     max == NULL ? NULL : "--max",
                                     max,
                                     NULL};

    daemon_run("KVCTL", arguments, NULL, ret_result);
    cr_assert_eq(ret_result->exit_code, 0, "%s", ret_result->err);
}

/* Stored values are in no namespace, but count for that of who stored them. */
Test(rights, to_room_are_those_of_who_stores_behind_a_cache)
{
    struct daemon_result result;
    char text[512] = "";

    token_line("red", "ann's", "", text, sizeof text);
    token_line("blue", "bob's", "", text, sizeof text);
    cache_start(text);
    quota("red", "1M", &result);
    quota("blue", "1M", &result);
    store_1000_bytes("ann's");
    store_1000_bytes("bob's");
    store_1000_bytes("ann's");
    quota(NULL, NULL, &result);
    cr_expect_str_eq(result.out, "blue\t1032\t1048576\nred\t2064\t1048576\n");
    cache_end();
}
