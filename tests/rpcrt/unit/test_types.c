/*
 * Types made at run time do what the generated ones of the same .proto do, on
 * random messages. What is refused is in test_types_refused.c.
 */
#include <rpcrt/json.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/types.h>

#include "kv/v1/kv.rpc.h"
#include "payment/v1/payment.rpc.h"
#include "petstore/v1/petstore.rpc.h"
#include "rpcrt/unit/own_types.h"
#include "support/debug_redact.h"
#include "support/faulty_alloc.h"
#include "support/json.rpc.h"
#include "support/probe.rpc.h"
#include "proxy/v1/proxy.rpc.h"
#include "support/random_message.h"
#include "support/sample.rpc.h"
#include "support/sample2.rpc.h"
#include "wire/protobuf/decode.h"

#include <criterion/criterion.h>
#include <rpcrt/gen.h>
#include <stdlib.h>
#include <string.h>

static const struct rpcrt_file *const generated[] = {
    &support_json_proto,
    &support_sample_proto,
    &support_sample2_proto,
    &support_probe_proto,
    &kv_v1_kv_proto,
    &payment_v1_payment_proto,
    &petstore_v1_petstore_proto,
    &proxy_v1_proxy_proto};
#define N_GENERATED (sizeof generated / sizeof generated[0])

/* Importers first, so that imports come late. */
static void
add_with_imports(struct rpcrt_types *types, const struct rpcrt_file *file)
{
    size_t i;

    cr_assert_eq(
        rpcrt_types_add(types, file->descriptor, file->descriptor_size),
        RPCRT_OK, "%s", rpcrt_last_error());
    for (i = 0; i < file->n_imports; i++) {
        add_with_imports(types, file->imports[i]);
    }
}

/* Reflection sends a file again with each file that imports it. */
Test(types, needs_no_memory_for_a_file_that_comes_again)
{
    const struct rpcrt_file *file = &kv_v1_kv_proto;

    TYPES(types);
    for (size_t sum = 0; sum <= RPCRT_TYPES_SIZE_MAX;
         sum += file->descriptor_size) {
        if (rpcrt_types_add(types, file->descriptor, file->descriptor_size) !=
            RPCRT_OK) {
            cr_assert_fail("after %zu bytes: %s", sum, rpcrt_last_error());
        }
    }
}

static struct rpcrt_types *
types_of(const struct rpcrt_file *file)
{
    struct rpcrt_types *types = NULL;

    cr_assert_eq(rpcrt_types_new(&types), RPCRT_OK);
    add_with_imports(types, file);
    cr_assert_eq(rpcrt_types_link(types), RPCRT_OK, "%s", rpcrt_last_error());
    return types;
}

/* -- comparing ------------------------------------------------------------- */

static void
compare_json(const ProtobufCMessage *expected, const struct rpcrt_file *file,
             const ProtobufCMessage *actual, const struct rpcrt_file *made,
             bool emit_defaults)
{
    struct rpcrt_json_options options = {.emit_defaults = emit_defaults};
    struct rpcrt_json_error error;
    struct rpcrt_json_error made_error;
    ProtobufCMessage *parsed = NULL;
    char *text = NULL;
    char *made_text = NULL;
    enum rpcrt_code code =
        rpcrt_json_print(expected, file, &options, &text, NULL, &error);

    cr_assert_eq(
        rpcrt_json_print(actual, made, &options, &made_text, NULL, &made_error),
        code);
    if (code != RPCRT_OK) {
        cr_assert_str_eq(error.text, made_error.text);
        return;
    }
    cr_assert_str_eq(made_text, text);
    code = rpcrt_json_parse(text, strlen(text), actual->descriptor, made, NULL,
                            &parsed, &made_error);
    if (code == RPCRT_OK) {
        protobuf_c_message_free_unpacked(parsed, NULL);
    } else {
        cr_assert_eq(rpcrt_json_parse(text, strlen(text), expected->descriptor,
                                      file, NULL, &parsed, &error),
                     code);
        /* Only generated types get advice about plugin options. */
        cr_assert(strstr(error.text, made_error.text) == error.text,
                  "%s, but %s", error.text, made_error.text);
    }
    free(text);
    free(made_text);
}

/* Whether the message could be read; by both or by none. */
static bool
compare_message(const ProtobufCMessageDescriptor *expected,
                const struct rpcrt_file *file,
                const ProtobufCMessageDescriptor *actual,
                const struct rpcrt_file *made, const struct random_message *in)
{
    struct rpcrt__error error;
    struct rpcrt__error made_error;
    ProtobufCMessage *message = NULL;
    ProtobufCMessage *made_message = NULL;
    enum rpcrt_code code = rpcrt__decode_message(expected, in->bytes, in->size,
                                                 NULL, &message, &error);
    uint8_t *packed;
    uint8_t *made_packed;
    size_t size;

    cr_assert_eq(rpcrt__decode_message(actual, in->bytes, in->size, NULL,
                                       &made_message, &made_error),
                 code);
    if (code != RPCRT_OK) {
        cr_assert_str_eq(made_error.text, error.text);
        return false;
    }
    cr_assert_not_null(message);
    cr_assert_not_null(made_message);
    size = protobuf_c_message_get_packed_size(message);
    cr_assert_eq(protobuf_c_message_get_packed_size(made_message), size);
    packed = malloc(size + 1);
    made_packed = malloc(size + 1);
    cr_assert_eq(protobuf_c_message_pack(message, packed), size);
    cr_assert_eq(protobuf_c_message_pack(made_message, made_packed), size);
    cr_assert(memcmp(made_packed, packed, size) == 0, "%s", expected->name);
    compare_json(message, file, made_message, made, in->state % 2 == 0);
    protobuf_c_message_free_unpacked(message, NULL);
    protobuf_c_message_free_unpacked(made_message, NULL);
    free(packed);
    free(made_packed);
    return true;
}

