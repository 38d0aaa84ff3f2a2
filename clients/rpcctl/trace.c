/*
 * rpcctl trace: read logs, choose one of their traces and draw it, or list them.
 */
#include "rpcctl/rpcctl.h"

#include "lib/output.h"
#include "rpcctl/waterfall.h"
#include "text/decode.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

static struct {
    const char *id;
    const char *method;
    bool list;
    bool slowest;
} options;

/* -- reading --------------------------------------------------------------- */

/* Parse --id, a hexadecimal prefix or a whole traceparent, into lower-case
 * digits. Returns false if it is neither. */
static bool
id_read(const char *text, char ret_id[SPANS_ID_SIZE])
{
    struct rpcrt_trace trace;
    size_t n = strspn(text, "0123456789abcdefABCDEF");

    if (rpcrt_trace_parse(text, &trace)) {
        spans_id_format(trace.trace_id, sizeof trace.trace_id, ret_id);
        return true;
    }
    if (n == 0 || n >= SPANS_ID_SIZE || text[n] != '\0') {
        return false;
    }
    for (size_t i = 0; i <= n; i++) {
        ret_id[i] = (char)tolower((unsigned char)text[i]);
    }
    return true;
}

#define PIECE_SIZE 16384u
#define LOG_SIZE_MAX (UINT64_C(1) << 30) /* after decompression */

/* Add a piece of a log in UTF-16. `bytes` has room for one more unit, in case the
 * piece ends inside a character. Returns NULL, or what went wrong. */
static const char *
utf16_add(struct spans *spans, gzFile file, const char *utf16,
          unsigned char bytes[PIECE_SIZE + 2], size_t size)
{
    size_t high = PIECE_SIZE - (strcmp(utf16, "UTF-16LE") == 0 ? 1 : 2);
    char text[RPCRT__DECODED_SIZE(PIECE_SIZE + 2)];
    const char *problem;

    if (size == PIECE_SIZE && (bytes[high] & 0xfc) == 0xd8 &&
        gzread(file, bytes + size, 2) == 2) {
        size += 2;
    }
    size -= size % 2; /* a log may be cut anywhere */
    problem = rpcrt__utf16_decode(utf16, bytes, &size, text);
    if (problem == NULL) {
        spans_log_add(spans, text, size);
    }
    return problem;
}

/* Add all of a log. Returns NULL, or what went wrong. */
static const char *
log_add(struct spans *spans, gzFile file)
{
    unsigned char bytes[PIECE_SIZE + 2];
    const char *problem = NULL;
    const char *utf16 = NULL;
    uint64_t total = 0;
    int size = 0;

    while (problem == NULL && !spans->no_memory &&
           (size = gzread(file, bytes, PIECE_SIZE)) > 0) {
        utf16 = total == 0 ? rpcrt__utf16_name(bytes, (size_t)size) : utf16;
        total += (uint64_t)size;
        if (total > LOG_SIZE_MAX) {
            problem = "too large: the limit is 1 GiB; pick its spans with "
                      "grep start_us";
        } else if (utf16 != NULL) {
            problem = utf16_add(spans, file, utf16, bytes, (size_t)size);
        } else {
            spans_log_add(spans, bytes, (size_t)size);
        }
    }
    if (size < 0) {
        const char *why = strerror(errno);
        int error;

        (void)gzerror(file, &error);
        return error == Z_ERRNO ? why : "can't be decompressed";
    }
    return problem;
}

/* Read the spans of one log, and return 0 or the exit code. zlib passes
 * uncompressed data through, and reads a truncated file as far as it goes. */
static int
log_read(const struct cli *cli, struct spans *spans, const char *path)
{
    gzFile file = strcmp(path, "-") == 0 ? gzdopen(dup(STDIN_FILENO), "rb")
                                         : gzopen(path, "rb");
    const char *problem;

    if (file == NULL) {
        return cli_fail(cli, "%s: %s", path, strerror(errno));
    }
    spans_log_begin(spans, path);
    problem = log_add(spans, file);
    spans_log_end(spans);
    (void)gzclose(file);
    if (problem != NULL) {
        return cli_fail(cli, "%s: %s", path, problem);
    }
    return spans->no_memory
               ? cli_fail(cli, "out of memory; choose a trace with --id")
               : 0;
}

/* -- choosing -------------------------------------------------------------- */

