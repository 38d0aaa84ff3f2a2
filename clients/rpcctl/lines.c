#include "rpcctl/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHUNK ((size_t)16 << 10)

bool
lines_init(struct lines *lines, int fd, size_t size_max)
{
    *lines = (struct lines){.fd = fd, .size_max = size_max};
    if (pipe(lines->stop) != 0) {
        return false;
    }
    (void)fcntl(lines->stop[0], F_SETFD, FD_CLOEXEC);
    (void)fcntl(lines->stop[1], F_SETFD, FD_CLOEXEC);
    return true;
}

void
lines_set_text(struct lines *lines, char *text, size_t size)
{
    lines->data = text;
    lines->size = lines->capacity = size;
    lines->at_end = true;
}

void
lines_fini(struct lines *lines)
{
    (void)close(lines->stop[0]);
    (void)close(lines->stop[1]);
    free(lines->data);
}

void
lines_stop(struct lines *lines)
{
    (void)!write(lines->stop[1], "", 1);
}

/* Make space in the buffer for one more chunk. Returns false, and sets
 * `error`, if the pending value is too long or memory runs out. */
static bool
reserve_chunk(struct lines *lines)
{
    size_t left = lines->size - lines->start;
    char *grown;

    if (lines->start > 0) {
        memmove(lines->data, lines->data + lines->start, left);
        lines->start = 0;
        lines->size = left;
    }
    if (left > lines->size_max) {
        (void)snprintf(lines->too_long, sizeof lines->too_long,
                       "a request of more than %zu bytes", lines->size_max);
        lines->error = lines->too_long;
        return false;
    }
    if (lines->capacity - lines->size < CHUNK) {
        grown = realloc(lines->data, 2 * lines->capacity + CHUNK);
        if (grown == NULL) {
            lines->error = "out of memory";
            return false;
        }
        lines->data = grown;
        lines->capacity = 2 * lines->capacity + CHUNK;
    }
    return true;
}

/* Wait for more input and append it to the buffer. Returns false at the end of
 * the input, on an error, or after lines_stop(). */
static bool
read_more(struct lines *lines)
{
    struct pollfd files[] = {{lines->fd, POLLIN, 0},
                             {lines->stop[0], POLLIN, 0}};
    ssize_t size;

    if (!reserve_chunk(lines)) {
        return false;
    }
    do {
        if (poll(files, 2, -1) > 0 && files[1].revents != 0) {
            return false;
        }
        size = read(lines->fd, lines->data + lines->size, CHUNK);
    } while (size < 0 && (errno == EINTR || errno == EAGAIN));
    if (size < 0) {
        lines->error = strerror(errno);
    }
    lines->size += size > 0 ? (size_t)size : 0;
    return size > 0;
}

static bool
is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Advance past `size` bytes of the buffer, and track the line and column. */
static void
consume(struct lines *lines, size_t size)
{
    for (; size > 0; size--) {
        char c = lines->data[lines->start++];

        lines->n_lines += c == '\n';
        lines->n_characters =
            c == '\n' ? 0 : lines->n_characters + ((c & 0xc0) != 0x80);
    }
}

/* The state of the search for the end of a value. */
struct scan {
    size_t at;
    size_t depth; /* the nesting depth of braces and brackets */
    bool in_string;
    bool escaped;
};

/* Scan for the end of a value, and return true with its size in `scan->at`. A
 * newline inside a string also ends the value, so that a missing quote doesn't
 * swallow later lines. */
static bool
find_end(struct scan *scan, const char *text, size_t size)
{
    while (scan->at < size) {
        char c = text[scan->at];
        bool is_inside = scan->in_string || scan->depth > 0;

        if (is_inside ? scan->in_string && c == '\n' : is_space(c)) {
            return true;
        }
        scan->at++;
        if (scan->in_string) {
            scan->in_string = c != '"' || scan->escaped;
            scan->escaped = c == '\\' && !scan->escaped;
        } else if (c == '"') {
            scan->in_string = true;
        } else if (c == '{' || c == '[') {
            scan->depth++;
        } else if ((c == '}' || c == ']') && scan->depth > 0) {
            scan->depth--;
        }
        if (is_inside && !scan->in_string && scan->depth == 0) {
            return true;
        }
    }
    return false;
}

/* Skip a byte-order mark and the spaces before a value. Returns true if the buffer has all of it. */
static bool
has_value(struct lines *lines, struct scan *scan)
{
    if (lines->n_lines + lines->n_characters == 0 &&
        lines->size - lines->start >= 3 &&
        memcmp(lines->data + lines->start, "\xef\xbb\xbf", 3) == 0) {
        lines->start += 3;
        scan->at = 0;
    }
    while (lines->start < lines->size && is_space(lines->data[lines->start])) {
        consume(lines, 1);
    }
    return lines->start < lines->size &&
           find_end(scan, lines->data + lines->start,
                    lines->size - lines->start);
}

bool
lines_next(struct lines *lines, const char **ret_text, size_t *ret_size)
{
    struct scan scan = {.at = 0};

    while (!has_value(lines, &scan) && !lines->at_end) {
        lines->at_end = !read_more(lines);
    }
    if (lines->error != NULL || scan.at == 0) {
        return false;
    }
    *ret_text = lines->data + lines->start;
    *ret_size = scan.at;
    lines->number = lines->n_lines + 1;
    lines->offset = lines->n_characters;
    consume(lines, scan.at);
    return true;
}
