#include "http/compressor.h"

#include "core/alloc.h"
#include <zstd.h>

/* The fastest ordinary level, because replies are compressed on the loop's thread. */
#define LEVEL 1
/* gzip's window of 32 KiB keeps the state at about 300 kB, as for gzip. The level's
 * own window takes 1.4 MB, and hardly shrinks JSON any further. */
#define WINDOW_LOG 15
#define STEP_SIZE (16u << 10)

struct http_compressor {
    enum http_coding coding;
    struct http_gzip *gzip;
    ZSTD_CCtx *zstd;
    bool in_frame; /* zstd has a part of a message */
};

/* -- zstd ------------------------------------------------------------------ */

/* libzstd uses malloc(). Its API for another allocator is experimental, and isn't
 * meant for programs that link the shared library. */
static ZSTD_CCtx *
zstd_new(void)
{
    ZSTD_CCtx *zstd = ZSTD_createCCtx();

    if (zstd != NULL) {
        /* These fail only for a value that is out of range. */
        (void)ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, LEVEL);
        (void)ZSTD_CCtx_setParameter(zstd, ZSTD_c_windowLog, WINDOW_LOG);
    }
    return zstd;
}

static bool
zstd_add(struct http_compressor *compressor, const uint8_t *bytes, size_t size,
         size_t left, struct http_buffer *out)
{
    ZSTD_inBuffer input = {bytes, size, 0};
    size_t unflushed;

    /* Put the size into the frame: some decoders can't do without it. */
    if (!compressor->in_frame && ZSTD_isError(ZSTD_CCtx_setPledgedSrcSize(
                                     compressor->zstd, size + left))) {
        return false;
    }
    compressor->in_frame = left > 0;
    do {
        ZSTD_outBuffer output = {http_buffer_reserve(out, STEP_SIZE), STEP_SIZE,
                                 0};

        if (output.dst == NULL) {
            return false;
        }
        unflushed =
            ZSTD_compressStream2(compressor->zstd, &output, &input,
                                 left > 0 ? ZSTD_e_continue : ZSTD_e_end);
        if (ZSTD_isError(unflushed)) {
            return false;
        }
        http_buffer_extend(out, output.pos);
    } while (left > 0 ? input.pos < size : unflushed > 0);
    return true;
}

/* -- either coding --------------------------------------------------------- */

struct http_compressor *
http_compressor_new(enum http_coding coding, struct http_compressor *spare)
{
    struct http_compressor *compressor;

    if (spare != NULL && spare->coding == coding) {
        return spare;
    }
    http_compressor_free(spare);
    compressor = rpcrt__calloc(1, sizeof *compressor);
    if (compressor == NULL) {
        return NULL;
    }
    compressor->coding = coding;
    if (coding == HTTP_ZSTD) {
        compressor->zstd = zstd_new();
    } else {
        compressor->gzip = http_gzip_new(true);
    }
    if (compressor->zstd == NULL && compressor->gzip == NULL) {
        rpcrt__free(compressor);
        return NULL;
    }
    return compressor;
}

void
http_compressor_free(struct http_compressor *compressor)
{
    if (compressor != NULL) {
        (void)ZSTD_freeCCtx(compressor->zstd);
        http_gzip_free(compressor->gzip);
        rpcrt__free(compressor);
    }
}

bool
http_compressor_add(struct http_compressor *compressor,
                    enum http_gzip_effort effort, const uint8_t *bytes,
                    size_t size, size_t left, struct http_buffer *out)
{
    return compressor->coding == HTTP_ZSTD
               ? zstd_add(compressor, bytes, size, left, out)
               : http_gzip_compress(compressor->gzip, effort, bytes, size,
                                    left == 0, out);
}
