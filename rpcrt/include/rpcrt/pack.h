/*
 * Serialize a message of any type. These functions work like protobuf-c's
 * protobuf_c_message_pack() and its relatives, but they also send a value that you
 * assigned without its setter to an `optional` number or bytes field of proto3, or to a
 * field of an editions file. They also send -0.0, and a oneof's string that points to its
 * default.
 *
 *   uint8_t *bytes = malloc(rpcrt_packed_size(message) + 1);
 *
 *   if (bytes != nullptr)
 *       size = rpcrt_pack(message, bytes);
 *
 * Like protobuf-c's functions, they don't check the message: it must be initialized
 * and must not contain itself.
 */
#ifndef RPCRT_PACK_H
#define RPCRT_PACK_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/api.h>
#include <stddef.h>
#include <stdint.h>

RPCRT_BEGIN_DECLS

/** Return the number of bytes that rpcrt_pack() writes. */
RPCRT_API size_t rpcrt_packed_size(const ProtobufCMessage *message);

/** Serialize a message into `bytes`, which must hold rpcrt_packed_size() bytes.
 * Returns that size. */
RPCRT_API size_t rpcrt_pack(const ProtobufCMessage *message, uint8_t *bytes);

/**
 * Serialize a message and append it to a buffer.
 *
 * Returns  the size; 0 also if out of memory: see rpcrt_last_error().
 */
RPCRT_API size_t rpcrt_pack_to_buffer(const ProtobufCMessage *message,
                                      ProtobufCBuffer *buffer);

/**
 * For generated code: x__pack() and its relatives, for optional and editions fields. A
 * header with such fields also defines protobuf-c's generic names as these.
 *
 * They call the functions above if the message has a value that was only assigned, or
 * RPCRT_FIELD_NEEDS_RPCRT. Otherwise they call protobuf-c's, so that a buffer of
 * protobuf-c's size is large enough.
 */
RPCRT_API size_t rpcrt_gen_packed_size(const ProtobufCMessage *message);

/** For generated code: see rpcrt_gen_packed_size(). */
RPCRT_API size_t rpcrt_gen_pack(const ProtobufCMessage *message,
                                uint8_t *bytes);

/** For generated code: see rpcrt_gen_packed_size(). */
RPCRT_API size_t rpcrt_gen_pack_to_buffer(const ProtobufCMessage *message,
                                          ProtobufCBuffer *buffer);

/** For generated code: x__unpack(). <rpcrt/message.h> has its rules. */
RPCRT_API ProtobufCMessage *
rpcrt_gen_unpack(const ProtobufCMessageDescriptor *type,
                 ProtobufCAllocator *allocator, size_t size,
                 const uint8_t *bytes);

/** For generated code: x__free_unpacked(). Unlike protobuf-c's function, it also frees
 * a value that was only assigned, and it needs no stack for nested messages. */
RPCRT_API void rpcrt_gen_free_unpacked(ProtobufCMessage *message,
                                       ProtobufCAllocator *allocator);

/** For generated code, in ProtobufCFieldDescriptor.flags: the field is declared as a
 * map, and not as a list of messages that only look like its entries. */
#define RPCRT_FIELD_MAP (1u << 15)

/** For generated code, in ProtobufCFieldDescriptor.flags: the field is present if
 * its value is not the default, even if its case is not set. */
#define RPCRT_FIELD_SET_BY_VALUE (1u << 16)

/** For generated code, in ProtobufCFieldDescriptor.flags: the field has proto3's
 * label, but its message has required fields. */
#define RPCRT_FIELD_BESIDE_REQUIRED (1u << 17)

/** For generated code, in ProtobufCFieldDescriptor.flags: the field is bytes in C,
 * but a string in its .proto, in JSON and in printed text. */
#define RPCRT_FIELD_STRING_BYTES (1u << 18)

/** For generated code, in ProtobufCFieldDescriptor.flags: the field is a string or a
 * message with proto2's label, but it is an `optional` field of proto3 or editions. */
#define RPCRT_FIELD_OPTIONAL_POINTER (1u << 19)

/** For generated code, in ProtobufCFieldDescriptor.flags: the field's file has or uses
 * editions fields with presence, so protobuf-c never packs its message. */
#define RPCRT_FIELD_NEEDS_RPCRT (1u << 20)

RPCRT_END_DECLS

#endif
