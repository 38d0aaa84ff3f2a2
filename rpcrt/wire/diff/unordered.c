/*
 * Compares two lists in any order. Hashes find each item's candidates, so that the time
 * grows with the lists and no faster. The exception is a comparison of only the listed fields
 * whose items differ in no scalar that they all list: that tries each pair.
 */
#include "wire/diff/diff.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/member.h"
#include "wire/protobuf/maps.h"

#include <stdlib.h>
#include <string.h>

/* -- hashing ------------------------------------------------------------------
 * The hashes of a message's values are added up, so that no order matters. */

static uint64_t
hash_value(struct rpcrt__diff *diff, const struct rpcrt__diff_step *step,
           const ProtobufCFieldDescriptor *field, const void *value,
           uint64_t seed)
{
    const struct rpcrt__hash_key key = {{field->id, seed}};
    ProtobufCBinaryData content = rpcrt__diff_content(field->type, value);
    uint64_t number = 0;

    if (content.len > 0) {
        return rpcrt__hash(&key, content.data, content.len);
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        number = rpcrt__diff_hash(diff, step,
                                  *(const ProtobufCMessage *const *)value);
    } else if (field->type != PROTOBUF_C_TYPE_STRING &&
               field->type != PROTOBUF_C_TYPE_BYTES &&
               !rpcrt__diff_is_nan(field->type, value)) {
        memcpy(&number, value, rpcrt__element_size(field->type));
    }
    return rpcrt__hash(&key, &number, sizeof number);
}

static uint64_t
hash_map(struct rpcrt__diff *diff, const struct rpcrt__diff_step *outer,
         const ProtobufCMessage *message)
{
    struct rpcrt__diff_entry *entries =
        rpcrt__diff_sort_map(diff, outer->field, message);
    uint64_t sum = 0;

    for (const struct rpcrt__diff_entry *at = entries;
         at != NULL && at->fields != NULL; at++) {
        const struct rpcrt__diff_step step = {
            outer, RPCRT__DIFF_ENTRY, .field = at->fields, .key = at->key};

        if (!rpcrt__diff_is_ignored(diff, &step)) {
            sum += hash_value(diff, &step, at->fields + 1, at->value,
                              hash_value(diff, &step, at->fields, at->key, 0));
        }
    }
    rpcrt__free(entries);
    return sum;
}

static uint64_t
hash_field(struct rpcrt__diff *diff, const struct rpcrt__diff_step *outer,
           const ProtobufCFieldDescriptor *field,
           const ProtobufCMessage *message)
{
    const struct rpcrt__diff_step step = {
        outer, RPCRT__DIFF_FIELD, .type = message->descriptor, .field = field};
    struct rpcrt__diff_step item = {.outer = &step, .kind = RPCRT__DIFF_ITEM};
    bool is_list = field->label == PROTOBUF_C_LABEL_REPEATED;
    size_t n = rpcrt__diff_count(field, message);
    uint64_t sum = 0;

    if (rpcrt__diff_is_ignored(diff, &step) || n == 0) {
        return 0;
    }
    if (rpcrt__is_map(message->descriptor, field)) {
        return hash_map(diff, &step, message);
    }
    if (rpcrt__diff_is_unordered(diff, &step)) {
        item.kind = RPCRT__DIFF_SOME;
    }
    for (; item.index < n; item.index++) {
        if (!is_list || !rpcrt__diff_is_ignored(diff, &item)) {
            sum += hash_value(diff, is_list ? &item : &step, field,
                              rpcrt__member_at(field, message, item.index), 0);
        }
    }
    return sum;
}

