/*
 * Reads the serialized descriptors in place. That is slow, so what was found is
 * kept for the time of one message.
 */
#include "wire/json_schema.h"

#include "wire/editions.h"
#include <rpcrt/pack.h>
#include <string.h>

#define GOOGLE "google.protobuf."

static bool
slice_is(struct rpcrt__json_slice slice, const char *data, size_t size)
{
    return slice.size == size &&
           (size == 0 || memcmp(slice.data, data, size) == 0);
}

static struct rpcrt__json_slice
slice_of(const struct rpcrt__wire_field *field)
{
    struct rpcrt__json_slice slice = {
        (const char *)field->bytes.at,
        (size_t)(field->bytes.end - field->bytes.at)};

    return slice;
}

void
rpcrt__json_schema_init(struct rpcrt__json_schema *schema,
                        const struct rpcrt_file *file,
                        const struct rpcrt_json_hooks *hooks,
                        ProtobufCAllocator *allocator)
{
    static const struct rpcrt_json_hooks none;

    memset(schema, 0, sizeof *schema);
    schema->file = file;
    schema->hooks = hooks != NULL ? hooks : &none;
    schema->scope.file = file;
    rpcrt__json_buffer_init(&schema->imports, allocator);
}

void
rpcrt__json_schema_fini(struct rpcrt__json_schema *schema)
{
    rpcrt__json_buffer_fini(&schema->imports);
}

/* -- files ----------------------------------------------------------------- */

static size_t
count_imports(const struct rpcrt__json_schema *schema)
{
    return (schema->imports.size - schema->scope.base) /
           sizeof(const struct rpcrt_file *);
}

static const struct rpcrt_file *
import_at(const struct rpcrt__json_schema *schema, size_t i)
{
    const struct rpcrt_file *const *imports =
        (const void *)(schema->imports.data + schema->scope.base);

    return imports[i];
}

/* Add what a file imports, unless another one did before. */
static void
add_imports(struct rpcrt__json_schema *schema, const struct rpcrt_file *file)
{
    for (size_t i = 0; i < file->n_imports; i++) {
        size_t n = count_imports(schema);

        while (n > 0 && import_at(schema, n - 1) != file->imports[i]) {
            n--;
        }
        if (n == 0) {
            rpcrt__json_buffer_add(&schema->imports, &file->imports[i],
                                   sizeof file->imports[i]);
        }
    }
}

/* File i of those that can have a type, from 0, the scope's own. Each is there once,
 * however many ways of imports lead to it. NULL behind the last, or without
 * memory. */
static const struct rpcrt_file *
file_at(struct rpcrt__json_schema *schema, size_t i)
{
    while (i > count_imports(schema)) {
        if (schema->scope.n_followed > count_imports(schema)) {
            return NULL;
        }
        add_imports(schema, file_at(schema, schema->scope.n_followed));
        schema->scope.n_followed++;
    }
    return i == 0 ? schema->scope.file : import_at(schema, i - 1);
}

/* -- types with a form of their own ---------------------------------------- */

/* Types of fields 1, 2, ... as letters, repeated ones in upper case. 't' is a
 * string that may be bytes in C. Somebody may have a message of that name with other
 * fields. */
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

static enum rpcrt__json_kind
well_known(const ProtobufCMessageDescriptor *descriptor)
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

/* -- messages -------------------------------------------------------------- */

/* Find the file that declares a message, and what it says of it. */
static bool
find_proto(struct rpcrt__json_schema *schema, struct rpcrt__json_type *type)
{
    size_t i = 0;

    do {
        type->file = file_at(schema, i++);
    } while (type->file != NULL &&
             !rpcrt__file_find(type->file, type->descriptor->name, true,
                               &type->proto));
    return type->file != NULL;
}

static bool
has_entry_shape(const ProtobufCMessageDescriptor *descriptor)
{
    return descriptor->n_fields == 2 && descriptor->fields[0].id == 1 &&
           descriptor->fields[1].id == 2 &&
           descriptor->fields[0].label != PROTOBUF_C_LABEL_REPEATED &&
           descriptor->fields[1].label != PROTOBUF_C_LABEL_REPEATED;
}

