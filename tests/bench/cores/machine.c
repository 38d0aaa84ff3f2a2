/*
 * Preloaded by cores.py: show the program a machine with BENCH_CORES cores.
 */
#define _GNU_SOURCE /* for RTLD_NEXT and CPU_SET_S() */
#include <dlfcn.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

int
get_nprocs(void)
{
    const char *text = getenv("BENCH_CORES");

    return text != NULL ? (int)strtol(text, NULL, 10) : 1;
}

int
sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
    (void)pid;
    CPU_ZERO_S(size, set);
    for (size_t i = 0; i < (size_t)get_nprocs(); i++) {
        CPU_SET_S(i, size, set);
    }
    return 0;
}

long
sysconf(int name)
{
    void *found = dlsym(RTLD_NEXT, "sysconf");
    long (*real)(int name);

    memcpy(&real, &found, sizeof real);
    return name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF
               ? get_nprocs()
               : real(name);
}
