/*
 * Binary compatibility for public structs. A program compiled against older or
 * newer headers passes structs that are shorter or longer than the library's.
 * rpcrt/api.h explains how the library learns their size.
 */
#ifndef RPCRT_CORE_ABI_COMPAT_H
#define RPCRT_CORE_ABI_COMPAT_H

#include <rpcrt/api.h>
#include <stdbool.h>
#include <stddef.h>

/* The size of struct `type` up to and including `member`. */
#define RPCRT__SIZE_UP_TO(type, member)                                        \
    (offsetof(type, member) + sizeof(((type *)NULL)->member))

/* Declare a further symbol of a function that takes no sizes, for RPCRT__LAYOUT in api.h.
 * Bindings are kept, so a symbol's sizes never change: a grown struct needs a new one. */
#define RPCRT__DECLARE_LIKE(function, symbol)                                  \
    RPCRT_API __typeof__(function) symbol

/* Copy between two versions of a struct that may differ in size. Bytes of `to`
 * beyond `from_size` are zeroed. If `from` is NULL, all of `to` is zeroed. */
void rpcrt__sized_copy(void *to, size_t to_size, const void *from,
                       size_t from_size);

/* Copy a program's options likewise. Returns false if it has set a member beyond
 * `to_size`. Reject them then: a setting such as a CA must not be dropped. */
RPCRT_MUST_CHECK bool rpcrt__options_copy(void *to, size_t to_size,
                                          const void *from, size_t from_size);

/* Return true if an array of reserved bytes is all zero. */
#define RPCRT__IS_UNSET(reserved) rpcrt__is_zero(reserved, sizeof(reserved))
bool rpcrt__is_zero(const void *bytes, size_t size);

/* The error for options that fail either check. */
#define RPCRT__UNKNOWN_OPTION(type)                                            \
    "struct " #type " sets a member that rpcrt " RPCRT_VERSION_TEXT            \
    " doesn't have: zero the struct first, or use a newer library"

#endif
