/*
 * From the bytes of a message to the message, in the memory of a call.
 */
#ifndef RPCRT_WIRE_UNPACK_H
#define RPCRT_WIRE_UNPACK_H

#include "core/arena.h"
#include "core/error.h"

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Check and unpack a message.
 *
 * ret_message  NULL, and OK returned, if it does not fit into the arena
 * Returns      OK, or an error of rpcrt__decode_message()
 */
RPCRT_MUST_CHECK enum rpcrt_code
rpcrt__unpack(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
              size_t size, struct rpcrt__arena *arena,
              ProtobufCMessage **ret_message, struct rpcrt__error *ret_error);

/*
 * The quick way alone, for messages as programs write them: known fields in the
 * order of their numbers, each once, and maps without gaps. It may give up on
 * any other, and does on every one that rpcrt__decode_message() rejects; then it returns NULL,
 * and the arena is as it was.
 */
ProtobufCMessage *rpcrt__unpack_plain(const ProtobufCMessageDescriptor *type,
                                      const uint8_t *bytes, size_t size,
                                      struct rpcrt__arena *arena);

#endif
