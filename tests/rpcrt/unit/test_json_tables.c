/*
 * The cached tables of message types: a file is searched only once, and a table is
 * never used for another type that has come to the same address.
 */
#include <rpcrt/json.h>

#include "google/protobuf/any.rpc.h"
#include "rpcrt/unit/own_types.h"
#include "support/sample2.rpc.h"
#include "wire/json/cache.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <rpcrt/gen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POINT (&sample__v2__point__descriptor)

/* A FileDescriptorProto for sample.v2.Point. x and y have the JSON names XXXX and YYYY. */
static const char point_proto[] =
    "\x0a\x01p\x12\x09sample.v2\x22\x29\x0a\x05Point"
    "\x12\x0f\x0a\x01x\x18\x01\x20\x02\x28\x05\x52\x04XXXX"
    "\x12\x0f\x0a\x01y\x18\x02\x20\x01\x28\x05\x52\x04YYYY";

enum { PACKAGE_AT = 5, X_NAME_AT = 36, Y_NAME_AT = 53 };

/* Stands for a shared object, which a test replaces without moving it. */
struct object {
    struct rpcrt_file file;
    uint8_t proto[sizeof point_proto - 1];
};

static void
load(struct object *object, const char *x_name, const char *y_name)
{
    memcpy(object->proto, point_proto, sizeof object->proto);
    memcpy(object->proto + X_NAME_AT, x_name, 4);
    memcpy(object->proto + Y_NAME_AT, y_name, 4);
    object->file = (struct rpcrt_file){.descriptor = object->proto,
                                       .descriptor_size = sizeof object->proto};
}

/* Parse a text and print the message again. Returns the JSON or the error. */
static const char *
turn_with(const char *text, const ProtobufCMessageDescriptor *type,
          const struct rpcrt_file *file,
          const struct rpcrt_json_options *options)
{
    static _Thread_local char shown[RPCRT_TEXT_SIZE];
    struct rpcrt_json_error error;
    ProtobufCMessage *message;
    char *back = NULL;

    if (rpcrt_json_parse(text, strlen(text), type, file, options, &message,
                         &error) != RPCRT_OK) {
        return memcpy(shown, error.text, sizeof shown);
    }
    (void)snprintf(shown, sizeof shown, "%s",
                   rpcrt_json_print(message, file, options, &back, NULL,
                                    &error) == RPCRT_OK
                       ? back
                       : error.text);
    free(back);
    protobuf_c_message_free_unpacked(message, NULL);
    return shown;
}

static const char *
turn(const char *text, const ProtobufCMessageDescriptor *type,
     const struct rpcrt_file *file)
{
    return turn_with(text, type, file, NULL);
}

Test(json_tables, a_replaced_file_gets_new_names)
{
    struct object object;

    load(&object, "left", "down");
    cr_expect_str_eq(turn("{\"left\":1,\"y\":2}", POINT, &object.file),
                     "{\"left\":1,\"down\":2}");
    load(&object, "down", "left");
    cr_expect_str_eq(turn("{\"left\":1,\"x\":2}", POINT, &object.file),
                     "{\"down\":2,\"left\":1}");
}

Test(json_tables, a_replaced_file_gets_new_secrets)
{
    const struct rpcrt_json_options options = {.redact = true};
    struct rpcrt_sensitive_field secret = {POINT, 1};
    struct object object;

    load(&object, "left", "down");
    object.file.sensitive = &secret;
    object.file.n_sensitive = 1;
    cr_expect_str_eq(
        turn_with("{\"x\":1,\"y\":2}", POINT, &object.file, &options),
        "{\"left\":\"[redacted]\",\"down\":2}");
    secret.number = 2;
    cr_expect_str_eq(
        turn_with("{\"x\":1,\"y\":2}", POINT, &object.file, &options),
        "{\"left\":1,\"down\":\"[redacted]\"}");
}

Test(json_tables, a_replaced_descriptor_without_a_file_gets_new_names)
{
    ProtobufCFieldDescriptor fields[2] = {POINT->fields[0], POINT->fields[1]};
    ProtobufCMessageDescriptor type = *POINT;
    char name[] = "a_b";

    type.fields = fields;
    type.message_init = NULL;
    fields[0].name = name;
    cr_expect_str_eq(turn("{\"a_b\":1}", &type, NULL), "{\"aB\":1}");
    name[2] = 'c';
    cr_expect_str_eq(turn("{\"a_c\":1}", &type, NULL), "{\"aC\":1}");
    fields[0].type = PROTOBUF_C_TYPE_BOOL;
    fields[0].name = "flag";
    cr_expect_str_eq(turn("{\"flag\":true}", &type, NULL), "{\"flag\":true}");
}

Test(json_tables, imports_are_followed_anew)
{
    struct object *object = malloc(sizeof *object);
    const struct rpcrt_file *imports[] = {&google_protobuf_any_proto, NULL};
    struct rpcrt_file root = {.imports = imports, .n_imports = 2};

    cr_assert_not_null(object);
    load(object, "left", "down");
    imports[1] = &object->file;
    cr_expect_str_eq(turn("{\"x\":1}", POINT, &root), "{\"left\":1}");
    root.n_imports = 1;
    cr_expect_not_null(
        strstr(turn("{\"x\":1}", POINT, &root), "code doesn't know"));
    free(object);
    imports[0] = &support_sample2_proto;
    cr_expect_str_eq(turn("{\"x\":1}", POINT, &root), "{\"x\":1}");
}

