/*
 * Detects a memory checker. The add-on libraries link copies of this file, which
 * all come to the same result.
 */
#include "core/asan.h"

#include <stdlib.h>
#include <string.h>

bool rpcrt__heap_is_checked;

/* Recognise memcheck by its preloaded library, which needs no header of valgrind's.
 * Its other tools don't count, so callgrind measures the usual code. */
__attribute__((constructor)) static void
detect_checker(void)
{
    const char *preload = getenv("LD_PRELOAD");

    rpcrt__heap_is_checked =
        rpcrt__asan_is_active() ||
        (preload != NULL && strstr(preload, "vgpreload_memcheck") != NULL);
}
