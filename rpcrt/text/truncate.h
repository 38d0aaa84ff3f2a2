/*
 * Truncates a message that doesn't fit into its buffer, so that the reader can
 * tell.
 */
#ifndef RPCRT_TEXT_TRUNCATE_H
#define RPCRT_TEXT_TRUNCATE_H

#include <stddef.h>
#include <string.h>

#define RPCRT__ELLIPSIS "..."

/* End a text with "..." after the last UTF-8 character that leaves space for
 * it, and return the new length. The buffer has `size` bytes, at least 4, and
 * the text fills all but the last three of them, or more. */
static inline size_t
rpcrt__text_truncate(char *text, size_t size)
{
    size_t length = size - sizeof RPCRT__ELLIPSIS;

    for (int i = 0; i < 3 && length > 0 && (text[length] & 0xc0) == 0x80; i++) {
        length--;
    }
    memcpy(text + length, RPCRT__ELLIPSIS, sizeof RPCRT__ELLIPSIS);
    return length + strlen(RPCRT__ELLIPSIS);
}

/* Finish a text for which snprintf() returned `n`, and return its length. `size`
 * must not be 0. The text becomes empty after an error, or if not even "..."
 * fits. */
static inline size_t
rpcrt__text_fit(char *text, size_t size, int n)
{
    if (n >= 0 && (size_t)n < size) {
        return (size_t)n;
    }
    if (n < 0 || size < sizeof RPCRT__ELLIPSIS) {
        text[0] = '\0';
        return 0;
    }
    return rpcrt__text_truncate(text, size);
}

#endif
