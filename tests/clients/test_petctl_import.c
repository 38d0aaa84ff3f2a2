/*
 * petctl import: catalogues in JSON and from spreadsheets, and what is wrong
 * in them.
 */
#include "clients/front.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

static const char wrong_catalogue[] =
    "[\n"
    " {\"id\": \"x/1\", \"species\": \"cat\", \"name\": \"A\", "
    "\"price\": \"1\"},\n\n"
    " {\"species\": \"cat\", \"name\": \"B\", \"price\": \"1.005\"}, "
    "{\"species\": \"cat\", \"name\": \"C\", \"price\": 3},\n"
    " {\"species\": \"\", \"name\": \"D\", \"price\": \"1\"},\n"
    " {\"name\": \"E\", \"price\": \"1\"}, 7,\n"
    " {\"species\": \"cat\", \"name\": \"F {[,\\\"\", \"price\": \"1\", "
    "\"colour\": \"red\"},\n"
    " {\"id\": \"g\", \"species\": \"cat\", \"name\": \"G\\n\", "
    "\"price\": \"1\"},\n"
    " {\"id\": \"h\", \"species\": \"cat\", \"name\": \"H\", "
    "\"price\": \"0\"},\n"
    " {\"id\": \"i\", \"species\": \"cat\", \"name\": \"I ]\", "
    "\"price\": \"1\"},\n"
    " {\"id\": \"i\", \"species\": \"cat\", \"name\": \"J\", "
    "\"price\": \"1\"},\n"
    " {\"id\": \"k\", \"species\": \"cat\", \"name\": \"K\", "
    "\"price\": \"1\", \"currency\": \"JPY\"}\n"
    "]\n";
static const char *const complaints[] = {
    ":2: entry 1: id: ",
    ":4: entry 2: price: '1.005'",
    ":4: entry 3: price: expected a text",
    ":5: entry 4: species: is empty",
    ":6: entry 5: species: is missing",
    ":6: entry 6: expected an object",
    ":7: entry 7: colour: there is no such field",
    ":8: entry 8: name: has a control character",
    ":9: entry 9: price: '0'",
    ":11: entry 11: id: entry 10 has 'i', too",
    ":12: entry 12: PET_INVALID: "};

Test(petctl, says_which_entries_of_a_catalogue_are_wrong, .timeout = 60)
{
    char path[FRONT_PATH_SIZE];
    size_t i;

    FRONT(front, true);
    front_login_staff(&front);
    front_write(&front, "pets.json", wrong_catalogue);
    EXPECT_EXIT(
        &front, 1,
        PETCTL(&front, "import", front_path(&front, "pets.json", path)));
    for (i = 0; i < sizeof(complaints) / sizeof(complaints[0]); i++) {
        EXPECT_IN(front.result.err, complaints[i]);
    }
    EXPECT_OUT(&front, "1 of 12 pets are in the shop, 11 entries are wrong\n"
                       "1 is new\n");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list"));
    EXPECT_OUT(&front, "i\tcat\tI ]\t1.00 EUR\tAVAILABLE\n");
}

Test(petctl, takes_an_at_sign_as_part_of_a_file_name, .timeout = 60)
{
    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 1, PETCTL(&front, "import", "@nowhere.csv"));
    EXPECT_IN(front.result.err, " @nowhere.csv: No such file");
    EXPECT_EXIT(&front, 1, PETCTL(&front, "picture", "rex", "@nowhere.png"));
    EXPECT_IN(front.result.err, " @nowhere.png: No such file");
}

