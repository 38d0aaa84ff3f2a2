/*
 * Builds a type's table from its serialized DescriptorProto. Names are sorted,
 * so that no descriptor or text can make a lookup slow. The hash table of
 * names.h is only a shortcut.
 */
#include "wire/json/type.h"

#include "wire/json/names.h"
#include "wire/protobuf/editions.h"
#include "wire/protobuf/plan.h"

#include <rpcrt/pack.h>
#include <stdlib.h>
#include <string.h>

#define GOOGLE "google.protobuf."

/* -- the kind of a type ---------------------------------------------------- */

/* Return true if fields 1, 2, ... have the types in `shape`; a user's message
 * may have a well-known name. `shape` has a letter for each field, in upper
 * case if it is repeated. 't' is a string that may be bytes in C. */
static bool
has_shape(const ProtobufCMessageDescriptor *descriptor, const char *shape)
{
    static const char letters[] = "i??l??u?w?fdoesbm";
    unsigned i;

    if (descriptor->n_fields != strlen(shape)) {
        return false;
    }
    for (i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        char letter = letters[field->type];

        if (shape[i] == 't' &&
            (letter == 's' || (field->flags & RPCRT_FIELD_STRING_BYTES) != 0)) {
            letter = 't';
        }
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            letter = (char)(letter - 'a' + 'A');
        }
        if (field->id != i + 1 || letter != shape[i]) {
            return false;
        }
    }
    return true;
}

enum rpcrt__json_kind
rpcrt__json_well_known(const ProtobufCMessageDescriptor *descriptor)
{
    static const struct {
        const char *name;
        const char *shape;
        enum rpcrt__json_kind kind;
    } types[] = {
        {"Any", "sb", RPCRT__JSON_ANY},
        {"BoolValue", "o", RPCRT__JSON_WRAPPER},
        {"BytesValue", "b", RPCRT__JSON_WRAPPER},
        {"DoubleValue", "d", RPCRT__JSON_WRAPPER},
        {"Duration", "li", RPCRT__JSON_DURATION},
        {"Empty", "", RPCRT__JSON_EMPTY},
        {"FieldMask", "S", RPCRT__JSON_FIELD_MASK},
        {"FloatValue", "f", RPCRT__JSON_WRAPPER},
        {"Int32Value", "i", RPCRT__JSON_WRAPPER},
        {"Int64Value", "l", RPCRT__JSON_WRAPPER},
        {"ListValue", "M", RPCRT__JSON_LIST_VALUE},
        {"StringValue", "t", RPCRT__JSON_WRAPPER},
        {"Struct", "M", RPCRT__JSON_STRUCT},
        {"Timestamp", "li", RPCRT__JSON_TIMESTAMP},
        {"UInt32Value", "u", RPCRT__JSON_WRAPPER},
        {"UInt64Value", "w", RPCRT__JSON_WRAPPER},
        {"Value", "edtomm", RPCRT__JSON_VALUE},
    };
    size_t prefix = sizeof GOOGLE - 1;
    size_t i;

    if (strncmp(descriptor->name, GOOGLE, prefix) != 0) {
        return RPCRT__JSON_ORDINARY;
    }
    for (i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strcmp(descriptor->name + prefix, types[i].name) == 0 &&
            has_shape(descriptor, types[i].shape) &&
            (types[i].kind != RPCRT__JSON_STRUCT ||
             has_shape(descriptor->fields[0].descriptor, "tm"))) {
            return types[i].kind;
        }
    }
    return RPCRT__JSON_ORDINARY;
}

static bool
is_map_entry(const struct rpcrt__json_source *source)
{
    const ProtobufCMessageDescriptor *descriptor = source->descriptor;
    const ProtobufCFieldDescriptor *fields = descriptor->fields;
    size_t size = strlen(descriptor->name);

    if (descriptor->n_fields != 2 || fields[0].id != 1 || fields[1].id != 2 ||
        fields[0].label == PROTOBUF_C_LABEL_REPEATED ||
        fields[1].label == PROTOBUF_C_LABEL_REPEATED) {
        return false;
    }
    if (source->file != NULL) {
        return rpcrt__is_map_entry(source->proto);
    }
    /* Without the .proto, an entry is recognised by the names that protoc
     * generates. */
    return size > 5 && strcmp(descriptor->name + size - 5, "Entry") == 0 &&
           strcmp(fields[0].name, "key") == 0 &&
           strcmp(fields[1].name, "value") == 0;
}

