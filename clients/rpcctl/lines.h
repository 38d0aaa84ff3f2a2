/*
 * Reads JSON values in UTF-8 from a file, a pipe or a terminal as they arrive. A value
 * may span several lines, or share a line with others. Another thread can
 * interrupt the wait for input.
 */
#ifndef CLIENTS_RPCCTL_LINES_H
#define CLIENTS_RPCCTL_LINES_H

#include <stdbool.h>
#include <stddef.h>

struct lines {
    int fd;
    int stop[2]; /* a pipe; a byte written to it ends the input */
    char *data;
    size_t start; /* the offset in `data` of the first byte not yet returned */
    size_t size;
    size_t capacity;
    size_t size_max; /* the maximum size of one value in bytes; checked only
                        before each read */
    size_t n_lines;  /* the number of lines consumed so far */
    size_t number; /* the line on which the last value began, counted from 1 */
    size_t offset; /* the characters before that value on its line */
    size_t n_characters; /* the characters consumed of the current line */
    bool at_end;
    const char *error; /* why the input ended prematurely, or NULL */
    char too_long[56]; /* the buffer for the error message about an oversized
                          value */
};

/* Initialise a reader for `fd`. Returns false if out of memory or file
 * descriptors. */
bool lines_init(struct lines *lines, int fd, size_t size_max);

/* Make a text in UTF-8 the whole input of a new reader, which will free it. */
void lines_set_text(struct lines *lines, char *text, size_t size);

void lines_fini(struct lines *lines);

/* Make lines_next() treat the input as ended, even while it is waiting. Any
 * thread may call this. */
void lines_stop(struct lines *lines);

/* Wait for the next value, which stays valid until the next call. Text that
 * isn't JSON is returned too, and an unclosed bracket extends it over later
 * lines. Returns false at the end of the input or after an error. */
bool lines_next(struct lines *lines, const char **ret_text, size_t *ret_size);

#endif
