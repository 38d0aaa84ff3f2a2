/*
 * An event's data with line breaks, as a program's own error body may have.
 * routes/events.py has the other rules of server-sent events.
 */
#include "http/server/exchange.h"

#include <criterion/criterion.h>
#include <string.h>

static void
expect(const char *data, const char *wanted)
{
    struct http_buffer out = {.bytes = NULL};

    cr_assert(http_events_add_data(&out, (const uint8_t *)data, strlen(data)));
    cr_assert(http_buffer_add(&out, "", 1));
    cr_expect_str_eq((const char *)http_buffer_at(&out), wanted);
    http_buffer_free(&out);
}

Test(http_event_data, stays_one_event_despite_line_breaks)
{
    expect("", "");
    expect("{}", "{}");
    expect("{\n  \"a\": 1\n}\n", "{\ndata:   \"a\": 1\ndata: }\ndata: ");
    expect("a\r\nb\rc\r", "a\ndata: b\ndata: c\ndata: ");
    expect("\n\nid: 1", "\ndata: \ndata: id: 1");
}
