/*
 * Skips the text that a script has printed after a binary file's contents.
 */
#ifndef RPCRT_TEXT_SKIP_H
#define RPCRT_TEXT_SKIP_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* Read the rest of `stream`, and set `*ret_size` to the number of bytes of text.
 * Returns false at binary data or a read error. Text may have the control
 * characters that terminals use: BEL to SI, and ESC. Never add 0x11, because that
 * byte reveals a second snapshot of the key-value store. */
static inline bool
rpcrt__text_skip(FILE *stream, uint64_t *ret_size)
{
    int c;

    *ret_size = 0;
    while ((c = getc(stream)) != EOF) {
        if (c < ' ' && (c < '\a' || c > '\017') && c != '\033') {
            return false;
        }
        ++*ret_size;
    }
    return !ferror(stream);
}

#endif
