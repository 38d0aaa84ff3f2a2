#include "text/decode.h"

#include <errno.h>
#include <iconv.h>
#include <stdint.h>
#include <string.h>

#define MARK "\xef\xbb\xbf"
#define MARK_SIZE 3u

const char *
rpcrt__utf16_name(const void *bytes, size_t size)
{
    return size < 2                            ? NULL
           : memcmp(bytes, "\xff\xfe", 2) == 0 ? "UTF-16LE"
           : memcmp(bytes, "\xfe\xff", 2) == 0 ? "UTF-16BE"
                                               : NULL;
}

const char *
rpcrt__utf16_decode(const char *name, const void *bytes, size_t *size,
                    char *ret_text)
{
    iconv_t handle = iconv_open("UTF-8", name);
    char *from = (char *)(uintptr_t)bytes; /* iconv() only reads it */
    char *to = ret_text;
    size_t room = RPCRT__DECODED_SIZE(*size) - 1;
    size_t result;

    /* glibc loads its converters from files, which a static program may lack. */
    if (handle == (iconv_t)-1) {
        return errno == ENOMEM ? "out of memory"
                               : "the text is UTF-16, which iconv() can't "
                                 "convert here; save it as UTF-8";
    }
    result = iconv(handle, &from, size, &to, &room);
    (void)iconv_close(handle);
    *to = '\0';
    *size = (size_t)(to - ret_text);
    return result == (size_t)-1
               ? "the text is not valid UTF-16; save it as UTF-8"
               : NULL;
}

const char *
rpcrt__text_skip_mark(const char *text)
{
    return strncmp(text, MARK, MARK_SIZE) == 0 ? text + MARK_SIZE : text;
}
