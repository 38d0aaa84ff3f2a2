#include "http/body.h"

#include <string.h>

void
http_body_init(struct http_body *body, bool enveloped, bool compressed,
               size_t size_max, const uint32_t *bare_size)
{
    memset(body, 0, sizeof *body);
    body->enveloped = enveloped;
    body->compressed = compressed;
    body->size_max = size_max;
    if (!enveloped && !compressed && bare_size != NULL) {
        body->passthrough = true;
        body->left = *bare_size;
    }
}

void
http_body_init_split(struct http_body *body, bool compressed, size_t size_max)
{
    http_body_init(body, false, compressed, size_max, NULL);
    body->splits = true;
}

void
http_body_fini(struct http_body *body)
{
    http_gzip_free(body->gzip);
    body->gzip = NULL;
    http_buffer_free(&body->whole);
}

bool
http_body_at_boundary(const struct http_body *body)
{
    return body->n_head < HTTP_ENVELOPE_SIZE;
}

static enum rpcrt_code
too_large(const struct http_body *body, struct rpcrt__error *ret_error)
{
    return rpcrt__error_set(
        ret_error, RPCRT_RESOURCE_EXHAUSTED,
        "a message exceeds the limit of %zu bytes (message_size_max)",
        body->size_max);
}

/* Create the decompressor, unless the body has one already. */
static enum rpcrt_code
start_gzip(struct http_body *body, struct rpcrt__error *ret_error)
{
    if (body->gzip == NULL) {
        body->gzip =
            body->deflate ? http_gzip_new_for_deflate() : http_gzip_new(false);
    }
    return body->gzip != NULL
               ? RPCRT_OK
               : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                  "no memory to unpack a message");
}

/* Append bytes to `body->whole`, decompressing them if `compressed` is set.
 * Fails if the message exceeds `size_max`, the gzip data is invalid, or memory
 * runs out. */
static enum rpcrt_code
buffer_bytes(struct http_body *body, bool compressed, const uint8_t *bytes,
             size_t size, struct rpcrt__error *ret_error)
{
    if (compressed) {
        enum rpcrt_code code = start_gzip(body, ret_error);

        if (code == RPCRT_OK) {
            code = http_gzip_decompress(body->gzip, bytes, size, body->size_max,
                                        &body->whole, ret_error);
        }
        body->too_large =
            !body->truncates && http_buffer_size(&body->whole) > body->size_max;
        return code;
    }
    if (size > body->size_max - http_buffer_size(&body->whole)) {
        body->too_large = true;
        return too_large(body, ret_error);
    }
    return http_buffer_add(&body->whole, bytes, size)
               ? RPCRT_OK
               : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                  "no memory for a request");
}

void
http_body_truncate(struct http_body *body, size_t reserved)
{
    body->truncates = true;
    body->size_max -= reserved < body->size_max ? reserved : body->size_max;
}

/* Append like buffer_bytes(), but fail only if out of memory. */
static enum rpcrt_code
buffer_truncated(struct http_body *body, const uint8_t *bytes, size_t size,
                 struct rpcrt__error *ret_error)
{
    size_t room = body->size_max - http_buffer_size(&body->whole);
    enum rpcrt_code code;

    if (room == 0) {
        return RPCRT_OK;
    }
    code =
        buffer_bytes(body, body->compressed, bytes,
                     body->compressed || size < room ? size : room, ret_error);
    if (http_buffer_size(&body->whole) > body->size_max) {
        body->whole.to = body->whole.from + body->size_max;
    } else if (code == RPCRT_INVALID_ARGUMENT) {
        body->size_max = http_buffer_size(&body->whole);
    } else {
        return code;
    }
    return RPCRT_OK;
}

static void
deliver_whole(struct http_body *body, struct http_piece *piece)
{
    size_t size = http_buffer_size(&body->whole);

    *piece = (struct http_piece){.starts = true,
                                 .ends = true,
                                 .size = (uint32_t)size,
                                 .bytes = http_buffer_at(&body->whole),
                                 .n = size};
    body->delivered = true;
}

/* Parse and check the complete 5-byte envelope in `body->head`. */
static enum rpcrt_code
parse_envelope(struct http_body *body, struct rpcrt__error *ret_error)
{
    const uint8_t *head = body->head;

    body->left = (uint32_t)head[1] << 24 | (uint32_t)head[2] << 16 |
                 (uint32_t)head[3] << 8 | head[4];
    if ((head[0] & ~HTTP_ENVELOPE_COMPRESSED) != 0) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a message with unknown flags 0x%02x", head[0]);
    }
    body->passthrough = (head[0] & HTTP_ENVELOPE_COMPRESSED) == 0;
    if (!body->passthrough && !body->compressed) {
        return rpcrt__error_set(
            ret_error, RPCRT_INTERNAL,
            "a compressed message, but no header names its encoding");
    }
    if (!body->passthrough && body->left > body->size_max) {
        return too_large(body, ret_error);
    }
    return RPCRT_OK;
}

