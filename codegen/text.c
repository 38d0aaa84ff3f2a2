/*
 * The string buffer and its templates. comment.c formats comments.
 */
#include "text.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define LINE_WIDTH 80

void
text_init(struct text *text, struct pool *pool)
{
    memset(text, 0, sizeof *text);
    text->pool = pool;
    text_add(text, "");
}

void
text_add_bytes(struct text *text, const char *data, size_t size)
{
    if (size >= text->capacity - text->size) {
        size_t capacity = 2 * text->capacity + size + 256;
        char *grown = pool_alloc(text->pool, capacity);

        if (text->size > 0) {
            memcpy(grown, text->data, text->size);
        }
        text->data = grown;
        text->capacity = capacity;
    }
    if (size > 0) {
        memcpy(text->data + text->size, data, size);
    }
    text->size += size;
    text->data[text->size] = '\0';
}

void
text_add(struct text *text, const char *string)
{
    text_add_bytes(text, string, strlen(string));
}

void
text_format(struct text *text, const char *format, ...)
{
    char buffer[256]; /* Format short texts on the stack. Otherwise each byte of
                         an embedded descriptor would cost a pool allocation. */
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(buffer, sizeof buffer, format, args);
    va_end(args);
    if (size >= 0 && (size_t)size < sizeof buffer) {
        text_add_bytes(text, buffer, (size_t)size);
        return;
    }
    va_start(args, format);
    text_add(text, pool_vformat(text->pool, format, args));
    va_end(args);
}

static const char *
var_value(const struct text_var *vars, const char *name, size_t size)
{
    for (; vars->name != NULL; vars++) {
        if (strlen(vars->name) == size && memcmp(vars->name, name, size) == 0) {
            return vars->value;
        }
    }
    assert(false); /* the template uses an undefined variable */
    return "";
}

/* Append the template text from `from` to `end`, replacing each $name$. It must
 * contain no (@...@) parameter list. */
static void
add_names(struct text *text, const struct text_var *vars, const char *from,
          const char *end)
{
    const char *begin, *name_end;

    while ((begin = memchr(from, '$', (size_t)(end - from))) != NULL) {
        name_end = memchr(begin + 1, '$', (size_t)(end - begin - 1));
        assert(name_end != NULL);
        text_add_bytes(text, from, (size_t)(begin - from));
        text_add(text,
                 var_value(vars, begin + 1, (size_t)(name_end - begin - 1)));
        from = name_end + 1;
    }
    text_add_bytes(text, from, (size_t)(end - from));
}

/* Return the length of the last line of `text`. */
static size_t
last_line_width(const struct text *text)
{
    size_t width = 0;

    while (width < text->size && text->data[text->size - 1 - width] != '\n') {
        width++;
    }
    return width;
}

/* Append "(", the comma-separated `list` and `end`, wrapping at 80 columns.
 * Continuation lines align with the first parameter. If a parameter is too long
 * for that, the whole list starts on a new, indented line. */
static void
add_parameters(struct text *text, const char *list, const char *end)
{
    size_t column, used, size, tail;
    const char *at;

    text_add(text, "(");
    used = column = last_line_width(text);
    for (at = list; *at != '\0'; at += size + (at[size] == ',')) {
        size = strcspn(at, ",");
        tail = at[size] == ',' ? 1 : strlen(end);
        if (column + size - (at > list) + tail > LINE_WIDTH) {
            used = strspn(text->data + text->size - column, " ") + 4;
            column = used;
            text_format(text, "\n%*s", (int)column, "");
            break;
        }
    }
    for (at = list; *at != '\0'; at += size + (at[size] == ',')) {
        size = strcspn(at, ",");
        tail = at[size] == ',' ? 1 : strlen(end);
        if (at > list && used + size + tail > LINE_WIDTH) {
            text_format(text, "\n%*s", (int)column, "");
            text_add_bytes(text, at + 1, size - 1);
            used = column + size - 1;
        } else {
            text_add_bytes(text, at, size);
            used += size;
        }
        text_add(text, at[size] == ',' ? "," : end);
        used += tail;
    }
}

void
text_emit(struct text *text, const struct text_var *vars,
          const char *template_text)
{
    const char *from = template_text;
    const char *open, *close;

    while ((open = strstr(from, "(@")) != NULL) {
        struct text list, end;

        add_names(text, vars, from, open);
        close = strchr(open + 2, '@');
        assert(close != NULL);
        from = close + strcspn(close, "\n");
        text_init(&list, text->pool);
        add_names(&list, vars, open + 2, close);
        text_init(&end, text->pool);
        add_names(&end, vars, close + 1, from);
        add_parameters(text, list.data, end.data);
    }
    add_names(text, vars, from, from + strlen(from));
}

bool
text_begins_with(const char *string, const char *beginning)
{
    return strncmp(string, beginning, strlen(beginning)) == 0;
}
