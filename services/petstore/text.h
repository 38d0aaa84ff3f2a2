/*
 * Validates and normalizes texts from clients, so that they can be compared.
 * The runtime has already checked that they are UTF-8.
 */
#ifndef PETSTORE_TEXT_H
#define PETSTORE_TEXT_H

#include <rpcrt/ctx.h>
#include <stdbool.h>
#include <stddef.h>

/* Characters of a species, at the most. */
#define SHOP_SPECIES_MAX 40u

/* Whether a text has min to max characters, and none of them controls. */
bool shop_text_ok(const char *text, size_t min, size_t max);

/* Whether a text has min to max characters, all of them of `allowed`. */
bool shop_word_ok(const char *text, size_t min, size_t max,
                  const char *allowed);

/* How texts are compared, and species kept. All are normalized, so that an
 * accent is the same whether it was typed with its letter or behind it. */
enum shop_form {
    SHOP_FORM_NAME,       /* without blanks around it */
    SHOP_FORM_SPECIES,    /* also in lower case, of any script */
    SHOP_FORM_SEARCH,     /* also with what differs by case alone made the same:
                             "STRASSE" is "straße" */
    SHOP_FORM_WORDS,      /* also without accents and vowel marks, in one width
                             and one kana: "Søren" is "soren" */
    SHOP_FORM_COMPOSED,   /* nothing but normalized: NFC */
    SHOP_FORM_DECOMPOSED, /* and NFD */
};

/* The text in a form, to be given to free(); NULL without memory. */
char *shop_text_form(const char *text, enum shop_form form);

/* The same in the memory of the call. */
char *shop_text_form_copy(struct rpcrt_ctx *ctx, const char *text,
                          enum shop_form form);

/* How many of the first bytes of a text are whole characters. */
size_t shop_text_whole_size(const char *text, size_t size);

/* The first bytes of a text, in the order of which names are sorted: in lower
 * case, and accents behind their letters, so that "Ä" follows "A". ASCII stays
 * what it is but for its case, and so does what has been made once. */
#define SHOP_LETTERS_MAX 64u
void shop_text_letters(const char *text,
                       char ret_letters[SHOP_LETTERS_MAX + 1]);

/* Whether two texts have the same form. False without memory, too. */
bool shop_text_same(const char *a, const char *b, enum shop_form form);

#endif
