/*
 * Scans JSON (RFC 8259) from untrusted bytes, independently of protobuf. The
 * grammar is strict, only valid UTF-8 is accepted, and escapes are decoded. A
 * function that reads a name or a value returns false on an error. The first
 * error is kept, and after it the scanner finds no more values.
 */
#ifndef RPCRT_WIRE_JSON_SCAN_H
#define RPCRT_WIRE_JSON_SCAN_H

#include "wire/json/buffer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__json_slice {
    const char *data;
    size_t size;
};

struct rpcrt__json_scan {
    const uint8_t *start;
    const uint8_t *at;
    const uint8_t *end;
    const char *problem; /* the first error's message, not owned; NULL: no
                            error */
    const uint8_t *problem_at;
};

/* Record an error at `at`, unless there is one already. Always returns
 * false. */
__attribute__((cold)) bool rpcrt__json_reject(struct rpcrt__json_scan *scan,
                                              const uint8_t *at,
                                              const char *problem);

/* The result of rpcrt__json_peek() for each byte that can begin a value. */
extern const char rpcrt__json_starts[256];

/* The slow paths of rpcrt__json_peek() and rpcrt__json_next(), which handle
 * white space and errors. */
char rpcrt__json_peek_slowly(struct rpcrt__json_scan *scan);
bool rpcrt__json_next_slowly(struct rpcrt__json_scan *scan, char bracket,
                             bool is_first);

/* Skip white space, and return the kind of the next value: '{', '[', '"', '0'
 * for a number, or 't', 'f' or 'n' for a literal. If no value follows, records
 * an error and returns 0. */
static inline char
rpcrt__json_peek(struct rpcrt__json_scan *scan)
{
    if (scan->at < scan->end && scan->problem == NULL &&
        rpcrt__json_starts[*scan->at] != '\0') {
        return rpcrt__json_starts[*scan->at];
    }
    return rpcrt__json_peek_slowly(scan);
}

/* Skip the { or [ that was peeked. */
static inline void
rpcrt__json_open(struct rpcrt__json_scan *scan)
{
    scan->at++;
}

/* Advance to the next member or element. Returns false after the closing
 * `bracket`, or on an error. `*first` must start as true. */
static inline bool
rpcrt__json_next(struct rpcrt__json_scan *scan, char bracket, bool *first)
{
    bool is_first = *first;

    *first = false;
    if (scan->at < scan->end && scan->problem == NULL) {
        if (*scan->at == (uint8_t)bracket) {
            scan->at++;
            return false;
        }
        if (is_first ? *scan->at > ' ' : *scan->at == ',') {
            scan->at += !is_first;
            return true;
        }
    }
    return rpcrt__json_next_slowly(scan, bracket, is_first);
}

static inline void
rpcrt__json_skip_space(struct rpcrt__json_scan *scan)
{
    const uint8_t *at = scan->at;

    while (at < scan->end && *at <= ' ' &&
           (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) {
        at++;
    }
    scan->at = at;
}

/* Read a member's name and its colon. `ret_name` is decoded, and `ret_raw` is
 * as written, or empty if the string is invalid. */
bool rpcrt__json_name(struct rpcrt__json_scan *scan,
                      struct rpcrt__json_buffer *decoded,
                      struct rpcrt__json_slice *ret_name,
                      struct rpcrt__json_slice *ret_raw);

/* Read the string that was peeked. The result points into the text, or into
 * `decoded` if the string has escapes. If `decoded` is NULL, the string is only
 * checked and skipped. */
bool rpcrt__json_string(struct rpcrt__json_scan *scan,
                        struct rpcrt__json_buffer *decoded,
                        struct rpcrt__json_slice *ret_string);

/* Return true if a byte may follow a number. A zero byte passes here, and is
 * rejected later. */
static inline bool
rpcrt__json_ends_number(uint8_t c)
{
    return c == ',' || c == '}' || c == ']' || c == ' ' || c == '\n' ||
           c == '\r' || c == '\t' || c == '\0';
}

/* Read a number, as it is written. */
bool rpcrt__json_number(struct rpcrt__json_scan *scan,
                        struct rpcrt__json_slice *ret_number);

/* Read the true, false or null that was peeked. */
bool rpcrt__json_literal(struct rpcrt__json_scan *scan);

/* Check and skip any value. */
bool rpcrt__json_skip(struct rpcrt__json_scan *scan);

/* Return true if there was no error and only white space is left. Trailing text
 * is an error. */
bool rpcrt__json_end(struct rpcrt__json_scan *scan);

/* Return the length of the number that a text begins with; 0 if there is none,
 * or if its fraction or exponent has no digits. */
size_t rpcrt__json_number_size(const char *text, size_t size);

#endif
