/*
 * The JSON printer's shortcuts: strings copied in blocks, names and numbers written
 * beyond their end, and the hash table that rules out duplicate map keys.
 */
#include <rpcrt/json.h>

#include "support/json.rpc.h"
#include "wire/json/write.h"
#include "wire/schema/transcoder.h"

#include <criterion/criterion.h>
#include <rpcrt/gen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Write `prefix`, `before` dots, `character` and `after` dots as a string. Check that
 * the character becomes `escaped`, or that the string is rejected if that is NULL. */
static bool
is_written_as(const char *prefix, int before, const char *character, int after,
              const char *escaped)
{
    static const char dots[] = "........................................";
    struct rpcrt__json_writer writer = {.pretty = false};
    char text[128], expected[128];
    size_t size = (size_t)snprintf(text, sizeof text, "%s%.*s%s%.*s", prefix,
                                   before, dots, character, after, dots);
    char *exact = malloc(size); /* for AddressSanitizer to guard */
    bool correct;

    cr_assert_not_null(exact);
    for (size_t i = 0; i < size; i++) {
        exact[i] = (char)(text[i] == '0' ? '\0' : text[i]);
    }
    rpcrt__json_buffer_init(&writer.out, rpcrt__json_allocator(NULL));
    correct = rpcrt__json_put_string(&writer, exact, size) == (escaped != NULL);
    if (escaped != NULL) {
        size = (size_t)snprintf(expected, sizeof expected, "\"%s%.*s%s%.*s\"",
                                prefix, before, dots, escaped, after, dots);
        correct = correct && writer.out.size == size &&
                  memcmp(writer.out.data, expected, size) == 0;
    }
    rpcrt__json_buffer_fini(&writer.out);
    free(exact);
    return correct;
}

Test(json_print, characters_are_escaped_at_any_position)
{
    /* "0" stands for U+0000. */
    static const char *const cases[][2] = {
        {"\"", "\\\""},
        {"\\", "\\\\"},
        {"\b\f\n\r\t", "\\b\\f\\n\\r\\t"},
        {"0", "\\u0000"},
        {"\x1f", "\\u001f"},
        {" /~", " /~"},
        {"\x7f", "\\u007f"},
        {"\xc2\x9f", "\\u009f"},
        {"\xc2\xa0", "\xc2\xa0"},
        {"\xe2\x80\xa8", "\\u2028"},
        {"\xe2\x80\xa9", "\\u2029"},
        {"\xe2\x80\xaa\xe2\x81\xa8", "\xe2\x80\xaa\xe2\x81\xa8"},
        {"\x80", NULL},
        {"0\xe2\x80", NULL}};
    static const int afters[] = {0, 1, 3, 8, 15, 16, 33};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (int before = 0; before < 35; before++) {
            for (size_t j = 0; j < sizeof afters / sizeof afters[0]; j++) {
                /* The text after a non-ASCII character takes another path. */
                if (!is_written_as("", before, cases[i][0], afters[j],
                                   cases[i][1]) ||
                    !is_written_as("\xd0\xb6", before, cases[i][0], afters[j],
                                   cases[i][1])) {
                    cr_assert_fail("case %zu after %d bytes", i, before);
                }
            }
        }
    }
}

static void *
alloc_up_to(void *limit, size_t size)
{
    return size <= *(size_t *)limit ? malloc(size) : NULL;
}

static void
free_block(void *limit, void *block)
{
    (void)limit;
    free(block);
}

Test(json_print, a_text_needs_no_more_memory_than_it_fills)
{
    size_t limit = 512;
    ProtobufCAllocator allocator = {alloc_up_to, free_block, &limit};
    const struct rpcrt_json_options options = {.allocator = &allocator};
    Sample__Json__Maps__S64Entry entry;
    Sample__Json__Maps__U64Entry last = SAMPLE__JSON__MAPS__U64_ENTRY__INIT;
    Sample__Json__Maps__S64Entry *entries[] = {&entry};
    Sample__Json__Maps__U64Entry *lasts[] = {&last};
    Sample__Json__Maps maps = SAMPLE__JSON__MAPS__INIT;
    char filler[512] = "";

    sample__json__maps__s64_entry__init(&entry);
    entry.value = filler;
    last.value = 0.5;
    maps.n_s64 = maps.n_u64 = 1;
    maps.s64 = entries;
    maps.u64 = lasts;
    for (size_t n = 0; n < sizeof filler - 1; filler[n++] = 'x') {
        char expected[600];
        int size =
            snprintf(expected, sizeof expected,
                     "{\"s64\":{\"0\":\"%s\"},\"u64\":{\"0\":0.5}}", filler);
        char *text = NULL;
        enum rpcrt_code code = rpcrt_json_print(&maps.base, &support_json_proto,
                                                &options, &text, NULL, NULL);

        cr_assert((size_t)size < limit
                      ? code == RPCRT_OK && strcmp(text, expected) == 0
                      : code == RPCRT_RESOURCE_EXHAUSTED,
                  "%d bytes", size);
        free(text);
    }
}

