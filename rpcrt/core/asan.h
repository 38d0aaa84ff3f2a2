/*
 * Support for memory checkers. RPCRT__ASAN is defined if this file is compiled
 * with AddressSanitizer. The functions detect it at run time.
 */
#ifndef RPCRT_CORE_ASAN_H
#define RPCRT_CORE_ASAN_H

#include <stdbool.h>
#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#define RPCRT__ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define RPCRT__ASAN 1
#endif
#endif

/* Weak symbols: their addresses are NULL unless the program was built with
 * AddressSanitizer. */
extern void __asan_poison_memory_region(const volatile void *start, size_t size)
    __attribute__((weak, visibility("default")));

extern int __asan_address_is_poisoned(const volatile void *address)
    __attribute__((weak, visibility("default")));

extern void __lsan_disable(void) __attribute__((weak, visibility("default")));
extern void __lsan_enable(void) __attribute__((weak, visibility("default")));

/* True if AddressSanitizer or valgrind's memcheck watches malloc() and free().
 * Memory must then be freed instead of reused, so that a use after free is caught.
 * Constant once the library is loaded. */
extern bool rpcrt__heap_is_checked;

/* Return true if a checker sees only whole blocks of malloc(). An arena that is
 * compiled with AddressSanitizer poisons its own free memory instead. */
static inline bool
rpcrt__checker_needs_blocks(void)
{
#ifdef RPCRT__ASAN
    return false;
#else
    return rpcrt__heap_is_checked;
#endif
}

/* Return true if the program runs with AddressSanitizer, even if the library
 * was built without it. */
static inline bool
rpcrt__asan_is_active(void)
{
    return &__asan_poison_memory_region != NULL;
}

/* Return true if AddressSanitizer is active and has poisoned `address`. That
 * covers freed memory and, with detect_stack_use_after_return=1, the locals of
 * a function that has returned. */
static inline bool
rpcrt__asan_is_poisoned(const void *address)
{
    return &__asan_address_is_poisoned != NULL &&
           __asan_address_is_poisoned(address) != 0;
}

#endif
