#include "net/threads.h"

#include "core/thread.h"
#include <rpcrt/alloc.h>
#include <sys/stat.h>

enum rpcrt_code
rpcrt__thread_error(struct rpcrt__error *ret_error, const char *action,
                    const char *address)
{
    struct stat tasks = {.st_nlink = 2}; /* /proc/self/task has 2 links, plus
                                            one per thread */

    if (atomic_load(&rpcrt__stack_size_rejected)) {
        return rpcrt__error_set(
            ret_error, RPCRT_RESOURCE_EXHAUSTED,
            "%s %s: no thread can have a stack of %zu bytes; "
            "thread-local variables must fit in it",
            action, address, rpcrt_stack_size());
    }
    (void)stat("/proc/self/task", &tasks);
    return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                            "%s %s: no memory, or no thread beside the %u of "
                            "this process",
                            action, address, (unsigned)tasks.st_nlink - 2);
}