/* After the first use, the test damages what only a search would read. */
Test(json_tables, a_file_is_searched_once)
{
    struct object object;
    const struct rpcrt_file *imports[] = {&object.file};
    const struct rpcrt_file root = {.imports = imports, .n_imports = 1};

    load(&object, "left", "down");
    cr_expect_str_eq(turn("{\"x\":1}", POINT, &root), "{\"left\":1}");
    object.proto[PACKAGE_AT] = '?';
    cr_expect_str_eq(turn("{\"x\":1}", POINT, &root), "{\"left\":1}");
    cr_expect_str_eq(turn("{\"x\":1}", POINT, &object.file), "{\"left\":1}");
}

static const struct rpcrt_file *
return_arg(void *file, const char *name)
{
    (void)name;
    return file;
}

/* A second search would follow the null pointers. */
Test(json_tables, the_type_of_an_any_is_searched_once)
{
    static const char text[] = "{\"@type\":\"x/sample.v2.Point\",\"left\":1}";
    const ProtobufCMessageDescriptor *any =
        google_protobuf_any_proto.messages[0];
    const ProtobufCMessageDescriptor *own[] = {any, any},
                                     *others[] = {any, any, POINT};
    const struct rpcrt_file *imports[1];
    struct rpcrt_file root = {
        .imports = imports, .messages = own, .n_messages = 2};
    struct object object;
    struct rpcrt_json_hooks hooks = {.find_type = return_arg,
                                     .arg = &object.file};
    const struct rpcrt_json_options options = {.hooks = &hooks};

    load(&object, "left", "down");
    object.file.messages = others;
    object.file.n_messages = 3;
    cr_expect_str_eq(turn_with(text, any, &root, &options), text);
    own[1] = others[1] = NULL;
    cr_expect_str_eq(turn_with(text, any, &root, &options), text);

    /* The type moves within its file, and then the root imports that file. */
    others[1] = POINT;
    others[2] = any;
    cr_expect_str_eq(turn_with(text, any, &root, &options), text);
    own[1] = any;
    imports[0] = &object.file;
    root.n_imports = 1;
    hooks.arg = NULL;
    cr_expect_str_eq(turn_with(text, any, &root, &options), text);
}

Test(json_tables, of_two_equal_names_the_first_field_wins)
{
    struct object object;

    load(&object, "same", "same");
    cr_expect_str_eq(turn("{\"same\":1}", POINT, &object.file), "{\"same\":1}");
    cr_expect_str_eq(turn("{\"x\":1,\"same\":2}", POINT, &object.file),
                     "line 1, column 8: x: the field is given twice");
}

static size_t
shared_size(void)
{
    struct rpcrt__json_cache *cache = rpcrt__json_cache_open();
    size_t size;

    cr_assert_not_null(cache);
    size = atomic_load(&cache->size);
    rpcrt__json_cache_close(cache);
    return size;
}

Test(json_tables, types_made_at_run_time_take_their_tables_with_them)
{
    static const char *const texts[] = {"{\"left\":1}", "{\"west\":1}"};
    size_t before = shared_size();

    for (size_t i = 0; i < 4; i++) {
        struct object object;
        TYPES(types);

        load(&object, texts[i % 2] + 2, "down");
        cr_assert_eq(rpcrt_types_add(types, object.proto, sizeof object.proto),
                     RPCRT_OK);
        cr_assert_eq(rpcrt_types_link(types), RPCRT_OK);
        cr_expect_str_eq(turn("{\"x\":1}",
                              rpcrt_types_message(types, POINT->name),
                              rpcrt_types_file(types, "p")),
                         texts[i % 2]);
    }
    cr_expect_eq(shared_size(), before);
}

#define N_VERSIONS 1200u

/* Replace a file again and again. Returns NULL if every conversion was right. */
static void *
replace_often(void *arg)
{
    struct object *object = arg;

    for (unsigned i = 0; i < N_VERSIONS; i++) {
        char text[32];

        (void)snprintf(text, sizeof text, "{\"%04u\":1}", i);
        load(object, text + 2, "down");
        if (strcmp(turn(text, POINT, &object->file), text) != 0) {
            return object;
        }
    }
    return NULL;
}

Test(json_tables, outdated_tables_are_freed_while_threads_convert)
{
    struct object objects[3];
    pthread_t threads[3];
    size_t table_size;
    void *failed;

    load(objects, "left", "down");
    (void)turn("{\"x\":1}", POINT, &objects->file);
    table_size = shared_size();
    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(
            pthread_create(&threads[i], NULL, replace_often, &objects[i]), 0);
    }
    for (size_t i = 0; i < 3; i++) {
        cr_assert_eq(pthread_join(threads[i], &failed), 0);
        cr_expect_null(failed);
    }
    cr_expect_lt(shared_size(), 3 * N_VERSIONS / 2 * table_size);
}

static void *
alloc_until_zero(void *n_left, size_t size)
{
    return (*(int *)n_left)-- > 0 ? malloc(size) : NULL;
}

static void
free_block(void *arg, void *block)
{
    (void)arg;
    free(block);
}

Test(json_tables, without_room_in_the_cache_the_allocator_may_fail)
{
    int n_left = 0, n = 0;
    ProtobufCAllocator allocator = {alloc_until_zero, free_block, &n_left};
    const struct rpcrt_json_options options = {.allocator = &allocator};
    struct rpcrt__json_cache *cache = rpcrt__json_cache_open();
    const char *shown;
    size_t size;

    cr_assert_not_null(cache);
    (void)turn("{\"x\":1}", POINT, NULL);
    size = shared_size();
    atomic_store(&cache->full, true);
    do {
        n_left = n++;
        shown = turn_with("{\"x\":1}", POINT, &support_sample2_proto, &options);
    } while (strstr(shown, "no memory") != NULL);
    cr_expect_str_eq(shown, "{\"x\":1}");
    cr_expect_gt(n, 4);
    cr_expect_eq(shared_size(), size);
    rpcrt__json_cache_close(cache);
    cr_expect_eq(shared_size(), 0);
}
