/*
 * Finds the keys that occur twice in a map. protobuf-c keeps a map as a list, so nothing prevents
 * that. The last entry with a key wins.
 */
#ifndef RPCRT_WIRE_PROTOBUF_MAP_KEYS_H
#define RPCRT_WIRE_PROTOBUF_MAP_KEYS_H

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

/* The bytes of scratch memory that rpcrt__find_last_keys() needs for each entry. */
#define RPCRT__KEY_SCRATCH 33u

/* Return true if a map is small and its keys certainly differ. This needs no allocation. */
bool rpcrt__few_keys_differ(const ProtobufCMessage *const *entries, size_t n);

/* Return an array in `scratch` that tells for each entry whether it is the last with its key, or
 * NULL if all keys differ. Call rpcrt__few_keys_differ() first. */
const bool *rpcrt__find_last_keys(const ProtobufCMessage *const *entries,
                                  size_t n, void *scratch);

/* Remove and free the entries whose key occurs again later, and reduce `*n`. The others keep their
 * order. Returns false, and changes nothing, if out of memory. */
bool rpcrt__drop_replaced_entries(ProtobufCMessage **entries, size_t *n,
                                  ProtobufCAllocator *allocator);

#endif
