/*
 * Builds enum descriptors at run time. Also builds the ranges of numbers in
 * which protobuf-c looks up enum values and message fields.
 */
#include "wire/protobuf/types.h"

#include "core/utf8.h"

#include <stdlib.h>
#include <string.h>

/* -- ranges ---------------------------------------------------------------- */

unsigned
rpcrt__types_ranges(struct rpcrt_types *types, unsigned n,
                    int32_t (*number_at)(const void *items, unsigned i),
                    const void *items, const ProtobufCIntRange **ret_ranges)
{
    ProtobufCIntRange *ranges =
        rpcrt__types_alloc(types, (size_t)n + 1, sizeof *ranges);
    unsigned n_ranges = 0;
    unsigned i;

    if (ranges == NULL) {
        return 0;
    }
    for (i = 0; i < n; i++) {
        int32_t number = number_at(items, i);

        if (i == 0 || number != number_at(items, i - 1) + 1) {
            ranges[n_ranges].start_value = number;
            ranges[n_ranges++].orig_index = i;
        }
    }
    /* An extra entry marks the end of the last range. */
    ranges[n_ranges].orig_index = n;
    *ret_ranges = ranges;
    return n_ranges;
}

/* -- enums ----------------------------------------------------------------- */

/* An enum value as declared. Several names may have the same number. */
struct value {
    const char *name;
    const char *json_name; /* NULL: the same */
    int32_t number;
    unsigned order;
};

static int
compare_numbers(const void *a, const void *b)
{
    const struct value *left = a;
    const struct value *right = b;

    if (left->number != right->number) {
        return left->number < right->number ? -1 : 1;
    }
    return left->order < right->order ? -1 : 1;
}

static int
compare_names(const void *a, const void *b)
{
    const ProtobufCEnumValueIndex *left = a;
    const ProtobufCEnumValueIndex *right = b;

    return strcmp(left->name, right->name);
}

static int32_t
number_at(const void *items, unsigned i)
{
    const ProtobufCEnumValue *values = items;

    return values[i].value;
}

/* Check and copy a value's (pb.enumvalue.json).string. Returns NULL if it has none, or after
 * setting the error. */
static const char *
json_name_read(struct rpcrt_types *types,
               const struct rpcrt__types_symbol *symbol,
               struct rpcrt__fields value)
{
    struct rpcrt__fields name;
    size_t size;
    char *copy;

    if (!rpcrt__value_json_name(value, &name)) {
        return NULL;
    }
    size = (size_t)(name.end - name.at);
    copy = rpcrt__types_alloc(types, size + 1, 1);
    if (copy == NULL) {
        return NULL;
    }
    memcpy(copy, name.at, size);
    if (strlen(copy) != size || !rpcrt__is_utf8(copy)) {
        (void)rpcrt__types_reject(
            types, symbol, "a JSON name that is not UTF-8, or has U+0000");
        return NULL;
    }
    return copy;
}

/* Read an enum's values, sorted by number. Sets the error and returns NULL on
 * failure. */
static struct value *
values_read(struct rpcrt_types *types, const struct rpcrt__types_symbol *symbol,
            unsigned *ret_n)
{
    struct rpcrt__fields rest = symbol->proto, proto;
    size_t n_max = rpcrt__fields_count(rest, ENUM_VALUE);
    struct value *values = rpcrt__types_alloc(types, n_max + 1, sizeof *values);
    unsigned n = 0;

    if (n_max == 0) {
        (void)rpcrt__types_reject(types, symbol, "an enum without values");
    }
    for (; values != NULL && rpcrt__fields_find(&rest, ENUM_VALUE, &proto);
         n++) {
        int64_t number = (int64_t)rpcrt__fields_number(proto, VALUE_NUMBER);

        if (number < INT32_MIN || number > INT32_MAX) {
            (void)rpcrt__types_reject(types, symbol,
                                      "a value that has more than 32 bits");
        }
        values[n].name = rpcrt__types_name(
            types, symbol->name, rpcrt__fields_last(proto, ITEM_NAME));
        values[n].json_name = json_name_read(types, symbol, proto);
        values[n].number = (int32_t)number;
        values[n].order = n;
    }
    if (!rpcrt__types_ok(types)) {
        return NULL;
    }
    qsort(values, n, sizeof *values, compare_numbers);
    *ret_n = n;
    return values;
}

/* Give a descriptor its values and their names: those of the .proto, or those in JSON.
 * Does nothing if an error is set, or gets set. */
static void
values_add(struct rpcrt_types *types, ProtobufCEnumDescriptor *made,
           const struct value *all, unsigned n_names, bool for_json)
{
    ProtobufCEnumValue *values =
        rpcrt__types_alloc(types, (size_t)n_names + 1, sizeof *values);
    ProtobufCEnumValueIndex *names =
        rpcrt__types_alloc(types, (size_t)n_names + 1, sizeof *names);
    unsigned n = 0;

    if (!rpcrt__types_ok(types)) {
        return;
    }
    for (unsigned i = 0; i < n_names; i++) {
        names[i].name = for_json && all[i].json_name != NULL ? all[i].json_name
                                                             : all[i].name;
        if (i == 0 || all[i].number != all[i - 1].number) {
            values[n].name = names[i].name;
            values[n].c_name = all[i].name;
            values[n++].value = all[i].number;
        }
        names[i].index = n - 1;
    }
    qsort(names, n_names, sizeof *names, compare_names);
    made->magic = PROTOBUF_C__ENUM_DESCRIPTOR_MAGIC;
    made->n_values = n;
    made->values = values;
    made->n_value_names = n_names;
    made->values_by_name = names;
}

void
rpcrt__types_make_enum(struct rpcrt_types *types,
                       struct rpcrt__types_symbol *symbol)
{
    ProtobufCEnumDescriptor *made = &symbol->made.enumeration;
    unsigned n_names = 0;
    const struct value *all = values_read(types, symbol, &n_names);

    values_add(types, made, all, n_names, false);
    for (unsigned i = 0; i < n_names; i++) {
        if (all[i].json_name != NULL) {
            /* See rpcrt__enum_in_json(). */
            made->reserved1 = rpcrt__types_alloc(types, 1, sizeof *made);
            values_add(types, made->reserved1, all, n_names, true);
            break;
        }
    }
    if (!rpcrt__types_ok(types)) {
        return;
    }
    made->name = symbol->name;
    made->short_name = symbol->name;
    made->c_name = symbol->name;
    made->package_name = symbol->file->package;
    made->n_value_ranges = rpcrt__types_ranges(
        types, made->n_values, number_at, made->values, &made->value_ranges);
}
