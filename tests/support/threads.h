/*
 * Threads of this process by their names.
 */
#ifndef TESTS_SUPPORT_THREADS_H
#define TESTS_SUPPORT_THREADS_H

#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* Whether a thread, an entry of /proc/self/task, has a name that begins so. */
static inline bool
thread_is_named(const char *task, const char *name)
{
    char path[300];
    char found[32] = "";
    FILE *file;

    (void)snprintf(path, sizeof path, "/proc/self/task/%s/comm", task);
    file = fopen(path, "r");
    if (file != NULL) {
        (void)!fgets(found, sizeof found, file);
        (void)fclose(file);
    }
    return strncmp(found, name, strlen(name)) == 0;
}

/* How many threads have such a name. */
static inline unsigned
threads_named(const char *name)
{
    DIR *tasks = opendir("/proc/self/task");
    const struct dirent *entry;
    unsigned n = 0;

    if (tasks == NULL) {
        return 0;
    }
    while ((entry = readdir(tasks)) != NULL) {
        n += entry->d_name[0] != '.' && thread_is_named(entry->d_name, name);
    }
    (void)closedir(tasks);
    return n;
}

/* Return how many threads are not asleep, including the caller. */
static inline unsigned
threads_awake(void)
{
    DIR *tasks = opendir("/proc/self/task");
    const struct dirent *entry;
    unsigned n = 0;

    if (tasks == NULL) {
        return 0;
    }
    while ((entry = readdir(tasks)) != NULL) {
        char path[300];
        char state = 'S';
        FILE *file;

        (void)snprintf(path, sizeof path, "/proc/self/task/%s/stat",
                       entry->d_name);
        file = entry->d_name[0] != '.' ? fopen(path, "r") : NULL;
        if (file != NULL) {
            (void)!fscanf(file, "%*s (%*[^)]) %c", &state);
            (void)fclose(file);
        }
        n += state != 'S';
    }
    (void)closedir(tasks);
    return n;
}

#endif