Test(petctl, adds_nothing_twice_when_a_catalogue_comes_again, .timeout = 60)
{
    const char *const words[] = {"import", "-", "--json", NULL};
    char text[4096] = "[";
    size_t length = 1;
    unsigned i;

    /* Without ids, and two of a kind are two animals. */
    for (i = 0; i < 20; i++) {
        length +=
            (size_t)snprintf(text + length, sizeof(text) - length,
                             "%s{\"species\": \"newt\", \"name\": \"N%u\","
                             " \"price\": \"1.%02u\"}",
                             i == 0 ? "" : ",\n", i / 2, i / 2);
    }
    (void)snprintf(text + length, sizeof(text) - length, "]");
    FRONT(front, true);
    front_login_staff(&front);
    for (i = 0; i < 2; i++) {
        EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", text, words));
        EXPECT_OUT(&front, i == 0 ? "{\"entries\":20,\"taken\":20,\"wrong\":0,"
                                    "\"new\":20}\n"
                                  : "{\"entries\":20,\"taken\":20,\"wrong\":0,"
                                    "\"new\":0}\n");
        EXPECT_IN(front.result.err, "petctl: 10 %, 2 of 20, ");
        EXPECT_IN(front.result.err, "petctl: 100 %, 20 of 20, ");
    }
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list", "--all", "--json"));
    for (i = 0, length = 0; front.result.out[length] != '\0'; length++) {
        i += front.result.out[length] == '\n' ? 1 : 0;
    }
    cr_assert_eq(i, 20);
}

/* A price is corrected in a spreadsheet that has no ids. */
Test(petctl, corrects_prices_by_ids_and_sells_no_pet_twice, .timeout = 60)
{
    static const char first[] = "species,name,price\nnewt,Olive,91.99\n";
    static const char again[] = "species,name,price\nnewt,Olive,19.99\n";
    static const char by_id[] = "id,species,name,price\n%s,newt,Olive,9.99\n";
    const char *const import[] = {"import", "-", NULL};
    const char *const update[] = {"import", "-", "--update", NULL};
    char text[200];
    char id[40];

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", first, import));
    EXPECT_OUT(&front, "1 of 1 pets are in the shop, 0 entries are wrong\n"
                       "1 is new\n");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "list", "--json"));
    front_member(front.result.out, "id", id, sizeof(id));
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", again, import));
    EXPECT_IN(front.result.err, "the shop has a newt 'Olive' already, '");
    EXPECT_IN(front.result.err, id);
    EXPECT_IN(front.result.out, "0 are new");
    /* A namesake that has its own row, as after an interrupted import. */
    (void)snprintf(text, sizeof(text), "%snewt,Olive,5\n", first);
    EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", text, import));
    EXPECT_IN(front.result.out, "1 is new");
    (void)snprintf(text, sizeof(text), by_id, id);
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", text, import));
    EXPECT_IN(front.result.err, "PET_EXISTS");
    EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", text, update));
    EXPECT_OUT(&front, "1 of 1 pets are in the shop, 0 entries are wrong\n"
                       "0 are new\n1 have another price now\n");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "show", id));
    EXPECT_IN(front.result.out, "9.99 EUR");
}

/* Species and names are compared as the shop compares them: a species in lower
 * case in any script, and an accent however it is encoded. */
Test(petctl, finds_a_pet_whatever_the_spelling_of_its_species, .timeout = 60)
{
    static const char *const sheets[] = {
        "id,species,name,price\nz,\u00c9cureuil,Zo\u00e9,1\n",
        "species,name,price\n\u00c9cureuil,Zo\u00e9,2\n",
        "species,name,price\nE\u0301cureuil,Zoe\u0301,3\n",
        "id,species,name,price\nz,\u00c9CUREUIL,Zoe\u0301,4\n"};
    const char *const import[] = {"import", "-", NULL};
    const char *const update[] = {"import", "-", "--update", NULL};

    FRONT(front, true);
    front_login_staff(&front);
    for (size_t i = 0; i < sizeof(sheets) / sizeof(sheets[0]); i++) {
        EXPECT_EXIT(
            &front, 0,
            front_run(&front, "PETCTL", sheets[i], i == 0 ? import : update));
        EXPECT_IN(front.result.out,
                  i == 0 ? "1 is new" : "0 are new\n1 have another price");
    }
}