static bool
is_null_enum(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCEnumDescriptor *type = field->descriptor;

    return field->type == PROTOBUF_C_TYPE_ENUM && type->name != NULL &&
           strcmp(type->name, GOOGLE "NullValue") == 0;
}

/* -- fields of the .proto -------------------------------------------------- */

/* One FieldDescriptorProto. */
struct declared {
    struct rpcrt__fields proto;
    uint64_t number;
    struct rpcrt__json_slice name;
    struct rpcrt__json_slice json_name;
    bool is_extension;
};

static struct rpcrt__json_slice
slice_of(struct rpcrt__fields bytes)
{
    return (struct rpcrt__json_slice){(const char *)bytes.at,
                                      (size_t)(bytes.end - bytes.at)};
}

/* Read the next field declaration of a DescriptorProto. Returns false after the
 * last. */
static bool
next_declared(struct rpcrt__fields *message, struct declared *ret_field)
{
    struct rpcrt__wire_field part;
    struct rpcrt__fields rest;

    if (!rpcrt__fields_find(message, MESSAGE_FIELD, &rest)) {
        return false;
    }
    *ret_field = (struct declared){.proto = rest, .name = {"", 0}};
    while (rest.at < rest.end && rpcrt__fields_next(&rest, &part)) {
        if (rpcrt__field_is(&part, ITEM_NAME)) {
            ret_field->name = slice_of(part.bytes);
        } else if (rpcrt__field_is(&part, FIELD_JSON_NAME)) {
            ret_field->json_name = slice_of(part.bytes);
        } else if (rpcrt__field_is(&part, FIELD_EXTENDEE)) {
            ret_field->is_extension = true;
        } else if (part.number == FIELD_NUMBER &&
                   part.type == RPCRT__WIRE_VARINT) {
            ret_field->number = part.value;
        }
    }
    return true;
}

/* Return the index of the field with a number, or RPCRT__JSON_NO_FIELD. */
static uint32_t
index_of(const ProtobufCMessageDescriptor *descriptor, uint64_t number)
{
    const ProtobufCFieldDescriptor *field =
        number > 0 && number <= UINT32_MAX
            ? protobuf_c_message_descriptor_get_field(descriptor,
                                                      (unsigned)number)
            : NULL;

    return field != NULL ? (uint32_t)(field - descriptor->fields)
                         : RPCRT__JSON_NO_FIELD;
}

/* -- layout ---------------------------------------------------------------- */

/* Offsets of a table's parts within its block. */
struct layout {
    size_t fields, members, guesses, gaps, seen_fields, sensitive, text, size;
};

/* A field has up to two names, so most slots of the hash table stay empty. */
#define HASHES_PER_FIELD 8u

static size_t
reserve(size_t *size, size_t n, size_t element_size)
{
    size_t offset = (*size + 7) / 8 * 8;

    *size = offset + n * element_size;
    return offset;
}

