/*
 * The state of one rpcrt_json_parse(), and the parser's functions. Each
 * function that reads text returns false if it rejects the text; the state then
 * has the error and its position.
 */
#ifndef RPCRT_WIRE_JSON_PARSE_H
#define RPCRT_WIRE_JSON_PARSE_H

#include "wire/protobuf/decode.h"
#include "wire/json/buffer.h"
#include "wire/json/scan.h"
#include "wire/json/resolver.h"
#include "core/error.h"

#include <rpcrt/limits.h>
#include <rpcrt/status.h>
#include <stdbool.h>

/* The most steps in an error's field path. Each level of messages needs two: a
 * field, and an element or map entry of it. */
#define RPCRT__JSON_PATH_MAX (2 * RPCRT_MESSAGE_DEPTH_MAX + 4)

/* One step of the field path in an error. */
struct rpcrt__json_path_step {
    const char *field;            /* the field's name; NULL for an array element
                                     or a map entry */
    struct rpcrt__json_slice key; /* a map key, as written */
    size_t index;
};

struct rpcrt__json_parse {
    struct rpcrt__json_scan scan;
    struct rpcrt__json_resolver resolver;
    struct rpcrt__json_buffer out;     /* the message's bytes so far */
    struct rpcrt__json_buffer decoded; /* the latest string that had escapes,
                                          decoded */
    struct rpcrt__json_buffer seen;    /* bit sets of large open objects */
    unsigned n_steps;
    const ProtobufCMessageDescriptor *owner; /* the type that has the field
                                                being read */
    bool ignore_unknown;
    bool keep_unknown_enums;
    bool quoted_objects;
    bool replace_zeros;
    bool marks_listed; /* see listed.h */
    bool
        proto_masks; /* accept "a_b" in a FieldMask, as Google's Node clients send it */
    bool is_lossy; /* set by a route's parser: accept the request, but warn */
    enum rpcrt_code code; /* the status if parsing fails; INVALID_ARGUMENT by
                             default */
    enum rpcrt__error_cause cause; /* goes with `code` */
    /* The members from here on are large, and start uninitialised. */
    char text[RPCRT_TEXT_SIZE]; /* storage for an error message that is
                                   formatted */
    /* The path to the current field, outermost step first. It is kept after a
     * failure. */
    struct rpcrt__json_path_step steps[RPCRT__JSON_PATH_MAX];
};

/* -- parse.c: messages ------------------------------------------------ */

static inline bool
rpcrt__json_parse_reject(struct rpcrt__json_parse *parse, const uint8_t *at,
                         const char *problem)
{
    return rpcrt__json_reject(&parse->scan, at, problem);
}

/* Return true if a message at `depth` may contain another. Otherwise rejects
 * the text with RESOURCE_EXHAUSTED. */
static inline bool
rpcrt__json_parse_deeper(struct rpcrt__json_parse *parse, unsigned depth)
{
    if (depth >= RPCRT_MESSAGE_DEPTH_MAX) {
        parse->code = RPCRT_RESOURCE_EXHAUSTED;
        return rpcrt__json_parse_reject(parse, parse->scan.at, RPCRT__TOO_DEEP);
    }
    return true;
}

/* Add an empty step to the field path, and return it. */
static inline struct rpcrt__json_path_step *
rpcrt__json_parse_enter(struct rpcrt__json_parse *parse)
{
    struct rpcrt__json_path_step *step = &parse->steps[parse->n_steps];

    /* The depth limit keeps the array from filling up, so this bound is only a
     * safeguard. */
    parse->n_steps += parse->n_steps < RPCRT__JSON_PATH_MAX - 1;
    *step = (struct rpcrt__json_path_step){.field = NULL};
    return step;
}

static inline void
rpcrt__json_parse_leave(struct rpcrt__json_parse *parse)
{
    parse->n_steps--;
}

/* Read a message of any type, and append its bytes without a tag or length. */
bool rpcrt__json_parse_message(struct rpcrt__json_parse *parse,
                               const ProtobufCMessageDescriptor *descriptor,
                               unsigned depth);

/* -- values.c: fields ------------------------------------------------- */

/* Skip the opening `bracket`, which must come next. Otherwise rejects the text
 * and returns false. */
static inline bool
rpcrt__json_parse_bracket(struct rpcrt__json_parse *parse, char bracket)
{
    if (rpcrt__json_peek(&parse->scan) != bracket) {
        (void)rpcrt__json_parse_reject(parse, parse->scan.at,
                                       bracket == '{' ? "not an object"
                                                      : "not an array");
        return false;
    }
    rpcrt__json_open(&parse->scan);
    return true;
}

/* Read the string that must come next. `ret_at` receives its position. */
bool rpcrt__json_parse_string(struct rpcrt__json_parse *parse,
                              struct rpcrt__json_slice *ret_text,
                              const uint8_t **ret_at);

/* Return true if JSON's null is a value of the field's type, as for Value and
 * NullValue. */
bool rpcrt__json_takes_null(const ProtobufCFieldDescriptor *field);

/* Read and append one value of a field. Sets `*ret_added` to false if it
 * ignored an unknown enum name. */
bool rpcrt__json_parse_value(struct rpcrt__json_parse *parse,
                             const ProtobufCFieldDescriptor *field,
                             unsigned depth, bool *ret_added);

/* Read any JSON value as a google.protobuf.Value, and append its one field. */
bool rpcrt__json_parse_untyped(struct rpcrt__json_parse *parse,
                               const ProtobufCMessageDescriptor *descriptor,
                               unsigned depth);

/* Read the JSON array of a repeated field. */
bool rpcrt__json_parse_array(struct rpcrt__json_parse *parse,
                             const ProtobufCFieldDescriptor *field,
                             unsigned depth);
/* Read the JSON object of a map field. Duplicate keys are rejected. */
bool rpcrt__json_parse_map(struct rpcrt__json_parse *parse,
                           const ProtobufCFieldDescriptor *field,
                           unsigned depth);

/* -- object.c --------------------------------------------------------- */

/* Read a message whose fields are the members of an object. In an Any, the object
 * also has the member "@type". */
bool rpcrt__json_parse_object(struct rpcrt__json_parse *parse,
                              const struct rpcrt__json_type *type, bool in_any,
                              unsigned depth);

/* Return true if a member's name is "@type". */
bool rpcrt__json_is_type_name(struct rpcrt__json_slice name);

#endif
