#include "petstore/search.h"
#include "petstore/text.h"

#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

#define N_OF(array) (sizeof(array) / sizeof((array)[0]))
/* The buffer size for the singular of a search word, in bytes. */
#define WORD_SIZE 64u
#define SINGULAR_MIN 3u

enum text { NAME, SPECIES, DESCRIPTION, N_TEXTS };

/* Everyday words, and the species that each may mean. */
static const struct {
    const char *word;
    const char *species;
} meanings[] = {
    {"bird", "parrot budgie canary cockatiel finch"},
    {"bunny", "rabbit"},
    {"doggy", "dog"},
    {"hound", "dog"},
    {"kitten", "cat"},
    {"kitty", "cat"},
    {"lizard", "gecko iguana chameleon"},
    {"pup", "dog"},
    {"puppy", "dog"},
    {"reptile", "gecko iguana chameleon lizard snake tortoise turtle"},
    {"rodent", "hamster gerbil mouse rat chinchilla"},
    {"tortoise", "turtle"},
    {"turtle", "tortoise"},
};

/* English plural endings, and the singular ending for each. */
static const struct {
    const char *plural;
    const char *singular;
} endings[] = {{"s", ""},         {"ses", "s"},      {"xes", "x"}, {"oes", "o"},
               {"ches", "ch"},    {"shes", "sh"},    {"ies", "y"}, {"ves", "f"},
               {"mice", "mouse"}, {"geese", "goose"}};

/* The Arabic article "al" in UTF-8, which is written as part of its word. */
static const char article[] = "\xd8\xa7\xd9\x84";

static char
lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

/* Return true if the character at `at` is a letter. Combining marks count as
 * letters, because they belong to the letter before them. */
static bool
is_letter(const char *at)
{
    utf8proc_int32_t character;
    const char *category;

    if (utf8proc_iterate((const utf8proc_uint8_t *)at, -1, &character) <= 0) {
        return false;
    }
    category = utf8proc_category_string(character);
    return category[0] == 'L' || category[0] == 'M';
}

static bool
follows_letter(const char *text, const char *at)
{
    while (at > text) {
        if ((*--at & 0xc0) != 0x80) {
            return is_letter(at);
        }
    }
    return false;
}

static bool
is_ascii(const char *text)
{
    while (*text != '\0' && (*text & 0x80) == 0) {
        text++;
    }
    return *text == '\0';
}

/* Return true if `text` contains the first `size` bytes of `word`, ignoring the
 * case of ASCII letters in `text`. If `whole` is set, the match must not be
 * part of a longer word. */
static bool
has(const char *text, const char *word, size_t size, bool whole)
{
    for (const char *at = text; *at != '\0'; at++) {
        size_t same = 0;

        while (same < size && lower(at[same]) == word[same]) {
            same++;
        }
        if (same == size &&
            (!whole || (!follows_letter(text, at) && !is_letter(at + size)))) {
            return true;
        }
    }
    return false;
}

static bool
any_has(const char *const texts[N_TEXTS], const char *word, size_t size,
        bool whole)
{
    return has(texts[NAME], word, size, whole) ||
           has(texts[SPECIES], word, size, whole) ||
           has(texts[DESCRIPTION], word, size, whole);
}

static bool
means(const char *word, size_t size, const char *species)
{
    for (size_t i = 0; i < N_OF(meanings); i++) {
        if (strlen(meanings[i].word) == size &&
            memcmp(meanings[i].word, word, size) == 0) {
            return has(meanings[i].species, species, strlen(species), true);
        }
    }
    return false;
}

static bool
singular_finds(const char *const texts[N_TEXTS], const char *word, size_t size)
{
    for (size_t i = 0; i < N_OF(endings); i++) {
        size_t suffix_size = strlen(endings[i].plural);
        size_t add = strlen(endings[i].singular);
        char singular[WORD_SIZE];
        size_t n;

        if (size < suffix_size || memcmp(word + size - suffix_size,
                                         endings[i].plural, suffix_size) != 0) {
            continue;
        }
        n = size - suffix_size + add;
        if (n < SINGULAR_MIN || n > sizeof(singular)) {
            continue;
        }
        memcpy(singular, word, size - suffix_size);
        memcpy(singular + size - suffix_size, endings[i].singular, add);
        if (any_has(texts, singular, n, true) ||
            means(singular, n, texts[SPECIES])) {
            return true;
        }
    }
    return false;
}

static bool
word_finds(const char *const texts[N_TEXTS], const char *word, size_t size)
{
    const size_t prefix_size = sizeof(article) - 1;

    return any_has(texts, word, size, false) ||
           means(word, size, texts[SPECIES]) ||
           singular_finds(texts, word, size) ||
           (size >= 2 * prefix_size &&
            memcmp(word, article, prefix_size) == 0 &&
            any_has(texts, word + prefix_size, size - prefix_size, true));
}

/* Return a word without the punctuation around it, and update its size. */
static const char *
punctuation_strip(const char *word, size_t *size)
{
    const char *start = NULL, *end = word + *size;
    utf8proc_int32_t character;
    utf8proc_ssize_t n;

    *size = 0;
    for (const char *at = word; at < end; at += n) {
        n = utf8proc_iterate((const utf8proc_uint8_t *)at, end - at,
                             &character);
        if (n <= 0 || utf8proc_category_string(character)[0] != 'P') {
            n = n > 0 ? n : 1;
            start = start != NULL ? start : at;
            *size = (size_t)(at + n - start);
        }
    }
    return start != NULL ? start : word;
}

/* Return true if each word matches, with or without its punctuation. Punctuation that
 * stands alone must match only if there is nothing else to search for. */
static bool
words_find(const char *const texts[N_TEXTS], const char *words)
{
    bool has_word = false, has_all_marks = true;

    while (*(words += strspn(words, " ")) != '\0') {
        size_t size = strcspn(words, " "), bare_size = size;
        const char *bare = punctuation_strip(words, &bare_size);
        bool found = word_finds(texts, words, size);

        if (bare_size == 0) {
            has_all_marks &= found;
        } else if (found ||
                   (bare_size < size && word_finds(texts, bare, bare_size))) {
            has_word = true;
        } else {
            return false;
        }
        words += size;
    }
    return has_word || has_all_marks;
}

bool
shop_search_finds(const Petstore__Record__Pet *pet, const char *words)
{
    const char *texts[N_TEXTS] = {pet->name, pet->species, pet->description};
    char *forms[N_TEXTS] = {NULL}; /* normalised copies, made only for non-ASCII
                                      texts */
    bool found;

    for (size_t i = 0; i < N_TEXTS && *words != '\0'; i++) {
        forms[i] = is_ascii(texts[i])
                       ? NULL
                       : shop_text_form(texts[i], SHOP_FORM_WORDS);
        texts[i] = forms[i] != NULL ? forms[i] : texts[i];
    }
    found = words_find(texts, words);
    for (size_t i = 0; i < N_TEXTS; i++) {
        free(forms[i]);
    }
    return found;
}
