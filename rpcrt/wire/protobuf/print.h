/*
 * The parts of rpcrt_print() that wire/diff/ needs.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PRINT_H
#define RPCRT_WIRE_PROTOBUF_PRINT_H

#include <rpcrt/print.h>
#include <stdbool.h>

/* Print one value of a field, like rpcrt_print(). A message gets braces. */
size_t rpcrt__print_value(const ProtobufCFieldDescriptor *field,
                          const void *member, const struct rpcrt_file *file,
                          char *text, size_t size);

/* Return true if rpcrt_print() redacts this field. */
bool rpcrt__print_redacts(const struct rpcrt_file *file,
                          const ProtobufCMessageDescriptor *type,
                          const ProtobufCFieldDescriptor *field);

#endif
