/*
 * The type resolver for one conversion to or from JSON. It finds the table
 * (type.h) of each message type, and the type that an Any names.
 */
#ifndef RPCRT_WIRE_JSON_RESOLVER_H
#define RPCRT_WIRE_JSON_RESOLVER_H

#include "wire/json/buffer.h"
#include "wire/json/cache.h"
#include "wire/json/type.h"

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/json.h>
#include <stdbool.h>

#define RPCRT__JSON_TYPES 64u

/* The type URL of an Any whose value is the JSON text of an Any of unknown type. It
 * has no slash, so it names no message. */
#define RPCRT__JSON_VERBATIM "rpcrt.json"

/* The explanation in warnings about a field that the .proto doesn't declare. */
#define RPCRT__JSON_UNDECLARED                                                 \
    "it is an extension, or the types are out of date"

/* The files in which types are looked up: one file and all that it imports. An Any
 * with a type from elsewhere has a scope of its own, so the cost of a lookup doesn't
 * grow with the number of files that the hooks know. */
struct rpcrt__json_scope {
    const struct rpcrt_file *file;
    size_t base;       /* byte offset of the scope's files in the resolver's
                    `imports` */
    size_t n_followed; /* files whose imports have been listed */
};

struct rpcrt__json_resolver {
    const struct rpcrt_file *file; /* the file of the outermost message */
    const struct rpcrt_json_hooks *hooks; /* never NULL */
    struct rpcrt__json_scope scope;
    /* The imported files of each open scope, listed on demand. `failed` is set
     * whenever the resolver runs out of memory. */
    struct rpcrt__json_buffer imports;
    struct rpcrt__json_cache *shared;   /* the process-wide cache; NULL while it
                                           is being emptied, or at exit */
    struct rpcrt__json_entry *uncached; /* tables that no cache had capacity
                                           for; freed with the resolver */
    /* The tables that this conversion has checked, hashed by descriptor. */
    const struct rpcrt__json_type *types[RPCRT__JSON_TYPES];
    unsigned n_types;
};

void rpcrt__json_resolver_init(struct rpcrt__json_resolver *resolver,
                               const struct rpcrt_file *file,
                               const struct rpcrt_json_hooks *hooks,
                               ProtobufCAllocator *allocator);
void rpcrt__json_resolver_fini(struct rpcrt__json_resolver *resolver);

static inline size_t
rpcrt__json_type_slot(const ProtobufCMessageDescriptor *descriptor)
{
    return (uint32_t)(uintptr_t)descriptor * 0x9e3779b1u /
           (UINT32_MAX / RPCRT__JSON_TYPES + 1);
}

/* Look up or build a type's table. This is the slow path of
 * rpcrt__json_type_get(). */
const struct rpcrt__json_type *
rpcrt__json_type_load(struct rpcrt__json_resolver *resolver,
                      const ProtobufCMessageDescriptor *descriptor);

/* Return a message type's table, which is valid until
 * rpcrt__json_resolver_fini(). Returns NULL if the type is NULL or has no names
 * (CODE_SIZE), if the scope's files don't declare it, or if out of memory. A
 * well-known type needs no file, and a scope without a file gives every type
 * default names. */
static inline const struct rpcrt__json_type *
rpcrt__json_type_get(struct rpcrt__json_resolver *resolver,
                     const ProtobufCMessageDescriptor *descriptor)
{
    const struct rpcrt__json_type *type =
        resolver->types[rpcrt__json_type_slot(descriptor)];

    return type != NULL && type->descriptor == descriptor
               ? type
               : rpcrt__json_type_load(resolver, descriptor);
}

/* Return true if a field is a map. Returns false if its entry type has no
 * table. */
static inline bool
rpcrt__json_is_map(struct rpcrt__json_resolver *resolver,
                   const ProtobufCFieldDescriptor *field)
{
    const struct rpcrt__json_type *type;

    if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
        field->label != PROTOBUF_C_LABEL_REPEATED) {
        return false;
    }
    type = rpcrt__json_type_get(resolver, field->descriptor);
    return type != NULL && type->kind == RPCRT__JSON_MAP_ENTRY;
}

/* Find the message type that a type URL names, and enter a scope that contains
 * it. Returns NULL if the type is unknown. In either case, pass `ret_outer` to
 * rpcrt__json_any_leave() after the Any. */
const ProtobufCMessageDescriptor *
rpcrt__json_any_enter(struct rpcrt__json_resolver *resolver,
                      struct rpcrt__json_slice url,
                      struct rpcrt__json_scope *ret_outer);
void rpcrt__json_any_leave(struct rpcrt__json_resolver *resolver,
                           const struct rpcrt__json_scope *outer);

/* Return a hint for the error message about an unknown type URL. */
const char *rpcrt__json_advice(const struct rpcrt__json_resolver *resolver,
                               struct rpcrt__json_slice url);

#endif
