/*
 * The parser's fast paths, at every length and position at which they switch between
 * vectors, words and single bytes. Each text ends where its allocation ends.
 */
#include <rpcrt/json.h>

#include "core/float_text.h"
#include "support/json.rpc.h"
#include "support/sample2.rpc.h"
#include "wire/json/keys.h"
#include "wire/json/names.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct rpcrt_json_error error;

/* Returns NULL if the text is rejected. */
static void *
parse(const char *text, const ProtobufCMessageDescriptor *type)
{
    size_t size = strlen(text);
    uint8_t *copy = malloc(size);
    ProtobufCMessage *message;
    enum rpcrt_code code;

    cr_assert_not_null(copy);
    for (size_t i = 0; i < size; i++) {
        copy[i] = (uint8_t)text[i];
    }
    code = rpcrt_json_parse((const char *)copy, size, type, &support_json_proto,
                            NULL, &message, &error);
    free(copy);
    return code == RPCRT_OK ? message : NULL;
}

struct oddity {
    const char *written;
    const char *meaning; /* NULL: rejected */
    const char *problem;
};

/* Put an oddity between two runs of plain characters. */
static bool
reads_right(const struct oddity *oddity, int before, int after)
{
    static const char plain[] = " !#[]~\x7f"
                                "abcdefghijklmnopqrstuvwxyz0123456789";
    Sample__Json__Presence *message;
    char text[128], expected[128];
    bool right;

    (void)snprintf(text, sizeof text, "{\"word\":\"%.*s%s%.*s\"}", before,
                   plain, oddity->written, after, plain);
    message = parse(text, &sample__json__presence__descriptor);
    if (message == NULL) {
        return oddity->meaning == NULL &&
               error.column == 10u + (unsigned)before &&
               strstr(error.text, oddity->problem) != NULL;
    }
    (void)snprintf(expected, sizeof expected, "%.*s%s%.*s", before, plain,
                   oddity->meaning != NULL ? oddity->meaning : "?", after,
                   plain);
    right = strcmp(message->word, expected) == 0;
    protobuf_c_message_free_unpacked(&message->base, NULL);
    return right;
}

Test(json_fast, every_byte_of_a_string_is_checked)
{
    static const struct oddity oddities[] = {
        {"", "", NULL},
        {"\\\"", "\"", NULL},
        {"\\\\\\u00e4", "\\\xc3\xa4", NULL},
        {"\xe2\x82\xac", "\xe2\x82\xac", NULL},
        {"\x1f", NULL, "control character"},
        {"\xa2", NULL, "invalid UTF-8"},
        {"\xe2\x82", NULL, "invalid UTF-8"},
        {"\\x", NULL, "unknown escape"}};

    for (size_t i = 0; i < sizeof oddities / sizeof oddities[0]; i++) {
        for (int n = 0; n < 36 * 20; n++) {
            if (!reads_right(&oddities[i], n / 20, n % 20)) {
                cr_assert_fail("oddity %zu after %d bytes, before %d: %s", i,
                               n / 20, n % 20, error.text);
            }
        }
    }
}

Test(json_fast, integers_of_every_length)
{
    static const char digits[] = "18446744073709551615";

    for (int n = 0; n < 20 * 10; n++) {
        int length = n / 10 + 1;
        Sample__Json__Known *message;
        char text[64];

        (void)snprintf(text, sizeof text,
                       n % 2 ? "{\"u64\":%.*s}%*s" : "{\"u64\":\"%.*s\"}%*s",
                       length, digits, n % 10, "");
        message = parse(text, &sample__json__known__descriptor);
        cr_assert_not_null(message, "%s", error.text);
        cr_assert_eq(message->u64->value, strtoull(text + 8 - n % 2, NULL, 10),
                     "%s", text);
        protobuf_c_message_free_unpacked(&message->base, NULL);
        /* The neighbours of the digits in ASCII are no digits. */
        text[7 - n % 2 + length] = n % 4 < 2 ? '/' : ':';
        cr_assert_null(parse(text, &sample__json__known__descriptor), "%s",
                       text);
    }
}

