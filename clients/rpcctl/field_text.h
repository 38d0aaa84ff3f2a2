/*
 * Turns the bytes of a serialized field into a C string.
 */
#ifndef CLIENTS_RPCCTL_FIELD_TEXT_H
#define CLIENTS_RPCCTL_FIELD_TEXT_H

#include "wire/protobuf/fields.h"

#include <stdlib.h>
#include <string.h>

/* Return a copy that the caller frees, or NULL if out of memory. Avoid strndup(),
 * because ASan's strict checks read its argument up to a terminator. */
static inline char *
rpcctl_field_text(struct rpcrt__fields bytes)
{
    size_t size = (size_t)(bytes.end - bytes.at);
    char *text = calloc(size + 1, 1);

    return text != NULL && size > 0 ? memcpy(text, bytes.at, size) : text;
}

#endif
