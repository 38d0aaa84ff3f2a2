/*
 * Finds the span in one line of a log. It scans for key=value and "key":value,
 * and ignores the text around them.
 *
 * A JSON string may itself contain a whole log line, as in the output of
 * journalctl -o json. A logfmt value is never parsed as a line, because
 * msg="..." may quote a client, which must not be able to forge a span.
 */
#include "rpcctl/spans.h"

#include "lib/output.h"
#include "text/control.h"
#include "text/hex.h"
#include "text/logfmt.h"

#include <stdlib.h>
#include <string.h>

#define WRAPPERS_MAX 4u
#define PROGRAM_LENGTH_MAX 63u
#define METHOD_LENGTH_MAX 255u
#define MESSAGE_LENGTH_MAX 511u
#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define DIGITS "0123456789"

enum key { SPAN, SIDE, TRACE, PARENT, START, US, CODE, MSG, PROGRAM, N_KEYS };

static const char *const key_names[N_KEYS] = {"span",   "side",     "trace",
                                              "parent", "start_us", "us",
                                              "code",   "msg",      "program"};

/* The values found in a line. They point into the line, and are NULL if
 * absent. */
struct record {
    char *values[N_KEYS];
    char *sender; /* the program, according to the journal */
    char *inner;  /* a JSON string that looks like a line with a span */
};

/* -- strings --------------------------------------------------------------- */

void
spans_text_clean(char *text, size_t length_max)
{
    size_t left = strlen(text);
    size_t length = 0;
    const char *at = text;

    while (left > 0) {
        size_t size = output_character_size((const uint8_t *)at, left);
        size_t ignored;
        bool bad = size == 0 || rpcrt__text_control(at, &ignored) != 0;

        if (length + (bad ? 1 : size) > length_max) {
            break;
        }
        if (bad) {
            text[length++] = size == 0 ? '?' : ' ';
            size += size == 0;
        } else {
            memmove(text + length, at, size);
            length += size;
        }
        at += size;
        left -= size;
    }
    text[length] = '\0';
}

/* Remove the colour escape sequences that journalctl, grep and docker compose
 * add. */
static void
colours_strip(char *line)
{
    char *to = strchr(line, '\033');
    const char *at = to;

    if (to == NULL) {
        return;
    }
    while (*at != '\0') {
        if (at[0] == '\033' && at[1] == '[') {
            at += 2 + strspn(at + 2, DIGITS ";:");
            at += *at != '\0';
        } else {
            *to++ = *at++;
        }
    }
    *to = '\0';
}

/* -- keys and values ------------------------------------------------------- */

static enum key
key_find(const char *name)
{
    unsigned key = 0;

    while (key < N_KEYS && strcmp(name, key_names[key]) != 0) {
        key++;
    }
    return (enum key)key;
}

/* Clear a record, except for the name of the program that wrote the line. */
static void
record_restart(struct record *record)
{
    *record = (struct record){.values[PROGRAM] = record->values[PROGRAM],
                              .sender = record->sender};
}

static void
logfmt_take(struct record *record, const char *name, char **at)
{
    enum key key = key_find(name);
    bool whole;
    char *value = rpcrt__logfmt_take(at, " \t", &whole);

    if (key == SPAN) {
        record_restart(record); /* a truncated line may precede this span */
    }
    if (key < N_KEYS) {
        record->values[key] = value;
    }
}

/* Consume a JSON string. If it names a member whose value is a string or an
 * unsigned number, consume that value too, and record it if the key is
 * known. */
static void
json_take(struct record *record, char **at)
{
    bool whole;
    char *value = rpcrt__logfmt_take(at, "", &whole);
    const char *name = "";
    enum key key;

    *at += strspn(*at, " \t");
    if (**at == ':') {
        name = value;
        *at += 1 + strspn(*at + 1, " \t");
        if (**at != '"' && (**at < '0' || **at > '9')) {
            return;
        }
        value = rpcrt__logfmt_take(at, " \t,}]", &whole);
    }
    key = key_find(name);
    if (key < N_KEYS && (whole || key == MSG)) {
        record->values[key] = value;
    } else if (strcmp(name, "SYSLOG_IDENTIFIER") == 0) {
        record->sender = value;
    }
    if (record->inner == NULL && (strstr(value, "span=\"") != NULL ||
                                  strstr(value, "start_us") != NULL)) {
        record->inner = value;
    }
}