uint64_t
rpcrt__diff_hash(struct rpcrt__diff *diff, const struct rpcrt__diff_step *step,
                 const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    ProtobufCMessage *content = rpcrt__diff_unpack_any(diff, message);
    uint64_t sum = 0;

    diff->depth++;
    if (content != NULL) {
        const struct rpcrt__diff_step inner = {step, RPCRT__DIFF_CONTENT,
                                               .type = content->descriptor};

        sum = rpcrt__diff_hash(diff, &inner, content);
    }
    for (unsigned i = 0; content == NULL && i < type->n_fields; i++) {
        sum += hash_field(diff, step, &type->fields[i], message);
    }
    diff->depth--;
    protobuf_c_message_free_unpacked(content, NULL);
    return sum;
}

/* -- pairing --------------------------------------------------------------- */

struct item {
    uint64_t hash;
    const void *value;
    struct item *partner;
    size_t round; /* the latest in which augment() has tried it */
};

struct lists {
    struct rpcrt__diff *diff;
    const struct rpcrt__diff_step *step; /* [some] */
    const ProtobufCFieldDescriptor *field;
    struct item *actual, *expected;
    size_t n_actual, n_expected;
};

static const ProtobufCMessage *
message_of(const struct item *item)
{
    return *(const ProtobufCMessage *const *)item->value;
}

/* Return true if all expected items check a field completely. */
static bool
is_listed_by_all(const struct lists *lists,
                 const ProtobufCFieldDescriptor *field)
{
    size_t i = 0;

    while (i < lists->n_expected &&
           rpcrt__diff_is_listed(lists->diff, field,
                                 message_of(&lists->expected[i]))) {
        i++;
    }
    return i == lists->n_expected && field->type != PROTOBUF_C_TYPE_MESSAGE;
}

/* If only listed fields count, hash those that all expected items list. */
static void
hash_items(const struct lists *lists)
{
    const ProtobufCMessageDescriptor *type = lists->field->descriptor;
    size_t n = lists->n_actual + lists->n_expected;
    struct item *items = lists->actual;

    if (!lists->diff->how->only_listed ||
        lists->field->type != PROTOBUF_C_TYPE_MESSAGE) {
        for (size_t i = 0; i < n; i++) {
            items[i].hash = hash_value(lists->diff, lists->step, lists->field,
                                       items[i].value, 0);
        }
        return;
    }
    for (unsigned f = 0; !rpcrt__diff_is_any(type) && f < type->n_fields; f++) {
        bool counts = is_listed_by_all(lists, &type->fields[f]);

        for (size_t i = 0; counts && i < n; i++) {
            items[i].hash +=
                hash_field(lists->diff, lists->step, &type->fields[f],
                           message_of(&items[i]));
        }
    }
}

static int
compare_items(const void *a, const void *b)
{
    const struct item *x = a, *y = b;

    return (x->hash > y->hash) - (x->hash < y->hash);
}

static bool
fits(const struct lists *lists, const struct item *actual,
     const struct item *expected)
{
    return actual->hash == expected->hash &&
           !rpcrt__diff_values(lists->diff, lists->step, lists->field,
                               actual->value, expected->value);
}

/* Give each actual item the first free expected one that fits. Move that to the front of
 * the free ones, so that equal items are paired at their first try. */
static void
pair_greedily(const struct lists *lists)
{
    struct item *next = lists->expected, *end = next + lists->n_expected;

    for (size_t i = 0; i < lists->n_actual; i++) {
        struct item *item = &lists->actual[i];

        while (next < end && next->hash < item->hash) {
            next++;
        }
        for (struct item *at = next; at < end && at->hash == item->hash; at++) {
            if (fits(lists, item, at)) {
                struct item found = *at;

                *at = *next;
                *next = found;
                next->partner = item;
                item->partner = next++;
                break;
            }
        }
    }
}

/* Find a partner for `item` by moving others to new ones (an augmenting path). An expected
 * item that lists few fields may have taken the only item that fits another. */
static bool
augment(const struct lists *lists, struct item *item, size_t round)
{
    for (size_t i = 0; i < lists->n_expected; i++) {
        struct item *other = &lists->expected[i];

        if (other->round == round || !fits(lists, item, other)) {
            continue;
        }
        other->round = round;
        if (other->partner == NULL || augment(lists, other->partner, round)) {
            other->partner = item;
            item->partner = other;
            return true;
        }
    }
    return false;
}

