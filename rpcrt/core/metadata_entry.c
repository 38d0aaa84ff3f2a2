#include "core/metadata_entry.h"

#include <rpcrt/retry.h>

bool
rpcrt__metadata_is_single(const char *key, size_t size)
{
    static const char *const keys[] = {"actor-key",
                                       "actor-passed",
                                       "actor-secret",
                                       "authorization",
                                       "call-id",
                                       "content-type",
                                       "cookie",
                                       "traceparent",
                                       "tracestate",
                                       "user-agent",
                                       "x-api-key",
                                       RPCRT_FIRST_ATTEMPT,
                                       RPCRT_IDEMPOTENCY_KEY,
                                       RPCRT_PREVIOUS_ATTEMPTS,
                                       RPCRT_RETRY_PUSHBACK};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (strlen(keys[i]) == size && memcmp(key, keys[i], size) == 0) {
            return true;
        }
    }
    return size >= 6 && memcmp(key, "rpcrt-", 6) == 0;
}

/* Return true if joining values with these `n` ends gives the entry's value. */
static bool
ends_fit(const struct rpcrt__metadata_entry *entry, const uint8_t *ends,
         size_t n)
{
    bool binary = rpcrt__metadata_is_binary(entry->key, entry->key_size);
    size_t previous = rpcrt__entry_get_size(ends);

    for (size_t i = 1; i < n; i++) {
        size_t end = rpcrt__entry_get_size(ends + 2 * i);
        size_t gap = rpcrt__separator_size(binary, end == previous);

        if (end > entry->value_size || end < previous + gap ||
            gap != rpcrt__separator_size(binary, end == previous + gap) ||
            memcmp(entry->value + previous, RPCRT__SEPARATOR, gap) != 0) {
            return false;
        }
        previous = end;
    }
    return previous == entry->value_size;
}

bool
rpcrt__entry_split(struct rpcrt__metadata_entry *entry,
                   struct rpcrt__entries parts)
{
    size_t size = 0;
    const uint8_t *ends =
        rpcrt__entries_find(parts, entry->key, entry->key_size, &size);

    if (size < 4 || size % 2 != 0 || !ends_fit(entry, ends, size / 2) ||
        rpcrt__metadata_is_single(entry->key, entry->key_size)) {
        return false;
    }
    entry->ends = ends;
    entry->n_ends = (uint16_t)(size / 2);
    return true;
}

size_t
rpcrt__entry_locate(const struct rpcrt__metadata_entry *entry, size_t i,
                    size_t *ret_size)
{
    size_t end = entry->n_ends > 0 ? rpcrt__entry_get_size(entry->ends + 2 * i)
                                   : entry->value_size;
    size_t begin = 0;

    if (i > 0) {
        begin = rpcrt__entry_get_size(entry->ends + 2 * (i - 1));
        begin += rpcrt__separator_size(
            rpcrt__metadata_is_binary(entry->key, entry->key_size),
            begin == end);
    }
    *ret_size = end - begin;
    return begin;
}
