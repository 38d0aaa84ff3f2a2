#define _GNU_SOURCE /* for CPU_SET_S() */
#include "rpcrt/cores/machine.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#define FILES_MAX 8u

static unsigned n_cores = 2;
static struct {
    const char *path;
    const char *text;
} files[FILES_MAX];
static unsigned n_files;

int fake_affinity(pid_t pid, size_t size,
                  cpu_set_t *ret_set) __asm__("__wrap_sched_getaffinity");
FILE *real_open(const char *path, const char *mode) __asm__("__real_fopen");
FILE *fake_open(const char *path, const char *mode) __asm__("__wrap_fopen");
/* glibc's name for it with _FILE_OFFSET_BITS=64. */
FILE *fake_open64(const char *path, const char *mode) __asm__("__wrap_fopen64");

void
machine_set_cores(unsigned n)
{
    n_cores = n;
}

void
machine_add_file(const char *path, const char *text)
{
    cr_assert_lt(n_files, FILES_MAX);
    files[n_files].path = path;
    files[n_files++].text = text;
}

int
fake_affinity(pid_t pid, size_t size, cpu_set_t *ret_set)
{
    (void)pid;
    CPU_ZERO_S(size, ret_set);
    for (unsigned i = 0; i < n_cores; i++) {
        CPU_SET_S(i, size, ret_set);
    }
    return 0;
}

FILE *
fake_open(const char *path, const char *mode)
{
    if (strstr(path, "/cgroup") == NULL) {
        return real_open(path, mode);
    }
    for (unsigned i = 0; i < n_files; i++) {
        if (strcmp(path, files[i].path) == 0) {
            FILE *file = tmpfile();

            cr_assert(file != NULL && fputs(files[i].text, file) >= 0);
            rewind(file);
            return file;
        }
    }
    errno = ENOENT;
    return NULL;
}

FILE *
fake_open64(const char *path, const char *mode)
{
    return fake_open(path, mode);
}
