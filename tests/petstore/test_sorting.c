/*
 * Lists by name, beside a daemon that writes the bytes of names into its keys:
 * whoever changes what, a list has each pet once.
 */
#include "petstore/pet_repair.h"
#include "petstore/pet_record.h"
#include "petstore/text.h"
#include "tests/petstore/town.h"
#include "tests/support/work.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

/* -- letters --------------------------------------------------------------- */

/* Else keys would be mended for ever, or pets be missing from lists. */
Test(sorting, leaves_letters_as_they_are, .timeout = 60)
{
    char text[8];
    char once[SHOP_LETTERS_MAX + 1];
    char twice[SHOP_LETTERS_MAX + 1];
    utf8proc_int32_t c;

    for (c = 1; c < 0x110000; c++) {
        if (c >= 0xd800 && c < 0xe000) {
            continue;
        }
        text[utf8proc_encode_char(c, (utf8proc_uint8_t *)text)] = '\0';
        shop_text_letters(text, once);
        shop_text_letters(once, twice);
        cr_assert_str_eq(once, twice, "U+%04X", (unsigned)c);
    }
}

/* A name is cut in the middle of a character; the rest of it counts as well. */
Test(sorting, takes_names_of_any_length)
{
    char name[2 * SHOP_LETTERS_MAX + 2];
    char once[SHOP_LETTERS_MAX + 1];
    char twice[SHOP_LETTERS_MAX + 1];
    size_t i;

    for (i = 0; i < 4; i++) {
        size_t n = i;

        (void)memset(name, 'x', i);
        while (n + 2 < sizeof(name)) {
            name[n++] = '\xc3';
            name[n++] = '\x84';
        }
        name[n] = '\0';
        shop_text_letters(name, once);
        shop_text_letters(once, twice);
        cr_expect_eq(strlen(once), SHOP_LETTERS_MAX);
        cr_expect_str_eq(once, twice);
    }
}

/* -- two versions ---------------------------------------------------------- */

#define PETS 6u
#define STEPS 400u

/* In the order in which people expect them. */
static const char *const names[] = {"Anna", "\xc3\x84ngel", "\xc3\xa4rger",
                                    "Bert", "Zorro",        "\xc3\x98rsted"};

#define N_NAMES (sizeof(names) / sizeof(names[0]))

/* The key of a list by name, with the bytes of the name. None of these has a
 * character that is written in another way. */
static void
key_make(const Petstore__Record__Pet *pet, const char *scope, bool of_species,
         char ret_key[SHOP_INDEX_KEY_SIZE])
{
    char *at;

    (void)snprintf(ret_key, SHOP_INDEX_KEY_SIZE, "list/%s/name/%s/%s/%s", scope,
                   of_species ? pet->species : "*", pet->name, pet->id);
    for (at = ret_key; *at != '\0'; at++) {
        *at = *at >= 'A' && *at <= 'Z' ? (char)(*at + 32) : *at;
    }
}

/* What the earlier version changes in a scope; NULL: the pet is not there. */
static void
keys_change(struct common_work *work, const char *scope,
            const Petstore__Record__Pet *before,
            const Petstore__Record__Pet *after)
{
    char keys[2][SHOP_INDEX_KEY_SIZE];
    unsigned i;

    for (i = 0; i < 2; i++) {
        if (before != NULL) {
            key_make(before, scope, i != 0, keys[0]);
        }
        if (after != NULL) {
            key_make(after, scope, i != 0, keys[1]);
        }
        if (before != NULL && after != NULL && strcmp(keys[0], keys[1]) == 0) {
            continue;
        }
        if (before != NULL) {
            common_delete(work, keys[0]);
        }
        if (after != NULL) {
            common_put(work, keys[1], NULL);
        }
    }
}

static const Petstore__Record__Pet *
if_free(const Petstore__Record__Pet *pet)
{
    return pet != NULL && pet->status == PETSTORE__V1__PET_STATUS__AVAILABLE
               ? pet
               : NULL;
}

/* Change a pet as one of the versions does; after NULL: remove it. Other lists
 * than those by name do not matter here. */
