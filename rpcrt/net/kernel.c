#include "net/kernel.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#define LACKS "the kernel lacks the system call "
/* A kernel that has the call rejects these flags, so no descriptor is made. */
#define BAD_FLAGS (-1)

const char *
rpcrt__kernel_explain(int number, const char *otherwise)
{
    if (number != ENOSYS) {
        return otherwise;
    }
    if (epoll_create1(BAD_FLAGS) < 0 && errno == ENOSYS) {
        return LACKS "epoll_create1() (CONFIG_EPOLL)";
    }
    if (eventfd(0, BAD_FLAGS) < 0 && errno == ENOSYS) {
        return LACKS "eventfd2() (CONFIG_EVENTFD)";
    }
    if (timerfd_create(CLOCK_MONOTONIC, BAD_FLAGS) < 0 && errno == ENOSYS) {
        return LACKS "timerfd_create() (CONFIG_TIMERFD)";
    }
    return otherwise;
}