/* Return true if the text after a word is a process id such as "[123]:", which
 * follows a program's name in syslog. */
static bool
is_sender(const char *end)
{
    size_t n = *end == '[' ? strspn(end + 1, DIGITS) : 0;

    return n > 0 && end[n + 1] == ']' && end[n + 2] == ':';
}

static void
record_scan(struct record *record, char *at)
{
    colours_strip(at);
    while (*at != '\0') {
        char *word = at;

        at += strspn(at, WORD);
        if (at > word && *at == '=') {
            *at++ = '\0';
            logfmt_take(record, word, &at);
        } else if (at > word && is_sender(at)) {
            *at++ = '\0';
            record->sender = word;
        } else if (at == word && *at == '"') {
            json_take(record, &at);
        } else if (*at != '\0') {
            at++;
        }
    }
}

/* -- the span -------------------------------------------------------------- */

static bool
time_read(const char *text, int64_t *ret_us)
{
    size_t n = strspn(text, DIGITS);

    if (n == 0 || n > 16 || text[n] != '\0') {
        return false;
    }
    *ret_us = strtoll(text, NULL, 10);
    return *ret_us < SPANS_US_LIMIT;
}

static bool
code_read(const char *text, enum rpcrt_code *ret_code)
{
    for (int code = RPCRT_OK; code <= RPCRT_UNAUTHENTICATED; code++) {
        if (strcmp(text, rpcrt_code_name((enum rpcrt_code)code)) == 0) {
            *ret_code = (enum rpcrt_code)code;
            return true;
        }
    }
    return false;
}

static bool
parent_read(const char *text, struct rpcrt_trace *trace)
{
    size_t size = sizeof trace->parent_id;

    if (text == NULL || *text == '\0') {
        return true;
    }
    return rpcrt__hex_decode(text, trace->parent_id, size) &&
           text[2 * size] == '\0';
}

static const char *
text_read(char *text, size_t length_max)
{
    if (text == NULL) {
        return "";
    }
    spans_text_clean(text, length_max);
    return text;
}

/* Convert a record to a span. Returns false if a value is missing or invalid. A
 * valid code shows that the numbers weren't truncated, because it is logged
 * after them, and no code's name is a prefix of another. */
static bool
span_read(const struct record *record, struct span *ret_span)
{
    char *const *values = record->values;
    struct span span = {.texts = NULL};

    for (unsigned key = SPAN; key <= CODE; key++) {
        if (values[key] == NULL && key != PARENT) {
            return false;
        }
    }
    span.server = strcmp(values[SIDE], "server") == 0;
    if ((!span.server && strcmp(values[SIDE], "client") != 0) ||
        !rpcrt_trace_parse(values[TRACE], &span.trace) ||
        !parent_read(values[PARENT], &span.trace) ||
        !time_read(values[START], &span.start_us) ||
        !time_read(values[US], &span.us) ||
        !code_read(values[CODE], &span.code)) {
        return false;
    }
    span.method = text_read(values[SPAN], METHOD_LENGTH_MAX);
    span.message = text_read(span.code == RPCRT_OK ? NULL : values[MSG],
                             MESSAGE_LENGTH_MAX);
    span.program =
        text_read(values[PROGRAM] != NULL ? values[PROGRAM] : record->sender,
                  PROGRAM_LENGTH_MAX);
    *ret_span = span;
    return true;
}

enum spans_line
spans_line_parse(char *line, struct span *ret_span)
{
    struct record record = {.inner = line};
    char *const *values = record.values;

    /* Stop unwrapping at a record with a code: it describes a call, and its
     * strings may quote a client. */
    for (unsigned i = 0;
         i <= WRAPPERS_MAX && record.inner != NULL && values[CODE] == NULL;
         i++) {
        line = record.inner;
        record_restart(&record);
        record_scan(&record, line);
    }
    if (span_read(&record, ret_span)) {
        return SPANS_SPAN;
    }
    return values[START] != NULL ||
                   (values[SPAN] != NULL && values[SPAN][0] == '/')
               ? SPANS_DAMAGED
               : SPANS_OTHER;
}