Test(petctl, refuses_rows_with_cells_without_a_heading, .timeout = 60)
{
    static const char text[] = "species,name,price,\ncat,Zoe,12,shy\n"
                               "cat,Ida,\"12,50\",,\ncat,Max,1,,250.00\n";
    const char *const import[] = {"import", "-", NULL};

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", text, import));
    EXPECT_IN(front.result.out, "1 of 3 pets are in the shop");
    EXPECT_IN(front.result.err, "row 2: column D has no heading");
    EXPECT_IN(front.result.err, "row 4: column E has no heading");
    cr_expect_null(strstr(front.result.err, "row 3"));
}

/* Column D has no text, and the text in column G is refused. */
Test(petctl, names_only_an_ignored_column_and_only_once, .timeout = 60)
{
    static const char text[] =
        ",species,name,,price,description,,currency\n"
        "0,cat,Ida,,1,shy,,EUR\n1,cat,Max,,2,big,shy,EUR\n";
    const char *const import[] = {"import", "-", NULL};

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", text, import));
    EXPECT_IN(front.result.err, "row 2, column A: ignoring");
    EXPECT_NOT_IN(strstr(front.result.err, "ignoring") + 1, "ignoring");
    EXPECT_IN(front.result.err, "row 3: column G has no heading");
}

/* Check that the shop's newest pet has a case's price and description, and its
 * id if the case gives one. Then remove the pet, so that the next case may use
 * its name. */
static void
expect_newest(struct front *front, const json_t *one)
{
    const json_t *id = json_object_get(one, "id");
    json_t *pet;

    EXPECT_EXIT(
        front, 0,
        PETCTL(front, "list", "--sort", "newest", "--limit", "1", "--json"));
    pet = json_loads(front->result.out, 0, NULL);
    cr_expect(
        json_equal(json_object_get(json_object_get(pet, "price"), "minor"),
                   json_object_get(one, "minor")) &&
            json_equal(json_object_get(pet, "description"),
                       json_object_get(one, "description")),
        "%s", front->result.out);
    cr_expect(id == nullptr || json_equal(json_object_get(pet, "id"), id), "%s",
              front->result.out);
    EXPECT_EXIT(
        front, 0,
        PETCTL(front, "remove", json_string_value(json_object_get(pet, "id"))));
    json_decref(pet);
}

/* A sheet with a `fault` adds no pet, and any other adds one. The web page has to
 * pass these cases too: see web/sheets.js. `pageFault` is its refusal, if that
 * differs. */
static void
sheets_check(const char *currency)
{
    const char *const import[] = {"import", "-", "--currency", currency, NULL};
    json_t *cases = json_load_file("tests/clients/web/sheets.json", 0, NULL);

    cr_assert_gt(json_array_size(cases), 0);
    cr_assert_eq(setenv("PETSTORED_CURRENCY", currency, 1), 0);
    FRONT(front, true);
    front_login_staff(&front);
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *one = json_array_get(cases, i);
        const char *fault = json_string_value(json_object_get(one, "fault"));
        const char *warning =
            json_string_value(json_object_get(one, "warning"));
        const char *own = json_string_value(json_object_get(one, "currency"));

        if (strcmp(own != NULL ? own : "EUR", currency) != 0) {
            continue;
        }
        EXPECT_EXIT(&front, fault != NULL,
                    front_run(&front, "PETCTL",
                              json_string_value(json_object_get(one, "sheet")),
                              import));
        if (fault != NULL) {
            EXPECT_IN(front.result.err, fault);
            EXPECT_NOT_IN(front.result.out, "1 is new");
            continue;
        }
        if (warning != NULL) {
            EXPECT_IN(front.result.err, warning);
        }
        expect_newest(&front, one);
    }
    json_decref(cases);
}

