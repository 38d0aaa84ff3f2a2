/*
 * Compares messages, for a caller that must tell a difference from a failure.
 */
#ifndef RPCRT_WIRE_PROTOBUF_EQUAL_H
#define RPCRT_WIRE_PROTOBUF_EQUAL_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

/* Compare like rpcrt_equal(). Sets `*no_memory` if two maps couldn't be compared. */
bool rpcrt__equal(const ProtobufCMessage *a, const ProtobufCMessage *b,
                  bool *no_memory);

#endif
