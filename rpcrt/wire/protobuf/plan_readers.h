/*
 * The part of a plan that decode_planned.c follows: a reader for each field.
 *
 * A reader names its function by a number. A process may have several copies of the codec that
 * share a plan, and dlclose() may unload the one that made it.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PLAN_READERS_H
#define RPCRT_WIRE_PROTOBUF_PLAN_READERS_H

#include <stdint.h>

struct rpcrt__plan;

/* The types that are decoded differently. The others are decoded like one of these. */
#define RPCRT__NUMBER_TYPES(X)                                                 \
    X(INT32) X(SINT32) X(INT64) X(SINT64) X(BOOL) X(FIXED32) X(FIXED64)
#define RPCRT__POINTER_TYPES(X) X(STRING) X(BYTES) X(MESSAGE)

/* A type's operation is its RPCRT__READ_ plus one of these. Only numbers have the last two. */
enum rpcrt__read_form {
    RPCRT__FORM_SINGULAR,
    RPCRT__FORM_LIST,
    RPCRT__FORM_BARE, /* without a case or a `has_` flag */
    RPCRT__FORM_CASE  /* in a oneof that may have other cases */
};

#define RPCRT__POINTER_OPS(type) RPCRT__READ_##type, RPCRT__APPEND_##type,
#define RPCRT__NUMBER_OPS(type)                                                \
    RPCRT__POINTER_OPS(type) RPCRT__BARE_##type, RPCRT__CASE_##type,

enum rpcrt__read_op : uint8_t {
    RPCRT__READ_OTHER_TAG, /* 0, so that a new plan has it for every tag */
    RPCRT__GIVE_UP,
    RPCRT__READ_PACKED,
    RPCRT__READ_MAP,
    RPCRT__READ_REQUIRED, /* goes on with the reader's `value_op` */
    RPCRT__NUMBER_TYPES(RPCRT__NUMBER_OPS)
        RPCRT__POINTER_TYPES(RPCRT__POINTER_OPS)
};

/* The bits of a map's `detail`. */
enum {
    RPCRT__MAP_HAS_GAPS = 1,   /* an entry can lack its key or value */
    RPCRT__MAP_IS_DECLARED = 2 /* see rpcrt__is_declared_map() */
};

/* The field numbers below this have a tag of one byte. */
#define RPCRT__NEAR_READERS 16u

struct rpcrt__reader {
    /* The memory for the plan of a message field's type. The plan may not be made yet. */
    const struct rpcrt__plan *nested;
    uint32_t tag;
    uint32_t mark; /* the value of the case or the `has_` flag; 0 without one */
    uint16_t offset;
    uint16_t
        mark_offset; /* of the case, the flag or the count; `offset` without one */
    uint16_t tag_bytes; /* the encoded tag, under `tag_mask` */
    uint16_t tag_mask;  /* 0 if the tag has more than two bytes */
    uint16_t index;     /* in the descriptor's fields */
    enum rpcrt__read_op op;
    enum rpcrt__read_op value_op;
    /* A packed list's ProtobufCType, a required field's position among those, or a map's bits. */
    uint8_t detail;
};

/* Fill a plan's readers and its blank message, if decode_planned.c can decode its type. */
void rpcrt__plan_readers(struct rpcrt__plan *plan);

#endif
