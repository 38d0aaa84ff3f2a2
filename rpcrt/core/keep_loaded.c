/*
 * Protects code that threads still run from dlclose().
 */
#define _GNU_SOURCE /* for dladdr1() */
#include "core/keep_loaded.h"

#include <dlfcn.h>
#include <link.h>
#include <stddef.h>

/* Don't open `info.dli_fname`: in a program that is argv[0], which may name any
 * file, even a pipe. */
void
rpcrt__keep_loaded(const void *address)
{
#ifdef __GLIBC__ /* musl never unloads a library */
    struct link_map *object = NULL;
    Dl_info info;

    if (dladdr1(address, &info, (void **)&object, RTLD_DL_LINKMAP) != 0 &&
        object != NULL && object->l_name[0] != '\0') {
        (void)dlopen(object->l_name, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
    }
#else
    (void)address;
#endif
}