struct summary {
    const struct span *items;
    size_t n_items;
    const struct span *root;
    int64_t start_us;
    int64_t us;
    bool nested; /* a server in the trace made calls of its own */
};

static bool
has_method(const struct span *items, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        const char *method = items[i].method;

        if (strcmp(method, name) == 0 ||
            strcmp(method + (method[0] == '/'), name) == 0 ||
            rpcctl_ends_with(method, name)) {
            return true;
        }
    }
    return false;
}

static bool
summarize(const struct span *items, size_t n, struct summary *ret_summary)
{
    struct spans_tree tree;

    if (!spans_tree_build(items, n, &tree)) {
        return false;
    }
    *ret_summary = (struct summary){.items = items,
                                    .n_items = n,
                                    .root = tree.first->span,
                                    .start_us = tree.start_us,
                                    .us = tree.us};
    for (size_t i = 0; i < n; i++) {
        ret_summary->nested |= items[i].server && tree.rows[i].child != NULL;
    }
    free(tree.rows);
    return true;
}

/* Order traces by start time, or with --slowest by duration, both ascending. */
static int
summaries_compare(const void *left, const void *right)
{
    const struct summary *a = left;
    const struct summary *b = right;

    if (options.slowest && a->us != b->us) {
        return a->us < b->us ? -1 : 1;
    }
    if (a->start_us != b->start_us) {
        return a->start_us < b->start_us ? -1 : 1;
    }
    return (a->items > b->items) - (a->items < b->items);
}

/* Return a sorted array of the traces that match the flags, which the caller
 * frees. Returns NULL if out of memory. */
static struct summary *
summaries_new(const struct spans *spans, size_t *ret_n)
{
    struct summary *all;
    size_t n = 0;

    for (size_t i = 0; i < spans->n_items; i += spans_trace_size(spans, i)) {
        n++;
    }
    all = calloc(n + 1, sizeof *all);
    *ret_n = 0;
    for (size_t i = 0; all != NULL && i < spans->n_items; i += n) {
        n = spans_trace_size(spans, i);
        if ((options.method == NULL ||
             has_method(&spans->items[i], n, options.method)) &&
            !summarize(&spans->items[i], n, &all[(*ret_n)++])) {
            free(all);
            return NULL;
        }
    }
    if (all != NULL) {
        qsort(all, *ret_n, sizeof *all, summaries_compare);
    }
    return all;
}

/* Return the trace to draw: the last in sort order. Without --slowest or
 * --method, prefer the latest with nested calls, because the very last is often
 * only a health check. */
static const struct summary *
summary_choose(const struct summary *all, size_t n)
{
    for (size_t i = n; !options.slowest && options.method == NULL && i-- > 0;) {
        if (all[i].nested) {
            return &all[i];
        }
    }
    return &all[n - 1];
}

/* -- printing -------------------------------------------------------------- */

static void
summary_print(const struct cli *cli, const struct summary *summary)
{
    const struct span *root = summary->root;
    char text[OUTPUT_TIME_SIZE];
    char id[SPANS_ID_SIZE];

    spans_id_format(root->trace.trace_id, sizeof root->trace.trace_id, id);
    if (cli->json) {
        output_json_begin();
        output_json_text("trace_id", id);
        output_json_signed("start_us", summary->start_us);
        output_json_signed("us", summary->us);
        output_json_number("spans", summary->n_items);
        output_json_text("method", root->method);
        output_json_text("code", rpcrt_code_name(root->code));
        output_json_end_line();
        return;
    }
    output_table_text(id);
    output_table_text(output_time(summary->start_us / 1000, text));
    (void)snprintf(text, sizeof text, "%.2f", (double)summary->us / 1000);
    output_table_text(text);
    output_table_number(summary->n_items);
    output_table_text(root->method);
    output_table_text(rpcrt_code_name(root->code));
}

static int
list(const struct cli *cli, const struct summary *all, size_t n)
{
    if (!cli->json) {
        output_table_begin("TRACE START >MS >SPANS METHOD CODE");
    }
    for (size_t i = 0; i < n; i++) {
        summary_print(cli, &all[i]);
    }
    return cli_table_end(cli, 0);
}

