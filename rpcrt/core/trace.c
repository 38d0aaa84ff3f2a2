/*
 * Parses, formats and creates W3C trace contexts, level 2
 * (https://www.w3.org/TR/trace-context-2/). Their text is
 * "00-TRACE-SPAN-FLAGS", in lower-case hexadecimal.
 */
#include "core/trace.h"

#include "core/clock.h"
#include "core/ids.h"

#include <rpcrt/trace.h>
#include <string.h>

#define TRACE_AT 3u
#define SPAN_AT 36u
#define FLAGS_AT 53u
#define VERSION_NONE 0xffu
#define STATE_MAX (RPCRT_TRACESTATE_SIZE - 1)
#define STATE_ENTRY_MAX 128u

static const char digits[] = "0123456789abcdef";

/* Return the value of one of `digits`. An id's digits are random, so a branch
 * would often be mispredicted. */
static unsigned
digit_value(char c)
{
    return (unsigned)((c & 15) + 9 * (c >> 6));
}

/* Decode `n` bytes. Returns false for upper-case digits too, which Trace
 * Context forbids. */
static inline bool
hex_read(const char *restrict text, uint8_t *restrict ret_bytes, size_t n)
{
    if (strspn(text, digits) < 2 * n) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        ret_bytes[i] = (uint8_t)(digit_value(text[2 * i]) << 4 |
                                 digit_value(text[2 * i + 1]));
    }
    return true;
}

/* Compute the digit, because a compiler can't vectorize a lookup. */
static char
digit_of(uint8_t value)
{
    return (char)(value + (value < 10 ? '0' : 'a' - 10));
}

static inline void
hex_write(const uint8_t *restrict bytes, size_t n, char *restrict ret_text)
{
    for (size_t i = 0; i < n; i++) {
        ret_text[2 * i] = digit_of(bytes[i] >> 4);
        ret_text[2 * i + 1] = digit_of(bytes[i] & 15);
    }
}

static bool
is_zero(const uint8_t *bytes, size_t n)
{
    while (n > 0 && bytes[n - 1] == 0) {
        n--;
    }
    return n == 0;
}

bool
rpcrt_trace_parse(const char *traceparent, struct rpcrt_trace *ret_trace)
{
    struct rpcrt_trace trace = {.flags = 0};
    uint8_t version = 0;

    if (!hex_read(traceparent, &version, 1) || version == VERSION_NONE ||
        traceparent[TRACE_AT - 1] != '-' ||
        !hex_read(traceparent + TRACE_AT, trace.trace_id,
                  sizeof trace.trace_id) ||
        traceparent[SPAN_AT - 1] != '-' ||
        !hex_read(traceparent + SPAN_AT, trace.span_id, sizeof trace.span_id) ||
        traceparent[FLAGS_AT - 1] != '-' ||
        !hex_read(traceparent + FLAGS_AT, &trace.flags, 1)) {
        return false;
    }
    /* Versions after 00 may append more fields after another '-'. */
    if (traceparent[RPCRT_TRACEPARENT_SIZE - 1] != '\0' &&
        (version == 0 || traceparent[RPCRT_TRACEPARENT_SIZE - 1] != '-')) {
        return false;
    }
    if (is_zero(trace.trace_id, sizeof trace.trace_id) ||
        is_zero(trace.span_id, sizeof trace.span_id)) {
        return false;
    }
    /* Clear the flags that this version doesn't define. */
    trace.flags &= RPCRT_TRACE_SAMPLED | RPCRT_TRACE_RANDOM;
    *ret_trace = trace;
    return true;
}

void
rpcrt_trace_format(const struct rpcrt_trace *trace,
                   char ret_text[RPCRT_TRACEPARENT_SIZE])
{
    memcpy(ret_text, "00-", TRACE_AT);
    hex_write(trace->trace_id, sizeof trace->trace_id, ret_text + TRACE_AT);
    ret_text[SPAN_AT - 1] = '-';
    hex_write(trace->span_id, sizeof trace->span_id, ret_text + SPAN_AT);
    ret_text[FLAGS_AT - 1] = '-';
    hex_write(&trace->flags, 1, ret_text + FLAGS_AT);
    ret_text[RPCRT_TRACEPARENT_SIZE - 1] = '\0';
}

static void
fill_random(uint8_t *bytes, size_t n)
{
    do {
        for (size_t i = 0; i < n; i += sizeof(uint64_t)) {
            uint64_t bits = rpcrt__random_id();

            memcpy(bytes + i, &bits, sizeof bits);
        }
    } while (is_zero(bytes, n));
}

void
rpcrt_trace_begin(const struct rpcrt_trace *parent,
                  struct rpcrt_trace *ret_trace)
{
    struct rpcrt_trace trace = {.flags = 0};

    if (parent == NULL) {
        fill_random(trace.trace_id, sizeof trace.trace_id);
    } else {
        trace = *parent;
        memcpy(trace.parent_id, parent->span_id, sizeof trace.parent_id);
    }
    fill_random(trace.span_id, sizeof trace.span_id);
    *ret_trace = trace;
}

size_t
rpcrt__tracestate_truncate(char *state, size_t size)
{
    size_t end = size;

    while (end > 0 && size > STATE_MAX) {
        size_t start = end;

        while (start > 0 && state[start - 1] != ',') {
            start--;
        }
        if (end - start > STATE_ENTRY_MAX) {
            /* Remove the entry together with the comma that follows it, if
             * any. */
            size_t next = end < size ? end + 1 : end;

            memmove(state + start, state + next, size - next);
            size -= next - start;
        }
        end = start > 0 ? start - 1 : 0;
    }
    if (size > STATE_MAX) {
        size = STATE_MAX;
        while (size > 0 && state[size] != ',') {
            size--;
        }
    }
    /* Dropping the last entry leaves a trailing comma. */
    while (size > 0 && state[size - 1] == ',') {
        size--;
    }
    state[size] = '\0';
    return size;
}
