#include "http/format.h"

#include <locale.h>
#include <stdio.h>

static bool RPCRT_PRINTF(2, 0)
    add_in_locale(struct http_buffer *out, const char *format, va_list args)
{
    va_list again;

    va_copy(again, args);
    const int size = vsnprintf(NULL, 0, format, again);
    va_end(again);
    uint8_t *at = size < 0 ? NULL : http_buffer_reserve(out, (size_t)size + 1);

    if (at == NULL ||
        vsnprintf((char *)at, (size_t)size + 1, format, args) != size) {
        return false;
    }
    http_buffer_extend(out, (size_t)size);
    return true;
}

bool
http_add_formatted(struct http_buffer *out, const char *format, va_list args)
{
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);

    if (plain == (locale_t)0) {
        return false;
    }
    locale_t before = uselocale(plain);
    const bool added = add_in_locale(out, format, args);

    (void)uselocale(before);
    freelocale(plain);
    return added;
}
