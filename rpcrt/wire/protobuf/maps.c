#include "wire/protobuf/maps.h"

#include "core/ascii.h"
#include "core/member.h"

#include <rpcrt/pack.h>
#include <string.h>

/* Return true if `field` is singular, outside a oneof, not declared `optional` in
 * proto3, and has this number and name, like a map entry's key or value. */
static bool
is_part(const ProtobufCFieldDescriptor *field, uint32_t number,
        const char *name)
{
    return field->id == number && field->label != PROTOBUF_C_LABEL_REPEATED &&
           (field->flags & (PROTOBUF_C_FIELD_FLAG_ONEOF |
                            RPCRT_FIELD_OPTIONAL_POINTER)) == 0 &&
           field->name != NULL && strcmp(field->name, name) == 0;
}

/* Return true if protobuf allows the field's type as a map key. An entry with
 * any other key type is hand-written, and isn't a map. */
static bool
can_be_key(const ProtobufCFieldDescriptor *key)
{
    ProtobufCType type = key->type;

    return type < PROTOBUF_C_TYPE_FLOAT || type == PROTOBUF_C_TYPE_BOOL ||
           type == PROTOBUF_C_TYPE_STRING ||
           (key->flags & RPCRT_FIELD_STRING_BYTES) != 0;
}

bool
rpcrt__is_map(const ProtobufCMessageDescriptor *type,
              const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *entry = field->descriptor;
    const char *name;
    size_t size;

    if (field->label != PROTOBUF_C_LABEL_REPEATED ||
        field->type != PROTOBUF_C_TYPE_MESSAGE || entry == NULL ||
        entry->n_fields != 2 || type->name == NULL ||
        !is_part(&entry->fields[0], 1, "key") ||
        !is_part(&entry->fields[1], 2, "value") ||
        !can_be_key(&entry->fields[0])) {
        return false;
    }
    size = strlen(type->name);
    if (strncmp(entry->name, type->name, size) != 0 ||
        entry->name[size] != '.') {
        return false;
    }
    name = entry->name + size + 1;
    for (const char *c = field->name; *c != '\0'; c++) {
        if (*c != '_' &&
            rpcrt__ascii_lower(*c) != rpcrt__ascii_lower(*name++)) {
            return false;
        }
    }
    return strcmp(name, "Entry") == 0;
}

/* A descriptor that was loaded at run time can declare any message as an entry. */
bool
rpcrt__is_declared_map(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCMessageDescriptor *entry = field->descriptor;

    return (field->flags & RPCRT_FIELD_MAP) != 0 &&
           field->label == PROTOBUF_C_LABEL_REPEATED && entry->n_fields == 2 &&
           entry->fields[0].label != PROTOBUF_C_LABEL_REPEATED &&
           (entry->fields[0].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 &&
           can_be_key(&entry->fields[0]);
}

bool
rpcrt__map_is_gap(const ProtobufCFieldDescriptor *part,
                  const ProtobufCMessage *entry)
{
    return (part->type == PROTOBUF_C_TYPE_MESSAGE ||
            part->label == PROTOBUF_C_LABEL_OPTIONAL) &&
           part->default_value == NULL && rpcrt__member_count(part, entry) == 0;
}
