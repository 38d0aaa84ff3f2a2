/*
 * Parses the paths of <rpcrt/build.h>, such as to->address->city.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PATHS_H
#define RPCRT_WIRE_PROTOBUF_PATHS_H

#include "core/member.h"

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

struct rpcrt__path_step {
    size_t length;     /* of the member's name */
    const char *next;  /* the rest of the path; NULL after the last step */
    bool is_malformed; /* something other than -> follows the name */
};

/* Parse the first step of a path. */
struct rpcrt__path_step rpcrt__path_step(const char *path);

/* Find the field for the C member called `name`, or return NULL. C names are in
 * lower case, and get a trailing underscore if they are reserved. A non-zero
 * `offset` identifies the field by itself, except within a oneof. */
const ProtobufCFieldDescriptor *
rpcrt__path_field(const ProtobufCMessageDescriptor *type, const char *name,
                  size_t length, size_t offset);

/* Return the message in a singular field, or NULL if the field isn't set. */
static inline ProtobufCMessage *
rpcrt__path_enter(const ProtobufCMessage *message,
                  const ProtobufCFieldDescriptor *field)
{
    const void *oneof_case = (const char *)message + field->quantifier_offset;
    const void *member = (const char *)message + field->offset;

    return !rpcrt__member_needs_case(field) ||
                   *(const uint32_t *)oneof_case == field->id
               ? *(ProtobufCMessage *const *)member
               : NULL;
}

#endif
