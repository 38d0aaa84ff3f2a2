/*
 * Small forms of the HTTP port, as others write them.
 */
#include "http/server/parsed_request.h"
#include "http/text.h"

#include <criterion/criterion.h>
#include <string.h>

typedef bool add_fn(struct http_buffer *out, const char *text, size_t size);

/* What a function makes of a text; NULL if it takes none. */
static const char *
made(add_fn *add, const char *text)
{
    static char kept[100];
    struct http_buffer out = {.bytes = NULL};
    bool added = add(&out, text, strlen(text)) && http_buffer_add(&out, "", 1);

    cr_assert_leq(http_buffer_size(&out), sizeof kept);
    if (added) {
        memcpy(kept, http_buffer_at(&out), http_buffer_size(&out));
    }
    http_buffer_free(&out);
    return added ? kept : NULL;
}

static bool
add_percent(struct http_buffer *out, const char *text, size_t size)
{
    return http_add_percent(out, (const uint8_t *)text, size);
}

/* HTTP/2 allows no blank at the edge of a value. */
Test(http_text, a_status_text_comes_through_whole)
{
    static const char *const texts[][2] = {
        {"no such pet: ", "no such pet:%20"},
        {"  two  ", "%20 two %20"},
        {" ", "%20"},
        {"100%\tcaf\xc3\xa9\n", "100%25%09caf%C3%A9%0A"},
        {"", ""}};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        cr_assert_str_eq(made(add_percent, texts[i][0]), texts[i][1]);
        cr_assert_str_eq(made(http_add_unpercent, texts[i][1]), texts[i][0]);
    }
}

/* A server that does not write codes has texts, too; a URL is exact. */
Test(http_text, a_percent_that_begins_no_code_stays_but_in_urls)
{
    static const char *const texts[] = {"disk 100% full", "%", "a%4", "%zz",
                                        "%%"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        cr_assert_str_eq(made(http_add_unpercent, texts[i]), texts[i]);
        cr_assert_null(made(http_add_unquoted, texts[i]));
    }
    cr_assert_str_eq(made(http_add_unpercent, "%%41+%e9"), "%A+\xe9");
    cr_assert_str_eq(made(http_add_unquoted, "%41+%2b"), "A +");
}

Test(http_text, a_header_keeps_what_metadata_can_hold)
{
    cr_assert_str_eq(made(http_add_plain, "100% S\xc3\xa3o\tPaulo "),
                     "100% S%C3%A3o%09Paulo ");
}

Test(http_text, fields_have_no_blanks_around_them)
{
    struct http_fields fields = {.n = 0};

    cr_assert(http_fields_set(&fields, "a", " \t one two\t "));
    cr_assert(http_fields_set(&fields, "b", " \t "));
    cr_assert(http_fields_set(&fields, "a", "three"));
    cr_assert_str_eq(http_fields_get(&fields, "a"), "one two");
    cr_assert_str_eq(http_fields_get(&fields, "b"), "");
    cr_assert(http_fields_join(&fields, NULL));
    cr_assert_str_eq(http_fields_get(&fields, "a"), "one two, three");
    http_fields_free(&fields);
}

/* A page that is newer than the server has fields that the server does not know;
 * a person who types one has made a mistake. */
Test(http_text, a_get_by_connect_may_have_unknown_fields)
{
    static const struct rpcrt_method method = {
        .path = "/a.B/C", .flags = RPCRT_METHOD_NO_SIDE_EFFECTS};
    static const struct {
        const char *path;
        bool strict;
        bool compressed;
    } cases[] = {
        {"/a.B/C?encoding=json&message=%7B%7D", true, false},
        {"/a.B/C?connect=v1&encoding=json&message=%7B%7D", false, false},
        {"/a.B/C?encoding=proto&compression=GZIP", false, true},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct http_fields request = {.n = 0};
        struct http_rejection why;
        struct http_parsed_request parsed;

        cr_assert(http_fields_set(&request, ":method", "GET"));
        cr_assert(http_fields_set(&request, ":path", cases[i].path));
        cr_assert(http_parse_request(&request, &method, 1, &parsed, &why), "%s",
                  why.error.text);
        cr_assert_eq(parsed.strict, cases[i].strict, "%s", cases[i].path);
        cr_assert_eq(parsed.compressed, cases[i].compressed, "%s",
                     cases[i].path);
        http_fields_free(&request);
    }
}

Test(http_text, a_timeout_is_exact_up_to_its_limit)
{
    static const struct {
        const char *text;
        uint64_t ns;
    } cases[] = {{"0S", 0},
                 {"1n", 1},
                 {"7u", 7000},
                 {"1193H", UINT64_C(4294800000000000)},
                 {"1194H", UINT32_MAX * UINT64_C(1000000)},
                 {"99999999H", UINT32_MAX * UINT64_C(1000000)}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t ns;

        cr_assert(http_timeout_grpc(cases[i].text, &ns));
        cr_expect_eq(ns, cases[i].ns, "%s", cases[i].text);
    }
}
