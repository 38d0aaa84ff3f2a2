/*
 * Lends dlsym() to rpcrt/test/libc.h. Before 2.34, glibc had it in libdl, which a test
 * program doesn't link.
 */
#include <dlfcn.h>
#include <rpcrt/api.h>

#if defined(__GLIBC__) && __GLIBC__ == 2 && __GLIBC_MINOR__ < 34

RPCRT_API void *rpcrt_test_dlsym(void *handle, const char *name);

void *
rpcrt_test_dlsym(void *handle, const char *name)
{
    return dlsym(handle, name);
}

#endif
