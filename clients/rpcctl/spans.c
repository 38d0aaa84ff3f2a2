/*
 * Splits logs into lines, and collects the spans in those lines.
 */
#define _GNU_SOURCE /* reallocarray(), before glibc 2.29 */
#include "rpcctl/spans.h"
#include "text/decode.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void
spans_id_format(const uint8_t *id, size_t size, char ret_text[SPANS_ID_SIZE])
{
    for (size_t i = 0; i < size; i++) {
        *ret_text++ = "0123456789abcdef"[id[i] >> 4];
        *ret_text++ = "0123456789abcdef"[id[i] & 15];
    }
    *ret_text = '\0';
}

static bool
items_reserve(struct spans *spans)
{
    size_t capacity = 2 * spans->capacity + 64;
    struct span *items;

    if (spans->n_items < spans->capacity) {
        return true;
    }
    items = reallocarray(spans->items, capacity, sizeof *items);
    if (items != NULL) {
        spans->items = items;
        spans->capacity = capacity;
    }
    return items != NULL;
}

static bool
span_keep(struct spans *spans, struct span span)
{
    const char **texts[] = {&span.program, &span.method, &span.message};
    char *at;

    if (span.program[0] == '\0') {
        span.program = spans->name;
    }
    span.texts = items_reserve(spans)
                     ? malloc(strlen(span.program) + strlen(span.method) +
                              strlen(span.message) + 3)
                     : NULL;
    if (span.texts == NULL) {
        return false;
    }
    at = span.texts;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        size_t size = strlen(*texts[i]) + 1;

        *texts[i] = memcpy(at, *texts[i], size);
        at += size;
    }
    spans->items[spans->n_items++] = span;
    return true;
}

static void
line_end(struct spans *spans)
{
    char id[SPANS_ID_SIZE];
    enum spans_line kind;
    struct span span;
    ptrdiff_t mark;

    spans->line[spans->length] = '\0';
    spans->length = 0;
    mark = rpcrt__text_skip_mark(spans->line) - spans->line;
    kind = spans_line_parse(spans->line + mark, &span);
    spans->n_damaged += kind == SPANS_DAMAGED;
    if (kind != SPANS_SPAN) {
        return;
    }
    spans->n_seen++;
    spans_id_format(span.trace.trace_id, sizeof span.trace.trace_id, id);
    if ((spans->id == NULL || strncmp(id, spans->id, strlen(spans->id)) == 0) &&
        !span_keep(spans, span)) {
        spans->no_memory = true;
    }
}

/* Split text into lines. A zero byte also ends a line, because a crash
 * or logrotate can leave a hole in a log. */
void
spans_log_add(struct spans *spans, const void *bytes, size_t size)
{
    const char *text = bytes;

    for (size_t i = 0; i < size; i++) {
        if (text[i] != '\n' && text[i] != '\r' && text[i] != '\0') {
            spans->line[spans->length] = text[i];
            spans->length += spans->length + 1 < sizeof spans->line;
        } else if (spans->length > 0) {
            line_end(spans);
        }
    }
}

/* The default program name comes from the path: "/var/log/shop.log.1" gives
 * "shop". */
void
spans_log_begin(struct spans *spans, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;

    (void)snprintf(spans->name, sizeof spans->name, "%.*s",
                   (int)strcspn(name, "."), name);
    spans_text_clean(spans->name, sizeof spans->name - 1);
}

void
spans_log_end(struct spans *spans)
{
    spans_log_add(spans, "\n", 1);
}

static int
traces_compare(const struct span *a, const struct span *b)
{
    return memcmp(a->trace.trace_id, b->trace.trace_id,
                  sizeof a->trace.trace_id);
}

static int
ids_compare(const void *left, const void *right)
{
    const struct span *a = left;
    const struct span *b = right;
    int order = traces_compare(a, b);

    return order != 0 ? order
                      : memcmp(a->trace.span_id, b->trace.span_id,
                               sizeof a->trace.span_id);
}

void
spans_sort(struct spans *spans)
{
    struct span *items = spans->items;
    size_t n = 0;

    if (spans->n_items == 0) {
        return;
    }
    qsort(items, spans->n_items, sizeof *items, ids_compare);
    for (size_t i = 0; i < spans->n_items; i++) {
        if (n > 0 && ids_compare(&items[n - 1], &items[i]) == 0) {
            free(items[i].texts);
        } else {
            items[n++] = items[i];
        }
    }
    spans->n_items = n;
}

size_t
spans_trace_size(const struct spans *spans, size_t first)
{
    size_t end = first + 1;

    while (end < spans->n_items &&
           traces_compare(&spans->items[first], &spans->items[end]) == 0) {
        end++;
    }
    return end - first;
}

void
spans_free(struct spans *spans)
{
    for (size_t i = 0; i < spans->n_items; i++) {
        free(spans->items[i].texts);
    }
    free(spans->items);
}
