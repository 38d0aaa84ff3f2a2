/*
 * The look at a message before it is packed: what nobody has begun is refused
 * wherever it stands, with its place and the macro that was forgotten.
 */
#include "wire/protobuf/packable.h"

#include "support/sample.pb-c.h"
#include "wire/flow.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

typedef Sample__V1__Everything Everything;
typedef Sample__V1__Inner Inner;

static struct rpcrt__error error;

static enum rpcrt_code
check(const void *message)
{
    error.text[0] = '\0';
    return rpcrt__packable_check(&sample__v1__everything__descriptor, message,
                                 "request", &error);
}

static bool
packs_in_one_pass(const ProtobufCMessage *message)
{
    struct rpcrt__piece *piece = rpcrt__piece_pack(
        &sample__v1__everything__descriptor, message, SIZE_MAX);
    bool packed = piece != NULL;

    rpcrt__piece_free(piece);
    return packed;
}

static void
expect_taken(Everything *message, bool plain)
{
    message->i32 = 1;
    cr_assert_eq(packs_in_one_pass(&message->base), plain);
    cr_assert_eq(check(message), RPCRT_OK, "%s", error.text);
    cr_assert_gt(protobuf_c_message_get_packed_size(&message->base), 0);
}

static void
expect_refused(const void *message, const char *text)
{
    cr_assert_not(packs_in_one_pass(message));
    cr_assert_eq(check(message), RPCRT_INVALID_ARGUMENT, "%s", text);
    cr_assert_str_eq(error.text, text);
}

Test(packable, what_was_begun_is_taken)
{
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    Inner inner = SAMPLE__V1__INNER__INIT;
    Inner *inners[] = {&inner, &inner};
    Sample__V1__Everything__ByNameEntry entry;
    Sample__V1__Everything__ByNameEntry *entries[] = {&entry};
    int32_t numbers[] = {1, 2};
    char *names[] = {(char *)(uintptr_t)"", (char *)(uintptr_t)"a"};
    ProtobufCBinaryData blobs[] = {{0, NULL}, {1, (uint8_t *)names[1]}};

    sample__v1__everything__by_name_entry__init(&entry);
    entry.value = &inner;
    message.name = NULL; /* stands for the empty text */
    message.inner = &inner;
    message.inners = inners;
    message.by_name = entries;
    message.numbers = numbers;
    message.names = names;
    message.blobs = blobs;
    message.n_inners = message.n_numbers = message.n_names = message.n_blobs =
        2;
    message.n_by_name = 1;
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_INNER_CHOICE;
    message.inner_choice = &inner;
    expect_taken(&message, true);
    message.inner_choice = NULL;
    expect_refused(
        &message,
        "request.inner_choice is NULL, though its oneof says that it is set");
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_NUMBER_CHOICE;
    message.number_choice = 7; /* stands where the message stood */
    expect_taken(&message, true);
}

Test(packable, what_was_not_begun_is_named_with_the_macro)
{
    static const char why[] = "was not begun with SAMPLE__V1__EVERYTHING__INIT";
    Everything message;
    char text[128];

    /* Zeroed, full of text, of numbers, or of another structure. */
    (void)snprintf(text, sizeof text, "request %s", why);
    memset(&message, 0, sizeof message);
    expect_refused(&message, text);
    memset(&message, 'a', sizeof message);
    expect_refused(&message, text);
    memset(&message, 0, sizeof message);
    message.base.descriptor = (const void *)(uintptr_t)42;
    expect_refused(&message, text);
    message.base.descriptor = (const void *)&sample__v1__color__descriptor;
    expect_refused(&message, text);
    expect_refused(NULL, "request is NULL");
}

Test(packable, inner_messages_are_found_wherever_they_stand)
{
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    Inner good = SAMPLE__V1__INNER__INIT;
    Inner bad;
    Inner *inners[] = {&good, &bad};
    Sample__V1__Everything__ByNameEntry entry;
    Sample__V1__Everything__ByNameEntry *entries[] = {&entry};

    memset(&bad, 0, sizeof bad);
    message.inner = &bad;
    expect_refused(&message, "request.inner was not begun with "
                             "SAMPLE__V1__INNER__INIT");
    message.inner = &good;
    message.inners = inners;
    message.n_inners = 2;
    expect_refused(&message, "request.inners[1] was not begun with "
                             "SAMPLE__V1__INNER__INIT");
    message.n_inners = 0;
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_INNER_CHOICE;
    message.inner_choice = &bad;
    expect_refused(&message, "request.inner_choice was not begun with "
                             "SAMPLE__V1__INNER__INIT");
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE__NOT_SET;
    message.by_name = entries;
    message.n_by_name = 1;
    memset(&entry, 0, sizeof entry);
    expect_refused(&message, "request.by_name[0] was not begun with "
                             "SAMPLE__V1__EVERYTHING__BY_NAME_ENTRY__INIT");
    sample__v1__everything__by_name_entry__init(&entry);
    entry.value = &bad;
    expect_refused(&message, "request.by_name[0].value was not begun with "
                             "SAMPLE__V1__INNER__INIT");
}

