/*
 * Skips the text that a script has printed after a snapshot.
 */
#ifndef RPCRT_TEXT_SKIP_H
#define RPCRT_TEXT_SKIP_H

#include <stdint.h>
#include <stdio.h>

/* Read the rest of `stream`, and set `*ret_size` to the number of bytes of text.
 * Returns NULL, or what follows instead: binary data, or too much text. A read
 * error also fails, so check ferror() first. Text may have the control
 * characters that terminals use: BEL to SI, and ESC. Never add 0x11, because that
 * byte reveals a second snapshot of the key-value store. */
static inline const char *
rpcrt__text_skip(FILE *stream, uint64_t *ret_size)
{
    int c;

    *ret_size = 0;
    while ((c = getc(stream)) != EOF) {
        if (c < ' ' && (c < '\a' || c > '\017') && c != '\033') {
            return "binary data follows the snapshot";
        }
        if (++*ret_size > 16u << 20) {
            return "more than 16 MiB of text follows the snapshot";
        }
    }
    return ferror(stream) ? "can't be read to its end" : NULL;
}

#endif
