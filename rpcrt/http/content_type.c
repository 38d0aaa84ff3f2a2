/*
 * Parse Content-Type (RFC 9110, 8.3). Spaces around "=" and malformed parameters
 * are tolerated.
 */
#include "http/content_type.h"

#include "core/ascii.h"
#include <string.h>

#define SPACES " \t"
/* Room for any name of UTF-8, and for one more character to tell longer ones apart. */
#define CHARSET_SIZE (sizeof "utf-8" + 1)

static bool
is_word(const char *text, size_t size, const char *word)
{
    return size == strlen(word) && rpcrt__ascii_same_n(text, word, size);
}

bool
http_content_type_is(const char *value, const char *type)
{
    return is_word(value, strcspn(value, ";" SPACES), type);
}

/* Read a parameter's value, which may be quoted, and copy as much as fits. Returns
 * where it ends. */
static const char *
read_value(const char *at, char ret_text[CHARSET_SIZE])
{
    bool is_quoted = *at == '"';
    const char *ends = is_quoted ? "\"" : ";" SPACES;
    size_t size = 0;

    for (at += is_quoted; *at != '\0' && strchr(ends, *at) == NULL; at++) {
        at += is_quoted && *at == '\\' && at[1] != '\0';
        if (size < CHARSET_SIZE - 1) {
            ret_text[size++] = *at;
        }
    }
    ret_text[size] = '\0';
    return at;
}

bool
http_content_type_is_utf8(const char *value)
{
    const char *at = value;

    while ((at = strchr(at, ';')) != NULL) {
        const char *name = at + 1 + strspn(at + 1, SPACES);
        size_t size = strcspn(name, "=;" SPACES);
        char text[CHARSET_SIZE] = "";

        at = name + size + strspn(name + size, SPACES);
        if (*at == '=') {
            at = read_value(at + 1 + strspn(at + 1, SPACES), text);
        }
        if (is_word(name, size, "charset") && text[0] != '\0' &&
            !rpcrt__ascii_same(text, "utf-8") &&
            !rpcrt__ascii_same(text, "utf8")) {
            return false;
        }
    }
    return true;
}
