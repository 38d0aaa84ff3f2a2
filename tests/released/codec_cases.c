/*
 * Runs random messages, damaged bytes and damaged JSON through the codec, and prints each result.
 * tests/released/codec.sh compares the output of several builds, so it depends only on the seeds.
 *
 *   codec_cases FIRST_SEED N_SEEDS
 */
#include "core/member.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/packable.h"

#include <inttypes.h>
#include <rpcrt/json.h>
#include <rpcrt/message.h>
#include <rpcrt/pack.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

extern const ProtobufCMessageDescriptor three__root__descriptor,
    three__choices__descriptor, two__root__descriptor,
    shapes__explicit__descriptor, shapes__defaults__descriptor,
    shapes__mixed__descriptor, google__protobuf__value__descriptor;

static uint64_t seed, random_state;
static struct rpcrt__arena arena;
static uint64_t
    dead[8]; /* stands for the stack of a handler that has returned */
static bool makes_mistakes;
static int n_messages_left;

static uint64_t
random_bits(void)
{
    uint64_t bits = random_state += UINT64_C(0x9e3779b97f4a7c15);

    bits = (bits ^ bits >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ bits >> 27) * UINT64_C(0x94d049bb133111eb);
    return bits ^ bits >> 31;
}

static size_t
below(size_t limit)
{
    return (size_t)(random_bits() % limit);
}

static bool
is_mistake(void)
{
    return makes_mistakes && below(50) == 0;
}

static void *
checked(void *memory)
{
    if (memory == NULL) {
        abort();
    }
    return memory;
}

static void *
allocate(size_t size)
{
    return memset(checked(rpcrt__arena_alloc(&arena, size)), 0, size);
}

/* -- random messages ------------------------------------------------------- */

static ProtobufCMessage *random_message(const ProtobufCMessageDescriptor *type);

/* Return a valid pointer, or now and then a wrong one. */
static void *
spoil(void *pointer)
{
    if (!is_mistake()) {
        return pointer;
    }
    return below(4) > 0 ? NULL : dead;
}

static char *
random_text(size_t *ret_size)
{
    static const size_t limits[] = {1, 4, 20, 20, 200, 700};
    size_t size = below(limits[below(COUNT(limits))]);
    char *text = allocate(size + 1);

    for (size_t i = 0; i < size; i++) {
        text[i] = (char)('a' + (size + i) % 26);
    }
    if (size > 0 && is_mistake()) {
        text[below(size)] = '\xff';
    }
    *ret_size = size;
    return spoil(text);
}

/* Return a number of any length. With `small`, it nearly always fits one byte on the wire. */
static uint64_t
random_number(ProtobufCType type, bool small)
{
    uint64_t number = random_bits();

    if (small) {
        number %= below(40) > 0 ? 128 : 260;
        return type == PROTOBUF_C_TYPE_SINT32 || type == PROTOBUF_C_TYPE_SINT64
                   ? number - 64
                   : number;
    }
    switch (below(5)) {
    case 0:
        return 0;
    case 1:
        return UINT64_C(1) << below(64);
    case 2:
        return ~(number >> below(64));
    default:
        return number >> below(64);
    }
}

static void
set_value(const ProtobufCFieldDescriptor *field, void *member, bool small)
{
    ProtobufCBinaryData *bytes = member;
    size_t size;

    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        *(void **)member = spoil(random_message(field->descriptor));
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(const char **)member = field->default_value != NULL && below(5) == 0
                                     ? field->default_value
                                     : random_text(&size);
    } else if (field->type != PROTOBUF_C_TYPE_BYTES) {
        uint64_t wide = random_number(field->type, small);
        uint32_t narrow = (uint32_t)wide;

        size = rpcrt__element_size(field->type);
        memcpy(member, size == sizeof wide ? (void *)&wide : &narrow, size);
    } else if (field->default_value != NULL && below(3) == 0) {
        *bytes = *(const ProtobufCBinaryData *)field->default_value;
        bytes->len = below(bytes->len + 1);
    } else {
        bytes->data = (uint8_t *)random_text(&bytes->len);
    }
}

