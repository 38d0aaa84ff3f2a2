/*
 * Builds message descriptors at run time, with fields in the form that
 * protoc-gen-c generates.
 */
#include "wire/protobuf/types.h"

#include <rpcrt/pack.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

/* -- struct layout --------------------------------------------------------- */

/* A run-time message is laid out like a struct from protoc-gen-c. After the
 * base, a repeated field has a count, an optional field that isn't a pointer
 * has a presence flag, and a oneof has a case number and a union. */

/* The offsets of a oneof's case number and union. Both are 0 until the oneof's
 * first field is laid out. */
struct oneof {
    unsigned number_at;
    unsigned union_at;
};

struct storage {
    size_t size;
    size_t alignment;
};

#define STORAGE(type)                                                          \
    (struct storage)                                                           \
    {                                                                          \
        sizeof(type), alignof(type)                                            \
    }

static struct storage
storage_of(ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return STORAGE(uint64_t);
    case PROTOBUF_C_TYPE_DOUBLE:
        return STORAGE(double);
    case PROTOBUF_C_TYPE_BOOL:
        return STORAGE(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_BYTES:
        return STORAGE(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return STORAGE(void *);
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_ENUM:
    default:
        return STORAGE(uint32_t);
    }
}

/* A union that can hold any field's value, to size a oneof. */
union any_value {
    uint64_t number;
    double real;
    ProtobufCBinaryData bytes;
    void *pointer;
};

/* Add a member to a struct of `*size` bytes, and return its offset.
 * RPCRT__TYPES_FIELDS_MAX keeps the offset from overflowing. */
static unsigned
add_member(size_t *size, struct storage storage)
{
    size_t at = (*size + storage.alignment - 1) & ~(storage.alignment - 1);

    *size = at + storage.size;
    return (unsigned)at;
}

static void
add_oneof_member(size_t *size, struct oneof *oneof,
                 ProtobufCFieldDescriptor *made)
{
    if (oneof->union_at == 0) {
        oneof->number_at = add_member(size, STORAGE(uint32_t));
        oneof->union_at = add_member(size, STORAGE(union any_value));
    }
    made->quantifier_offset = oneof->number_at;
    made->offset = oneof->union_at;
}

/* Assign the offsets of a message's fields, and return the size of its
 * struct. */
static size_t
types_layout(struct rpcrt_types *types, const struct rpcrt__types_field *fields,
             ProtobufCFieldDescriptor *made, unsigned n_fields, size_t n_oneofs)
{
    struct oneof *oneofs =
        rpcrt__types_alloc(types, n_oneofs + 1, sizeof *oneofs);
    size_t size = sizeof(ProtobufCMessage);
    unsigned i;

    for (i = 0; i < n_fields && oneofs != NULL; i++) {
        ProtobufCFieldDescriptor *field = &made[i];

        if (fields[i].oneof > 0) {
            add_oneof_member(&size, &oneofs[fields[i].oneof - 1], field);
            continue;
        }
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            field->quantifier_offset = add_member(&size, STORAGE(size_t));
            field->offset = add_member(&size, STORAGE(void *));
            continue;
        }
        if (field->label == PROTOBUF_C_LABEL_OPTIONAL &&
            field->type != PROTOBUF_C_TYPE_STRING &&
            field->type != PROTOBUF_C_TYPE_MESSAGE) {
            field->quantifier_offset =
                add_member(&size, STORAGE(protobuf_c_boolean));
        }
        field->offset = add_member(&size, storage_of(field->type));
    }
    /* The size is padded to the maximum alignment. */
    (void)add_member(&size, (struct storage){0, alignof(max_align_t)});
    return size;
}

/* -- reading --------------------------------------------------------------- */

