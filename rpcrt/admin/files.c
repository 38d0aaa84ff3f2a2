/*
 * Generated code has no table for imports that only define options, yet the
 * descriptor of a file that declares options lists all of its imports. This file
 * closes the gap.
 */
#include "admin/files.h"

#include "wire/protobuf/descriptor.h"

#include <rpcrt/limits.h>
#include <rpcrt/reflection.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITY_MIN 16u

/* The field numbers of FileDescriptorProto's lists of indexes into its
 * imports. */
enum { PUBLIC_IMPORTS = 10, WEAK_IMPORTS = 11 };

/* -- lists ----------------------------------------------------------------- */

static struct rpcrt__fields
descriptor_of(const struct rpcrt_file *file)
{
    return (struct rpcrt__fields){file->descriptor,
                                  file->descriptor + file->descriptor_size};
}

static bool
is_named(const struct rpcrt_file *file, struct rpcrt__fields name)
{
    size_t size = (size_t)(name.end - name.at);

    return strlen(file->name) == size && memcmp(file->name, name.at, size) == 0;
}

static const struct rpcrt_file *
find(const struct rpcrt__files *files, struct rpcrt__fields name)
{
    for (size_t i = 0; i < files->n_items; i++) {
        if (is_named(files->items[i], name)) {
            return files->items[i];
        }
    }
    return NULL;
}

static bool
append(struct rpcrt__files *files, const struct rpcrt_file *file)
{
    const struct rpcrt_file **items;
    size_t capacity;

    if (files->n_items == files->capacity) {
        capacity = files->capacity == 0 ? CAPACITY_MIN : files->capacity * 2;
        items = realloc(files->items, capacity * sizeof items[0]);
        if (items == NULL) {
            return false;
        }
        files->items = items;
        files->capacity = capacity;
    }
    files->items[files->n_items++] = file;
    return true;
}

/* Add a file unless it is NULL or already listed. Returns false if out of
 * memory. We compare names, because two libraries may each have a table for one
 * file. */
static bool
add(struct rpcrt__files *files, const struct rpcrt_file *file)
{
    if (file == NULL) {
        return true;
    }
    for (size_t i = 0; i < files->n_items; i++) {
        if (strcmp(files->items[i]->name, file->name) == 0) {
            return true;
        }
    }
    return append(files, file);
}

static bool
is_imported(const struct rpcrt__files *files, const struct rpcrt_file *file)
{
    for (size_t i = 0; i < files->n_items; i++) {
        struct rpcrt__fields rest = descriptor_of(files->items[i]), name;

        while (rpcrt__fields_find(&rest, FILE_IMPORT, &name)) {
            if (is_named(file, name)) {
                return true;
            }
        }
    }
    return false;
}

static bool
collect(struct rpcrt__files *files, const struct rpcrt_server *server)
{
    bool ok = true;

    for (size_t i = 0; ok && rpcrt_server_file(server, i) != NULL; i++) {
        ok = add(files, rpcrt_server_file(server, i));
    }
    for (size_t i = 0; ok && i < files->n_items; i++) {
        const struct rpcrt_file *file = files->items[i];

        for (size_t j = 0; ok && j < file->n_imports; j++) {
            ok = add(files, file->imports[j]);
        }
    }
    /* Add descriptor.proto last, so that a program's own table for it wins. */
    return ok && (!is_imported(files, &rpcrt__descriptor_proto) ||
                  add(files, &rpcrt__descriptor_proto));
}

/* Add those direct imports of `file` that are in `served`. Returns false if out
 * of memory. */
static bool
add_imports(struct rpcrt__files *files, const struct rpcrt__files *served,
            const struct rpcrt_file *file)
{
    struct rpcrt__fields rest = descriptor_of(file), name;
    bool ok = true;

    while (ok && rpcrt__fields_find(&rest, FILE_IMPORT, &name)) {
        ok = add(files, find(served, name));
    }
    return ok;
}

bool
rpcrt__files_with_imports(struct rpcrt__files *files,
                          const struct rpcrt__files *served,
                          const struct rpcrt_file *file)
{
    bool ok = add(files, file);

    for (size_t i = 0; ok && i < files->n_items; i++) {
        ok = add_imports(files, served, files->items[i]);
    }
    return ok;
}

