/*
 * Parses the daemons' log lines into events for the control panel: calls, and
 * steps of orders.
 */
#define _GNU_SOURCE /* for strptime() */
#include "run/launcher.h"
#include "text/logfmt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* -- logfmt fields --------------------------------------------------------- */

/* One key=value of a log line. Both point into the line. */
struct field {
    const char *key;
    const char *value;
};

/* Parse the next field in place, and advance `*at` past it. Returns false if
 * there is none. */
static bool
field_next(char **at, struct field *ret_field)
{
    char *key = *at + strspn(*at, " ");
    char *end = key + strcspn(key, "= ");
    bool whole;

    if (*end != '=') {
        return false;
    }
    *end = '\0';
    *at = end + 1;
    *ret_field = (struct field){key, rpcrt__logfmt_take(at, " ", &whole)};
    return true;
}

/* -- events ---------------------------------------------------------------- */

#define COPY_VALUE(to, value) copy_value(to, sizeof(to), value)

/* Copy `value`, truncating it at a character boundary if it is too long. A
 * message that contained part of a UTF-8 character couldn't be sent. */
static void
copy_value(char *to, size_t size, const char *value)
{
    size_t length = strnlen(value, size - 1);

    while (length > 0 && (value[length] & 0xc0) == 0x80) {
        length--;
    }
    memcpy(to, value, length);
    to[length] = '\0';
}

/* Parse a time such as "2026-01-31T12:00:00.123Z" into milliseconds since 1970.
 * Returns 0 if it is malformed. */
static int64_t
time_read(const char *text)
{
    struct tm utc = {0};
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &utc);

    return rest == NULL ? 0
                        : (int64_t)timegm(&utc) * 1000 +
                              (*rest == '.' ? strtol(rest + 1, NULL, 10) : 0);
}

/* Copy the trace and span ids from a W3C traceparent, "00-TRACE-SPAN-01", into
 * `call`. */
static void
trace_read(const char *text, struct rund_call *call)
{
    if (strlen(text) == 55) {
        (void)snprintf(call->trace, sizeof(call->trace), "%.32s", text + 3);
        (void)snprintf(call->span, sizeof(call->span), "%.16s", text + 36);
    }
}

static void
call_parse_field(const struct field *field, struct rund_call *call)
{
    const char *key = field->key;
    const char *value = field->value;

    if (strcmp(key, "side") == 0) {
        call->served = strcmp(value, "server") == 0;
    } else if (strcmp(key, "trace") == 0) {
        trace_read(value, call);
    } else if (strcmp(key, "parent") == 0) {
        COPY_VALUE(call->parent, value);
    } else if (strcmp(key, "start_us") == 0) {
        call->start_us = strtoll(value, NULL, 10);
    } else if (strcmp(key, "us") == 0) {
        call->duration_us = strtoull(value, NULL, 10);
    } else if (strcmp(key, "code") == 0) {
        COPY_VALUE(call->code, value);
    }
}

static void
step_parse_field(const struct field *field, struct rund_step *step)
{
    if (strcmp(field->key, "state") == 0) {
        COPY_VALUE(step->state, field->value);
    } else if (strcmp(field->key, "pets") == 0) {
        COPY_VALUE(step->pets, field->value);
    }
}

/* The fourth field, after time, level and program, gives the kind of event:
 * "span" for a call, or "order" for a step. */
bool
rund_event_read(char *line, struct rund_event *ret_event)
{
    struct field field;
    bool is_call = false;
    unsigned i;

    *ret_event = (struct rund_event){.is_step = false};
    for (i = 0; field_next(&line, &field); i++) {
        if (i == 0) {
            ret_event->step.time_ms = time_read(field.value);
        } else if (i == 3 && strcmp(field.key, "span") == 0) {
            is_call = true;
            COPY_VALUE(ret_event->call.method, field.value);
        } else if (i == 3 && strcmp(field.key, "order") == 0) {
            ret_event->is_step = true;
            COPY_VALUE(ret_event->step.order, field.value);
        } else if (is_call) {
            call_parse_field(&field, &ret_event->call);
        } else if (ret_event->is_step) {
            step_parse_field(&field, &ret_event->step);
        } else if (i >= 3) {
            return false;
        }
    }
    return is_call || ret_event->is_step;
}