Test(json_fast, arrays_of_integers_of_every_width)
{
    char text[2048] = "{\"loose\":[";
    size_t size = strlen(text);
    Sample__V2__Old *message;
    ProtobufCMessage *parsed;

    for (int i = 0; i < 93; i++) {
        size +=
            (size_t)snprintf(text + size, sizeof text - size,
                             i % 5 ? "%d," : "\"%d\", ", (1 << i / 3) - i % 3);
    }
    (void)snprintf(text + size, sizeof text - size,
                   "0],\"id\":\"\",\"point\":{\"x\":1}}");
    cr_assert_eq(rpcrt_json_parse(text, strlen(text),
                                  &sample__v2__old__descriptor, NULL, NULL,
                                  &parsed, &error),
                 RPCRT_OK, "%s", error.text);
    message = (Sample__V2__Old *)parsed;
    cr_assert_eq(message->n_loose, 94);
    for (int i = 0; i < 93; i++) {
        cr_expect_eq(message->loose[i], (1 << i / 3) - i % 3);
    }
    protobuf_c_message_free_unpacked(parsed, NULL);
    (void)snprintf(text + size, sizeof text - size, "2147483648,0]}");
    cr_assert_eq(rpcrt_json_parse(text, strlen(text),
                                  &sample__v2__old__descriptor, NULL, NULL,
                                  &parsed, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.path, "loose[93]");
}

/* Field 299 and the oneof have their bits beyond those on the parser's stack. */
Test(json_fast, duplicates_are_found_among_hundreds_of_fields)
{
    enum { N = 300 };
    static ProtobufCFieldDescriptor fields[N];
    static char names[N][8];
    static const ProtobufCIntRange ranges[] = {{1, 0}, {0, N}};
    const ProtobufCMessageDescriptor type = {
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
        .name = "Wide",
        .sizeof_message = sizeof(ProtobufCMessage) + (N + 2) * sizeof(int32_t),
        .n_fields = N,
        .fields = fields,
        .n_field_ranges = 1,
        .field_ranges = ranges};
    static const char *const texts[][2] = {
        {"{\"f299\":1,\"f256\":1,\"f255\":1,\"f0\":1,\"f299\":2}",
         "column 36: f299: the field is given twice"},
        {"{\"f0\":1,\"f298\":1,\"f1\":2}", "f1: another field of the oneof"}};
    ProtobufCMessage *message;

    for (unsigned i = 0; i < N; i++) {
        (void)snprintf(names[i], sizeof names[i], "f%u", i);
        fields[i] = (ProtobufCFieldDescriptor){
            .name = names[i],
            .id = i + 1,
            .label = PROTOBUF_C_LABEL_NONE,
            .type = PROTOBUF_C_TYPE_INT32,
            .offset = (unsigned)(sizeof *message + i * sizeof(int32_t))};
    }
    fields[0].flags = fields[1].flags = PROTOBUF_C_FIELD_FLAG_ONEOF;
    fields[0].quantifier_offset = fields[1].quantifier_offset =
        (unsigned)type.sizeof_message - 4;
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt_json_parse(texts[i][0], strlen(texts[i][0]), &type,
                                      NULL, NULL, &message, &error),
                     RPCRT_INVALID_ARGUMENT);
        cr_expect_not_null(strstr(error.text, texts[i][1]), "%s", error.text);
    }
}

/* A type whose fields are the cases of one oneof, and get their names from a test. */
enum { N_CASES = 40 };
static char case_names[N_CASES][N_CASES + 1];

static const ProtobufCMessageDescriptor *
choice_type(void)
{
    static ProtobufCFieldDescriptor fields[N_CASES];
    static const ProtobufCIntRange ranges[] = {{1, 0}, {0, N_CASES}};
    static const ProtobufCMessageDescriptor type = {
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
        .name = "Choice",
        .sizeof_message = sizeof(ProtobufCMessage) + 2 * sizeof(int32_t),
        .n_fields = N_CASES,
        .fields = fields,
        .n_field_ranges = 1,
        .field_ranges = ranges};

    for (unsigned i = 0; i < N_CASES; i++) {
        fields[i] = (ProtobufCFieldDescriptor){
            .name = case_names[i],
            .id = i + 1,
            .label = PROTOBUF_C_LABEL_NONE,
            .type = PROTOBUF_C_TYPE_INT32,
            .quantifier_offset = sizeof(ProtobufCMessage),
            .offset = sizeof(ProtobufCMessage) + sizeof(int32_t),
            .flags = PROTOBUF_C_FIELD_FLAG_ONEOF};
    }
    return &type;
}

