/*
 * Descriptors are read in place. Items and comments are looked up in sorted
 * arrays, because a file may have thousands.
 */
#include "wire/protobuf/editions.h"
#include "wire/schema/schema_parts.h"

#include <stdlib.h>
#include <string.h>

/* The limit on nested message declarations. Deeper ones are ignored. */
#define NESTED_MAX 32u
/* The size of a source path in bytes: a field number and an index, as varints,
 * for each level of nesting and for a field. */
#define PATH_SIZE_MAX (10 * (NESTED_MAX + 2))

/* Field numbers of google.protobuf.SourceCodeInfo and its Location. */
enum { SOURCE_LOCATION = 1, LOCATION_PATH = 1 };
enum { LOCATION_LEADING = 3, LOCATION_TRAILING = 4 };

/* The position of a declaration: its enclosing scope, and its path in
 * SourceCodeInfo. */
struct position {
    size_t name_at; /* offset of the enclosing scope's name in `schema->text` */
    size_t name_size;
    size_t path_size;
    unsigned depth;
    uint8_t path[PATH_SIZE_MAX];
};

struct rpcrt__json_slice
rpcrt__schema_slice(struct rpcrt__fields proto, unsigned number)
{
    struct rpcrt__fields bytes = rpcrt__fields_last(proto, number);

    return (struct rpcrt__json_slice){(const char *)bytes.at,
                                      (size_t)(bytes.end - bytes.at)};
}

/* -- collecting ------------------------------------------------------------ */

void
rpcrt__schema_init(struct rpcrt__schema *schema, ProtobufCAllocator *allocator)
{
    allocator = rpcrt__json_allocator(allocator);
    schema->allocator = allocator;
    schema->n_files = 0;
    schema->proto_names = false;
    schema->own_errors = false;
    schema->indexed = false;
    rpcrt__json_buffer_init(&schema->items, allocator);
    rpcrt__json_buffer_init(&schema->comments, allocator);
    rpcrt__json_buffer_init(&schema->text, allocator);
    rpcrt__json_buffer_init(&schema->services, allocator);
}

void
rpcrt__schema_fini(struct rpcrt__schema *schema)
{
    rpcrt__json_buffer_fini(&schema->items);
    rpcrt__json_buffer_fini(&schema->comments);
    rpcrt__json_buffer_fini(&schema->text);
    rpcrt__json_buffer_fini(&schema->services);
}

/* Append a field number and an index to a source path of `size` bytes. Returns
 * the new size. */
static size_t
extend_path(uint8_t *path, size_t size, unsigned number, size_t index)
{
    uint8_t *end = rpcrt__put_varint(path + size, number);

    return (size_t)(rpcrt__put_varint(end, index) - path);
}

static void add_items(struct rpcrt__schema *schema,
                      const struct position *parent, struct rpcrt__fields proto,
                      unsigned number, enum rpcrt__schema_kind kind);

static void
add_item(struct rpcrt__schema *schema, const struct position *position,
         struct rpcrt__fields proto, enum rpcrt__schema_kind kind)
{
    struct rpcrt__json_slice name = rpcrt__schema_slice(proto, ITEM_NAME);
    struct rpcrt__schema_item *item =
        (void *)rpcrt__json_buffer_extend(&schema->items, sizeof *item);
    uint8_t *at = rpcrt__json_buffer_extend(
        &schema->text,
        position->path_size + position->name_size + 1 + name.size);
    struct position inner = *position;

    if (item == NULL || at == NULL) {
        return;
    }
    memset(item, 0, sizeof *item);
    item->kind = kind;
    item->file = schema->n_files;
    item->proto = proto;
    item->path_at = (size_t)(at - schema->text.data);
    item->path.size = position->path_size;
    memcpy(at, position->path, position->path_size);
    at += position->path_size;
    item->name_at = item->path_at + position->path_size;
    if (position->name_size > 0) {
        memcpy(at, schema->text.data + position->name_at, position->name_size);
        at += position->name_size;
        *at++ = '.';
    }
    if (name.size > 0) {
        memcpy(at, name.data, name.size);
    }
    item->name.size =
        (size_t)(at - schema->text.data) - item->name_at + name.size;
    inner.name_at = item->name_at;
    inner.name_size = item->name.size;
    inner.depth++;
    if (kind == RPCRT__SCHEMA_MESSAGE && inner.depth < NESTED_MAX) {
        add_items(schema, &inner, proto, MESSAGE_NESTED, kind);
        add_items(schema, &inner, proto, MESSAGE_ENUM, RPCRT__SCHEMA_ENUM);
    }
}

