/*
 * Converts .proto comments to C doc comments. The text is untrusted: no input
 * can make a comment end early, open a nested comment, form a trigraph, or
 * disguise code with bidirectional overrides. Once its markup is escaped, it
 * can't make clang's -Wdocumentation warn either.
 */
#include "text.h"

#include "core/utf8.h"

#include <ctype.h>
#include <string.h>

#define LINE_WIDTH 80

/* Return true if `s` starts with a bidirectional control character, U+202A to
 * U+202E or U+2066 to U+2069. Compilers warn of these, because they can
 * disguise code. */
static bool
is_bidi_control(const uint8_t *s)
{
    return s[0] == 0xe2 && ((s[1] == 0x80 && s[2] >= 0xaa && s[2] <= 0xae) ||
                            (s[1] == 0x81 && s[2] >= 0xa6 && s[2] <= 0xa9));
}

/* Return the size of what protoc leaves of a doc comment's opening, such as the third
 * slash of "///" or "///<", if a line begins with that at `s`. Otherwise return 0. */
static size_t
leftover_size(const uint8_t *s, bool is_first_line)
{
    size_t size = s[1] == '<' ? 2 : 1;

    return (s[0] == '/' || s[0] == '!' || (s[0] == '*' && is_first_line)) &&
                   (s[size] == ' ' || s[size] == '\n')
               ? size
               : 0;
}

/* Return a copy of `comment` that is safe inside a C comment. Invalid UTF-8,
 * ASCII controls other than newline, and bidirectional controls are replaced or
 * dropped. Comment delimiters and trigraphs are split with a space. */
static char *
comment_clean(struct pool *pool, const char *comment)
{
    const uint8_t *s = (const uint8_t *)comment;
    const uint8_t *end = s + strlen(comment);
    char *clean = pool_alloc(pool, 2 * strlen(comment) + 1);
    size_t n = 0;

    while (s < end) {
        size_t size = rpcrt__utf8_character_size(s, (size_t)(end - s));
        size_t leftover = 0;
        char last = '\0';

        if (n > 0) {
            last = clean[n - 1];
        }
        if (n == 0 || last == '\n') {
            leftover = leftover_size(s, n == 0);
        }
        if (leftover > 0) {
            size = leftover;
        } else if (size == 0) {
            clean[n++] = '?';
            size = 1;
        } else if (*s == '\n') {
            clean[n++] = '\n';
        } else if (*s < 0x20 || *s == 0x7f) {
            if (*s != '\r') {
                clean[n++] = ' ';
            }
        } else if (!is_bidi_control(s)) {
            if ((last == '*' && *s == '/') || (last == '/' && *s == '*') ||
                (last == '?' && *s == '?')) {
                clean[n++] = ' ';
            }
            memcpy(clean + n, s, size);
            n += size;
        }
        s += size;
    }
    return clean;
}

/* The commands that stay active. They suit any declaration, as long as text follows. */
static const char kept_commands[] =
    " attention author bug details note post pre remark remarks sa see since "
    "todo warning ";

/* The tags that clang or Doxygen interpret. Both leave others alone, as in "users/<id>". */
static const char tags[] = " a abbr acronym address area article aside b bdi "
                           "bdo big blockquote br c caption center"
                           " cite code col colgroup dd del description details "
                           "dfn div dl dt em example exception"
                           " figcaption figure font footer h1 h2 h3 h4 h5 h6 "
                           "header hgroup hr i img include inheritdoc"
                           " input ins item kbd li list listheader main map "
                           "mark meta nav ol p para param paramref"
                           " permission picture pre q remarks returns rp rt "
                           "ruby s samp section see seealso small source"
                           " span strike strong sub summary sup table tbody td "
                           "term tfoot th thead time tr tt typeparam"
                           " typeparamref u ul value var wbr ";

/* Return the size of the word at `s` if `list` has it, in any case. Otherwise return 0. */
static size_t
listed_size(const char *list, const char *s)
{
    char word[16] = " ";
    size_t size = 0;

    for (; size + 3 < sizeof word && isalnum((unsigned char)s[size]); size++) {
        word[size + 1] = (char)tolower((unsigned char)s[size]);
    }
    word[size + 1] = ' ';
    return strstr(list, word) != NULL ? size : 0;
}

/* Return true if the '<', '@' or backslash at `s` needs a backslash before it.
 * `*has_brief` records that a comment has had its one @brief. */
