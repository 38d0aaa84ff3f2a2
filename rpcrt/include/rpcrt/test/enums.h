/*
 * Private part of rpcrt/test.h: finds out whether an enum is open, so that a number
 * without a name is valid. Only the serialized descriptor of its file has that.
 */
#ifndef RPCRT_TEST_ENUMS_H
#define RPCRT_TEST_ENUMS_H

#include <rpcrt/dynamic.h>
#include <rpcrt/test/wire.h>

RPCRT_BEGIN_DECLS

/* Numbers in google/protobuf/descriptor.proto. */
enum {
    RPCRT__TEST_NAME = 1,
    RPCRT__TEST_FILE_PACKAGE = 2,
    RPCRT__TEST_FILE_MESSAGE = 4,
    RPCRT__TEST_FILE_ENUM = 5,
    RPCRT__TEST_FILE_OPTIONS = 8,
    RPCRT__TEST_FILE_SYNTAX = 12,
    RPCRT__TEST_FILE_FEATURES = 50,
    RPCRT__TEST_NESTED_MESSAGE = 3,
    RPCRT__TEST_NESTED_ENUM = 4,
    RPCRT__TEST_ENUM_OPTIONS = 3,
    RPCRT__TEST_ENUM_FEATURES = 7,
    RPCRT__TEST_FEATURE_ENUM_TYPE = 2,
    RPCRT__TEST_ENUM_TYPE_OPEN = 1
};

/* Return what follows `prefix` in a name, or NULL if it begins differently. */
RPCRT_INLINE const char *
rpcrt__test_after(const char *name, struct rpcrt__test_span prefix)
{
    return prefix.size > 0 && strlen(name) >= prefix.size &&
                   memcmp(name, prefix.at, prefix.size) == 0
               ? name + prefix.size
               : NULL;
}

/* Find an enum by its name within a file or a message. `at` is NULL if it isn't
 * there. */
RPCRT_INLINE struct rpcrt__test_span
rpcrt__test_find_enum(struct rpcrt__test_span scope, const char *name,
                      unsigned messages, unsigned enums)
{
    const struct rpcrt__test_span none = {NULL, 0};
    bool nested = strchr(name, '.') != NULL;
    struct rpcrt__test_field item;

    while (rpcrt__test_find(&scope, nested ? messages : enums, &item)) {
        const char *rest = rpcrt__test_after(
            name, rpcrt__test_first(item.bytes, RPCRT__TEST_NAME));

        if (rest != NULL && *rest == '\0') {
            return item.bytes;
        }
        if (rest != NULL && *rest == '.') {
            return rpcrt__test_find_enum(item.bytes, rest + 1,
                                         RPCRT__TEST_NESTED_MESSAGE,
                                         RPCRT__TEST_NESTED_ENUM);
        }
    }
    return none;
}

/* Apply features.enum_type, if these options have it. */
RPCRT_INLINE bool
rpcrt__test_apply_enum_type(bool is_open, struct rpcrt__test_span options,
                            unsigned features)
{
    struct rpcrt__test_field set, type;

    while (rpcrt__test_find(&options, features, &set)) {
        if (rpcrt__test_find(&set.bytes, RPCRT__TEST_FEATURE_ENUM_TYPE,
                             &type)) {
            is_open = type.value == RPCRT__TEST_ENUM_TYPE_OPEN;
        }
    }
    return is_open;
}

/* Return whether this file declares an open enum with this full name. */
RPCRT_INLINE bool
rpcrt__test_declares_open(const struct rpcrt_file *file, const char *name)
{
    const struct rpcrt__test_span proto = {file->descriptor,
                                           file->descriptor_size};
    struct rpcrt__test_span package =
        rpcrt__test_first(proto, RPCRT__TEST_FILE_PACKAGE);
    struct rpcrt__test_span syntax =
        rpcrt__test_first(proto, RPCRT__TEST_FILE_SYNTAX);
    struct rpcrt__test_span found;
    bool is_open =
        syntax.size > 0 && rpcrt__test_after("proto2", syntax) == NULL;

    if (package.size > 0) {
        name = rpcrt__test_after(name, package);
        if (name == NULL || *name++ != '.') {
            return false;
        }
    }
    found = rpcrt__test_find_enum(proto, name, RPCRT__TEST_FILE_MESSAGE,
                                  RPCRT__TEST_FILE_ENUM);
    is_open = rpcrt__test_apply_enum_type(
        is_open, rpcrt__test_first(proto, RPCRT__TEST_FILE_OPTIONS),
        RPCRT__TEST_FILE_FEATURES);
    return found.at != NULL &&
           rpcrt__test_apply_enum_type(
               is_open, rpcrt__test_first(found, RPCRT__TEST_ENUM_OPTIONS),
               RPCRT__TEST_ENUM_FEATURES);
}

/* Add a file and all that it imports to an array of pointers, once each. */
RPCRT_INLINE void
rpcrt__test_list_files(struct rpcrt__test_buffer *files,
                       const struct rpcrt_file *file)
{
    if (file != NULL && rpcrt__test_add_new(files, &file, sizeof file)) {
        for (size_t i = 0; i < file->n_imports; i++) {
            rpcrt__test_list_files(files, file->imports[i]);
        }
    }
}

/* With optimize_for = CODE_SIZE an enum has no name, and counts as closed. */
RPCRT_INLINE bool
rpcrt__test_is_open(const struct rpcrt__test_buffer *files,
                    const ProtobufCEnumDescriptor *type)
{
    const struct rpcrt_file **list = (const struct rpcrt_file **)files->data;

    for (size_t i = 0; type->name != NULL && i < files->size / sizeof *list;
         i++) {
        if (rpcrt__test_declares_open(list[i], type->name)) {
            return true;
        }
    }
    return false;
}

RPCRT_END_DECLS

#endif
