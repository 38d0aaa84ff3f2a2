/*
 * The JSON reader for a service config. It parses objects from tables of their
 * members, and tracks the path to the current value for error messages. The
 * tables are in service_config.c.
 */
#ifndef RPCRT_CLIENT_CONFIG_SERVICE_CONFIG_JSON_H
#define RPCRT_CLIENT_CONFIG_SERVICE_CONFIG_JSON_H

#include "core/error.h"
#include "wire/json/scan.h"

#include <stdbool.h>
#include <stdint.h>

/* The nesting limit, which is deeper than any known field. An error message
 * repeats this number. */
#define RPCRT__CONFIG_DEPTH_MAX 8u

struct rpcrt__config_read {
    struct rpcrt__json_scan scan;
    struct rpcrt__json_buffer decoded; /* holds the last string that had
                                          escapes */
    struct {
        const char *field; /* the member's name; NULL for an array element */
        size_t index;
    } levels[RPCRT__CONFIG_DEPTH_MAX];
    unsigned depth; /* entries in `levels`; kept on failure, for the message */
    bool no_memory;
    char ignored[160]; /* quoted names of what has no effect, as many as fit */
    char problem[128]; /* an error message that quotes a name */
};

/* A function that parses one non-null value into `to`. It returns false on
 * error. */
typedef bool rpcrt__config_read_fn(struct rpcrt__config_read *read, void *to);

struct rpcrt__config_member {
    const char *name;
    rpcrt__config_read_fn *fn;
    size_t offset; /* offset of the value within the object's `to` */
};

void rpcrt__config_read_init(struct rpcrt__config_read *read, const char *json);
void rpcrt__config_read_fini(struct rpcrt__config_read *read);

/* Record an error at the current position, and return false. `problem` must be
 * a static string. */
bool rpcrt__config_fail(struct rpcrt__config_read *read, const char *problem);
bool rpcrt__config_out_of_memory(struct rpcrt__config_read *read);

/* Record an error at `start`, and return false. Its message is `problem`,
 * followed by `name` in quotes. */
bool rpcrt__config_fail_name(struct rpcrt__config_read *read,
                             const uint8_t *start, const char *name,
                             const char *problem);

/* Add a name to `read->ignored`, unless it is there already. */
void rpcrt__config_ignore(struct rpcrt__config_read *read,
                          struct rpcrt__json_slice name);

/* Format the recorded error, with its line, column and field, into `ret_error`.
 * Returns its code. */
enum rpcrt_code rpcrt__config_describe(const struct rpcrt__config_read *read,
                                       struct rpcrt__error *ret_error);

/* Parse an object. Each member in `members` may occur once, and unknown members
 * are ignored. `*ret_seen` gets bit i for each members[i] that was present and
 * not null. Returns false on error. */
bool rpcrt__config_object(struct rpcrt__config_read *read,
                          const struct rpcrt__config_member *members,
                          size_t n_members, void *to, uint32_t *ret_seen);

/* Parse an array, calling `fn` for each element that isn't null. Returns false
 * on error. */
bool rpcrt__config_array(struct rpcrt__config_read *read,
                         rpcrt__config_read_fn *fn, void *to);

/* Parse a string, which stays valid until the next string is parsed. Returns
 * false on error. */
bool rpcrt__config_string(struct rpcrt__config_read *read,
                          struct rpcrt__json_slice *ret_string);

/* -- value parsers, for member tables -------------------------------------- */

bool rpcrt__config_bool(struct rpcrt__config_read *read, void *to);
bool rpcrt__config_double(struct rpcrt__config_read *read, void *to);
/* Parse a whole number, which may be quoted, into a uint32_t. */
bool rpcrt__config_uint32(struct rpcrt__config_read *read, void *to);
/* Parse a duration such as "1.5s" into a uint32_t of milliseconds, rounded up
 * and at least 1. */
bool rpcrt__config_duration_ms(struct rpcrt__config_read *read, void *to);
/* Parse an array of status codes, given by name or number, into a uint32_t with
 * one bit per code. */
bool rpcrt__config_codes(struct rpcrt__config_read *read, void *to);

#endif
