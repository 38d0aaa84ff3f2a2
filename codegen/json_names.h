/*
 * Implements (pb.enumvalue.json).string, edition 2026's name for an enum value in JSON.
 * An enum that has the option gets a second descriptor: see rpcrt/text/enum.h.
 */
#ifndef CODEGEN_JSON_NAMES_H
#define CODEGEN_JSON_NAMES_H

#include "model.h"

/** Report the names that C or JSON can't hold. */
void json_names_check(struct pool *pool, const struct file *file,
                      struct problems *problems);

/** Return the text of a .pb-c.c file, with the second descriptors added. */
const char *json_names_add(struct pool *pool, const struct file *file,
                           const char *content);

#endif
