/*
 * Names of fields in JSON, maps, and types with a form of their own: protobuf-c's
 * descriptors lack them. They come from the .proto files that are embedded in the
 * tables of generated code.
 */
#ifndef RPCRT_WIRE_JSON_SCHEMA_H
#define RPCRT_WIRE_JSON_SCHEMA_H

#include "wire/descriptor.h"
#include "wire/json_buffer.h"
#include "wire/json_scan.h"

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/json.h>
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

/* One message. */
struct rpcrt__json_type {
    const ProtobufCMessageDescriptor *descriptor;
    const struct rpcrt_file *file; /* that declares it; of ordinary ones */
    struct rpcrt__fields proto;    /* its DescriptorProto; of ordinary ones */
    struct rpcrt__fields ahead;    /* behind the field last asked for */
    enum rpcrt__json_kind kind;
};

#define RPCRT__JSON_TYPES 32u

/* The type URL of an Any whose value is the JSON text of an Any of unknown type. It
 * has no slash, so it names no message. */
#define RPCRT__JSON_VERBATIM "rpcrt.json"

/* Why a field that the .proto doesn't declare is not shown. */
#define RPCRT__JSON_UNDECLARED                                                 \
    "it is an extension, or the types are out of date"

/* The files in which types are looked up: one file and all that it imports. An Any
 * with a type from elsewhere has a scope of its own, so the cost of a lookup doesn't
 * grow with the number of files that the hooks know. */
struct rpcrt__json_scope {
    const struct rpcrt_file *file;
    size_t base; /* where its imports begin in the schema's list, in bytes */
    size_t n_followed; /* files whose imports have been listed */
};

struct rpcrt__json_schema {
    const struct rpcrt_file *file;        /* of the outermost message */
    const struct rpcrt_json_hooks *hooks; /* never NULL */
    struct rpcrt__json_scope scope;
    /* const struct rpcrt_file *: the imports of each open scope, as far as they were
     * needed. */
    struct rpcrt__json_buffer imports;
    struct rpcrt__json_type types[RPCRT__JSON_TYPES]; /* found lately */
};

void rpcrt__json_schema_init(struct rpcrt__json_schema *schema,
                             const struct rpcrt_file *file,
                             const struct rpcrt_json_hooks *hooks,
                             ProtobufCAllocator *allocator);
void rpcrt__json_schema_fini(struct rpcrt__json_schema *schema);

/* Find a message; false if the tables do not have it. */
bool rpcrt__json_type_get(struct rpcrt__json_schema *schema,
                          const ProtobufCMessageDescriptor *descriptor,
                          struct rpcrt__json_type *ret_type);

/* Find the message that a type URL names, and enter a scope that has it; NULL if it
 * is unknown. In both cases, pass ret_outer to rpcrt__json_any_leave() after the
 * Any. */
const ProtobufCMessageDescriptor *
rpcrt__json_any_enter(struct rpcrt__json_schema *schema,
                      struct rpcrt__json_slice url,
                      struct rpcrt__json_scope *ret_outer);
void rpcrt__json_any_leave(struct rpcrt__json_schema *schema,
                           const struct rpcrt__json_scope *outer);

/* Say what to do about a type URL that is unknown. */
const char *rpcrt__json_advice(const struct rpcrt__json_schema *schema,
                               struct rpcrt__json_slice url);

/* Find a field that the .proto declares but rpcrt_types_link() left out. Returns why,
 * or NULL if there is no such field. */
const char *rpcrt__json_left_out(const struct rpcrt__json_type *type,
                                 uint32_t number,
                                 struct rpcrt__json_slice *ret_name);

/* Whether a field of a message is sensitive, or may be, as there is no .proto. */
bool rpcrt__json_is_sensitive(const struct rpcrt__json_type *type,
                              const ProtobufCFieldDescriptor *field);

/* Whether a field is a map; false also for what is not in the tables. */
bool rpcrt__json_is_map(struct rpcrt__json_schema *schema,
                        const ProtobufCFieldDescriptor *field);

/* The name of a field in JSON; fastest for one after the other. It may stand in
 * `scratch`, until that is used again. */
struct rpcrt__json_slice
rpcrt__json_field_name(struct rpcrt__json_type *type,
                       const ProtobufCFieldDescriptor *field,
                       struct rpcrt__json_buffer *scratch);

/* Find a field by its name in JSON or in the .proto; NULL if there is none. If the
 * .proto declares the field but rpcrt_types_link() left it out, ret_reason receives
 * why; otherwise NULL. */
const ProtobufCFieldDescriptor *
rpcrt__json_field_by_name(const struct rpcrt__json_type *type,
                          struct rpcrt__json_slice name,
                          const char **ret_reason);

/* The next character of a name in lowerCamelCase; 0 at its end. */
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