static const ProtobufCType c_types[TYPE_LAST + 1] = {
    [1] = PROTOBUF_C_TYPE_DOUBLE,    [2] = PROTOBUF_C_TYPE_FLOAT,
    [3] = PROTOBUF_C_TYPE_INT64,     [4] = PROTOBUF_C_TYPE_UINT64,
    [5] = PROTOBUF_C_TYPE_INT32,     [6] = PROTOBUF_C_TYPE_FIXED64,
    [7] = PROTOBUF_C_TYPE_FIXED32,   [8] = PROTOBUF_C_TYPE_BOOL,
    [9] = PROTOBUF_C_TYPE_STRING,    [11] = PROTOBUF_C_TYPE_MESSAGE,
    [12] = PROTOBUF_C_TYPE_BYTES,    [13] = PROTOBUF_C_TYPE_UINT32,
    [14] = PROTOBUF_C_TYPE_ENUM,     [15] = PROTOBUF_C_TYPE_SFIXED32,
    [16] = PROTOBUF_C_TYPE_SFIXED64, [17] = PROTOBUF_C_TYPE_SINT32,
    [18] = PROTOBUF_C_TYPE_SINT64};

/* A marker for an absent `oneof_index`, outside the range of an int32. */
#define NO_ONEOF (UINT64_C(1) << 32)

/* Return true if a field shows signs of proto2. protobuf.js calls every file
 * proto3, but keeps defaults, and writes `packed` on all proto2 fields. Without
 * presence, a zero would not be sent, and the receiver would see the default or
 * miss a required field. */
static bool
has_proto2_marks(const struct rpcrt__types_field *field,
                 struct rpcrt__fields options)
{
    return field->has_default || field->label == LABEL_REQUIRED ||
           rpcrt__fields_number_or(options, OPTION_PACKED, 1) == 0;
}

/* Set the members of `field` that depend on the file's syntax or on
 * features. */
static void
features_read(const struct rpcrt__types_symbol *symbol,
              struct rpcrt__fields options, struct rpcrt__types_field *field)
{
    struct rpcrt__features features =
        rpcrt__field_features(symbol->file->features, options);

    field->packed = features.packed;
    field->delimited = false;
    if (symbol->file->edition < EDITION_2023) {
        field->is_proto3 = symbol->file->edition == EDITION_PROTO3 &&
                           !has_proto2_marks(field, options);
        return;
    }
    field->is_proto3 =
        features.presence == RPCRT__PRESENCE_IMPLICIT || symbol->is_map_entry;
    field->delimited = features.delimited && !symbol->is_map_entry;
    if (features.presence == RPCRT__PRESENCE_REQUIRED &&
        field->label == LABEL_OPTIONAL && field->oneof == 0) {
        field->label = LABEL_REQUIRED;
    }
}

static void
field_read(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
           struct rpcrt__fields proto, struct rpcrt__types_field *field)
{
    struct rpcrt__fields options = rpcrt__fields_last(proto, FIELD_OPTIONS);
    uint64_t oneof = rpcrt__fields_number_or(proto, FIELD_ONEOF, NO_ONEOF);

    field->name = rpcrt__types_name(types, symbol->name,
                                    rpcrt__fields_last(proto, ITEM_NAME));
    field->type_name = rpcrt__fields_last(proto, FIELD_TYPE_NAME);
    field->default_text = rpcrt__fields_last(proto, FIELD_DEFAULT);
    field->has_default = rpcrt__fields_count(proto, FIELD_DEFAULT) > 0;
    field->number = rpcrt__fields_number(proto, FIELD_NUMBER);
    field->label = rpcrt__fields_number_or(proto, FIELD_LABEL, LABEL_OPTIONAL);
    field->type = rpcrt__fields_number(proto, FIELD_TYPE);
    field->oneof = oneof == NO_ONEOF ? 0 : (uint64_t)(uint32_t)oneof + 1;
    features_read(symbol, options, field);
    field->deprecated = rpcrt__fields_number(options, OPTION_DEPRECATED) != 0;
    field->sensitive = rpcrt__fields_number(options, OPTION_SENSITIVE) != 0;
}

static int
compare_numbers(const void *a, const void *b)
{
    const struct rpcrt__types_field *left = a;
    const struct rpcrt__types_field *right = b;

    return (left->number > right->number) - (left->number < right->number);
}

/* Read a message's fields, sorted by number. Sets the error and returns NULL on
 * failure. */