static int
draw(const struct cli *cli, const struct summary *all, size_t n)
{
    const struct summary *chosen = summary_choose(all, n);
    struct spans_tree tree;

    if (options.id != NULL && n > 1) {
        return cli_fail(cli, "%zu traces begin with %s; see --list", n,
                        options.id);
    }
    if (!spans_tree_build(chosen->items, chosen->n_items, &tree)) {
        return cli_fail(cli, "out of memory");
    }
    if (cli->json) {
        waterfall_print_json(&tree);
    } else {
        waterfall_draw(&tree);
    }
    free(tree.rows);
    if (n > 1 && !cli->json) {
        (void)printf("This is one of %zu traces; see --list and --id.\n", n);
    }
    return 0;
}

static int
show(const struct cli *cli, struct spans *spans)
{
    struct summary *all;
    int exit_code;
    size_t n;

    if (spans->n_damaged > 0) {
        (void)cli_fail(cli, "skipped %zu cut or damaged span%s",
                       spans->n_damaged, spans->n_damaged == 1 ? "" : "s");
    }
    if (spans->n_seen == 0) {
        return cli_fail(cli, "the logs have no spans; start the servers with "
                             "--trace-one-in 1, or use rpcrt_logger_span()");
    }
    spans_sort(spans);
    all = summaries_new(spans, &n);
    if (all == NULL) {
        return cli_fail(cli, "out of memory");
    }
    exit_code = n == 0         ? cli_fail(cli, "no trace matches; see --list")
                : options.list ? list(cli, all, n)
                               : draw(cli, all, n);
    free(all);
    return exit_code;
}

static int
run(struct cli *cli)
{
    static struct spans spans;
    static char id[SPANS_ID_SIZE];
    int exit_code = 0;

    if (options.id != NULL && !id_read(options.id, id)) {
        return cli_usage(cli, "--id: expected up to 32 hexadecimal digits, or "
                              "a traceparent");
    }
    spans.id = id;
    for (int i = 0; i < cli->argc && exit_code == 0; i++) {
        exit_code = log_read(cli, &spans, cli->argv[i]);
    }
    if (exit_code == 0) {
        exit_code = show(cli, &spans);
    }
    spans_free(&spans);
    return exit_code;
}

static const struct rpcrt__flag flags[] = {
    {"list", NULL, "List the traces, the latest last.", RPCRT__FLAG_SWITCH,
     .target = &options.list},
    {"id", "ID",
     "Choose the trace whose id begins with ID, or that of a\n"
     "                       traceparent.",
     RPCRT__FLAG_TEXT, .target = &options.id},
    {"method", "NAME", "Choose among the traces that call this method.",
     RPCRT__FLAG_TEXT, .target = &options.method},
    {"slowest", NULL, "Draw the slowest trace; with --list, sort by duration.",
     RPCRT__FLAG_SWITCH, .target = &options.slowest}};

static const char help[] =
    "Reads the spans that servers log with --trace-one-in or "
    "rpcrt_logger_span(),\n"
    "as text or JSON, with any prefix, and compressed with gzip or not. "
    "A LOG of - is\n"
    "standard input. Without flags, it draws the latest trace in which a "
    "server made\n"
    "calls of its own, or otherwise the latest of all.\n\n"
    "  rpcctl trace --method Checkout petstored.log paymentd.log kvd.log\n"
    "  journalctl -u petstored -u paymentd -u kvd | rpcctl trace --slowest "
    "-\n\n"
    "The list has each trace's id, start, milliseconds, spans, first method\n"
    "and its code. --json prints a line for each span, or for each trace in\n"
    "the list.\n\n"
    "A log line may have any prefix, as from journalctl or docker compose\n"
    "logs. It may be a string in JSON, as with journalctl -o json, or a JSON\n"
    "object with the same keys. gzip, colours, CRLF, byte-order marks and\n"
    "UTF-16 are accepted. Cut lines are skipped and counted, and a span that\n"
    "is in two logs is drawn once. A span is labelled with the line's\n"
    "\"program\", or otherwise with the journal's or the file's name. All "
    "spans\n"
    "are held in memory, unless you use --id. A log may have 1 GiB.\n\n"
    "A span whose parent is in none of the logs is drawn without "
    "indentation.\n\n"
    "Clocks may be skewed. If a span begins before its parent, or ends after\n"
    "its client had the reply, it is moved to the middle of the parent, along\n"
    "with its own calls. A line with ~ shows a move of 1 ms or more. A clock\n"
    "that is ahead isn't detected if the call timed out, was cancelled or was\n"
    "retried.";

const struct cli_command command_trace =
    CLI_COMMAND("trace", "LOG...", "draw a trace from logs as a waterfall",
                .help = help, CLI_FLAGS(flags), .run = run);