#define ENTRIES_MAX 100

/* Print a map whose entry i has the value i. The last entry repeats the key of entry
 * `repeated`, unless that is the last entry itself. */
static void
check_map(int n, int repeated)
{
    Sample__Json__Maps__I32Entry entries[ENTRIES_MAX], *pointers[ENTRIES_MAX];
    Sample__Json__Maps maps = SAMPLE__JSON__MAPS__INIT;
    char expected[16 * ENTRIES_MAX] = "{\"i32\":{";
    size_t size = strlen(expected);
    char *text;

    for (int i = 0; i < n; i++) {
        sample__json__maps__i32_entry__init(&entries[i]);
        entries[i].key = -7 * (i == n - 1 ? repeated : i);
        entries[i].value = i;
        pointers[i] = &entries[i];
        if (i != repeated || i == n - 1) {
            size += (size_t)snprintf(expected + size, sizeof expected - size,
                                     "\"%d\":%d%s", (int)entries[i].key, i,
                                     i == n - 1 ? "}}" : ",");
        }
    }
    maps.n_i32 = (size_t)n;
    maps.i32 = pointers;
    cr_assert_eq(rpcrt_json_print(&maps.base, &support_json_proto, NULL, &text,
                                  NULL, NULL),
                 RPCRT_OK);
    cr_assert_str_eq(text, expected);
    free(text);
}

Test(json_print, the_last_of_equal_keys_wins_in_a_map_of_any_size)
{
    for (int n = 1; n <= ENTRIES_MAX; n++) {
        check_map(n, 0);
        check_map(n, n / 2);
        check_map(n, n - 1);
    }
}

struct budget {
    unsigned n_left; /* the allocations before the one that fails */
    unsigned n_live;
};

static void *
alloc_in_budget(void *arg, size_t size)
{
    struct budget *budget = arg;

    if (budget->n_left-- == 0) {
        return NULL;
    }
    budget->n_live++;
    return malloc(size);
}

static void
free_in_budget(void *arg, void *block)
{
    ((struct budget *)arg)->n_live -= block != NULL;
    free(block);
}

/* Finding the last entry with each key takes memory from the caller's allocator. */
Test(json_print, duplicate_keys_leak_nothing_and_may_run_out_of_memory)
{
    struct budget budget = {};
    ProtobufCAllocator allocator = {alloc_in_budget, free_in_budget, &budget};
    const struct rpcrt_json_options options = {.allocator = &allocator};
    Sample__Json__Maps__I32Entry entry = SAMPLE__JSON__MAPS__I32_ENTRY__INIT;
    Sample__Json__Maps__I32Entry *entries[] = {&entry, &entry};
    Sample__Json__Maps maps = SAMPLE__JSON__MAPS__INIT;
    enum rpcrt_code code = RPCRT_RESOURCE_EXHAUSTED;
    char *text = NULL;

    maps.i32 = entries;
    maps.n_i32 = 2;
    for (unsigned n = 0; code == RPCRT_RESOURCE_EXHAUSTED; n++) {
        budget.n_left = n;
        code = rpcrt_json_print(&maps.base, &support_json_proto, &options,
                                &text, NULL, NULL);
        cr_assert_eq(budget.n_live, code == RPCRT_OK ? 1u : 0u);
    }
    cr_assert_eq(code, RPCRT_OK);
    cr_expect_str_eq(text, "{\"i32\":{\"0\":0}}");
    free(text);
}

/* -- half-set oneofs ------------------------------------------------------- */

/* Expect `text` as the JSON or the error, both from the plan and with
 * emit_defaults, which walks the descriptor. */