static bool
is_map_entry(const ProtobufCMessageDescriptor *descriptor,
             struct rpcrt__fields proto)
{
    return rpcrt__is_map_entry(proto) && has_entry_shape(descriptor);
}

/* Without the .proto: protoc names the entries of maps so. */
static bool
looks_like_map_entry(const ProtobufCMessageDescriptor *descriptor)
{
    size_t size = strlen(descriptor->name);

    return size > 5 && strcmp(descriptor->name + size - 5, "Entry") == 0 &&
           has_entry_shape(descriptor) &&
           strcmp(descriptor->fields[0].name, "key") == 0 &&
           strcmp(descriptor->fields[1].name, "value") == 0;
}

bool
rpcrt__json_type_get(struct rpcrt__json_schema *schema,
                     const ProtobufCMessageDescriptor *descriptor,
                     struct rpcrt__json_type *ret_type)
{
    size_t slot = ((uintptr_t)descriptor >> 5) % RPCRT__JSON_TYPES;
    struct rpcrt__json_type *type = &schema->types[slot];
    struct rpcrt__json_type found = {.descriptor = descriptor};

    if (type->descriptor != descriptor) {
        /* Without names, if optimize_for is CODE_SIZE. */
        if (descriptor->name == NULL) {
            return false;
        }
        found.kind = well_known(descriptor);
        if (found.kind == RPCRT__JSON_ORDINARY) {
            if (schema->scope.file != NULL && !find_proto(schema, &found)) {
                return false;
            }
            if (schema->scope.file != NULL
                    ? is_map_entry(descriptor, found.proto)
                    : looks_like_map_entry(descriptor)) {
                found.kind = RPCRT__JSON_MAP_ENTRY;
            }
        }
        found.ahead = found.proto;
        *type = found;
    }
    *ret_type = *type;
    return true;
}

bool
rpcrt__json_is_map(struct rpcrt__json_schema *schema,
                   const ProtobufCFieldDescriptor *field)
{
    struct rpcrt__json_type type;

    return field->type == PROTOBUF_C_TYPE_MESSAGE &&
           field->label == PROTOBUF_C_LABEL_REPEATED &&
           rpcrt__json_type_get(schema, field->descriptor, &type) &&
           type.kind == RPCRT__JSON_MAP_ENTRY;
}

/* -- the type of an Any ---------------------------------------------------- */

/* Longer names aren't passed to the hooks; rpcrt_types_link() has the same limit. */
#define NAME_MAX_SIZE 512u

/* Return what follows the last slash of a type URL; empty if it has none. */
static struct rpcrt__json_slice
name_in(struct rpcrt__json_slice url)
{
    struct rpcrt__json_slice name = {url.data + url.size, 0};

    while (name.size < url.size && name.data[-1] != '/') {
        name.data--;
        name.size++;
    }
    name.size = name.size < url.size ? name.size : 0;
    return name;
}

static const ProtobufCMessageDescriptor *
find_in_scope(struct rpcrt__json_schema *schema, struct rpcrt__json_slice name)
{
    const struct rpcrt_file *file;

    for (size_t i = 0; (file = file_at(schema, i)) != NULL; i++) {
        for (size_t j = 0; j < file->n_messages; j++) {
            const char *full = file->messages[j]->name;

            if (full != NULL && slice_is(name, full, strlen(full))) {
                return file->messages[j];
            }
        }
    }
    return NULL;
}

/* Search a file in a new scope, which stays open only if it has the message. */
static const ProtobufCMessageDescriptor *
find_in_file(struct rpcrt__json_schema *schema, const struct rpcrt_file *file,
             struct rpcrt__json_slice name)
{
    const struct rpcrt__json_scope outer = schema->scope;
    const ProtobufCMessageDescriptor *found;

    if (file == NULL || file == outer.file) {
        return NULL;
    }
    schema->scope = (struct rpcrt__json_scope){file, schema->imports.size, 0};
    found = find_in_scope(schema, name);
    if (found == NULL) {
        rpcrt__json_any_leave(schema, &outer);
    }
    return found;
}

