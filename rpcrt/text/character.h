/*
 * Validates one character of UTF-8, for the library and the tools.
 */
#ifndef RPCRT_TEXT_CHARACTER_H
#define RPCRT_TEXT_CHARACTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline bool
rpcrt__is_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Return the size in bytes (1 to 4) of the first character, or 0 if `data` is
 * empty or starts with invalid UTF-8. U+0000 counts as valid. */
static inline size_t
rpcrt__character_size(const uint8_t *data, size_t size)
{
    uint8_t first;
    size_t n;

    if (size == 0) {
        return 0;
    }
    first = data[0];
    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc2 || first > 0xf4) {
        return 0;
    }
    n = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (n > size || !rpcrt__is_continuation(data[1]) ||
        (n > 2 && !rpcrt__is_continuation(data[2])) ||
        (n > 3 && !rpcrt__is_continuation(data[3]))) {
        return 0;
    }
    /* Reject overlong forms, surrogates, and values above U+10FFFF. */
    if ((first == 0xe0 && data[1] < 0xa0) ||
        (first == 0xed && data[1] > 0x9f) ||
        (first == 0xf0 && data[1] < 0x90) ||
        (first == 0xf4 && data[1] > 0x8f)) {
        return 0;
    }
    return n;
}

#endif
