/*
 * protobuf's field option debug_redact. It hides a value from printers and logs
 * only. Code that decides what is stored or sent looks at `sensitive` alone.
 *
 * The option is read from the embedded descriptors, because the tables of
 * generated code can't grow. That also covers code from earlier plugins.
 */
#ifndef RPCRT_WIRE_REDACT_H
#define RPCRT_WIRE_REDACT_H

#include "wire/descriptor.h"

/* Check whether field `number` of a DescriptorProto has the option. */
bool rpcrt__has_debug_redact(struct rpcrt__fields message, uint32_t number);

/* Find a type's DescriptorProto in a file or its imports. Returns true only if
 * one of its own fields has the option. */
bool rpcrt__find_debug_redact(const struct rpcrt_file *file,
                              const ProtobufCMessageDescriptor *type,
                              struct rpcrt__fields *ret_message);

#endif
