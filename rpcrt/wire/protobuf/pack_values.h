/*
 * The encoder's smallest parts, which write one value. Only the encoder's own files include this.
 *
 * Branches and calls dominate the encoding time, so a value costs one check for space. Functions
 * with a ProtobufCType parameter are inlined, and their callers pass a constant where speed matters.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PACK_VALUES_H
#define RPCRT_WIRE_PROTOBUF_PACK_VALUES_H

#include "core/utf8.h"
#include "wire/protobuf/pack_writer.h"
#include "wire/protobuf/wire_types.h"

#define INLINE __attribute__((always_inline)) static inline
#define LIKELY(condition) __builtin_expect(condition, 1)
#define UNLIKELY(condition) __builtin_expect(condition, 0)
/* Start a function on a cache line, or its speed varies by a third with its address. */
#define HOT_LOOP __attribute__((noinline, aligned(64)))

#define HIGH_BITS UINT64_C(0x8080808080808080)

/* Ensure that RPCRT__WRITER_MARGIN bytes are free before the position, and
 * return the position, which may move. Returns NULL if `at` is NULL or the
 * writer can't grow. */
INLINE uint8_t *
ensure_margin(struct rpcrt__writer *writer, uint8_t *at)
{
    if (UNLIKELY((uintptr_t)at < writer->limit)) {
        return at != NULL ? writer->grow(writer, at) : NULL;
    }
    if (at == NULL) {
        __builtin_unreachable(); /* the limit is above 0 */
    }
    return at;
}

INLINE size_t
size_so_far(const struct rpcrt__writer *writer, const uint8_t *at)
{
    return writer->base - (uintptr_t)at;
}

INLINE bool
is_unreadable(const struct rpcrt__writer *writer, const void *pointer)
{
    return UNLIKELY(pointer == NULL) ||
           UNLIKELY(rpcrt__in_dead_stack(&writer->dead_stack, pointer));
}

/* -- numbers --------------------------------------------------------------- */

/* Write the low `size` bytes of a number, little-endian. */
INLINE uint8_t *
write_fixed(uint64_t value, size_t size, uint8_t *at)
{
    if (!RPCRT__LITTLE_ENDIAN) {
        value = __builtin_bswap64(value);
    }
    memcpy(at - size, &value, size);
    return at - size;
}

/* Spread the low 56 bits over 8 bytes. */
INLINE uint64_t
spread(uint64_t bits)
{
    bits = (bits & 0xfffffff) | (bits << 4 & UINT64_C(0x0fffffff00000000));
    bits += (bits & UINT64_C(0x0fffc0000fffc000)) * 3;
    return bits + (bits & UINT64_C(0x3f803f803f803f80));
}

/* Write a varint without a branch on its size, because the sizes of numbers in real data are hard
 * to predict. Overwrites up to 7 bytes before the varint. */
INLINE uint8_t *
write_any_varint(uint64_t value, uint8_t *at)
{
    uint64_t bits = spread(value);
    unsigned unused;

    if (UNLIKELY(value >> 56 != 0)) {
        if (value >> 63 != 0) {
            *--at = 1;
        }
        *--at = (uint8_t)(value >> 56);
        return write_fixed(bits | HIGH_BITS, 8, at);
    }
    /* Unlike __builtin_clzll(), this is fast on every x86-64 processor. */
    unused = (unsigned)__builtin_ctzll(__builtin_bswap64(bits | 1)) & 56;
    return write_fixed(bits << unused | HIGH_BITS >> 8, 8, at) + unused / 8;
}

[[maybe_unused]] static uint8_t *
write_long_varint(uint64_t value, uint8_t *at)
{
    return write_any_varint(value, at);
}

INLINE uint8_t *
write_varint(uint64_t value, uint8_t *at)
{
    if (value < 0x80) {
        *--at = (uint8_t)value;
        return at;
    }
    if (value < 0x4000) {
        return write_fixed(value + (value & 0x3f80) + 0x80, 2, at);
    }
    return write_long_varint(value, at);
}

INLINE uint8_t *
write_tag(uint32_t id, unsigned wire_type, uint8_t *at)
{
    if (UNLIKELY(id >= 16)) {
        return write_varint(id << 3 | wire_type, at);
    }
    *--at = (uint8_t)(id << 3 | wire_type);
    return at;
}

INLINE uint8_t *
write_number(ProtobufCType type, uint64_t number, uint8_t *at)
{
    switch (rpcrt__fixed_size(type)) {
    case 4:
        return write_fixed(number, 4, at);
    case 8:
        return write_fixed(number, 8, at);
    default:
        return write_varint(number, at);
    }
}