static struct layout
layout_of(const struct rpcrt__json_source *source)
{
    const ProtobufCMessageDescriptor *descriptor = source->descriptor;
    size_t n = descriptor->n_fields, n_declared = 0, n_gaps = 0;
    size_t text = strlen(descriptor->name) + 1 + RPCRT__JSON_NAME_PADDING;
    struct layout layout = {.size = sizeof(struct rpcrt__json_type)};
    struct rpcrt__fields rest = source->proto;
    struct declared field;

    for (size_t i = 0; i < n; i++) {
        text +=
            2 * (strlen(descriptor->fields[i].name) + RPCRT__JSON_KEY_MARKS);
    }
    if (source->file != NULL) {
        text += slice_of(source->proto).size;
        for (; next_declared(&rest, &field); n_declared++) {
            text +=
                field.name.size + field.json_name.size + RPCRT__JSON_KEY_MARKS;
            n_gaps +=
                index_of(descriptor, field.number) == RPCRT__JSON_NO_FIELD;
        }
    }
    layout.fields = reserve(&layout.size, n, sizeof(struct rpcrt__json_field));
    layout.members =
        reserve(&layout.size, 2 * (source->file != NULL ? n_declared : n),
                sizeof(struct rpcrt__json_member));
    layout.guesses =
        reserve(&layout.size, n * HASHES_PER_FIELD + RPCRT__JSON_GUESSES_MAX,
                sizeof(struct rpcrt__json_guess));
    layout.gaps = reserve(&layout.size, n_gaps, sizeof(struct rpcrt__json_gap));
    layout.seen_fields = reserve(&layout.size, n, sizeof *descriptor->fields);
    layout.sensitive = reserve(
        &layout.size, source->file != NULL ? source->file->n_sensitive : 0,
        sizeof(struct rpcrt_sensitive_field));
    layout.text = reserve(&layout.size, text, 1);
    return layout;
}

size_t
rpcrt__json_type_size(const struct rpcrt__json_source *source)
{
    return layout_of(source).size;
}

/* -- building -------------------------------------------------------------- */

struct builder {
    struct rpcrt__json_type *type;
    const struct rpcrt_file *file;
    char *text;                      /* the unused part of the table's text */
    struct rpcrt__features features; /* the file's features, valid if
                                        `has_features` */
    bool has_features;
};

static void *
copy_to(void *to, const void *from, size_t size)
{
    return size > 0 ? memcpy(to, from, size) : to;
}

static const char *
store(struct builder *builder, const void *data, size_t size)
{
    builder->text += size;
    return copy_to(builder->text - size, data, size);
}

/* Store a name with quotes and a colon, in lowerCamelCase if `to_camel`.
 * Returns the part between the quotes. */
static struct rpcrt__json_slice
store_key(struct builder *builder, struct rpcrt__json_slice name, bool to_camel)
{
    struct rpcrt__json_slice key = {store(builder, "\"", 1) + 1, 0};
    char c;

    while (to_camel && (c = rpcrt__json_camel_next(&name)) != '\0') {
        *builder->text++ = c;
    }
    (void)store(builder, name.data, to_camel ? 0 : name.size);
    key.size = (size_t)(builder->text - key.data);
    (void)store(builder, "\":", 2);
    return key;
}

static void
add_member(struct rpcrt__json_type *type, struct rpcrt__json_slice name,
           uint32_t index, const char *reason, uint32_t rank)
{
    type->members[type->n_members++] =
        (struct rpcrt__json_member){name, reason, index, rank};
}

/* Return a message that explains why a declared field is missing from its
 * message's descriptor. */
static const char *
why_left_out(struct builder *builder, struct rpcrt__fields field)
{
    const struct rpcrt_file *file = builder->file;
    uint64_t type = rpcrt__fields_number(field, FIELD_TYPE);
    struct rpcrt__features features;

    if (!builder->has_features) {
        builder->features = rpcrt__file_features((struct rpcrt__fields){
            file->descriptor, file->descriptor + file->descriptor_size});
        builder->has_features = true;
    }
    features = rpcrt__field_features(builder->features,
                                     rpcrt__fields_last(field, FIELD_OPTIONS));
    if (type == TYPE_GROUP || (type == TYPE_MESSAGE && features.delimited)) {
        return RPCRT__NO_GROUPS;
    }
    return rpcrt__is_extension(field)
               ? "extensions are not supported"
               : "its definition is invalid, or its type is missing";
}

/* Add both names of the field that is declared at index `position`. A name
 * selects the first field that has it as its JSON name, or else the last field
 * that has it as its .proto name. */
