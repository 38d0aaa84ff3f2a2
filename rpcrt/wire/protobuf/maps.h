/*
 * Maps, which protobuf-c treats as lists of messages. A writer may leave out the
 * key or the value of an entry, and then it has its default: for a message an
 * empty one, not NULL.
 */
#ifndef RPCRT_WIRE_PROTOBUF_MAPS_H
#define RPCRT_WIRE_PROTOBUF_MAPS_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Return true if `field` is a map, judging by the entry type that protoc
 * generates: a field `by_name` has the nested type ByNameEntry. Returns false
 * with optimize_for = CODE_SIZE, which omits the names. */
bool rpcrt__is_map(const ProtobufCMessageDescriptor *type,
                   const ProtobufCFieldDescriptor *field);

/* Return true if the .proto declares `field` as a map, so that its keys must differ. Unlike
 * rpcrt__is_map(), this never takes a list for a map, but misses the maps of protoc-gen-c alone. */
bool rpcrt__is_declared_map(const ProtobufCFieldDescriptor *field);

/* Return true if `part`, the key or the value of a map entry, is absent and
 * needs its default. proto3's numbers and strings never do, because they are
 * initialised to their defaults. */
bool rpcrt__map_is_gap(const ProtobufCFieldDescriptor *part,
                       const ProtobufCMessage *entry);

#endif
