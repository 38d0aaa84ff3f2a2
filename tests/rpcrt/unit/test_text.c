/*
 * Texts as people save them: encodings, ends of lines, blanks.
 */
#include "text/lines.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <string.h>

#define MARK "\xef\xbb\xbf"

/* Bytes with zeros in them. */
#define BYTES(literal) literal, sizeof(literal) - 1

Test(text, is_converted_from_utf16_or_refused)
{
    static const struct {
        const char *bytes;
        size_t size;
        const char *text; /* NULL: it is refused */
    } cases[] = {
        {BYTES("\xff\xfe"), MARK},
        {BYTES("\xff\xfe"
               "a\0\xe9\0\xac\x20\x3d\xd8\x00\xde"),
         MARK "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80"},
        {BYTES("\xfe\xff\0a\xd8\x3d\xde\x00"), MARK "a\xf0\x9f\x98\x80"},
        /* Halves of a pair, and of a character. */
        {BYTES("\xfe\xff\xd8\x3d\0a\xde\x00"), NULL},
        {BYTES("\xfe\xff\0a\xd8\x3d"), NULL},
        {BYTES("\xfe\xff\0a\0"), NULL},
    };
    char text[40];
    size_t size;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *name = rpcrt__utf16_name(cases[i].bytes, cases[i].size);
        const char *problem;

        size = cases[i].size;
        problem = rpcrt__utf16_decode(name, cases[i].bytes, &size, text);
        cr_assert_eq(problem != NULL, cases[i].text == NULL, "case %zu", i);
        if (problem == NULL) {
            cr_expect_str_eq(text, cases[i].text, "case %zu", i);
            cr_expect_eq(size, strlen(cases[i].text));
        }
    }
    cr_expect_null(rpcrt__utf16_name(BYTES("\xff")));
    cr_expect_null(rpcrt__utf16_name(BYTES(MARK)));
    /* As on a system without converters. */
    size = 2;
    cr_expect_str_eq(rpcrt__utf16_decode("no such name", "a", &size, text),
                     "the text is UTF-16, which iconv() can't convert here; "
                     "save it as UTF-8");
}

/* All lines with a bar behind each, and then the problem if there is one. */
static const char *
lines_of(const char *bytes, size_t size, struct rpcrt__lines *ret_lines)
{
    static char all[200];
    char line[9];

    *ret_lines = (struct rpcrt__lines){
        .file = fmemopen((void *)(uintptr_t)bytes, size, "r")};
    cr_assert_not_null(ret_lines->file);
    all[0] = '\0';
    while (rpcrt__lines_next(ret_lines, line, sizeof line)) {
        (void)strcat(strcat(all, line), "|");
    }
    (void)fclose(ret_lines->file);
    return strcat(all, ret_lines->problem == NULL ? "" : ret_lines->problem);
}

Test(text, has_lines_up_to_a_mebibyte)
{
    static char bytes[(1u << 20) + 1];

    memset(bytes, '\n', sizeof bytes);
    for (size_t size = sizeof bytes - 1; size <= sizeof bytes; size++) {
        struct rpcrt__lines lines = {.file = fmemopen(bytes, size, "r")};
        size_t n = 0;
        char line[9];

        cr_assert_not_null(lines.file);
        while (rpcrt__lines_next(&lines, line, sizeof line)) {
            n++;
        }
        (void)fclose(lines.file);
        cr_expect_eq(n, 1u << 20);
        cr_expect_eq(lines.problem != NULL, size == sizeof bytes);
    }
}

Test(text, has_lines_however_they_end)
{
    static const struct {
        const char *bytes;
        size_t size;
        const char *lines;
        unsigned number; /* where the reading ended */
    } cases[] = {
        {BYTES("one\ntwo\n"), "one|two|", 3},
        {BYTES("one\r\ntwo"), "one|two|", 3},
        {BYTES("one\rtwo\r"), "one|two|", 3},
        {BYTES("one\r\n\r\n\ntwo"), "one|||two|", 5},
        {BYTES("\n"), "|", 2},
        {BYTES(MARK "one \r\n"), "one |", 2},
        {BYTES("\xff\xfe"
               "a\0\r\0\n\0b\0"),
         "a|b|", 3},
        {BYTES("\xfe\xff\0a\xd8\x3d\xde\x00\0\n"), "a\xf0\x9f\x98\x80|", 2},
        {BYTES("\xfe\xff\0a\0\n\xd8\x3d\0\n"),
         "a|the text is not valid UTF-16; save it as UTF-8", 2},
        {BYTES("\xef\xbb\n" MARK), "\xef\xbb|" MARK "|", 3},
        {BYTES("12345678\n"), "12345678|", 2},
        {BYTES("1\n123456789\n2\n"), "1|the line has more than 8 bytes", 2},
        {BYTES("1\n2\0 3\n"), "1|not a text", 2},
    };
    struct rpcrt__lines lines;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_expect_str_eq(lines_of(cases[i].bytes, cases[i].size, &lines),
                         cases[i].lines, "case %zu", i);
        cr_expect_eq(lines.number, cases[i].number, "case %zu: %u", i,
                     lines.number);
    }
}

Test(text, has_blanks_that_nobody_sees)
{
    static const struct {
        const char *text;
        const char *trimmed;
    } cases[] = {
        {"", ""},
        {" \t\r\n", ""},
        {" a b ", "a b"},
        {"\xc2\xa0"
         "a\xc2\xa0"
         "b\xe2\x80\x8b\xe3\x80\x80",
         "a\xc2\xa0"
         "b"},
        {MARK "a", "a"},
        {"\xc3\xa0", "\xc3\xa0"}, /* its second byte is that of a blank */
        {"a\xe2\x80", "a\xe2\x80"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[40];

        (void)strcpy(text, cases[i].text);
        cr_expect_str_eq(rpcrt__text_trim(text), cases[i].trimmed, "case %zu",
                         i);
    }
}