/* Add an item of this kind for each declaration in field `number` of
 * `proto`. */
static void
add_items(struct rpcrt__schema *schema, const struct position *parent,
          struct rpcrt__fields proto, unsigned number,
          enum rpcrt__schema_kind kind)
{
    struct position position = *parent;
    struct rpcrt__fields item;

    for (size_t i = 0; rpcrt__fields_find(&proto, number, &item); i++) {
        position.path_size =
            extend_path(position.path, parent->path_size, number, i);
        add_item(schema, &position, item, kind);
    }
}

static void
add_comments(struct rpcrt__schema *schema, struct rpcrt__fields source)
{
    struct rpcrt__fields location;

    while (rpcrt__fields_find(&source, SOURCE_LOCATION, &location)) {
        const struct rpcrt__schema_comment comment = {
            .file = schema->n_files,
            .path = rpcrt__schema_slice(location, LOCATION_PATH),
            .leading = rpcrt__schema_slice(location, LOCATION_LEADING),
            .trailing = rpcrt__schema_slice(location, LOCATION_TRAILING)};

        rpcrt__json_buffer_add(&schema->comments, &comment, sizeof comment);
    }
}

void
rpcrt__schema_add_file(struct rpcrt__schema *schema, const uint8_t *descriptor,
                       size_t size)
{
    struct rpcrt__fields file = {descriptor, descriptor + size};
    struct rpcrt__json_slice package = rpcrt__schema_slice(file, FILE_PACKAGE);
    struct position position = {.name_at = schema->text.size,
                                .name_size = package.size};

    rpcrt__json_buffer_add(&schema->text, package.data, package.size);
    if (schema->text.failed) {
        return;
    }
    add_items(schema, &position, file, FILE_MESSAGE, RPCRT__SCHEMA_MESSAGE);
    add_items(schema, &position, file, FILE_ENUM, RPCRT__SCHEMA_ENUM);
    add_items(schema, &position, file, FILE_SERVICE, RPCRT__SCHEMA_SERVICE);
    add_comments(schema, rpcrt__fields_last(file, FILE_SOURCE));
    schema->n_files++;
}

void
rpcrt__schema_add_service(struct rpcrt__schema *schema, const char *name)
{
    const struct rpcrt__json_slice slice = {name, strlen(name)};

    rpcrt__json_buffer_add(&schema->services, &slice, sizeof slice);
}

void
rpcrt__schema_forget_services(struct rpcrt__schema *schema)
{
    schema->services.size = 0;
}

/* -- finding --------------------------------------------------------------- */

static int
compare(struct rpcrt__json_slice a, struct rpcrt__json_slice b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size > 0 ? memcmp(a.data, b.data, size) : 0;

    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

static int
compare_items(const void *left, const void *right)
{
    const struct rpcrt__schema_item *a = left;
    const struct rpcrt__schema_item *b = right;
    int order = compare(a->name, b->name);

    /* Only invalid files have duplicate names. The item that was added first
     * wins. */
    return order != 0 ? order
                      : (a->path_at > b->path_at) - (a->path_at < b->path_at);
}

static int
compare_comments(const void *left, const void *right)
{
    const struct rpcrt__schema_comment *a = left;
    const struct rpcrt__schema_comment *b = right;

    return a->file != b->file ? (a->file > b->file) - (a->file < b->file)
                              : compare(a->path, b->path);
}

static size_t
n_items(const struct rpcrt__schema *schema)
{
    return schema->items.size / sizeof(struct rpcrt__schema_item);
}

/* Remove each item that has the same name as its predecessor in the sorted
 * array. */
static void
drop_duplicates(struct rpcrt__schema *schema)
{
    struct rpcrt__schema_item *items = (void *)schema->items.data;
    size_t n = n_items(schema);
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        if (kept == 0 || compare(items[kept - 1].name, items[i].name) != 0) {
            items[kept++] = items[i];
        }
    }
    schema->items.size = kept * sizeof *items;
}