static struct rpcrt__types_field *
fields_read(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
            unsigned *ret_n)
{
    struct rpcrt__fields rest = symbol->proto, proto;
    size_t n_max = rpcrt__fields_count(rest, MESSAGE_FIELD);
    struct rpcrt__types_field *fields;
    unsigned n = 0;

    if (n_max > RPCRT__TYPES_FIELDS_MAX) {
        (void)rpcrt__types_fail(
            types, RPCRT_RESOURCE_EXHAUSTED, "%s: %s: more than %u fields",
            symbol->file->own.name, symbol->name, RPCRT__TYPES_FIELDS_MAX);
        return NULL;
    }
    fields = rpcrt__types_alloc(types, n_max + 1, sizeof *fields);
    while (fields != NULL && rpcrt__fields_find(&rest, MESSAGE_FIELD, &proto)) {
        if (!rpcrt__is_extension(proto)) {
            field_read(types, symbol, proto, &fields[n]);
            n += !rpcrt__types_skip(types);
        }
    }
    if (!rpcrt__types_ok(types)) {
        return NULL;
    }
    qsort(fields, n, sizeof *fields, compare_numbers);
    *ret_n = n;
    return fields;
}

/* -- checking -------------------------------------------------------------- */

static bool
reject(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
       const struct rpcrt__types_field *field, const char *what)
{
    return rpcrt__types_fail(types, RPCRT_INVALID_ARGUMENT, "%s: %s.%s: %s",
                             symbol->file->own.name, symbol->name, field->name,
                             what);
}

/* Return whether a field is encoded as a group. DELIMITED doesn't apply to maps. */
static bool
is_group(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
         const struct rpcrt__types_field *field)
{
    const struct rpcrt__types_symbol *found;
    const char *where;

    if (!field->delimited ||
        (field->type != TYPE_MESSAGE && field->type != 0)) {
        return field->type == TYPE_GROUP;
    }
    where = rpcrt__types_join(types, symbol->name, field->name);
    found = where != NULL ? rpcrt__types_resolve(types, symbol->file, where,
                                                 field->type_name)
                          : NULL;
    return found != NULL && found->kind == RPCRT__TYPES_MESSAGE &&
           !found->is_map_entry;
}

/* Return true if a field can be part of its message. Sets the error if the
 * field is invalid. */
static bool
field_check(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
            const struct rpcrt__types_field *field, size_t n_oneofs)
{
    if (field->number == 0 || field->number > RPCRT__TYPES_NUMBER_MAX) {
        return reject(types, symbol, field, "an invalid field number");
    }
    if (field->label < LABEL_OPTIONAL || field->label > LABEL_REPEATED) {
        return reject(types, symbol, field, "neither optional nor repeated");
    }
    if (is_group(types, symbol, field)) {
        /* A group is always left out. It sets an error only if a `skip`
         * callback is there to report and clear it. */
        return types->skip != NULL &&
               reject(types, symbol, field, RPCRT__NO_GROUPS);
    }
    if ((field->type == 0 && field->type_name.at == field->type_name.end) ||
        field->type > TYPE_LAST) {
        return reject(types, symbol, field, "of no known type");
    }
    if (field->oneof > n_oneofs ||
        (field->oneof > 0 && field->label != LABEL_OPTIONAL)) {
        return reject(types, symbol, field, "in a oneof that can't have it");
    }
    return true;
}

/* -- building descriptors -------------------------------------------------- */

static ProtobufCLabel
label_of(const struct rpcrt__types_field *field)
{
    switch (field->label) {
    case LABEL_REPEATED:
        return PROTOBUF_C_LABEL_REPEATED;
    case LABEL_REQUIRED:
        return PROTOBUF_C_LABEL_REQUIRED;
    default:
        return field->is_proto3 ? PROTOBUF_C_LABEL_NONE
                                : PROTOBUF_C_LABEL_OPTIONAL;
    }
}

