/*
 * Whole files in memory, for the inputs that inputs.py writes.
 */
#ifndef BENCH_SHAPES_FILES_H
#define BENCH_SHAPES_FILES_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct bytes {
    char *data;
    size_t size;
};

/** Read a file, or end the program. Release `data` with free(). */
struct bytes file_read(const char *path);

/** Write a file, or end the program. */
void file_write(const char *path, const void *data, size_t size);

#ifdef __cplusplus
}
#endif

#endif
