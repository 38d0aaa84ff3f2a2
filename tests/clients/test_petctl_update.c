/*
 * petctl changes the price and the pet that the user meant, or stops.
 */
#include "clients/front.h"

#include "petstore/v1/petstore.server.h"

#include <jansson.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(petctl_update, .timeout = 240);

static int
import(struct front *front, const char *sheet)
{
    return front_run(front, "PETCTL", sheet,
                     (const char *const[]){"import", "-", nullptr});
}

static int
update(struct front *front, const char *sheet)
{
    return front_run(front, "PETCTL", sheet,
                     (const char *const[]){"import", "-", "--update", nullptr});
}

/* Expect that the pet "a" costs `minor`, and set its price back to 9. */
static void
expect_price(struct front *front, const char *text, json_int_t minor)
{
    char member[40];

    (void)snprintf(member, sizeof(member), "\"minor\":%lld,", minor);
    EXPECT_EXIT(front, 0, PETCTL(front, "show", "a", "--json"));
    cr_expect_not_null(strstr(front->result.out, member), "'%s': %s", text,
                       front->result.out);
    EXPECT_EXIT(front, 0, PETCTL(front, "update", "a", "--price", "9"));
}

/* Each case is a currency, a text, and its minor units or null. The pages have to
 * pass them too: see web/edits.js. */
static void
prices_check(const char *currency)
{
    json_t *cases = json_load_file("tests/clients/web/prices.json", 0, nullptr);

    cr_assert_gt(json_array_size(cases), 0);
    cr_assert_eq(setenv("PETSTORED_CURRENCY", currency, 1), 0);
    cr_assert_eq(setenv("PETCTL_CURRENCY", currency, 1), 0);
    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0,
                import(&front, "id,species,name,price\na,cat,Ida,9"));
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *one = json_array_get(cases, i);
        const char *text = json_string_value(json_array_get(one, 1));
        json_int_t minor = json_integer_value(json_array_get(one, 2));
        char flag[100], sheet[100];

        if (strcmp(json_string_value(json_array_get(one, 0)), currency) != 0) {
            continue;
        }
        (void)snprintf(flag, sizeof(flag), "--price=%s", text);
        cr_expect_eq(PETCTL(&front, "update", "a", flag), minor == 0 ? 2 : 0,
                     "%s", flag);
        if (minor != 0) {
            expect_price(&front, text, minor);
        }
        (void)snprintf(sheet, sizeof(sheet), "id;price\na;%s\n", text);
        cr_expect_eq(update(&front, sheet), minor == 0 ? 1 : 0, "%s", sheet);
        if (minor != 0) {
            expect_price(&front, text, minor);
        }
    }
    json_decref(cases);
}

Test(petctl_update, a_flag_and_a_sheet_read_a_price_alike)
{
    prices_check("EUR");
    prices_check("USD");
    prices_check("JPY");
    prices_check("JOD");
}

Test(petctl_update, an_old_export_puts_no_removed_pet_on_sale)
{
    static const char sheet[] =
        "id,species,name,price\na,cat,Ida,10\nb,cat,Zoe,12\n";

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0, import(&front, sheet));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "remove", "b"));
    EXPECT_EXIT(&front, 1, update(&front, sheet));
    EXPECT_IN(front.result.err, "row 3, column A: id: the shop has no pet 'b'");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list"));
    EXPECT_OUT(&front, "a\tcat\tIda\t10.00 EUR\tAVAILABLE\n");
    EXPECT_EXIT(&front, 0,
                update(&front, "species,name,price\ncat,Ida,11\ncat,Ivy,12\n"));
    EXPECT_IN(front.result.out, "1 is new\n1 have another price now\n");
    EXPECT_IN(front.result.err,
              "wasn't in the shop, and is now on sale for 12.00 EUR\n");
}

/* Add `n` pets that are cheaper than the others, and so fill the first pages. */
static void
add_goldfish(struct front *front, size_t n)
{
    static const char row[] = "goldfish,Finn,0.50\n";
    char sheet[4000] = "species,name,price\n";
    size_t length = strlen(sheet);

    for (size_t i = 0; i < n; i++, length += strlen(row)) {
        cr_assert_lt(length + sizeof(row), sizeof(sheet));
        memcpy(sheet + length, row, sizeof(row));
    }
    EXPECT_EXIT(front, 0, import(front, sheet));
    /* So many rows are compared with every page. */
    EXPECT_EXIT(front, 0, import(front, sheet));
    EXPECT_IN(front->result.out, "\n0 are new");
}

