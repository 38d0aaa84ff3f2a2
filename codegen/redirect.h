/*
 * Makes the generated messages call librpcrt where protobuf-c's functions are wrong for them.
 */
#ifndef CODEGEN_REDIRECT_H
#define CODEGEN_REDIRECT_H

#include "model.h"
#include "text.h"

/* Return the text of a .pb-c.c file with its calls of protobuf-c redirected. */
const char *redirect_calls(struct pool *pool, const struct file *file,
                           const char *source);

/* Append what a .pb-c.h file needs of librpcrt, before its declarations. */
void redirect_header(struct text *text, const struct file *file);

#endif
