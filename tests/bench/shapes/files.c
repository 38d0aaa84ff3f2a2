#include "bench/shapes/files.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

static _Noreturn void
fail(const char *path)
{
    perror(path);
    _Exit(1);
}

struct bytes
file_read(const char *path)
{
    FILE *file = fopen(path, "rb");
    struct stat status;
    struct bytes bytes;

    if (file == NULL || fstat(fileno(file), &status) != 0) {
        fail(path);
    }
    bytes.size = (size_t)status.st_size;
    bytes.data = malloc(bytes.size + 1);
    if (bytes.data == NULL ||
        fread(bytes.data, 1, bytes.size, file) != bytes.size) {
        fail(path);
    }
    (void)fclose(file);
    return bytes;
}

void
file_write(const char *path, const void *data, size_t size)
{
    FILE *file = fopen(path, "wb");

    if (file == NULL || fwrite(data, 1, size, file) != size ||
        fclose(file) != 0) {
        fail(path);
    }
}
