/*
 * A call's metadata: a small ordered set of keys and values, and its wire
 * format. A set uses either an arena or the heap, chosen when it is
 * initialised. Callers decide which entries are visible to whom.
 *
 * On the wire, a set is a sequence of entries: see metadata_entry.h. Their number
 * is sent separately. `size_max` limits that sequence's size.
 */
#ifndef RPCRT_CORE_METADATA_H
#define RPCRT_CORE_METADATA_H

#include "core/arena.h"
#include "core/error.h"
#include "core/metadata_entry.h"

/* The end of an error message about too much metadata. */
#define RPCRT__METADATA_HINT                                                   \
    "metadata_size_max raises this over HTTP, but native frames hold 8 KiB"

struct rpcrt__metadata {
    struct rpcrt__metadata_entry *entries; /* keys and values end with a NUL */
    size_t n_entries;
    uint32_t capacity;          /* allocated length of `entries` */
    uint32_t n_repeats;         /* values other than the first of each key */
    size_t encoded_size;        /* total size on the wire, in bytes */
    struct rpcrt__arena *arena; /* the allocator; NULL for the heap */
};

/* Return true if the option metadata_size_max may have this value. */
#define RPCRT__METADATA_RANGE "metadata_size_max must be 8 KiB to 48 KiB"

/* The key that marks a channel's own health check. */
#define RPCRT__CHANNEL_WATCH "channel-health-watch"
static inline bool
rpcrt__metadata_is_valid_max(size_t size)
{
    return size == 0 || (size >= RPCRT_METADATA_BYTES_MAX &&
                         size <= RPCRT_METADATA_BYTES_LARGE);
}

/* Initialise an empty set that allocates from `arena`, or from the heap if that
 * is NULL. Initialise the set again after the arena is reset. */
void rpcrt__metadata_init(struct rpcrt__metadata *metadata,
                          struct rpcrt__arena *arena);

/* Free all entries, leaving the set empty and usable. */
void rpcrt__metadata_fini(struct rpcrt__metadata *metadata);

/* Add a copy of an entry. An existing key gets the new value, and keeps its
 * position. Returns INVALID_ARGUMENT for an invalid key or value (see
 * rpcrt_call_set_metadata()), and RESOURCE_EXHAUSTED above a limit or if out of
 * memory. The set is unchanged on failure. */
enum rpcrt_code rpcrt__metadata_set(struct rpcrt__metadata *metadata,
                                    const char *key, const void *value,
                                    size_t size, size_t size_max,
                                    struct rpcrt__error *ret_error);

/* Add a value after those that the key has. Fails as rpcrt__metadata_set() does,
 * and with INVALID_ARGUMENT for a key that can only have one. */
enum rpcrt_code rpcrt__metadata_add(struct rpcrt__metadata *metadata,
                                    const char *key, const void *value,
                                    size_t size, size_t size_max,
                                    struct rpcrt__error *ret_error);

/* Remove the entry for `key`, if there is one. */
void rpcrt__metadata_remove(struct rpcrt__metadata *metadata, const char *key);

/* Return the joined values of `key`, or NULL if there are none. `ret_size` may
 * be NULL. */
const char *rpcrt__metadata_get(const struct rpcrt__metadata *metadata,
                                const char *key, size_t *ret_size);

/* Return value number `index` of `key`, as rpcrt__metadata_get() does. */
const char *rpcrt__metadata_at(const struct rpcrt__metadata *metadata,
                               const char *key, size_t index, size_t *ret_size);

/* Return the number of entries that rpcrt__metadata_encode() writes. */
static inline uint16_t
rpcrt__metadata_n_encoded(const struct rpcrt__metadata *metadata)
{
    return (uint16_t)(metadata->n_entries + (metadata->n_repeats > 0));
}

/* Write the wire format to `bytes`, which must hold `metadata->encoded_size`
 * bytes. */
void rpcrt__metadata_encode(const struct rpcrt__metadata *metadata,
                            uint8_t *bytes);

/* Decode `n_entries` entries, which must fill `size` bytes exactly, and copy
 * them into an empty set. Returns INVALID_ARGUMENT for malformed input or a
 * duplicate key, and RESOURCE_EXHAUSTED above a limit or if out of memory. The
 * set stays empty on failure. RPCRT__PARTS_KEY counts towards no limit, because
 * an HTTP peer didn't send it. */
enum rpcrt_code rpcrt__metadata_decode(struct rpcrt__metadata *metadata,
                                       const uint8_t *bytes, size_t size,
                                       size_t n_entries, size_t size_max,
                                       struct rpcrt__error *ret_error);

#endif
