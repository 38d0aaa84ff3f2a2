#include "text/lines.h"

#include <errno.h>
#include <string.h>

#define FILE_SIZE_MAX (1u << 20)

/* -- blanks ---------------------------------------------------------------- */

size_t
rpcrt__blank_size(const char *text)
{
    /* Unicode spaces and separators, including non-breaking ones, and invisible
     * marks: direction marks, the word joiner and the byte-order mark. */
    static const char *const others[] = {
        "\xc2\xa0",     "\xe1\x9a\x80", "\xe2\x80\x80", "\xe2\x80\x81",
        "\xe2\x80\x82", "\xe2\x80\x83", "\xe2\x80\x84", "\xe2\x80\x85",
        "\xe2\x80\x86", "\xe2\x80\x87", "\xe2\x80\x88", "\xe2\x80\x89",
        "\xe2\x80\x8a", "\xe2\x80\x8b", "\xe2\x80\x8e", "\xe2\x80\x8f",
        "\xe2\x80\xa8", "\xe2\x80\xa9", "\xe2\x80\xaa", "\xe2\x80\xac",
        "\xe2\x80\xad", "\xe2\x80\xaf", "\xe2\x81\x9f", "\xe2\x81\xa0",
        "\xe3\x80\x80", "\xef\xbb\xbf"};
    size_t i;

    if (text[0] == ' ' || (text[0] >= '\t' && text[0] <= '\r')) {
        return 1;
    }
    for (i = 0; (text[0] & 0x80) != 0 && i < sizeof(others) / sizeof(others[0]);
         i++) {
        if (strncmp(text, others[i], strlen(others[i])) == 0) {
            return strlen(others[i]);
        }
    }
    return 0;
}

char *
rpcrt__text_trim(char *text)
{
    char *end;
    char *at;
    size_t blank;

    while ((blank = rpcrt__blank_size(text)) > 0) {
        text += blank;
    }
    for (at = end = text; *at != '\0'; at += blank > 0 ? blank : 1) {
        blank = rpcrt__blank_size(at);
        if (blank == 0) {
            end = at + 1;
        }
    }
    *end = '\0';
    return text;
}

/* -- lines ----------------------------------------------------------------- */

/* Append one decoded character to a line of `*length` bytes. Returns false if
 * the character ends the line, or on an error, which sets `lines->problem`. */
static bool
line_add(struct rpcrt__lines *lines, const char *bytes, size_t n,
         char *ret_line, size_t size, size_t *length)
{
    bool after_cr = lines->after_cr;

    lines->after_cr = n == 1 && bytes[0] == '\r';
    if (n == 1 && (bytes[0] == '\r' || bytes[0] == '\n')) {
        return after_cr && bytes[0] == '\n' && *length == 0;
    }
    if (memchr(bytes, '\0', n) != NULL) {
        lines->problem = "not a text";
        return false;
    }
    if (*length + n >= size) {
        (void)snprintf(lines->too_long, sizeof lines->too_long,
                       "the line has more than %zu bytes", size - 1);
        lines->problem = lines->too_long;
        return false;
    }
    memcpy(ret_line + *length, bytes, n);
    *length += n;
    return true;
}

/* Read up to `size` bytes, and return how many. Returns 0 beyond the file's limit,
 * which sets `lines->problem`. */
static size_t
bytes_read(struct rpcrt__lines *lines, void *ret_bytes, size_t size)
{
    size_t n = fread(ret_bytes, 1, size, lines->file);

    lines->size += n;
    if (lines->size > FILE_SIZE_MAX) {
        lines->problem = "the file is too large: the limit is 1 MiB";
        return 0;
    }
    return n;
}

/* Read the next byte of UTF-8, or convert the next character of UTF-16. Returns
 * its size, or 0 at the end of the file or after an error. */
static size_t
character_read(struct rpcrt__lines *lines,
               char ret_bytes[RPCRT__DECODED_SIZE(4)])
{
    unsigned char units[4];
    size_t n;

    if (lines->utf16 == NULL) {
        return bytes_read(lines, ret_bytes, 1);
    }
    n = bytes_read(lines, units, 2);
    /* A high surrogate is the first of two units. */
    if (n == 2 &&
        (units[strcmp(lines->utf16, "UTF-16LE") == 0] & 0xfc) == 0xd8) {
        n += bytes_read(lines, units + 2, 2);
    }
    if (n > 0 && lines->problem == NULL) {
        lines->problem =
            rpcrt__utf16_decode(lines->utf16, units, &n, ret_bytes);
    }
    return lines->problem == NULL ? n : 0;
}

/* Drop the first line's bytes so far if they are a byte-order mark. */
static void
mark_drop(struct rpcrt__lines *lines, char *line, size_t *length)
{
    line[*length] = '\0';
    lines->utf16 = rpcrt__utf16_name(line, *length);
    lines->marked = lines->utf16 != NULL || rpcrt__text_skip_mark(line) != line;
    *length = lines->marked ? 0 : *length;
}

bool
rpcrt__lines_next(struct rpcrt__lines *lines, char *ret_line, size_t size)
{
    char bytes[RPCRT__DECODED_SIZE(4)];
    size_t length = 0;
    size_t n = 0;

    lines->number++;
    lines->marked = false;
    while (lines->problem == NULL && (n = character_read(lines, bytes)) > 0 &&
           line_add(lines, bytes, n, ret_line, size, &length)) {
        if (lines->number == 1 && !lines->marked) {
            mark_drop(lines, ret_line, &length);
        }
    }
    if (n == 0 && lines->problem == NULL && ferror(lines->file) != 0) {
        lines->problem = strerror(errno);
    }
    ret_line[length] = '\0';
    return lines->problem == NULL && (n > 0 || length > 0);
}

char *
rpcrt__word_next(char **line)
{
    char *word = *line;
    size_t blank;
    char *end;

    while ((blank = rpcrt__blank_size(word)) > 0) {
        word += blank;
    }
    for (end = word; *end != '\0' && rpcrt__blank_size(end) == 0; end++) {
    }
    blank = rpcrt__blank_size(end);
    *end = '\0';
    *line = end + blank;
    return end == word ? NULL : word;
}