static void
add_declared(struct builder *builder, const struct declared *field,
             uint32_t position)
{
    struct rpcrt__json_type *type = builder->type;
    uint32_t index = index_of(type->descriptor, field->number);
    bool has_json_name = field->json_name.size > 0;
    struct rpcrt__json_slice json_name =
        store_key(builder, has_json_name ? field->json_name : field->name,
                  !has_json_name);
    const char *reason = NULL;

    if (index != RPCRT__JSON_NO_FIELD &&
        rpcrt__fields_number(rpcrt__fields_last(field->proto, FIELD_OPTIONS),
                             OPTION_DEBUG_REDACT) != 0) {
        type->fields[index].debug_redact = true;
    }
    /* An extension may share its number with a field of the message. */
    if (index == RPCRT__JSON_NO_FIELD || field->is_extension) {
        index = RPCRT__JSON_NO_FIELD;
        reason = why_left_out(builder, field->proto);
        if (!field->is_extension) {
            type->gaps[type->n_gaps++] =
                (struct rpcrt__json_gap){field->name, reason, field->number};
        }
    } else if (has_json_name && type->fields[index].json_name.data == NULL) {
        type->fields[index].json_name = json_name;
    }
    if (field->number == 0 || field->number > UINT32_MAX) {
        reason = NULL;
    }
    add_member(type, json_name, index, reason, position);
    add_member(type, field->name, index, reason, UINT32_MAX - position);
}

/* Copy the type's DescriptorProto and the file's sensitive fields into the
 * table, and add the declared fields from that copy. */
static void
add_file(struct builder *builder, struct rpcrt__fields proto, void *sensitive)
{
    struct rpcrt__json_type *type = builder->type;
    const struct rpcrt_file *file = builder->file;
    size_t size = slice_of(proto).size;
    struct declared field;

    type->seen.file_size = file->descriptor_size;
    type->seen.proto_offset = (size_t)(proto.at - file->descriptor);
    proto.at = (const uint8_t *)store(builder, proto.at, size);
    proto.end = proto.at + size;
    type->seen.proto = proto;
    for (uint32_t position = 0; next_declared(&proto, &field); position++) {
        add_declared(builder, &field, position);
    }
    type->seen.n_sensitive = file->n_sensitive;
    type->seen.sensitive = copy_to(sensitive, file->sensitive,
                                   file->n_sensitive * sizeof *file->sensitive);
    for (size_t i = 0; i < file->n_sensitive; i++) {
        const char *owner = file->sensitive[i].message->name;
        uint32_t index = index_of(type->descriptor, file->sensitive[i].number);

        /* Compare names, as two libraries may each have a copy of the descriptor. */
        if (index != RPCRT__JSON_NO_FIELD && owner != NULL &&
            strcmp(owner, type->seen.name) == 0) {
            type->fields[index].sensitive = true;
        }
    }
}

static bool
is_plain(struct rpcrt__json_slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = (uint8_t)name.data[i];

        if (c < ' ' || c > '~' || c == '"' || c == '\\') {
            return false;
        }
    }
    return true;
}

/* Complete a field's entry in the table from its protobuf-c descriptor. */
static void
finish_field(struct builder *builder, uint32_t index)
{
    struct rpcrt__json_type *type = builder->type;
    const ProtobufCFieldDescriptor *from = &type->descriptor->fields[index];
    struct rpcrt__json_slice name = {from->name, strlen(from->name)};
    struct rpcrt__json_field *field = &type->fields[index];

    field->proto_name = store_key(builder, name, false);
    if (field->json_name.data == NULL) {
        field->json_name = store_key(builder, name, true);
    }
    field->is_plain = is_plain(field->json_name) && is_plain(name);
    field->is_null = is_null_enum(from);
    if (builder->file == NULL) {
        field->sensitive = true;
        add_member(type, field->json_name, index, NULL, index);
        add_member(type, field->proto_name, index, NULL, index);
    }
}

