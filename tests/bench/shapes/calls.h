/*
 * What a library implements to take part in the benchmark of whole calls. calls.c has main().
 *
 * The programs are subjects (bench/subject.h). A client's SECONDS is the deadline of each call.
 */
#ifndef BENCH_SHAPES_CALLS_H
#define BENCH_SHAPES_CALLS_H

#include "bench/shapes/files.h"
#include "bench/subject.h"

#ifdef __cplusplus
extern "C" {
#endif

/** Return the library's name and version. */
const char *calls_name(void);

/** Serve shapes.Boxes until the input ends. */
void calls_serve(const struct subject_args *args);

/** Make the client's channel. `args` stays valid. */
void calls_connect(const struct subject_args *args);

/** Make n channels, one after the other. Make one call on each, and free it. */
void calls_dial(unsigned n);

/** Decode the shapes.Box that later calls send. */
void calls_load(const struct bytes *binary);

/*
 * Each of these returns when all its work is done, and ends the program if a call fails.
 *
 * n            the number of calls, or of messages in the one stream
 * result_path  NULL, or a file for the encoded reply
 */
void calls_echo(unsigned n, const char *result_path);
void calls_pour(unsigned n, const char *result_path);
void calls_sink(unsigned n);

#ifdef __cplusplus
}
#endif

#endif
