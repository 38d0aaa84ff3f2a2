/*
 * What is sensitive, however deep it is.
 */
#ifndef CODEGEN_SECRET_H
#define CODEGEN_SECRET_H

#include "model.h"

/** The first sensitive field that a message has, or one that is within it; NULL if
 * there is none. */
const struct field *secret_find(const struct model *model,
                                const struct message *message);

/** Warn of fields with debug_redact in places where a sensitive field is an error:
 * an actor's state, and a tool's request. */
void secret_warn(const struct model *model, const struct service *service,
                 struct problems *warnings);

#endif