static void *
random_list(const ProtobufCFieldDescriptor *field, size_t *ret_n)
{
    size_t long_size = field->type < PROTOBUF_C_TYPE_STRING ? 300 : 12;
    size_t n = below(below(4) > 0 ? 4 : long_size);
    size_t width = rpcrt__element_size(field->type);
    char *list = allocate(n * width);
    bool small = below(2) == 0;

    for (size_t i = 0; i < n; i++) {
        set_value(field, list + i * width, small);
    }
    *ret_n = n;
    return spoil(list);
}

static void
set_field(const ProtobufCFieldDescriptor *field, ProtobufCMessage *message)
{
    void *member = (char *)message + field->offset;
    void *quantifier = (char *)message + field->quantifier_offset;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        *(void **)member = random_list(field, quantifier);
        return;
    }
    if ((field->flags & RPCRT_FIELD_SET_BY_VALUE) == 0 || below(3) > 0) {
        set_value(field, member, false);
    }
    if (field->quantifier_offset != 0) {
        /* No oneof has a case 19, and a `has_` flag may be any number. */
        const uint32_t cases[] = {field->id, field->id, field->id, 0, 19};

        *(uint32_t *)quantifier = cases[below(COUNT(cases))];
    }
}

static ProtobufCMessage *
random_message(const ProtobufCMessageDescriptor *type)
{
    static uint8_t one = 1;
    static ProtobufCMessageUnknownField unknown = {
        999, PROTOBUF_C_WIRE_TYPE_VARINT, 1, &one};
    ProtobufCMessage *message = allocate(type->sizeof_message);
    size_t rarity = 1 + below(8);

    type->message_init(message);
    n_messages_left--;
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if ((field->label == PROTOBUF_C_LABEL_REQUIRED &&
             field->default_value == NULL) ||
            (below(rarity) == 0 &&
             (field->descriptor != type || n_messages_left > 0))) {
            set_field(field, message);
        }
    }
    if (below(20) == 0) {
        message->n_unknown_fields = 1;
        message->unknown_fields = &unknown;
    }
    if (is_mistake()) {
        message->descriptor =
            below(2) == 0 ? NULL
                          : memcpy(allocate(sizeof *type), type, sizeof *type);
    }
    return message;
}

/* Wrap a three.Root in others, to about the greatest depth that is allowed. */
static ProtobufCMessage *
bury(ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = &three__root__descriptor;
    unsigned offset =
        protobuf_c_message_descriptor_get_field_by_name(type, "a_root")->offset;

    for (size_t n = RPCRT_MESSAGE_DEPTH_MAX + 1 - below(4); n > 0; n--) {
        void *outer = allocate(type->sizeof_message);

        type->message_init(outer);
        memcpy((char *)outer + offset, &message, sizeof(void *));
        message = outer;
    }
    return message;
}

/* -- results --------------------------------------------------------------- */

static uint64_t
mix(uint64_t hash, uint64_t value)
{
    return (hash ^ hash >> 32) * UINT64_C(0x100000001b3) + value + 1;
}

static uint64_t
hash_bytes(const void *bytes, size_t size)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < size; i++) {
        hash = mix(hash, ((const uint8_t *)bytes)[i]);
    }
    return hash;
}

static uint64_t hash_message(const ProtobufCMessage *message);

static uint64_t
hash_value(ProtobufCType type, const void *value)
{
    const ProtobufCBinaryData *bytes = value;
    const void *const *pointer = value;

    switch (type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        return hash_message(*pointer);
    case PROTOBUF_C_TYPE_STRING:
        return hash_bytes(*pointer, strlen(*pointer));
    case PROTOBUF_C_TYPE_BYTES:
        return hash_bytes(bytes->data, bytes->len);
    default:
        return rpcrt__element_size(type) == 8 ? *(const uint64_t *)value
                                              : *(const uint32_t *)value;
    }
}

/* Hash a decoded message's members, without the help of the encoder. */
static uint64_t
hash_message(const ProtobufCMessage *message)
{
    uint64_t hash = 0;

    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];

        for (size_t n = rpcrt__member_count(field, message); n > 0; n--) {
            hash = mix(hash + i,
                       hash_value(field->type,
                                  rpcrt__member_at(field, message, n - 1)));
        }
    }
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];

        hash = mix(hash + field->tag, hash_bytes(field->data, field->len));
    }
    return hash;
}

static void
print_hash(const char *result, uint64_t hash)
{
    printf("seed %" PRIu64 ": %s %016" PRIx64 "\n", seed, result, hash);
}

