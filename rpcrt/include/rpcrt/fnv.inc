/*
 * The hash FNV-1a, for rpcrt's own code. Don't use these names in a program.
 * The file is installed because <rpcrt/test.h> needs it.
 *
 * The results must never change: actors' shards and pets' ids are stored.
 * Collisions are easy to construct, so don't use it where they could do harm.
 */
#ifndef RPCRT__FNV_INC
#define RPCRT__FNV_INC

#include <rpcrt/api.h>
#include <stddef.h>
#include <stdint.h>

/* The hashes of no bytes. */
#define RPCRT__FNV32_START UINT32_C(0x811c9dc5)
#define RPCRT__FNV64_START UINT64_C(0xcbf29ce484222325)

/* Add `size` bytes to `hash`, and return the new hash. */
RPCRT_INLINE uint32_t
rpcrt__fnv32(uint32_t hash, const void *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        hash = (hash ^ ((const uint8_t *)data)[i]) * UINT32_C(0x1000193);
    }
    return hash;
}

/* Like rpcrt__fnv32(), with 64 bits. */
RPCRT_INLINE uint64_t
rpcrt__fnv64(uint64_t hash, const void *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        hash = (hash ^ ((const uint8_t *)data)[i]) * UINT64_C(0x100000001b3);
    }
    return hash;
}

#endif
