/*
 * What counts as text.
 */
#include "core/utf8.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

/* Validate a text with and without vector instructions, and compare both with a check of one
 * character at a time. */
static size_t
valid(const void *text, size_t size)
{
    const uint8_t *bytes = text;
    size_t chosen = rpcrt__utf8_valid_size(bytes, size);
    size_t portable = rpcrt__utf8_valid_size_portable(bytes, size);
    size_t expected = 0;

    for (size_t n = 1; n > 0 && expected < size && bytes[expected] != 0;
         expected += n) {
        n = rpcrt__utf8_character_size(bytes + expected, size - expected);
    }
    if (chosen != expected || portable != expected) {
        cr_assert_fail("%zu, and %zu without vectors, but %zu of %zu are valid",
                       chosen, portable, expected, size);
    }
    return expected;
}

#define VALID(text) valid(text, sizeof(text) - 1)

Test(utf8, takes_text)
{
    cr_assert_eq(VALID(""), 0);
    cr_assert_eq(VALID("a"), 1);
    cr_assert_eq(VALID("The quick brown fox jumps."), 26);
    cr_assert_eq(VALID("\x7f"), 1);
    cr_assert_eq(VALID("\xc2\x80\xdf\xbf"), 4);
    cr_assert_eq(VALID("\xe0\xa0\x80\xed\x9f\xbf\xee\x80\x80\xef\xbf\xbf"), 12);
    cr_assert_eq(VALID("\xf0\x90\x80\x80\xf4\x8f\xbf\xbf"), 8);
}

Test(utf8, stops_at_a_bad_byte_wherever_it_is)
{
    static const char bad[] = {'\0', (char)0x80, (char)0xff};
    char text[40];
    size_t size;
    size_t i;
    size_t j;

    for (size = 1; size <= sizeof text; size++) {
        memset(text, '\x7f', size);
        cr_assert_eq(valid(text, size), size);
        for (i = 0; i < size; i++) {
            for (j = 0; j < sizeof bad; j++) {
                text[i] = bad[j];
                cr_assert_eq(valid(text, size), i, "%zu of %zu", i, size);
            }
            text[i] = '\x7f';
        }
    }
}

Test(utf8, stops_at_what_is_no_character)
{
    cr_assert_eq(VALID("ab\x80"), 2);             /* no first byte */
    cr_assert_eq(VALID("ab\xc0\x80"), 2);         /* longer than needed */
    cr_assert_eq(VALID("ab\xc1\xbf"), 2);         /* longer than needed */
    cr_assert_eq(VALID("ab\xe0\x9f\xbf"), 2);     /* longer than needed */
    cr_assert_eq(VALID("ab\xf0\x8f\xbf\xbf"), 2); /* longer than needed */
    cr_assert_eq(VALID("ab\xed\xa0\x80"), 2);     /* a surrogate */
    cr_assert_eq(VALID("ab\xf4\x90\x80\x80"), 2); /* above U+10FFFF */
    cr_assert_eq(VALID("ab\xf5\x80\x80\x80"), 2); /* above U+10FFFF */
    cr_assert_eq(VALID("ab\xc3"), 2);             /* cut */
    cr_assert_eq(VALID("ab\xe2\x82"), 2);         /* cut */
    cr_assert_eq(VALID("ab\xf0\x9f\x98"), 2);     /* cut */
    cr_assert_eq(VALID("ab\xe2\x28\xa1"), 2);
    cr_assert_eq(VALID("ab\xe2\x82\x28"), 2);
    cr_assert_eq(VALID("ab\xf0\x9f\x98\x28"), 2);
}

/* Every character encoded by hand, and only those, is taken. */
Test(utf8, knows_each_code_point)
{
    uint32_t c;

    for (c = 0; c < 0x110000; c++) {
        uint8_t text[4] = {0};
        size_t n = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
        static const uint8_t firsts[] = {0, 0, 0xc0, 0xe0, 0xf0};
        size_t i;

        for (i = n; i-- > 0;) {
            unsigned bits = n == 1 ? 0x7f : 0x3f;

            text[i] = (uint8_t)((c >> (6 * (n - 1 - i))) & bits);
            text[i] |= (uint8_t)(i > 0 ? 0x80 : firsts[n]);
        }
        cr_assert_eq(rpcrt__utf8_character_size(text, n),
                     c >= 0xd800 && c < 0xe000 ? 0 : n, "U+%04X", c);
        cr_assert_eq(rpcrt__utf8_character_size(text, n - 1), 0);
    }
}

