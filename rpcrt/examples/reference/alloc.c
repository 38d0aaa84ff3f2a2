/* Count the library's allocations. Call this at the start of main(), with a
 * static counter. */
#include <rpcrt/alloc.h>
#include <stdatomic.h>
#include <stdlib.h>

static void *
allocate(void *counter, size_t size)
{
    atomic_fetch_add((atomic_size_t *)counter, 1); /* on any thread */
    return malloc(size);
}

static void
release(void *, void *block)
{
    free(block);
}

void
count_allocations(atomic_size_t *counter)
{
    struct rpcrt_allocator allocator = {.alloc = allocate, .free = release};

    allocator.arg = counter;
    rpcrt_set_allocator(&allocator);
}
