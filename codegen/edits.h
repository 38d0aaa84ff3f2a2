/*
 * Edits of protoc-gen-c's output. A source has thousands of declarations, so it must
 * be neither searched nor copied once for each. An index finds the declarations, and
 * the edits are collected, and then applied together.
 */
#ifndef CODEGEN_EDITS_H
#define CODEGEN_EDITS_H

#include "memory.h"

#include <string.h>

/* Set `pool` and `source`, and leave the rest zero. */
struct edits {
    struct pool *pool;
    const char *source;
    struct edit *items;
    size_t n_items;
    size_t capacity;
};

/* Replace the `size` bytes at `at`, which points into the source, with `text`. That
 * isn't copied. Of several insertions at one place, the latest comes first. */
void edits_add(struct edits *edits, const char *at, size_t size,
               const char *text);

/* Return the edited source. Without edits, that is the source itself. */
const char *edits_apply(struct edits *edits);

/* Search like strstr(), but pass on the NULL of an earlier search. */
static inline const char *
edits_search(const char *text, const char *wanted)
{
    return text == NULL ? NULL : strstr(text, wanted);
}

/* The places in a source that follow one keyword, sorted by the rest of their lines. */
struct edits_index {
    const char **places;
    size_t n_places;
};

struct edits_index edits_index(const struct edits *edits, const char *keyword);

/* Return the place that begins with `name`, or NULL. Only its last character may be a
 * newline. */
const char *edits_find(struct edits_index index, const char *name);

#endif
