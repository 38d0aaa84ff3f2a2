/*
 * Tests whose clients have names, with and without certificates. names.sh runs them.
 */
#include "support/lent.client.h"
#include "support/lent.server.h"

#include <rpcrt/test.h>

typedef Test__Lent__Item Item;

static void
count_key(void *n, const char *key, const char *value, size_t size)
{
    (void)value, (void)size;
    *(uint32_t *)n += strncmp(key, "test-", 5) == 0;
}

/* Reply with the client's name, and the number of its keys that begin with "test-". */
static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const Item *request, Item *reply)
{
    const char *name = rpcrt_ctx_peer_name(ctx);

    (void)self, (void)request;
    cr_expect_eq(rpcrt_ctx_caller(ctx, NULL), name);
    reply->text = name != NULL ? name : "nobody";
    rpcrt_ctx_each_metadata(ctx, count_key, &reply->size);
    return RPCRT_OK;
}

static enum rpcrt_code
watch(void *self, struct rpcrt_ctx *ctx, const Item *request)
{
    Item item = TEST__LENT__ITEM__INIT;

    (void)get(self, ctx, request, &item);
    return lent_watch_reply(ctx, &item);
}

static const struct lent_service service = {.get = get, .watch = watch};
static Item request = TEST__LENT__ITEM__INIT;
static const Item *reply;

static void
expect_name(struct rpcrt_call *call, const char *name)
{
    RPCRT_ASSERT_OK(call, lent_get(call, &request, &reply));
    cr_assert_str_eq(reply->text, name);
}

Test(right, clients_keep_their_names)
{
    struct rpcrt_call *nobody = RPCRT_TEST_SERVE(lent_serve, &service, NULL);
    char name[] = "Zoë, Ltd ";
    struct rpcrt_call *zoe = rpcrt_test_call_as(name);
    struct rpcrt_call *shop = rpcrt_test_call_as("shop");

    name[0] = '?';
    for (int i = 0; i < 2; i++) {
        expect_name(zoe, "Zoë, Ltd ");
        expect_name(nobody, "nobody");
        expect_name(shop, "shop");
    }
    cr_assert_eq(reply->size, 0, "a gateway would pass the key on");
    expect_name(rpcrt_test_call_as(NULL), "nobody");
    lent_watch_open(shop, &request);
    RPCRT_ASSERT_NEXT(shop, lent_watch_next(shop, &reply));
    RPCRT_ASSERT_JSON(reply, {"text": "shop"});
}

static enum rpcrt_code
require_name(void *arg, struct rpcrt_ctx *ctx)
{
    (void)arg;
    return rpcrt_ctx_peer_name(ctx) != NULL ? RPCRT_OK : RPCRT_UNAUTHENTICATED;
}

Test(right, an_interceptor_sees_the_name)
{
    const struct rpcrt_server_interceptor guard = {.begin = require_name};

    RPCRT_ASSERT_OK(
        NULL, rpcrt_server_add_interceptor(rpcrt_test_server(NULL), &guard));
    (void)RPCRT_TEST_SERVE(lent_serve, &service, NULL);
    RPCRT_ASSERT_SURVIVES_ALL(rpcrt_test_call_as("shop"), "", &lent_rpc);
}

/* A client that knows all but one digit of the key has no name. */
Test(right, another_key_gives_no_name)
{
    struct rpcrt_call *call = RPCRT_TEST_SERVE(lent_serve, &service, NULL);
    char key[64];

    cr_assert_null(rpcrt__test_name_key());
    (void)rpcrt_test_call_as("shop");
    (void)snprintf(key, sizeof key, "%s", rpcrt__test_name_key());
    (void)fprintf(stderr, "key: %s\n", key);
    key[20] = 'x';
    RPCRT_ASSERT_OK(NULL, rpcrt_call_set_metadata_text(call, key, "shop"));
    expect_name(call, "nobody");
    cr_assert_eq(reply->size, 1);
}

/* Take the steps of `man rpcrt_test`, with a listener at `address` unless it is NULL. */
static struct rpcrt_call *
call_with_certificate(const char *address, bool if_needed)
{
    const struct rpcrt_tls tls = {
        .ca_file = "own.pem", .cert_file = "own.pem", .key_file = "own.key"};
    const struct rpcrt_channel_options options = {.tls = &tls,
                                                  .tls_if_needed = if_needed};
    struct rpcrt_server *server = rpcrt_test_server(NULL);

    RPCRT_ASSERT_OK(NULL, lent_serve(server, &service, NULL));
    RPCRT_ASSERT_OK(NULL, rpcrt_http_enable(server, NULL));
    RPCRT_ASSERT_OK(NULL, rpcrt_server_listen(server, "inproc://plain", NULL));
    if (address != NULL) {
        RPCRT_ASSERT_OK(NULL, rpcrt_server_listen(server, address, &tls));
    }
    (void)rpcrt_test_channel(&options);
    return rpcrt_test_call();
}

Test(right, certificate_on_the_native_port)
{
    expect_name(call_with_certificate("tls+tcp://127.0.0.1:0", false),
                "certified");
}

Test(right, certificate_on_the_http_port)
{
    const char *transport = getenv("RPCRT_TEST_TRANSPORT");
    bool is_connect = transport != NULL && strcmp(transport, "connect") == 0;

    expect_name(call_with_certificate("https://127.0.0.1:0", false),
                "certified");
    cr_assert_eq(*rpcrt_channel_address(rpcrt_test_channel(NULL)),
                 is_connect ? 'c' : 'g');
}

Test(right, certificate_only_if_needed)
{
    expect_name(call_with_certificate(NULL, true), "nobody");
}

Test(wrong, certificate_without_a_listener)
{
    (void)call_with_certificate(NULL, false);
}

Test(wrong, empty_name)
{
    (void)rpcrt_test_call_as("");
}

Test(wrong, name_for_another_server)
{
    cr_assert_eq(setenv("RPCRT_TEST_ADDRESS", "inproc://other", 1), 0);
    (void)rpcrt_test_call_as("shop");
}
