/*
 * A login whose first commit is delayed on its way to the store. The shop resends
 * the commit, and the first attempt arrives after the user has logged out.
 */
#define _GNU_SOURCE /* memmem() */
#include "petstore/roster.h"
#include "kv/v1/kv.client.h"
#include "kv/v1/kv.rpc.h"
#include "support/hollow.h"
#include "tests/petstore/town.h"

#include <string.h>

/* A commit that opens or closes a session has a key with this prefix. */
#define SESSION_INDEX "ending/"

/* A server between the shop and its store. */
struct relay {
    struct hollow hollow;
    uint8_t commit[1024]; /* the first login's TxnRequest */
    size_t commit_size;
};

static struct rpcrt_server *
relay_serve(struct relay *relay, rpcrt_server_message_fn *hook)
{
    struct rpcrt_server *server = fixture_server_new(NULL);

    relay->hollow.service = &kv_rpc;
    relay->hollow.code = RPCRT_UNAVAILABLE;
    relay->hollow.about = SESSION_INDEX;
    hollow_serve(server, &relay->hollow);
    cr_assert_eq(rpcrt_server_on_message(server, hook, relay), RPCRT_OK);
    fixture_server_listen(server, NULL);
    return server;
}

static enum rpcrt_code
commit_record(void *arg, struct rpcrt_ctx *ctx, const ProtobufCMessage *message,
              const struct rpcrt_file *file, bool is_reply)
{
    struct relay *relay = arg;
    size_t size = protobuf_c_message_get_packed_size(message);

    (void)ctx;
    (void)file;
    if (!is_reply && relay->commit_size == 0 && size <= sizeof(relay->commit)) {
        (void)protobuf_c_message_pack(message, relay->commit);
        if (memmem(relay->commit, size, SESSION_INDEX, strlen(SESSION_INDEX)) !=
            NULL) {
            relay->commit_size = size;
        }
    }
    return RPCRT_OK;
}

static void
commit_deliver(const struct relay *relay)
{
    Kv__V1__TxnRequest *txn =
        kv__v1__txn_request__unpack(NULL, relay->commit_size, relay->commit);
    const Kv__V1__TxnReply *reply;

    cr_assert(txn != NULL && txn->n_then > 0);
    CALL(call, relay->hollow.behind);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, "authorization", "Bearer red"),
        RPCRT_OK);
    expect_ok(call, kv_txn(call, txn, &reply));
    kv__v1__txn_request__free_unpacked(txn, NULL);
}

static void
shop_open_behind(struct shop *shop, const struct town *town,
                 const struct rpcrt_server *relay)
{
    const struct common_store_options kv = {
        .address = rpcrt_server_address(relay, 0),
        .token_file = town_file(town, "red", "red"),
        .try_ms = BED_TIMEOUT_MS};
    const struct shop_payment_options payment = {.address = "inproc://nobody"};
    struct shop_staff *staff;

    *shop = (struct shop){.server = NULL};
    shop_fixture_open(&shop->service, &kv, &payment);
    cr_assert_eq(shop_staff_open(town_file(town, "staff",
                                           TOWN_STAFF " " TOWN_PASSWORD "\n"),
                                 &(struct common_error){.text = ""}, &staff),
                 RPCRT_OK);
    shop->service.roster = shop_roster_new(staff);
    shop->server = shop_fixture_serve(&shop->service, NULL);
    shop->channel = fixture_channel(shop->server);
}

TestSuite(late_login, .timeout = 60);

/* Fail the first `n_failed` attempts of a login's commit, after the store has
 * run them if `is_applied`. Then log out, and deliver one more copy. */
static void
expect_logout_holds(int n_failed, bool is_applied)
{
    const Petstore__V1__LogoutRequest request =
        PETSTORE__V1__LOGOUT_REQUEST__INIT;
    const Petstore__V1__LogoutReply *reply;

    TOWN(town);
    CHANNEL(behind, rpcrt_server_address(town.kv.server, 0), NULL);
    struct relay relay = {
        .hollow = {.behind = behind, .n_hollow = n_failed, .done = is_applied}};
    SERVER_OF(server, relay_serve(&relay, commit_record));
    OPEN_AS(shop, shop_open_behind, shop_close, shop, &town, server);

    CALL_OF(call, shop_call(&shop, TOWN_CUSTOMER));
    expect_ok(call, petstore_logout(call, &request, &reply));
    commit_deliver(&relay);
    expect_refusal(call, RPCRT_UNAUTHENTICATED, "SESSION_UNKNOWN",
                   petstore_logout(call, &request, &reply));

    CALL_OF(again, shop_call(&shop, TOWN_CUSTOMER));
    expect_ok(again, petstore_logout(again, &request, &reply));
}

Test(late_login, opens_no_session_after_its_resend_was_applied)
{
    expect_logout_holds(1, false);
}

Test(late_login, opens_no_session_after_another_lost_attempt_was_applied)
{
    expect_logout_holds(2, true);
}

/* Fail every request once the relay has passed on the resent commit. */
static enum rpcrt_code
fail_after_resend(void *arg, struct rpcrt_ctx *ctx,
                  const ProtobufCMessage *message,
                  const struct rpcrt_file *file, bool is_reply)
{
    struct relay *relay = arg;

    (void)message;
    (void)file;
    return !is_reply && atomic_load(&relay->hollow.n_hollow) < 0
               ? rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the store is down")
               : RPCRT_OK;
}

/* The deadline is shorter than the 10 s for which the shop retries other commits. */
Test(late_login, succeeds_if_the_store_fails_after_the_resend)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;

    TOWN(town);
    SHOP(direct, &town, "red"); /* creates the staff user */
    CHANNEL(behind, rpcrt_server_address(town.kv.server, 0), NULL);
    struct relay relay = {.hollow = {.behind = behind, .n_hollow = 1}};
    SERVER_OF(server, relay_serve(&relay, fail_after_resend));
    OPEN_AS(shop, shop_open_behind, shop_close, shop, &town, server);

    CALL_OF(call, shop_call(&shop, NULL));
    rpcrt_call_set_timeout(call, 9000);
    request.user = TOWN_STAFF;
    request.password = TOWN_PASSWORD;
    expect_ok(call, petstore_login(call, &request, &reply));
}
