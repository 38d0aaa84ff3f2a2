/*
 * What is done in one pass (wire/unpack.h, wire/pack.h) beside what decides: the
 * decoder, packable.h and protobuf-c.
 */
#ifndef TESTS_SUPPORT_PLAIN_H
#define TESTS_SUPPORT_PLAIN_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Unpack bytes both ways, pack what they hold both ways, then the same with one
 * member of the message bent to what a careless program may leave there.
 *
 * bend     chooses the member, and what becomes of it
 * Returns  NULL, or the first difference
 */
const char *plain_difference(const ProtobufCMessageDescriptor *type,
                             const uint8_t *bytes, size_t size, unsigned bend);

#endif
