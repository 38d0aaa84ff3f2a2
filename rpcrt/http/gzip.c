/*
 * Compressing and decompressing messages, with zlib.
 */
#include "http/body.h"

#include "core/alloc.h"
#define ZLIB_CONST
#include <zlib.h>

/* zlib's windowBits for a 32 KiB window in the zlib and gzip formats. */
#define ZLIB_WINDOW 15
#define GZIP_WINDOW (ZLIB_WINDOW + 16)
/* The fastest compression level, because responses are compressed on the loop's
 * thread. */
#define GZIP_LEVEL 1
#define STEP_SIZE (16u << 10)

struct http_gzip {
    z_stream stream;
    const char *format; /* its name, for errors */
    bool compresses;
    bool ended;
};

static void *
alloc_block(void *arg, unsigned n, unsigned size)
{
    (void)arg;
    return rpcrt__calloc(n, size);
}

static void
free_block(void *arg, void *block)
{
    (void)arg;
    rpcrt__free(block);
}

static struct http_gzip *
create(bool compresses, int window, const char *format)
{
    struct http_gzip *gzip = rpcrt__calloc(1, sizeof *gzip);
    int rc;

    if (gzip == NULL) {
        return NULL;
    }
    gzip->format = format;
    gzip->compresses = compresses;
    gzip->stream.zalloc = alloc_block;
    gzip->stream.zfree = free_block;
    rc = compresses ? deflateInit2(&gzip->stream, GZIP_LEVEL, Z_DEFLATED,
                                   window, 8, Z_DEFAULT_STRATEGY)
                    : inflateInit2(&gzip->stream, window);
    if (rc != Z_OK) {
        rpcrt__free(gzip);
        return NULL;
    }
    return gzip;
}

struct http_gzip *
http_gzip_new(bool compresses)
{
    return create(compresses, GZIP_WINDOW, "gzip");
}

struct http_gzip *
http_gzip_new_for_deflate(void)
{
    return create(false, ZLIB_WINDOW, "deflate");
}

void
http_gzip_free(struct http_gzip *gzip)
{
    if (gzip == NULL) {
        return;
    }
    if (gzip->compresses) {
        (void)deflateEnd(&gzip->stream);
    } else {
        (void)inflateEnd(&gzip->stream);
    }
    rpcrt__free(gzip);
}

static void
set_input(z_stream *stream, const uint8_t *bytes, size_t size)
{
    stream->next_in = bytes;
    stream->avail_in = (uInt)size;
}

bool
http_gzip_compress(struct http_gzip *gzip, const uint8_t *bytes, size_t size,
                   bool last, struct http_buffer *out)
{
    z_stream *stream = &gzip->stream;
    int rc = Z_OK;

    set_input(stream, bytes, size);
    do {
        uint8_t *at = http_buffer_reserve(out, STEP_SIZE);

        if (at == NULL) {
            return false;
        }
        stream->next_out = at;
        stream->avail_out = STEP_SIZE;
        rc = deflate(stream, last ? Z_FINISH : Z_NO_FLUSH);
        http_buffer_extend(out, STEP_SIZE - stream->avail_out);
    } while (rc == Z_OK && (stream->avail_out == 0 || last));
    return !last || (rc == Z_STREAM_END && deflateReset(stream) == Z_OK);
}

bool
http_gzip_ended(struct http_gzip *gzip)
{
    if (gzip->ended) {
        gzip->ended = false;
        (void)inflateReset(&gzip->stream);
    }
    return gzip->stream.total_in == 0;
}

static enum rpcrt_code
no_memory(struct rpcrt__error *ret_error)
{
    return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                            "no memory to unpack a message");
}

/* Run zlib once, with room for `capacity` more bytes in `out`. */
static enum rpcrt_code
inflate_step(struct http_gzip *gzip, size_t capacity, struct http_buffer *out,
             struct rpcrt__error *ret_error)
{
    z_stream *stream = &gzip->stream;
    int rc;

    (void)http_gzip_ended(gzip); /* gzip data may have several members */
    stream->next_out = http_buffer_reserve(out, capacity);
    if (stream->next_out == NULL) {
        return no_memory(ret_error);
    }
    stream->avail_out = (uInt)capacity;
    rc = inflate(stream, Z_NO_FLUSH);
    http_buffer_extend(out, capacity - stream->avail_out);
    gzip->ended = rc == Z_STREAM_END;
    if (rc == Z_MEM_ERROR) {
        return no_memory(ret_error);
    }
    /* Z_BUF_ERROR only means that zlib needs more input. */
    if (rc != Z_OK && rc != Z_STREAM_END && rc != Z_BUF_ERROR) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "a message marked as %s is not valid %s",
                                gzip->format, gzip->format);
    }
    return RPCRT_OK;
}

enum rpcrt_code
http_gzip_decompress(struct http_gzip *gzip, const uint8_t *bytes, size_t size,
                     size_t size_max, struct http_buffer *out,
                     struct rpcrt__error *ret_error)
{
    z_stream *stream = &gzip->stream;
    enum rpcrt_code code = RPCRT_OK;

    set_input(stream, bytes, size);
    while (code == RPCRT_OK &&
           (stream->avail_in > 0 || (stream->avail_out == 0 && !gzip->ended))) {
        code = inflate_step(gzip, STEP_SIZE, out, ret_error);
        if (http_buffer_size(out) > size_max) {
            return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                    "a message of more than %zu bytes after "
                                    "decompression (message_size_max)",
                                    size_max);
        }
    }
    return code;
}

enum rpcrt_code
http_gzip_decompress_some(struct http_gzip *gzip, const uint8_t *bytes,
                          size_t size, size_t capacity, struct http_buffer *out,
                          size_t *ret_used, struct rpcrt__error *ret_error)
{
    enum rpcrt_code code;

    set_input(&gzip->stream, bytes, size);
    code = inflate_step(gzip, capacity, out, ret_error);
    *ret_used = size - gzip->stream.avail_in;
    return code;
}
