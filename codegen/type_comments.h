/*
 * Puts the .proto's comments on messages, fields, oneofs, enums and their values
 * into x.pb-c.h, as doc comments.
 */
#ifndef CODEGEN_TYPE_COMMENTS_H
#define CODEGEN_TYPE_COMMENTS_H

#include "model.h"

/* Return `header` with a comment before each declaration that has one in the
 * .proto. Its members must already have their corrected names. */
const char *type_comments_add(struct pool *pool, const struct file *file,
                              const char *header);

#endif
