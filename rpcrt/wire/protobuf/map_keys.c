/*
 * Duplicates are rare, so a hash table first tries to prove that there are none. If it
 * finds one, or the keys were chosen to collide, the keys are sorted instead.
 */
#include "wire/protobuf/map_keys.h"

#include "core/alloc.h"

#include <rpcrt/pack.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* A map key of any type. */
struct key {
    const char *text; /* "" for a number */
    size_t size;
    uint64_t number;
};

/* An element of the array that is sorted. */
struct sorted_key {
    struct key key;
    size_t index;
};

static inline struct key
key_of(const ProtobufCMessage *entry)
{
    const ProtobufCFieldDescriptor *field = &entry->descriptor->fields[0];
    const void *member = (const char *)entry + field->offset;
    const ProtobufCBinaryData *bytes = member;
    struct key key = {.text = ""};

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        if (*(const char *const *)member != NULL) {
            key.text = *(const char *const *)member;
            key.size = strlen(key.text);
        }
        break;
    case PROTOBUF_C_TYPE_BYTES:
        if (bytes->data != NULL) {
            key.text = (const char *)bytes->data;
            key.size = bytes->len;
        }
        break;
    case PROTOBUF_C_TYPE_BOOL:
        key.number = *(const protobuf_c_boolean *)member != 0;
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        key.number = *(const uint64_t *)member;
        break;
    default:
        key.number = *(const uint32_t *)member;
        break;
    }
    return key;
}

/* -- proving that the keys differ ------------------------------------------ */

/* The hash table has this many slots per entry. */
#define SLOTS_PER_KEY 3u
/* A map with up to this many entries has its table on the stack. */
#define SMALL_MAP 64u

static_assert(SLOTS_PER_KEY * sizeof(uint64_t) <= RPCRT__KEY_SCRATCH &&
                  sizeof(struct sorted_key) + sizeof(bool) <=
                      RPCRT__KEY_SCRATCH,
              "the scratch memory must hold the table, or the sorted keys and "
              "the result");

static inline uint64_t
mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static inline uint64_t
hash_of(struct key key)
{
    const char *text = key.text;
    size_t size = key.size;
    uint64_t hash = mix(key.number, size);
    uint64_t word = 0;

    if (size < sizeof word) {
        for (size_t i = 0; i < size; i++) {
            word = word << 8 | (uint8_t)text[i];
        }
        return mix(hash, word);
    }
    for (size_t at = 0; at < size - sizeof word; at += sizeof word) {
        memcpy(&word, text + at, sizeof word);
        hash = mix(hash, word);
    }
    memcpy(&word, text + size - sizeof word, sizeof word);
    return mix(hash, word);
}

/* Return true if all keys have different hashes. Returns false also after a
 * number of collisions that is linear in `n`, because a peer can make this hash
 * function collide. */
static bool
keys_differ(const ProtobufCMessage *const *entries, size_t n, uint64_t *slots)
{
    size_t n_slots = SLOTS_PER_KEY * n;
    size_t collisions_left = 2 * n + SMALL_MAP;

    memset(slots, 0, n_slots * sizeof *slots);
    for (size_t i = 0; i < n; i++) {
        /* 0 marks an empty slot. */
        uint64_t hash = hash_of(key_of(entries[i])) | 1;
        size_t slot = (size_t)((hash >> 32) * n_slots >> 32);

        while (slots[slot] != 0) {
            if (slots[slot] == hash || collisions_left-- == 0) {
                return false;
            }
            slot = slot + 1 < n_slots ? slot + 1 : 0;
        }
        slots[slot] = hash;
    }
    return true;
}

/* Not inlined, so that the table is off the stack while a caller recurses. */
__attribute__((noinline)) bool
rpcrt__few_keys_differ(const ProtobufCMessage *const *entries, size_t n)
{
    uint64_t slots[SLOTS_PER_KEY * SMALL_MAP];

    return n <= 1 || (n <= SMALL_MAP && keys_differ(entries, n, slots));
}

/* -- finding duplicates ---------------------------------------------------- */

static int
compare_keys(const struct key *a, const struct key *b)
{
    int order = a->size == b->size ? memcmp(a->text, b->text, a->size)
                                   : (a->size > b->size ? 1 : -1);

    return order != 0 ? order
                      : (a->number > b->number) - (a->number < b->number);
}

/* Compare two keys for qsort(), keeping equal keys in the order of their
 * entries. */
static int
compare_sorted(const void *left, const void *right)
{
    const struct sorted_key *a = left;
    const struct sorted_key *b = right;
    int order = compare_keys(&a->key, &b->key);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

const bool *
rpcrt__find_last_keys(const ProtobufCMessage *const *entries, size_t n,
                      void *scratch)
{
    struct sorted_key *keys = scratch;
    bool *wins = (bool *)(keys + n);

    if (n > SMALL_MAP && keys_differ(entries, n, scratch)) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        keys[i] = (struct sorted_key){.key = key_of(entries[i]), .index = i};
    }
    qsort(keys, n, sizeof *keys, compare_sorted);
    for (size_t i = 0; i < n; i++) {
        wins[keys[i].index] =
            i == n - 1 || compare_keys(&keys[i].key, &keys[i + 1].key) != 0;
    }
    return wins;
}

/* -- removing duplicates --------------------------------------------------- */

bool
rpcrt__drop_replaced_entries(ProtobufCMessage **entries, size_t *n,
                             ProtobufCAllocator *allocator)
{
    const ProtobufCMessage *const *list = (const void *)entries;
    const bool *wins;
    void *scratch;
    size_t size;

    if (rpcrt__few_keys_differ(list, *n)) {
        return true;
    }
    if (__builtin_mul_overflow(*n, RPCRT__KEY_SCRATCH, &size) ||
        (scratch = rpcrt__alloc_large(size)) == NULL) {
        return false;
    }
    wins = rpcrt__find_last_keys(list, *n, scratch);
    if (wins != NULL) {
        size_t n_kept = 0;

        for (size_t i = 0; i < *n; i++) {
            if (wins[i]) {
                entries[n_kept++] = entries[i];
            } else {
                rpcrt_gen_free_unpacked(entries[i], allocator);
            }
        }
        *n = n_kept;
    }
    rpcrt__free_large(scratch, size);
    return true;
}
