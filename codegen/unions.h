/*
 * The order of the members in a oneof's union.
 */
#ifndef CODEGEN_UNIONS_H
#define CODEGEN_UNIONS_H

#include "memory.h"

/* Move the widest member of each union in protoc-gen-c's `header` to the front. X__INIT
 * initializes the first member, and from gcc 15 on, that leaves the rest of the union
 * undefined. protoc-gen-c sorts the members itself from 1.5.1 on. */
const char *unions_put_widest_first(struct pool *pool, const char *header);

#endif
