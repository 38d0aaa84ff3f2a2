/*
 * Parses and prints the JSON forms of single values: integers, base64,
 * timestamps, durations and FieldMask paths.
 */
#ifndef RPCRT_WIRE_JSON_FORMS_H
#define RPCRT_WIRE_JSON_FORMS_H

#include "wire/json/buffer.h"
#include "wire/json/scan.h"

#include <stdbool.h>
#include <stdint.h>

#define RPCRT__JSON_TIME_SIZE 64u

/* Parse an integer in any form of a JSON number, such as 1e3 or 1.50e2. Returns
 * false if the text is malformed, or the value has a fraction or exceeds 64
 * bits. */
bool rpcrt__json_integer_parse(struct rpcrt__json_slice text,
                               bool *ret_negative, uint64_t *ret_magnitude);

/* The range of a Timestamp, in seconds since 1970: 0001-01-01T00:00:00Z to
 * 9999-12-31T23:59:59Z. */
#define RPCRT__TIMESTAMP_MIN (-INT64_C(62135596800))
#define RPCRT__TIMESTAMP_MAX INT64_C(253402300799)
#define RPCRT__DURATION_MAX INT64_C(315576000000)

static inline bool
rpcrt__json_is_timestamp(int64_t seconds, int32_t nanos)
{
    return seconds >= RPCRT__TIMESTAMP_MIN && seconds <= RPCRT__TIMESTAMP_MAX &&
           nanos >= 0 && nanos <= 999999999;
}

static inline bool
rpcrt__json_is_duration(int64_t seconds, int32_t nanos)
{
    return seconds >= -RPCRT__DURATION_MAX && seconds <= RPCRT__DURATION_MAX &&
           nanos >= (seconds > 0 ? 0 : -999999999) &&
           nanos <= (seconds < 0 ? 0 : 999999999);
}

/* Format a Timestamp such as "2026-01-31T09:30:00.500Z". Returns false if it is
 * outside the years 1 to 9999, or `nanos` is out of range. */
bool rpcrt__json_timestamp_print(int64_t seconds, int32_t nanos,
                                 char ret_text[RPCRT__JSON_TIME_SIZE]);
/* Parse an RFC 3339 timestamp with an upper-case T and Z, no leap second and at
 * most nine fractional digits. Returns false for any other text, or outside the
 * years 1 to 9999. */
bool rpcrt__json_timestamp_parse(struct rpcrt__json_slice text,
                                 int64_t *ret_seconds, int32_t *ret_nanos);

/* Format a Duration such as "-1.500s". Returns false if it exceeds 10,000
 * years, `nanos` is out of range, or the two signs differ. */
bool rpcrt__json_duration_print(int64_t seconds, int32_t nanos,
                                char ret_text[RPCRT__JSON_TIME_SIZE]);
/* Parse a Duration such as "-1.500s". Returns false if it is malformed or
 * exceeds 10,000 years. */
bool rpcrt__json_duration_parse(struct rpcrt__json_slice text,
                                int64_t *ret_seconds, int32_t *ret_nanos);

/* Append bytes to `out` as base64 with padding. */
void rpcrt__json_base64_print(const uint8_t *data, size_t size,
                              struct rpcrt__json_buffer *out);

/* Decode standard or URL-safe base64, padded or not, and append the bytes to
 * `out`. Returns false if the text is invalid. */
bool rpcrt__json_base64_parse(struct rpcrt__json_slice text,
                              struct rpcrt__json_buffer *out);

/* Return the offset of the first `c` in FieldMask paths, or their size. This
 * function and the next two pass over a map's key in backticks. */
size_t rpcrt__json_path_find(struct rpcrt__json_slice text, char c);
/* Append a FieldMask path in its JSON form: foo_bar.baz becomes fooBar.baz.
 * Returns false if the path is empty, has a capital letter, or has an
 * underscore that no lower-case letter follows. */
bool rpcrt__json_path_print(const char *path, struct rpcrt__json_buffer *out);
/* Append a FieldMask path in its .proto form: fooBar.baz becomes foo_bar.baz.
 * Returns false if the path is empty or has an underscore. */
bool rpcrt__json_path_parse(struct rpcrt__json_slice text,
                            struct rpcrt__json_buffer *out);

#endif
