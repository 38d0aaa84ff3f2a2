/*
 * Converts .proto comments to Markdown. The comments are laid out as plain
 * text, so indented lines become code blocks, which keeps Markdown from joining
 * them.
 */
#include "wire/schema/schema_parts.h"

#include <string.h>

/* Consume and return the next line, without its newline or trailing white
 * space. */
static struct rpcrt__json_slice
next_line(struct rpcrt__json_slice *rest)
{
    const char *end = memchr(rest->data, '\n', rest->size);
    size_t size = end == NULL ? rest->size : (size_t)(end - rest->data);
    struct rpcrt__json_slice line = {rest->data, size};

    rest->data += size + (end != NULL);
    rest->size -= size + (end != NULL);
    while (line.size > 0 && strchr(" \t\r", line.data[line.size - 1]) != NULL) {
        line.size--;
    }
    return line;
}

static size_t
indent_of(struct rpcrt__json_slice line)
{
    size_t indent = 0;

    while (indent < line.size && line.data[indent] == ' ') {
        indent++;
    }
    return indent;
}

/* Return the indentation that all non-blank lines of a comment share. Sets
 * `*ret_size` to the comment's length without trailing blank lines. */
static size_t
measure(struct rpcrt__json_slice comment, size_t *ret_size)
{
    const char *begin = comment.data;
    size_t common = SIZE_MAX;

    *ret_size = 0;
    while (comment.size > 0) {
        struct rpcrt__json_slice line = next_line(&comment);

        if (line.size > 0) {
            size_t indent = indent_of(line);

            common = indent < common ? indent : common;
            *ret_size = (size_t)(line.data + line.size - begin);
        }
    }
    return common;
}

/* Return true if a line starts a list item, such as "- " or "1. ". */
static bool
has_marker(struct rpcrt__json_slice line)
{
    size_t i = 0;

    while (i < line.size && line.data[i] >= '0' && line.data[i] <= '9') {
        i++;
    }
    return i + 1 < line.size && line.data[i + 1] == ' ' &&
           strchr(i > 0 ? ".)" : "-*+", line.data[i]) != NULL;
}

void
rpcrt__schema_markdown(struct rpcrt__json_slice comment,
                       struct rpcrt__json_buffer *out)
{
    size_t common = measure(comment, &comment.size);
    bool fenced = false;
    bool in_list = false;
    bool was_code = false;
    bool blank = true;

    if (comment.size > 0 && out->size > 0) {
        rpcrt__json_buffer_add(out, "\n\n", 2);
    }
    while (comment.size > 0) {
        struct rpcrt__json_slice line = next_line(&comment);
        bool indented = line.size > common && line.data[common] == ' ';
        bool is_code;

        if (line.size > 0) {
            line.data += common;
            line.size -= common;
        }
        if (line.size >= 3 && memcmp(line.data, "```", 3) == 0) {
            fenced = !fenced;
        } else if (line.size > 0 && !indented) {
            in_list = has_marker(line) || (in_list && !blank);
        }
        is_code = indented && !fenced && !in_list;
        if (is_code) {
            rpcrt__json_buffer_add(out, "\n", !was_code && !blank);
            rpcrt__json_buffer_add(out, "    ", 4);
        }
        rpcrt__json_buffer_add(out, line.data, line.size);
        rpcrt__json_buffer_add(out, "\n", comment.size > 0);
        was_code = is_code;
        blank = line.size == 0;
    }
}