static bool
is_packed(const struct rpcrt__types_field *field,
          const ProtobufCFieldDescriptor *made)
{
    return made->label == PROTOBUF_C_LABEL_REPEATED &&
           made->type != PROTOBUF_C_TYPE_STRING &&
           made->type != PROTOBUF_C_TYPE_BYTES &&
           made->type != PROTOBUF_C_TYPE_MESSAGE && field->packed;
}

/* Find a field's message or enum. Sets the field's type if the descriptor gives
 * only the type name. */
static const struct rpcrt__types_symbol *
reference(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
          struct rpcrt__types_field *field)
{
    const char *where = rpcrt__types_join(types, symbol->name, field->name);
    const struct rpcrt__types_symbol *found =
        where != NULL
            ? rpcrt__types_resolve(types, symbol->file, where, field->type_name)
            : NULL;

    if (found == NULL) {
        return NULL;
    }
    if (field->type == 0) {
        field->type =
            found->kind == RPCRT__TYPES_ENUM ? TYPE_ENUM : TYPE_MESSAGE;
    }
    if ((found->kind == RPCRT__TYPES_ENUM) != (field->type == TYPE_ENUM)) {
        (void)reject(types, symbol, field, "an enum for a message, or so");
    }
    return found;
}

/* Return true for Any and FieldMask, whose strings the JSON code reads as C
 * strings. */
static bool
needs_c_strings(const struct rpcrt__types_symbol *symbol)
{
    return strcmp(symbol->name, "google.protobuf.Any") == 0 ||
           strcmp(symbol->name, "google.protobuf.FieldMask") == 0;
}

static void
field_make(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
           struct rpcrt__types_field *field, ProtobufCFieldDescriptor *made)
{
    *made = (ProtobufCFieldDescriptor){.name = field->name};
    if (field->type == 0 || field->type == TYPE_MESSAGE ||
        field->type == TYPE_ENUM) {
        const struct rpcrt__types_symbol *found =
            reference(types, symbol, field);

        if (found != NULL) {
            made->descriptor = &found->made;
            made->flags = found->is_map_entry ? RPCRT_FIELD_MAP : 0;
        }
    }
    made->id = (uint32_t)field->number;
    made->label = label_of(field);
    made->type = c_types[field->type];
    if (made->type == PROTOBUF_C_TYPE_STRING && types->string_bytes &&
        !needs_c_strings(symbol)) {
        made->type = PROTOBUF_C_TYPE_BYTES;
        made->flags |= RPCRT_FIELD_STRING_BYTES;
    }
    if (field->oneof > 0) {
        made->flags |= PROTOBUF_C_FIELD_FLAG_ONEOF;
    }
    if (is_packed(field, made)) {
        made->flags |= PROTOBUF_C_FIELD_FLAG_PACKED;
    }
    if (field->deprecated) {
        made->flags |= PROTOBUF_C_FIELD_FLAG_DEPRECATED;
    }
    /* A oneof's fields get no defaults, because they share memory, and
     * protobuf-c would write each default over the previous one. */
    if (!rpcrt__types_ok(types) || field->oneof > 0) {
        return;
    }
    if (field->has_default) {
        made->default_value = rpcrt__types_default(types, symbol, field, made);
    } else if (made->type == PROTOBUF_C_TYPE_STRING &&
               (made->label == PROTOBUF_C_LABEL_NONE ||
                (made->label == PROTOBUF_C_LABEL_OPTIONAL &&
                 symbol->file->edition >= EDITION_2023))) {
        made->default_value = protobuf_c_empty_string;
    }
}

static int32_t
number_at(const void *items, unsigned i)
{
    const ProtobufCFieldDescriptor *fields = items;

    return (int32_t)fields[i].id;
}

struct name_index {
    const char *name;
    unsigned index;
};

static int
compare_names(const void *a, const void *b)
{
    const struct name_index *left = a;
    const struct name_index *right = b;

    return strcmp(left->name, right->name);
}

/* Return the indices of the fields, sorted by field name, or NULL if out of
 * memory. Reports duplicate names. */
