/*
 * The table of one message type: the information that JSON needs and
 * protobuf-c's descriptors lack. It comes from the serialized .proto in the
 * generated code.
 *
 * A table is one immutable block of memory. It holds copies of all its sources,
 * so it can outlive them, and can be checked against whatever is later loaded
 * at their addresses.
 */
#ifndef RPCRT_WIRE_JSON_TYPE_H
#define RPCRT_WIRE_JSON_TYPE_H

#include "wire/protobuf/descriptor.h"
#include "wire/json/scan.h"

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

enum rpcrt__json_kind {
    RPCRT__JSON_ORDINARY,
    RPCRT__JSON_MAP_ENTRY,
    RPCRT__JSON_ANY,
    RPCRT__JSON_DURATION,
    RPCRT__JSON_TIMESTAMP,
    RPCRT__JSON_FIELD_MASK,
    RPCRT__JSON_STRUCT,
    RPCRT__JSON_VALUE,
    RPCRT__JSON_LIST_VALUE,
    RPCRT__JSON_WRAPPER,
    RPCRT__JSON_EMPTY
};

/* Bytes that may be read after the end of a name, for copies of a fixed size. */
#define RPCRT__JSON_NAME_PADDING 32u
/* The extra bytes stored with each name: two quotes and a colon. */
#define RPCRT__JSON_KEY_MARKS 3u

struct rpcrt__json_field {
    /* The field's JSON name. This name and `proto_name` are stored unescaped
     * with their quotes and colon, as in `"name":`. So the whole key is the
     * `size` + 3 bytes at `data` - 1. */
    struct rpcrt__json_slice json_name;
    struct rpcrt__json_slice proto_name;
    bool is_plain;  /* `json_name` and `proto_name` are printable ASCII that
                       needs no escape */
    bool owns_name; /* `is_plain` is set, and looking up `json_name` finds
                          this field */
    bool is_null;   /* the field's type is the enum google.protobuf.NullValue */
    bool sensitive; /* marked as sensitive, or the table was built without a
                          .proto */
    bool debug_redact; /* the field has protobuf's debug_redact option */
    /* How many cases of the field's oneof directly follow it, up to
     * UINT16_MAX. */
    uint16_t n_more_cases;
};

/* A name that a JSON object's member can have, and the field that it
 * selects. */
struct rpcrt__json_member {
    struct rpcrt__json_slice name;
    const char *reason; /* why rpcrt_types_link() left the field out, or NULL */
    uint32_t index;     /* the field's index, or RPCRT__JSON_NO_FIELD */
    uint32_t rank;      /* among equal names, the lowest rank wins */
};

#define RPCRT__JSON_NO_FIELD UINT32_MAX

/* A field that the .proto declares but the descriptor lacks. */
struct rpcrt__json_gap {
    struct rpcrt__json_slice name;
    const char *reason;
    uint64_t number;
};

struct rpcrt__json_type {
    const ProtobufCMessageDescriptor *descriptor;
    enum rpcrt__json_kind kind;
    struct rpcrt__json_field *fields;   /* parallel to descriptor->fields */
    struct rpcrt__json_member *members; /* sorted by the name's length, then by
                                           its bytes */
    size_t n_members;
    struct rpcrt__json_gap *gaps;
    size_t n_gaps;
    struct rpcrt__json_guess *guesses; /* see names.h */
    uint32_t n_hashes; /* the slots of `guesses` at which a search can begin */
    bool has_many_cases; /* it pays to skip cases with `n_more_cases` */
    /* Copies of the sources, for rpcrt__json_type_matches(). */
    struct {
        const char *name;
        const ProtobufCFieldDescriptor *fields;
        size_t n_fields;
        const struct rpcrt_sensitive_field *sensitive;
        size_t n_sensitive;
        struct rpcrt__fields proto; /* the DescriptorProto; `at` is NULL without
                                       a file */
        size_t proto_offset;
        size_t file_size;
    } seen;
};

/* The inputs from which a type's table is built. */
struct rpcrt__json_source {
    /* The type's descriptor, which must have names (no CODE_SIZE). */
    const ProtobufCMessageDescriptor *descriptor;
    /* The file that declares the type; NULL: use default names. */
    const struct rpcrt_file *file;
    struct rpcrt__fields proto; /* the DescriptorProto within the file */
};

/* Return the kind of a well-known type with a special JSON form, or
 * RPCRT__JSON_ORDINARY for any other type. This needs no file. */
enum rpcrt__json_kind
rpcrt__json_well_known(const ProtobufCMessageDescriptor *descriptor);

/* Return the number of bytes that a type's table needs. */
size_t rpcrt__json_type_size(const struct rpcrt__json_source *source);
/* Build a type's table in `memory`, which has rpcrt__json_type_size() bytes,
 * and return it. */
const struct rpcrt__json_type *
rpcrt__json_type_build(void *memory, const struct rpcrt__json_source *source);

/* Return true if a table is still valid for a descriptor and the file that
 * declares it. Equal addresses prove nothing, because a shared object may have
 * been replaced. */
bool rpcrt__json_type_matches(const struct rpcrt__json_type *type,
                              const ProtobufCMessageDescriptor *descriptor,
                              const struct rpcrt_file *file);

/* Find a member by its JSON name or its .proto name; NULL if there is none. */
const struct rpcrt__json_member *
rpcrt__json_member_find(const struct rpcrt__json_type *type,
                        struct rpcrt__json_slice name);

/* Return the reason why rpcrt_types_link() left out the declared field
 * `number`, and store its name. Returns NULL if no such field was left out. */
const char *rpcrt__json_left_out(const struct rpcrt__json_type *type,
                                 uint32_t number,
                                 struct rpcrt__json_slice *ret_name);

/* Consume the next character of a snake_case name, and return it converted to
 * lowerCamelCase. Returns 0 at the end. */
static inline char
rpcrt__json_camel_next(struct rpcrt__json_slice *name)
{
    bool upper = false;

    while (name->size > 0) {
        char c = *name->data;

        name->data++;
        name->size--;
        if (c == '_') {
            upper = true;
        } else {
            return upper && c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
        }
    }
    return '\0';
}

#endif