/* Each pair of bytes, followed by up to two continuation bytes, across the end of a block. */
Test(utf8, agrees_on_every_pair_of_bytes)
{
    uint8_t text[40];

    for (unsigned pair = 0; pair < 0x10000; pair++) {
        for (size_t n_tails = 0; n_tails <= 2; n_tails++) {
            memset(text, 'a', sizeof text);
            text[31] = (uint8_t)(pair >> 8);
            text[32] = (uint8_t)pair;
            memset(text + 33, 0x80, n_tails);
            (void)valid(text, sizeof text);
        }
    }
}

/* Each text has an allocation of its own size, so that ASan sees a read outside it. */
Test(utf8, agrees_at_every_size_and_offset)
{
    static const char *const fillers[] = {"a", "\xd1\x8f", "\xe4\xb8\xad",
                                          "\xf0\x9f\x98\x80z"};
    static const uint8_t odd[] = {0, 'a', 0x80, 0xc0, 0xc3, 0xe4, 0xf1, 0xff};

    for (size_t size = 1; size <= 104; size++) {
        uint8_t *text = malloc(size);

        cr_assert_not_null(text);
        for (size_t f = 0; f < sizeof fillers / sizeof *fillers; f++) {
            for (size_t i = 0; i < size; i++) {
                text[i] = (uint8_t)fillers[f][i % strlen(fillers[f])];
            }
            cr_assert_leq(size - valid(text, size), 3);
            for (size_t i = 0; i < size * sizeof odd; i++) {
                uint8_t saved = text[i % size];

                text[i % size] = odd[i / size];
                (void)valid(text, size);
                text[i % size] = saved;
            }
        }
        free(text);
    }
}

/* Long ASCII text is checked in larger steps, also before and after a longer character. */
Test(utf8, agrees_at_every_offset_of_long_ascii_text)
{
    static const char *const odd[] = {
        "", "\x80", "\xc3", "\xc3\xa4", "\xf0\x9f\x98", "\xf0\x9f\x98\x80"};

    for (size_t size = 150; size <= 300; size++) {
        char *text = malloc(size);

        cr_assert_not_null(text);
        cr_assert_eq(valid(memset(text, 'a', size), size), size);
        for (size_t i = 0; i < sizeof odd / sizeof *odd; i++) {
            size_t n = i > 0 ? strlen(odd[i]) : 1;

            for (size_t at = 0; at + n <= size; at++) {
                memcpy(text + at, odd[i], n);
                (void)valid(text, size);
                memset(text + at, 'a', n);
            }
        }
        free(text);
    }
}

/* -- repair ---------------------------------------------------------------- */

#define BAD "\xef\xbf\xbd"

static void
expect_repair(const char *text, size_t size, bool keep_zeros,
              const char *expected, size_t expected_size)
{
    uint8_t repaired[64];

    cr_assert_eq(rpcrt__utf8_repair((const void *)text, size, keep_zeros, NULL),
                 expected_size, "%s", expected);
    cr_assert_eq(
        rpcrt__utf8_repair((const void *)text, size, keep_zeros, repaired),
        expected_size);
    cr_assert_arr_eq(repaired, expected, expected_size, "%s", expected);
}

#define REPAIR(text, keep_zeros, expected)                                     \
    expect_repair(text, sizeof(text) - 1, keep_zeros, expected,                \
                  sizeof(expected) - 1)

/* Latin-1, an overlong form, a surrogate, and a character that is cut off. */
Test(utf8, repair_replaces_each_invalid_byte)
{
    REPAIR("gr\xfcn", false, "gr" BAD "n");
    REPAIR("\xc1\x81x", false, BAD BAD "x");
    REPAIR("\xed\xb1\x81x", false, BAD BAD BAD "x");
    REPAIR("\xe2\x82\xac\xf0\x9f\x98", false, "\xe2\x82\xac" BAD BAD BAD);
}

Test(utf8, repair_keeps_zero_bytes_only_if_asked)
{
    REPAIR("\0x\xe2\x82\0", false, BAD "x" BAD BAD BAD);
    REPAIR("\0x\xe2\x82\0", true, "\0x" BAD BAD "\0");
}