static void
print_text(const char *result, const char *text)
{
    printf("seed %" PRIu64 ": %s %s\n", seed, result, text);
}

static void
print_warning(void *arg, const ProtobufCFieldDescriptor *field,
              const char *text)
{
    (void)arg;
    (void)field;
    print_text("warning", text);
}

/* -- operations ------------------------------------------------------------ */

static void
decode(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
       size_t size)
{
    ProtobufCAllocator *allocator = below(4) > 0 ? &arena.allocator : NULL;
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    if (rpcrt__decode_message(type, bytes, size, allocator, &message, &error) !=
        RPCRT_OK) {
        print_text("rejected", error.text);
        return;
    }
    print_hash("decoded", hash_message(checked(message)));
    if (allocator == NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
    }
}

/* Decode the bytes with one bit flipped, and sometimes cut off or repeated. */
static void
decode_damaged(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
               size_t size)
{
    size_t new_size = below(8) > 0 ? size << below(2) : 1 + below(size);
    size_t bit = below(8 * new_size);
    uint8_t *damaged = checked(calloc(new_size, 1));

    for (size_t i = 0; i < new_size; i++) {
        damaged[i] = bytes[i % size];
    }
    damaged[bit / 8] ^= (uint8_t)(1u << bit % 8);
    decode(type, damaged, new_size);
    free(damaged);
}

/* Pack in two passes, into memory whose bounds ASan knows, and decode the result. */
static void
round_trip(const ProtobufCMessageDescriptor *type,
           const ProtobufCMessage *message)
{
    size_t size = rpcrt_packed_size(message);
    uint8_t *bytes = checked(malloc(size > 0 ? size : 1));

    rpcrt__pack_checked(message, size, bytes);
    print_hash("measured", hash_bytes(bytes, size));
    decode(type, bytes, size);
    for (int i = 0; size > 0 && i < 3; i++) {
        decode_damaged(type, bytes, size);
    }
    free(bytes);
}

static ProtobufCBinaryData packed;

static uint8_t *
reserve(struct rpcrt__pack_target *target, size_t size)
{
    (void)target;
    packed = (ProtobufCBinaryData){size, allocate(size)};
    return packed.data;
}

static void
run(const ProtobufCMessageDescriptor *type, const ProtobufCMessage *message)
{
    const struct rpcrt__dead_stack dead_stack = {(uintptr_t)dead, sizeof dead};
    struct rpcrt__pack_target target = {.size_max = SIZE_MAX,
                                        .reserve = reserve};
    struct rpcrt__error error;
    ProtobufCMessage *copy;

    if (rpcrt__pack_one_pass(type, message, &dead_stack, &target)) {
        print_hash("packed", hash_bytes(packed.data, packed.len));
    }
    if (rpcrt__plain_check(type, message, "message", &dead_stack, print_warning,
                           NULL, &error) != RPCRT_OK) {
        print_text("invalid", error.text);
        if (makes_mistakes) {
            return; /* otherwise it is only too deep, which the decoder must notice too */
        }
    }
    round_trip(type, message);
    copy = rpcrt_copy_message(message);
    if (copy != NULL) {
        print_hash("copied", hash_message(copy));
        protobuf_c_message_free_unpacked(copy, NULL);
    }
}

/* -- JSON ------------------------------------------------------------------ */

#define PIECE_SIZE_MAX 40u

/* Return a piece of a JSON string, or with `any` perhaps one that is invalid there. */
static const char *
random_piece(bool any)
{
    static const char *const valid[] = {
        "a",        "a longer run than the scanner's block",
        "\\n",      "\\\"",
        "\\\\",     "\\/",
        "\\u001f",  "\\u009F",
        "\\u2028",  "\\uD83D\\ude00",
        "\xc3\xa4", "\xe2\x82\xac"};
    static const char *const others[] = {"\\",
                                         "\\u",
                                         "\\ud800",
                                         "\\udfff",
                                         "\\u0000",
                                         "\xe2\x82",
                                         "\n",
                                         " ",
                                         "\"",
                                         "null,",
                                         "\"a_int32\":null,",
                                         "\"high\":\"\","};

    return any && below(2) == 0 ? others[below(COUNT(others))]
                                : valid[below(COUNT(valid))];
}

