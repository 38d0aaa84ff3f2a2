/*
 * Deep copies of messages.
 */
#ifndef RPCRT_WIRE_PROTOBUF_COPY_H
#define RPCRT_WIRE_PROTOBUF_COPY_H

#include "core/error.h"

#include <protobuf-c/protobuf-c.h>

/* Deep-copy a message with `allocator`, or with malloc() if that is NULL.
 * Returns OK, INVALID_ARGUMENT if the message can't be packed or lacks a
 * required field, or RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__message_copy(const ProtobufCMessage *message,
                                    ProtobufCAllocator *allocator,
                                    struct rpcrt__error *ret_error,
                                    ProtobufCMessage **ret_copy);

#endif
