/*
 * Builds and reads log lines in logfmt: code=OK msg="no key \"x\"". Untrusted
 * text is quoted and escaped as in JSON, so it can't forge a line.
 */
#ifndef RPCRT_TEXT_LOGFMT_H
#define RPCRT_TEXT_LOGFMT_H

#include <stdbool.h>
#include <stddef.h>

#if defined(__GNUC__)
#define RPCRT__LOGFMT_PRINTF __attribute__((format(printf, 2, 3)))
#else
#define RPCRT__LOGFMT_PRINTF
#endif

/* A log line being built. Initialise it with a buffer `text` of `size` bytes,
 * at least 16, and `length` 0. Output that doesn't fit is dropped. */
struct rpcrt__logfmt {
    char *text;
    size_t size;
    size_t length;
};

/* Append formatted text, without escaping it. */
void rpcrt__logfmt_add(struct rpcrt__logfmt *line, const char *format,
                       ...) RPCRT__LOGFMT_PRINTF;

/* Append key="text", with the text escaped. A space comes first unless the line
 * is empty. */
void rpcrt__logfmt_add_text(struct rpcrt__logfmt *line, const char *key,
                            const char *text);

/* Append text without quotes, and escape only its control characters. Fields that are
 * already in logfmt stay as they are. */
void rpcrt__logfmt_add_bare(struct rpcrt__logfmt *line, const char *text);

/* Decode the value at `*at` in place, advance past it, and return it. A value
 * without quotes ends at any character in `ends`. `*ret_whole` is false if the
 * line ended first. NUL and short escapes such as \n become spaces. */
char *rpcrt__logfmt_take(char **at, const char *ends, bool *ret_whole);

#endif