/* Print with random options. Returns the text, or NULL if the message is rejected. */
static const char *
print_json(const ProtobufCMessage *message)
{
    uint64_t bits = random_bits();
    const struct rpcrt_json_options options = {.pretty = (bits & 7) == 0,
                                               .proto_names = (bits & 8) == 0,
                                               .emit_defaults =
                                                   (bits & 48) == 0};
    struct rpcrt_json_error error;
    char *text, *kept;
    size_t size;

    if (rpcrt_json_print(message, NULL, &options, &text, &size, &error) !=
        RPCRT_OK) {
        print_text("unprintable", error.text);
        return NULL;
    }
    print_hash("printed", hash_bytes(text, size));
    kept = memcpy(allocate(size + 1), text, size);
    free(text);
    return kept;
}

/* Cut the error's path at a map key: for an invalid key, af71b57d quotes stray memory. */
static void
print_parse_error(char *text)
{
    char *key = strstr(text, "[\"");
    const char *problem = key != NULL ? strrchr(key, ':') : NULL;

    if (problem != NULL) {
        memmove(key, problem, strlen(problem) + 1);
    }
    print_text("unparsable", text);
}

/* Parse a text from memory whose bounds ASan knows, and print the result. */
static void
parse_json(const ProtobufCMessageDescriptor *type, const char *text,
           size_t size)
{
    const struct rpcrt_json_options options = {.ignore_unknown = below(2) == 0};
    char *copy = memcpy(checked(malloc(size)), text, size);
    struct rpcrt_json_error error;
    ProtobufCMessage *message;

    if (rpcrt_json_parse(copy, size, type, NULL, &options, &message, &error) ==
        RPCRT_OK) {
        (void)print_json(message);
        protobuf_c_message_free_unpacked(message, NULL);
    } else {
        print_parse_error(error.text);
    }
    free(copy);
}

/* Parse a text as it is, cut off, with a piece inserted, and with one bit flipped. */
static void
parse_variants(const ProtobufCMessageDescriptor *type, const char *text)
{
    size_t size = strlen(text), at = below(size), bit = below(8 * size);
    char *damaged = allocate(size + PIECE_SIZE_MAX);

    parse_json(type, text, size);
    parse_json(type, text, at + 1);
    (void)snprintf(damaged, size + PIECE_SIZE_MAX, "%.*s%s%s", (int)at, text,
                   random_piece(true), text + at);
    parse_json(type, damaged, strlen(damaged));
    memcpy(damaged, text, size + 1);
    ((uint8_t *)damaged)[bit / 8] ^= (uint8_t)(1u << bit % 8);
    parse_json(type, damaged, size);
}

static const char *
random_json_string(void)
{
    size_t n = below(150);
    char *text = allocate((n + 1) * PIECE_SIZE_MAX), *end = text;

    for (*end++ = '"'; n > 0; n--) {
        end = stpcpy(end, random_piece(is_mistake()));
    }
    *end = '"';
    return text;
}

/* The printer trusts pointers, so a string takes the place of a message with mistakes. */
static void
run_json(const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *value =
        &google__protobuf__value__descriptor;
    const char *text =
        makes_mistakes ? random_json_string() : print_json(message);

    /* Parse few long texts, which would take most of the time. */
    if (text != NULL && below(strlen(text)) < 1000) {
        parse_variants(makes_mistakes || below(4) == 0 ? value
                                                       : message->descriptor,
                       text);
    }
}

int
main(int argc, char **argv)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &three__root__descriptor,      &three__root__descriptor,
        &three__choices__descriptor,   &two__root__descriptor,
        &shapes__explicit__descriptor, &shapes__defaults__descriptor,
        &shapes__mixed__descriptor};

    if (argc != 3) {
        fputs("usage: codec_cases FIRST_SEED N_SEEDS\n", stderr);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* show the last seed before a crash */
    seed = strtoull(argv[1], NULL, 10);
    for (uint64_t n = strtoull(argv[2], NULL, 10); n > 0; n--, seed++) {
        const ProtobufCMessageDescriptor *type = types[seed % COUNT(types)];
        ProtobufCMessage *message;

        random_state = seed;
        makes_mistakes = below(3) == 0;
        n_messages_left = (int)below(8);
        rpcrt__arena_init(&arena, (size_t)1 << 30);
        message = random_message(type);
        run(type, type == types[0] && below(8) == 0 ? bury(message) : message);
        run_json(message);
        rpcrt__arena_fini(&arena);
    }
    return 0;
}