const ProtobufCMessageDescriptor *
rpcrt__json_any_enter(struct rpcrt__json_schema *schema,
                      struct rpcrt__json_slice url,
                      struct rpcrt__json_scope *ret_outer)
{
    const struct rpcrt_json_hooks *hooks = schema->hooks;
    struct rpcrt__json_slice name = name_in(url);
    const ProtobufCMessageDescriptor *found =
        name.size > 0 ? find_in_scope(schema, name) : NULL;
    char text[NAME_MAX_SIZE + 1];

    *ret_outer = schema->scope;
    if (found == NULL && name.size > 0) {
        found = find_in_file(schema, schema->file, name);
    }
    if (found != NULL || hooks->find_type == NULL || name.size == 0 ||
        name.size > NAME_MAX_SIZE) {
        return found;
    }
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    return find_in_file(schema, hooks->find_type(hooks->arg, text), name);
}

void
rpcrt__json_any_leave(struct rpcrt__json_schema *schema,
                      const struct rpcrt__json_scope *outer)
{
    if (schema->scope.file != outer->file) {
        schema->imports.size = schema->scope.base;
        schema->scope = *outer;
    }
}

const char *
rpcrt__json_advice(const struct rpcrt__json_schema *schema,
                   struct rpcrt__json_slice url)
{
    if (name_in(url).size == 0) {
        return "a type URL looks like \"type.googleapis.com/package.Message\"";
    }
    return schema->hooks->advice != NULL
               ? schema->hooks->advice
               : "import its .proto, or set hooks in rpcrt_json_options";
}

/* -- fields ---------------------------------------------------------------- */

bool
rpcrt__json_is_sensitive(const struct rpcrt__json_type *type,
                         const ProtobufCFieldDescriptor *field)
{
    const struct rpcrt_file *file = type->file;

    for (size_t i = 0; file != NULL && i < file->n_sensitive; i++) {
        /* Two libraries may each have a copy of the descriptor. */
        if (file->sensitive[i].number == field->id &&
            strcmp(file->sensitive[i].message->name, type->descriptor->name) ==
                0) {
            return true;
        }
    }
    return file == NULL;
}

/* One FieldDescriptorProto. */
struct field_names {
    struct rpcrt__fields proto;
    uint64_t number;
    struct rpcrt__json_slice name;
    struct rpcrt__json_slice json_name;
    bool is_extension;
};

/* The next field of a DescriptorProto. */
static bool
next_field(struct rpcrt__fields *proto, struct field_names *ret_names)
{
    struct rpcrt__wire_field part;
    struct rpcrt__fields field;

    if (!rpcrt__fields_find(proto, MESSAGE_FIELD, &field)) {
        return false;
    }
    memset(ret_names, 0, sizeof *ret_names);
    ret_names->proto = field;
    while (field.at < field.end && rpcrt__fields_next(&field, &part)) {
        if (rpcrt__field_is(&part, ITEM_NAME)) {
            ret_names->name = slice_of(&part);
        } else if (rpcrt__field_is(&part, FIELD_JSON_NAME)) {
            ret_names->json_name = slice_of(&part);
        } else if (rpcrt__field_is(&part, FIELD_EXTENDEE)) {
            ret_names->is_extension = true;
        } else if (part.number == FIELD_NUMBER &&
                   part.type == RPCRT__WIRE_VARINT) {
            ret_names->number = part.value;
        }
    }
    return true;
}

static bool
is_camel(struct rpcrt__json_slice name, struct rpcrt__json_slice camel)
{
    size_t i;

    for (i = 0; i < camel.size; i++) {
        char c = rpcrt__json_camel_next(&name);

        if (c == '\0' || c != camel.data[i]) {
            return false;
        }
    }
    return rpcrt__json_camel_next(&name) == '\0';
}

/* The field's name in the part of the .proto that is left; an empty one if it
 * is not there. */
static struct rpcrt__json_slice
name_ahead(struct rpcrt__fields *proto, uint32_t number)
{
    struct field_names names = {.number = 0};

    while (next_field(proto, &names)) {
        if (names.number == number && !names.is_extension) {
            return names.json_name;
        }
    }
    names.json_name.size = 0;
    return names.json_name;
}

