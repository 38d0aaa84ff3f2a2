/*
 * What a library implements to take part in the codec benchmark. codec.c has main().
 */
#ifndef BENCH_SHAPES_CODEC_H
#define BENCH_SHAPES_CODEC_H

#include "bench/shapes/files.h"

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

enum codec_operation {
    CODEC_DECODE,
    CODEC_ENCODE,
    CODEC_STREAM, /* encode for a stream; only rpcrt does that differently */
    CODEC_PARSE,  /* JSON */
    CODEC_PRINT,
    CODEC_COPY,
    CODEC_BUILD /* field by field; not with upb, or other schemas */
};

/* One shapes.Box in both formats. */
struct codec_input {
    struct bytes binary;
    struct bytes json;
};

/** Return the library's name and version. */
const char *codec_name(void);

/** Decode the message that later operations encode, print, copy and build again. */
bool codec_load(const struct codec_input *input);

/**
 * Run one operation, and release its memory as a call would.
 *
 * result_path  NULL, or a file for the result: JSON for CODEC_PRINT, otherwise binary
 */
bool codec_run(enum codec_operation operation, const struct codec_input *input,
               const char *result_path);

#ifdef __cplusplus
}
#endif

#endif