Test(petctl, reads_the_table_of_sheets, .timeout = 240)
{
    sheets_check("EUR");
    sheets_check("USD");
    sheets_check("JPY");
    sheets_check("JOD");
}

Test(petctl, updates_only_the_pet_that_a_row_means, .timeout = 60)
{
    static const char stock[] =
        "id,species,name,price,description\n007,cat,=A1,20,\"a \"\"b\"\", "
        "c\"\nb,dog,Rex,30,\nc,dog,Bo,5,\nd,dog,Bo,6,\n";
    static const char changes[] =
        "id,species,name,price\nb,hamster,Nib,3\n007,,,21\n,dog,Bo,7\nx,,,1\n";
    const char *const import[] = {"import", "-", NULL};
    const char *const update[] = {"import", "-", "--update", NULL};
    char text[512];

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", stock, import));
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", changes, update));
    EXPECT_IN(front.result.err, "'b' is the dog 'Rex', not the hamster");
    EXPECT_IN(front.result.err, "cost 20.00 EUR, and now costs 21.00 EUR");
    EXPECT_IN(front.result.err, "more than one dog 'Bo'");
    EXPECT_IN(front.result.err, "the shop has no pet 'x'");
    EXPECT_EXIT(&front, 1,
                front_run(&front, "PETCTL",
                          "species,name,price\ndog,Rex,9\ndog,Rex,30\n",
                          update));
    EXPECT_IN(front.result.err, "the file has more than one dog 'Rex'");
    EXPECT_IN(front.result.out, "0 are new\n0 have another price");
    EXPECT_EXIT(&front, 0,
                front_run(&front, "PETCTL", "species,name,price\nDog,Rex,31\n",
                          update));
    EXPECT_IN(front.result.out, "0 are new\n1 have another price");
    EXPECT_EXIT(&front, 0, PETCTL(&front, "export"));
    EXPECT_IN(front.result.out, "\"'007\",\"cat\",\"'=A1\",21.00,");
    (void)snprintf(text, sizeof(text), "%.500s", front.result.out);
    EXPECT_EXIT(&front, 0, front_run(&front, "PETCTL", text, update));
    EXPECT_OUT(&front, "4 of 4 pets are in the shop, 0 entries are wrong\n0 "
                       "are new\n0 have another price now\n");
}

Test(petctl, names_an_emptied_description_that_it_keeps, .timeout = 60)
{
    static const struct {
        const char *file;
        bool is_named;
    } cases[] = {
        {"id,species,name,price,description\na,cat,Ida,9,Shy.\n", false},
        {"id,price,description\na,9,\n", true},
        {"id,description,price\na, ,8\n", true},
        {"{\"id\":\"a\",\"species\":\"cat\",\"name\":\"Ida\",\"price\":\"8\","
         "\"description\":\"\"}",
         true},
        {"id,price\na,7\n", false}};
    const char *const import[] = {"import", "-", NULL};
    const char *const update[] = {"import", "-", "--update", NULL};

    FRONT(front, true);
    front_login_staff(&front);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        EXPECT_EXIT(&front, 0,
                    front_run(&front, "PETCTL", cases[i].file,
                              i == 0 ? import : update));
        cr_expect_eq(
            strstr(front.result.err, "Ida (a) keeps its description") != NULL,
            cases[i].is_named, "%s: %s", cases[i].file, front.result.err);
    }
    EXPECT_EXIT(&front, 0, PETCTL(&front, "show", "a"));
    EXPECT_IN(front.result.out, "Shy.");
}

