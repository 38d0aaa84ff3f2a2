/*
 * Counts the descriptors of this process, to find leaks.
 */
#ifndef TESTS_SUPPORT_DESCRIPTORS_H
#define TESTS_SUPPORT_DESCRIPTORS_H

#include <dirent.h>
#include <stdlib.h>

#if defined(__SANITIZE_THREAD__)
#include <sanitizer/common_interface_defs.h>
#endif

/* Return a number that grows by one with each open descriptor. */
static inline unsigned
count_descriptors(void)
{
    DIR *folder;
    unsigned n = 0;

#if defined(__SANITIZE_THREAD__)
    char name[8];

    /* Start TSan's symbolizer now. If a suppression started it later, its pipes
     * would look like a leak. */
    __sanitizer_symbolize_pc(__builtin_return_address(0), "%f", name,
                             sizeof name);
#endif
    folder = opendir("/proc/self/fd");
    if (folder == NULL) {
        abort();
    }
    while (readdir(folder) != NULL) {
        n++;
    }
    (void)closedir(folder);
    return n;
}

#endif
