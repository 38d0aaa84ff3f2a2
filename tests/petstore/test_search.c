/*
 * What a text search finds, and what it doesn't.
 */
#include "petstore/search.h"
#include "petstore/text.h"

#include <criterion/criterion.h>
#include <stdlib.h>

struct row {
    const char *query;
    const char *species;
    const char *name;
};

static void
expect_all(const struct row *rows, bool found)
{
    for (const struct row *row = rows; row->query != NULL; row++) {
        Petstore__Record__Pet pet = PETSTORE__RECORD__PET__INIT;
        char *words = shop_text_form(row->query, SHOP_FORM_WORDS);

        cr_assert_not_null(words);
        pet.species = row->species;
        pet.name = row->name;
        pet.description = "Knows one Trick.";
        cr_expect_eq(shop_search_finds(&pet, words), found, "'%s' for %s %s",
                     row->query, row->species, row->name);
        free(words);
    }
}

#define FINDS(...) expect_all((const struct row[]){__VA_ARGS__, {0}}, true)
#define MISSES(...) expect_all((const struct row[]){__VA_ARGS__, {0}}, false)

Test(search, finds_parts_of_words_in_either_case)
{
    FINDS({"cat", "x", "A Small CAT"}, {"cat", "x", "cacat"}, {"", "x", ""},
          {"TRICK  tom ca", "cat", "Tom"});
    MISSES({"cat", "x", "ca"}, {"cat", "x", "c at"}, {"tom dog", "cat", "Tom"});
}

Test(search, finds_what_any_keyboard_types)
{
    FINDS({"ﾐｹ", "cat", "ミケ"}, {"みけ", "cat", "ミケ"},
          {"ﾎﾟﾁ", "dog", "ポチ"}, {"tama", "cat", "Ｔａｍａ"},
          {"ミケ　猫", "猫", "ミケ"}, {"القطة", "cat", "القِطَّة"},
          {"القطه", "قطة", "x"}, {"احمد", "cat", "أحمد"},
          {"كيان", "cat", "کیان"}, {"7", "cat", "٧"}, {"חתול", "חָתוּל", "x"},
          {"o’malley", "cat", "O'Malley"}, {"soren", "cat", "Søren"},
          {"mizo", "cat", "Mizó"});
    /* These marks make other words. */
    MISSES({"ポチ", "dog", "ホチ"}, {"कुल", "cat", "कल"});
}

Test(search, finds_the_singular_of_a_plural)
{
    FINDS({"Cats", "cat", "x"}, {"tortoises", "tortoise", "x"},
          {"foxes", "fox", "x"}, {"geckoes", "gecko", "x"},
          {"finches", "finch", "x"}, {"canaries", "canary", "x"},
          {"mice", "mouse", "x"}, {"guinea pigs", "guinea pig", "x"},
          {"tricks", "dog", "x"});
    MISSES({"cats", "dog", "Catherine"}, {"rats", "cat", "Brat"},
           {"as", "cat", "A"});
}

Test(search, ends_a_word_at_punctuation_of_any_script)
{
    FINDS({"cats", "dog", "“Cat”"}, {"cats", "dog", "Top—cat—Tom"},
          {"cats", "dog", "«cat»"}, {"cats", "dog", "「cat」"},
          {"الكلب", "dog", "كلب، صغير"});
    MISSES({"cats", "dog", "Æcat"}, {"cats", "dog", "Catæ"});
}

Test(search, ignores_punctuation_around_words)
{
    FINDS({"tom, trick", "cat", "Tom"}, {"\"guinea pigs\"", "guinea pig", "x"},
          {"¿Tom?", "cat", "Tom"}, {"“kitten”…", "cat", "x"},
          {"「ミケ」。", "cat", "ミケ"}, {"tom - cat", "cat", "Tom"},
          {"?", "cat", "Who?"}, {"St.", "dog", "St. Bernard"});
    MISSES({"?", "cat", "Tom"}, {"t.om", "cat", "Tom"},
           {"tom, dog!", "cat", "Tom"});
}

Test(search, finds_a_species_by_an_everyday_word)
{
    FINDS({"kitten", "cat", "x"}, {"puppies", "dog", "x"},
          {"bunny", "rabbit", "x"}, {"turtles", "tortoise", "x"},
          {"bird", "parrot", "x"}, {"fish", "goldfish", "x"});
    MISSES({"kitten", "dog", "Cat"}, {"kitten", "catfish", "x"},
           {"bird", "rot", "x"});
}