static bool
needs_escape(const char *s, bool *has_brief)
{
    size_t size;

    if (s[0] == '<') {
        return listed_size(tags, s[1] == '/' ? s + 2 + strspn(s + 2, " \n")
                                             : s + 1) > 0;
    }
    size = listed_size(*has_brief ? "" : " brief ", s + 1);
    *has_brief |= size > 0;
    size += listed_size(kept_commands, s + 1);
    if (size > 0 && strspn(s + 1, "abcdefghijklmnopqrstuvwxyz") == size &&
        s[size + 1] == ' ' && isalnum((unsigned char)s[size + 2])) {
        return false;
    }
    return isalpha((unsigned char)s[1]) ||
           (s[1] != '\0' && strchr("\\@<{}", s[1]) != NULL);
}

/* Escape what Doxygen and clang would take for a command or a tag. It is rarely meant as
 * one, and clang warns of each that doesn't suit its declaration, even in a code sample. */
static const char *
escape_markup(struct pool *pool, const char *comment)
{
    bool has_brief = false;
    char *escaped, *to;

    if (strpbrk(comment, "\\@<") == NULL) {
        return comment;
    }
    escaped = to = pool_alloc(pool, 2 * strlen(comment) + 1);
    for (; *comment != '\0'; comment++) {
        if (strchr("\\@<", *comment) != NULL &&
            needs_escape(comment, &has_brief)) {
            *to++ = '\\';
        }
        *to++ = *comment;
    }
    return escaped;
}

struct line {
    const char *data;
    size_t size;
};

/* Return the next line of `*comment` without trailing spaces, and advance past
 * it. */
static struct line
next_line(const char **comment)
{
    struct line line = {*comment, strcspn(*comment, "\n")};

    *comment += line.size;
    *comment += **comment == '\n';
    while (line.size > 0 && line.data[line.size - 1] == ' ') {
        line.size--;
    }
    return line;
}

/* Return the number of leading spaces that all non-empty lines share. */
static size_t
common_indent(const char *comment)
{
    size_t common = SIZE_MAX;

    while (*comment != '\0') {
        struct line line = next_line(&comment);
        size_t indent = 0;

        while (indent < line.size && line.data[indent] == ' ') {
            indent++;
        }
        if (line.size > 0 && indent < common) {
            common = indent;
        }
    }
    return common;
}

/* Return the width of a line in UTF-8 characters. */
static size_t
line_width(struct line line)
{
    size_t width = 0, i;

    for (i = 0; i < line.size; i++) {
        width += ((unsigned char)line.data[i] & 0xc0) != 0x80;
    }
    return width;
}

/* Return true if a line starts a list item, heading, table row, quotation or
 * command. */
static bool
has_marker(struct line line)
{
    size_t i = 0;

    while (i < line.size && line.data[i] >= '0' && line.data[i] <= '9') {
        i++;
    }
    return (i == 0 && strchr("|#@\\", line.data[0]) != NULL) ||
           (i + 1 < line.size && line.data[i + 1] == ' ' &&
            strchr(i > 0 ? ".)" : "-*+>", line.data[i]) != NULL);
}

static bool
is_fence(struct line line)
{
    return line.size >= 3 && memcmp(line.data, "```", 3) == 0;
}

/* Return true if a line may be rewrapped. Indented lines, code fences and lines
 * with a Markdown marker were laid out by hand. */
static bool
is_prose(struct line line)
{
    return line.size > 0 && line.data[0] != ' ' && !is_fence(line) &&
           !has_marker(line);
}

static void
add_line(struct text *text, size_t indent, struct line line)
{
    text_format(text, "%*s *%s", (int)indent, "", line.size > 0 ? " " : "");
    text_add_bytes(text, line.data, line.size);
    text_add(text, "\n");
}

/* Append the words of `line` to the paragraph being wrapped. `*used` is the
 * width of the text on the current output line, or 0 before the first word. */
static void
fill(struct text *text, size_t indent, struct line line, size_t *used)
{
    while (line.size > 0) {
        const char *end = memchr(line.data, ' ', line.size);
        struct line word = {line.data, end == NULL ? line.size
                                                   : (size_t)(end - line.data)};
        size_t width = line_width(word);

        if (*used > 0 && *used + 1 + width <= LINE_WIDTH - 3 - indent) {
            text_add(text, " ");
            *used += 1 + width;
        } else {
            text_format(text, "%s%*s * ", *used > 0 ? "\n" : "", (int)indent,
                        "");
            *used = width;
        }
        text_add_bytes(text, word.data, word.size);
        line.data += word.size;
        line.size -= word.size;
        while (line.size > 0 && line.data[0] == ' ') {
            line.data++;
            line.size--;
        }
    }
}

