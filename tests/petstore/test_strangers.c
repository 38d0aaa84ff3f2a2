/*
 * What callers without a session see of a shop, and what they don't.
 */
#include "tests/petstore/world.h"

#include <stdio.h>
#include <string.h>

#define AWAY "ipc:///nobody/is/here"

static char logged[512];

static void
note(void *arg, struct rpcrt_ctx *, const struct rpcrt_call_record *record)
{
    (void)arg;
    (void)snprintf(logged, sizeof(logged), "%s", record->message);
}

/* Serve the world's shop once more, with a log, from a store that is away. */
static struct rpcrt_server *
serve_without_store(struct world *w)
{
    const struct rpcrt_server_interceptor logs = {.end = note};
    const struct common_store_options options = {
        .address = AWAY, .try_ms = 100, .patience_ms = 200};
    struct common_error error = {.text = ""};
    struct rpcrt_server *server;

    common_store_close(w->shop.store);
    cr_assert_eq(common_store_open(&options, &error, &w->shop.store), RPCRT_OK,
                 "%s", error.text);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(server, &logs), RPCRT_OK);
    cr_assert_eq(shop_service_serve(server, &w->shop), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://strangers/shop", NULL),
                 RPCRT_OK);
    return server;
}

Test(strangers, who_look_at_pets_are_not_told_where_the_store_is, .timeout = 60)
{
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__ListPetsReply *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_server *server;
    struct rpcrt_call *call;

    WORLD(w);
    server = serve_without_store(&w);
    cr_assert_eq(rpcrt_channel_new("inproc://strangers/shop", NULL, &channel),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(channel, WORLD_TIMEOUT_MS, &call), RPCRT_OK);
    cr_expect_eq(petstore_list_pets(call, &request, &reply), RPCRT_UNAVAILABLE);
    cr_expect_null(strstr(rpcrt_call_message(call), AWAY), "%s",
                   rpcrt_call_message(call));
    cr_expect_not_null(strstr(logged, AWAY), "%s", logged);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
}
