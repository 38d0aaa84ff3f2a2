/*
 * Texts that look the same are the same: species, names, searches and
 * passwords, also beside a daemon that knows only ASCII.
 */
#include "petstore/pet_repair.h"
#include "petstore/text.h"
#include "tests/petstore/town.h"

#include <stdlib.h>
#include <string.h>

/* "löwe" with its accent in the letter, and behind it. */
#define COMPOSED "l\xc3\xb6we"
#define DECOMPOSED "lo\xcc\x88we"
#define CAPITALS "L\xc3\x96WE"

Test(spelling, has_forms)
{
    static const struct {
        enum shop_form form;
        const char *text;
        const char *made;
    } cases[] = {
        {SHOP_FORM_SPECIES, " Dog ", "dog"},
        {SHOP_FORM_SPECIES, CAPITALS, COMPOSED},
        {SHOP_FORM_SPECIES, DECOMPOSED "\xc2\xa0", COMPOSED},
        {SHOP_FORM_SPECIES, "Gro\xc3\x9f", "gro\xc3\x9f"},
        {SHOP_FORM_NAME, " " DECOMPOSED, COMPOSED},
        {SHOP_FORM_NAME, "Rex  II", "Rex  II"},
        {SHOP_FORM_SEARCH, "GROSS", "gross"},
        {SHOP_FORM_SEARCH, "Gro\xc3\x9f", "gross"},
        {SHOP_FORM_WORDS, DECOMPOSED " " CAPITALS, "lowe lowe"},
        {SHOP_FORM_WORDS, "S\xc3\x98REN \xc4\xb0stanbul", "soren istanbul"},
        {SHOP_FORM_COMPOSED, " " DECOMPOSED " A", " " COMPOSED " A"},
        {SHOP_FORM_DECOMPOSED, COMPOSED, DECOMPOSED},
    };
    size_t i;

    for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *made = shop_text_form(cases[i].text, cases[i].form);

        cr_assert_not_null(made);
        cr_expect_str_eq(made, cases[i].made, "case %zu", i);
        free(made);
    }
}

/* How many pets a list has. */
static size_t
listed(struct rpcrt_call *call, const char *species, const char *text)
{
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__ListPetsReply *reply;

    request.species = species;
    request.text = text;
    expect_ok(call, petstore_list_pets(call, &request, &reply));
    return reply->n_pets;
}

static enum rpcrt_code
add(struct rpcrt_call *call, const char *id, const char *species,
    const char *name)
{
    Petstore__V1__AddPetRequest request = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;
    Petstore__V1__Pet pet = PETSTORE__V1__PET__INIT;
    const Petstore__V1__AddPetReply *reply;

    price.minor = 1;
    price.currency = "EUR";
    pet.price = &price;
    pet.id = id;
    pet.species = species;
    pet.name = name;
    request.pet = &pet;
    return petstore_add_pet(call, &request, &reply);
}

/* Customers type what they remember: an animal, a word, a name in plain letters. */
Test(spelling, does_not_hide_a_pet_from_a_search, .timeout = 30)
{
    static const struct {
        const char *text;
        size_t n;
    } cases[] = {
        {"cat", 2},           {"m\xc3\xadso", 1}, {"mizo", 1},
        {"MISO cat", 1},      {"cat button", 1},  {"Miso Button", 0},
        {"  a d ", 2},        {"lowe", 1},        {"s\xc3\xb8ren", 1},
        {"Soren", 1},         {"lion s", 1},      {"cats", 2},
        {"Miz\xc3\xb3, ", 1}, {"\xcc\x81", 4},
    };
    size_t i;

    TOWN(town);
    SHOP(shop, &town, "red");
    CALL_OF(call, shop_call(&shop, TOWN_STAFF));
    expect_ok(call, add(call, "1", "cat", "Miso"));
    expect_ok(call, add(call, "2", "Cat", "Lady Button"));
    expect_ok(call, add(call, "3", "dog", "Adi Miz\xc3\xb3, the 2nd"));
    expect_ok(call, add(call, "4", COMPOSED " lion", "S\xc3\xb8ren"));
    for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(listed(call, "", cases[i].text), cases[i].n, "'%s'",
                     cases[i].text);
    }
}

Test(spelling, does_not_part_pets_of_one_species, .timeout = 30)
{
    static const char *const old[] = {"dog ", "l\xc3\x96we", DECOMPOSED, "cat",
                                      "a species of more than twenty bytes "};
    struct shop shop;
    struct shop_spelling spelling = {.service = &shop.service};
    struct rpcrt_call *call;
    char id[] = "a";
    size_t i;

    TOWN(town);
    shop_open(&shop, &town, "red");
    call = shop_call(&shop, TOWN_STAFF);
    expect_ok(call, add(call, "1", COMPOSED, "Anna"));
    expect_ok(call, add(call, "2", " " CAPITALS, " M\xc3\xbcsli "));
    /* The same again, as another system writes it. */
    expect_ok(call, add(call, "2", DECOMPOSED, "Mu\xcc\x88sli"));
    cr_expect_eq(listed(call, DECOMPOSED " ", ""), 2u);
    cr_expect_eq(listed(call, "", "M\xc3\x9cSLI"), 1u);

    /* As a daemon of before has left them; and the same comes again. */
    for (i = 0; i < sizeof(old) / sizeof(old[0]); i++, id[0]++) {
        Petstore__Record__Pet pet = PETSTORE__RECORD__PET__INIT;

        pet.id = id;
        pet.species = old[i];
        pet.name = "Rex ";
        pet.price = 1;
        pet.status = PETSTORE__V1__PET_STATUS__AVAILABLE;
        shop_put(&shop, &pet);
        expect_ok(call, add(call, id, old[i], "Rex"));
    }
    while (shop_spelling_tick(&spelling)) {
    }
    cr_expect(spelling.passes.complete);
    cr_expect_eq(listed(call, COMPOSED, ""), 4u);
    cr_expect_eq(listed(call, "Dog", ""), 1u);
    cr_expect_eq(listed(call, "cat", ""), 1u);
    cr_expect_eq(listed(call, old[4], ""), 1u);
    cr_expect_eq(listed(call, "", ""), 7u);
    shop_check_index(&shop);
    rpcrt_call_free(call);
    shop_close(&shop);
}