struct rpcrt__json_slice
rpcrt__json_field_name(struct rpcrt__json_type *type,
                       const ProtobufCFieldDescriptor *field,
                       struct rpcrt__json_buffer *scratch)
{
    struct rpcrt__json_slice original = {field->name, strlen(field->name)};
    struct rpcrt__json_slice name = name_ahead(&type->ahead, field->id);
    char c;

    if (name.size == 0) {
        type->ahead = type->proto;
        name = name_ahead(&type->ahead, field->id);
    }
    if (name.size == 0) {
        /* A descriptor may lack the ordinary name. */
        scratch->size = 0;
        while ((c = rpcrt__json_camel_next(&original)) != '\0') {
            rpcrt__json_buffer_add(scratch, &c, 1);
        }
        name.data = (const char *)scratch->data;
        name.size = scratch->size;
    }
    return name;
}

/* Without the .proto. */
static const ProtobufCFieldDescriptor *
find_by_ordinary_name(const ProtobufCMessageDescriptor *descriptor,
                      struct rpcrt__json_slice name)
{
    unsigned i;

    for (i = 0; i < descriptor->n_fields; i++) {
        const char *own = descriptor->fields[i].name;
        struct rpcrt__json_slice original = {own, strlen(own)};

        if (is_camel(original, name) || slice_is(name, own, original.size)) {
            return &descriptor->fields[i];
        }
    }
    return NULL;
}

/* Say why a declared field is not in its message's descriptor. */
static const char *
why_left_out(const struct rpcrt_file *file, struct rpcrt__fields field)
{
    struct rpcrt__features features = rpcrt__field_features(
        rpcrt__file_features((struct rpcrt__fields){
            file->descriptor, file->descriptor + file->descriptor_size}),
        rpcrt__fields_last(field, FIELD_OPTIONS));
    uint64_t type = rpcrt__fields_number(field, FIELD_TYPE);

    if (type == TYPE_GROUP || (type == TYPE_MESSAGE && features.delimited)) {
        return RPCRT__NO_GROUPS;
    }
    return rpcrt__is_extension(field)
               ? "extensions are not supported"
               : "its definition is invalid, or its type is missing";
}

const char *
rpcrt__json_left_out(const struct rpcrt__json_type *type, uint32_t number,
                     struct rpcrt__json_slice *ret_name)
{
    struct rpcrt__fields proto = type->proto;
    struct field_names names;

    if (protobuf_c_message_descriptor_get_field(type->descriptor, number) !=
        NULL) {
        return NULL;
    }
    while (next_field(&proto, &names)) {
        if (names.number == number && !names.is_extension) {
            *ret_name = names.name;
            return why_left_out(type->file, names.proto);
        }
    }
    return NULL;
}

const ProtobufCFieldDescriptor *
rpcrt__json_field_by_name(const struct rpcrt__json_type *type,
                          struct rpcrt__json_slice name,
                          const char **ret_reason)
{
    struct rpcrt__fields proto = type->proto;
    struct field_names names = {.number = 0}, found = names;
    const ProtobufCFieldDescriptor *field;

    *ret_reason = NULL;
    if (proto.at == NULL) {
        return find_by_ordinary_name(type->descriptor, name);
    }
    while (next_field(&proto, &names)) {
        if (names.json_name.size > 0
                ? slice_is(name, names.json_name.data, names.json_name.size)
                : is_camel(names.name, name)) {
            found = names;
            break;
        }
        if (slice_is(name, names.name.data, names.name.size)) {
            found = names;
        }
    }
    if (found.number == 0 || found.number > UINT32_MAX) {
        return NULL;
    }
    field = protobuf_c_message_descriptor_get_field(type->descriptor,
                                                    (unsigned)found.number);
    /* An extension may share its number with a field of the message. */
    if (field == NULL || found.is_extension) {
        *ret_reason = why_left_out(type->file, found.proto);
        return NULL;
    }
    return field;
}
