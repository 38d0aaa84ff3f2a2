#include "common/process.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static double started_s;

static double
now_s(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

void
common_process_begin(void)
{
    started_s = now_s();
}

uint64_t
common_process_cpu_ns(void)
{
    struct timespec time = {0};

    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000000u + (uint64_t)time.tv_nsec;
}

struct common_memory
common_process_memory(void)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    FILE *file = fopen("/proc/self/statm", "re");
    unsigned long size = 0;
    unsigned long resident = 0;
    unsigned long shared = 0;

    if (file != NULL) {
        if (fscanf(file, "%lu %lu %lu", &size, &resident, &shared) != 3) {
            size = resident = shared = 0;
        }
        (void)fclose(file);
    }
    return (struct common_memory){.virtual = size * page,
                                  .resident = resident * page,
                                  .own = (resident - shared) * page};
}

/* Count the open file descriptors, except the one used to list them. */
static unsigned
files_count(void)
{
    DIR *folder = opendir("/proc/self/fd");
    unsigned n = 0;

    if (folder == NULL) {
        return 0;
    }
    while (readdir(folder) != NULL) {
        n++;
    }
    (void)closedir(folder);
    return n > 3 ? n - 3 : 0; /* Subtract ".", ".." and the directory's own
                                 descriptor. */
}

void
common_process_metrics(struct rpcrt_http_metrics *page)
{
    struct common_memory memory = common_process_memory();
    struct rlimit files = {0};

    (void)getrlimit(RLIMIT_NOFILE, &files);
    common_counter(page, "process_cpu_seconds_total",
                   "User and system time of the processor, in seconds.",
                   (double)common_process_cpu_ns() / 1e9);
    common_gauge(page, "process_resident_memory_bytes",
                 "Memory in use, mapped files included.",
                 (double)memory.resident);
    common_gauge(page, "process_virtual_memory_bytes", "Addresses in use.",
                 (double)memory.virtual);
    common_gauge(page, "process_open_fds", "Open file descriptors.",
                 files_count());
    common_gauge(page, "process_max_fds",
                 "File descriptors that can be open at once.",
                 (double)files.rlim_cur);
    common_gauge(page, "process_start_time_seconds",
                 "When the process was started, in seconds since 1970.",
                 started_s);
}