/* With optimize_for = CODE_SIZE, types and fields have no names. */
Test(packable, types_without_names_are_refused_too)
{
    ProtobufCMessageDescriptor outer = sample__v1__everything__descriptor;
    ProtobufCMessageDescriptor nameless = sample__v1__inner__descriptor;
    ProtobufCFieldDescriptor field =
        *protobuf_c_message_descriptor_get_field_by_name(&outer, "inner");
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    Inner inner = SAMPLE__V1__INNER__INIT;

    nameless.name = nameless.short_name = nameless.c_name = NULL;
    inner.base.descriptor = &nameless;
    message.inner = &inner;
    cr_assert_eq(check(&message), RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.text, "request.inner is of another type");

    field.name = NULL;
    field.descriptor = &nameless;
    outer.fields = &field;
    outer.n_fields = 1;
    message.base.descriptor = &outer;
    cr_assert_eq(check(&message), RPCRT_OK, "%s", error.text);
    inner.base.descriptor = &sample__v1__inner__descriptor;
    cr_assert_eq(check(&message), RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.text, "request.? is of another type");
    inner.base.descriptor = NULL;
    cr_assert_eq(check(&message), RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(error.text, "request.? was not begun with its __INIT");
}

Test(packable, lists_and_bytes_have_what_their_size_says)
{
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    char *names[] = {(char *)(uintptr_t)"a", NULL};
    ProtobufCBinaryData blobs[] = {{1, NULL}};

    message.n_numbers = 2;
    expect_refused(&message,
                   "request.numbers has a number of elements, but is NULL");
    message.n_numbers = 0;
    message.names = names;
    message.n_names = 2;
    expect_refused(&message, "request.names[1] is NULL");
    message.n_names = 1;
    message.blobs = blobs;
    message.n_blobs = 1;
    expect_refused(&message,
                   "request.blobs[0] has a length, but its data is NULL");
    message.n_blobs = 0;
    message.data.len = 1;
    expect_refused(&message, "request.data has a length, but its data is NULL");
}

Test(packable, types_are_told_apart_by_name)
{
    ProtobufCMessageDescriptor twin = sample__v1__everything__descriptor;
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    Inner inner = SAMPLE__V1__INNER__INIT;
    Sample__V1__Node node = SAMPLE__V1__NODE__INIT;

    /* A copy of the generated code that another library has. */
    message.base.descriptor = &twin;
    cr_assert_eq(check(&message), RPCRT_OK, "%s", error.text);
    message.inner = (Inner *)(void *)&node;
    expect_refused(&message,
                   "request.inner is a sample.v1.Node, not a sample.v1.Inner");
    expect_refused(&inner,
                   "request is a sample.v1.Inner, not a sample.v1.Everything");
}

Test(packable, a_message_within_itself_is_refused)
{
    Sample__V1__Node nodes[RPCRT_MESSAGE_DEPTH_MAX + 2];
    unsigned last = RPCRT_MESSAGE_DEPTH_MAX + 1;

    for (unsigned i = 0; i <= last; i++) {
        sample__v1__node__init(&nodes[i]);
        nodes[i].left = i < last ? &nodes[i + 1] : NULL;
    }
    cr_assert_eq(rpcrt__packable_check(&sample__v1__node__descriptor,
                                       &nodes[1].base, "m", &error),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(rpcrt__packable_check(&sample__v1__node__descriptor,
                                       &nodes[0].base, "m", &error),
                 RPCRT_RESOURCE_EXHAUSTED);
    nodes[0].left = &nodes[0];
    cr_assert_eq(rpcrt__packable_check(&sample__v1__node__descriptor,
                                       &nodes[0].base, "m", &error),
                 RPCRT_RESOURCE_EXHAUSTED);
    cr_assert(strncmp(error.text, "m.left.left.left", 16) == 0, "%s",
              error.text);
}
