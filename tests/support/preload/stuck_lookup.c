/*
 * A name server for LD_PRELOAD. It never answers the first process, such as nginx's
 * master. For that one's children, every name is 127.0.0.1.
 */
#define _GNU_SOURCE /* for RTLD_NEXT */
#include <dlfcn.h>
#include <netdb.h>
#include <unistd.h>

static pid_t first;

__attribute__((constructor)) static void
note_first(void)
{
    first = getpid();
}

int
getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
            struct addrinfo **ret_list)
{
    __typeof__(getaddrinfo) *real;

    (void)name;
    while (getpid() == first) {
        (void)pause();
    }
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    return real("127.0.0.1", service, hints, ret_list);
}
