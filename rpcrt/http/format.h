/*
 * printf() into a buffer, for the text that a program's callbacks write.
 */
#ifndef RPCRT_HTTP_FORMAT_H
#define RPCRT_HTTP_FORMAT_H

#include "http/buffer.h"
#include <stdarg.h>

/* Append like vprintf() in the C locale, because a decimal comma would spoil JSON and
 * Prometheus's format. Returns false if out of memory, or if vprintf() would fail. */
RPCRT_MUST_CHECK bool http_add_formatted(struct http_buffer *out,
                                         const char *format, va_list args)
    RPCRT_PRINTF(2, 0);

#endif
