/*
 * Looks up a protobuf enum value by its number or its name.
 */
#ifndef RPCRT_TEXT_ENUM_H
#define RPCRT_TEXT_ENUM_H

#include <protobuf-c/protobuf-c.h>
#include <string.h>

/* Return the descriptor with an enum's names in JSON. Since edition 2026, they may differ
 * from those in the .proto. `reserved1` then points to a second descriptor, which has only
 * `values` and `values_by_name`. Changing that layout needs a new RPCRT_ABI. */
static inline const ProtobufCEnumDescriptor *
rpcrt__enum_in_json(const ProtobufCEnumDescriptor *type)
{
    return type->reserved1 != NULL ? type->reserved1 : type;
}

/* Return the enum value with that number, or NULL. protobuf-c's own search
 * overflows, and misses INT_MAX and the consecutive numbers below it. */
static inline const ProtobufCEnumValue *
rpcrt__enum_value(const ProtobufCEnumDescriptor *type, int number)
{
    unsigned low = 0, high = type->n_values;

    while (low < high) {
        unsigned middle = low + (high - low) / 2;

        if (type->values[middle].value == number) {
            return &type->values[middle];
        }
        if (type->values[middle].value < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

/* Return the enum value whose name is the `size` bytes at `name`, or NULL. */
static inline const ProtobufCEnumValue *
rpcrt__enum_named(const ProtobufCEnumDescriptor *type, const char *name,
                  size_t size)
{
    const ProtobufCEnumValueIndex *sorted = type->values_by_name;
    const ProtobufCEnumValue *found = NULL;
    unsigned low = 0, high = sorted != NULL ? type->n_value_names : 0;

    /* The search continues after a match, so that the first of two equal names
     * wins. */
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        size_t other = strlen(sorted[middle].name);
        int order =
            memcmp(name, sorted[middle].name, size < other ? size : other);

        order = order != 0 ? order : (size > other) - (size < other);
        if (order == 0) {
            found = &type->values[sorted[middle].index];
        }
        if (order <= 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return found;
}

#endif