/* Return true if a text is accepted. It must then be printed the same, but for trailing spaces. */
static bool
comes_back(const char *text)
{
    ProtobufCMessage *message;
    char *back;
    size_t size;

    if (rpcrt_json_parse(text, strlen(text), choice_type(), NULL, NULL,
                         &message, &error) != RPCRT_OK) {
        return false;
    }
    cr_assert_eq(rpcrt_json_print(message, NULL, NULL, &back, &size, &error),
                 RPCRT_OK);
    cr_assert(strncmp(back, text, size) == 0, "%s gives %s", text, back);
    free(back);
    protobuf_c_message_free_unpacked(message, NULL);
    return true;
}

/* Check that each key selects its case, and none with a wrong byte does. */
static void
check_cases(void)
{
    char text[128];

    for (int n = 0; n < N_CASES * 3; n++) {
        (void)snprintf(text, sizeof text, "{\"%.40s\":7}%*s", case_names[n / 3],
                       n % 3 * 15, "");
        cr_assert(comes_back(text), "%s", error.text);
        for (char *at = strchr(text, ':'); at > text; at--) {
            *at ^= 0x40;
            if (comes_back(text)) {
                cr_assert_fail("%s is accepted", text);
            }
            *at ^= 0x40;
        }
    }
}

Test(json_fast, names_of_every_length)
{
    for (size_t i = 0; i < N_CASES; i++) {
        memset(case_names[i], 'a', i + 1);
    }
    check_cases();
}

Test(json_fast, names_are_found_even_if_all_hashes_collide)
{
    /* A name that wants the last slot of a large table also wants that of a smaller one. */
    enum { N_HASHES = 1024 };
    static struct rpcrt__json_guess guesses[N_HASHES];
    const struct rpcrt__json_type large = {.guesses = guesses,
                                           .n_hashes = N_HASHES};
    unsigned candidate = 0;
    uint8_t key[16];

    for (size_t i = 0; i < N_CASES; i++) {
        do {
            (void)snprintf((char *)key, sizeof key, "%07u\"", candidate++);
        } while (rpcrt__json_guesses(&large, key, key + 8) !=
                 &guesses[N_HASHES - 1]);
        memcpy(case_names[i], key, 7);
    }
    check_cases();
}

/* The buffer for decoded text ends at every position within the repeated part. */
Test(json_fast, escapes_are_decoded_while_the_buffer_grows)
{
    static const char written[] =
        "\\n\\uD83D\\ude00\\u20ac\\u00e4\\u0041"
        "text that is longer than a block \xe2\x82\xac\\\"\xc3\xa4";
    static const char meaning[] =
        "\n\xf0\x9f\x98\x80\xe2\x82\xac\xc3\xa4"
        "Atext that is longer than a block \xe2\x82\xac\"\xc3\xa4";

    for (int shift = 0; shift < (int)sizeof written; shift++) {
        char text[1024], expected[1024];
        char *at =
            text + snprintf(text, sizeof text, "{\"word\":\"%*s", shift, "");
        char *to =
            expected + snprintf(expected, sizeof expected, "%*s", shift, "");
        Sample__Json__Presence *message;

        for (int i = 0; i < 12; i++) {
            at = stpcpy(at, written);
            to = stpcpy(to, meaning);
        }
        (void)stpcpy(at, "\"}");
        message = parse(text, &sample__json__presence__descriptor);
        cr_assert_not_null(message, "%s", error.text);
        cr_assert_str_eq(message->word, expected);
        protobuf_c_message_free_unpacked(&message->base, NULL);
        *strchr(text, '\xa4') = 'x';
        cr_assert_null(parse(text, &sample__json__presence__descriptor));
        cr_assert_not_null(strstr(error.text, ": word: invalid UTF-8"));
        cr_assert_eq(error.line, 1, "%s", error.text);
    }
}

static uint64_t
next_random(uint64_t *state)
{
    *state = *state * UINT64_C(6364136223846793005) + 1442695040888963407u;
    return *state ^ *state >> 32;
}

static void
compare_with_libc(const char *text)
{
    for (int is_float = 0; is_float < 2; is_float++) {
        double expected =
            is_float ? (double)strtof(text, NULL) : strtod(text, NULL);
        double value = expected;

        if (rpcrt__real_parse(text, strlen(text), is_float, &value) ==
                (isinf(expected) != 0) ||
            value != expected || !signbit(value) != !signbit(expected)) {
            cr_assert_fail("%s gives %a, not %a", text, value, expected);
        }
    }
}