static void
change(struct shop *shop, const char *id, const Petstore__Record__Pet *after,
       bool earlier)
{
    const Petstore__Record__Pet *before;
    struct common_record record;

    WORK(work, shop->service.store, NULL);
    shop_pet_read(work, id, &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    before = shop_pet_of(&record);
    if (before != NULL || after != NULL) {
        common_expect(work, &record);
        if (!earlier) {
            shop_pet_put(work, before, after);
        } else {
            if (after != NULL) {
                common_put(work, record.key, &after->base);
            } else {
                common_delete(work, record.key);
            }
            keys_change(work, "all", before, after);
            keys_change(work, "free", if_free(before), if_free(after));
        }
        cr_assert_eq(common_commit(work), RPCRT_OK, "%s",
                     common_work_message(work));
    }
}

/* All pages of a list by name: "Anna Bert ", sorted anew if its order does not
 * matter. */
static const char *
listed(struct rpcrt_call *call, const char *species, bool with_unavailable)
{
    static char text[512];
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__ListPetsReply *reply;
    char token[512] = "";
    size_t i;

    text[0] = '\0';
    request.sort = PETSTORE__V1__LIST_PETS_REQUEST__SORT__NAME;
    request.species = species;
    request.with_unavailable = with_unavailable;
    request.page_size = 2;
    request.page_token = token;
    do {
        expect_ok(call, petstore_list_pets(call, &request, &reply));
        for (i = 0; i < reply->n_pets; i++) {
            (void)strcat(strcat(text, reply->pets[i]->name), " ");
        }
        (void)snprintf(token, sizeof(token), "%s", reply->next_page_token);
    } while (token[0] != '\0');
    return text;
}

/* How often a word and a blank are in a text. */
static unsigned
count(const char *text, const char *word)
{
    unsigned n = 0;

    while ((text = strstr(text, word)) != NULL) {
        text += strlen(word);
        n++;
    }
    return n;
}

static void
expect_each_once(struct rpcrt_call *call, const Petstore__Record__Pet *pets,
                 unsigned step)
{
    unsigned list;
    unsigned name;
    unsigned i;

    for (list = 0; list < 4; list++) {
        const char *text = listed(call, list % 2 == 0 ? "" : "cat", list > 1);

        for (name = 0; name < N_NAMES; name++) {
            unsigned n = 0;

            for (i = 0; i < PETS; i++) {
                n += pets[i].name == names[name] &&
                     (list > 1 || if_free(&pets[i]) != NULL);
            }
            cr_assert_eq(count(text, names[name]), n, "step %u, list %u: %s",
                         step, list, text);
        }
    }
}

static void
put_in_order(struct shop *shop)
{
    struct shop_sorting sorting = {.service = &shop->service};

    while (shop_sorting_tick(&sorting)) {
    }
    cr_assert(sorting.passes.complete);
}

Test(sorting, keeps_each_pet_once_whoever_changes_it, .timeout = 60)
{
    Petstore__Record__Pet pets[PETS];
    char ids[PETS][2];
    unsigned step;
    unsigned i;

    TOWN(town);
    SHOP(shop, &town, "red");
    CALL_OF(call, shop_call(&shop, TOWN_CUSTOMER));
    for (i = 0; i < PETS; i++) {
        petstore__record__pet__init(&pets[i]);
        (void)snprintf(ids[i], sizeof(ids[i]), "%u", i);
        pets[i].id = ids[i];
        pets[i].species = "cat";
        pets[i].name = ""; /* it is not there */
    }
    for (step = 0; step < STEPS; step++) {
        Petstore__Record__Pet *pet = &pets[(size_t)rand() % PETS];
        bool earlier = rand() % 2 == 0;

        if (rand() % 8 == 0) {
            pet->name = "";
            change(&shop, pet->id, NULL, earlier);
        } else {
            if (pet->name[0] == '\0' || rand() % 3 == 0) {
                pet->name = names[(size_t)rand() % N_NAMES];
            }
            pet->status = 1 + (uint32_t)rand() % 3;
            change(&shop, pet->id, pet, earlier);
        }
        expect_each_once(call, pets, step);
        if (rand() % 20 == 0) {
            put_in_order(&shop);
            expect_each_once(call, pets, step);
        }
    }
    for (i = 0; i < PETS; i++) {
        pets[i].name = names[PETS - 1 - i];
        pets[i].status = PETSTORE__V1__PET_STATUS__AVAILABLE;
        change(&shop, pets[i].id, &pets[i], true);
    }
    put_in_order(&shop);
    cr_expect_str_eq(listed(call, "", false),
                     "Anna \xc3\x84ngel \xc3\xa4rger Bert Zorro "
                     "\xc3\x98rsted ");
}
