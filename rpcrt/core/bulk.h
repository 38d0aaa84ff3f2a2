/*
 * A memcpy() for large messages that avoids a slow case of some processors.
 */
#ifndef RPCRT_CORE_BULK_H
#define RPCRT_CORE_BULK_H

#include <stdint.h>
#include <string.h>

/* Up to this size, glibc copies with vector instructions. */
#define RPCRT__BULK_STEP 2048u

#if defined(__x86_64__) || defined(__i386__)
#define RPCRT__MAY_BE_ZEN (!__builtin_cpu_is("intel"))
#else
#define RPCRT__MAY_BE_ZEN 0
#endif

/* Keep this rare path out of line, so that callers stay small enough to be inlined themselves. */
__attribute__((noinline, unused)) static void
rpcrt__copy_in_steps(void *to, const void *from, size_t size)
{
    /* The compiler would turn a copy of a known size into `rep movs` too. */
    volatile size_t step = RPCRT__BULK_STEP;
    size_t done = 0;

    for (; size - done > RPCRT__BULK_STEP; done += RPCRT__BULK_STEP) {
        memcpy((char *)to + done, (const char *)from + done, step);
    }
    memcpy((char *)to + done, (const char *)from + done, size - done);
}

/*
 * Copy like memcpy(). For larger sizes glibc uses `rep movsb`, which takes ten to twenty times as
 * long on AMD's Zen 3 if the target's offset in its page is 1 to 31 bytes above the source's. That
 * is common here: large blocks start at one offset, and differ by a tag or a frame's header. On a
 * Xeon, it is the steps that take a third longer.
 */
static inline void
rpcrt__bulk_copy(void *to, const void *from, size_t size)
{
    if (size > RPCRT__BULK_STEP &&
        ((uintptr_t)to - (uintptr_t)from - 1) % 4096 < 31 &&
        RPCRT__MAY_BE_ZEN) {
        rpcrt__copy_in_steps(to, from, size);
    } else {
        memcpy(to, from, size);
    }
}

#endif
