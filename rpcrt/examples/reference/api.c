/* Require a version of the headers, and print that of the running library. */
#include <rpcrt/api.h>
#include <stdio.h>

#if RPCRT_VERSION_MAJOR == 0 && RPCRT_VERSION_MINOR < 2
#error "this program needs rpcrt 0.2 or later"
#endif

void
print_version(void)
{
    printf("rpcrt %s (compiled with %s)\n", rpcrt_version(),
           RPCRT_VERSION_TEXT);
}
