/*
 * A set of types that is freed at the end of the block.
 */
#ifndef TESTS_UNIT_OWN_TYPES_H
#define TESTS_UNIT_OWN_TYPES_H

#include "support/scope.h"

#include <criterion/criterion.h>
#include <rpcrt/types.h>

static inline void
free_types(struct rpcrt_types **types)
{
    rpcrt_types_free(*types);
}

/* Those that `made` returns. */
#define TYPES_OF(name, made)                                                   \
    CLOSED_BY(free_types) struct rpcrt_types *name = (made)

/* An empty set. */
#define TYPES(name)                                                            \
    TYPES_OF(name, NULL);                                                      \
    cr_assert_eq(rpcrt_types_new(&name), RPCRT_OK)

#endif