Test(petctl, refuses_a_mark_that_may_stand_for_thousands, .timeout = 60)
{
    static const struct {
        const char *price;
        const char *other_price;
        bool is_refused;
    } cases[] = {{"1.200", "2.399,125", true}, {"1.200", "12,5", true},
                 {"1.200", "80,500", true},    {"1.200", "2,399.125", false},
                 {"1.200", "12.5", false},     {"1.200", "1,000,000", false},
                 {"1,200", "80,500", true},    {"1,200", "950.500", true},
                 {"1,200", "12", true},        {"1,200", "12,5", false},
                 {"1,200", "0,750", false}};
    const char *const import[] = {"import", "-", "--currency", "TND", NULL};

    cr_assert_eq(setenv("PETSTORED_CURRENCY", "TND", 1), 0);
    FRONT(front, true);
    front_login_staff(&front);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char sheet[100];
        char id[20];

        (void)snprintf(id, sizeof(id), "h%zu", i);
        (void)snprintf(
            sheet, sizeof(sheet),
            "id;species;name;price\n%s;horse;Star;%s\nc%zu;cat;Ida;%s\n", id,
            cases[i].price, i, cases[i].other_price);
        EXPECT_EXIT(&front, cases[i].is_refused,
                    front_run(&front, "PETCTL", sheet, import));
        cr_expect_eq(strstr(front.result.err,
                            "200' may be thousands or decimals: write 1200,") !=
                         NULL,
                     cases[i].is_refused, "%s: %s", sheet, front.result.err);
        cr_expect_eq(PETCTL(&front, "show", id) != 0, cases[i].is_refused, "%s",
                     sheet);
    }
}

/* The shop sells in EUR, so it rejects the row once the heading is accepted. */
Test(petctl, reads_a_heading_in_the_currency_of_its_flag, .timeout = 60)
{
    const char *const import[] = {"import", "-", "--currency", "inr", NULL};

    FRONT(front, true);
    front_login_staff(&front);
    EXPECT_EXIT(&front, 1,
                front_run(&front, "PETCTL",
                          "species,name,Price INR\ncat,Ida,9\n", import));
    EXPECT_IN(front.result.err, "row 2: PET_INVALID");
    EXPECT_IN(front.result.err, "is not in the currency of the shop");
    EXPECT_EXIT(&front, 1,
                front_run(&front, "PETCTL",
                          "species,name,Price (EUR)\ncat,Ida,9\n", import));
    EXPECT_IN(front.result.err,
              "'Price (EUR)' is no heading for prices in INR");
}

Test(petctl, has_no_use_for_a_file_that_is_no_catalogue, .timeout = 60)
{
    const char *const words[] = {"import", "-", NULL};

    BARE_FRONT(front);
    (void)setenv("PETCTL_ADDRESS", "tcp://127.0.0.1:1", 1);
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", "{}", words));
    EXPECT_IN(front.result.err, "standard input:1: expected an array");
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", "[\n{]", words));
    EXPECT_IN(front.result.err, "standard input:2:");
    EXPECT_EXIT(&front, 1, PETCTL(&front, "import", "/nowhere"));
    EXPECT_IN(front.result.err, "petctl: import: /nowhere: ");
}

/* Goldfish come by the thousand: each row is a fish of its own. */
Test(petctl, reads_many_pets_of_a_kind_as_fast_as_others, .timeout = 20)
{
    static const char heading[] = "species,name,price\n";
    static const char fish[] = "goldfish,Finn,2.50\n";
    static char text[20000 * (sizeof(fish) - 1) + sizeof(heading)];
    const char *const words[] = {"import", "-", NULL};
    size_t i;

    (void)strcpy(text, heading);
    for (i = strlen(text); i < sizeof(text) - 1; i += strlen(fish)) {
        memcpy(text + i, fish, strlen(fish));
    }
    BARE_FRONT(front);
    (void)setenv("PETCTL_ADDRESS", "ipc://nobody", 1);
    /* Else ASan measures the rest of the file for each cell. */
    (void)setenv("ASAN_OPTIONS", "strict_string_checks=0", 1);
    EXPECT_EXIT(&front, 1, front_run(&front, "PETCTL", text, words));
    EXPECT_IN(front.result.err, "log in first");
}
