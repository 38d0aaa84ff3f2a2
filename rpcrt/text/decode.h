/*
 * Reads text as editors, spreadsheets and shells save it: UTF-8 with or without
 * a byte-order mark, and UTF-16 with one. The caller checks UTF-8.
 *
 * The library, the daemons and the tools each link their own copy of the files
 * in text/, which depend only on the C library (and enum.h on protobuf-c's
 * header).
 */
#ifndef RPCRT_TEXT_DECODE_H
#define RPCRT_TEXT_DECODE_H

#include <stddef.h>

/* Return "UTF-16LE" or "UTF-16BE" if `bytes` begin with that byte-order mark,
 * or else NULL. */
const char *rpcrt__utf16_name(const void *bytes, size_t size);

/* The room for `size` bytes of UTF-16 as UTF-8, and for a zero byte. */
#define RPCRT__DECODED_SIZE(size) ((size) / 2 * 3 + 1)

/* Convert `*size` bytes from the UTF-16 that `name` names to NUL-terminated
 * UTF-8, and set `*size` to its length. Returns NULL, or why that failed and
 * what to do. */
const char *rpcrt__utf16_decode(const char *name, const void *bytes,
                                size_t *size, char *ret_text);

/* Return `text` without its UTF-8 byte-order mark, if it has one. */
const char *rpcrt__text_skip_mark(const char *text);

#endif
