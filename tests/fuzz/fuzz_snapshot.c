/*
 * A snapshot from anybody, with a right beginning and a right checksum, so that
 * what stands between them is looked at: it becomes a store that can be read, or is
 * refused and leaves an empty one.
 */
#define _GNU_SOURCE /* memfd_create() */
#include "fuzz/as_file.h"
#include "kv/store/engine.h"
#include "kv/maintenance/maintenance.h"

#include <sodium.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* SnapshotBegin with its size: what it is, and format 1. */
static const char beginning[] = "\x15\x0a\x11rpcrt kv snapshot\x10\x01";
/* SnapshotEnd up to the checksum, with its size. */
static const char ending[] = "\x22\x0a\x20";

#define BEGIN_SIZE (sizeof beginning - 1)
#define END_SIZE (sizeof ending - 1 + crypto_hash_sha256_BYTES)

static int
make_file(const uint8_t *data, size_t size, char path[AS_FILE_PATH_SIZE])
{
    uint8_t *bytes = malloc(BEGIN_SIZE + size + END_SIZE);
    int fd;

    if (bytes == NULL) {
        abort();
    }
    memcpy(bytes, beginning, BEGIN_SIZE);
    memcpy(bytes + BEGIN_SIZE, data, size);
    memcpy(bytes + BEGIN_SIZE + size, ending, sizeof ending - 1);
    (void)crypto_hash_sha256(bytes + BEGIN_SIZE + size + sizeof ending - 1,
                             bytes, BEGIN_SIZE + size);
    fd = as_file(bytes, BEGIN_SIZE + size + END_SIZE, path);
    free(bytes);
    return fd;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct kvs_engine_options options = {.history = 10};
    struct common_error error = {.text = ""};
    struct kvs_engine *engine;
    struct kvs_status status;
    char path[AS_FILE_PATH_SIZE];
    int fd = make_file(data, size, path);
    enum rpcrt_code code;

    if (kvs_engine_open(&kvs_memory_engine, &options, &error, &engine) !=
        RPCRT_OK) {
        abort();
    }
    code = kvs_restore(engine, path, 0, NULL, NULL, &error, NULL);
    if (kvs_engine_status(engine, &error, &status) != RPCRT_OK ||
        (code != RPCRT_OK &&
         (status.header.revision != 0 || strstr(error.text, path) == NULL))) {
        abort();
    }
    kvs_engine_close(engine);
    (void)close(fd);
    return 0;
}