Test(json_fast, reals_are_rounded_as_the_c_library_rounds)
{
    static const char *const texts[] = {"-0",
                                        "-0.0e5",
                                        "0.000000000000000000000000001",
                                        "9999999999999999999e27",
                                        "1e-27",
                                        "1e-28",
                                        "1e28",
                                        "18446744073709551616",
                                        "3.4028235677973366e38",
                                        "3.4028235677973367e38",
                                        "1e00001",
                                        "1e18446744073709551617",
                                        "1.5E+3",
                                        "1.",
                                        "1e",
                                        "1.2.3"};
    uint64_t state = 1;
    char text[64];

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        compare_with_libc(texts[i]);
    }
    for (int i = 0; i < 5000; i++) {
        uint64_t bits = next_random(&state);
        /* Halfway between two floats, and between two doubles. */
        uint64_t float_tie = (bits >> 39 | 1u << 24 | 1) << i % 38;
        uint64_t double_tie = (bits >> 10 | UINT64_C(1) << 53 | 1) << i % 9;

        (void)snprintf(text, sizeof text, "%" PRIu64 "e%d", bits >> i % 64,
                       i % 61 - 30);
        compare_with_libc(text);
        (void)snprintf(text, sizeof text, "%.*g", i % 19 + 1,
                       -ldexp((double)float_tie, -60));
        compare_with_libc(text);
        (void)snprintf(text, sizeof text, "%" PRIu64 "e%d", bits >> 1,
                       i % 55 - 27);
        compare_with_libc(text);
        for (uint64_t step = 0; step < 3; step++) {
            (void)snprintf(text, sizeof text, "%" PRIu64, float_tie + step - 1);
            compare_with_libc(text);
            (void)snprintf(text, sizeof text, "%" PRIu64 ".%02d",
                           double_tie - (step == 0),
                           step == 0 ? 99 : (int)step - 1);
            compare_with_libc(text);
        }
    }
}

/* Parse a map with n keys, and check that each key is found when it is repeated. */
static void
check_keys(char keys[][8], size_t n)
{
    char text[2048] = "{\"sizes\":{\"\":1";
    size_t size = strlen(text);
    ProtobufCMessage *message;

    for (size_t i = 0; i < n; i++) {
        size += (size_t)snprintf(text + size, sizeof text - size, ",\"%s\":1",
                                 keys[i]);
    }
    (void)snprintf(text + size, sizeof text - size, "}}");
    message = parse(text, &sample__json__maps__descriptor);
    cr_assert_not_null(message, "%s", error.text);
    protobuf_c_message_free_unpacked(message, NULL);
    for (size_t i = 0; i < n; i++) {
        (void)snprintf(text + size, sizeof text - size, ",\"%s\":5}}", keys[i]);
        cr_assert_null(parse(text, &sample__json__maps__descriptor));
        cr_assert_not_null(strstr(error.text, "the same key twice"));
    }
}

/* The error goes to the sender, who must not see the memory after its text. */
Test(json_fast, an_error_in_a_key_quotes_nothing_beyond_the_text)
{
    static const char memory[] = "{\"sizes\":{\"a longer key\":1,\"secret";
    ProtobufCMessage *message;

    cr_assert_eq(rpcrt_json_parse(memory, strlen(memory) - strlen("secret"),
                                  &sample__json__maps__descriptor,
                                  &support_json_proto, NULL, &message, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.text,
                     "line 1, column 29: sizes[\"\"]: the text ends too early");
}

Test(json_fast, duplicate_keys_are_found_even_if_all_hashes_collide)
{
    enum { N_KEYS = 64 };
    char keys[N_KEYS][8];
    unsigned candidate = 0;

    for (size_t i = 0; i < N_KEYS; i++) {
        (void)snprintf(keys[i], sizeof keys[i], "%zu", i * i * i);
    }
    for (size_t n = 14; n < 18; n++) {
        check_keys(keys, n);
    }
    check_keys(keys, N_KEYS);
    /* These keys all want the table's last slot. */
    for (size_t i = 0; i < N_KEYS; i++) {
        char wire[16] = "\x0a\x07";

        do {
            (void)snprintf(wire + 2, sizeof wire - 2, "%07u", candidate++);
        } while (rpcrt__json_key_hash((struct rpcrt__json_slice){wire, 9}) >>
                     23 !=
                 511);
        memcpy(keys[i], wire + 2, sizeof keys[i]);
    }
    check_keys(keys, N_KEYS);
}
