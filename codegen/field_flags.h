/*
 * Flags in the field descriptors, for what protoc-gen-c's output doesn't tell: that a field is a
 * map, or a string that is bytes in C.
 */
#ifndef CODEGEN_FIELD_FLAGS_H
#define CODEGEN_FIELD_FLAGS_H

#include "model.h"

/* Return the content of a .pb-c.c file with the flags added. A header stays as it is. */
const char *field_flags_add(struct pool *pool, const struct file *file,
                            const char *content);

#endif