/* -- strings and bytes ----------------------------------------------------- */

/* Write the tag and the length of a value that has been written. */
INLINE uint8_t *
write_prefix(uint32_t id, size_t size, uint8_t *at)
{
    return write_tag(id, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                     write_varint(size, at));
}

/* Copy `width` bytes, which must be 4 or 8, and return them as a number. */
INLINE uint64_t
copy_word(uint8_t *to, const uint8_t *from, size_t width)
{
    uint64_t wide;
    uint32_t narrow;

    if (width == sizeof narrow) {
        memcpy(&narrow, from, sizeof narrow);
        memcpy(to, &narrow, sizeof narrow);
        return narrow;
    }
    memcpy(&wide, from, sizeof wide);
    memcpy(to, &wide, sizeof wide);
    return wide;
}

/* Copy up to RPCRT__SHORT_RUN_MAX bytes in overlapping words, and return true
 * if all of them are ASCII. */
INLINE bool
copy_short(uint8_t *to, const uint8_t *from, size_t size)
{
    uint64_t all = 0;

    if (size > 16) {
        uint64_t __attribute__((vector_size(16))) part, parts;

        memcpy(&parts, from + size - 16, 16);
        memcpy(to + size - 16, &parts, 16);
        for (size_t i = 0; i < size - 16; i += 16) {
            memcpy(&part, from + i, 16);
            memcpy(to + i, &part, 16);
            parts |= part;
        }
        all = parts[0] | parts[1];
    } else if (size >= 8) {
        all = copy_word(to, from, 8) |
              copy_word(to + size - 8, from + size - 8, 8);
    } else if (size >= 4) {
        all = copy_word(to, from, 4) |
              copy_word(to + size - 4, from + size - 4, 4);
    } else if (size > 0) {
        all = to[0] = from[0];
        all |= to[size / 2] = from[size / 2];
        all |= to[size - 1] = from[size - 1];
    }
    return (all & HIGH_BITS) == 0;
}

/* Write `size` raw bytes, and leave space for a tag and length before them.
 * Returns the new position, or NULL on failure. */
[[maybe_unused]] static uint8_t *
write_run(struct rpcrt__writer *writer, const void *data, size_t size,
          uint8_t *at)
{
    if (size > RPCRT__SHORT_RUN_MAX) {
        return ensure_margin(writer, writer->add_run(writer, data, size, at));
    }
    (void)copy_short(at - size, data, size);
    return at - size;
}

[[maybe_unused]] static uint8_t *
write_bytes(struct rpcrt__writer *writer, uint32_t id, const void *data,
            size_t size, uint8_t *at)
{
    if (size > 0 && is_unreadable(writer, data)) {
        return NULL;
    }
    at = write_run(writer, data, size, at);
    return at != NULL ? write_prefix(id, size, at) : NULL;
}

static inline bool
is_text(const struct rpcrt__writer *writer, const uint8_t *text, size_t size)
{
    return writer->checked || rpcrt__utf8_valid_size(text, size) == size;
}

/* Write a string and its length. Gives up on invalid UTF-8, so that packable.h reports it. */
INLINE uint8_t *
write_text(struct rpcrt__writer *writer, const uint8_t *text, uint8_t *at)
{
    size_t size = strlen((const char *)text);

    if (UNLIKELY(size > RPCRT__SHORT_RUN_MAX)) {
        at = is_text(writer, text, size) ? write_run(writer, text, size, at)
                                         : NULL;
        return at != NULL ? write_varint(size, at) : NULL;
    }
    at -= size;
    if (UNLIKELY(!copy_short(at, text, size)) && !is_text(writer, text, size)) {
        return NULL;
    }
    return write_varint(size, at);
}

/* -- lists ----------------------------------------------------------------- */

INLINE uint8_t *
write_repeated(struct rpcrt__writer *writer,
               const ProtobufCFieldDescriptor *field, const char *message,
               uint8_t *at, unsigned depth)
{
    const void *count = message + field->quantifier_offset;
    const void *member = message + field->offset;
    size_t n = *(const size_t *)count;
    const void *values;

    if (n == 0) {
        return at;
    }
    values = *(const void *const *)member;
    if (is_unreadable(writer, values)) {
        return NULL;
    }
    return (field->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0
               ? rpcrt__write_packed(writer, field, values, n, at)
               : rpcrt__write_expanded(writer, field, values, n, at, depth);
}

#endif
