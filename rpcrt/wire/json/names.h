/*
 * Finds the field of an object's member without scanning its name as a string.
 * The parser guesses a field, and compares the text with the field's key,
 * `"name":`. If no guess is right, it falls back on rpcrt__json_member_find().
 * So names that collide in the hash table can't make it slow.
 */
#ifndef RPCRT_WIRE_JSON_NAMES_H
#define RPCRT_WIRE_JSON_NAMES_H

#include "wire/json/type.h"

#include <string.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* The most guesses for one name. A name that finds them all taken gets none. */
#define RPCRT__JSON_GUESSES_MAX 4u

/* A slot in the hash table of a type's plain names. */
struct rpcrt__json_guess {
    uint16_t index; /* of the field; later fields get no guess */
    bool is_proto_name;
    bool is_used;
};

/* Return the first guess for the name that begins at `at` and ends at a quote.
 * It is a wrong one if the name ends too close to `end`. */
static inline struct rpcrt__json_guess *
rpcrt__json_guesses(const struct rpcrt__json_type *type, const uint8_t *at,
                    const uint8_t *end)
{
    const uint64_t each_byte = UINT64_C(0x0101010101010101);
    uint64_t hash = 0, quotes = 0;

    for (; quotes == 0 && end - at >= 8; at += 8) {
        uint64_t word;

        memcpy(&word, at, sizeof word);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
        word = __builtin_bswap64(word);
#endif
        /* Make quotes zero, and drop all that follows the first. */
        word ^= each_byte * '"';
        quotes = (word - each_byte) & ~word & each_byte * 0x80;
        word &= quotes ^ (quotes - 1);
        hash = (hash ^ hash >> 32 ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    }
    return &type->guesses[(hash >> 32) * type->n_hashes >> 32];
}

/* Return true if a text begins with a key of `size` bytes from a table. Vectors
 * need no branch on the size, which the processor would mispredict. The
 * portable path also handles long keys and the end of a text, so tests reach it
 * on every machine. */
static inline bool
rpcrt__json_has_key(const uint8_t *at, const uint8_t *end, const char *key,
                    size_t size)
{
#ifdef __SSE2__
    _Static_assert(RPCRT__JSON_NAME_PADDING >= 32, "two vectors are read");
    if (size <= 32 && end - at >= 32) {
        uint32_t equal = 0;

        for (unsigned i = 0; i < 32; i += 16) {
            equal |= (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(
                         _mm_loadu_si128((const void *)(at + i)),
                         _mm_loadu_si128((const void *)(key + i))))
                     << i;
        }
        return ~equal << (32 - size) == 0;
    }
#endif
    if ((size_t)(end - at) < size) {
        return false;
    }
    if (size < 4 || size > 16) {
        return memcmp(at, key, size) == 0;
    }
    return size < 8 ? memcmp(at, key, 4) == 0 &&
                          memcmp(at + size - 4, key + size - 4, 4) == 0
                    : memcmp(at, key, 8) == 0 &&
                          memcmp(at + size - 8, key + size - 8, 8) == 0;
}

/* Skip the key of a field's name, and return true, if it comes next. */
__attribute__((always_inline)) static inline bool
rpcrt__json_take_key(struct rpcrt__json_scan *scan,
                     struct rpcrt__json_slice name)
{
    size_t size = name.size + RPCRT__JSON_KEY_MARKS;

    if (!rpcrt__json_has_key(scan->at, scan->end, name.data - 1, size)) {
        return false;
    }
    scan->at += size;
    return true;
}

/* Skip the next key and return its field's index, or do nothing and return
 * RPCRT__JSON_NO_FIELD. Most writers send fields in order, so the first guess
 * is the index `expected`. */
static inline uint32_t
rpcrt__json_guess_field(struct rpcrt__json_scan *scan,
                        const struct rpcrt__json_type *type, uint32_t expected)
{
    const struct rpcrt__json_guess *guess;

    if (expected < type->seen.n_fields && type->fields[expected].owns_name &&
        rpcrt__json_take_key(scan, type->fields[expected].json_name)) {
        return expected;
    }
    if (scan->at == scan->end) {
        return RPCRT__JSON_NO_FIELD;
    }
    guess = rpcrt__json_guesses(type, scan->at + 1, scan->end);
    for (unsigned i = 0; i < RPCRT__JSON_GUESSES_MAX && guess->is_used;
         i++, guess++) {
        const struct rpcrt__json_field *field = &type->fields[guess->index];

        if (rpcrt__json_take_key(scan, guess->is_proto_name
                                           ? field->proto_name
                                           : field->json_name)) {
            return guess->index;
        }
    }
    return RPCRT__JSON_NO_FIELD;
}

#endif