static const unsigned *
sort_by_name(struct rpcrt_types *types,
             const struct rpcrt__types_symbol *symbol,
             const ProtobufCFieldDescriptor *fields, unsigned n)
{
    struct name_index *names =
        rpcrt__types_alloc(types, (size_t)n + 1, sizeof *names);
    unsigned *sorted = rpcrt__types_alloc(types, (size_t)n + 1, sizeof *sorted);
    unsigned i;

    if (!rpcrt__types_ok(types)) {
        return NULL;
    }
    for (i = 0; i < n; i++) {
        names[i] = (struct name_index){fields[i].name, i};
    }
    qsort(names, n, sizeof *names, compare_names);
    for (i = 0; i < n; i++) {
        sorted[i] = names[i].index;
        if (i > 0 && strcmp(names[i].name, names[i - 1].name) == 0) {
            (void)rpcrt__types_fail(types, RPCRT_INVALID_ARGUMENT,
                                    "%s: %s: two fields are named %s",
                                    symbol->file->own.name, symbol->name,
                                    names[i].name);
            /* If the error is skipped, both fields stay, because their numbers
             * distinguish them. */
            (void)rpcrt__types_skip(types);
        }
    }
    return sorted;
}

/* Fill in a message's descriptor, and add it to its file's messages. */
static void
finish(struct rpcrt_types *types, struct rpcrt__types_symbol *symbol,
       const ProtobufCFieldDescriptor *fields, unsigned n, size_t size)
{
    ProtobufCMessageDescriptor *made = &symbol->made.message;
    struct rpcrt__types_file *file = symbol->file;

    made->magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC;
    made->name = symbol->name;
    made->c_name = symbol->name;
    made->package_name = file->package;
    made->sizeof_message = size;
    made->n_fields = n;
    made->fields = fields;
    made->fields_sorted_by_name = sort_by_name(types, symbol, fields, n);
    made->n_field_ranges =
        rpcrt__types_ranges(types, n, number_at, fields, &made->field_ranges);
    rpcrt__json_cache_attach(made, &types->json);
    file->messages[file->own.n_messages++] = made;
}

/* Add a message's sensitive fields to its file's `secrets` list. */
static void
sensitive_add(struct rpcrt_types *types, struct rpcrt__types_symbol *symbol,
              const struct rpcrt__types_field *fields, unsigned n)
{
    struct rpcrt__types_file *file = symbol->file;
    unsigned i;

    for (i = 0; i < n; i++) {
        struct rpcrt__types_secret *secret;

        if (!fields[i].sensitive) {
            continue;
        }
        secret = rpcrt__types_alloc(types, 1, sizeof *secret);
        if (secret != NULL) {
            secret->field.message = &symbol->made.message;
            secret->field.number = (uint32_t)fields[i].number;
            secret->next = file->secrets;
            file->secrets = secret;
            file->own.n_sensitive++;
        }
    }
}

void
rpcrt__types_make_message(struct rpcrt_types *types,
                          struct rpcrt__types_symbol *symbol)
{
    size_t n_oneofs = rpcrt__fields_count(symbol->proto, MESSAGE_ONEOF);
    unsigned n_declared = 0;
    struct rpcrt__types_field *fields = fields_read(types, symbol, &n_declared);
    ProtobufCFieldDescriptor *made =
        rpcrt__types_alloc(types, (size_t)n_declared + 1, sizeof *made);
    unsigned n = 0;
    size_t size;

    /* The fields that are kept move to the front. */
    for (unsigned i = 0; i < n_declared && rpcrt__types_ok(types); i++) {
        bool usable;

        fields[n] = fields[i];
        usable =
            field_check(types, symbol, &fields[n], n_oneofs) &&
            (n == 0 || fields[n].number != fields[n - 1].number ||
             reject(types, symbol, &fields[n], "another field has its number"));
        if (usable) {
            field_make(types, symbol, &fields[n], &made[n]);
        }
        n += !rpcrt__types_skip(types) && usable;
    }
    if (!rpcrt__types_ok(types)) {
        return;
    }
    size = types_layout(types, fields, made, n, n_oneofs);
    finish(types, symbol, made, n, size);
    sensitive_add(types, symbol, fields, n);
}
