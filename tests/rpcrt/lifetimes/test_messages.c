/*
 * What builders, parsers and sets of types copy.
 */
#include "rpcrt/lifetimes/rig.h"

#include <rpcrt/well_known.h>
#include <stdlib.h>

TestSuite(messages, .timeout = 300);

#define TYPE (&test__lent__item__descriptor)

Test(messages, of_a_builder_have_copies)
{
    struct rpcrt_builder *b = rpcrt_builder_new();

    for (unsigned i = 0; i < N_SIZES; i++) {
        const char *text = text_of(sizes[i]);
        lent_item *item = rpcrt_builder_message(b, TYPE);
        lent_item *inner = BRIEF(ITEM(.text = brief(text)));

        RPCRT_SET(b, item, text, brief(text));
        RPCRT_SET(b, item, inner, inner);
        RPCRT_PUT(b, item, labels, brief(text), brief(text));
        RPCRT_APPEND_REF(b, item, lines,
                         rpcrt_builder_format(b, "%s", brief(text)));
        RPCRT_APPEND_REF(b, item, lines,
                         rpcrt_builder_text(b, brief(text), sizes[i]));
        spoil();
        /* Feed a message its own parts, and itself. */
        RPCRT_SET(b, item, text, item->text);
        RPCRT_APPEND(b, item, lines, item->lines[0]);
        RPCRT_SET(b, item, inner->inner, item);
        cr_assert_eq(rpcrt_builder_check(b), RPCRT_OK);
        expect_text(RPCRT_GET(item, inner->inner->text), text, "a message");
        expect_text(item->inner->text, text, "a message");
        expect_text(item->labels[0]->key, text, "a key");
        expect_text(item->labels[0]->value, text, "a value");
        for (size_t j = 0; j < 3; j++) {
            expect_text(item->lines[j], text, "a line");
        }
        rpcrt_builder_reset(b);
    }
    rpcrt_builder_fail(b, RPCRT_ABORTED, "%s", brief("no"));
    spoil();
    cr_expect_eq(rpcrt_builder_check(b), RPCRT_ABORTED);
    cr_expect_str_eq(rpcrt_last_error(), "no");
    rpcrt_builder_free(b);
}

Test(messages, from_an_any_or_a_mask_are_copies)
{
    struct rpcrt_builder *b = rpcrt_builder_new();

    for (unsigned i = 0; i < N_SIZES; i++) {
        const char *text = text_of(sizes[i]);
        Google__Protobuf__Any any = GOOGLE__PROTOBUF__ANY__INIT;
        lent_item unpacked = TEST__LENT__ITEM__INIT, masked = unpacked;

        rpcrt_any_pack(b, &any, &BRIEF(ITEM(.text = brief(text)))->base);
        spoil();
        any.value.data = brief_bytes(any.value.data, any.value.len);
        COPIES(rpcrt_any_unpack(b, &any, &unpacked.base));
        expect_text(unpacked.text, text, "an Any");
        unpacked.text = brief(text);
        COPIES(rpcrt_mask_apply(b, NULL, &unpacked.base, &masked.base));
        expect_text(masked.text, text, "a masked field");
        COPIES(rpcrt_mask_apply(b, NULL, &masked.base, &masked.base));
        expect_text(masked.text, text, "a field that replaces itself");
    }
    rpcrt_builder_free(b);
}

static void
expect_owned(ProtobufCMessage *message, const char *text)
{
    expect_text(((lent_item *)(void *)message)->text, text, "a message");
    protobuf_c_message_free_unpacked(message, NULL);
}

Test(messages, that_the_program_owns_are_copies)
{
    for (unsigned i = 0; i < N_SIZES; i++) {
        const char *text = text_of(sizes[i]);
        const ProtobufCMessage *item = &ITEM(.text = text)->base;
        uint8_t *bytes = malloc(rpcrt_packed_size(item));
        ProtobufCMessage *message;
        char *json;
        size_t size;

        message = rpcrt_copy_message(&BRIEF(ITEM(.text = brief(text)))->base);
        spoil();
        expect_owned(message, text);
        size = rpcrt_pack(item, bytes);
        COPIES(rpcrt_unpack_message(TYPE, brief_bytes(bytes, size), size, NULL,
                                    &message));
        expect_owned(message, text);
        COPIES(rpcrt_json_print(&ITEM(.text = brief(text))->base, NULL, NULL,
                                &json, &size, NULL));
        COPIES(rpcrt_json_parse(brief(json), size, TYPE, NULL, NULL, &message,
                                NULL));
        expect_owned(message, text);
        free(json);
        free(bytes);
    }
}

/* -- types at run time ----------------------------------------------------- */

static void
expect_lent_types(struct rpcrt_types *types)
{
    const struct rpcrt_service *service;
    const struct rpcrt_file *file;

    cr_assert_eq(rpcrt_types_link(types), RPCRT_OK, "%s", rpcrt_last_error());
    service = rpcrt_types_service_at(types, 0);
    cr_assert_str_eq(service->name, "probe.v1.Probe");
    cr_expect_eq(rpcrt_types_service(types, service->name), service);
    cr_expect_eq(rpcrt_types_method(types, service->name, "Echo", &file),
                 service->methods);
    cr_expect_eq(rpcrt_types_message(types, service->methods->request->name),
                 service->methods->request);
    cr_expect_null(rpcrt_types_enum(types, service->name));
    cr_expect_eq(rpcrt_types_file(types, file->name), file);
    cr_expect_eq(rpcrt_types_file_of(types, service->name), file);
    cr_expect_eq(rpcrt_types_file_at(types, 0), file);
    cr_expect_arr_eq(file->descriptor, support_probe_proto.descriptor,
                     support_probe_proto.descriptor_size);
}

Test(messages, of_a_set_of_types_are_copies)
{
    const struct rpcrt_file *file = &support_probe_proto;
    size_t size = file->descriptor_size;
    struct rpcrt_types *types;
    const char *missing;
    uint8_t *set;

    COPIES(rpcrt_types_new(&types));
    COPIES(rpcrt_types_add(types, brief_bytes(file->descriptor, size), size));
    missing = rpcrt_types_missing(types);
    expect_lent_types(types);
    cr_expect(missing == NULL || strstr(missing, ".proto") != NULL);
    rpcrt_types_free(types);

    cr_assert(size >= 1 << 7 &&
              size < 1 << 14); /* its length takes two bytes */
    set = brief_bytes(text_of(size + 3), size + 3);
    set[0] = 1 << 3 | 2;
    set[1] = (uint8_t)(size | 0x80);
    set[2] = (uint8_t)(size >> 7);
    memcpy(set + 3, file->descriptor, size);
    cr_assert_eq(rpcrt_types_new(&types), RPCRT_OK);
    COPIES(rpcrt_types_add_set(types, set, size + 3));
    expect_lent_types(types);
    rpcrt_types_free(types);
}
