/*
 * Wraps the allocator. It also overwrites freed blocks, so that an error path
 * that still uses one goes wrong.
 */
#define _GNU_SOURCE
#include "support/preload/fault/fault.h"

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#define OVERWRITE_MAX 4096
#define NO_MEMORY no_memory(__builtin_return_address(0))

/* Count the TLS libraries as a kind of their own, because they allocate
 * thousands of times at one site. */
static bool
no_memory(void *caller)
{
    uintptr_t offset;
    const char *path;
    bool is_tls;

    if (!fault_watches(MALLOC) && !fault_watches(TLS_MALLOC)) {
        return false;
    }
    path = fault_module(caller, &offset);
    is_tls = strstr(path, "libcrypto") != NULL ||
             strstr(path, "libssl") != NULL || strstr(path, "libmbed") != NULL;
    return fault_strikes(is_tls ? TLS_MALLOC : MALLOC);
}

EXPORTED void *
malloc(size_t size)
{
    NEXT(malloc)
    return NO_MEMORY ? NULL : next(size);
}

EXPORTED void *
calloc(size_t n, size_t size)
{
    NEXT(calloc)
    return NO_MEMORY ? NULL : next(n, size);
}

EXPORTED void *
realloc(void *block, size_t size)
{
    NEXT(realloc)
    return size > 0 && NO_MEMORY ? NULL : next(block, size);
}

EXPORTED void *
aligned_alloc(size_t alignment, size_t size)
{
    NEXT(aligned_alloc)
    return NO_MEMORY ? NULL : next(alignment, size);
}

EXPORTED int
posix_memalign(void **ret_block, size_t alignment, size_t size)
{
    NEXT(posix_memalign)
    return NO_MEMORY ? ENOMEM : next(ret_block, alignment, size);
}

EXPORTED void
free(void *block)
{
    NEXT(free)
    if (block != NULL && fault_has_struck()) {
        size_t size = malloc_usable_size(block);

        memset(block, 0xdd, size < OVERWRITE_MAX ? size : OVERWRITE_MAX);
    }
    next(block);
}
