/*
 * An escape in a log line that is no character doesn't cut the message short.
 */
#include "rpcctl/spans.h"

#include <criterion/criterion.h>
#include <string.h>

Test(rpcctl_escapes, that_are_no_characters_are_replaced)
{
    static const char line[] =
        "span=\"/a.B/C\" side=server start_us=1000 us=142 code=NOT_FOUND "
        "trace=00-0123456789abcdef0123456789abcdef-0000000000000001-01 "
        "msg=\"a\\u0000b\\ud83dc\"\n";
    static struct spans spans;

    spans_log_begin(&spans, "file.log");
    spans_log_add(&spans, (const void *)line, strlen(line));
    spans_log_end(&spans);
    cr_assert_eq(spans.n_items, 1);
    cr_expect_str_eq(spans.items[0].message, "a b\xef\xbf\xbd"
                                             "c");
    spans_free(&spans);
}
