/*
 * petctl neither pays nor imports on a guess.
 */
#include "clients/front.h"

#include "common/ids.h"
#include "petstore/v1/petstore.server.h"

#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

#define SHEET "species,name,price\ncat,Max,2\n"

TestSuite(petctl_doubts, .timeout = 60);

/* Check out with the key "k". `total` may be NULL. */
static int
checkout(struct front *front, const char *total)
{
    return PETCTL(front, "checkout", "--card", FRONT_GOOD_CARD, "--expiry",
                  "12/2098", "--key", "k", total != NULL ? "--total" : NULL,
                  total);
}

Test(petctl_doubts, a_key_keeps_the_total_of_its_first_try)
{
    FRONT(front, true);
    EXPECT_EXIT(&front, 0,
                PAYCTL(&front, "issue", FRONT_GOOD_CARD, "--expiry", "12/2098",
                       "--balance", "300", "--currency", "EUR"));
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "add", "--id", "a", "--species", "cat", "--name",
                       "Miso", "--price", "2"));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "cart", "add", "a"));
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0, checkout(&front, "2"));
    cr_expect_neq(checkout(&front, "3"), 0);
    EXPECT_IN(front.result.err, "an earlier try with this key may have paid");
    EXPECT_EXIT(&front, 0, checkout(&front, NULL));
    EXPECT_IN(front.result.out, " 2.00 EUR");
}

Test(petctl_doubts, a_cart_that_cannot_be_shown_is_the_error)
{
    FRONT(front, true);
    front_write(&front, "session", "a token\n");
    EXPECT_EXIT(&front, 64 + RPCRT_UNAUTHENTICATED, checkout(&front, NULL));
    EXPECT_NOT_IN(front.result.err, "hadn't seen the total");
}

/* -- imports --------------------------------------------------------------- */

static int
import_bytes(struct front *front, const char *bytes, size_t size)
{
    char path[FRONT_PATH_SIZE];
    FILE *file = fopen(front_path(front, "sheet.csv", path), "wb");

    cr_assert_not_null(file);
    cr_assert_eq(fwrite(bytes, 1, size, file), size);
    cr_assert_eq(fclose(file), 0);
    return PETCTL(front, "import", path, "--currency", "EUR");
}

Test(petctl_doubts, a_sheet_in_utf16_is_imported_only_whole)
{
    char bytes[2 * sizeof SHEET] = "\xff\xfe";

    for (size_t i = 0; i < sizeof SHEET - 1; i++) {
        bytes[2 + 2 * i] = SHEET[i];
    }
    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 1, import_bytes(&front, bytes, sizeof bytes - 1));
    EXPECT_IN(front.result.err, "UTF-16");
    EXPECT_EXIT(&front, 1, import_bytes(&front, SHEET, sizeof SHEET));
    EXPECT_IN(front.result.err, "not a text file");
    EXPECT_EXIT(&front, 0, import_bytes(&front, bytes, sizeof bytes));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list"));
    EXPECT_IN(front.result.out, "Max");
}

static enum rpcrt_code
refuse_list(void *self, struct rpcrt_ctx *ctx,
            const Petstore__V1__ListPetsRequest *request,
            Petstore__V1__ListPetsReply *reply)
{
    (void)self;
    (void)request;
    (void)reply;
    return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "no list today");
}

/* Without the list, a pet that the shop has would be added again. */
Test(petctl_doubts, nothing_is_imported_without_the_shops_pets)
{
    static const struct petstore_service service = {.list_pets = refuse_list};
    char address[FRONT_PATH_SIZE];
    struct rpcrt_server *server;

    BARE_FRONT(front);
    front_write(&front, "session", "a token\n");
    (void)snprintf(address, sizeof address, "ipc://%s/shop", front.folder);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(petstore_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    cr_assert_eq(setenv("PETCTL_ADDRESS", address, 1), 0);
    EXPECT_EXIT(&front, 64 + RPCRT_DATA_LOSS,
                import_bytes(&front, SHEET, sizeof SHEET - 1));
    EXPECT_IN(front.result.err, "no list today");
    rpcrt_server_free(server);
}

static enum rpcrt_code
list_nothing(void *, struct rpcrt_ctx *, const Petstore__V1__ListPetsRequest *,
             Petstore__V1__ListPetsReply *)
{
    return RPCRT_OK;
}

/* Ask for a pause of a second, and tell the retry whether it has waited. */
static enum rpcrt_code
add_later(void *, struct rpcrt_ctx *ctx, const Petstore__V1__AddPetRequest *,
          Petstore__V1__AddPetReply *)
{
    static _Atomic int64_t first_ms;
    int64_t now_ms = common_monotonic_ms();

    if (first_ms == 0) {
        first_ms = now_ms;
        return rpcrt_ctx_refuse_retry_after(ctx, RPCRT_INTERNAL, 1000, "later");
    }
    return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "%s",
                          now_ms - first_ms >= 1000 ? "in time" : "too early");
}

Test(petctl_doubts, an_import_waits_for_a_retry_info)
{
    static const struct petstore_service service = {.list_pets = list_nothing,
                                                    .add_pet = add_later};
    char address[FRONT_PATH_SIZE];
    struct rpcrt_server *server;

    BARE_FRONT(front);
    front_write(&front, "session", "a token\n");
    (void)snprintf(address, sizeof address, "ipc://%s/shop", front.folder);
    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(petstore_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    cr_assert_eq(setenv("PETCTL_ADDRESS", address, 1), 0);
    cr_expect_neq(import_bytes(&front, SHEET, sizeof SHEET - 1), 0);
    EXPECT_IN(front.result.err, "in time");
    rpcrt_server_free(server);
}
