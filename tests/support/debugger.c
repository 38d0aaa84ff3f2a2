/*
 * Makes a test wait for gdb under `make debug`. Following criterion into the test's process instead
 * would sometimes hang, because criterion stops and continues that process too.
 *
 * $TEST_DEBUG is a folder. The test writes its process id to `pid`, and waits until `go` exists.
 */
#define _GNU_SOURCE /* RTLD_NEXT */

#include <criterion/criterion.h>
#include <dlfcn.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

static void
wait_for_debugger(const char *folder)
{
    char path[PATH_MAX];
    FILE *file;

    /* Yama may otherwise let only our ancestors attach. */
    (void)prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY, 0, 0, 0);
    (void)snprintf(path, sizeof path, "%s/pid", folder);
    file = fopen(path, "w");
    if (file == NULL || fprintf(file, "%d\n", (int)getpid()) < 0 ||
        fclose(file) != 0) {
        perror(path);
        abort();
    }
    (void)snprintf(path, sizeof path, "%s/go", folder);
    while (access(path, F_OK) != 0 && access(folder, F_OK) == 0) {
        (void)poll(NULL, 0, 10);
    }
}

__attribute__((visibility("default"))) void
criterion_internal_test_setup(void)
{
    const char *folder = getenv("TEST_DEBUG");
    void (*setup)(void);

    if (folder != NULL) {
        wait_for_debugger(folder);
    }
    *(void **)&setup = dlsym(RTLD_NEXT, "criterion_internal_test_setup");
    setup();
}