void
rpcrt__files_fini(struct rpcrt__files *files)
{
    free(files->items);
    *files = (struct rpcrt__files){NULL, 0, 0};
}

/* Return a file's import number `index`, or NULL if that import isn't served.
 * Sets `*ret_index` to its index among the served imports. */
static const struct rpcrt_file *
import_at(const struct rpcrt__files *served, const struct rpcrt_file *file,
          uint64_t index, uint64_t *ret_index)
{
    struct rpcrt__fields rest = descriptor_of(file), name;

    *ret_index = 0;
    for (; rpcrt__fields_find(&rest, FILE_IMPORT, &name); index--) {
        const struct rpcrt_file *import = find(served, name);

        if (index == 0) {
            return import;
        }
        *ret_index += import != NULL;
    }
    return NULL;
}

/* List the files whose types `file` may use: the file itself, its imports, and
 * their public imports at any depth. */
static bool
list_visible(struct rpcrt__files *files, const struct rpcrt__files *served,
             const struct rpcrt_file *file)
{
    bool ok = add(files, file) && add_imports(files, served, file);

    for (size_t i = 1; ok && i < files->n_items; i++) {
        const struct rpcrt_file *import = files->items[i];
        struct rpcrt__fields rest = descriptor_of(import);
        struct rpcrt__wire_field field;
        uint64_t ignored;

        while (ok && rest.at < rest.end && rpcrt__fields_next(&rest, &field)) {
            if (field.number == PUBLIC_IMPORTS &&
                field.type == RPCRT__WIRE_VARINT) {
                ok = add(files,
                         import_at(served, import, field.value, &ignored));
            }
        }
    }
    return ok;
}

/* -- copying a descriptor -------------------------------------------------- */

/* The state of copying one file's descriptor. The output is never longer than
 * the input. */
struct copy {
    const struct rpcrt__files *served;
    const struct rpcrt_file *file;
    struct rpcrt__files visible;
    uint8_t *at;
    bool lost_extension;
    bool failed; /* out of memory */
};

/* Return true if a visible file declares `type`. An empty name, which a scalar
 * field has, and a relative name, which protoc never writes, also pass. */
static bool
resolves(struct copy *copy, struct rpcrt__fields type)
{
    size_t size = (size_t)(type.end - type.at);
    struct rpcrt__fields ignored;
    bool found = false;
    char *name;

    if (size == 0 || type.at[0] != '.') {
        return true;
    }
    name = malloc(size);
    if (name == NULL) {
        copy->failed = true;
        return false;
    }
    memcpy(name, type.at + 1, size - 1);
    name[size - 1] = '\0';
    for (size_t i = 0; !found && i < copy->visible.n_items; i++) {
        found = rpcrt__file_find(copy->visible.items[i], name, false, &ignored);
    }
    free(name);
    return found;
}

static void
put(struct copy *copy, const uint8_t *start, const uint8_t *end)
{
    memmove(copy->at, start, (size_t)(end - start));
    copy->at += end - start;
}

static void
copy_extension(struct copy *copy, const uint8_t *start,
               struct rpcrt__fields extension)
{
    if (resolves(copy, rpcrt__fields_last(extension, FIELD_EXTENDEE)) &&
        resolves(copy, rpcrt__fields_last(extension, FIELD_TYPE_NAME))) {
        put(copy, start, extension.end);
    } else {
        copy->lost_extension = true;
    }
}

/* Copy a message's declaration, without the extensions that don't resolve.
 * `start` points to the tag of `message`. */
