/*
 * The fast way to copy a message: struct by struct, without the wire format.
 */
#ifndef RPCRT_WIRE_PROTOBUF_COPY_STRUCTS_H
#define RPCRT_WIRE_PROTOBUF_COPY_STRUCTS_H

#include <protobuf-c/protobuf-c.h>

/*
 * Return what packing and decoding a message would give. A map keeps all its entries, even if their
 * keys are equal. Returns NULL if out of memory, and gives up with NULL on an invalid or unusual
 * message. Nothing then stays allocated.
 *
 * allocator          NULL: malloc()
 * ret_out_of_memory  tells the two failures apart
 */
ProtobufCMessage *rpcrt__copy_structs(const ProtobufCMessage *message,
                                      ProtobufCAllocator *allocator,
                                      bool *ret_out_of_memory);

#endif