static void
sold_check(size_t n_others)
{
    static const char sheet[] =
        "species,name,price\nCat,Zo\u00eb O'Hara (2),2\n";
    static const char dearer[] =
        "species,name,price\ncat,Zoe\u0308 O'Hara (2),3\n";
    char id[40];

    FRONT(front, true);
    EXPECT_EXIT(&front, 0,
                PAYCTL(&front, "issue", FRONT_GOOD_CARD, "--expiry", "12/2098",
                       "--balance", "300", "--currency", "EUR"));
    front_login_staff(&front);
    add_goldfish(&front, n_others);
    EXPECT_EXIT(&front, 0, update(&front, sheet));
    EXPECT_EXIT(&front, 1, import(&front, dearer));
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "list", "--species", "cat", "--json"));
    front_member(front.result.out, "id", id, sizeof(id));
    EXPECT_EXIT(&front, 0, PETCTL(&front, "cart", "add", id));
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "checkout", "--card", FRONT_GOOD_CARD,
                       "--expiry", "12/2098", "--total", "2,00"));
    EXPECT_EXIT(&front, 1, update(&front, sheet));
    EXPECT_IN(front.result.err, "(2)' was sold");
    EXPECT_EXIT(&front, 1, update(&front, dearer));
    EXPECT_IN(front.result.err, "(2)' was sold");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list", "--species", "cat"));
    EXPECT_OUT(&front, "");

    /* Once the shop has another, a row means that one, unless the sold pet came
     * from it. */
    EXPECT_EXIT(&front, 0,
                PETCTL(&front, "add", "--id", "b", "--species", "cat", "--name",
                       "Zo\u00eb O'Hara (2)", "--price", "7"));
    EXPECT_EXIT(&front, 1, update(&front, sheet));
    EXPECT_IN(front.result.err, "add the id 'b' to change its namesake");
    EXPECT_EXIT(&front, 0, update(&front, dearer));
    EXPECT_IN(front.result.err, "(b) cost 7.00 EUR, and now costs 3.00 EUR");
    EXPECT_EXIT(&front, 0, update(&front, "id,price\nb,2\n"));
    EXPECT_IN(front.result.err, "(b) cost 3.00 EUR, and now costs 2.00 EUR");
    EXPECT_EXIT(&front, 0, update(&front, sheet));

    /* The shop can't search for this name, which fails only its own row. */
    EXPECT_EXIT(
        &front, 1,
        update(&front, "species,name,price\ncat,A\xc2\x81z,1\ncat,Bo,1\n"));
    EXPECT_IN(front.result.out, "1 is new");
}

Test(petctl_update, a_row_puts_no_sold_pet_on_sale)
{
    sold_check(0);
    sold_check(150);
}

/* The cheapest pet is on the first page, and the search finds it again. */
Test(petctl_update, a_pet_of_a_large_shop_is_not_its_own_namesake)
{
    FRONT(front, true);
    front_login_staff(&front);
    add_goldfish(&front, 101);
    EXPECT_EXIT(&front, 0,
                import(&front, "id,species,name,price\na,cat,Ida,0.10\n"));
    EXPECT_EXIT(&front, 0, update(&front, "species,name,price\ncat,Ida,2\n"));
    EXPECT_IN(front.result.err, "(a) cost 0.10 EUR, and now costs 2.00 EUR");
}

/* A shop whose list never ends, and which has no pet of any name. */
static enum rpcrt_code
list_without_end(void *, struct rpcrt_ctx *ctx,
                 const Petstore__V1__ListPetsRequest *request,
                 Petstore__V1__ListPetsReply *reply)
{
    if (request->page_token[0] != '\0') {
        return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "a second page");
    }
    reply->next_page_token = request->text[0] == '\0' ? "more" : "";
    return RPCRT_OK;
}

static enum rpcrt_code
get_nothing(void *, struct rpcrt_ctx *ctx, const Petstore__V1__GetPetRequest *,
            Petstore__V1__GetPetReply *)
{
    return rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "no such pet");
}

static enum rpcrt_code
add_any(void *, struct rpcrt_ctx *, const Petstore__V1__AddPetRequest *request,
        Petstore__V1__AddPetReply *reply)
{
    reply->pet = request->pet;
    return RPCRT_OK;
}

/* Send a row without an id to a stub, and expect this exit code and text. */
static void
expect_of_one_row(const struct petstore_service *service, int exit_code,
                  const char *text)
{
    char address[FRONT_PATH_SIZE];
    struct rpcrt_server *server;

    BARE_FRONT(front);
    front_write(&front, "session", "a token\n");
    (void)snprintf(address, sizeof address, "ipc://%s/shop", front.folder);
    cr_assert_eq(rpcrt_server_new(nullptr, &server), RPCRT_OK);
    cr_assert_eq(petstore_serve(server, service, nullptr), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, address, nullptr), RPCRT_OK);
    cr_assert_eq(setenv("PETCTL_ADDRESS", address, 1), 0);
    EXPECT_EXIT(&front, exit_code,
                update(&front, "species,name,price\ncat,Max,2\n"));
    EXPECT_IN(exit_code == 0 ? front.result.out : front.result.err, text);
    rpcrt_server_free(server);
}

Test(petctl_update, one_row_reads_only_one_page_of_all_pets)
{
    static const struct petstore_service service = {.add_pet = add_any,
                                                    .get_pet = get_nothing,
                                                    .list_pets =
                                                        list_without_end};

    expect_of_one_row(&service, 0, "1 is new");
}

static enum rpcrt_code
get_failing(void *, struct rpcrt_ctx *ctx, const Petstore__V1__GetPetRequest *,
            Petstore__V1__GetPetReply *)
{
    return rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "a damaged pet");
}

static enum rpcrt_code
search_failing(void *, struct rpcrt_ctx *ctx,
               const Petstore__V1__ListPetsRequest *request,
               Petstore__V1__ListPetsReply *reply)
{
    return request->text[0] == '\0'
               ? list_without_end(nullptr, ctx, request, reply)
               : rpcrt_ctx_fail(ctx, RPCRT_DATA_LOSS, "a damaged index");
}

/* The shop may have the pet already, and would then sell it twice. */
Test(petctl_update, a_row_is_not_added_if_looking_for_its_pet_fails)
{
    struct petstore_service service = {.add_pet = add_any,
                                       .get_pet = get_failing,
                                       .list_pets = list_without_end};

    expect_of_one_row(&service, 64 + RPCRT_DATA_LOSS, "a damaged pet");
    service.get_pet = get_nothing;
    service.list_pets = search_failing;
    expect_of_one_row(&service, 64 + RPCRT_DATA_LOSS, "a damaged index");
}
