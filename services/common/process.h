/*
 * Reports this process's memory, CPU time and open files.
 */
#ifndef SERVICES_COMMON_PROCESS_H
#define SERVICES_COMMON_PROCESS_H

#include "common/metrics.h"

#include <stdint.h>

struct common_memory {
    uint64_t virtual;
    uint64_t resident;
    uint64_t own; /* resident memory that no file backs */
};

/* Return the process's memory use in bytes, or zeros if it can't be read. */
struct common_memory common_process_memory(void);

/* Return the CPU time that the process has used, in nanoseconds. */
uint64_t common_process_cpu_ns(void);

/* Record the current time as the process's start time. */
void common_process_begin(void);

/* Add the process metrics, under the standard names that Prometheus client
 * libraries use. */
void common_process_metrics(struct rpcrt_http_metrics *page);

#endif