Test(types, do_what_generated_ones_do, .timeout = 120)
{
    struct random_message *random = malloc(sizeof *random);
    size_t n_read = 0;
    size_t i;
    size_t j;
    unsigned k;

    random->state = 1;
    for (i = 0; i < N_GENERATED; i++) {
        const struct rpcrt_file *file = generated[i];
        TYPES_OF(types, types_of(file));
        const struct rpcrt_file *made = rpcrt_types_file(types, file->name);

        cr_assert_eq(made->n_messages, file->n_messages);
        for (j = 0; j < file->n_messages; j++) {
            const ProtobufCMessageDescriptor *expected = file->messages[j];
            const ProtobufCMessageDescriptor *actual =
                rpcrt_types_message(types, expected->name);

            cr_assert_not_null(actual, "%s", expected->name);
            for (k = 0; k < 60; k++) {
                random_message_next(random, expected);
                n_read += compare_message(expected, file, actual, made, random);
            }
        }
    }
    cr_assert_gt(n_read, 1000);
    free(random);
}

Test(types, services_have_the_paths_and_flags_of_generated_ones)
{
    TYPES_OF(types, types_of(&kv_v1_kv_proto));
    const struct rpcrt_service *made = rpcrt_types_service(types, kv_rpc.name);
    size_t i;

    cr_assert_not_null(made);
    cr_assert_eq(made->n_methods, kv_rpc.n_methods);
    for (i = 0; i < made->n_methods; i++) {
        const struct rpcrt_method *method = &kv_rpc.methods[i];
        const char *name = strrchr(method->path, '/') + 1;
        const struct rpcrt_file *file = NULL;

        cr_assert_eq(rpcrt_types_method(types, made->name, name, &file),
                     &made->methods[i]);
        cr_assert_str_eq(made->methods[i].path, method->path);
        cr_assert_str_eq(made->methods[i].request->name, method->request->name);
        cr_assert_str_eq(made->methods[i].reply->name, method->reply->name);
        cr_assert_eq(made->methods[i].flags,
                     method->flags & ~(unsigned)RPCRT_METHOD_NONBLOCKING);
        cr_assert_str_eq(file->name, kv_v1_kv_proto.name);
        cr_assert_eq(made->methods[i].file, file);
    }
}

static void
expect_redacted_password(const struct rpcrt_file *table)
{
    TYPES_OF(types, types_of(table));
    const struct rpcrt_file *file =
        rpcrt_types_file(types, petstore_v1_petstore_proto.name);
    const ProtobufCMessageDescriptor *type =
        rpcrt_types_message(types, "petstore.v1.LoginRequest");
    struct rpcrt_json_options options = {.redact = true};
    ProtobufCMessage *message = NULL;
    static const char text[] = "{\"password\":\"secret\"}";
    char *shown = NULL;

    cr_assert_not_null(type);
    cr_assert_eq(
        rpcrt_json_parse(text, strlen(text), type, file, NULL, &message, NULL),
        RPCRT_OK);
    cr_assert_eq(rpcrt_json_print(message, file, &options, &shown, NULL, NULL),
                 RPCRT_OK);
    cr_assert_str_eq(shown, "{\"password\":\"[redacted]\"}");
    free(shown);
    protobuf_c_message_free_unpacked(message, NULL);
}

Test(types, secrets_are_redacted)
{
    expect_redacted_password(&petstore_v1_petstore_proto);
    expect_redacted_password(with_debug_redact(&petstore_v1_petstore_proto));
}

/* The descriptor grows by an unknown field, so that each of its file's
 * allocations is at some time the one that needs a new block. */
Test(types, without_memory_for_the_name_of_a_file_it_says_so)
{
    static uint8_t file[1 << 14] = "\x0a\x07"
                                   "a.proto"
                                   "\xfa\x7f";

    faulty_alloc_install();
    for (size_t size = 128; size < sizeof file - 13; size += 4) {
        bool failed = true;

        file[11] = (uint8_t)(size | 0x80);
        file[12] = (uint8_t)(size >> 7);
        for (uint64_t n = 0; failed; n++) {
            struct rpcrt_types *types;
            enum rpcrt_code code;

            faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
            cr_assert_eq(rpcrt_types_new(&types), RPCRT_OK);
            faulty_alloc_fail_at(n);
            code = rpcrt_types_add(types, file, 13 + size);
            failed = faulty_alloc_failed();
            rpcrt_types_free(types);
            cr_assert_eq(code, failed ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK,
                         "%s with %zu bytes", rpcrt_code_name(code), size);
        }
    }
    faulty_alloc_remove();
}

Test(types, without_memory_it_says_so_and_loses_nothing)
{
    struct rpcrt_types *types;
    enum rpcrt_code code;
    uint64_t n;

    faulty_alloc_install();
    for (n = 0;; n++) {
        const struct rpcrt_file *file = &support_sample_proto;

        faulty_alloc_fail_at(n);
        types = NULL;
        code = rpcrt_types_new(&types);
        if (code == RPCRT_OK) {
            code =
                rpcrt_types_add(types, file->descriptor, file->descriptor_size);
        }
        if (code == RPCRT_OK) {
            code = rpcrt_types_link(types);
        }
        rpcrt_types_free(types);
        cr_assert_eq(faulty_alloc_live(), 0);
        if (!faulty_alloc_failed()) {
            break;
        }
        cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED);
    }
    faulty_alloc_remove();
    cr_assert_gt(n, 2);
    cr_assert_eq(code, RPCRT_OK);
}
