#include "text/logfmt.h"

#include "text/control.h"

#include <stdarg.h>
#include <stdio.h>

/* The space needed for the longest escape, the closing quote and the NUL. */
#define ESCAPE_SIZE 8u

void
rpcrt__logfmt_add(struct rpcrt__logfmt *line, const char *format, ...)
{
    size_t available = line->size - line->length;
    va_list args;
    int n;

    va_start(args, format);
    n = vsnprintf(line->text + line->length, available, format, args);
    va_end(args);
    if (n > 0) {
        line->length += (size_t)n < available ? (size_t)n : available - 1;
    }
}

/* Return true if the next byte of a text fits. The rest of a UTF-8 character may use
 * the space of an escape, so that a cut never splits it. */
static bool
fits(const struct rpcrt__logfmt *line, char byte)
{
    const bool continues = ((unsigned char)byte & 0xc0) == 0x80;

    return line->length + ESCAPE_SIZE - (continues ? 3 : 0) < line->size;
}

static void
add_escaped(struct rpcrt__logfmt *line, const char *text, bool is_quoted)
{
    for (; *text != '\0' && fits(line, *text); text++) {
        size_t size;
        unsigned control = rpcrt__text_control(text, &size);

        if (control != 0) {
            rpcrt__logfmt_add(line, "\\u%04x", control);
            text += size - 1;
            continue;
        }
        if (is_quoted && (*text == '"' || *text == '\\')) {
            line->text[line->length++] = '\\';
        }
        line->text[line->length++] = *text;
    }
    line->text[line->length] = '\0';
}

void
rpcrt__logfmt_add_text(struct rpcrt__logfmt *line, const char *key,
                       const char *text)
{
    rpcrt__logfmt_add(line, "%s%s=\"", line->length == 0 ? "" : " ", key);
    add_escaped(line, text, true);
    rpcrt__logfmt_add(line, "\"");
}

void
rpcrt__logfmt_add_bare(struct rpcrt__logfmt *line, const char *text)
{
    add_escaped(line, text, false);
}