static void
copy_message(struct copy *copy, const uint8_t *start,
             const struct rpcrt__wire_field *message, unsigned depth)
{
    struct rpcrt__fields rest = message->bytes;
    struct rpcrt__wire_field field;
    uint8_t *header = copy->at;
    const uint8_t *body, *end;

    /* Skip the header for now. The new length isn't known yet, but needs no
     * more bytes than the old one. */
    copy->at += rest.at - start;
    body = copy->at;
    for (start = rest.at;
         rest.at < rest.end && rpcrt__fields_next(&rest, &field);
         start = rest.at) {
        if (rpcrt__field_is(&field, MESSAGE_EXTENSION)) {
            copy_extension(copy, start, field.bytes);
        } else if (rpcrt__field_is(&field, MESSAGE_NESTED) &&
                   depth < RPCRT_MESSAGE_DEPTH_MAX) {
            copy_message(copy, start, &field, depth + 1);
        } else {
            put(copy, start, rest.at);
        }
    }
    put(copy, start, rest.end);
    end = copy->at;
    copy->at = rpcrt__put_bytes_header(header, (unsigned)message->number,
                                       (size_t)(end - body));
    put(copy, body, end);
}

/* Return true if a field of a FileDescriptorProto is omitted: an import that
 * isn't served, or the source comments once an extension was removed. Comments
 * refer to extensions by index, so they would be misplaced. */
static bool
is_left_out(const struct copy *copy, const struct rpcrt__wire_field *field)
{
    return rpcrt__field_is(field, FILE_IMPORT)
               ? find(copy->served, field->bytes) == NULL
               : rpcrt__field_is(field, FILE_SOURCE) && copy->lost_extension;
}

static void
copy_file(struct copy *copy)
{
    struct rpcrt__fields rest = descriptor_of(copy->file);
    struct rpcrt__wire_field field;
    const uint8_t *start = rest.at;
    uint64_t index;

    for (; rest.at < rest.end && rpcrt__fields_next(&rest, &field);
         start = rest.at) {
        if (field.type == RPCRT__WIRE_VARINT &&
            (field.number == PUBLIC_IMPORTS || field.number == WEAK_IMPORTS)) {
            if (import_at(copy->served, copy->file, field.value, &index) !=
                NULL) {
                copy->at = rpcrt__put_varint_field(
                    copy->at, (unsigned)field.number, index);
            }
        } else if (rpcrt__field_is(&field, FILE_MESSAGE)) {
            copy_message(copy, start, &field, 0);
        } else if (rpcrt__field_is(&field, FILE_EXTENSION)) {
            copy_extension(copy, start, field.bytes);
        } else if (!is_left_out(copy, &field)) {
            put(copy, start, rest.at);
        }
    }
    put(copy, start, rest.end);
}

/* Create the table to serve for a file, as one block. If its descriptor is
 * unchanged, share the original bytes, because every open stream has its own
 * tables. Returns NULL if out of memory. */
static struct rpcrt_file *
new_copy(const struct rpcrt__files *served, const struct rpcrt_file *file)
{
    struct rpcrt_file *result = malloc(sizeof *result + file->descriptor_size);
    struct copy copy = {.served = served, .file = file};

    copy.failed = result == NULL || !list_visible(&copy.visible, served, file);
    if (!copy.failed) {
        copy.at = (uint8_t *)(result + 1);
        *result =
            (struct rpcrt_file){.name = file->name, .descriptor = copy.at};
        copy_file(&copy);
        result->descriptor_size = (size_t)(copy.at - result->descriptor);
    }
    rpcrt__files_fini(&copy.visible);
    if (copy.failed) {
        free(result);
        return NULL;
    }
    if (result->descriptor_size == file->descriptor_size) {
        free(result);
        result = malloc(sizeof *result);
        if (result != NULL) {
            *result = *file;
        }
    }
    return result;
}

bool
rpcrt__files_served(struct rpcrt__files *served,
                    const struct rpcrt_server *server)
{
    struct rpcrt__files tables = {NULL, 0, 0};
    bool ok = collect(&tables, server);

    for (size_t i = 0; ok && i < tables.n_items; i++) {
        struct rpcrt_file *copy = new_copy(&tables, tables.items[i]);

        ok = copy != NULL && append(served, copy);
        if (!ok) {
            free(copy);
        }
    }
    rpcrt__files_fini(&tables);
    return ok;
}

void
rpcrt__files_free_served(struct rpcrt__files *served)
{
    for (size_t i = 0; i < served->n_items; i++) {
        free((void *)(uintptr_t)served->items[i]);
    }
    rpcrt__files_fini(served);
}
