/*
 * Private part of rpcrt/test.h: warnings on stderr, which appear once and change no verdict.
 */
#ifndef RPCRT_TEST_WARN_H
#define RPCRT_TEST_WARN_H

#include <rpcrt/test/verdict.h>
#include <stdarg.h>
#include <stdint.h>

RPCRT_BEGIN_DECLS

/* -- notes --------------------------------------------------------------------
 * A Bloom filter needs no allocation, which a test might count, and no lock. When it
 * fills up, reports are lost, but no false one appears. */

extern unsigned char rpcrt__test_seen[1 << 20];
__attribute__((weak)) unsigned char rpcrt__test_seen[1 << 20];

/* Return whether a value was noted at a place, and with `adds`, note it. */
RPCRT_INLINE bool
rpcrt__test_recall(uintptr_t place, uint64_t value, bool adds)
{
    uint64_t hash = place;
    bool was_noted = true;

    for (int i = 0; i < 4; i++) {
        unsigned char *mark;
        uint64_t mixed;

        (void)__builtin_mul_overflow(hash ^ value, 0x9e3779b97f4a7c15u, &mixed);
        hash = mixed ^ (mixed >> 29);
        mark = &rpcrt__test_seen[hash >> 44];
        was_noted &= (adds ? __atomic_exchange_n(mark, 1, __ATOMIC_RELAXED)
                           : __atomic_load_n(mark, __ATOMIC_RELAXED)) != 0;
    }
    return was_noted;
}

/* -- stderr ---------------------------------------------------------------- */

enum { RPCRT__TEST_LINK_SIZE = 64 };

static char rpcrt__test_first_stderr[RPCRT__TEST_LINK_SIZE];

RPCRT_INLINE void
rpcrt__test_name_stderr(char *name)
{
    memset(name, 0, RPCRT__TEST_LINK_SIZE);
    if (rpcrt__test_readlink != NULL) {
        (void)rpcrt__test_readlink("/proc/self/fd/2", name,
                                   RPCRT__TEST_LINK_SIZE - 1);
    }
}

__attribute__((constructor)) static void
rpcrt__test_note_stderr(void)
{
    rpcrt__test_name_stderr(rpcrt__test_first_stderr);
}

/* Return false if the test has redirected stderr: it may compare what it gets there. */
RPCRT_INLINE bool
rpcrt__test_may_warn(void)
{
    char now[RPCRT__TEST_LINK_SIZE];

    rpcrt__test_name_stderr(now);
    return rpcrt__test_write != NULL &&
           strcmp(now, rpcrt__test_first_stderr) == 0 &&
           !rpcrt__test_is_lenient() && rpcrt__test_has_stderr();
}

RPCRT_INLINE void rpcrt__test_warn(const char *format, ...) RPCRT_PRINTF(1, 2);

/* Write a line past stdio, where the test may capture its own output: with a stream that it
 * assigns to stderr, with setbuf(), or with a stub of fprintf(). */
RPCRT_INLINE void
rpcrt__test_warn(const char *format, ...)
{
    char line[1024] = "";
    va_list args;
    size_t size;

    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    size = strlen(line);
    line[size] = '\n';
    (void)rpcrt__test_write(2, line, size + 1);
}

/* -- missing methods ------------------------------------------------------- */

/* Set while RPCRT_ASSERT_SURVIVES() runs, which calls such methods on purpose. */
extern bool rpcrt__test_calls_all;
__attribute__((weak)) bool rpcrt__test_calls_all;

/* The library calls this when a server lacks a method, because the code under test may
 * ignore that error. */
RPCRT_API void rpcrt__test_on_unimplemented(const char *text);

__attribute__((weak)) void
rpcrt__test_on_unimplemented(const char *text)
{
    uint64_t hash = 0;

    for (const char *at = text; *at != '\0'; at++) {
        hash = (hash * 257 + (unsigned char)*at) % 1000000000000037;
    }
    if (!__atomic_load_n(&rpcrt__test_calls_all, __ATOMIC_RELAXED) &&
        rpcrt__test_may_warn() && !rpcrt__test_recall(0, hash, true)) {
        rpcrt__test_warn("rpcrt: the test's server replied UNIMPLEMENTED: %s",
                         text);
    }
}

RPCRT_END_DECLS

#endif
