/*
 * Reads a snapshot's file and verifies it. Nothing in the file is trusted before it has been
 * checked.
 */
#include "kvctl/snapshot.h"
#include "kv/v1/maintenance.pb-c.h"
#include "kv/v1/snapshot.pb-c.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Bytes of a message: a part, with room for its fields. */
#define MESSAGE_SIZE_MAX (4u << 20)

struct reading {
    FILE *stream;
    crypto_hash_sha256_state hash; /* of what has been read */
    uint8_t *message;              /* MESSAGE_SIZE_MAX bytes */
    size_t size;
    struct kvctl_snapshot *about;
};

/* Read the size of the next message, and that. */
static bool
message_read(struct reading *reading)
{
    uint8_t bytes[4];
    size_t n = 0;
    int c;

    reading->size = 0;
    do {
        c = getc(reading->stream);
        if (c == EOF || n == sizeof(bytes)) {
            return false;
        }
        reading->size |= ((size_t)c & 0x7fu) << (7 * n);
        bytes[n++] = (uint8_t)c;
    } while ((c & 0x80) != 0);
    if (reading->size > MESSAGE_SIZE_MAX ||
        fread(reading->message, 1, reading->size, reading->stream) !=
            reading->size) {
        return false;
    }
    (void)crypto_hash_sha256_update(&reading->hash, bytes, n);
    (void)crypto_hash_sha256_update(&reading->hash, reading->message,
                                    reading->size);
    reading->about->size += n + reading->size;
    return true;
}

/* NULL, or why the file is none of ours. */
static const char *
begin_take(struct reading *reading)
{
    const char *why = "this is no snapshot of a key-value store";
    Kv__V1__SnapshotBegin *begin =
        message_read(reading) ? kv__v1__snapshot_begin__unpack(
                                    NULL, reading->size, reading->message)
                              : NULL;

    if (begin != NULL && strcmp(begin->what, KVCTL_SNAPSHOT_WHAT) == 0) {
        why = begin->format == KVCTL_SNAPSHOT_FORMAT
                  ? NULL
                  : "a later version has written this snapshot";
    }
    if (begin != NULL) {
        kv__v1__snapshot_begin__free_unpacked(begin, NULL);
    }
    return why;
}

/* Count what a part has. False: it is none. */
static bool
part_take(struct reading *reading, bool *ret_last)
{
    struct kvctl_snapshot *about = reading->about;
    Kv__V1__SnapshotPart *part =
        message_read(reading) ? kv__v1__snapshot_part__unpack(
                                    NULL, reading->size, reading->message)
                              : NULL;
    bool good = part != NULL && part->header != NULL;

    if (good) {
        about->n_entries += part->n_entries;
        about->revision = part->header->revision;
        about->outdated = about->outdated || part->outdated[0] != '\0';
        (void)snprintf(about->store_id, sizeof(about->store_id), "%s",
                       part->header->store_id);
        *ret_last = part->last;
        good = !part->last || part->total == about->n_entries;
    }
    if (part != NULL) {
        kv__v1__snapshot_part__free_unpacked(part, NULL);
    }
    return good;
}

static bool
end_take(struct reading *reading)
{
    crypto_hash_sha256_state before = reading->hash;
    uint8_t *sum = reading->about->sum;
    Kv__V1__SnapshotEnd *end = message_read(reading)
                                   ? kv__v1__snapshot_end__unpack(
                                         NULL, reading->size, reading->message)
                                   : NULL;
    bool good;

    (void)crypto_hash_sha256_final(&before, sum);
    good = end != NULL && end->sha256.len == KVCTL_SNAPSHOT_SUM_SIZE &&
           memcmp(end->sha256.data, sum, KVCTL_SNAPSHOT_SUM_SIZE) == 0 &&
           getc(reading->stream) == EOF;
    if (end != NULL) {
        kv__v1__snapshot_end__free_unpacked(end, NULL);
    }
    return good;
}

/* NULL, or what is wrong. */
static const char *
file_take(struct reading *reading)
{
    const char *why = begin_take(reading);
    bool last = false;

    while (why == NULL && !last) {
        if (!part_take(reading, &last)) {
            why = feof(reading->stream) ? "the file has lost its end"
                                        : "the file is damaged";
        }
    }
    if (why == NULL && !end_take(reading)) {
        why = "the file does not match its checksum";
    }
    return why != NULL && ferror(reading->stream) ? strerror(errno) : why;
}

bool
kvctl_snapshot_read(const struct cli *cli, const char *path,
                    struct kvctl_snapshot *ret_snapshot)
{
    struct reading reading = {.stream = fopen(path, "rbe"),
                              .message = malloc(MESSAGE_SIZE_MAX),
                              .about = ret_snapshot};
    const char *why;

    *ret_snapshot = (struct kvctl_snapshot){.size = 0};
    if (reading.stream == NULL || reading.message == NULL) {
        why = reading.stream == NULL ? strerror(errno) : "out of memory";
    } else {
        /* What was just written is to come from the disk. */
        (void)posix_fadvise(fileno(reading.stream), 0, 0, POSIX_FADV_DONTNEED);
        (void)crypto_hash_sha256_init(&reading.hash);
        why = file_take(&reading);
    }
    free(reading.message);
    if (reading.stream != NULL) {
        (void)fclose(reading.stream);
    }
    if (why != NULL) {
        (void)cli_fail(cli, "%s: %s", path, why);
    }
    return why == NULL;
}
