/*
 * Run a test in a network namespace of its own, which has only loopback.
 */
#ifndef TESTS_SUPPORT_NETWORK_H
#define TESTS_SUPPORT_NETWORK_H

#include <criterion/criterion.h>
#include <linux/sched.h>
#include <net/if.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Bring loopback up or down. Call network_isolate() first. */
static inline bool
network_set_up(bool up)
{
    struct ifreq request = {.ifr_name = "lo",
                            .ifr_flags = (short)(up ? IFF_UP : 0)};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool done = fd >= 0 && ioctl(fd, SIOCSIFFLAGS, &request) == 0;

    (void)close(fd);
    return done;
}

/* Enter a new network namespace, or skip the test. Call this before starting a
 * server or a channel, because running threads stay in the old namespace. */
static inline void
network_isolate(void)
{
    if ((syscall(SYS_unshare, CLONE_NEWNET) != 0 &&
         syscall(SYS_unshare, CLONE_NEWUSER | CLONE_NEWNET) != 0) ||
        !network_set_up(true)) {
        cr_skip_test("can't create a network namespace");
    }
}

#endif
