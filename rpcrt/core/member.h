/*
 * The members of the structs that protoc-gen-c makes, by their descriptors: how
 * many values a field has, where they are, and whether they are secret.
 */
#ifndef RPCRT_CORE_MEMBER_H
#define RPCRT_CORE_MEMBER_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

struct rpcrt_file;

/* How many values a field has; for a repeated one, of its array. A field without
 * presence has none when it has its default. */
size_t rpcrt__member_count(const ProtobufCFieldDescriptor *field,
                           const ProtobufCMessage *message);

/* Bytes from one element of a repeated field to the next. */
size_t rpcrt__element_size(ProtobufCType type);

/* Where value number i of a field is, as the generated struct has it. */
const void *rpcrt__member_at(const ProtobufCFieldDescriptor *field,
                             const ProtobufCMessage *message, size_t i);

/* Give a message its defaults; also one whose type was made at run time, and so
 * has no function for it. */
void rpcrt__member_init_all(const ProtobufCMessageDescriptor *descriptor,
                            ProtobufCMessage *message);

/* As a field number: any field of the message. */
#define RPCRT__ANY_FIELD 0u

/* Check whether a file or one of its imports, at any depth, marks a field as sensitive.
 * Also returns true if there are too many files to check. */
bool rpcrt__member_is_sensitive(const struct rpcrt_file *file,
                                const ProtobufCMessageDescriptor *message,
                                uint32_t number);

#endif
