#include "common/error.h"

#include "text/truncate.h"

#include <rpcrt/channel.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum rpcrt_code
common_error_set(struct common_error *error, enum rpcrt_code code,
                 const char *format, ...)
{
    va_list args;

    error->code = code;
    error->is_unchanged = false;
    va_start(args, format);
    (void)rpcrt__text_fit(
        error->text, sizeof(error->text),
        vsnprintf(error->text, sizeof(error->text), format, args));
    va_end(args);
    return code;
}

enum rpcrt_code
common_error_last(struct common_error *error, enum rpcrt_code code)
{
    return common_error_set(error, code, "%s",
                            code == RPCRT_OK ? "" : rpcrt_last_error());
}

enum rpcrt_code
common_error_no_memory(struct common_error *error)
{
    return common_error_set(error, RPCRT_RESOURCE_EXHAUSTED, "out of memory");
}

enum rpcrt_code
common_error_errno(struct common_error *error, enum rpcrt_code code, int number,
                   const char *format, ...)
{
    char reason[128];
    char text[COMMON_ERROR_SIZE];
    va_list args;

    if (strerror_r(number, reason, sizeof(reason)) != 0) {
        (void)snprintf(reason, sizeof(reason), "error %d", number);
    }
    va_start(args, format);
    (void)rpcrt__text_fit(text, sizeof(text),
                          vsnprintf(text, sizeof(text), format, args));
    va_end(args);
    return common_error_set(error, code, "%s: %s", text, reason);
}