static void
pair(const struct lists *lists)
{
    size_t round = 1;

    hash_items(lists);
    qsort(lists->actual, lists->n_actual, sizeof(struct item), compare_items);
    qsort(lists->expected, lists->n_expected, sizeof(struct item),
          compare_items);
    pair_greedily(lists);
    /* What a failed search has tried stays useless until a partner changes. */
    for (size_t i = 0; lists->diff->how->only_listed && i < lists->n_actual;
         i++) {
        struct item *item = &lists->actual[i];

        round += item->partner == NULL && augment(lists, item, round);
    }
}

/* -- the difference -------------------------------------------------------- */

static size_t
count_differences(const struct lists *lists, const struct item *actual,
                  const struct item *expected)
{
    const ProtobufCMessageDescriptor *type = lists->field->descriptor;
    size_t n = 0;

    for (unsigned i = 0; i < type->n_fields; i++) {
        n += rpcrt__diff_field(lists->diff, lists->step, &type->fields[i],
                               message_of(actual), message_of(expected));
    }
    return n;
}

/* Return the first of the items without a partner that are most like `expected`, which may
 * be NULL. Returns NULL if all have a partner. */
static const struct item *
find_unpaired(const struct lists *lists, const struct item *items, size_t n,
              const struct item *expected)
{
    const struct item *best = NULL;
    size_t least = 0;

    for (const struct item *at = items; at < items + n; at++) {
        size_t differences;

        if (at->partner != NULL) {
            continue;
        }
        differences =
            expected != NULL && lists->field->type == PROTOBUF_C_TYPE_MESSAGE
                ? count_differences(lists, at, expected)
                : 0;
        if (best == NULL || differences < least ||
            (differences == least && at->value < best->value)) {
            best = at;
            least = differences;
        }
    }
    return best;
}

bool
rpcrt__diff_unordered(struct rpcrt__diff *diff,
                      const struct rpcrt__diff_step *step,
                      const ProtobufCMessage *a, const ProtobufCMessage *b)
{
    const struct rpcrt__diff_step some = {.outer = step,
                                          .kind = RPCRT__DIFF_SOME};
    const ProtobufCFieldDescriptor *field = step->field;
    size_t n_a = rpcrt__diff_count(field, a), n_b = rpcrt__diff_count(field, b);
    struct lists lists = {diff, &some, field, NULL, NULL, n_a, n_b};
    const struct item *actual, *expected;
    bool was_trial = diff->is_trial;
    struct item *items;

    if (rpcrt__diff_is_ignored(diff, &some)) {
        return false;
    }
    items = rpcrt__calloc(n_a + n_b + 1, sizeof *items);
    if (items == NULL) {
        diff->no_memory = true;
        return true;
    }
    lists.actual = items;
    lists.expected = items + n_a;
    for (size_t i = 0; i < n_a + n_b; i++) {
        items[i].value = i < n_a ? rpcrt__member_at(field, a, i)
                                 : rpcrt__member_at(field, b, i - n_a);
    }
    diff->is_trial = true;
    pair(&lists);
    expected = find_unpaired(&lists, lists.expected, n_b, NULL);
    actual = find_unpaired(&lists, items, n_a, was_trial ? NULL : expected);
    diff->is_trial = was_trial;
    if (actual == NULL || expected == NULL) {
        rpcrt__diff_show_values(diff, field,
                                actual != NULL ? actual->value : NULL,
                                expected != NULL ? expected->value : NULL);
    } else if (!was_trial) {
        (void)rpcrt__diff_values(diff, &some, field, actual->value,
                                 expected->value);
    }
    rpcrt__free(items);
    return (actual != NULL || expected != NULL) &&
           rpcrt__diff_prepend(diff, &some);
}