static void
expect_printed(const void *message, const ProtobufCFieldDescriptor *field,
               enum rpcrt_code code, const char *text)
{
    for (int all = 0; all < 2; all++) {
        const struct rpcrt_json_options options = {.emit_defaults = all};
        struct rpcrt_json_error error = {.text = ""};
        char *json = NULL;

        cr_expect_eq(rpcrt__json_print_part(message, &support_json_proto,
                                            &options, &json, NULL, &error,
                                            field),
                     code, "%s", text);
        cr_expect_not_null(strstr(json != NULL ? json : error.text, text),
                           "%s lacks %s", json != NULL ? json : error.text,
                           text);
        free(json);
    }
}

/* An HTTP rule's response_body prints one field. It must not show another case's value. */
Test(json_print, a_single_field_that_is_not_set_is_null)
{
    const ProtobufCMessageDescriptor *type =
        &sample__json__presence__descriptor;
    Sample__Json__Presence presence = SAMPLE__JSON__PRESENCE__INIT;

    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_NOTHING;
    expect_printed(
        &presence,
        protobuf_c_message_descriptor_get_field_by_name(type, "number"),
        RPCRT_OK, "null");
    expect_printed(
        &presence,
        protobuf_c_message_descriptor_get_field_by_name(type, "count"),
        RPCRT_OK, "null");
}

#define IS_NULL " is NULL, though its oneof says that it is set"

Test(json_print, a_half_set_oneof_fails)
{
    const ProtobufCMessageDescriptor *type =
        &sample__json__presence__descriptor;
    Sample__Json__All all = SAMPLE__JSON__ALL__INIT;
    Sample__Json__Presence presence = SAMPLE__JSON__PRESENCE__INIT;
    Google__Protobuf__Value value = GOOGLE__PROTOBUF__VALUE__INIT;

    all.presence = &presence;
    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_WORD;
    presence.word = NULL;
    expect_printed(&all, NULL, RPCRT_INVALID_ARGUMENT,
                   "sample.json.Presence: word" IS_NULL);
    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_VALUE;
    expect_printed(&all, NULL, RPCRT_INVALID_ARGUMENT,
                   "sample.json.Presence: value" IS_NULL);
    expect_printed(
        &presence,
        protobuf_c_message_descriptor_get_field_by_name(type, "value"),
        RPCRT_INVALID_ARGUMENT, "value" IS_NULL);
    presence.value = &value;
    value.kind_case = GOOGLE__PROTOBUF__VALUE__KIND_STRING_VALUE;
    value.string_value = NULL;
    expect_printed(&all, NULL, RPCRT_INVALID_ARGUMENT,
                   "google.protobuf.Value: string_value" IS_NULL);
    value.kind_case = GOOGLE__PROTOBUF__VALUE__KIND_LIST_VALUE;
    expect_printed(&all, NULL, RPCRT_INVALID_ARGUMENT,
                   "google.protobuf.Value: list_value" IS_NULL);
}

Test(json_print, redacting_hides_no_half_set_oneof)
{
    static const struct rpcrt_sensitive_field word = {
        &sample__json__presence__descriptor, 12};
    struct rpcrt_file file = support_json_proto;
    const struct rpcrt_json_options options = {.redact = true};
    Sample__Json__Presence presence = SAMPLE__JSON__PRESENCE__INIT;
    char *json;

    file.sensitive = &word;
    file.n_sensitive = 1;
    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_WORD;
    presence.word = (char *)(uintptr_t)"a";
    cr_assert_eq(
        rpcrt_json_print(&presence.base, &file, &options, &json, NULL, NULL),
        RPCRT_OK);
    cr_expect_str_eq(json, "{\"word\":\"[redacted]\"}");
    free(json);
    presence.word = NULL;
    cr_assert_eq(
        rpcrt_json_print(&presence.base, &file, &options, &json, NULL, NULL),
        RPCRT_INVALID_ARGUMENT);
}

Test(json_print, an_empty_case_or_a_null_optional_is_not_half_set)
{
    Sample__Json__Presence presence = SAMPLE__JSON__PRESENCE__INIT;

    sample__json__presence__set_text(&presence, (char *)(uintptr_t)"a");
    presence.text = NULL;
    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_WORD;
    presence.word = (char *)(uintptr_t)"";
    expect_printed(&presence, NULL, RPCRT_OK, "\"word\":\"\"}");
    presence.word = NULL;
    presence.either_case = SAMPLE__JSON__PRESENCE__EITHER_NUMBER;
    expect_printed(&presence, NULL, RPCRT_OK, "\"number\":0}");
}
