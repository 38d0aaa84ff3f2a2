/*
 * Simulates the kernels of small devices, with seccomp. A simulation holds for
 * the calling thread and the threads that it starts later, until the test ends.
 * The test is skipped on a system that can't do this.
 */
#ifndef TESTS_SUPPORT_KERNEL_H
#define TESTS_SUPPORT_KERNEL_H

#include <stdatomic.h>

/* Make getrandom() act as early in a boot, until kernel_seed(). */
void kernel_boot(void);
void kernel_seed(void);

/* How many calls of getrandom() have blocked since kernel_boot(). */
extern atomic_uint kernel_n_blocked;

/* Make a system call, such as SYS_getrandom, fail with ENOSYS. */
void kernel_remove(unsigned number);

#endif
