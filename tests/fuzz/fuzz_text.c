/*
 * Files that people write: UTF-16 is converted within the size that was
 * promised, and a text is cut into lines and trimmed within its bounds. The
 * first byte is ignored.
 */
#include "text/lines.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
decode(const uint8_t *data, size_t size)
{
    const char *name = rpcrt__utf16_name(data, size);
    char *text = malloc(RPCRT__DECODED_SIZE(size));
    size_t length = size;

    if (text == NULL ||
        (name != NULL &&
         rpcrt__utf16_decode(name, data, &length, text) == NULL &&
         (length >= RPCRT__DECODED_SIZE(size) || text[length] != '\0'))) {
        abort();
    }
    free(text);
}

static void
read_lines(const uint8_t *data, size_t size)
{
    char *copy = malloc(size);
    struct rpcrt__lines lines = {.file = NULL};
    unsigned number = 0;
    char line[40];

    if (copy == NULL) {
        abort();
    }
    memcpy(copy, data, size);
    lines.file = fmemopen(copy, size, "r");
    if (lines.file == NULL) {
        abort();
    }
    while (rpcrt__lines_next(&lines, line, sizeof line)) {
        const char *trimmed = rpcrt__text_trim(line);

        if (lines.number != ++number || trimmed < line ||
            strlen(trimmed) >= sizeof line || rpcrt__blank_size(trimmed) != 0) {
            abort();
        }
    }
    (void)fclose(lines.file);
    free(copy);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    decode(data + 1, size - 1);
    read_lines(data + 1, size - 1);
    return 0;
}