/* Set each field's `n_more_cases`, and `has_many_cases`. */
static void
count_cases(struct rpcrt__json_type *type)
{
    const ProtobufCFieldDescriptor *fields = type->descriptor->fields;
    size_t n_skipped = 0;

    for (size_t i = type->descriptor->n_fields; i-- > 1;) {
        uint16_t n = type->fields[i].n_more_cases;

        if ((fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            fields[i - 1].quantifier_offset == fields[i].quantifier_offset) {
            type->fields[i - 1].n_more_cases = (uint16_t)(n + (n < UINT16_MAX));
            n_skipped++;
        }
    }
    type->has_many_cases =
        n_skipped >= 4 && n_skipped >= type->descriptor->n_fields / 4;
}

static int
compare_names(struct rpcrt__json_slice a, struct rpcrt__json_slice b)
{
    if (a.size != b.size) {
        return a.size < b.size ? -1 : 1;
    }
    return a.size > 0 ? memcmp(a.data, b.data, a.size) : 0;
}

static int
compare_members(const void *left, const void *right)
{
    const struct rpcrt__json_member *a = left, *b = right;
    int order = compare_names(a->name, b->name);

    return order != 0 ? order : (a->rank > b->rank) - (a->rank < b->rank);
}

/* Sort the members, and keep the one with the lowest rank for each name. */
static void
sort_members(struct rpcrt__json_type *type)
{
    struct rpcrt__json_member *members = type->members;
    size_t n = 0;

    qsort(members, type->n_members, sizeof *members, compare_members);
    for (size_t i = 0; i < type->n_members; i++) {
        if (n == 0 ||
            compare_names(members[n - 1].name, members[i].name) != 0) {
            members[n++] = members[i];
        }
    }
    type->n_members = n;
}

/* Return true if field `index` has plain names, and `name` selects it. */
static bool
owns(const struct rpcrt__json_type *type, uint32_t index,
     struct rpcrt__json_slice name)
{
    const struct rpcrt__json_member *member =
        rpcrt__json_member_find(type, name);

    return type->fields[index].is_plain && member != NULL &&
           member->index == index;
}

static void
add_guess(struct rpcrt__json_type *type, uint32_t index,
          struct rpcrt__json_slice name, bool is_proto_name)
{
    const uint8_t *at = (const uint8_t *)name.data;
    struct rpcrt__json_guess *guesses = rpcrt__json_guesses(
        type, at, at + name.size + RPCRT__JSON_NAME_PADDING);

    for (unsigned i = 0; i < RPCRT__JSON_GUESSES_MAX && index <= UINT16_MAX;
         i++) {
        if (!guesses[i].is_used) {
            guesses[i] = (struct rpcrt__json_guess){(uint16_t)index,
                                                    is_proto_name, true};
            return;
        }
    }
}

/* Fill the hash table, and set each field's `owns_name`. */
static void
add_guesses(struct rpcrt__json_type *type)
{
    for (uint32_t i = 0; i < type->seen.n_fields; i++) {
        struct rpcrt__json_field *field = &type->fields[i];

        field->owns_name = owns(type, i, field->json_name);
        if (field->owns_name) {
            add_guess(type, i, field->json_name, false);
        }
        if (compare_names(field->proto_name, field->json_name) != 0 &&
            owns(type, i, field->proto_name)) {
            add_guess(type, i, field->proto_name, true);
        }
    }
}

/* Return where a descriptor's plan stores the table that matches it, or NULL if
 * it has no plan. A plan is unloaded with its descriptor, so the match stays
 * true. Another table may get the address of a freed one, but is then newer
 * than the plan, and so was built from the same descriptor. */
static atomic_uintptr_t *
known_match(const ProtobufCMessageDescriptor *descriptor)
{
    struct rpcrt__plan *plan = descriptor->reserved3;

    return rpcrt__plan_of(descriptor) != NULL ? &plan->json_table : NULL;
}

static void
remember_match(const struct rpcrt__json_type *type)
{
    atomic_uintptr_t *match = known_match(type->descriptor);

    if (match != NULL) {
        atomic_store(match, (uintptr_t)type);
    }
}

const struct rpcrt__json_type *
rpcrt__json_type_build(void *memory, const struct rpcrt__json_source *source)
{
    const ProtobufCMessageDescriptor *descriptor = source->descriptor;
    struct layout layout = layout_of(source);
    struct rpcrt__json_type *type = memset(memory, 0, layout.size);
    char *block = memory;
    struct builder builder = {
        .type = type, .file = source->file, .text = block + layout.text};

    type->descriptor = descriptor;
    type->kind = is_map_entry(source) ? RPCRT__JSON_MAP_ENTRY
                                      : rpcrt__json_well_known(descriptor);
    type->fields = (void *)(block + layout.fields);
    type->members = (void *)(block + layout.members);
    type->guesses = (void *)(block + layout.guesses);
    type->n_hashes = descriptor->n_fields * HASHES_PER_FIELD;
    type->gaps = (void *)(block + layout.gaps);
    type->seen.name =
        store(&builder, descriptor->name, strlen(descriptor->name) + 1);
    type->seen.n_fields = descriptor->n_fields;
    type->seen.fields =
        copy_to(block + layout.seen_fields, descriptor->fields,
                descriptor->n_fields * sizeof *descriptor->fields);
    if (source->file != NULL) {
        add_file(&builder, source->proto, block + layout.sensitive);
    }
    for (uint32_t i = 0; i < descriptor->n_fields; i++) {
        finish_field(&builder, i);
    }
    count_cases(type);
    sort_members(type);
    add_guesses(type);
    remember_match(type);
    return type;
}

/* -- checking -------------------------------------------------------------- */

static bool
same_bytes(const void *a, const void *b, size_t size)
{
    return size == 0 || memcmp(a, b, size) == 0;
}

/* Return true if the fields' names and NullValue types still match the table.
 * This is needed for a table that has no .proto to compare. */
static bool
names_match(const struct rpcrt__json_type *type,
            const ProtobufCFieldDescriptor *fields)
{
    for (size_t i = 0; i < type->seen.n_fields; i++) {
        struct rpcrt__json_slice name = type->fields[i].proto_name;

        if (strncmp(fields[i].name, name.data, name.size) != 0 ||
            fields[i].name[name.size] != '\0' ||
            type->fields[i].is_null != is_null_enum(&fields[i])) {
            return false;
        }
    }
    return true;
}

/* Return true if a table fits the descriptor that is now at its address. */
static bool
descriptor_matches(const struct rpcrt__json_type *type)
{
    const ProtobufCMessageDescriptor *descriptor = type->descriptor;
    atomic_uintptr_t *match = known_match(descriptor);

    if (match != NULL && atomic_load(match) == (uintptr_t)type) {
        return true;
    }
    if (type->seen.n_fields != descriptor->n_fields ||
        strcmp(type->seen.name, descriptor->name) != 0 ||
        !same_bytes(type->seen.fields, descriptor->fields,
                    descriptor->n_fields * sizeof *descriptor->fields) ||
        (type->seen.proto.at == NULL &&
         !names_match(type, descriptor->fields))) {
        return false;
    }
    remember_match(type);
    return true;
}

static bool
file_matches(const struct rpcrt__json_type *type, const struct rpcrt_file *file)
{
    if (type->seen.proto.at == NULL) {
        return file == NULL || type->kind > RPCRT__JSON_MAP_ENTRY;
    }
    return file != NULL && file->descriptor_size == type->seen.file_size &&
           file->n_sensitive == type->seen.n_sensitive &&
           same_bytes(type->seen.proto.at,
                      file->descriptor + type->seen.proto_offset,
                      slice_of(type->seen.proto).size) &&
           same_bytes(type->seen.sensitive, file->sensitive,
                      file->n_sensitive * sizeof *file->sensitive);
}

bool
rpcrt__json_type_matches(const struct rpcrt__json_type *type,
                         const ProtobufCMessageDescriptor *descriptor,
                         const struct rpcrt_file *file)
{
    return type->descriptor == descriptor && file_matches(type, file) &&
           descriptor_matches(type);
}

/* -- lookups --------------------------------------------------------------- */

const struct rpcrt__json_member *
rpcrt__json_member_find(const struct rpcrt__json_type *type,
                        struct rpcrt__json_slice name)
{
    size_t low = 0, high = type->n_members;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = compare_names(name, type->members[middle].name);

        if (order == 0) {
            return &type->members[middle];
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return NULL;
}

const char *
rpcrt__json_left_out(const struct rpcrt__json_type *type, uint32_t number,
                     struct rpcrt__json_slice *ret_name)
{
    for (size_t i = 0; i < type->n_gaps; i++) {
        if (type->gaps[i].number == number) {
            *ret_name = type->gaps[i].name;
            return type->gaps[i].reason;
        }
    }
    return NULL;
}
