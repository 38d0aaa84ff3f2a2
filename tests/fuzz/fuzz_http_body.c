/*
 * Messages in bodies: however the bytes are cut, the same messages come out or
 * the same refusal, and none is larger than it may be. The first byte says what
 * the headers would.
 */
#include "http/body.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* So little that a small input can be too large. */
#define SIZE_MAX_OF_MESSAGE 20000u
#define SPLIT_SIZE 100u
/* A choice besides those of the first byte: the body is an upload. */
#define UPLOAD 0x100u

/* What came out: a digest of all pieces, whatever their borders. */
struct result {
    enum rpcrt_code code;
    unsigned n_messages;
    uint64_t n_bytes;
    uint64_t digest;
};

static void
take_piece(struct result *result, const struct http_piece *piece, bool splits)
{
    if (splits && (piece->n == 0 || piece->n > SPLIT_SIZE)) {
        abort();
    }
    if (piece->starts && !splits) {
        result->n_messages++;
        result->digest = result->digest * 31 + piece->size;
    }
    for (size_t i = 0; i < piece->n; i++) {
        result->digest = result->digest * 31 + piece->bytes[i];
    }
    result->n_bytes += piece->n;
}

/* Read a body that comes in parts of that size. */
static struct result
read_in_parts(unsigned choice, const uint8_t *data, size_t size, size_t part)
{
    const uint32_t bare_size = (uint32_t)size + choice / 8 % 2;
    struct result result = {.code = RPCRT_OK};
    struct http_body body;
    struct http_piece piece;
    struct rpcrt__error error;
    bool found;

    if (choice & UPLOAD) {
        http_body_init_split(&body, choice & 2, SPLIT_SIZE);
    } else {
        http_body_init(&body, choice & 1, choice & 2, SIZE_MAX_OF_MESSAGE,
                       choice & 4 ? &bare_size : NULL);
    }
    while (size > 0 && result.code == RPCRT_OK) {
        size_t used;

        part = part < size ? part : size;
        result.code =
            http_body_read(&body, data, part, &used, &found, &piece, &error);
        if (result.code != RPCRT_OK) {
            break;
        }
        if (used > part || (!found && used < (body.splits ? 1 : part))) {
            abort();
        }
        if (found) {
            take_piece(&result, &piece, body.splits);
        }
        data += used;
        size -= used;
    }
    if (result.code == RPCRT_OK) {
        result.code = http_body_end(&body, &found, &piece, &error);
        if (result.code == RPCRT_OK && found) {
            take_piece(&result, &piece, body.splits);
        }
    }
    http_body_fini(&body);
    return result;
}

static void
check(unsigned choice, const uint8_t *data, size_t size)
{
    static const size_t parts[] = {1, 2, 5, 7, 1000};
    struct result whole = read_in_parts(choice, data, size, size);

    /* What is packed can't pass unseen. */
    if ((choice & (UPLOAD | 3)) == 2 && whole.n_bytes > SIZE_MAX_OF_MESSAGE) {
        abort();
    }
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        struct result other = read_in_parts(choice, data, size, parts[i]);

        if (other.code != whole.code ||
            (whole.code == RPCRT_OK && (other.n_messages != whole.n_messages ||
                                        other.digest != whole.digest))) {
            abort();
        }
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        check(data[0], data + 1, size - 1);
        check(data[0] | UPLOAD, data + 1, size - 1);
    }
    return 0;
}
