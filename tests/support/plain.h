/*
 * Compares the ways to unpack and to pack a message (wire/protobuf/unpack.h, wire/protobuf/pack.h) with each other,
 * with packable.h and with protobuf-c.
 */
#ifndef TESTS_SUPPORT_PLAIN_H
#define TESTS_SUPPORT_PLAIN_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Unpack bytes with both decoders and several allocators, and pack the message in every way. Then pack it again with
 * one member bent to what a careless program may leave there.
 *
 * bend     chooses the member, and what becomes of it
 * Returns  NULL, or the first difference
 */
const char *plain_difference(const ProtobufCMessageDescriptor *type,
                             const uint8_t *bytes, size_t size, unsigned bend);

/* Do only the unpacking of plain_difference(). */
const char *plain_unpack_difference(const ProtobufCMessageDescriptor *type,
                                    const uint8_t *bytes, size_t size);

/* Run the fast decoder alone. Returns NULL if it gives up, or if this machine has none. */
ProtobufCMessage *plain_decode_fast(const ProtobufCMessageDescriptor *type,
                                    const uint8_t *bytes, size_t size,
                                    ProtobufCAllocator *allocator);

#endif
