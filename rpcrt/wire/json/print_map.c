/*
 * Printing maps. protobuf-c keeps a map as a list, in which a key may occur more than
 * once. The last entry with a key wins, and entries are printed in the list's order.
 */
#include "wire/json/print.h"

#include "core/member.h"
#include "wire/protobuf/map_keys.h"

/* Return true if a map key of this type needs added quotes, because its values
 * are printed without any. */
static bool
needs_quotes(ProtobufCType type)
{
    return type == PROTOBUF_C_TYPE_BOOL || type == PROTOBUF_C_TYPE_INT32 ||
           type == PROTOBUF_C_TYPE_SINT32 || type == PROTOBUF_C_TYPE_SFIXED32 ||
           type == PROTOBUF_C_TYPE_UINT32 || type == PROTOBUF_C_TYPE_FIXED32;
}

/* Print an entry's key (i = 0) or its value (i = 1). */
static inline bool
print_part(struct rpcrt__json_printer *printer,
           const struct rpcrt__json_type *type, const ProtobufCMessage *entry,
           unsigned i, unsigned depth)
{
    const ProtobufCFieldDescriptor *field = &entry->descriptor->fields[i];

    return rpcrt__json_print_value(printer, entry, field,
                                   type != NULL && type->fields[i].is_null,
                                   (const char *)entry + field->offset, depth);
}

static bool
print_entry(struct rpcrt__json_printer *printer,
            const struct rpcrt__json_type *type, const ProtobufCMessage *entry,
            unsigned depth)
{
    struct rpcrt__json_writer *writer = &printer->writer;
    bool quoted = needs_quotes(entry->descriptor->fields[0].type);

    rpcrt__json_put_next(writer);
    if (quoted) {
        rpcrt__json_put_char(writer, '"');
    }
    if (!print_part(printer, type, entry, 0, depth)) {
        return false;
    }
    if (quoted) {
        rpcrt__json_put_char(writer, '"');
    }
    rpcrt__json_put_colon(writer);
    return print_part(printer, type, entry, 1, depth + 1);
}

bool
rpcrt__json_print_map(struct rpcrt__json_printer *printer,
                      const ProtobufCMessage *message,
                      const ProtobufCFieldDescriptor *field,
                      const struct rpcrt__json_type *entry_type, unsigned depth)
{
    ProtobufCAllocator *allocator = printer->writer.out.allocator;
    size_t n = rpcrt__member_count(field, message);
    const ProtobufCMessage *const *entries =
        n > 0 ? rpcrt__member_at(field, message, 0) : NULL;
    const bool *wins = NULL;
    void *scratch = NULL;
    bool done = true;

    if (!rpcrt__few_keys_differ(entries, n)) {
        scratch = n <= SIZE_MAX / RPCRT__KEY_SCRATCH
                      ? allocator->alloc(allocator->allocator_data,
                                         n * RPCRT__KEY_SCRATCH)
                      : NULL;
        if (scratch == NULL) {
            return rpcrt__json_print_fail(printer, RPCRT_RESOURCE_EXHAUSTED,
                                          message, "no memory");
        }
        wins = rpcrt__find_last_keys(entries, n, scratch);
    }
    rpcrt__json_put_open(&printer->writer, "{");
    for (size_t i = 0; i < n && done; i++) {
        if (wins == NULL || wins[i]) {
            done = print_entry(printer, entry_type, entries[i], depth);
        }
    }
    if (scratch != NULL) {
        allocator->free(allocator->allocator_data, scratch);
    }
    if (done) {
        rpcrt__json_put_close(&printer->writer, "}");
    }
    return done;
}
