/*
 * Metadata from the wire: what decodes is within its rules and encodes to the
 * same bytes, except for ends that don't fit. Adding a key's values one by one
 * gives the same entry. The first byte is the number of entries.
 */
#include "core/metadata.h"

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
need(bool condition)
{
    if (!condition) {
        abort();
    }
}

static bool
is_same(const struct rpcrt__metadata_entry *a,
        const struct rpcrt__metadata_entry *b)
{
    return a->value_size == b->value_size && a->n_ends == b->n_ends &&
           memcmp(a->value, b->value, a->value_size) == 0 &&
           (a->n_ends == 0 ||
            memcmp(a->ends, b->ends, 2 * (size_t)a->n_ends) == 0);
}

static void
encode_again(const struct rpcrt__metadata *metadata, const uint8_t *data,
             size_t size)
{
    uint8_t *bytes = malloc(size > 0 ? size : 1);
    struct rpcrt__metadata again;
    struct rpcrt__error error;

    if (bytes == NULL) {
        return;
    }
    need(metadata->encoded_size <= size);
    rpcrt__metadata_encode(metadata, bytes);
    need(rpcrt__entries_parts((struct rpcrt__entries){data, size}).at != NULL ||
         (metadata->encoded_size == size && memcmp(bytes, data, size) == 0));
    rpcrt__metadata_init(&again, NULL);
    need(rpcrt__metadata_decode(&again, bytes, metadata->encoded_size,
                                rpcrt__metadata_n_encoded(metadata),
                                RPCRT_METADATA_BYTES_MAX, &error) == RPCRT_OK);
    for (size_t i = 0; i < metadata->n_entries; i++) {
        need(is_same(&metadata->entries[i], &again.entries[i]));
    }
    rpcrt__metadata_fini(&again);
    free(bytes);
}

/* Copy a key's values as a forwarding handler does. */
static void
add_again(const struct rpcrt__metadata *metadata,
          const struct rpcrt__metadata_entry *entry)
{
    struct rpcrt__metadata again;
    struct rpcrt__error error;
    const char *value;
    size_t size;
    size_t n = 0;

    rpcrt__metadata_init(&again, NULL);
    for (; (value = rpcrt__metadata_at(metadata, entry->key, n, &size)) != NULL;
         n++) {
        enum rpcrt_code code =
            (n == 0 ? rpcrt__metadata_set
                    : rpcrt__metadata_add)(&again, entry->key, value, size,
                                           RPCRT_METADATA_BYTES_LARGE, &error);

        need(value[size] == '\0');
        need((code == RPCRT_OK) == (n < RPCRT_METADATA_ENTRIES_MAX));
    }
    need(n > RPCRT_METADATA_ENTRIES_MAX || is_same(entry, again.entries));
    rpcrt__metadata_remove(&again, entry->key);
    need(again.encoded_size == 0 && again.n_repeats == 0);
    rpcrt__metadata_fini(&again);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rpcrt__metadata metadata;
    struct rpcrt__arena arena;
    struct rpcrt__error error;
    size_t value_size;
    size_t i;

    if (size == 0) {
        return 0;
    }
    rpcrt__arena_init(&arena, (size_t)1 << 20);
    /* Once from the heap, where AddressSanitizer sees each entry's end. */
    rpcrt__metadata_init(&metadata, *data >= 0x80 ? &arena : NULL);
    if (rpcrt__metadata_decode(&metadata, data + 1, size - 1, *data & 0x7f,
                               RPCRT_METADATA_BYTES_MAX, &error) == RPCRT_OK) {
        encode_again(&metadata, data + 1, size - 1);
        for (i = 0; i < metadata.n_entries; i++) {
            const char *value = rpcrt__metadata_get(
                &metadata, metadata.entries[i].key, &value_size);

            need(value == metadata.entries[i].value &&
                 value[value_size] == '\0');
            add_again(&metadata, &metadata.entries[i]);
        }
    } else if (metadata.n_entries != 0 || error.text[0] == '\0') {
        abort();
    }
    rpcrt__metadata_fini(&metadata);
    rpcrt__arena_fini(&arena);
    return 0;
}
