/*
 * Private part of rpcrt/test.h: finds the POSIX functions that its other parts call.
 *
 * A test may own their names: it may have a variable `times`, or replace usleep() to
 * count its pauses. A reference by name would bind to those, even to a static one. So
 * look each function up at run time, in the C library itself.
 *
 * A program that is linked with -static finds none of them. Its pointers stay NULL, except
 * that of usleep(), and it goes without what needs them.
 */
#ifndef RPCRT_TEST_LIBC_H
#define RPCRT_TEST_LIBC_H

#include <rpcrt/api.h>
#include <stdio.h>
#include <string.h>

RPCRT_BEGIN_DECLS

/* An older glibc has dlsym() in a library that the test may not link, so librpcrt lends
 * it. Declare it here because <dlfcn.h> would take names from the test. */
#if !defined(__GLIBC__) || __GLIBC__ > 2 || __GLIBC_MINOR__ >= 34
#define RPCRT__TEST_HAS_DLSYM
void *rpcrt__test_dlsym(void *handle, const char *name) __asm__("dlsym");
#else
void *rpcrt__test_dlsym(void *handle,
                        const char *name) __asm__("rpcrt_test_dlsym");
#endif

/* Set a function pointer. A shared library of tests may be loaded after the library
 * that has the function, so search from the start too. */
RPCRT_INLINE void
rpcrt__test_look_up(const char *name, void *ret_function)
{
    void *found = rpcrt__test_dlsym((void *)-1L, name); /* RTLD_NEXT */

    if (found == NULL) {
        found = rpcrt__test_dlsym(NULL, name); /* RTLD_DEFAULT */
    }
    memcpy(ret_function, (void *)&found, sizeof found);
}

static int (*rpcrt__test_getpid)(void);
static int (*rpcrt__test_setenv)(const char *, const char *, int);
static FILE *(*rpcrt__test_popen)(const char *, const char *);
static int (*rpcrt__test_pclose)(FILE *);
static int (*rpcrt__test_usleep)(unsigned);
static long (*rpcrt__test_times)(long *);
static long (*rpcrt__test_readlink)(const char *, char *, size_t);
static long (*rpcrt__test_write)(int, const void *, size_t);
static int (*rpcrt__test_poll)(void *, unsigned long, int);

RPCRT_INLINE void
rpcrt__test_look_up_in(void *library, const char *name, void *ret_function)
{
    void *found = library != NULL ? rpcrt__test_dlsym(library, name) : NULL;

    memcpy(ret_function, (void *)&found, sizeof found);
    if (found == NULL) {
        rpcrt__test_look_up(name, ret_function);
    }
}

/* Declare thrd_sleep() here, because <threads.h> would take names from the test. Its
 * timespec is two longs. glibc before 2.28 lacks it, but has a function of the same type. */
#if defined(__GLIBC__) && __GLIBC__ == 2 && __GLIBC_MINOR__ < 28
#define RPCRT__TEST_SLEEP "__nanosleep"
#else
#define RPCRT__TEST_SLEEP "thrd_sleep"
#endif
int rpcrt__test_thrd_sleep(const long *duration,
                           long *left) __asm__(RPCRT__TEST_SLEEP);

RPCRT_INLINE int
rpcrt__test_sleep_in_iso_c(unsigned us)
{
    const long duration[2] = {0, 1000L * (long)us};

    return rpcrt__test_thrd_sleep(duration, NULL);
}

/* Run before the constructors that use these. A later lookup would clear the test's
 * dlerror(). musl knows glibc's name for the library too. */
__attribute__((constructor(101))) static void
rpcrt__test_find_libc(void)
{
    void *(*open_library)(const char *, int);
    void *libc;

    rpcrt__test_look_up("dlopen", (void *)&open_library);
    if (open_library == NULL) {
        rpcrt__test_usleep = rpcrt__test_sleep_in_iso_c;
        return;
    }
    libc = open_library("libc.so.6", 1); /* RTLD_LAZY */
    rpcrt__test_look_up_in(libc, "getpid", (void *)&rpcrt__test_getpid);
    rpcrt__test_look_up_in(libc, "setenv", (void *)&rpcrt__test_setenv);
    rpcrt__test_look_up_in(libc, "popen", (void *)&rpcrt__test_popen);
    rpcrt__test_look_up_in(libc, "pclose", (void *)&rpcrt__test_pclose);
    rpcrt__test_look_up_in(libc, "usleep", (void *)&rpcrt__test_usleep);
    rpcrt__test_look_up_in(libc, "times", (void *)&rpcrt__test_times);
    rpcrt__test_look_up_in(libc, "readlink", (void *)&rpcrt__test_readlink);
    rpcrt__test_look_up_in(libc, "write", (void *)&rpcrt__test_write);
    rpcrt__test_look_up_in(libc, "poll", (void *)&rpcrt__test_poll);
}

/* Return 0 if a write to stderr would raise SIGPIPE, as after criterion has compared
 * what it got there. poll() reports POLLERR then, although nothing was asked. */
RPCRT_INLINE int
rpcrt__test_has_stderr(void)
{
    struct {
        int rpcrt__fd;
        short rpcrt__asked, rpcrt__found;
    } entry = {2, 0, 0};

    return rpcrt__test_poll == NULL || rpcrt__test_poll(&entry, 1, 0) <= 0 ||
           (entry.rpcrt__found & 8) == 0;
}

RPCRT_END_DECLS

#endif