bool
rpcrt__schema_index(struct rpcrt__schema *schema)
{
    struct rpcrt__schema_item *items = (void *)schema->items.data;
    size_t n = n_items(schema);

    if (schema->items.failed || schema->comments.failed ||
        schema->text.failed || schema->services.failed) {
        return false;
    }
    if (schema->indexed) {
        return true;
    }
    schema->indexed = true;
    for (size_t i = 0; i < n; i++) {
        const char *text = (const char *)schema->text.data;

        items[i].name.data = text + items[i].name_at;
        items[i].path.data = text + items[i].path_at;
    }
    if (n > 0) {
        qsort(items, n, sizeof *items, compare_items);
        drop_duplicates(schema);
    }
    if (schema->comments.size > 0) {
        qsort(schema->comments.data,
              schema->comments.size / sizeof(struct rpcrt__schema_comment),
              sizeof(struct rpcrt__schema_comment), compare_comments);
    }
    return true;
}

const struct rpcrt__schema_item *
rpcrt__schema_item(const struct rpcrt__schema *schema, size_t i)
{
    const struct rpcrt__schema_item *items = (const void *)schema->items.data;

    return i < n_items(schema) ? &items[i] : NULL;
}

static int
compare_to_item(const void *name, const void *item)
{
    return compare(*(const struct rpcrt__json_slice *)name,
                   ((const struct rpcrt__schema_item *)item)->name);
}

const struct rpcrt__schema_item *
rpcrt__schema_find(const struct rpcrt__schema *schema,
                   struct rpcrt__json_slice name)
{
    if (name.size > 0 && name.data[0] == '.') {
        name.data++;
        name.size--;
    }
    return schema->items.size == 0
               ? NULL
               : bsearch(&name, schema->items.data, n_items(schema),
                         sizeof(struct rpcrt__schema_item), compare_to_item);
}

const struct rpcrt__schema_item *
rpcrt__schema_service(const struct rpcrt__schema *schema, size_t i)
{
    const struct rpcrt__json_slice *names = (const void *)schema->services.data;
    size_t n = schema->services.size / sizeof *names;

    return i < n ? rpcrt__schema_find(schema, names[i]) : NULL;
}

bool
rpcrt__schema_streams(struct rpcrt__fields method)
{
    return rpcrt__fields_number(method, METHOD_CLIENT_STREAMS) != 0 ||
           rpcrt__fields_number(method, METHOD_SERVER_STREAMS) != 0;
}

/* -- reachable types ------------------------------------------------------- */

/* Mark the item called `name` as used, and add its index to `worklist`, unless
 * it is unknown or already marked. */
static void
mark_item(struct rpcrt__schema *schema, struct rpcrt__json_slice name,
          struct rpcrt__json_buffer *worklist)
{
    const struct rpcrt__schema_item *found = rpcrt__schema_find(schema, name);
    struct rpcrt__schema_item *items = (void *)schema->items.data;
    size_t i = found == NULL ? 0 : (size_t)(found - items);

    if (found != NULL && !found->is_used) {
        items[i].is_used = true;
        rpcrt__json_buffer_add(worklist, &i, sizeof i);
    }
}

/* Mark the types that a message's fields or a service's methods refer to. */
static void
mark_references(struct rpcrt__schema *schema,
                const struct rpcrt__schema_item *item,
                struct rpcrt__json_buffer *worklist)
{
    struct rpcrt__fields proto = item->proto, part;

