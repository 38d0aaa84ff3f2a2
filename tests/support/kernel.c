#include "support/kernel.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BLOCKED_MAX 64u

atomic_uint kernel_n_blocked;

static struct {
    pthread_mutex_t lock;
    int listener;
    bool seeded;
    uint64_t blocked[BLOCKED_MAX]; /* the ids of the unanswered calls */
} kernel = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Apply `action` to a system call. Returns what seccomp() does. */
static int
intercept(unsigned number, unsigned action, unsigned long flags)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, action),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    struct sock_fprog program = {sizeof steps / sizeof steps[0], steps};
    long result;

    (void)prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
    result =
        syscall(SYS_seccomp, (long)SECCOMP_SET_MODE_FILTER, flags, &program);
    if (result < 0) {
        cr_skip_test("this system doesn't allow seccomp filters");
    }
    return (int)result;
}

/* A C library may get its random numbers from the vDSO. */
static void
skip_unless_getrandom_fails(void)
{
    char byte;

    if (getrandom(&byte, 1, GRND_NONBLOCK) == 1) {
        cr_skip_test("getrandom() makes no system call here");
    }
}

/* Fail a call with the errno `number`, or let the real kernel have it. */
static void
answer(uint64_t id, int number)
{
    struct seccomp_notif_resp response = {
        .id = id,
        .error = -number,
        .flags = number == 0 ? SECCOMP_USER_NOTIF_FLAG_CONTINUE : 0};

    (void)ioctl(kernel.listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void *
supervise(void *unused)
{
    for (;;) {
        struct seccomp_notif call = {.id = 0};

        if (ioctl(kernel.listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) {
            if (errno != EINTR && errno != ENOENT) {
                return unused;
            }
            continue;
        }
        pthread_mutex_lock(&kernel.lock);
        if (kernel.seeded || (call.data.args[2] & GRND_NONBLOCK) != 0) {
            answer(call.id, kernel.seeded ? 0 : EAGAIN);
        } else if (kernel_n_blocked < BLOCKED_MAX) {
            kernel.blocked[kernel_n_blocked] = call.id;
            kernel_n_blocked++;
        }
        pthread_mutex_unlock(&kernel.lock);
    }
}

void
kernel_boot(void)
{
    pthread_t thread;
    char byte;

    /* From glibc 2.41 on, the first getrandom() seeds the vDSO's generator, with a
     * system call that the filter would block. */
    (void)!getrandom(&byte, 1, 0);
    kernel.listener = intercept(SYS_getrandom, SECCOMP_RET_USER_NOTIF,
                                SECCOMP_FILTER_FLAG_NEW_LISTENER);
    cr_assert_eq(pthread_create(&thread, NULL, supervise, NULL), 0);
    (void)pthread_detach(thread);
    skip_unless_getrandom_fails();
}

void
kernel_seed(void)
{
    pthread_mutex_lock(&kernel.lock);
    kernel.seeded = true;
    for (unsigned i = 0; i < kernel_n_blocked; i++) {
        answer(kernel.blocked[i], 0);
    }
    pthread_mutex_unlock(&kernel.lock);
}

void
kernel_remove(unsigned number)
{
    (void)intercept(number, SECCOMP_RET_ERRNO | ENOSYS, 0);
    if (number == SYS_getrandom) {
        skip_unless_getrandom_fails();
    }
}