/* Return the next line of `*comment` without its `common` indentation, and
 * advance past it. */
static struct line
next_text(const char **comment, size_t common)
{
    struct line line = next_line(comment);

    if (line.size > 0) {
        line.data += common;
        line.size -= common;
    }
    return line;
}

/* Append the paragraph at the start of `comment`, and return the text after it.
 * If any line is too long, the whole paragraph is rewrapped, because breaking
 * only the long lines would leave stray words. */
static const char *
add_paragraph(struct text *text, size_t indent, const char *comment,
              size_t common)
{
    const char *end = comment, *next = comment;
    struct line line = next_text(&next, common);
    bool fits = true;
    size_t used = 0;

    while (is_prose(line)) {
        fits = fits && line_width(line) <= LINE_WIDTH - 3 - indent;
        end = next;
        line = next_text(&next, common);
    }
    while (comment < end) {
        line = next_text(&comment, common);
        if (fits) {
            add_line(text, indent, line);
        } else {
            fill(text, indent, line, &used);
        }
    }
    text_add(text, fits ? "" : "\n");
    return end;
}

/* Append the lines of a comment from comment_clean(), except leading and
 * trailing empty lines. If the C comment has text since offset `begin`, an empty line
 * separates the two. */
static void
add_body(struct text *text, size_t begin, size_t indent, const char *comment)
{
    size_t common = common_indent(comment), start = text->size, n_empty = 1;
    bool is_code = false;

    while (*comment != '\0') {
        const char *next = comment;
        struct line line = next_text(&next, common);

        if (line.size == 0) {
            n_empty += text->size > start;
            comment = next;
            continue;
        }
        for (; text->size > begin && n_empty > 0; n_empty--) {
            add_line(text, indent, (struct line){"", 0});
        }
        n_empty = 0;
        is_code ^= is_fence(line);
        if (!is_code && is_prose(line)) {
            next = add_paragraph(text, indent, comment, common);
        } else {
            add_line(text, indent, line);
        }
        comment = next;
    }
}

enum style { STYLE_PLAIN, STYLE_ESCAPED_DOC, STYLE_MARKUP_DOC };

/* Append a C comment that has `comment` and `more` as separate paragraphs.
 * Appends nothing if both are empty. */
static void
add_comment(struct text *text, enum style style, size_t indent,
            const char *comment, const char *more)
{
    const char *parts[] = {comment, more};
    size_t start = text->size, body, size;
    bool is_doc = style != STYLE_PLAIN;

    text_format(text, "%*s%s\n", (int)indent, "", is_doc ? "/**" : "/*");
    body = text->size;
    for (size_t i = 0; i < 2; i++) {
        const char *clean = comment_clean(text->pool, parts[i]);

        add_body(text, body, indent,
                 style == STYLE_ESCAPED_DOC ? escape_markup(text->pool, clean)
                                            : clean);
    }
    size = text->size - body;
    if (size == 0) {
        text->size = start;
        text_add(text, "");
    } else if (is_doc && size + 3 <= LINE_WIDTH &&
               strcspn(text->data + body, "\n") + 1 == size) {
        /* Join a short doc comment to its opening: drop the newlines, and the indented star. */
        size -= indent + strlen(" *\n");
        memmove(text->data + body - 1, text->data + body + indent + 2, size);
        text->size = body - 1 + size;
        text_add(text, " */\n");
    } else {
        text_format(text, "%*s */\n", (int)indent, "");
    }
}

void
text_comment(struct text *text, size_t indent, const char *comment,
             const char *note)
{
    add_comment(text, STYLE_ESCAPED_DOC, indent, comment,
                note == NULL ? "" : note);
}

void
text_markup_comment(struct text *text, size_t indent, const char *comment,
                    const char *note)
{
    add_comment(text, STYLE_MARKUP_DOC, indent, comment,
                note == NULL ? "" : note);
}

bool
text_has_markup(struct pool *pool, const char *comment)
{
    const char *clean = comment_clean(pool, comment);

    return strcmp(escape_markup(pool, clean), clean) != 0;
}

void
text_section(struct text *text, const char *heading, const char *comment)
{
    add_comment(text, STYLE_PLAIN, 0, heading == NULL ? "" : heading, comment);
}
