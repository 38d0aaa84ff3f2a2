/*
 * Reads an argument's value, as bytes or as text: the argument itself, a file
 * (@FILE) or standard input (-).
 */
#include "lib/cli.h"
#include "text/decode.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Read an open file to its end. Returns false, after printing the error, if
 * that fails or the file has more than `size_max` bytes. */
static bool
file_read(const struct cli *cli, const char *name, FILE *file, size_t size_max,
          struct cli_bytes *ret_bytes)
{
    struct cli_bytes bytes = {NULL, 0};
    size_t capacity = 0;

    while (!feof(file) && !ferror(file) && bytes.size <= size_max) {
        size_t twice = capacity > 0 ? 2 * capacity : 4096;
        size_t larger = twice < size_max ? twice : size_max + 1;
        uint8_t *data = realloc(bytes.data, larger);

        if (data == NULL) {
            (void)cli_fail(cli, "%s: out of memory", name);
            free(bytes.data);
            return false;
        }
        bytes.data = data;
        capacity = larger;
        bytes.size += fread(data + bytes.size, 1, capacity - bytes.size, file);
    }
    if (ferror(file)) {
        (void)cli_fail(cli, "%s: %s", name, strerror(errno));
    } else if (bytes.size > size_max) {
        (void)cli_fail(cli, "%s: too large: the limit is %zu bytes", name,
                       size_max);
    } else {
        *ret_bytes = bytes;
        return true;
    }
    free(bytes.data);
    return false;
}

bool
cli_file(const struct cli *cli, const char *path, size_t size_max,
         struct cli_bytes *ret_bytes)
{
    FILE *file = fopen(path, "rbe");
    bool ok;

    if (file == NULL) {
        (void)cli_fail(cli, "%s: %s", path, strerror(errno));
        return false;
    }
    ok = file_read(cli, path, file, size_max, ret_bytes);
    (void)fclose(file);
    return ok;
}

bool
cli_input(const struct cli *cli, const char *path, size_t size_max,
          struct cli_bytes *ret_bytes)
{
    return strcmp(path, "-") == 0
               ? file_read(cli, "standard input", stdin, size_max, ret_bytes)
               : cli_file(cli, path, size_max, ret_bytes);
}

bool
cli_value(const struct cli *cli, const char *argument, size_t size_max,
          struct cli_bytes *ret_bytes)
{
    size_t size;

    if (strcmp(argument, "-") == 0) {
        return cli_input(cli, argument, size_max, ret_bytes);
    }
    if (argument[0] == '@' && argument[1] != '@') {
        return cli_file(cli, argument + 1, size_max, ret_bytes);
    }
    argument += argument[0] == '@' ? 1 : 0;
    size = strlen(argument);
    ret_bytes->data = malloc(size + 1);
    if (ret_bytes->data == NULL) {
        (void)cli_fail(cli, "out of memory");
        return false;
    }
    memcpy(ret_bytes->data, argument, size + 1);
    ret_bytes->size = size;
    return true;
}

static void
bytes_clear(struct cli_bytes *bytes)
{
    explicit_bzero(bytes->data, bytes->size);
    free(bytes->data);
}

bool
cli_decode(const struct cli *cli, const char *name, struct cli_bytes *bytes)
{
    const char *utf16 = rpcrt__utf16_name(bytes->data, bytes->size);
    struct cli_bytes text = {calloc(1, RPCRT__DECODED_SIZE(bytes->size) + 1),
                             bytes->size};
    const char *problem = NULL;
    size_t mark;

    if (text.data == NULL) {
        bytes_clear(bytes);
        (void)cli_fail(cli, "%s: out of memory", name);
        return false;
    }
    if (utf16 != NULL) {
        problem = rpcrt__utf16_decode(utf16, bytes->data, &text.size,
                                      (char *)text.data);
    } else if (text.size > 0) {
        memcpy(text.data, bytes->data, text.size);
    }
    bytes_clear(bytes);
    if (problem == NULL && memchr(text.data, '\0', text.size) != NULL) {
        problem = "not a text file; save it as UTF-8";
    }
    if (problem != NULL) {
        bytes_clear(&text);
        (void)cli_fail(cli, "%s: %s", name, problem);
        return false;
    }
    mark = text.size - strlen(rpcrt__text_skip_mark((char *)text.data));
    text.size -= mark;
    memmove(text.data, text.data + mark, text.size);
    memset(text.data + text.size, 0, mark);
    *bytes = text;
    return true;
}

bool
cli_text(const struct cli *cli, const char *argument, size_t size_max,
         struct cli_bytes *ret_text)
{
    return cli_value(cli, argument, size_max, ret_text) &&
           cli_decode(cli,
                      argument[0] == '@'           ? argument + 1
                      : strcmp(argument, "-") == 0 ? "standard input"
                                                   : argument,
                      ret_text);
}
