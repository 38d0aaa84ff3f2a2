/*
 * What rpcrt_mask_apply() and the masks of REST routes must agree on.
 */
#ifndef RPCRT_WIRE_PROTOBUF_MASK_H
#define RPCRT_WIRE_PROTOBUF_MASK_H

#include <protobuf-c/protobuf-c.h>
#include <string.h>

/* An unknown field that a route adds to an empty FieldMask. It is another FieldMask,
 * with the paths of the JSON body. The message can't show those: it lacks a `false`,
 * and has the URL's fields too. */
enum { RPCRT__MASK_BODY_PATHS = 58100 };

/* Return true if an update without a mask replaces a message of this type as a whole.
 * Merging 5.00 into a Money of 3.50 would give 5.50. */
static inline bool
rpcrt__is_one_value(const ProtobufCMessageDescriptor *type)
{
    return type->name != NULL &&
           (strncmp(type->name, "google.protobuf.", 16) == 0 ||
            strncmp(type->name, "google.type.", 12) == 0);
}

#endif