    if (item->kind == RPCRT__SCHEMA_ENUM || rpcrt__schema_is_well_known(item)) {
        return;
    }
    _Static_assert(MESSAGE_FIELD == (int)SERVICE_METHOD, "both are found");
    while (rpcrt__fields_find(&proto, MESSAGE_FIELD, &part)) {
        if (item->kind == RPCRT__SCHEMA_MESSAGE) {
            mark_item(schema, rpcrt__schema_slice(part, FIELD_TYPE_NAME),
                      worklist);
        } else {
            mark_item(schema, rpcrt__schema_slice(part, METHOD_REQUEST),
                      worklist);
            mark_item(schema, rpcrt__schema_slice(part, METHOD_REPLY),
                      worklist);
        }
    }
}

/* Return true if `file` declares one of the selected services, so that all of
 * its types are described. */
static bool
has_service(const struct rpcrt__schema *schema, size_t file)
{
    const struct rpcrt__schema_item *service;
    size_t i = 0;

    do {
        service = rpcrt__schema_service(schema, i++);
    } while (service != NULL && service->file != file);
    return service != NULL;
}

bool
rpcrt__schema_mark_used(struct rpcrt__schema *schema, const size_t *file)
{
    struct rpcrt__schema_item *items = (void *)schema->items.data;
    size_t n = n_items(schema);
    struct rpcrt__json_buffer worklist;
    bool ok;

    rpcrt__json_buffer_init(&worklist, schema->allocator);
    for (size_t i = 0; i < n; i++) {
        items[i].is_used = items[i].kind != RPCRT__SCHEMA_SERVICE &&
                           ((file != NULL && items[i].file == *file) ||
                            has_service(schema, items[i].file));
        rpcrt__json_buffer_add(&worklist, &i, items[i].is_used ? sizeof i : 0);
    }
    for (size_t i = 0; rpcrt__schema_service(schema, i) != NULL; i++) {
        mark_references(schema, rpcrt__schema_service(schema, i), &worklist);
    }
    while (worklist.size > 0) {
        size_t i;

        worklist.size -= sizeof i;
        memcpy(&i, worklist.data + worklist.size, sizeof i);
        mark_references(schema, &items[i], &worklist);
    }
    ok = !worklist.failed;
    rpcrt__json_buffer_fini(&worklist);
    return ok;
}

/* -- comments -------------------------------------------------------------- */

static void
append_comment(const struct rpcrt__schema *schema,
               const struct rpcrt__schema_comment *wanted,
               struct rpcrt__json_buffer *out)
{
    const struct rpcrt__schema_comment *found =
        schema->comments.size == 0
            ? NULL
            : bsearch(wanted, schema->comments.data,
                      schema->comments.size / sizeof *wanted, sizeof *wanted,
                      compare_comments);

    if (found != NULL) {
        rpcrt__schema_markdown(found->leading, out);
        rpcrt__schema_markdown(found->trailing, out);
    }
}

void
rpcrt__schema_append_comment(const struct rpcrt__schema *schema,
                             const struct rpcrt__schema_item *item,
                             unsigned number, size_t index,
                             struct rpcrt__json_buffer *out)
{
    struct rpcrt__schema_comment wanted = {.file = item->file,
                                           .path = item->path};
    uint8_t path[PATH_SIZE_MAX];

    if (number > 0) {
        memcpy(path, item->path.data, item->path.size);
        wanted.path.size = extend_path(path, item->path.size, number, index);
        wanted.path.data = (const char *)path;
    }
    append_comment(schema, &wanted, out);
}

void
rpcrt__schema_append_file_comment(const struct rpcrt__schema *schema,
                                  const struct rpcrt__schema_item *item,
                                  struct rpcrt__json_buffer *out)
{
    /* Compilers differ in which number they use for the `edition` statement. */
    static const char paths[] = {FILE_SYNTAX, FILE_EDITION};

    for (size_t i = 0; i < sizeof paths; i++) {
        const struct rpcrt__schema_comment wanted = {.file = item->file,
                                                     .path = {&paths[i], 1}};

        append_comment(schema, &wanted, out);
    }
}
