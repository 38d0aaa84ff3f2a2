/*
 * Spans for rpcctl trace, from the logs that rpcrt_logger_span() writes.
 * spans_line.c and spans.c parse them, and spans_tree.c arranges them in a
 * tree. These files do no I/O.
 */
#ifndef CLIENTS_RPCCTL_SPANS_H
#define CLIENTS_RPCCTL_SPANS_H

#include <rpcrt/trace.h>

/* The size of the line buffer. The rest of a longer line is ignored. */
#define SPANS_LINE_SIZE (64u << 10)
/* The exclusive upper limit of times in microseconds, which is in the year
 * 2255. */
#define SPANS_US_LIMIT (INT64_C(1) << 53)
#define SPANS_ID_SIZE 33u

/* One logged call. Its strings are UTF-8 without control characters. */
struct span {
    struct rpcrt_trace trace;
    int64_t start_us;
    int64_t us;
    const char *program;
    const char *method;
    const char *message;
    char *texts; /* the allocation that holds the three strings, if the span is
                    in a struct spans; otherwise NULL */
    enum rpcrt_code code;
    bool server;
};

/* -- one line: spans_line.c ------------------------------------------------ */

enum spans_line { SPANS_OTHER, SPANS_DAMAGED, SPANS_SPAN };

/* Parse the span in a log line, and return the kind of line. The line is
 * overwritten, and the span's strings point into it. `program` is "" if the
 * line names none. */
enum spans_line spans_line_parse(char *line, struct span *ret_span);

/* Replace invalid UTF-8 and control characters in place, and truncate the text
 * to at most `length_max` bytes. */
void spans_text_clean(char *text, size_t length_max);

/* -- logs: spans.c --------------------------------------------------------- */

/* The spans collected from logs, and the parser's state. Initialise it to
 * zero. */
struct spans {
    const char *id; /* keep only traces whose id starts with this prefix; NULL:
                       keep all */
    struct span *items;
    size_t n_items;
    size_t capacity;
    size_t n_seen; /* the number of valid spans, including those that weren't
                      kept */
    size_t n_damaged;
    bool no_memory;

    char name[64]; /* the program name for lines that have none, from the log's
                      file name */
    size_t length;
    char line[SPANS_LINE_SIZE];
};

/* Parse a log in UTF-8: begin it, add its bytes in pieces of any size, and end it. */
void spans_log_begin(struct spans *spans, const char *path);
void spans_log_add(struct spans *spans, const void *bytes, size_t size);
void spans_log_end(struct spans *spans);

/* Sort the spans by trace id and span id, and drop duplicates. Call this after
 * the last log. */
void spans_sort(struct spans *spans);

/* Return the number of spans in the trace that begins at `items[first]`. */
size_t spans_trace_size(const struct spans *spans, size_t first);

void spans_free(struct spans *spans);

/* Format an id of up to 16 bytes in hexadecimal. */
void spans_id_format(const uint8_t *id, size_t size,
                     char ret_text[SPANS_ID_SIZE]);

/* -- one trace: spans_tree.c ----------------------------------------------- */

struct spans_row {
    const struct span *span;
    struct spans_row *parent; /* NULL if the span is a root, or its parent is in
                                 no log */
    struct spans_row *child;  /* the child that started first */
    struct spans_row *sibling;
    size_t depth;
    int64_t start_us; /* the start time, corrected for clock skew */
    size_t visit;
};

struct spans_tree {
    struct spans_row *rows; /* allocated; the caller frees it */
    struct spans_row *first;
    size_t n_rows;
    int64_t start_us;
    int64_t us;
};

/* Build the tree of one trace from its sorted spans; `n` must be at least 1.
 * Returns false if out of memory. */
bool spans_tree_build(const struct span *items, size_t n,
                      struct spans_tree *ret_tree);

/* Return the next row in depth-first order, as a waterfall shows them, or NULL
 * after the last. */
struct spans_row *spans_row_next(const struct spans_row *row);

#endif
