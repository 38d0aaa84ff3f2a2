/*
 * A growing string buffer for generated code, which is appended literally or
 * from a template.
 */
#ifndef CODEGEN_TEXT_H
#define CODEGEN_TEXT_H

#include "memory.h"

#include <stdbool.h>
#include <stddef.h>

struct text {
    struct pool *pool;
    char *data; /* always zero-terminated */
    size_t size;
    size_t capacity;
};

/* The value for $name$ in a template. A list of these ends with a NULL
 * `name`. */
struct text_var {
    const char *name;
    const char *value;
};

void text_init(struct text *text, struct pool *pool);

void text_add(struct text *text, const char *string);
void text_add_bytes(struct text *text, const char *data, size_t size);
void text_format(struct text *text, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Append a template, replacing each $name$ with its value, which must be in
 * `vars`. A parameter list written as f(@int a, int b@); is wrapped at 80
 * columns. */
void text_emit(struct text *text, const struct text_var *vars,
               const char *template_text);

/* Append `comment` as an indented doc comment, followed by the paragraph
 * `note`, which may be NULL. Appends nothing if both are empty. Paragraphs with
 * long lines are rewrapped, but lists, tables and code aren't. Comment
 * delimiters, trigraphs and bidirectional overrides are neutralised. Doxygen's
 * commands and HTML tags are escaped, except for paragraphs such as @note and @see. */
void text_comment(struct text *text, size_t indent, const char *comment,
                  const char *note);

/* Like text_comment(), but keep all commands and tags, so that Doxygen interprets them.
 * clang may warn of them: see emit_markup_begin(). */
void text_markup_comment(struct text *text, size_t indent, const char *comment,
                         const char *note);

/* Return true if text_comment() would escape anything in `comment`. */
bool text_has_markup(struct pool *pool, const char *comment);

/* Append a plain comment with `heading`, which may be NULL, followed by a
 * `comment` from the .proto. Appends nothing if both are empty. */
void text_section(struct text *text, const char *heading, const char *comment);

bool text_begins_with(const char *string, const char *beginning);

#endif