static enum rpcrt_code
read_bare(struct http_body *body, const uint8_t *bytes, size_t size,
          bool *ret_found, struct http_piece *ret_piece,
          struct rpcrt__error *ret_error)
{
    if (!body->passthrough) {
        return body->truncates ? buffer_truncated(body, bytes, size, ret_error)
                               : buffer_bytes(body, body->compressed, bytes,
                                              size, ret_error);
    }
    if (size > body->left) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "the body is longer than its header says");
    }
    *ret_piece = (struct http_piece){.starts = !body->delivered,
                                     .ends = size == body->left,
                                     .size = body->left,
                                     .bytes = bytes,
                                     .n = size};
    *ret_found = true;
    body->delivered = true;
    body->left -= (uint32_t)size;
    return RPCRT_OK;
}

/* Take the next message of a split body, which may be empty. zlib can hold back
 * output until more input comes, but not at the end, because gzip's trailer is
 * then still unread. */
static enum rpcrt_code
read_split(struct http_body *body, const uint8_t *bytes, size_t size,
           size_t *ret_used, struct http_piece *ret_piece,
           struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;

    if (!body->compressed) {
        *ret_used = size < body->size_max ? size : body->size_max;
        *ret_piece = (struct http_piece){.starts = true,
                                         .ends = true,
                                         .size = (uint32_t)*ret_used,
                                         .bytes = bytes,
                                         .n = *ret_used};
        return RPCRT_OK;
    }
    http_buffer_clear(&body->whole);
    code = start_gzip(body, ret_error);
    if (code == RPCRT_OK) {
        code =
            http_gzip_decompress_some(body->gzip, bytes, size, body->size_max,
                                      &body->whole, ret_used, ret_error);
    }
    deliver_whole(body, ret_piece);
    return code;
}

/* Consume payload bytes of an enveloped message, and return a piece if one is
 * available. */
static enum rpcrt_code
read_message(struct http_body *body, const uint8_t *bytes, size_t size,
             bool starts, bool *ret_found, struct http_piece *ret_piece,
             struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = RPCRT_OK;

    if (body->passthrough) {
        *ret_piece = (struct http_piece){.starts = starts,
                                         .ends = size == body->left,
                                         .size = body->left,
                                         .bytes = bytes,
                                         .n = size};
        *ret_found = true;
    } else if (size > 0) {
        code = buffer_bytes(body, true, bytes, size, ret_error);
    }
    body->left -= (uint32_t)size;
    if (code != RPCRT_OK || body->left > 0) {
        return code;
    }
    if (!body->passthrough) {
        /* A payload of zero bytes is an empty message, even if it is flagged as
         * compressed. */
        if (body->gzip != NULL && !http_gzip_ended(body->gzip)) {
            return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                    "a truncated compressed message");
        }
        deliver_whole(body, ret_piece);
        *ret_found = true;
    }
    body->n_head = 0;
    return RPCRT_OK;
}

enum rpcrt_code
http_body_read(struct http_body *body, const uint8_t *bytes, size_t size,
               size_t *ret_used, bool *ret_found, struct http_piece *ret_piece,
               struct rpcrt__error *ret_error)
{
    bool starts = false;
    enum rpcrt_code code;
    size_t used = 0;

    *ret_found = false;
    *ret_used = size;
    if (body->splits) {
        code = read_split(body, bytes, size, ret_used, ret_piece, ret_error);
        *ret_found = code == RPCRT_OK && ret_piece->n > 0;
        return code;
    }
    if (!body->enveloped) {
        return size == 0 ? RPCRT_OK
                         : read_bare(body, bytes, size, ret_found, ret_piece,
                                     ret_error);
    }
    if (body->delivered) {
        body->delivered = false;
        http_buffer_clear(&body->whole);
    }
    if (body->n_head < HTTP_ENVELOPE_SIZE) {
        used = HTTP_ENVELOPE_SIZE - body->n_head;
        used = used < size ? used : size;
        memcpy(body->head + body->n_head, bytes, used);
        body->n_head += (unsigned)used;
        if (body->n_head < HTTP_ENVELOPE_SIZE) {
            return RPCRT_OK;
        }
        starts = true;
        code = parse_envelope(body, ret_error);
        if (code != RPCRT_OK) {
            return code;
        }
    }
    size -= used;
    size = size < body->left ? size : body->left;
    *ret_used = used + size;
    return read_message(body, bytes + used, size, starts, ret_found, ret_piece,
                        ret_error);
}

enum rpcrt_code
http_body_end(struct http_body *body, bool *ret_found,
              struct http_piece *ret_piece, struct rpcrt__error *ret_error)
{
    *ret_found = false;
    if (body->enveloped) {
        return body->n_head == 0
                   ? RPCRT_OK
                   : rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                      "the body ends within a message");
    }
    if (body->passthrough) {
        if (body->left > 0) {
            return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                    "the body is shorter than its header says");
        }
        if (!body->delivered) { /* the body is empty */
            deliver_whole(body, ret_piece);
            *ret_found = true;
        }
        return RPCRT_OK;
    }
    if (body->gzip != NULL && !body->truncates &&
        !http_gzip_ended(body->gzip)) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a truncated compressed body");
    }
    if (!body->splits) {
        deliver_whole(body, ret_piece);
        *ret_found = true;
    }
    return RPCRT_OK;
}
