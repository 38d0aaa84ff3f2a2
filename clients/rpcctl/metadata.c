/*
 * Metadata from the command line. -H replaces a key's value, and sends its text
 * as typed; scripts rely on both. --metadata works like a header of curl or
 * grpcurl: it adds a value, and takes base64 for a binary key.
 */
#include "rpcctl/rpcctl.h"

#include "text/base64.h"

#include <ctype.h>
#include <string.h>

#define KEY_SIZE 128u

/* One -H or --metadata. */
struct entry {
    bool adds;          /* the flag is --metadata */
    const char *typed;  /* "Key: value" */
    char key[KEY_SIZE]; /* in lower case */
    const char *value;  /* points into `typed` or `decoded` */
    size_t size;
    uint8_t decoded[RPCRT_METADATA_BYTES_MAX];
};

bool
rpcctl_key_is_binary(const char *header)
{
    size_t length = strcspn(header, ":");

    return length > 4 && strncasecmp(header + length - 4, "-bin", 4) == 0;
}

bool
rpcctl_key_is_same(const char *a, const char *b)
{
    size_t length = strcspn(a, ":");

    return length == strcspn(b, ":") && strncasecmp(a, b, length) == 0;
}

static size_t
entries_count(void)
{
    return rpcctl_common.headers.n_items + rpcctl_common.metadata.n_items;
}

/* Return the text of entry `i`. Those of -H come first, so they never replace a
 * value of --metadata. */
static const char *
typed_at(size_t i)
{
    size_t n_headers = rpcctl_common.headers.n_items;

    return i < n_headers ? rpcctl_common.headers.items[i]
                         : rpcctl_common.metadata.items[i - n_headers];
}

/* Return true if an entry from `first` to before `end` has this key. */
static bool
entries_have(size_t first, size_t end, const char *key)
{
    while (first < end && !rpcctl_key_is_same(typed_at(first), key)) {
        first++;
    }
    return first < end;
}

static bool
is_replaced(size_t i)
{
    return entries_have(i + 1, rpcctl_common.headers.n_items, typed_at(i));
}

/* Decode an entry's value from base64. Returns NULL, or an error message. */
static const char *
entry_decode(struct entry *entry)
{
    size_t size = rpcrt__base64_decoded_size(entry->value, entry->size);

    if (size > sizeof entry->decoded) {
        return "the value is too large";
    }
    if (!rpcrt__base64_decode(entry->value, entry->size, entry->decoded)) {
        return "expected base64, because the key ends in -bin";
    }
    entry->value = (const char *)entry->decoded;
    entry->size = size;
    return NULL;
}

/* Parse entry `i`. Returns NULL, or an error message. */
static const char *
entry_read(size_t i, struct entry *entry)
{
    const char *typed = typed_at(i);
    size_t length = strcspn(typed, ":");

    entry->adds = i >= rpcctl_common.headers.n_items;
    entry->typed = typed;
    if (length == 0 || length >= KEY_SIZE || typed[length] != ':') {
        return "expected 'key: value'";
    }
    for (size_t j = 0; j < length; j++) {
        entry->key[j] = (char)tolower((unsigned char)typed[j]);
    }
    entry->key[length] = '\0';
    entry->value = typed + length + 1 + strspn(typed + length + 1, " ");
    entry->size = strlen(entry->value);
    return entry->adds && rpcctl_key_is_binary(typed) ? entry_decode(entry)
                                                      : NULL;
}

/* Give entry `i` to a call. Returns NULL, or an error message. A key's first
 * value is always set, because the runtime's own keys can't be added. */
static const char *
entry_put(size_t i, const struct entry *entry, struct rpcrt_call *call)
{
    enum rpcrt_code code =
        entry->adds && entries_have(0, i, entry->key)
            ? rpcrt_call_add_metadata(call, entry->key, entry->value,
                                      entry->size)
            : rpcrt_call_set_metadata(call, entry->key, entry->value,
                                      entry->size);

    return code == RPCRT_OK ? NULL : rpcrt_last_error();
}

bool
rpcctl_metadata_set(const struct cli *cli, struct rpcrt_call *call)
{
    for (size_t i = 0; i < entries_count(); i++) {
        struct entry entry;
        const char *problem = entry_read(i, &entry);

        if (problem == NULL) {
            problem = entry_put(i, &entry, call);
        }
        if (problem != NULL) {
            /* Leave out the value, which may be a credential. */
            (void)cli_usage(
                cli, "%s '%.*s...': %s", entry.adds ? "--metadata" : "-H",
                (int)strcspn(entry.typed, ":= ") + 1, entry.typed, problem);
            return false;
        }
    }
    return true;
}

bool
rpcctl_metadata_has(const char *key)
{
    return entries_have(0, entries_count(), key);
}

void
rpcctl_metadata_each(rpcrt_metadata_fn *fn, void *arg)
{
    for (size_t i = 0; i < entries_count(); i++) {
        struct entry entry;

        if (entry_read(i, &entry) == NULL && !is_replaced(i)) {
            memcpy(entry.key, entry.typed, strlen(entry.key));
            fn(arg, entry.key, entry.value, entry.size);
        }
    }
}

static void
header_warn(const struct cli *cli, const char *key, const char *why)
{
    char text[RPCRT_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "-H %s: %s", key, why);
    rpcctl_warn(cli, text);
}

void
rpcctl_metadata_warn(const struct cli *cli)
{
    for (size_t i = 0; i < rpcctl_common.headers.n_items; i++) {
        struct entry entry;

        if (entry_read(i, &entry) != NULL || is_replaced(i)) {
            continue;
        }
        if (entries_have(0, i, entry.key)) {
            header_warn(
                cli, entry.key,
                "only the last value is sent; to send several, use --metadata");
        }
        if (rpcctl_key_is_binary(entry.key) && entry.size > 0 &&
            entry_decode(&entry) == NULL) {
            header_warn(cli, entry.key,
                        "the value looks like base64, but is sent as text; to "
                        "decode it, use --metadata");
        }
    }
    if (cli->token_file != NULL && rpcctl_metadata_has("authorization")) {
        rpcctl_warn(
            cli,
            "the metadata 'authorization' replaces the token of --token-file");
    }
}
